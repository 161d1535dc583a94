#!/usr/bin/env python3
"""A stored graph with batch bounds and a topology file. The bounds are used and written alike; gc removes the file.

`test_golden_derived.py --write DIRECTORY` makes one with bounds. A change of format needs a new version and fixture.
"""

import os
import re
import sys
import tarfile
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

FIXTURE = Path(__file__).resolve().parents[1] / "golden" / "derived-1.tar.xz"
PROPERTIES = {"id": "int64", "name": "string", "score": "float64"}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": PROPERTIES}}, "edges": {"E": {"from": "P", "to": "P"}}}
HOPS = "MATCH (:P {id: 1})-[:E]->()-[:E]->(c) RETURN c.id"


def write(path: str) -> None:
    rows = Path(path + ".csv")
    with sluice.Graph.create(path, SCHEMA) as graph:
        for ids in (range(-1024, 0), range(1024)):
            rows.write_text("id,name,score\n" + "".join(f"{i},n{i // 512},{i // 512 / 2}\n" for i in ids))
            graph.load({"P": rows}, workers=0)
        rows.write_text("from,to\n" + "".join(f"{i},{i + 1}\n" for i in range(100)))
        graph.load({"E": rows}, workers=0)


class Golden(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        with tarfile.open(FIXTURE) as archive:
            archive.extractall(self.folder)

    def rows(self, text: str) -> list[tuple[object, ...]]:
        with sluice.Graph.open(self.path("G")) as graph:
            return [tuple(row) for row in graph.query(text)]

    def bounds(self, name: str) -> set[bytes]:
        files = Path(self.path(name)).rglob("*.arrow")
        return {text for file in files for text in re.findall(rb"(?:[0-9a-f]{1,32}-[0-9a-f]+,){3}", file.read_bytes())}

    def test_bounds(self) -> None:
        for condition in ("p.id >= 512", "p.name > 'n0'", "p.score < -0.5"):
            text = f"MATCH (p:P) WHERE {condition} RETURN count(*)"
            self.assertEqual(self.rows(text), [(512,)])
            self.assertEqual(re.findall(r"read ([1-9]\d*)", str(self.rows("PROFILE " + text))), ["1024"])
        self.done("verify", "G")
        write(self.path("H"))
        self.assertEqual((len(self.bounds("G")), self.bounds("H")), (2, self.bounds("G")))

    def test_gc_removes_the_topology_file(self) -> None:
        derived = Path(self.path("G"), "derived")
        [file] = derived.glob("*/*/*")
        self.assertIn(b"SLUICET1", file.read_bytes())
        self.assertIn(file.name, self.done("gc", "G", "--dry-run").out)
        self.assertTrue(file.exists())
        self.done("gc", "G")
        self.assertEqual(list(derived.iterdir()), [])
        self.done("verify", "G")

    def test_a_traversal_neither_reads_nor_writes_a_topology_file(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_TOPOLOGY="1"))
        derived = Path(self.path("G"), "derived")
        [file] = derived.glob("*/*/*")
        self.assertEqual(self.rows(HOPS), [(3,)])
        file.write_bytes(b"damaged")
        self.assertEqual((self.rows(HOPS), file.read_bytes()), ([(3,)], b"damaged"))
        file.unlink()
        self.assertEqual((self.rows(HOPS), list(derived.glob("*/*/*"))), ([(3,)], []))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        main()
