#!/usr/bin/env python3
"""Records a fragment that lists the ranges of its row ids in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {name: {"properties": {"n": "int32"}} for name in ("A", "Gap")}}
ROWS = 1100
SCAN = "scan G A --where n>0"


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        for load in range(1, 18):
            self.load("A=" + self.write("a.csv", "n\n" + "0\n" * (ROWS - 1) + f"{load}\n"))
            self.load("Gap=" + self.write("gap.csv", "n\n0\n"))
        self.done("gc", "G", "--keep", "1")
        fragments = pathlib.Path(self.folder).glob("G/tables/*/fragments/*")
        self.assertTrue(any(b"sluice.id_ranges" in fragment.read_bytes() for fragment in fragments))
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        results = {SCAN: self.observe(SCAN), "verify G": shape(self.observe("verify G"))}
        with open(release / "commands.jsonl", "w") as file:
            for command, result in results.items():
                print(json.dumps({"group": "id_ranges", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
