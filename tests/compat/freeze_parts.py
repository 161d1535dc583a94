#!/usr/bin/env python3
"""Records a distributed load by label in releases/NAME, for test_parts.py. It is run like freeze.py.

parts.tar.xz has the open graph G, with the receipt of the load "first", whose two parts were Ann and Bo.
"""

import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, pack
from compat.services import Session, sluice


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        path = self.path("G")
        with sluice.Graph.create(path) as graph:
            graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE")
            with sluice.DistributedLoad(graph, 2, operation="first") as load:
                ann = sluice.stage(path, load.ticket, 0, {":Person": [{"name": "Ann"}]})
                bo = sluice.stage(path, load.ticket, 1, {":Person": [{"name": "Bo"}]})
                load.commit([ann, bo])
        release.mkdir()
        pack(self.folder, release / "parts.tar.xz")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
