#!/usr/bin/env python3
"""Records the names of RDF terms and the keys of blank nodes in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

TYPE = "<http://www.w3.org/1999/02/22-rdf-syntax-ns#type>"
KEPT = (
    f'_:x <a:v> "1"^^<http://www.w3.org/2001/XMLSchema#int> .\n_:x {TYPE} <a:C> .\n<a:1> <a:p> _:x .\n'
    f'_:x <a:title> "t"@en .\n_:x <a:size> "2"^^<a:cm> .\n<a:{"x" * 1100}> <a:p> <a:1> .\n'
)
ADDED = f'<a:1> <b:v> "b" .\n<a:1> {TYPE} <b:C> .\n<a:1> <b:p> <a:1> .\n<a:1> <a:title> "T"@de .\n'
READS = ("scan G Resource", "scan G p", "count G")
VARYING = ("verify G", "import G second.nt --mode sync", "import G first.nt --mode sync")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.done("import", "G", self.write("first.nt", KEPT + "<a:1> <a:gone> <a:1> .\n"))
        self.write("second.nt", KEPT + ADDED)
        self.write("first.nt", KEPT + ADDED + '_:x <a:v> "changed" .\n')
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        lines = []
        for command in (*READS, *VARYING, *READS):
            result = self.observe(command)
            self.assertEqual(result["exit"], 0, (command, result))
            lines.append(
                {"group": "rdf", "command": command, "result": shape(result) if command in VARYING else result}
            )
        (release / "commands.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
