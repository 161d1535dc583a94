"""On an object store, the ledger keeps chosen operation ids as it does in a directory."""

from support.program import main
from support.s3 import S3Test

PAY = "MATCH (p:P) SET p.n = p.n + 100"


class Ledger(S3Test):  # type: ignore[misc]
    def test_a_late_retry_commits_nothing_in_the_graph_or_its_backup(self) -> None:
        url = self.url("g")
        self.environment["SLUICE_TEST_RECEIPTS"] = "1"
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}}, url)
        self.done("query", url, "CREATE (:P {id: 1, n: 0})")
        for number in range(3):
            self.done("query", url, PAY, "--op-id", f"payment-{number}")
            self.done("optimize", url, "--purge")  # which starts a segment
        self.done("gc", url, "--keep", "1")
        self.assertTrue(self.server.sizes(self.bucket, f"g/tables/{2**42 - 1}/"))
        self.done("backup", url, "copy")
        for graph in url, "copy":
            cold = {"SLUICE_CACHE_DIR": self.path("cold")}
            self.assertIn("already committed", self.done("query", graph, PAY, "--op-id", "payment-0", env=cold).out)
            self.refused(9, "query", graph, PAY + "0", "--op-id", "payment-1")
            self.assertEqual(self.done("get", graph, "P", "1", "--json").document["n"], 300)
            self.clean(graph)


if __name__ == "__main__":
    main()
