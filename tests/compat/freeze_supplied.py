#!/usr/bin/env python3
"""Records in releases/NAME a graph whose record of imports lists what its files have supplied.

It is run like freeze.py. Without those members, each later import would have another outcome.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "Shop.csv": "id,city,staff\n1,Oslo,3\n2,,\n",
    "Shop-2.csv": "id,staff\n1,4\n2,\n",
    "Doc.jsonl": '{"id": 1, "rank": 5}\n{"id": 2}\n',
    "Doc-2.jsonl": '{"id": 1}\n{"id": 2}\n',
    "n.csv": "id:ID,:LABEL\na,Town;New\nb,Town\n",
    "n-2.csv": "id:ID,:LABEL\na,Town\nb,Town\n",
    "Pet.csv": "id,kind\n1,cat\n",
    "Pet-2.csv": "id\n1\n",
    "m.csv": "id:ID,:LABEL\n1,A\n2,B\n",
    "m-2.csv": "id:ID,:LABEL\n1,A\n",
    "e.csv": ":START_ID,:END_ID,:TYPE\n1,1,R\n1,2,S\n",
    "e-2.csv": ":START_ID,:END_ID,:TYPE\n1,1,R\n",
    "PAID.csv": "from,to,amount\n1,2,10\n",
    "PAID-2.csv": "from,to,amount\n2,1,10\n2,1,20\n",
}
STEPS = (
    "import G Shop.csv Doc.jsonl n.csv --open",
    "import G Doc.jsonl --mode sync --keep rank",
    "import G PAID.csv --endpoints PAID=Shop,Shop --mode upsert",
    "load G Pet=Pet.csv --evolve",
    "import H m.csv e.csv --shared-types",
)
COMMANDS = {
    "import G Shop-2.csv --mode sync --strict": 4,
    "import G Doc-2.jsonl n-2.csv --mode sync --strict": 0,
    "scan G Doc --columns id,rank,seen": 0,
    "count G :New": 0,
    "count G :Own": 0,
    "load G Pet=Pet-2.csv --mode sync --evolve": 4,
    "import H m-2.csv e-2.csv --mode sync": 0,
    "count H :B": 0,
    "import G PAID-2.csv --mode upsert --strict": 4,
}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        for words in STEPS:
            self.done(*words.split())
        self.done("query", "G", "MATCH (d:Doc), (t:Town) SET d.seen = true, t:Own")
        for graph in "G", "H":
            self.done("gc", graph, "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command, status in COMMANDS.items():
                result = self.observe(command)
                self.assertEqual(result["exit"], status, (command, result))
                if command.startswith(("import ", "load ")):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "supplied", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
