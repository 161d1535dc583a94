#!/usr/bin/env python3
"""Records distributed loads by label in releases/NAME, for test_parts.py. It is run like freeze.py.

parts.tar.xz has:

    G        an open graph, with the receipt of the load "first", whose two parts were Ann and Bo
    part     the result of staging Cy and an edge from Cy to Ann, for a load that never committed
    inputs   a directory with the file that holds the rows of that part
"""

from __future__ import annotations

import json
import pathlib
import shutil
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
            with sluice.DistributedLoad(graph, 1) as load:
                rows = {":Person": [{"name": "Cy"}], ":KNOWS": [{"from": "Cy", "to": "Ann", "since": 2020}]}
                self.write("part", sluice.stage(path, load.ticket, 0, rows))
                (stored,) = pathlib.Path(path, "attempts", json.loads(load.ticket)["attempt"]).glob("*.input")
                pathlib.Path(self.path("inputs")).mkdir()
                shutil.copy(stored, self.path("inputs"))
        release.mkdir()
        pack(self.folder, release / "parts.tar.xz")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
