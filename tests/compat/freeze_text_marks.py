#!/usr/bin/env python3
"""Records an export whose CSV has marks on text in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "text": "string"}}}}
TEXTS = ("=1+2", " @SUM(A1)", "'=1", "''-5", "'tis", "+47-555", "NULL")
COMMANDS = ("import copy exported", "scan copy P")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        rows = "".join(json.dumps({"id": number, "text": text}) + "\n" for number, text in enumerate(TEXTS))
        self.done("load", "G", "P=" + self.write("P.jsonl", rows))
        self.done("export", "G", "exported")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command.startswith("scan") else shape(result)
                print(json.dumps({"group": "text_marks", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
