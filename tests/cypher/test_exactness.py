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

import sluice
from sluice._library import ffi, lib

PROPERTIES = {"id": "int64", "f": "float32?", "v": "vector<2>?", "t": "timestamp?", "ts": "list<timestamp>?"}
FINE = "datetime('2020-01-01T00:00:00.000000001Z')"
UNIQUE = "CREATE CONSTRAINT FOR (n:%s) REQUIRE n.%s IS UNIQUE"


class Case(unittest.TestCase):
    def create(self, *schema: Any) -> sluice.Graph:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.addCleanup(directory.cleanup)
        self.directory = os.path.realpath(directory.name)
        self.graph = sluice.Graph.create(os.path.join(self.directory, "graph"), *schema)
        self.addCleanup(self.graph.close)
        return self.graph

    def declare(self, **members: Any) -> sluice.Graph:
        return self.create({"nodes": {"N": {"key": "id", "properties": PROPERTIES}}, **members})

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

    def test_nanoseconds_are_refused_or_kept(self) -> None:
        self.declare()
        self.assertIn("truncate", self.error(f"CREATE (:N {{id: 1, t: {FINE}}})").hint or "")
        self.assertEqual(self.error(f"CREATE (:N {{id: 1, ts: [{FINE}]}})").code, "CONSTRAINT_TYPE")
        self.graph.query(f"CREATE (:N {{id: 1, t: datetime.truncate('microsecond', {FINE})}})")
        self.assertEqual(self.column("CREATE (n:N {id: 2, t: datetime()}) RETURN n.t = datetime()"), [True])
        self.declare(open=True).query(f"CREATE (:N {{id: 1, t: {FINE}}})")
        self.assertEqual(self.column("MATCH (n) RETURN n.t.nanosecond"), [1])

    def test_merge_creates_only_what_it_can_match(self) -> None:
        self.declare()
        for entry in ("f: 0.123456789012", "v: [0.123456789012, 1]"):
            self.assertIn("never match", self.error(f"MERGE (:N {{id: 1, {entry}}})").text)
        merge = "MERGE (:N {id: 1, f: 0.1, v: [0.1, 1], t: datetime('2020-01-01T00:00Z')})"
        self.assertEqual([self.graph.query(merge).changes.nodes_created for _ in range(2)], [1, 0])


class Durations(Case):
    def test_fractions(self) -> None:
        self.create()
        for expression, expected in (
            ("duration({months: 9}) / 2.5", "P3M18DT6H17M27.6S"),
            ("duration({months: 3.6})", "P3M18DT6H17M27.6S"),
            ("duration({seconds: -1000000000.1})", "PT-277777H-46M-40.1S"),
            ("duration('P3D') * (1 / 3.0)", "P1D"),
            ("duration('PT2S') / -3", "PT-0.666666666S"),
            ("duration('P1M') * 1e-30", "PT0S"),
            ("duration('P1M') / 1e30", "PT0S"),
        ):
            self.assertEqual(self.column(f"RETURN toString({expression})"), [expected], expression)
        for factor in ("* 1e30", "/ 1e-30", "/ (0.0 / 0.0)", "* 9223372036854775807"):
            self.assertEqual(self.error(f"RETURN duration('P999999M') {factor}").details["detail"], "NumberOutOfRange")

    def test_scaling_agrees_with_rational_numbers(self) -> None:
        self.create()
        generator, units = random.Random(3), (2629746 * 10**9, 86400 * 10**9, 1)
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

    def test_a_key_or_an_ambiguous_name_is_refused(self) -> None:
        graph = self.declare(open=True)
        graph.query(UNIQUE % ("A_b", "c"))
        graph.query(UNIQUE % ("A", "b_c"))
        for name, said in (("N_id", "a key"), ("A_b_c", "several"), ("ON (n:N) ASSERT n.f IS UNIQUE", "a pattern")):
            self.assertIn(said, self.error(f"DROP CONSTRAINT {name}").text)
        self.assertEqual(len(self.column("SHOW CONSTRAINTS")), 3)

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

    def test_values_in_extra_are_reported_and_survive_an_export(self) -> None:
        graph = self.create()
        graph.query("CREATE (:P {k: 1, x: 1}), (:P {k: 2, x: duration('P1D')})")
        events = []
        hear = ffi.callback("sluice_event_fn", lambda _, event: events.append(ffi.string(event.name)))
        lib.sluice_set_log(hear, ffi.NULL, lib.SLUICE_LEVEL_WARN)
        self.addCleanup(lib.sluice_set_log, ffi.NULL, ffi.NULL, lib.SLUICE_LEVEL_WARN)
        with self.assertWarns(RuntimeWarning), graph.snapshot() as snapshot:
            ids = {row["k"]: row["_id"] for row in snapshot.to_arrow("P").to_pylist()}
        self.assertEqual(events, [b"values-in-extra"])
        for k, warnings in ((1, 0), (2, 1)):
            self.assertEqual(str(graph._run("get", type="P", keys=[str(ids[k])]).info).count("P.x"), warnings)
        self.assertIn("P1D", json.dumps(graph.get("P", ids[2])))
        nodes = self.column("MATCH (p) RETURN properties(p) ORDER BY p.k")
        for format in ("csv", "jsonl", "arrow"):
            out = os.path.join(self.directory, format)
            self.assertIn("P.x", str(graph._run("export", directory=out, format=format).info))
            graph.query("MATCH (p) DELETE p")
            graph.load({"P": os.path.join(out, f"P.{format}")})
            self.assertEqual(self.column("MATCH (p) RETURN properties(p) ORDER BY p.k"), nodes)


if __name__ == "__main__":
    unittest.main()
