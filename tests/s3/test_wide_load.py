"""On an object store, a load under a large schema leaves its small tables in the record."""

from support.program import main
from support.s3 import S3Test


class WideLoad(S3Test):  # type: ignore[misc]
    def test_the_rows_outlive_their_staged_objects(self) -> None:
        url = self.url("g")
        self.environment["SLUICE_TEST_LARGE_SCHEMAS"] = "1"
        self.done("init", url, "--open")
        self.done("branch", "create", url, "side")
        self.load(":A=" + self.write("a.csv", "k\n1\n2\n"), "--branch", "side", graph=url)
        self.load(":B=" + self.write("b.csv", "k\n4\n"), graph=url)
        self.done("merge", url, "side", "--delete-source")
        self.done("gc", url, "--keep", "1")
        self.assertEqual(self.server.sizes(self.bucket, "g/tables/"), {})
        self.assertEqual(self.done("query", url, "MATCH (n) RETURN sum(n.k) AS v", "--json").lines[0]["v"], 7)
        self.clean(url)

    def test_a_load_without_staging_skips_rows_and_creates_a_branch(self) -> None:
        url = self.url("g")
        self.environment.update(SLUICE_TEST_LARGE_SCHEMAS="1", SLUICE_TEST_WIDE_TABLES="1")
        self.done("init", url, "--open")
        source = ":A=" + self.write("a.csv", "k\n1\n2,3\n")
        for words in ((), (), ("--branch", "side", "--create-branch")):
            self.write("rejects", "")
            result = self.load(source, "--on-error", "skip", "--rejects", "rejects", *words, graph=url)
            self.assertEqual((result["rows"], result["rejected"]), ({":A": 1}, 1))
            self.assertIn('"line":3', self.read("rejects"))
        self.assertEqual(len(self.rows("A", url, "--branch", "side")), 3)
        self.clean(url)


if __name__ == "__main__":
    main()
