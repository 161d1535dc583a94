#!/usr/bin/env python3
"""Statements whose writes spill to temporary files give the results, counts, ids and errors of those that fit."""

import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest
import uuid
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from support.seeds import seeds_of

LONG = bool(os.environ.get("SLUICE_LONG"))
FORCED = {"SLUICE_TEST_LARGE_WRITES": "1"}
DECLARED = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?", "s": "string?", "f": "float64?"}}},
    "edges": {
        "R": {"from": "P", "to": "P", "properties": {"n": "int64?"}},
        "S": {"from": "P", "to": "P", "key": [], "properties": {"n": "int64?"}},
    },
}
UNIQUE = "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE"
CSV = "LOAD CSV WITH HEADERS FROM 'file:///rows.csv' AS r "
SOURCES = [  # each binds a node p and an integer i
    "MATCH (p:P) WHERE p.id % 3 = $k % 3 WITH p, p.id + $k AS i ORDER BY i",
    "UNWIND range($k, $k + 40) AS i MERGE (p:P {id: i % 37}) ON CREATE SET p.n = 0 ON MATCH SET p.n = i",
    "UNWIND range(9 * $k, 9 * $k + 20) AS i CREATE (p:P {id: i})",
    CSV + "MERGE (p:P {id: toInteger(r.a)}) SET p.s = r.text WITH p, toInteger(r.b) AS i",
    "CALL algo.components({}) YIELD node AS p WITH p, p.id AS i ORDER BY i LIMIT 20",
]
WRITES = [
    "SET p.n = coalesce(p.n, 0) + i",
    "SET p.n = 100 / (i % 29)",
    "SET p += {s: 'text ' + i, f: i / 2.0}",
    "SET p = {id: p.id, n: i}",
    "SET p['late' + i / 20] = CASE WHEN i % 9 = 0 THEN 'mixed' ELSE i END",
    "SET p:Q",
    "REMOVE p.s, p:Q",
    "MERGE (q:P {id: i % 11}) MERGE (p)-[e:S]->(q) ON CREATE SET e.n = 1 ON MATCH SET e.n = e.n + 1",
    "MERGE (q:P {id: i % 7}) CREATE (q)-[:R {n: i}]->(p), (p)-[:R]->(p)",
    "MATCH (p)-[e:R]->() SET e.n = $k",
    "MATCH (p)-[e:S]-() DELETE e",
]
DELETES = ["DETACH DELETE p", "DELETE p", "FOREACH (x IN [p] | DETACH DELETE x)", "DETACH DELETE p CREATE (:P {id: i})"]
FORMS = [
    "%s",
    "%s",
    "CALL (p, i) { %s } IN TRANSACTIONS",
    "CALL (p, i) { %s } IN TRANSACTIONS OF 3 ROWS ON ERROR CONTINUE",
]
ENDINGS = ["", "RETURN count(*)", "RETURN elementId(p), i", "WITH count(*) AS c MATCH ()-[e]->() RETURN c, count(e)"]
CONTENTS = """MATCH (n) RETURN [elementId(n), labels(n), properties(n)] AS x
              UNION ALL MATCH (a)-[e]->(b) RETURN [elementId(e), elementId(a), elementId(b), properties(e)] AS x"""


def make_statement(rng: random.Random) -> str:
    writes = rng.sample(WRITES, rng.randint(1, 2)) + rng.sample(DELETES, rng.random() < 0.4)
    clauses = [rng.choice(SOURCES), *(rng.choice(FORMS) % write for write in writes)]
    return f"{' WITH p, i '.join(clauses)} {rng.choice(ENDINGS)}"


