"""An upsert with --if-same on an object store, beside another writer and under an operation id."""

import os
from unittest import mock

import support.package  # noqa: F401
from support.program import main
from support.s3 import S3Test

import sluice

SCHEMA = {"nodes": {"D": {"key": "n", "properties": {"n": "int64", "t": "string?", "score": "int64?"}}}}


class ConditionalUpserts(S3Test):
    def test_rows_that_change_while_the_commit_runs(self) -> None:
        def interfere(*_progress: int) -> None:
            graph.query("MATCH (a:D {n: 1}), (b:D {n: 2}) SET a.t = 'changed' DELETE b")

        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        graph = self.enterContext(sluice.Graph.create(self.url("g"), SCHEMA))
        loader = self.enterContext(sluice.Graph.open(self.url("g")))
        graph.load({"D": [{"n": n, "t": "x"} for n in range(4)]})
        rows = {"D": [{"n": n, "t": "x", "score": 7} for n in range(5)]}
        first, again = (
            loader.load(rows, mode="upsert", if_same=["t"], operation="once", progress=interfere) for _ in range(2)
        )
        self.assertEqual((first.inserted, first.updated, again.commit), (0, 2, first.commit))
        found = graph.query("MATCH (d:D) RETURN d.n, d.t, d.score ORDER BY d.n")
        self.assertEqual([tuple(row) for row in found], [(0, "x", 7), (1, "changed", None), (3, "x", 7)])


if __name__ == "__main__":
    main()
