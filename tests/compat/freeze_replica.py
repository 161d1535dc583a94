#!/usr/bin/env python3
"""Records a replica, whose origin is gone, in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import shutil
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
READS = ("scan G P --columns _row_id,id", "count G --at 2", "sql G -- SELECT change FROM changes('P')")
COMMANDS = (
    "verify G",
    *READS,
    "load G P=p.csv",
    "remote G --detach",
    "load G P=p.csv",
    *READS,
    "gc G --keep 1",
    "verify G",
)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        root = pathlib.Path(self.folder)
        self.init(SCHEMA, "origin")
        self.done("load", "origin", "P=" + self.write("p.csv", "id\n1\n2\n"))
        self.done("clone", "origin", "G", "--replica", "--depth", "1", "--expiry", "local")
        self.done("branch", "create", "origin", "side")
        self.done("query", "origin", "CREATE (:P {id: 3})", "--branch", "side")
        self.done("merge", "origin", "side")
        self.done("pull", "G")
        for key in 5, 6:  # the replica skips the first of these commits
            self.done("query", "origin", f"CREATE (:P {{id: {key}}})")
        self.done("gc", "origin", "--keep", "1")
        self.done("pull", "G")
        shutil.rmtree(root / "origin")
        link = root / "G/origin.json"
        link.write_text(link.read_text().replace(self.folder, "/absent"))
        self.write("p.csv", "id\n4\n")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for number, command in enumerate(COMMANDS):
                result = self.observe(command)
                self.assertEqual(result["exit"] != 0, number == COMMANDS.index("load G P=p.csv"), (command, result))
                recorded = result if command in READS else shape(result)
                print(json.dumps({"group": "replica", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
