#!/usr/bin/env python3
"""Records a graph with the marks and receipts of undos in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}, "merge_rules": {"n": "sum"}}
RETRIES = (
    "undo G 3 --op-id plain",
    "undo G 4 --op-id worded --message oops --rule P.n=sum --on-conflict ours-value",
    "undo G head~0 --op-id relative",
)
# The marks, in a message and in an attachment, keep these from subtracting again.
REPEATS = ("undo G 3", "undo G 4")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        self.done("query", "G", "CREATE (:P {id: 1, n: 1})")
        for step in 10, 100:
            self.done("query", "G", f"MATCH (p:P) SET p.n = p.n + {step}")
        for retry in RETRIES:
            self.done("query", "G", "MATCH (p:P) SET p.n = p.n + 1000")
            self.done(*retry.split())
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in (*RETRIES, *REPEATS, "scan G P", "verify G"):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command in (*RETRIES, "scan G P") else shape(result)
                print(json.dumps({"group": "undo", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
