#!/usr/bin/env python3
"""Statements find what they stored: timestamps, widened floats and the ids of new rows."""

import concurrent.futures
import datetime
import json
import os
import subprocess
import unittest
import zoneinfo
from operator import eq, ge, gt, le, lt, ne
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
import sluice._statements
import test_exactness

ROME, UTC = zoneinfo.ZoneInfo("Europe/Rome"), zoneinfo.ZoneInfo("UTC")
ZONES = (ROME, UTC, datetime.UTC, datetime.timezone(datetime.timedelta(hours=-5)))
OPERATORS = {"=": eq, "<>": ne, "<": lt, "<=": le, ">": gt, ">=": ge}


def hour(number: int, zone: datetime.tzinfo = ROME) -> datetime.datetime:
    return (datetime.datetime(2024, 1, 1, tzinfo=UTC) + datetime.timedelta(hours=number)).astimezone(zone)


class Case(test_exactness.Case):
    def command(self, *arguments: str) -> list[Any]:
        line = [os.path.join(os.environ["SLUICE_BUILD_DIR"], "sluice"), *arguments, "--json"]
        done = subprocess.run(line, cwd=self.directory, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]


class Timestamps(Case):
    def compare(self, source: Any) -> None:
        def count(text: str, value: Any) -> Any:
            return source.query(text + " RETURN count(*)", {"t": value}).single()[0]

        for t in (hour(2, zone) for zone in ZONES):
            for sign, holds in OPERATORS.items():
                for text in (
                    "MATCH (n:E) WHERE n.k %s $t",
                    "MATCH (n:E) WHERE n.t %s $t",
                    "MATCH (n:E) WHERE n.ts %s [$t]",
                    "MATCH ()-[r:R]->() WHERE r.t %s $t",
                    "MATCH (n:E) WITH collect(n {.t}) AS all UNWIND all AS one WITH one.t AS t WHERE t %s $t",
                    "MATCH (n:E) WHERE n.t + duration('PT1H') %s $t + duration('PT1H')",
                ):
                    self.assertEqual(count(text % sign, t), sum(holds(i, 2) for i in range(64)), (text, sign, t))
            self.assertEqual(count("MATCH (n:E) WHERE $t IN n.ts AND CASE n.t WHEN $t THEN true END", t), 1)
            merged = source.query("MERGE (n:E {k: $t, ts: [$t]}) MERGE (n)-[:R {t: $t}]->(n)", {"t": t}).changes
            self.assertEqual((merged.nodes_created, merged.relationships_created), (0, 0))
        for condition in ("n.k IN $t", "n.t IN $t", "n.k IN $t AND n.t IN $t", "n.k = $t[0] OR n.k = $t[1]"):
            same = [hour(2, zone) for zone in ZONES]
            self.assertEqual(count(f"UNWIND [1, 2] AS i MATCH (n:E) WHERE {condition}", same), 2, condition)

    def test_comparisons_use_the_instant(self) -> None:
        properties = {"k": "timestamp", "t": "timestamp?", "ts": "list<timestamp>?", "s": "string?"}
        edge = {"from": "E", "to": "E", "properties": {"t": "timestamp"}}
        graph = self.create({"nodes": {"E": {"key": "k", "properties": properties}}, "edges": {"R": edge}})
        with graph.transaction() as tx:
            text = "UNWIND $all AS t MERGE (n:E {k: t, t: t, ts: [t], s: 'word'}) MERGE (n)-[:R {t: t}]->(n)"
            tx.query(text, {"all": [hour(i, ZONES[i % 4]) for i in range(64)]})
            self.compare(tx)
        self.compare(graph)
        graph.optimize()
        graph.query("CREATE INDEX i FOR (n:E) ON (n.t)")
        graph.query("CREATE INDEX j FOR ()-[r:R]-() ON (r.t)")
        graph.index()
        self.compare(graph)
        search = "CALL sluice.search('E', {text: 'word', on: 's', where: 't <= $t'}) YIELD score RETURN count(*)"
        self.assertEqual([self.column(search, t=hour(2, zone)) for zone in ZONES], [[3]] * 4)

    def test_a_value_that_keeps_its_zone_is_compared_with_it(self) -> None:
        self.create().query("CREATE (:E {t: $utc, s: ''}), (:E {t: $rome})", {"utc": hour(0, UTC), "rome": hour(0)})
        self.assertEqual(self.column("MATCH (n:E) WHERE n.t IN $t RETURN count(*)", t=[hour(0, z) for z in ZONES]), [2])
        self.assertEqual(self.column("MATCH (n:E {t: $t}) RETURN count(*)", t=hour(0, UTC)), [1])
        moved = "MATCH (n:E {s: ''}) RETURN datetime({datetime: n.t, timezone: 'Europe/Rome'}).hour"
        self.assertEqual(self.column(moved), [1])
        self.assertEqual(self.column("MATCH (n:E {s: ''}) SET n.s = n.t RETURN n.s = $t", t=hour(0)), [False])
        self.assertEqual(self.column("MATCH (n:E {s: $t}) RETURN count(*)", t=hour(0)), [0])

    def test_utc_fits_a_column_and_needs_no_file(self) -> None:
        self.create()
        with mock.patch.dict(os.environ, TZDIR=self.directory):
            for zone in ("[UTC]", "Z", "[Etc/UTC]"):
                self.graph.query("CREATE (:E {t: datetime($t), ts: [datetime($t)]})", {"t": "2024-01-01T00:00" + zone})
            self.assertEqual(self.column("RETURN datetime({timezone: 'UTC'}) = datetime()"), [True])
            self.assertIn("unknown time zone", self.error("RETURN datetime({timezone: 'Europe/Rome'})").text)
        self.assertEqual(self.command("sql", "graph", "SELECT count(t) + count(ts) AS n FROM E"), [{"n": 6}])


