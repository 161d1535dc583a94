"""Readers of columns warn of values that lie in _extra."""

from __future__ import annotations

import warnings

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class Warnings(ProgramTest):
    def test_sql_scans_and_frames(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G")))
        graph.query("CREATE (:P {x: 10}), (:P {x: 'nine'}), (:Q {x: 1, d: duration('P1D')})")
        snapshot = self.enterContext(graph.snapshot())
        with self.assertWarnsRegex(RuntimeWarning, r"P\.x"):
            graph.sql("SELECT sum(x) FROM P")
        for columns in (None, ["x"]):
            with self.assertWarnsRegex(RuntimeWarning, r"P\.x"):
                snapshot.to_arrow("P", columns=columns)
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            self.assertEqual(snapshot.to_arrow("Q", columns=["x"]).to_pylist(), [{"x": 1}])


if __name__ == "__main__":
    main()
