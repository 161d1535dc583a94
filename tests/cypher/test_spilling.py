#!/usr/bin/env python3
"""Sorts, groups and DISTINCT continue in temporary files beyond the memory limit."""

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

MEMORY, COUNT, PADDING = 256 << 10, 27_000, "x" * 96  # the distinct strings alone take ten times the memory
ROWS = f"UNWIND range(1, {COUNT + 9}) AS i WITH i, toString(i % {COUNT}) + '{PADDING}' AS s "
SORTED = sorted(range(1, COUNT + 10), key=lambda i: f"{i % COUNT}x")
CASES = {
    "RETURN i ORDER BY s": SORTED,
    "RETURN i ORDER BY s SKIP 9000 LIMIT 5": SORTED[9000:9005],
    "WITH s, collect(i) AS l WHERE size(l) > 1 RETURN l": [[i, i + COUNT] for i in range(1, 10)],
    "WITH DISTINCT s RETURN count(*)": [COUNT],
    "RETURN count(DISTINCT s)": [COUNT],
}


class Spilling(unittest.TestCase):
    def setUp(self) -> None:
        self.path: str = self.enterContext(tempfile.TemporaryDirectory())
        self.scratch = pathlib.Path(self.path, "scratch")
        sluice.Graph.create(f"{self.path}/g").close()
        self.enterContext(mock.patch.dict(os.environ, TMPDIR=str(self.scratch)))

    def column(self, text: str) -> list[Any]:
        with sluice.Graph.open(f"{self.path}/g") as graph:
            return [row[0] for row in graph.query(ROWS + text, memory=MEMORY)]

    def test_threads_finish_on_ten_times_their_memory_and_leave_no_files(self) -> None:
        self.scratch.mkdir()
        with ThreadPoolExecutor(3) as pool:
            self.assertEqual(list(pool.map(self.column, CASES)), list(CASES.values()))
        self.assertNotIn(str(self.scratch), pathlib.Path("/proc/self/maps").read_text())
        self.assertEqual(list(self.scratch.iterdir()), [])

    def test_the_command_spills_before_its_process_is_out_of_memory(self) -> None:
        self.scratch.mkdir()
        text = (
            f"WITH range(1, 400000) AS held UNWIND held[..20000] AS i WITH DISTINCT toString(i) + '{PADDING * 9}' AS s"
        )
        words = [os.environ["SLUICE"], "query", f"{self.path}/g", text + " RETURN count(*) AS n", "--memory=16M"]
        self.assertEqual(subprocess.check_output(words, text=True).split(), ["n", "20000"])

    def test_without_temporary_files_the_memory_is_the_limit(self) -> None:
        for text in CASES:
            with self.subTest(text), self.assertRaises(sluice.SluiceError) as caught:
                self.column(text)
            self.assertEqual((caught.exception.reason, "TMPDIR" in caught.exception.hint), ("memory_limit", True))
        self.assertEqual(len(self.column("WITH i LIMIT 2000 RETURN i ORDER BY i")), 2000)


if __name__ == "__main__":
    unittest.main()
