#!/usr/bin/env python3
"""Records in releases/NAME graphs and an export whose properties have guesses, or notes that stand for them.

It is run like freeze.py. Without those, each later load would have another outcome.
"""

import json
import os
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "App.csv": "id,version,price,owner\n1,1.1,1.25,Ann\n2,2.5,4.75,NULL\n",
    "code.csv": "id,version\n001,1.2\n",
    "version.csv": "id,version\n1,1.10\n",
    "price.csv": "id,price,owner\n1,1.10,NULL\n",
    "Release.csv": "id,version,size,note,old\n1,1.10,NA,,x\n",
    "short.csv": "id,version\n2,1.1\n",
    "size.csv": "id,version,size,new\n2,1.25,7,y\n",
    "note.csv": "id,version,size,note,new\n1,1.10,NA,5,x\n",
    "later/Release.csv": "id,version,size,note\n1,1.10,NA,\n",
    "Zip.csv": "id,zip\n1,10115\n",
    "Tool.csv": "id,version\n1,1.25\n",
    "tool-zero.csv": "id,version\n2,1.10\n",
    "tool-short.csv": "id,version\n3,1.1\n",
    "later/i.csv": "id\n8\n",
    "Fee.csv": "id,fee\n1,$1.50\n",
    "dollars.csv": "id,fee\n2,$2\n",
    "euros.csv": "id,fee\n3,€2\n",
    "zero.csv": "id,zip\n2,02134\n",
}
COMMANDS = {
    "load G App=code.csv --mode upsert": 4,
    "load G App=version.csv --mode upsert": 4,
    "load G App=price.csv --mode upsert": 0,
    "scan G App": 0,
    "load R Release=short.csv --evolve": 4,
    "import R Release=size.csv --evolve": 4,
    "load R Release=later/Release.csv --mode sync": 4,
    "import copy exported": 0,
    "import copy Release=note.csv --mode sync --evolve": 0,
    "scan copy Release": 0,
    "load Z Zip=zero.csv": 4,
    "load T Tool=tool-short.csv": 4,
    "load P Part=later/i.csv --mode sync": 4,
    "import parts exported-parts": 0,
    "load parts Part=later/i.csv --mode sync": 4,
    "import F Fee=euros.csv": 4,
    "import F Fee=dollars.csv": 0,
    "import fees exported-fees": 0,
    "import fees Fee=dollars.csv": 0,
    "import fees Fee=euros.csv": 4,
}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        os.mkdir(self.path("later"))
        for name, text in FILES.items():
            self.write(name, text)
        self.done("import", "G", "App.csv")
        self.done("imports", "forget", "G", "App")
        self.done("import", "R", "Release.csv")
        schema = json.loads(self.done("schema", "show", "R").out)
        properties = schema["nodes"]["Release"]["properties"]
        properties["new"] = {"type": properties.pop("old") + "?", "renamed_from": "old"}
        self.done("schema", "apply", "R", self.write("schema.json", json.dumps(schema)))
        self.done("export", "R", "exported")
        self.done("import", "Z", "Zip.csv", "--plan-out", "plan.json")
        self.done("import", "Z", "--plan", "plan.json")
        self.done("imports", "forget", "Z", "Zip")
        self.done("import", "T", "Tool.csv")
        self.done("load", "T", "Tool=tool-zero.csv")
        # The columns of the ninth file are only among those of the last sync.
        parts = [self.write(f"{name}.csv", f"id,{'mass' if name == 'i' else 'size'}\n{key},5\n")
                 for key, name in enumerate("abcdefghi")]
        schema = {"nodes": {"Part": {"key": "id", "properties": {"id": "int64", "size": "int64?", "mass": "int64?"}}}}
        self.init(schema, "P")
        self.done("load", "P", *(f"Part={part}" for part in parts), "--mode", "sync")
        self.done("export", "P", "exported-parts")
        self.done("import", "F", "Fee.csv")
        self.done("export", "F", "exported-fees")
        for graph in "GRZTPF":
            self.done("gc", graph, "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command, status in COMMANDS.items():
                result = self.observe(command)
                self.assertEqual(result["exit"], status, (command, result))
                if command.startswith(("load ", "import ")):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "guesses", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
