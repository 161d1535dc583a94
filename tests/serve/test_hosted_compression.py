#!/usr/bin/env python3
"""A host's maintenance packs fragments, unless its configuration or the type says otherwise."""

import pathlib

from serve.serving import ServeTest
from support.program import main

ROWS, TEXT = 1000, "text" * 200


class HostedCompression(ServeTest):  # type: ignore[misc]
    def is_compressed(self, graph: str) -> bool:
        self.assertEqual(self.graph_status(graph)["maintenance"]["optimize"]["done"], 1)
        sizes = [path.stat().st_size for path in pathlib.Path(self.path(graph)).glob("tables/*/fragments/*")]
        return min(sizes) < ROWS * len(TEXT) / 4

    def test_only_the_default_compresses(self) -> None:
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
        self.assertEqual([self.is_compressed(name) for name in names], [True, False, False])
        self.end()


if __name__ == "__main__":
    main()
