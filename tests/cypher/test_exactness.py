#!/usr/bin/env python3
"""Values that statements must not change, fractions of durations, and dropping constraints."""

import json
import os
import random
import tempfile
import unittest
from fractions import Fraction
from typing import Any

import support.package  # noqa: F401
from support.program import seed_of_run

import sluice

PROPERTIES = {"id": "int64", "f": "float32?", "v": "vector<2>?"}
UNIQUE = "CREATE CONSTRAINT FOR (n:%s) REQUIRE n.%s IS UNIQUE"


class Case(unittest.TestCase):
    def create(self, *schema: Any) -> sluice.Graph:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.addCleanup(directory.cleanup)
        self.directory = os.path.realpath(directory.name)
        self.graph = sluice.Graph.create(os.path.join(self.directory, "graph"), *schema)
        self.addCleanup(self.graph.close)
        return self.graph

    def declare(self) -> sluice.Graph:
        return self.create({"nodes": {"N": {"key": "id", "properties": PROPERTIES}}})

    def column(self, text: str, **parameters: Any) -> list[Any]:
        return [row[0] for row in self.graph.query(text, parameters)]

    def error(self, text: str) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.query(text).all()
        return caught.exception


class Stored(Case):
    def test_a_float32_is_that_of_a_mutation(self) -> None:
        graph = self.declare()
        for i, value in enumerate((0.1, 0.123456789012, 3.4028235e38, -3.4028235e38, 1e-45)):
            graph.mutate([{"op": "insert", "node": "N", "set": {"id": i, "f": value, "v": [value, 1]}}])
            graph.query("CREATE (:N {id: -1 - $i, f: $x, v: [$x, 1]})", {"i": i, "x": value})
            self.assertEqual({**(graph.get("N", -1 - i) or {}), "id": i}, graph.get("N", i))
        self.assertEqual(self.error("CREATE (:N {id: 9, f: 3.4028236e38})").code, "CONSTRAINT_TYPE")


class Durations(Case):
    def test_scaling_agrees_with_rational_numbers(self) -> None:
        self.create()
        generator, units = random.Random(seed_of_run()), (2629746 * 10**9, 86400 * 10**9, 1)
        cases = [
            [generator.randint(-n, n) for n in (400, 400, 10**15)] + [generator.choice((-1, 1)) * n]
            for n in range(1, 500)
        ]
        rows = self.graph.query(
            """UNWIND $cases AS c WITH duration({months: c[0], days: c[1], nanoseconds: c[2]}) AS d, c[3] / 100.0 AS f
               RETURN [x IN [d * f, d / f] | [x.months, x.days, x.nanoseconds]]""",
            {"cases": cases},
        )

        def length(parts: list[int]) -> int:
            return sum(part * unit for part, unit in zip(parts, units))

        for case, (results,) in zip(cases, rows.all(), strict=True):
            factor = Fraction(case[3], 100)
            self.assertEqual([*map(length, results)], [int(length(case) * factor), int(length(case) / factor)], case)


class Constraints(Case):
    def test_drop(self) -> None:
        graph = self.create()
        for name in "ab":
            graph.query(UNIQUE % ("P", name))
        graph.query("CREATE (:P {a: 1, b: 1})")
        dropped = graph.query("DROP CONSTRAINT P_a IF EXISTS")
        self.assertEqual((dropped.changes.constraints_removed, dropped.warnings), (1, []))
        self.assertEqual(self.column("SHOW CONSTRAINTS"), ["P_b"])
        graph.query("CREATE (:P {a: 1, b: 2})")
        self.assertEqual(self.column("MATCH (p:P {a: 1}) RETURN p.b ORDER BY p.b"), [1, 2])
        for text in ("CREATE (:P {b: 1})", UNIQUE % ("P", "a")):
            self.assertEqual(self.error(text).code, "CONSTRAINT_UNIQUE")
        self.assertEqual(self.error("DROP CONSTRAINT P_a").code, "NOT_FOUND")
        self.assertEqual(graph.query("DROP CONSTRAINT P_a IF EXISTS").warnings, ["the graph has no constraint `P_a`"])
        with graph.transaction() as tx:
            tx.query("DROP CONSTRAINT P_b")
            self.assertEqual(tx.query("MERGE (p:P {b: 1}) CREATE (:P {b: 1})").changes.nodes_created, 1)
            self.assertEqual(tx.query("MATCH (p:P {b: 1}) RETURN count(*)").single(), (2,))
        self.assertEqual(self.column("MATCH (p:P {b: 1}) RETURN count(*)"), [2])
        graph.query("MATCH (p:P) WHERE p.a IS NULL SET p.b = 3")
        graph.query(UNIQUE % ("P", "b"))
        self.assertEqual(self.error("CREATE (:P {b: 3})").code, "CONSTRAINT_UNIQUE")
        graph.verify()

    def test_the_hint_of_a_merge_conflict_resolves_it(self) -> None:
        graph = self.create()
        graph.query("CREATE (:P {k: 1})")
        graph.create_branch("side")
        graph.query(UNIQUE % ("P", "k"))
        graph.query("CREATE (:P:Z {k: 1})", branch="side")
        with self.assertRaises(sluice.SluiceError) as caught:
            graph.merge("side")
        self.assertIn("DROP CONSTRAINT", caught.exception.hint or "")
        graph.query("DROP CONSTRAINT P_k")
        graph.merge("side")
        self.assertEqual(self.column("MATCH (p:P {k: 1}) RETURN count(*)"), [2])


class OpenGraphs(Case):
    def test_an_insert_generates_its_key(self) -> None:
        graph = self.create()
        graph.query("CREATE (p:P {k: 0})-[:R]->(p)")
        with graph.snapshot() as snapshot:
            (hub,) = snapshot.to_arrow("P")["_id"].to_pylist()
        records = [{"op": "insert", "node": "P"}, {"op": "insert", "edge": "P_R_P", "from": hub, "to": hub}]
        for count in (1, 1, 8200):  # the last is planned in batches
            self.assertEqual(graph.mutate(records * count).inserted, 2 * count)
        self.assertEqual(self.column("RETURN [COUNT { (:P) }, COUNT { ()-[:R]->() }]"), [[8203, 8203]])
        self.assertRaisesRegex(sluice.SluiceError, "missing", graph.mutate, [{"op": "upsert", "node": "P", "set": {}}])

    def test_values_in_extra_are_read_and_survive_an_export(self) -> None:
        graph = self.create()
        graph.query("CREATE (:P {k: 1, x: 1}), (:P {k: 2, x: duration('P1D')})")
        ids = {row["k"]: row["_id"] for row in graph.to_arrow("P").to_pylist()}
        for k, x in ((1, 1), (2, "P1D")):
            self.assertEqual(graph._run("get", type="P", keys=[str(ids[k])]).document["x"], x)
        self.assertIn("P1D", json.dumps(graph.get("P", ids[2])))
        nodes = self.column("MATCH (p) RETURN properties(p) ORDER BY p.k")
        for format in ("csv", "jsonl", "arrow"):
            out = os.path.join(self.directory, format)
            self.assertEqual(graph._run("export", directory=out, format=format).info, [])
            graph.query("MATCH (p) DELETE p")
            graph.load({"P": os.path.join(out, f"P.{format}")})
            self.assertEqual(self.column("MATCH (p) RETURN properties(p) ORDER BY p.k"), nodes)


if __name__ == "__main__":
    unittest.main()
