#!/usr/bin/env python3
"""Records a graph that remembers each kind of an import's decisions in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

FILES = {
    "land.csv": "id,code\n7,NO\n8,IT\n",
    "staff.csv": "id;born;lands\n1;01/02/2000;NO|IT\n2;?;IT\n2;?;IT\n",
    "knows.csv": "3,1,2\n",
    "things.csv": "id,kind\n1,A\n2,B\n",
    "roads.csv": "from,to\n1,2\n",
    "stops.csv": "from,to\na,b\n",
    "staff-2.csv": "id;born;lands\n1;03/04/2000;IT\n2;?;NO\n2;?;NO\n",
    "knows-2.csv": "5,2,1\n",
    "things-2.csv": "id,kind\n1,A\n2,B\n3,B\n",
    "roads-2.csv": "from,to\n2,1\n",
    "stops-2.csv": "from,to\nb,c\n",
}
IMPORTS = (
    "land.csv P=staff.csv --link P.lands=land.code[|]:IN --date-format %d/%m/%Y --null ? --drop-duplicates",
    "knows.csv --no-header --columns w,a,b --endpoints knows=P:a,P:b",
    "things.csv --label kind",
    "land.csv roads.csv --positions land=1 --endpoints roads=land,land --mode sync",
    "stops.csv --endpoints stops=Stop,Stop --create-nodes",
)
READS = ("imports show G", *(f"scan G {name}" for name in ("P", "IN", "knows", "B", "roads", "Stop")))
NIGHT = "import G land.csv staff-2.csv knows-2.csv things-2.csv roads-2.csv stops-2.csv --as-before --mode sync"
VARYING = ("verify G", NIGHT)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        for words in IMPORTS:
            self.done("import", "G", *words.split())
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in (READS[0], *VARYING, *READS):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = shape(result) if command in VARYING else result
                print(json.dumps({"group": "notes", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
