#!/usr/bin/env python3
"""Records a closed graph with a joined column in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

# The branch `late` has the column under the id that gave way, and has removed a value.
COMMANDS = ("merge G late", "scan G P", "verify G")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        self.done("query", "G", "CREATE (:P {id: 1}), (:P {id: 2}), (:P {id: 3})")
        self.done("branch", "create", "G", "early")
        for branch, rows in ("main", "1,0.5\n"), ("early", "2,8\n3,7\n"):
            path = self.write("P.csv", f"id,x\n{rows}")
            self.done("load", "G", f"P={path}", "--mode", "upsert", "--evolve", "--branch", branch)
        self.done("branch", "create", "G", "late", "--from", "early")
        self.done("merge", "G", "early")
        self.done("query", "G", "MATCH (p:P {id: 2}) REMOVE p.x", "--branch", "late")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command == "scan G P" else shape(result)
                print(json.dumps({"group": "joined", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
