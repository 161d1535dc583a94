#!/usr/bin/env python3
"""Records in releases/NAME a graph whose properties have guesses, but no record of imports.

It is run like freeze.py. Without the guesses, each later load would have another outcome.
"""

from __future__ import annotations

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "App.csv": "id,version,price,owner\n1,1.1,1.25,Ann\n2,2.5,4.75,NULL\n",
    "code.csv": "id,version\n001,1.2\n",
    "version.csv": "id,version\n1,1.10\n",
    "price.csv": "id,price,owner\n1,1.10,NULL\n",
}
COMMANDS = {
    "load G App=code.csv --mode upsert": 4,
    "load G App=version.csv --mode upsert": 4,
    "load G App=price.csv --mode upsert": 0,
    "scan G App": 0,
}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        self.done("import", "G", "App.csv")
        self.done("imports", "forget", "G", "App")
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command, status in COMMANDS.items():
                result = self.observe(command)
                self.assertEqual(result["exit"], status, (command, result))
                if command.startswith("load "):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "guesses", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
