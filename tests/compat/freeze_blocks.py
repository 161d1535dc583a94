#!/usr/bin/env python3
"""Records a fragment with checksums of its blocks in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {"nodes": {"Doc": {"key": "id", "properties": {"id": "int64", "text": "string"}}}}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA)
        self.load("Doc=" + self.write("rows.csv", "id,text\n" + "".join(f"{i},{i:x<500}\n" for i in range(600))))
        (fragment,) = pathlib.Path(self.folder).glob("G/tables/*/fragments/*")
        self.assertIn(b"sluice.blocks", fragment.read_bytes())
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        results = {"get G Doc 599": self.observe("get G Doc 599"), "verify G": shape(self.observe("verify G"))}
        with open(release / "commands.jsonl", "w") as file:
            for command, result in results.items():
                print(json.dumps({"group": "blocks", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
