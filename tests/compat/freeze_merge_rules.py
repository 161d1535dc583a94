#!/usr/bin/env python3
"""Records graphs with stored merge rules in releases/NAME. It is run like freeze.py."""

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?", "a.b": "int64?"}}},
    "merge_rules": {"n": "sum", "P.`a.b`": "max"},
}
# "=" records the output's values, "~" its shape.
COMMANDS = """~ verify GRAPH
= schema show GRAPH
~ merge GRAPH side
= scan GRAPH P
~ backup GRAPH copy-of-GRAPH
= schema show copy-of-GRAPH"""


class Freeze(Session):  # type: ignore[misc]
    def diverge(self, graph: str) -> None:
        self.done("query", graph, "CREATE (:P {id: 1, n: 1, `a.b`: 1})")
        self.done("branch", "create", graph, "side")
        for branch, value in ("main", 2), ("side", 3):
            self.done("query", graph, f"MATCH (p:P) SET p.n = 2, p.`a.b` = {value}", "--branch", branch)

    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.init(SCHEMA, "declared")
        self.done("init", "grown", "--open")
        self.done("schema", "apply", "grown", "--merge-rule", "n=sum", "--merge-rule", "P.`a.b`=min")
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            for graph in "declared", "grown":
                self.diverge(graph)
                archive.add(self.path(graph), graph)
        with open(release / "commands.jsonl", "w") as file:
            for graph in "declared", "grown":
                for line in COMMANDS.replace("GRAPH", graph).split("\n"):
                    result = self.observe(line[2:])
                    self.assertEqual(result["exit"], 0, line)
                    recorded = result if line[0] == "=" else shape(result)
                    print(json.dumps({"group": graph, "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
