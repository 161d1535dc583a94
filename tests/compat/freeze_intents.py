#!/usr/bin/env python3
"""Records the armed intent of an import, with the side file of its notes, in releases/NAME. It is run like freeze.py.

The later import is read correctly only if the recovery has published those notes.
"""

import json
import pathlib
import signal
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

ROWS = 5000  # a smaller write needs no intent
# "=" records the output's values, "~" its shape.
COMMANDS = """= count G
~ recover G --probe
~ recover G
= count G
= imports show G
~ import G staff-2.csv --as-before --mode upsert
= get G staff 1 2
~ verify G"""


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.done("import", "G", self.write("land.csv", "id,code\n7,NO\n8,IT\n"))
        self.write("staff.csv", "id;born\n" + "".join(f"{key};01/02/2000\n" for key in range(ROWS)))
        self.write("staff-2.csv", "id;born\n1;03/04/2000\n")
        killed = self.run_program(
            "import", "G", "staff.csv", "--date-format", "%d/%m/%Y", env={"SLUICE_FAILPOINT": "arm.after=killpool"}
        )
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.assertTrue(list(pathlib.Path(self.folder).glob("G/attempts/*/notes-*")))
        pathlib.Path(self.path("staff.csv")).unlink()
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for line in COMMANDS.split("\n"):
                result = self.observe(line[2:])
                self.assertEqual(result["exit"], 0, (line, result))
                recorded = result if line[0] == "=" else shape(result)
                print(json.dumps({"group": "intents", "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
