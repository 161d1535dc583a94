#!/usr/bin/env python3
"""Cached plans, and joins beyond the memory limit."""

import os
import re
import tempfile
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice

ROWS = 70_000  # their hash table takes ten times MEMORY
MEMORY = 120_000
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "code": "int64"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"code": "int64"}}},
}


class Planning(unittest.TestCase):
    path: str

    @classmethod
    def setUpClass(cls) -> None:
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        cls.path = cls.enterClassContext(tempfile.TemporaryDirectory(dir=parent)) + "/g"
        ids, codes = list(range(ROWS)), [i * 7919 % ROWS for i in range(ROWS)]
        with sluice.Graph.create(cls.path, SCHEMA) as graph:
            graph.load({"P": {"id": ids, "code": codes}, "K": {"from": ids, "to": codes, "code": codes}}, workers=0)

    def setUp(self) -> None:
        self.graph = self.enterContext(sluice.Graph.open(self.path))

    def reads(self, text: str, values: dict[str, Any] | None = None, **options: Any) -> list[int]:
        plan = str(self.graph.query(f"PROFILE {text}", values, **options).all())
        return list(map(int, re.findall(r"; read (\d+)", plan)))

    def test_a_plan_that_overruns_is_replaced(self) -> None:
        text = "MATCH (a:P)-[:K]->(b:P) WHERE a.code < $a AND b.code < $b RETURN a.id"
        for without, first_reads in (("met_degrees", ROWS), ("", 5)):  # the second run starts again at once
            with self.subTest(without), mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=without):
                self.setUp()
                self.assertEqual(self.reads(text, {"a": 5, "b": ROWS})[1], 5)
                self.assertEqual([self.reads(text, {"a": ROWS, "b": 5})[1] for _ in range(2)], [first_reads, 5])

    def test_joins_beyond_the_memory_limit(self) -> None:
        for pattern in ("(x:P {code: i})", "()-[x:K {code: i}]->()"):
            text = f"UNWIND range(1, 100) AS i MATCH {pattern} RETURN sum(x.code)"
            with self.subTest(pattern):
                self.assertEqual(self.graph.query(text, memory=MEMORY).single()[0], 5050)
                self.assertLess(sum(self.reads(text, memory=MEMORY)), 12 * ROWS)
                with mock.patch.dict(os.environ, TMPDIR=f"{self.path}/missing"):
                    self.setUp()  # the first handle keeps the hash tables that have spilled
                    self.assertEqual(self.graph.query(text, memory=MEMORY).single()[0], 5050)
                    self.assertGreater(sum(self.reads(text, memory=MEMORY)), 12 * ROWS)


if __name__ == "__main__":
    unittest.main()
