"""Every call on a long-lived handle starts from the current state of the graph."""

import os
import tempfile
from pathlib import Path
from unittest import mock

from s3.graphs import GraphTest, insert
from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402


class ObjectStore(GraphTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        self.writer = self.enterContext(sluice.Graph.open(self.graph))
        self.handle = self.enterContext(sluice.Graph.open(self.graph))

    def test_a_backup_has_what_others_have_committed(self) -> None:
        copy = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "copy"
        for key in 1, 2:
            self.writer.mutate([insert(key)])
            self.writer.create_branch(f"b{key}")
            self.handle.backup(copy)
            with sluice.Graph.open(copy) as graph:
                self.assertEqual((graph.count("P"), len(graph.branches())), (key, key + 1))

    def test_a_call_from_a_callback_has_what_others_have_committed(self) -> None:
        from sluice._call import collect
        from sluice._library import lib

        def count(_branch: object) -> int:
            self.writer.mutate([insert(1)])
            return self.handle.count("P")

        self.assertEqual(collect("sluice_branch_fn", count, lib.sluice_branches, self.handle._local.reader), [1])


if __name__ == "__main__":
    main()
