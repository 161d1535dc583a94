#!/usr/bin/env python3
"""The files of a graph that statements write and read: topology files, and the fragments of batches."""

import os
import signal
import struct
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"E": {"from": "P", "to": "P"}}}
HOPS = "MATCH (:P {id: 1})-[:E]->()-[:E]->(c) RETURN c.id"


class TopologyFiles(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_TOPOLOGY="2"))
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        self.graph.load({"P": {"id": list(range(201))}}, workers=0)
        for first in (0, 100):
            ends = {"from": list(range(first, first + 100)), "to": list(range(first + 1, first + 101))}
            self.graph.load({"E": ends}, workers=0)

    def files(self) -> list[Path]:
        return [file for file in Path(self.path("G")).glob("derived/*/*/*") if b"SLUICET1" in file.read_bytes()]

    def read(self) -> None:
        with sluice.Graph.open(self.path("G")) as graph:
            self.assertEqual(graph.query(HOPS).all(), [(3,)])

    def test_handles_share_a_file_across_commits_and_replace_a_damaged_one(self) -> None:
        self.read()
        [file] = self.files()
        intact, written = file.read_bytes(), file.stat().st_mtime_ns
        self.assertEqual(struct.unpack_from("<8s4I", intact, 16), (b"SLUICET1", 2, 200, 201, 201))
        self.graph.query("CREATE (:P {id: -1})-[:E]->(:P {id: -2})")
        self.graph.gc()
        self.read()
        self.assertEqual(file.stat().st_mtime_ns, written)
        for damaged in (b"", intact[:-1], intact[:3300] + bytes(64) + intact[3364:]):
            file.unlink()
            file.write_bytes(damaged)
            self.read()
            self.assertNotEqual(file.read_bytes(), damaged)
        self.assertEqual(self.graph.status()["unknown_entries"], 0)

    def test_a_purge_removes_it_with_any_of_its_fragments(self) -> None:
        self.read()
        self.graph.query("MATCH (p:P {id: 150}) DETACH DELETE p")
        self.assertEqual(len(self.files()), 1)
        self.graph.close()
        self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(self.files(), [])
        self.read()

    def test_gc_removes_what_a_killed_reader_left(self) -> None:
        write = HOPS.replace("RETURN c.id", "DETACH DELETE c")
        for point, left in (("index.before_publish", 0), ("index.after_publish", 1)):
            switches = {"SLUICE_FAILPOINT": f"{point}=kill", "SLUICE_TEST_TOPOLOGY": "2"}
            self.assertEqual(self.run_program("query", "G", write, env=switches).code, -signal.SIGKILL)
            self.assertEqual(len(self.files()), 1)
            self.graph.gc()
            self.assertEqual(len(self.files()), left)
        self.read()


class Batches(ProgramTest):
    def test_their_fragments_merge_without_optimize(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"))
        graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        for first in range(0, 15000, 300):
            graph.query("UNWIND range($i, $i + 299) AS i CREATE (:P {id: i})", {"i": first})
        self.assertEqual(graph.query("MATCH (p:P) RETURN count(*), sum(p.id)").all(), [(15000, sum(range(15000)))])
        self.done("gc", "G", "--keep", "1")
        self.assertLessEqual(len(list(Path(self.path("G")).glob("tables/*/fragments/*"))), 8)
        self.done("verify", "G")


if __name__ == "__main__":
    main()
