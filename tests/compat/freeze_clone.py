#!/usr/bin/env python3
"""Records a writable clone with a pending push, and its origin with a dead push's intent, in releases/NAME.

It is run like freeze.py.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

SCHEMA = {
    "merge_rules": {"n": "sum"},
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?"}}},
    "edges": {"E": {"from": "P", "to": "P"}},
}
INCREMENT = "MATCH (p:P {id: 1}) SET p.n = p.n + 1"
READS = ("scan G P --columns _row_id,id,n", "scan origin P --columns _row_id,id,n")
COUNT = "query other -- MATCH ()-[e:E]->() RETURN count(e)"  # 0 only if the fetched push lists its overwrite
REFUSED = "load G P=p.csv --branch origin/main"
COMMANDS = (
    "verify G",
    "verify origin",
    *READS,
    "merge other origin/main",
    COUNT,
    REFUSED,
    "remote G --set-url origin",
    "push G --merge",
    *READS,
    "gc G --keep 1",
    "verify G",
    "verify origin",
)


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA, "origin")
        self.done("load", "origin", "P=" + self.write("p.csv", "id,n\n1,0\n"))
        self.done("clone", "origin", "G")
        self.done("load", "G", "P=" + self.write("p.csv", "id\n2\n"))
        self.done("load", "G", "E=" + self.write("e.csv", "from,to\n1,2\n"))
        self.done("push", "G")
        self.done("clone", "origin", "other")
        self.done("query", "other", "MATCH ()-[e:E]->() DELETE e")
        self.done("load", "G", "E=e.csv", "--mode", "overwrite")
        self.done("push", "G")
        self.done("fetch", "other")
        for graph in "origin", "G":
            self.done("query", graph, INCREMENT)
        killed = self.run_program("push", "G", "--merge", env={"SLUICE_FAILPOINT": "new_branch.after_confirm=kill@1"})
        self.assertLess(killed.code, 0)
        for link in pathlib.Path(self.folder).glob("*/origin.json"):
            link.write_text(link.read_text().replace(self.folder, "/absent"))
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"] != 0, command == REFUSED, (command, result))
                recorded = result if command in (*READS, COUNT) else shape(result)
                print(json.dumps({"group": "clone", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
