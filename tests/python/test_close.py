"""A closed graph has no file open or mapped, whatever else the program still refers to. Windows could not remove it."""

import contextlib
import os
import tempfile
import unittest
from pathlib import Path

from support.program import main

import support.package  # noqa: F401

import sluice


class Close(unittest.TestCase):
    def setUp(self) -> None:
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        self.graph = sluice.Graph.create(self.path, {"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}})
        self.graph.load({"N": [{"id": 0}]})

    def is_in_use(self) -> bool:
        names = Path("/proc/self/maps").read_text()
        for descriptor in os.listdir("/proc/self/fd"):
            with contextlib.suppress(FileNotFoundError):
                names += os.readlink(f"/proc/self/fd/{descriptor}")
        return str(self.path) in names

    def test_errors_and_ended_transactions_hold_nothing(self) -> None:
        def in_transaction() -> None:
            with self.graph.transaction() as transaction:
                transaction.query("MATCH (n:N) RETURN 1 / n.id")

        kept: list[object] = []
        for fail in (
            lambda: self.graph.query("MATCH (n:N) RETURN 1 / n.id"),
            lambda: self.graph.query("RETURN 1", timeout=-1),
            lambda: self.graph.transaction(branch="none"),
            lambda: self.graph.sql("SELECT none FROM N"),
            lambda: self.graph.neighbors("N", 0, edge="NONE"),
            in_transaction,
        ):
            try:  # assertRaises would clear the traceback
                fail()
            except (sluice.SluiceError, ValueError) as error:
                kept.append(error)
        self.assertEqual(len(kept), 6)
        with self.graph.transaction() as ended:
            ended.query("CREATE (:N {id: 1})")
        self.graph.close()
        self.assertFalse(self.is_in_use())

    def test_a_transaction_outlives_the_graph_until_it_ends(self) -> None:
        with self.graph.transaction() as transaction:
            self.graph.close()
            transaction.query("CREATE (:N {id: 1})")
            self.assertTrue(self.is_in_use())
        self.assertFalse(self.is_in_use())
        with self.assertRaisesRegex(ValueError, "closed"):
            self.graph.query("RETURN 1")


if __name__ == "__main__":
    main()
