#!/usr/bin/env python3
"""Open graphs with many tables: wide commits, crowded schemas, and the directories that a failed write leaves."""

import json
import os
import pathlib
import signal
import tarfile
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class Tables(ProgramTest):  # type: ignore[misc]
    def create(self, **switches: str) -> sluice.Graph:
        self.enterContext(mock.patch.dict(os.environ, switches))
        self.environment.update(switches)
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path("G")))
        return graph

    def count(self, pattern: str) -> int:
        return len(list(pathlib.Path(self.path("G")).glob(pattern)))

    def test_one_large_edit_does_not_make_files_for_the_small_ones(self) -> None:
        graph = self.create(SLUICE_TEST_LARGE_SCHEMAS="1")
        graph.query("UNWIND range(0, 39) AS i CREATE (:$('L' + i))")
        graph.create_branch("side")
        lines = (json.dumps({"op": "insert", "node": f":L{min(i, 39)}", "set": {"x": i}}) for i in range(16400))
        self.done("mutate", "G", self.write("rows.jsonl", "\n".join(lines)))
        graph.query("MATCH (n) WHERE n.x < 1100 SET n.x = 0")
        self.assertEqual(self.count("tables/*"), 0)
        graph.merge("main", into="side")
        for branch in ("main", "side"):
            self.assertEqual(graph.query("MATCH (n) RETURN sum(n.x)", branch=branch).single()[0],
                             sum(range(1100, 16400)))
        self.clean()

    def test_the_stored_wide_commits_open(self) -> None:
        with tarfile.open(pathlib.Path(__file__).parents[1] / "golden/wide-commits.tar.xz") as archive:
            archive.extractall(self.folder)
        statement = "MATCH (n) RETURN [count(n), sum(size(n.text))] AS v"
        self.assertEqual(self.done("query", "G", statement, "--json").lines[0]["v"], [1040, 104000])
        self.clean()

    def test_a_table_with_megabytes_in_the_log_is_compacted_by_its_next_write(self) -> None:
        graph = self.create(SLUICE_TEST_LARGE_SCHEMAS="1")
        statement = "UNWIND range(0, 39) AS i CREATE (:$('L' + i) {text: CASE i WHEN 0 THEN $text END})"
        for directories in (0, 1):
            graph.query(statement, {"text": "x" * 2**21})
            self.assertEqual(self.count("tables/*"), directories)
        self.assertEqual(graph.query("MATCH (n) RETURN sum(size(n.text))").single()[0], 2**22)

    def test_new_nodes_of_a_crowded_schema_need_no_type_for_each_pair(self) -> None:
        graph = self.create(SLUICE_TEST_LARGE_SCHEMAS="1", SLUICE_TEST_CROWDED_TYPES="10")
        graph.query("CREATE CONSTRAINT FOR (n:L0) REQUIRE n.k IS UNIQUE")
        graph.query("UNWIND range(0, 9) AS i CREATE (:$('L' + i) {k: 0})")
        for _ in range(2):
            graph.query("UNWIND range(0, 99) AS i MERGE (a:$('L' + i / 10) {k: 0}) MERGE (b:$('L' + i % 10) {k: 1}) "
                        "MERGE (a)-[:R]->(b)")
        self.assertEqual(len(self.done("count", "G").out.splitlines()[1:]), 10 + 1 + 10)
        self.assertEqual(graph.query("MATCH (:L3)-[r:R]->() RETURN count(r)").single()[0], 10)
        for k in (0, 1):
            self.assertIn("CONSTRAINT_UNIQUE", self.run_program("query", "G", f"CREATE (:L0 {{k: {k}}})", "--json").err)
        self.clean()

    def leave_directories(self) -> sluice.Graph:
        graph = self.create()
        graph.query("CREATE INDEX FOR (n:Empty) ON (n.x)")
        self.done("query", "G", "CREATE (:Large)", env={"SLUICE_TEST_LARGE_SCHEMAS": "1"})  # locks out 0.3.0
        self.run_program("query", "G", "CREATE (:Lost)", env={"SLUICE_FAILPOINT": "gates.after=kill"})
        self.assertEqual(self.count("tables/*/*"), 10)
        return graph

    def test_gc_removes_the_directories_of_a_failed_statement(self) -> None:
        graph = self.leave_directories()
        graph.gc(dry_run=True)
        for left in range(10, 4, -1):
            killed = self.run_program("gc", "G",
                                      env={"SLUICE_FAILPOINT": f"volume.remove_folder=kill@{max(11 - left, 2)}"})
            self.assertEqual((killed.code, self.count("tables/*/*")), (-signal.SIGKILL, left))
        graph.gc()
        self.assertEqual((self.count("tables/*"), self.count("tables/*/*")), (1, 5))
        graph.query("CREATE (:Lost)")
        self.clean()

    def test_gc_spares_the_directories_of_a_concurrent_writer(self) -> None:
        graph = self.leave_directories()
        gc = self.start("gc", "G", env={"SLUICE_FAILPOINT": "volume.remove_folder=stop@3"})
        stopped = self.stopped_process(gc)
        try:
            self.assertEqual(self.count("tables/*/*"), 9)
            self.enterContext(graph.snapshot())  # the pin with which any writer starts
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual((self.finish(gc).code, self.count("tables/*/*")), (0, 10))
        self.done("gc", "G", env={"SLUICE_FAILPOINT": "volume.remove_folder=kill"})


if __name__ == "__main__":
    main()
