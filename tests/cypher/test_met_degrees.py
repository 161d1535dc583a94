#!/usr/bin/env python3
"""Patterns on a graph with hubs: a long run starts again with sampled degrees."""

import os
import random
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from test_access_paths import Case, rows_of

ACCOUNTS, DEVICES, PAYMENTS = 3000, 1500, 9000
SCHEMA = {
    "nodes": {
        "Account": {"key": "id", "properties": {"id": "int64", "blocked": "bool", "seen": "int64?"}},
        "Device": {"key": "id", "properties": {"id": "int64", "name": "string"}},
        "Bank": {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {
        "USES": {"from": "Account", "to": "Device"},
        "PAID": {"from": "Account", "to": "Account"},
        "OWES": {"from": "Account", "to": "Account"},
        "FUNDS": {"from": "Bank", "to": "Account"},
    },
}
TRIANGLE = "MATCH (a:Account)-[:USES]->(:Device)<-[:USES]-(b:Account), (a)-[:PAID]->(b)"
BACK_TO_THE_HUB = (
    "MATCH (d:Device {id: $device})<-[:USES]-(a:Account) "
    "OPTIONAL MATCH (a)-[:PAID]->(:Account)-[:PAID]->(b:Account)-[:USES]->(d)"
)
HUB = {"device": 0}


def links(pairs: list[tuple[int, int]]) -> dict[str, list[int]]:
    return {"from": [start for start, _ in pairs], "to": [end for _, end in pairs]}


class MetDegrees(Case):
    """A third of the accounts use device 0, and half of them owe account 0."""

    switch = "met_degrees,memos"

    def setUp(self) -> None:
        chance, accounts = random.Random(1), list(range(ACCOUNTS))
        tables: dict[str, Any] = {
            "Account": {"id": accounts, "blocked": [i % 20 == 0 for i in accounts]},
            "Device": {"id": list(range(DEVICES)), "name": [f"d{i}" for i in range(DEVICES)]},
            "Bank": {"id": list(range(100))},
            "USES": links([(i, i % DEVICES if i % 3 else 0) for i in accounts]),
            "PAID": links([(chance.choice(accounts), chance.choice(accounts)) for _ in range(PAYMENTS)]),
            "OWES": links([(i, chance.choice(accounts) if i % 2 else 0) for i in accounts]),
            "FUNDS": links([(i % 100, i if i % 2 else 0) for i in accounts]),
        }
        self.create(SCHEMA).load(tables, workers=0)

    def test_hubs_are_not_listed_for_each_row(self) -> None:
        self.check_reads(40_000, [f"{TRIANGLE} RETURN count(*)", f"{BACK_TO_THE_HUB} RETURN count(b)"], HUB)

    def test_streamed_rows_are_returned_once(self) -> None:
        texts = [f"{TRIANGLE} RETURN a.id, b.id", f"{BACK_TO_THE_HUB} RETURN a.id, [b.id], toString(b.id)"]
        self.compare(texts, HUB)

    def test_the_first_streamed_rows_come_from_the_better_plan(self) -> None:
        text = f"{TRIANGLE} RETURN a.id, b.id"
        with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=self.switch):
            by_averages = rows_of(self.graph, f"{text} ", None)
        first, second = (rows_of(self.graph, text, None) for _ in range(2))
        self.assertEqual(first, second)
        self.assertNotEqual(first, by_averages)

    def test_a_write_happens_once(self) -> None:
        matches = self.graph.query(f"{TRIANGLE} RETURN count(*)").single()[0]
        increment = "SET a.seen = coalesce(a.seen, 0) + 1"
        self.assertLess(self.reads(self.graph, f"{TRIANGLE} {increment}"), 40_000)
        self.graph.query(f"MATCH (a:Account {{id: 1}}) {increment} WITH count(*) AS done {TRIANGLE} RETURN count(*)")
        self.assertEqual(self.graph.query("MATCH (a:Account) RETURN sum(a.seen)").single()[0], matches + 1)

    def test_a_write_after_a_clause_without_rows_happens_once(self) -> None:
        self.graph.query(
            "MATCH (x:Bank) WHERE x.id < 0 DELETE x WITH count(*) AS deleted "
            "MATCH (a:Account {id: 1}) SET a.seen = coalesce(a.seen, 0) + 1 "
            f"WITH count(*) AS done {TRIANGLE} RETURN count(*)"
        )
        self.assertEqual(self.graph.query("MATCH (a:Account) RETURN sum(a.seen)").single()[0], 1)

    def test_held_rows_precede_an_error(self) -> None:
        """A node is small while it is held, but these fill several pages of the result."""
        self.graph.query("MATCH (d:Device) WHERE d.id < 200 SET d.name = $name", {"name": "x" * 2000})
        text = (
            "MATCH (d:Device)<-[:USES]-(:Account)-[:PAID]->(b:Account) WHERE d.id > 0 AND b.id >= 0 "
            "RETURN d, 1 / (d.id - 101)"
        )
        counts = []
        for without in (self.switch, ""):
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=without), sluice.Graph.open(self.path) as graph:
                counts.append(0)
                with self.assertRaisesRegex(sluice.SluiceError, "division by zero"):
                    for _ in graph.query(text):
                        counts[-1] += 1
        self.assertGreater(counts[0], 0)
        self.assertEqual(counts[1], counts[0])

    def test_a_plan_for_a_small_node_does_not_serve_a_hub(self) -> None:
        text = f"{BACK_TO_THE_HUB} RETURN count(b)"
        for device in (1, 0, 1, 0):
            self.assertLess(self.reads(self.graph, text, {"device": device}), 40_000)

    def test_an_exists_keeps_its_semi_join(self) -> None:
        text = (
            "MATCH (a:Account) WHERE EXISTS { (a)-[:USES]->(:Device)<-[:USES]-(b:Account {id: 3}) } "
            "MATCH (a)-[:PAID]->(:Account)-[:PAID]->(c:Account) RETURN count(c)"
        )
        with mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"):
            self.assertIn("SemiJoin", str(self.graph.query(f"PROFILE {text}").all()))
        self.compare([text])

    def test_many_nodes_are_not_taken_for_hubs(self) -> None:
        """Otherwise a scan of the banks for each account would seem cheaper than its relationships."""
        rest = "MATCH (a)<-[:FUNDS]-(b:Bank) WHERE b.id < 50 RETURN count(*)"
        starts = (
            "MATCH (a:Account) WITH a SKIP 0",
            "UNWIND $ids AS id MATCH (a:Account {id: id}) WITH a SKIP 0",
            "MATCH (:Account)-[:PAID]->(a:Account) WITH DISTINCT a",
        )
        with mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"):
            for start in starts:
                with self.subTest(start):
                    reads = self.reads(self.graph, f"{start} {rest}", {"ids": list(range(ACCOUNTS))})
                    self.assertLess(reads, 20_000)

    def test_rows_that_will_be_dropped_do_not_deter_from_a_hub(self) -> None:
        text = (
            "MATCH (:Device {id: 0})<-[:USES]-(:Account)-[:PAID]-(:Account)-[:OWES]->(:Account)<-[:OWES]-(v:Account) "
            "RETURN count(DISTINCT v)"
        )
        with mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"):
            self.assertLess(self.reads(self.graph, text), 27_000)
        self.compare([text])

    def test_a_cycle_closes_at_the_node_that_changes_least(self) -> None:
        """Its relationships are then listed once for all of its rows. Any sample must lead to that order."""
        with mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"):
            for hop in ("-[:PAID]->", "<-[:PAID]-"):
                with self.subTest(hop):
                    text = f"MATCH (a:Account){hop}(){hop}(){hop}(a) RETURN count(*)"
                    self.assertLess(self.reads(self.graph, text), 6 * PAYMENTS)

    def test_a_restart_at_any_step_changes_no_answer(self) -> None:
        small = "MATCH (d:Device {name: 'd1'})<-[:USES]-(a:Account)-[:PAID]->(b:Account)"
        texts = [
            f"{small} RETURN a.id, b.id",
            f"{small} WITH b ORDER BY b.id LIMIT 3 MATCH (b)-[:PAID]->(c) RETURN c.id ORDER BY c.id",
            f"{small} WHERE b.id IN range(0, 2000) RETURN COUNT {{ (b)-[:PAID]->()-[:OWES]->() }}",
            f"{small} RETURN b.id AS id UNION MATCH (:Account {{id: 1}})-[:PAID]->()-[:PAID]->(c) RETURN c.id AS id",
        ]
        for self.writes in ((), ("MATCH (a:Account {id: 1}), (b:Account {id: 2}) CREATE (a)-[:PAID]->(b)",)):
            for step in range(1, 60, 4):
                with self.subTest(step=step), mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN=str(step)):
                    self.compare([text + " " * step for text in texts])


if __name__ == "__main__":
    unittest.main()
