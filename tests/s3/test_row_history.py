"""History as data on an object store, from a machine with an empty cache."""

from support.program import main
from support.s3 import S3Test

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64"}}}}


class RowHistory(S3Test):
    def test_history_blame_and_sql(self):
        def read(*words):
            self.environment["SLUICE_CACHE_DIR"] = self.path("cache-" + words[0] + words[-1][:7])
            return self.done(words[0], graph, *words[1:]).lines

        graph = self.url("g")
        self.init(SCHEMA, graph)
        for text in ("CREATE (:P {id: 1, v: 0})", "MATCH (p:P) SET p.v = 1", "CREATE (:P {id: 2, v: 5})"):
            self.done("query", graph, text)
        found = [(each["generation"], each["after"]) for each in read("history", "P", "1", "--json")]
        self.assertEqual(found, [(3, {"v": 1}), (2, {"id": 1, "v": 0})])
        text = "SELECT (SELECT sum(v) FROM scan('P', at := 3)) AS old, (SELECT count(*) FROM changes('P')) AS changes"
        self.assertEqual(read("sql", text, "--format", "jsonl"), [{"old": 1, "changes": 3}])
        self.done("gc", graph, "--keep", "3")
        found = [each.get("generation") for each in read("history", "P", "1", "--json", "--blame")]
        self.assertEqual(found, [None, 3])


if __name__ == "__main__":
    main()
