#!/usr/bin/env python3
"""A host's maintenance packs what it merges unless the type is kept plain, and converts unless told not to."""

import pathlib

import numpy
import pyarrow.parquet
from serve.serving import ServeTest
from support.program import main

ROWS, TEXT = 1000, "text" * 200


class HostedCompression(ServeTest):  # type: ignore[misc]
    def is_compressed(self, graph: str) -> bool:
        self.assertEqual(self.graph_status(graph)["maintenance"]["optimize"]["done"], 1)
        sizes = [path.stat().st_size for path in pathlib.Path(self.path(graph)).glob("tables/*/fragments/*")]
        return min(sizes) < ROWS * len(TEXT) / 4

    def test_merged_fragments_are_packed_unless_the_type_is_plain(self) -> None:
        names = ("G", "plain", "configured")
        self.graphs(*names)
        for first in (0, ROWS):
            self.write("p.csv", "id,v\n" + "".join(f"{first + i},{TEXT}\n" for i in range(ROWS)))
            for name in names:
                self.done("load", name, "P=p.csv", *(["--no-compress"] if name == "plain" and first == 0 else []))
        usual = {"every_seconds": 1, "optimize": {"fragments": 2}}
        configured = {"every_seconds": 1, "optimize": {"fragments": 2, "compress": False}}
        self.configure(
            *({"path": name, "maintenance": configured if name == "configured" else usual} for name in names)
        )
        self.serve()
        self.elapse(1)
        self.assertEqual([self.is_compressed(name) for name in names], [True, False, True])
        self.end()

    def read_magics(self, graph: str) -> set[bytes]:
        return {path.read_bytes()[:6] for path in pathlib.Path(self.path(graph)).glob("tables/*/fragments/*")}

    def test_only_the_default_converts_a_large_plain_fragment(self) -> None:
        """With these vectors, a load's first batch has too few rows to be packed."""
        names, rows, width = ("G", "configured"), 33000, 48
        vectors = pyarrow.FixedSizeListArray.from_arrays(numpy.ones(rows * width, "float32"), width)
        pyarrow.parquet.write_table(pyarrow.table({"id": range(rows), "v": vectors}), self.path("p.parquet"))
        for name in names:
            self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": f"vector<{width}>"}}}}, name)
            self.done("load", name, "P=p.parquet")
            self.assertEqual(self.read_magics(name), {b"ARROW1"})
        settings = ({"edits": 1}, {"edits": 1, "compress": False})
        self.configure(
            *({"path": name, "maintenance": {"every_seconds": 1, "optimize": optimize}}
              for name, optimize in zip(names, settings))
        )
        self.serve()
        self.elapse(1)
        self.assertEqual(self.graph_status("configured")["maintenance"]["optimize"]["nothing"], 1)
        self.assertEqual([b"SLUICE" in self.read_magics(name) for name in names], [True, False])
        self.end()


if __name__ == "__main__":
    main()
