#!/usr/bin/env python3
"""Records a graph with the marks of derived values in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.freeze_increments import Freezer as Increments
from compat.recording import RELEASES, pack, shape

CONFLICT = 3
# Each branch sets its property to 2, as main does. Only the marks show whether that is one change or two.
# A lineage has the summary of `summarized`. The statement for `wide` writes too many properties to name them.
MERGES = {"summarized": CONFLICT, "marked": CONFLICT, "stated": 0}
MANY = ", ".join(f"p{number}: 1" for number in range(1024))


class Freezer(Increments):
    def freeze(self, release: pathlib.Path) -> None:
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {summarized: 1, marked: 1, stated: 1}), (:W {wide: 1})")
        for name in MERGES:
            self.done("branch", "create", "G", name)
            self.done("query", "G", f"MATCH (p:P) SET p.{name} = 2", "--branch", name)
        self.done("branch", "create", "G", "wide")
        self.done("query", "G", f"MATCH (w:W) SET w.wide = w.wide * 2, w += {{{MANY}}}", "--branch", "wide")
        self.fill_segment(1)  # which gc keeps for the merge bases
        self.done("query", "G", "MATCH (p:P) SET p.summarized = p.summarized * 2, p.stated = 2")
        self.fill_segment(2)
        self.done("optimize", "G")
        self.done("gc", "G", "--keep", "1")
        self.assertFalse(pathlib.Path(self.path("G/branches/1/log/2.seg")).exists())
        self.done("query", "G", "MATCH (p:P), (w:W) SET p.marked = p.marked * 2, w.wide = 2")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for name, status in {**MERGES, "wide": CONFLICT}.items():
                command = f"merge G {name} --dry-run"
                result = self.observe(command)
                self.assertEqual(result["exit"], status, (command, result))
                print(json.dumps({"group": "derived", "command": command, "result": shape(result)}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
