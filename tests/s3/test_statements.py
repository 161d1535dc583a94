"""Statements on an s3:// graph, from machines that share nothing else."""

from s3.graphs import GraphTest
from support.program import main


class Statements(GraphTest):
    def query(self, graph: str, text: str, *words: str) -> list[dict[str, object]]:
        result = self.done("query", graph, text, "--format", "jsonl", *words, env=self.elsewhere())
        return list(result.lines)

    def test_a_statement_runs_again_after_another_machine_has_committed(self) -> None:
        self.query(self.graph, "CREATE (:P {id: 1, name: ''})-[:E]->(:P {id: 2})")
        append = "MATCH (:P {id: 2})<-[:E]-(p) SET p.name = p.name + '%s'"
        resume = self.stopped_at("prepare.after_plan", "query", self.graph, append % "b", SLUICE_CHECK_READS="1")
        self.beside("query", self.graph, append % "a")
        self.assertEqual(resume().code, 0)
        name = "MATCH (p:P {id: 1}) RETURN p.name AS name"
        self.assertEqual(self.query(self.graph, name), [{"name": "ab"}])
        self.assertEqual(self.query(self.graph, name, "--at", "2"), [{"name": ""}])

    def test_an_open_schema_grows(self) -> None:
        graph = self.url("open")
        self.done("init", graph, "--open")
        self.query(graph, "CREATE CONSTRAINT FOR (a:A) REQUIRE a.n IS UNIQUE")
        self.query(graph, "UNWIND range(1, 3000) AS n MERGE (a:A {n: n}) CREATE (a)-[:T]->(:B {half: n / 2.0})")
        self.query(graph, "MATCH (a:A {n: 7}) SET a:Lucky, a.note = 'seven'")
        self.done("gc", graph)
        self.assertEqual(self.query(graph, "MATCH (a:Lucky)-->(b) RETURN a.note AS note, b.half AS half"),
                         [{"note": "seven", "half": 3.5}])
        self.clean(graph)


if __name__ == "__main__":
    main()
