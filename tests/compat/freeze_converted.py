#!/usr/bin/env python3
"""Records a new graph and a partly converted one in releases/NAME. It is run like freeze.py.

By itself, with a NAME such as format-5, it records a new format version. graphs.tar.xz has:

    G           a graph that this build has created
    backup      its backup, which lacks the last commit
    converted   a graph of 0.1.0 after one write to main; the log of its branch "side" has not switched
"""

import json
import os
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape
from support.trees import extract

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"E": {"from": "P", "to": "P"}}}
HISTORY = (
    "load G P=p.csv",
    "checkpoint create G first",
    "branch create G side",
    "query G --branch side -- MATCH (p:P {id: 1}) CREATE (p)-[:E]->(:P {id: 3})",
    "backup G backup",
)
WRITE = "query {0} --op-id last -- CREATE (:P {{id: 100}})"
# "=" records the output's values, "~" its shape.
COMMANDS = f"""~ verify {{0}}
= log {{0}} --all
= scan {{0}} P --at first
= scan {{0}} P --branch side
~ {WRITE}
~ merge {{0}} side --on-conflict theirs
= scan {{0}} P
= scan {{0}} E
~ gc {{0}} --keep 1
~ verify {{0}}"""


class Freezer(Session):  # type: ignore[misc]
    def succeed(self, command: str) -> dict[str, object]:
        result: dict[str, object] = self.observe(command)
        self.assertEqual(result["exit"], 0, (command, result))
        return result

    def freeze(self, release: pathlib.Path) -> None:
        extract(RELEASES / "0.1.0/graphs.tar.xz", self.folder, "G")
        os.rename(self.path("G"), self.path("converted"))
        self.init(SCHEMA)
        self.write("p.csv", "id\n1\n2\n")
        for command in (*HISTORY, WRITE.format("G"), WRITE.format("converted")):
            self.succeed(command)
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for graph in "G", "converted":
                for line in COMMANDS.format(graph).split("\n"):
                    result = self.succeed(line[2:])
                    recorded = result if line[0] == "=" else shape(result)
                    print(json.dumps({"group": graph, "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