class Widening(Case):
    WIDE = 7.1

    def schema(self, kind: str) -> dict[str, Any]:
        properties = {"id": "int64", "f": kind, "u": kind, "z": "int64?"}
        return {"nodes": {"P": {"key": "id", "properties": properties, "unique": [["u"]]}}}

    def setUp(self) -> None:
        self.create(self.schema("float32")).load({"P": [{"id": i, "f": i + 0.1, "u": i + 0.1} for i in range(2000)]})
        self.graph.create_branch("narrow")

    def check(self) -> None:
        graph = self.graph
        graph.query("MATCH (n:P {id: 7}) SET n.z = 1", branch="narrow")
        for step in (
            lambda: None,
            lambda: (graph.query("CREATE INDEX i FOR (p:P) ON (p.f)"), graph.index()),
            lambda: graph.merge("narrow"),
            lambda: graph.optimize(compress=True),
        ):
            step()
            self.assertEqual(self.column("MATCH (n:P {id: 7}) RETURN n.f"), [self.WIDE])
            for where in ("f = $x", "u = $x", "f >= $x AND n.f < 7.100000001"):
                self.assertEqual(self.column(f"MATCH (n:P) WHERE n.{where} RETURN n.id", x=self.WIDE), [7])
            self.assertEqual(self.command("get", "graph", "P", "7")[0]["f"], self.WIDE)
            self.assertEqual(self.command("scan", "graph", "P", "--where", f"f = {self.WIDE}")[0]["f"], self.WIDE)
        self.assertEqual(self.command("sql", "graph", "SELECT f FROM P WHERE id = 7"), [{"f": self.WIDE}])
        self.assertEqual(self.command("diff", "graph", "narrow", "main")[-1]["updated"], 0)

    def test_by_a_schema(self) -> None:
        self.graph.apply_schema(self.schema("float64"))
        self.check()

    def test_by_a_load(self) -> None:
        self.graph.load({"P": [{"id": -1, "f": 0.123456789012, "u": 0.123456789012}]}, evolve=True)
        self.check()

    def test_by_way_of_a_string_keeps_the_digits(self) -> None:
        self.graph.apply_schema(self.schema("string"))
        self.graph.apply_schema(self.schema("float64"))
        self.assertEqual(self.column("MATCH (n:P {f: 7.1}) RETURN n.id"), [7])


