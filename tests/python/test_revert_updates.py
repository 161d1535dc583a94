"""A revert stages the living rows of small commits, and not the versions that later updates replaced."""

import tempfile
import unittest
from pathlib import Path

from support.program import main

import support.package  # noqa: F401

import sluice


class RevertUpdates(unittest.TestCase):
    def test_one_row_that_was_updated_often_becomes_one_file(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        schema = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64"}}}}
        with sluice.Graph.create(path, schema) as graph:
            for value in range(7):
                last = graph.mutate([{"op": "upsert", "node": "P", "key": 1, "set": {"v": value}}])
            graph.revert(last.generation - 1)
            self.assertEqual(graph.get("P", 1), {"id": 1, "v": 5})
            self.assertEqual(len(list(path.glob("tables/*/fragments/*"))), 1)
            self.assertEqual(list(path.glob("tables/*/deletions/*")), [])
            graph.verify()


if __name__ == "__main__":
    main()
