#!/usr/bin/env python3
"""Records a graph with index files, whose schema has version 4, in releases/NAME. It is run like freeze.py.

With the further argument "labels", the indexes have labels of their own."""

from __future__ import annotations

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

SCHEMA = {
    "nodes": {
        "Doc": {
            "key": "id",
            "properties": {"id": "int64", "year": "int32?", "title": "string", "v": "vector<2>?"},
            "indexes": {
                "by_year": {"kind": "sorted", "on": "year"},
                "by_title": {"kind": "sorted", "on": "title"},
                "words": {"kind": "text", "on": "title", "language": "none"},
                "meaning": {"kind": "vector", "on": "v", "metric": "l2"},
            },
        }
    }
}
# A recorded command is split at spaces. `verify` builds the files again, and fails if this build gives other bytes.
READS = ("schema show G", "scan G Doc --where year=1962", "scan G Doc --where title=t7")
VARYING = ("verify G", "query G CREATE(:Doc{id:-1,year:1962,title:'new'})", "optimize G", "gc G --keep 1", "verify G")
LABELED = {
    "nodes": {
        "Doc": {
            **SCHEMA["nodes"]["Doc"],
            "labels": ["Doc", "Paper", "Report"],
            "indexes": {
                "by_year": {"kind": "sorted", "on": "year", "labels": ["Paper"]},
                "words": {"kind": "text", "on": "title", "language": "none", "labels": ["Report", "Doc"]},
                "meaning": {"kind": "vector", "on": "v", "metric": "l2"},
            },
        }
    }
}
LABELED_READS = (
    "query G SHOW/**/INDEXES",
    "query G CALL/**/db.index.fulltext.queryNodes('words','t7')YIELD/**/node/**/RETURN/**/sum(node.id)",
)


class Freeze(Session):
    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        schema, reads, varying = SCHEMA, (), VARYING
        if sys.argv[2:] == ["labels"]:
            schema, reads = LABELED, LABELED_READS
            varying = tuple(command.replace("(:Doc", "(:Doc:Paper:Report") for command in VARYING)
        self.init(schema)
        rows = "".join(f'{i},{i % 2000},t{i % 1000},"[{i % 8},1]"\n' for i in range(4096))
        self.load("Doc=" + self.write("docs.csv", "id,year,title,v\n" + rows))
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            archive.add(self.path("G"), "G")
        with open(release / "commands.jsonl", "w") as file:
            for command in (*READS, *reads, *varying, READS[1]):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, command)
                recorded = shape(result) if command in varying else result
                print(json.dumps({"group": "indexes", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