class NewRows(Case):
    LINK = "MATCH (p:P {id: 1}) CREATE (p)-[r:R {x: $x}]->(p) RETURN "

    def setUp(self) -> None:
        valued = {"properties": {"x": "int64?"}, "unique": [["x"]]}
        edge = {"from": "P", "to": "P", **valued}
        nodes = {"P": {"key": "id", "properties": {"id": "int64", "seen": "int64?"}}, "N": valued}
        self.create({"nodes": nodes, "edges": {"R": edge, "ONE": {**edge, "cardinality": {"out": "0..1"}}}})
        self.graph.query("CREATE (:P {id: 1})")

    def ids(self) -> dict[int, str]:
        return dict(map(tuple, self.graph.query("MATCH ()-[r:R]->() RETURN r.x, elementId(r)")))

    def test_ids_last(self) -> None:
        graph, ids = self.graph, {}
        graph.create_branch("side")
        for x in range(80):
            ids[x] = graph.query(self.LINK + "r", {"x": x}, branch=("main", "side")[x % 2]).single()[0].id
        graph.merge("side")
        self.assertEqual(self.ids(), ids)
        self.assertLess(max(int(each.removeprefix("R:")) for each in ids.values()), 2**53)
        graph.optimize()
        graph.query("MATCH ()-[r:R]->() WHERE elementId(r) IN $ids DELETE r", {"ids": [ids.pop(3), ids.pop(4)]})
        self.assertEqual(self.ids(), ids)
        graph.query("CREATE (n:N) SET n.x = id(n)")
        self.assertEqual(self.column("MATCH (n:N) RETURN n.x = id(n)"), [True])
        self.command("verify", "graph")

    def test_ids_survive_a_transaction_that_runs_again(self) -> None:
        with self.graph.transaction() as tx:
            tx.query("CREATE (:N {x: 1}), (gone:N) DELETE gone")
            made = tx.query("CREATE (n:N {x: 2}) RETURN elementId(n)").single()[0]
            tx.query("MATCH (n) WHERE elementId(n) = $id SET n.x = 3", {"id": made})
            self.graph.query("CREATE (n:N {x: 4}) RETURN n")
        self.assertEqual(self.column("MATCH (n) WHERE elementId(n) = $id RETURN n.x", id=made), [3])

    def test_concurrent_and_repeated_statements_return_the_committed_ids(self) -> None:
        def link(x: int) -> Any:
            return self.graph.query(self.LINK + "r", {"x": x}, operation=f"link-{x}").single()[0].id

        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            ids = dict(enumerate(threads.map(link, range(40))))
        self.assertEqual(link(7), ids[7])
        self.assertEqual(self.ids(), ids)

    def test_an_id_that_was_not_committed_names_nothing(self) -> None:
        dropped = self.graph.query(self.LINK + "elementId(r)", {"x": 1}, dry_run=True).single()[0]
        self.assertNotEqual(self.column(self.LINK + "elementId(r)", x=1), [dropped])

    def test_large_writes_keep_ids_and_constraints(self) -> None:
        many = "MATCH (p:P) UNWIND $all AS x CREATE (p)-[r:%s {x: x}]->(p) RETURN x, elementId(r)"
        ids = dict(map(tuple, self.graph.query(many % "R", {"all": list(range(3000))})))
        with mock.patch.dict(os.environ, SLUICE_TEST_BULK="1"):
            ids[-1] = ids[0]
            update = "MATCH ()-[old:R {x: 0}]->() SET old.x = -1 WITH old "
            ids.update(map(tuple, self.graph.query(update + many % "R", {"all": [0, *range(-9, -1)]})))
            self.assertEqual(self.error(many.replace("$all", "[-20, 5]") % "R").code, "CONSTRAINT_UNIQUE")
            self.assertEqual(self.error(many.replace("$all", "[1, 2]") % "ONE").code, "CONSTRAINT_CARDINALITY")
        self.assertEqual(self.ids(), ids)
        self.graph.query("MATCH ()-[r:R]->() DELETE r")
        self.assertEqual(self.ids(), {})
        self.command("verify", "graph")

    def test_a_scan_runs_again_after_a_revert_restores_relationships(self) -> None:
        text = "MATCH (p:P) WITH p, COUNT { (p)-[:R]->() } AS d UNWIND range(1, 9000) AS i WITH p, d, count(i) AS n"
        padding = " " * 70000  # too long for the commit queue, where the revert would wait for the statement
        polls: list[None] = []

        def revert_once() -> bool:
            polls.append(None)
            if len(polls) == 4:
                self.command("revert", "graph", "--to", f"with-{edges}")
            return False

        for edges in (1, 2):  # the statement finds the table of edges empty, and then not
            self.column(self.LINK + "1", x=edges)
            self.graph.create_checkpoint(f"with-{edges}")
            self.column("MATCH ()-[r:R {x: $x}]->() DELETE r", x=edges)
            polls.clear()
            with mock.patch.object(sluice._statements, "requested", revert_once):
                done = self.graph.query(f"{text} SET p.seen = {edges} RETURN d{padding}")
            self.assertEqual((done.single()[0], done.receipt and done.receipt.restarts), (edges, 1))


if __name__ == "__main__":
    unittest.main()
