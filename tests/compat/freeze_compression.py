#!/usr/bin/env python3
"""Records fragments with each setting of compression in releases/NAME. It is run like freeze.py."""

from __future__ import annotations

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

TYPES = {"Packed": (9000, "--compress"), "Plain": (500, "--no-compress"), "Declined": (500,)}
SCHEMA = {"nodes": {name: {"key": "id", "properties": {"id": "int64", "text": "string?"}} for name in TYPES}}
READS = (
    *(f"get G {name} {rows - 1}" for name, (rows, *_) in TYPES.items()),
    "query G MATCH(n)RETURN/**/count(n.text),sum(n.id)",
)
VARYING = ("verify G", "load G Packed=rows.csv Plain=rows.csv Declined=rows.csv --mode upsert", "verify G")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        for name, (rows, *flags) in TYPES.items():
            self.write("rows.csv", "id,text\n" + "".join(f"{i},{'text' * (i % 3)}\n" for i in range(rows)))
            self.load(f"{name}=rows.csv", *flags)
        self.done("query", "G", "MATCH (n) WHERE n.id < 100 DELETE n")
        self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in (*READS, *VARYING, *READS):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, command)
                recorded = shape(result) if command in VARYING else result
                print(json.dumps({"group": "compression", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
