"""The types, columns and index files that hold an open graph's values change no hit and no score."""

import os
import random
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

RANKS = " YIELD node, score RETURN node.id, score ORDER BY node.id"
SEARCHES = (
    "CALL db.index.fulltext.queryNodes('my words', 'wing tail')" + RANKS,
    "CALL db.index.fulltext.queryNodes('my words', '+\"wing tip\" tail')" + RANKS,
    "CALL sluice.search(':Doc', {text: 'wing', on: ['t', '_u']})" + RANKS,
    "CALL db.index.vector.queryNodes('near', 3, [1, 0.1])" + RANKS,
    "CALL db.index.fulltext.queryRelationships('why', 'wing') YIELD relationship AS r, score RETURN r.t, score",
)
INDEXES = (
    "CREATE FULLTEXT INDEX `my words` FOR (d:Doc) ON EACH [d.t, d._u]",
    "CREATE VECTOR INDEX near FOR (d:Doc) ON d.v",
    "CREATE FULLTEXT INDEX why FOR ()-[r:R]-() ON EACH [r.t]",
)
WRITES = (
    "CREATE (:Doc {id: 1, t: 'wing tip', v: [1.0, 0.3]}), (:Doc {id: 7, t: 'wing', v: [1.0, 0.1]})",
    "CREATE (:Doc {id: 2, t: ['wing', 'tip tail'], v: [1, 0]})-[:S {t: 'wing'}]->(:Old {id: 5, t: 'a wing tip'})",
    "CREATE (:Doc {id: 3, t: 4, _u: 'tail', v: [1.0, 0.1, 0.0]})-[:R {t: 'wing'}]->(:Old {id: 8, t: 'wing'})",
    "CREATE (:A:Doc {id: 4, t: 'wing', _u: 'tip', v: [1, 0.5]})-[:R {t: 'a wing'}]->(:Doc {id: 6, v: [0.0, 1.0]})",
)
RELABEL = "MATCH (a {id: 5}), (b {id: 7}) SET a:Doc REMOVE b:Doc"
# The same words and vectors, all in the columns of one type.
PLAIN = """CREATE
    (a:Doc {id: 1, t: ['wing tip'], v: [1.0, 0.3]}), (:Doc {id: 2, t: ['wing', 'tip tail'], v: [1.0, 0.0]}),
    (:Doc {id: 3, t: ['tail']}), (:Doc {id: 4, t: ['wing', 'tip'], v: [1.0, 0.5]}), (:Doc {id: 5, t: ['a wing tip']}),
    (:Doc {id: 6, v: [0.0, 1.0]}), (a)-[:R {t: 'wing'}]->(a), (a)-[:R {t: 'a wing'}]->(a)"""


class AnyLayout(unittest.TestCase):
    def create(self, *statements: str) -> sluice.Graph:
        path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(path))
        for statement in statements:
            graph.query(statement)
        return graph

    def answers(self, reader: Any) -> list[Any]:
        return [[tuple(row) for row in reader.query(search)] for search in SEARCHES]

    def test_order_of_writes_and_shared_types(self) -> None:
        want = self.answers(self.create(*INDEXES, PLAIN))
        self.assertEqual([len(rows) for rows in want], [5, 2, 4, 3, 2])
        for first, budget in enumerate(("64", "64", "2", "0")):
            with self.subTest(first), mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=budget):
                graph = self.create(*WRITES[first:], *INDEXES, *WRITES[:first], RELABEL)
                self.assertEqual(self.answers(graph), want)
                with self.assertWarnsRegex(Warning, "skipped values of :Doc.t"):
                    hits = graph.search(":Doc", "wing tail", where="id > 1", columns=["id"]).sort_by("id")
                self.assertEqual([tuple(row.values()) for row in hits.to_pylist()], want[0][1:])
                self.assertEqual(graph.search("R", "wing")["t"].to_pylist(), ["wing", "a wing"])

    def test_names_of_types_and_unique_values(self) -> None:
        unique = "CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE"
        for budget in ("0", "64"):
            with mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=budget):
                graph = self.create("CREATE (:P {name: 'A x'}), (:P:Q {name: 'B x'}), (:P:Q:R {name: 'C x'})", unique)
            self.assertEqual(graph.search("P_Q", "x", on="name")["name"].to_pylist(), ["B x"])
            hits = graph.search(":P", "x", on="name", keys=["A x", {"name": "C x"}, "absent"])
            self.assertEqual(sorted(hits["name"].to_pylist()), ["A x", "C x"])
            self.assertEqual(graph.describe(":Q")[":Q"]["rows"], 2)
        self.assertEqual(len(graph.query("CALL sluice.search('P', {text: 'x', on: 'name'})")), 3)

    def test_uncommitted_writes(self) -> None:
        want = self.answers(self.create(*INDEXES, PLAIN))
        graph = self.create(*INDEXES, *WRITES[:2], "MATCH (n {id: 1}) SET n.t = 'tail' CREATE (:Doc {id: 9, t: 'a'})")
        with graph.transaction() as transaction:
            for statement in (*WRITES[2:], RELABEL, "MATCH (n {id: 1}), (m {id: 9}) SET n.t = 'wing tip' DELETE m"):
                transaction.query(statement)
            self.assertEqual(self.answers(transaction), want)

    def test_index_files_of_lists_with_several_lengths(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_INDEX_PART="20000"))
        rng = random.Random(1)
        lists = [None if i < 70 else [rng.random() for _ in range(3 if i % 9 == 0 else 80)] for i in range(500)]
        graph = self.create(INDEXES[1])
        graph.query("UNWIND range(0, 499) AS i CREATE (:Doc {id: i, v: $v[i]})", {"v": lists})
        graph.optimize()
        self.assertEqual(len(list(Path(graph.path).glob("derived/*/*/*"))), 1)
        for i in (70, 72, 127, 128, 300, 306, 499):
            near = "CALL db.index.vector.queryNodes('near', 1, $v) YIELD node RETURN node.id, node.v"
            result = graph.query(near, {"v": lists[i]})
            self.assertEqual(result.all(), [(i, lists[i])])
            self.assertIn("skipped values of Doc.v", result.warnings[0])
        graph.verify()


if __name__ == "__main__":
    main()
