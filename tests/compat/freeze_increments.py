#!/usr/bin/env python3
"""Records a graph with the marks of increments and of their merges in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64", "note": "string?"}},
                    "Filler": {"key": "id", "properties": {"id": "int64", "text": "string?"}}},
          "merge_rules": {"n": "sum"}}
# gc has removed the merged branches, so only the two forms of a merge's mark show that their counters were incremented.
# A lineage has the summaries of one merge and of the statements before it. The mark on `open` follows replay data.
COMMANDS = ("merge G open --strict", "scan G P", "verify G")
NEW_ROW = "MERGE (p:P {id: 2}) SET p.n = coalesce(p.n, 0) + 1"


class Freezer(Session):  # type: ignore[misc]
    def fill_segment(self, number: int) -> None:
        while not pathlib.Path(self.path(f"G/branches/1/log/{number + 1}.seg")).exists():
            self.done("query", "G", "MERGE (f:Filler {id: 1}) SET f.text = randomUUID() + '%s'" % ("x" * 30000))

    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        self.done("query", "G", "CREATE (:P {id: 1, n: 1})")
        for branch, step in ("merged", 10), ("loaded", 1000), ("open", 100):
            self.done("branch", "create", "G", branch)
            self.done("query", "G", f"MATCH (p:P) SET p.n = p.n + {step}", "--branch", branch, "--op-id", branch)
        self.done("load", "G", "P=" + self.write("P.csv", "id,note\n1,x\n"), "--mode", "upsert", "--branch", "loaded")
        self.done("query", "G", NEW_ROW, "--branch", "open")
        self.done("merge", "G", "loaded", "--delete-source")
        self.fill_segment(1)  # which gc keeps for the merge bases
        self.done("query", "G", NEW_ROW)
        self.done("query", "G", "MATCH (p:P {id: 1}) SET p.n = p.n + 10000")
        self.done("merge", "G", "merged", "--delete-source")
        self.fill_segment(2)
        self.done("optimize", "G")
        self.done("gc", "G", "--keep", "1")
        self.assertFalse(pathlib.Path(self.path("G/branches/1/log/2.seg")).exists())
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
