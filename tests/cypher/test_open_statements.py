#!/usr/bin/env python3
"""Statements in open graphs, with types of their own and with shared ones."""

import json
import os
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice

UNIQUE = "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE"


def rows(runner: Any, text: str) -> list[tuple[Any, ...]]:
    return [tuple(row) for row in runner.query(text)]


class Statements(unittest.TestCase):
    def graphs(self, *setup: str, budgets: tuple[int, ...] = (0, 2, 100), **schema: Any) -> Iterator[sluice.Graph]:
        for budget in budgets:
            with (
                mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(budget)),
                tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR")) as directory,
                sluice.Graph.create(f"{directory}/g", {"open": True, "nodes": {}} | schema) as graph,
            ):
                for text in setup:
                    graph.query(text)
                yield graph

    def outcome(self, graph: sluice.Graph, *texts: str) -> str:
        """Of the last statement, in a transaction that is never committed."""
        transaction = graph.transaction()
        try:
            for text in texts[:-1]:
                transaction.query(text)
            try:
                transaction.query(texts[-1])
            except sluice.SluiceError as error:
                return str(error.code)
            return "ok"
        finally:
            transaction.rollback()

    def test_a_statement_reports_its_duplicate(self) -> None:
        on_relationships = "CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.k IS UNIQUE"
        data = "CREATE (:A {k: 1, x: 0})-[:R {k: 1}]->(:B {k: 1}), (:A:C {k: 2, x: 0}), (:A {k: 'a'})"
        for graph in self.graphs(data, UNIQUE, on_relationships):
            for *texts, allowed in (
                ("CREATE (:A {k: 1})", False),
                ("CREATE (:A:D {k: 2.0})", False),
                ("CREATE (:A {k: 'a'})", False),
                ("CREATE (:A {k: [7]})", "CREATE (:A:C {k: [7]})", False),
                ("MATCH (n:B) SET n:A", False),
                ("MATCH (n:C) SET n.k = 1", False),
                ("CREATE (:D)-[:R {k: 1}]->(:D)", False),
                ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.x IS UNIQUE", False),
                ("CREATE CONSTRAINT FOR (n:C) REQUIRE n.x IS UNIQUE", True),
                ("CREATE (:A {k: '1'})-[:S {k: 1}]->(:B {k: 1}), (:A), (:A)", True),
                ("MATCH (n:A {x: 0}) SET n.k = 3 - n.k", True),
                ("MATCH (n:C) REMOVE n:A", "CREATE (:A {k: 2})", True),
                ("MATCH (n:C) DELETE n", "CREATE (:A {k: 2})", True),
            ):
                self.assertEqual(self.outcome(graph, *map(str, texts)), "ok" if allowed else "CONSTRAINT_UNIQUE", texts)

    def test_declared_keys(self) -> None:
        nodes = {"P": {"key": "id", "properties": {"id": "int64"}}}
        edges = {"E": {"from": "P", "to": "P", "key": ["n"], "properties": {"n": "int64"}}}
        link = "MATCH (p:P) CREATE (p)-[:E {n: %d}]->(p)"
        for is_open, refusal in ((True, "KEY_CONFLICT"), (False, "ok")):
            setup = ("CREATE (:P {id: 1})", link % 1)
            for graph in self.graphs(*setup, budgets=(100,), open=is_open, nodes=nodes, edges=edges):
                self.assertEqual(self.outcome(graph, "CREATE (:P {id: 1})"), refusal)
                self.assertEqual(self.outcome(graph, link % 1), refusal)
                self.assertEqual(self.outcome(graph, link % 2, link % 2), refusal)
                self.assertEqual(self.outcome(graph, "MATCH ()-[e]->() DELETE e", link % 1), "ok")

    def test_a_row_without_the_label_keeps_no_value(self) -> None:
        for graph in self.graphs(UNIQUE, "CREATE (:A:Old {k: 0})", budgets=(100,)):
            graph.mutate([{"op": "insert", "node": "A", "set": {"k": 1, "_labels": ["Old"]}}])
            graph.query("MERGE (:A {k: 1})")
            self.assertEqual(rows(graph, "MATCH (n {k: 1}) RETURN labels(n) AS l ORDER BY l"), [(["A"],), (["Old"],)])

    def test_lookups_find_every_match(self) -> None:
        data = "UNWIND range(1, 3) AS k CREATE (:A:B {k: k}), (:A:B {k: k + 10})"
        repeat = "MATCH (n:A) WHERE n.k > 10 REMOVE n:A SET n.k = 1"
        for graph in self.graphs(UNIQUE, data, repeat):
            self.assertEqual(rows(graph, "MATCH (n:B {k: 1}) RETURN count(n)"), [(4,)])
            graph.query("CREATE (:A:B {k: 4.0}), (:A:B {k: 'x'}), (:A:B {k: datetime('2020-01-01T01:00+01:00')})")
            for value in ("2.0", "4", "'x'", "datetime('2020-01-01T01:00+01:00')"):
                for label in "AB":
                    self.assertEqual(rows(graph, f"MERGE (n:{label} {{k: {value}}}) RETURN labels(n)"), [(["A", "B"],)])

    def test_many_types_as_the_schema_grows(self) -> None:
        facts = [(a % 11, a % 4, a % 7) for a in range(48)]
        for graph in self.graphs():
            for end in (40, 48):
                with graph.transaction() as transaction:
                    for a, r, b in facts[:end]:
                        transaction.query(f"MERGE (a:L{a} {{k: {a}}}) MERGE (b:M{b} {{k: {b}}}) MERGE (a)-[:R{r}]->(b)")
                    transaction.query(f"MATCH (a:L1) CREATE (a)<-[:S]-(:New{end}) SET a:Extra{end}")
                wanted = sorted((a, f"R{r}", b) for a, r, b in facts[:end] if r in (1, 3))
                self.assertEqual(sorted(rows(graph, "MATCH (a)-[r:R3|R1]->(b) RETURN a.k, type(r), b.k")), wanted)
                self.assertEqual(rows(graph, "MATCH ()-[r:R2]->() RETURN count(r)"), [(end // 4,)])
                self.assertEqual(rows(graph, f"MATCH (:Extra{end})<-[r]-(:New{end}) RETURN type(r)"), [("S",)])
            for _ in range(2):
                graph.query("MATCH (a:L1), (b:M1) MERGE (a)-[:S {w: 1}]->(b)")
            self.assertEqual(rows(graph, "MATCH (a)-[:S {w: 1}]->(b) RETURN a.k, b.k"), [(1, 1)])
            graph.query("MATCH ()-[r:R0|R1|R2]->() DELETE r")
            self.assertEqual(rows(graph, "CALL db.relationshipTypes()"), [("R3",), ("S",)])

    def test_merge_records_its_pattern_in_the_id(self) -> None:
        fingerprints = set()
        for graph in self.graphs():
            for pattern in (":A:B {k: 3, s: 'x'}", ":B:A:B {s: 'x', k: 3.0}", ":A:B {k: 4, s: 'x'}"):
                ((made,),) = rows(graph, f"MERGE (n{pattern}) ON CREATE SET n.k = rand() RETURN elementId(n)")
                fingerprints.add(json.loads(made.split(":")[1]) >> 30)
        self.assertEqual(len(fingerprints), 2)


if __name__ == "__main__":
    unittest.main()
