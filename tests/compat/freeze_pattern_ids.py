#!/usr/bin/env python3
"""Records ids of undirected and partial patterns, and twins in a closed schema, in releases/NAME.

It is run like freeze.py.
"""

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

BOUND = "MATCH (a:P {k: 1}), (c:P {k: 2}) "
CLOSED = {"nodes": {"P": {"key": "k", "properties": {"k": "int64"}}}, "edges": {"R": {"from": "P", "to": "P"}}}
# Per graph, the statements of main and of the branch. The merged counts depend on the marks in the ids.
SIDES = {
    "undirected": ("MERGE (a)<-[:R]-(:D {k: 1})", "MERGE (a)-[:R]-(:D {k: 1})"),
    "partial": ("MERGE (a)-[:R]->(c)-[:R]->(:D)", "MERGE (a)-[:R {w: 1}]->(c) MERGE (c)-[:R]->(:D {k: 1})"),
    "closed": ("MERGE (a)-[:R]->(c)",) * 2,
}
# "=" records the output's values, "~" its shape.
COMMANDS = """~ verify GRAPH
~ merge GRAPH side
= count GRAPH :R"""


class Freeze(Session):  # type: ignore[misc]
    def diverge(self, graph: str) -> None:
        self.done("query", graph, "CREATE (:P {k: 1}), (:P {k: 2})")
        self.done("branch", "create", graph, "side")
        for branch, statement in zip(("main", "side"), SIDES[graph]):
            self.done("query", graph, BOUND + statement, "--branch", branch)

    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.init(CLOSED, "closed")
        for graph in "undirected", "partial":
            self.done("init", graph, "--open")
        for graph in SIDES:
            self.diverge(graph)
        self.done("merge", "closed", "side", "--pair", "R")
        self.done("query", "closed", BOUND + "CREATE (c)-[:R]->(a)", "--branch", "side")
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            for graph in SIDES:
                archive.add(self.path(graph), graph)
        with open(release / "commands.jsonl", "w") as file:
            for graph in SIDES:
                for line in COMMANDS.replace("GRAPH", graph).split("\n"):
                    result = self.observe(line[2:])
                    self.assertEqual(result["exit"], 0, line)
                    recorded = result if line[0] == "=" else shape(result)
                    print(json.dumps({"group": graph, "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
