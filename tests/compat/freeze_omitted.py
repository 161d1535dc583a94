#!/usr/bin/env python3
"""Records a graph whose runs and adjacency are placeholders in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import shutil
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"K": {"from": "P", "to": "P"}}}
READS = ("get G P 1500", "neighbors G P 5 --edge K --depth 2", "count G")
COMMANDS = ("verify G", *READS, "backup G again", "verify again", "index G", "verify G", *READS)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA, "damaged")
        nodes = self.write("p.csv", "id\n" + "".join(f"{key}\n" for key in range(3000)))
        edges = self.write("k.csv", "from,to\n" + "".join(f"{key},{(key + 1) % 3000}\n" for key in range(3000)))
        self.done("load", "damaged", "P=" + nodes, "K=" + edges)
        self.done("index", "damaged")
        root = pathlib.Path(self.folder)
        patterns = "tables/??/keys/*", "tables/??/indexes/*"  # the ledger has a longer number
        for pattern in patterns:
            for path in list(root.glob("damaged/" + pattern)):
                path.unlink()
        self.done("backup", "damaged", "G")
        for pattern in patterns:
            self.assertEqual({path.read_bytes() for path in root.glob("G/" + pattern)}, {b"SLUICEO1"})
        shutil.rmtree(root / "damaged")
        for path in root.glob("*.csv"):
            path.unlink()
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command in READS else shape(result)
                print(json.dumps({"group": "omitted", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
