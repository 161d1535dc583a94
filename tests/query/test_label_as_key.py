"""A shared edge type with the key `_label`, as large imports make it. That key is not generated."""

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

SCHEMA = {
    "open": True,
    "shared_labels": ["A", "B"],
    "nodes": {"N": {"key": ["id"], "properties": {"id": "int64"}}},
    "edges": {"E": {"from": "N", "to": "N", "shared": True, "key": ["_label"], "properties": {"_label": "string"}}},
}
PAIR = "MATCH (a:N {id: 1}), (b:N {id: 2}) "


class LabelAsKey(ProgramTest):
    def test_two_branches_merge_the_same_relationship(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G"), schema=SCHEMA))
        graph.query("CREATE (:N {id: 1})-[:B]->(:N {id: 2})")
        graph.create_branch("x")
        graph.query(PAIR + "MERGE (a)-[r:A]->(b) SET r.v = 1")
        graph.query(PAIR + "MERGE (a)-[r:A]->(b) SET r.w = 2", branch="x")
        graph.merge("x")
        rows = graph.query("MATCH ()-[r]->() RETURN type(r) AS t, r.v, r.w ORDER BY t")
        self.assertEqual([tuple(row) for row in rows], [("A", 1, 2), ("B", None, None)])

    def test_an_insert_must_give_the_key(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G"), schema=SCHEMA))
        graph.query("CREATE (:N {id: 1})")
        with self.assertRaisesRegex(sluice.SluiceError, '"key"'):
            graph.mutate([{"op": "insert", "edge": "E", "from": 1, "to": 1}])
        graph.mutate([{"op": "insert", "edge": ":B", "from": 1, "to": 1}])
        self.assertEqual([row[0] for row in graph.query("MATCH ()-[r]->() RETURN type(r)")], ["B"])


if __name__ == "__main__":
    main()
