#!/usr/bin/env python3
"""The files of a graph that statements write: the fragments of batches."""

import os
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"E": {"from": "P", "to": "P"}}}


class Batches(ProgramTest):
    def test_their_fragments_merge_without_optimize(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"))
        graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        for first in range(0, 15000, 300):
            graph.query("UNWIND range($i, $i + 299) AS i CREATE (:P {id: i})", {"i": first})
        self.assertEqual(graph.query("MATCH (p:P) RETURN count(*), sum(p.id)").all(), [(15000, sum(range(15000)))])
        self.done("gc", "G", "--keep", "1")
        self.assertLessEqual(len(list(Path(self.path("G")).glob("tables/*/fragments/*"))), 8)
        self.done("verify", "G")


if __name__ == "__main__":
    main()
