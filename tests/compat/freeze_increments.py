#!/usr/bin/env python3
"""Records a graph with the mark of a merge of increments in releases/NAME. It is run like freeze.py."""

from __future__ import annotations

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64", "note": "string?"}}},
          "merge_rules": {"n": "sum"}}
# gc has removed the merged branches, so only the two forms of the mark show that their counters were incremented.
COMMANDS = ("merge G open --strict", "scan G P", "verify G")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        self.done("query", "G", "CREATE (:P {id: 1, n: 1})")
        for branch, step in ("merged", 10), ("loaded", 1000), ("open", 100):
            self.done("branch", "create", "G", branch)
            self.done("query", "G", f"MATCH (p:P) SET p.n = p.n + {step}", "--branch", branch)
        self.done("load", "G", "P=" + self.write("P.csv", "id,note\n1,x\n"), "--mode", "upsert", "--branch", "loaded")
        for branch in "merged", "loaded":
            self.done("merge", "G", branch, "--delete-source")
        self.done("gc", "G", "--older-than", "30d")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command == "scan G P" else shape(result)
                print(json.dumps({"group": "increments", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
