"""Python names rows with generated keys by captions, outside its tuples, and alike in a directory and on a host."""

import pickle
from typing import Any

import support.package  # noqa: F401
from gateway import ApiTest
from support.program import main

import sluice

ADA, BO = '(:Person {name: "Ada"})', '(:Person {name: "Bo"})'
KNOWS = f"{ADA}-[:KNOWS]->{BO}"


def captions(items: Any) -> list[str | None]:
    return [each.caption for each in items]


class Captions(ApiTest):
    def setUp(self) -> None:
        super().setUp()
        schema = {"open": True, "nodes": {"City": {"key": "name", "properties": {"name": "string"}}}}
        with sluice.Graph.create(self.path("G"), schema) as graph:
            graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE")
            graph.query("CREATE (:Person {name: 'Ada', born: 1815})-[:KNOWS]->(:Person {name: 'Bo'})"
                        "-[:IN]->(:City {name: 'Oslo'})")
            graph.create_branch("b")
            graph.query("MATCH (p {name: 'Ada'})-[k]->() SET p.born = 1851 DELETE k CREATE (:City {name: 'Rome'})",
                        branch="b")

    def check(self, graph: sluice.Graph) -> None:
        with graph.snapshot() as old, graph.snapshot("b") as new, graph.changes(old.commit, branch="b") as feed:
            for changes in (graph.diff("main", "b"), old.diff(new), feed.read()[:-1]):
                self.assertEqual({each.type: each.caption for each in changes},
                                 {"Person": ADA, "Person_KNOWS_Person": KNOWS, "City": None})
                self.assertEqual({len(each) for each in changes}, {12})
                self.assertEqual(captions(pickle.loads(pickle.dumps(changes))), captions(changes))
        for options in ({}, {"columns": ["name"]}, {"edge": ["KNOWS", "IN"]}):
            found = graph.neighbors("Person", "Ada", depth=2, **options)
            self.assertEqual([(len(each), each.caption) for each in found], [(3, BO), (3, None)])
        path = graph.shortest_path("Person", "Ada", "City", "Oslo")
        self.assertEqual([(len(each), each.caption) for each in path], [(6, ADA), (6, BO), (6, None)])

    def hosted_graph(self) -> sluice.Graph:
        self.configure_api("G")
        self.serve()
        return self.enterContext(sluice.connect(self.url(), token="G-read"))

    def test_in_a_directory(self) -> None:
        with sluice.Graph.open(self.path("G")) as graph:
            self.check(graph)
        self.assertEqual(self.done("neighbors", "G", "Person", "Ada", "--json", "--captions").document["caption"], BO)
        self.assertNotIn("caption", self.done("neighbors", "G", "Person", "Ada", "--json").out)
        self.assertNotIn("caption", self.done("changes", "G").out)
        self.assertIn("--format jsonl", self.refused(2, "changes", "G", "--captions", "--format", "arrow").err)

    def test_on_a_host(self) -> None:
        self.check(self.hosted_graph())


if __name__ == "__main__":
    main()
