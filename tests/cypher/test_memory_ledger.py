#!/usr/bin/env python3
"""The memory limit bounds a statement together with its caches, and PROFILE reports each consumer."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice

NODES, MIB = 30_000, 1 << 20
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "code": "int64", "text": "string"}}},
    "edges": {"E": {"from": "P", "to": "P"}},
}
# Each part fills one kind of cache, and adds to the checksum n.
PARTS = {
    "memos": "UNWIND range(1, 40) AS i MATCH (p:P {code: i * 700}) WITH n + sum(p.id) AS n",
    "topologies": "MATCH (a:P)-[:E]->()-[:E]->(c) WITH n + sum(c.id % 7) AS n",
    "decompressed_columns": "MATCH (p:P) WITH n + sum(size(p.text)) AS n",
    "subquery_joins": "UNWIND range(1, 4) AS i CALL { MATCH (p:P) RETURN p.id AS k } WITH * WHERE k = i "
                      "WITH n + sum(k) AS n",
    "list_indexes": "MATCH (p:P) WHERE p.id + 1 IN $ids WITH n + count(*) AS n",
    "algorithms": "CALL algo.pageRank({maxIterations: 2}) YIELD score WITH n + count(score) AS n",
}
IDS = {"ids": list(range(0, 9000, 2))}


def chain(*names: str) -> str:
    parts = [PARTS[name].replace("WITH n + ", "WITH n AS m, ") + " WITH m + n AS n " for name in names]
    return "WITH 0 AS n " + "".join(parts)


def hold(size: float) -> str:
    """Keeps a list of so many bytes, which cannot spill, until the statement ends."""
    return f"WITH n, range(n, n + {int(size) // 16}) AS held WITH n + size(held) AS n "


class Ledger(unittest.TestCase):
    path: str

    @classmethod
    def setUpClass(cls) -> None:
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.path = str(directory / "g")
        nodes, edges = directory / "p.csv", directory / "e.csv"
        nodes.write_text("id,code,text\n" + "".join(f"{i},{i * 7919 % NODES},{i:030}\n" for i in range(NODES)))
        edges.write_text("from,to\n" + "".join(f"{i},{i * 31 % NODES}\n" for i in range(NODES)))
        with sluice.Graph.create(cls.path, SCHEMA) as graph:
            graph.load({"P": nodes, "E": edges}, compress=True)

    def analyze(self, text: str, graph: sluice.Graph | None = None, **options: Any) -> tuple[list[Any], dict[str, Any]]:
        result = (graph or self.enterContext(sluice.Graph.open(self.path))).query("ANALYZE " + text, IDS, **options)
        rows = result.all()
        assert result.memory is not None
        return rows, result.memory

    def command(self, text: str, *more: str) -> subprocess.CompletedProcess[str]:
        words = [os.environ["SLUICE"], "query", self.path, text, *more]
        return subprocess.run(words, capture_output=True, text=True, check=False)

    def test_all_consumers_together_stay_within_the_limit(self) -> None:
        text = chain(*PARTS) + hold(MIB) + "MATCH (a:P)-[:E]->(b) RETURN n, b.id ORDER BY a.id % 3 SKIP 29000"
        expected, unlimited = self.analyze(text)
        for name in *PARTS, "vectors", "sorts", "values":
            self.assertGreater(unlimited["consumers"][name]["peak"], 0, name)
        self.assertGreater(unlimited["peak"], 8 * MIB)
        limits = [4 * MIB, 6 * MIB]
        with ThreadPoolExecutor(2) as pool:
            results = pool.map(lambda limit: self.analyze(text, memory=limit), limits)
            for limit, (rows, memory) in zip(limits, results, strict=True):
                self.assertEqual((rows, memory["limit"]), (expected, limit))
                self.assertLessEqual(memory["peak"], limit)

    def test_caches_give_way_in_the_middle_of_their_use(self) -> None:
        text = chain("memos", "topologies") + (
            "UNWIND range(1, 8) AS i CALL { MATCH (p:P) WHERE p.id < 9000 RETURN p.id AS k, toString(p.id) AS s } "
            "WITH * WHERE k = i MATCH (:P {code: k * 700})-[:E]->(b) WHERE k * 2 IN $ids "
            "RETURN size(range(0, CASE i WHEN 5 THEN 600000 ELSE 0 END)), s, b.id"
        )
        expected, unlimited = self.analyze(text)
        self.assertEqual((len(expected), unlimited["peak"] > 12 * MIB), (8, True))
        for environment in {}, {"TMPDIR": self.path + "/missing"}:
            with self.subTest(environment), mock.patch.dict(os.environ, environment):
                rows, memory = self.analyze(text, memory=12 * MIB)
                self.assertEqual(rows, expected)
                self.assertLessEqual(memory["peak"], 12 * MIB)
                self.assertEqual(memory["consumers"]["memos"]["spilled"] > 0, not environment)

    def test_a_statement_evicts_only_the_caches_of_its_own_handle(self) -> None:
        own, other = (self.enterContext(sluice.Graph.open(self.path)) for _ in range(2))
        for graph in own, other:
            self.analyze(chain("topologies") + "RETURN n", graph)
        text = "MATCH (a:P)-[:E]->(b) RETURN a.id, b.id"
        streaming = iter(own.query(text))
        first = next(streaming)
        self.assertLess(self.analyze("RETURN 1", own, memory=MIB)[1]["peak"], MIB)
        self.assertGreater(self.analyze("RETURN 1", other)[1]["consumers"]["topologies"]["peak"], MIB)
        self.assertEqual([first, *streaming], other.query(text).all())

    def test_optional_memory_never_causes_a_refusal(self) -> None:
        rows, _ = self.analyze(chain("decompressed_columns") + hold(3.75 * MIB) + "RETURN n", memory=4 * MIB)
        self.assertEqual(rows[0][0], 30 * NODES + 3.75 * MIB / 16 + 1)

    def test_the_caches_leave_a_bounded_process_to_the_statement(self) -> None:
        text = chain(*(name for name in PARTS if name != "list_indexes")) + hold(9 * MIB) + "RETURN n"
        said = self.command(text, "--memory=16M")
        self.assertEqual(said.stdout.split(), ["n", str(self.analyze(text)[0][0][0])], said.stderr)

    def test_caches_give_way_to_the_loader(self) -> None:
        graph = self.enterContext(sluice.Graph.open(self.path))
        self.analyze(chain("topologies") + "RETURN n", graph)
        for rows, stays in (1, True), (NODES, False):
            text = f"MATCH (p:P) WHERE p.id < {rows} SET p.text = p.text + p.text"
            graph.query(text, memory=16 * MIB, dry_run=True)
            self.assertEqual(self.analyze("RETURN 1", graph)[1]["consumers"]["topologies"]["peak"] > 0, stays)

    def test_a_small_operator_makes_no_file_for_each_row(self) -> None:
        text = (
            "WITH range(size($ids), 850000) AS held UNWIND range(1, 3) AS i "
            "CALL { WITH i UNWIND range(i, i + 700) AS j RETURN count(DISTINCT j) AS n } RETURN sum(n + held[0])"
        )
        consumers = self.analyze(text, memory=16 * MIB)[1]["consumers"]
        self.assertGreater(consumers["values"]["peak"], 12 * MIB)
        self.assertEqual(consumers["sorts"]["spilled"], 0)

    def test_columns_that_cannot_spill_leave_the_other_caches_to_later_statements(self) -> None:
        graph = self.enterContext(sluice.Graph.open(self.path))
        with mock.patch.dict(os.environ, TMPDIR=self.path + "/missing"):
            self.analyze(chain("decompressed_columns", "memos") + "RETURN n", graph, memory=1600 << 10)
            consumers = self.analyze("RETURN 1", graph, memory=1600 << 10)[1]["consumers"]
        self.assertGreater(consumers["decompressed_columns"]["peak"], 1200 << 10)
        self.assertGreater(consumers["memos"]["peak"], 0)

    def test_a_refusal_names_the_consumer(self) -> None:
        said = self.command(chain() + hold(20 * MIB) + "RETURN n", "--memory=16M")
        self.assertRegex(said.stderr, r"largest consumers: values 20\.0 MiB.*\nhint: .*--memory")

    def test_the_command_reports_peaks_beside_the_plan(self) -> None:
        text = "PROFILE UNWIND range(1, 999) AS i RETURN i ORDER BY -i"
        said = self.command(text, "--memory=16M")
        self.assertRegex(said.stderr, r"(?s)memory: peak \d+ KiB of 16.0 MiB.*memory: sorts \d+ KiB")
        self.assertNotIn("memory", said.stdout)
        summary = json.loads(self.command(text, "--format=typed").stdout.splitlines()[-1])
        self.assertGreater(summary["memory"]["consumers"]["sorts"]["peak"], 999 * 16)
        with sluice.Graph.open(self.path) as graph:
            self.assertIsNone(graph.query("RETURN 1").memory)


if __name__ == "__main__":
    unittest.main()
