"""On an object store, a large statement uploads only what its commit names."""

from support.program import ProgramTest, main
from support.s3 import S3Test

ROWS = 40
POOLED = {"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_BORROW": "1", "SLUICE_TEST_BULK": "1", "SLUICE_WORKERS": "2"}


class OnS3(S3Test, ProgramTest):
    def test_workers_insert_update_and_delete(self) -> None:
        graph = self.url("g")
        self.init({"open": True, "nodes": {}}, graph)
        proxy = self.use_proxy()
        self.done("query", graph, f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i}})-[:E]->(:Q)", env=POOLED)
        self.done("query", graph, "MATCH (p:P) SET p.n = -p.id WITH p WHERE p.id = 1 DETACH DELETE p", env=POOLED)
        self.assertEqual({row["id"]: row["n"] for row in self.rows("P", graph)}, {i: -i for i in range(2, ROWS + 1)})
        uploads = [each.key for each in proxy.requests if each.method == "PUT"]
        self.assertTrue(any(key.endswith(".arrow") for key in uploads))
        self.assertEqual([key for key in uploads if "effect-" in key or ".scratch" in key], [])
        self.clean(graph)


if __name__ == "__main__":
    main()
