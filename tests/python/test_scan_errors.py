"""Failures of scans are SluiceErrors."""

import tempfile
import unittest
from pathlib import Path

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402


class Scans(unittest.TestCase):
    def setUp(self) -> None:
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        with sluice.Graph.create(self.path, {"nodes": {"N": {"properties": {"t": "string"}}}}) as graph:
            graph.load({"N": [{"t": "a value to damage"}]})
        self.graph = self.enterContext(sluice.Graph.open(self.path))

    def test_a_damaged_fragment_is_corrupt(self) -> None:
        (fragment,) = self.path.glob("tables/*/fragments/*")
        fragment.write_bytes(fragment.read_bytes().replace(b"to damage", b"to dumage"))
        for read in (
            lambda: self.graph.to_arrow("N"),
            lambda: self.graph.to_pandas("N"),
            lambda: self.graph.to_networkx(),
            lambda: sluice.to_parquet(self.graph.scan("N"), self.path.parent / "n.parquet"),
        ):
            with self.assertRaises(sluice.SluiceError) as raised:
                read()
            self.assertEqual(raised.exception.code, "CORRUPT")
            self.assertIn(fragment.name, raised.exception.text)
        with self.assertRaisesRegex(OSError, r"\(CORRUPT\)"):
            self.graph.scan("N").read_all()

    def test_the_row_id_comes_first(self) -> None:
        self.assertEqual(self.graph.to_arrow("N", columns=["_row_id", "t"]).column_names, ["_row_id", "t"])
        with self.assertRaisesRegex(sluice.SluiceError, "only as the first column"):
            self.graph.to_arrow("N", columns=["t", "_row_id"])


if __name__ == "__main__":
    main()
