#!/usr/bin/env python3
"""Records an open graph, whose schema has version 3, in releases/NAME. It is run like freeze.py."""

from __future__ import annotations

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

WRITES = (
    "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE",
    "CREATE (a:Person {name: 'Ann', age: 30, old: 1})-[:KNOWS {since: 2020}]->(:Person:Admin {name: 'Bo', age: 'old'}),"
    "(a)-[:KNOWS]->({name: 'none', rest: duration('P1D'), `_x`: localtime('01:02:03.000000004')})",
)
# A recorded command is split at spaces. The merge shows that this build derives the ids that the recorded one did.
READS = (
    "verify G",
    "count G",
    "schema show G",
    "scan G Person",
    "query G MATCH(a)-[r]->(b)RETURN(a),(r),(b),elementId(b)ORDER/**/BY(b.name)",
)
CHANGES = ("query G CREATE(:Cat{name:'Di'}),(:Person{name:'Ed',old:2})", "merge G side", "verify G", "count G")
LAST = "query G MATCH(n)RETURN(n.name),labels(n),n.old/**/ORDER/**/BY(n.name)"


class Freeze(Session):
    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.done("init", "G", "--open")
        for text in WRITES:
            self.done("query", "G", text)
        self.done("optimize", "G")
        schema = self.done("schema", "show", "G").document
        del schema["nodes"]["Person"]["properties"]["old"]
        self.done("schema", "apply", "G", self.write("schema.json", schema), "--allow-data-loss")
        self.done("branch", "create", "G", "side")
        self.done("query", "G", "CREATE (:Cat {name: 'Cy'})", "--branch", "side")
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            archive.add(self.path("G"), "G")
        with open(release / "commands.jsonl", "w") as file:
            for command in (*READS, *CHANGES, LAST):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, command)
                varies = command in CHANGES or command == "verify G"
                print(
                    json.dumps({"group": "open", "command": command, "result": shape(result) if varies else result}),
                    file=file,
                )


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
