#!/usr/bin/env python3
"""Records a graph whose adjacency has no far endpoints in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {
    "nodes": {"I": {"key": "id", "properties": {"id": "int64"}}, "T": {"key": "id", "properties": {"id": "string"}}},
    "edges": {"K": {"from": "I", "to": "T"}},
}
READS = ("neighbors G I 5 --edge K", "neighbors G T t5 --edge K --direction in", "count G")
COMMANDS = ("verify G", *READS, "index G", "verify G", *READS)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA, "G")
        self.write("i.csv", "id\n" + "".join(f"{key}\n" for key in range(300)))
        self.write("t.csv", "id\n" + "".join(f"t{key}\n" for key in range(300)))
        self.write("k.csv", "from,to\n" + "".join(f"{key % 300},t{key // 3}\n" for key in range(900)))
        small = {"SLUICE_TEST_ADJACENCY_RUNS": "1", "SLUICE_TEST_CHUNK": "3000"}
        self.done("load", "G", "I=i.csv", "T=t.csv", "K=k.csv", env=small)
        root = pathlib.Path(self.folder)
        self.assertEqual(len(list(root.glob("G/tables/*/indexes/*.n.*"))), 2)
        for path in root.glob("*.csv"):
            path.unlink()
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command in READS else shape(result)
                print(json.dumps({"group": "near_only", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
