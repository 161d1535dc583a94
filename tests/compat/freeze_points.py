#!/usr/bin/env python3
"""Records a graph with points and a point index in releases/NAME. It is run like freeze.py."""

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

WRITES = (
    # Enough rows for an index file, whose terms `verify` compares with the points.
    "UNWIND range(0, 4199) AS i CREATE (:P {id: i, at: point({longitude: 150 + i % 60, latitude: i / 60 - 35})})",
    "CREATE POINT INDEX places FOR (p:P) ON (p.at)",
    "MATCH (p:P {id: 0}) CREATE (p)-[:R {at: point({x: 0.1, y: -2e30}), via: [point({x: 1, y: 2, z: 3}),"
    " point({longitude: 1, latitude: 2, height: 3})]}]->(p)",
)
NEAR = "point.distance(p.at, point({longitude: 180, latitude: 0})) < 120000"
# "=" records the output's values, "~" its shape.
COMMANDS = f"""~ verify points
= schema show points
= query points -- MATCH (p:P) WHERE {NEAR} RETURN p.id, p.at ORDER BY p.id
= query points -- MATCH ()-[r]->() RETURN r.at, r.via, valueType(r.via)
~ query points -- CREATE (:P {{id: -1, at: point({{x: 1, y: 2}})}})
~ optimize points
~ verify points"""


class Freeze(Session):  # type: ignore[misc]
    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.done("init", "points", "--open")
        for text in WRITES:
            self.done("query", "points", text)
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            archive.add(self.path("points"), "points")
        with open(release / "commands.jsonl", "w") as file:
            for line in COMMANDS.split("\n"):
                result = self.observe(line[2:])
                self.assertEqual(result["exit"], 0, line)
                recorded = result if line[0] == "=" else shape(result)
                print(json.dumps({"group": "points", "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
