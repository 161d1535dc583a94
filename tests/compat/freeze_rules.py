#!/usr/bin/env python3
"""Records an open graph whose schema has version 5 in releases/NAME. It is run like freeze.py.

It has listed rules, derived members, shared types, index files of lists, fused twins, and twins that are not merged.
The type Note declares the indexes that only this version can store.
"""

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

FACT = "MERGE (p:Person {id: 7}) MERGE (t:Topic {name: 'tides'}) MERGE (p)-[:STUDIES]->(t)"
NOTE = {
    "key": "id",
    "properties": {"id": "int64", "t": "string", "v": "list<float64>"},
    "indexes": {
        "code": {"kind": "text", "on": "t", "language": "code"},
        "folded": {"kind": "text", "on": "t", "language": "french-folding"},
        "strings": {"kind": "sorted", "on": "t", "strings": True},
        "sized": {"kind": "vector", "on": "v", "metric": "l2", "dimensions": 2},
    },
}
WRITES = (
    "query G -- UNWIND range(0, 4095) AS i "
    "CREATE (:Note {id: i, t: coalesce(['getHTTPName', 'étudiants'][i], 'x'), v: [1.0, coalesce([1.0, 2.0][i], 0.0)]})",
    "query G -- CREATE CONSTRAINT one FOR (p:Person) REQUIRE p.id IS UNIQUE",
    "query G -- UNWIND range(0, 4095) AS i CREATE (:Doc {n: i, v: [1.0, toFloat(i)]})",
    "query G -- CREATE VECTOR INDEX near FOR (d:Doc) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
    "query G -- CREATE (:Person {id: 1}), (:Person {id: 'two'})-[:OWNS]->(:Cat:Pet), (:Person:Staff {id: 2.5})",
    *(f"branch create G {name}" for name in "abc"),
    *(f"query G --branch {name} -- {FACT} SET p.{name} = 1" for name in "abc"),
    "merge G a",
    "merge G b",
    "query G --branch b -- MATCH (t:Topic) SET t.depth = 3",
)
READS = (
    "query G -- SHOW CONSTRAINTS",
    "query G -- MATCH (a)-[r]->(b) RETURN properties(a), type(r), labels(b), properties(b) ORDER BY type(r)",
    "query G -- CALL db.index.vector.queryNodes('near', 1, [1.0, 0.0]) YIELD node RETURN node.n",
    "count G :Person",
    "query G -- SHOW INDEXES YIELD name, type, options RETURN * ORDER BY name",
    "query G -- CALL db.index.fulltext.queryNodes('code', 'http') YIELD node RETURN node.id",
    "query G -- CALL db.index.fulltext.queryNodes('folded', 'etudiant') YIELD node RETURN node.id",
    "query G -- CALL db.index.vector.queryNodes('sized', 1, [1.0, 2.0]) YIELD node RETURN node.id",
    "query G -- MATCH (n:Note) WHERE n.t STARTS WITH 'get' RETURN n.id",
)
DUPLICATE = "query G -- CREATE (:Cat:Person {id: 1.0})"
VARYING = ("verify G", DUPLICATE, "merge G c", "merge G b", "optimize G", "gc G --keep 1", "verify G")


class Freeze(Session):
    def runTest(self):
        release = RELEASES / sys.argv[1]
        release.mkdir()
        empty = {"key": "_id", "properties": {"_id": "int64"}}
        nodes = {"Person": empty, "Doc": empty, "Note": NOTE, "shared": {"shared": True, **empty}}
        self.init({"open": True, "nodes": nodes})
        for command in WRITES:
            self.assertEqual(self.observe(command)["exit"], 0, command)
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            archive.add(self.path("G"), "G")
        with open(release / "commands.jsonl", "w") as file:
            for command in ("schema show G", *READS, *VARYING, *READS):
                result = self.observe(command)
                self.assertEqual(result["exit"] != 0, command == DUPLICATE, command)
                recorded = shape(result) if command in VARYING else result
                print(json.dumps({"group": "rules", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
