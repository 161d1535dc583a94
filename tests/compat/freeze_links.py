#!/usr/bin/env python3
"""Records in releases/NAME a graph and an export whose record of imports has the members that format 5 added.

It is run like freeze.py. The later files would be read otherwise, or refused, without those members.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "game.csv": "day,home\n1,a\n2,b\n",
    "goal.csv": "id,day,home\n7,1,a\n",
    "goal-2.csv": "id,day,home\n7,2,b\n",
    "film.csv": "id,kind\n1,a\n2,b\n",
    "film-2.csv": "id,kind\n1,a\n2,a|b\n",
    "staff.csv": "mail,desk\na,1\n",
    "staff-2.csv": "mail,desk\na,2\n",
}
STEPS = (
    "import G game.csv goal.csv --open --key game=day,home --key goal=id --link goal.day,home=game:IN",
    "import G film.csv --link film.kind=kind:OF --create-nodes",
    "export G out --format csv",
)
COMMANDS = (
    "import G goal-2.csv film-2.csv --mode sync",
    "scan G IN",
    "scan G OF",
    "import G staff-2.csv --mode upsert",
    "count G staff",
    "import H out",
    "import H goal-2.csv --mode sync",
    "scan H IN",
)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        for words in STEPS:
            self.done(*words.split())
        for name in "mail", "desk":
            self.done("query", "G", f"CREATE CONSTRAINT FOR (s:staff) REQUIRE s.{name} IS UNIQUE")
        self.done("import", "G", ":staff=staff.csv", "--mode", "upsert", "--identify-by", "mail")
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                if command.startswith("import "):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "links", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