class SpilledWrites(unittest.TestCase):
    def setUp(self) -> None:
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.scratch = self.path / "scratch"
        self.scratch.mkdir()
        self.enterContext(mock.patch.dict(os.environ, TMPDIR=str(self.scratch), SLUICE_CHECK_READS="1"))

    def create(self, name: str, schema: Any) -> sluice.Graph:
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path / name, schema))
        if not schema:
            graph.query(UNIQUE)
        return graph

    def write_rows(self, count: int, keys: int) -> None:
        lines = (f"{i % keys},{i * 7 % keys},{'x' * (i % 300)}\n" for i in range(count))
        (self.path / "rows.csv").write_text("a,b,text\n" + "".join(lines))

    def has_mapped_files(self) -> bool:
        return str(self.scratch) in pathlib.Path("/proc/self/maps").read_text()

    def observe(self, graph: sluice.Graph, text: str, k: int, operation: str) -> tuple[Any, list[str]]:
        try:
            result = graph.query(text, {"k": k}, operation=operation, import_dir=self.path)
            outcome: Any = (sorted(map(tuple, result.all())), result.changes, result.warnings)
        except sluice.SluiceError as error:
            self.assertNotEqual(error.details.get("class"), "SyntaxError", error)
            outcome = (error.code, str(error))
        return outcome, sorted(repr(row[0]) for row in graph.query(CONTENTS))

    def test_random_statements_do_the_same_on_both_paths(self) -> None:
        self.write_rows(50, 23)
        for seed in seeds_of("cypher.spilled_writes", 20 if LONG else 1):
            for name, schema in ((f"declared{seed}", DECLARED), (f"open{seed}", None)):
                rng = random.Random(name)
                self.create(name, schema).close()
                copy = shutil.copytree(self.path / name, self.path / f"{name}-copy")  # ids derive from the graph's
                with sluice.Graph.open(self.path / name) as small, sluice.Graph.open(copy) as large:
                    for _ in range(30):
                        step = make_statement(rng), rng.randrange(60), uuid.UUID(int=rng.getrandbits(128)).hex
                        expected = self.observe(small, *step)
                        with mock.patch.dict(os.environ, FORCED):
                            self.assertEqual(self.observe(large, *step), expected, (name, step))
                    self.assertEqual(large.verify()["problems"], [])

    def test_the_cases_and_the_tck_pass_on_the_large_path(self) -> None:
        features = ["create", "merge", "set", "remove", "delete"] if LONG else ["Delete1", "Merge9"]
        for program, names in (("test_case_files.py", [] if LONG else ["declared"]), ("test_tck.py", features)):
            words = [sys.executable, str(pathlib.Path(__file__).with_name(program)), *names]
            self.assertEqual(subprocess.run(words, env=os.environ | FORCED, check=False).returncode, 0)

    def test_merge_finds_rows_that_have_spilled(self) -> None:
        self.write_rows(6000, 3000)
        merges = """MERGE (a:P {id: toInteger(r.a)}) MERGE (b:P {id: toInteger(r.b)}) SET a.s = r.text
                    MERGE (a)-[e:S]->(b) ON CREATE SET e.n = 1 ON MATCH SET e.n = e.n + 1"""
        check = """MATCH (a:P)-[:S {n: 2}]->(b) WHERE b.id = a.id * 7 % 3000 AND size(coalesce(a.s, '')) = a.id % 300
                   RETURN count(*)"""
        for name, schema, form in (
            ("a", DECLARED, "%s"),
            ("b", None, "CALL (r) { %s } IN TRANSACTIONS ON ERROR BREAK"),
        ):
            graph = self.create(name, schema)
            changes = graph.query(CSV + form % merges, memory="1M", import_dir=self.path).changes
            self.assertEqual((changes.nodes_created, changes.relationships_created), (3000, 3000))
            self.assertEqual(graph.query(check).single()[0], 3000)
        self.assertFalse(self.has_mapped_files())

    def test_a_transaction_reads_its_spilled_writes_and_releases_them(self) -> None:
        graph = self.create("g", DECLARED)
        with graph.transaction() as transaction:
            transaction.query("UNWIND range(1, 30000) AS i CREATE (:P {id: i, n: i % 10})", memory="1M")
            self.assertTrue(self.has_mapped_files())
            self.assertEqual(transaction.query("MATCH (p:P) WHERE p.n > 8 RETURN count(p)").single()[0], 3000)
            transaction.rollback()
        self.assertFalse(self.has_mapped_files())

    def test_one_row_in_each_of_many_wide_tables_does_not_spill(self) -> None:
        row = {f"c{i}": i for i in range(40)}
        table = {"key": "c0", "properties": dict.fromkeys(row, "int64")}
        graph = self.create("g", {"nodes": {f"T{i}": table for i in range(100)}})
        with graph.transaction() as transaction:
            transaction.query("UNWIND range(0, 99) AS i CREATE (:$('T' + i) $row)", {"row": row}, memory="4M")
            self.assertFalse(self.has_mapped_files())
            transaction.rollback()

    def test_failed_batches_are_undone_after_their_rows_have_spilled(self) -> None:
        graph = self.create("g", DECLARED)
        text = """UNWIND range(0, 5999) AS i WITH {i: i, s: 'row ' + i} AS r
                  CALL (r) { MERGE (p:P {id: r.i % 3000}) SET p.s = r.s
                             SET p.n = 1 / (r.i % 700 - 99) RETURN [p.s] AS l }
                  IN TRANSACTIONS OF 100 ROWS ON ERROR CONTINUE RETURN count(l), min(l), max(r.s)"""
        kept = [i for i in range(6000) if i % 700 >= 100]
        with graph.transaction() as transaction:
            self.assertEqual(tuple(transaction.query(text, memory="1M").single()), (len(kept), ["row 100"], "row 999"))
            self.assertTrue(self.has_mapped_files())
        stored = {row[0]: row[1] for row in graph.query("MATCH (p:P) RETURN p.id, p.s")}
        self.assertEqual(stored, {i % 3000: f"row {i}" for i in kept})

    def test_writes_that_fit_need_no_temporary_directory(self) -> None:
        graph = self.create("g", DECLARED)
        self.scratch.rmdir()
        graph.query("UNWIND range(1, 3000) AS i MERGE (p:P {id: i}) SET p.n = 2", memory="1M")
        self.assertEqual(graph.query("MATCH (p:P) RETURN sum(p.n)").single()[0], 6000)

    def test_many_nodes_are_detached_by_lookups_or_by_a_join(self) -> None:
        graph = self.create("g", DECLARED)
        graph.query("UNWIND range(0, 1999) AS i CREATE (:P {id: i})")
        graph.query("MATCH (a:P) MATCH (b:P {id: a.id * 7 % 2000}) CREATE (a)-[:R]->(b)")
        for count in (300, 1500):
            result = graph.query("MATCH (p:P) WHERE p.id < $n DETACH DELETE p", {"n": count}, dry_run=True)
            edges = sum(min(i, i * 7 % 2000) < count for i in range(2000))
            self.assertEqual(result.changes, sluice.Changes(nodes_deleted=count, relationships_deleted=edges))

    def test_values_of_every_kind_survive_between_clauses(self) -> None:
        values: list[Any] = [None, True, -1, 2.5, "", "é" * 127 + "x", "x" * 256, b"\0", [], {}, list(range(1025))]
        values += [values[:], *({f"k{i // 2 % 6}": value, "z": i} for i, value in enumerate(values * 3))]
        rows = self.create("g", None).query("UNWIND $values AS v CREATE () RETURN v", {"values": values})
        self.assertEqual([row[0] for row in rows], values)

    def test_the_command_writes_any_number_of_rows_but_returns_only_some(self) -> None:
        """Here the kernel enforces the limit, except under a sanitizer."""
        graph = self.create("g", DECLARED)
        command = [os.environ["SLUICE"], "query", str(self.path / "g"), "--memory", "12M"]
        subprocess.run([*command, "UNWIND range(1, 16000) AS i CREATE (:P {id: i, n: 1})"], check=True)
        text = f"MATCH (p:P) SET p.n = 2 RETURN '{'x' * 1000}' AS s"
        refused = subprocess.run([*command, text], capture_output=True, text=True, check=False)
        self.assertIn("return less, as with RETURN count(*)", refused.stderr)
        self.assertEqual(graph.query("MATCH (p:P) RETURN sum(p.n)").single()[0], 16000)

    def test_what_cannot_spill_names_a_remedy_and_commits_nothing(self) -> None:
        graph = self.create("g", DECLARED)
        self.scratch.rmdir()
        for clauses, words in (
            ("WITH collect(i) AS l UNWIND l AS i", "instead of collect()"),
            ("", "TMPDIR"),
        ):
            with self.assertRaises(sluice.SluiceError) as caught:
                graph.query(f"UNWIND range(1, 99999) AS i {clauses} CREATE (:P {{id: i}})", memory="1M")
            self.assertEqual(caught.exception.reason, "memory_limit")
            self.assertIn(words, caught.exception.hint)
        self.assertEqual(graph.query("MATCH (p:P) RETURN count(p)").single()[0], 0)


if __name__ == "__main__":
    unittest.main()
