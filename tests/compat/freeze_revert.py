#!/usr/bin/env python3
"""Records a graph with the mark of a revert in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
# Only the mark shows that the revert has spared the source's work.
COMMANDS = ("merge G side --delete-source", "scan G P", "verify G")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        self.done("branch", "create", "G", "side")
        self.done("query", "G", "CREATE (:P {id: 1})", "--branch", "side")
        self.done("merge", "G", "side")
        self.done("query", "G", "CREATE (:P {id: 2})")
        self.done("revert", "G", "--to", "head~1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command == "scan G P" else shape(result)
                print(json.dumps({"group": "revert", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
