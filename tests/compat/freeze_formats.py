#!/usr/bin/env python3
"""Records in releases/NAME a graph that remembers the types and formats of columns. It is run like freeze.py.

The later files would be read otherwise, or refused, without those members of the record.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"D": {"key": "id", "properties": {"id": "int64", "month": "int64"}}}}
FILES = {
    "P.csv": "id;kg;day;zip;note\n1;10,5;31/01/2026;10115;a\n2;tbd;01/02/2026;10117;NULL\n",
    "P-2.csv": "id;kg;day;zip;note\n1;1.250;01/02/2026;02134;\\N\n2;soon;03/02/2026;10117;b\n",
    "Q.csv": '"id","text"\n"1",""\n',
    "Q-2.csv": 'id,text\n1,""\n2,\n',
    "D.csv": "id,month\n1,1\n",
    "D-2.csv": "id,month\n1,02\n",
}
COMMANDS = ("import G P-2.csv D-2.csv Q-2.csv --mode sync", "scan G P", "scan G D", "scan G Q")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        for name, text in FILES.items():
            self.write(name, text)
        self.done("import", "G", "D.csv")
        self.done("import", "G", "Q.csv")
        self.done("import", "G", "P.csv", "--type", "P.zip=string", "--null", "tbd", "--null", "soon")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command.startswith("scan") else shape(result)
                print(json.dumps({"group": "formats", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
