#!/usr/bin/env python3
"""Records in releases/NAME a graph and an export that remember the columns of a file that share a name.

It is run like freeze.py. Without that record, each later file would be taken.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "Bill.csv": "id,note,total,total\n1,a,10,20\n",
    "one.csv": "id,total\n1,30\n",
    "two.csv": "id,total,total\n1,30,40\n",
}
COMMANDS = {
    "import G Bill=one.csv --mode upsert": 4,
    "load G Bill=one.csv --mode upsert": 4,
    "import G Bill=two.csv --mode upsert": 0,
    "scan G Bill": 0,
    "import copy exported": 0,
    "import copy Bill=one.csv --mode upsert": 4,
    "scan copy Bill": 0,
}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        self.done("import", "G", "Bill.csv")
        self.done("export", "G", "exported")
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command, status in COMMANDS.items():
                result = self.observe(command)
                self.assertEqual(result["exit"], status, (command, result))
                if command.startswith(("load ", "import ")):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "repeated", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
