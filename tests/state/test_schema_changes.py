#!/usr/bin/env python3
"""Changes of open schemas with many types or rules, in a process that keeps its readers."""

import itertools
import os
import pathlib
import signal
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class Changes(ProgramTest):  # type: ignore[misc]
    def test_optimize_locks_many_tables_as_one_range(self) -> None:
        with sluice.Graph.create(self.path("G")) as graph:
            graph.query("UNWIND range(1, 256) AS i CREATE (n:$('L' + i)) WITH n WHERE i > 1 DELETE n")
        process = self.start("optimize", "G", env={"SLUICE_FAILPOINT": "maintain.after_list=stop"})
        stopped = self.stopped_worker(process)
        try:
            lines = [line for file in pathlib.Path(f"/proc/{stopped}/fdinfo").iterdir()
                     for line in file.read_text().splitlines() if line.startswith("lock:")]
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        ranges = [[int(byte) - 2**61 for byte in line.split()[-2:]] for line in lines if "WRITE" in line]
        self.assertEqual([last - first >= 255 for first, last in ranges if first > 0], [True])

    def test_many_rows_in_small_tables_need_no_files(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_LARGE_SCHEMAS="1"))
        with sluice.Graph.create(self.path("G")) as graph:
            graph.query("UNWIND range(1, 16385) AS i CREATE (:$('L' + i % 32))")
            self.assertEqual(graph.query("MATCH (n) RETURN count(n)").single()[0], 16385)
        self.assertEqual(list(pathlib.Path(self.path("G")).glob("tables/*/fragments/*")), [])
        self.clean()

    def test_an_emptied_unique_column_takes_another_type(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G")))
        for statement in ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.u IS UNIQUE", "CREATE (:A {u: 'a', k: 1}), (:A)",
                          "MATCH (n:A) REMOVE n.u"):
            graph.query(statement)
        graph.create_branch("b")
        graph.query("CREATE (:A {u: 1})")
        graph.query("CREATE (:A {u: 2})", branch="b")
        graph.merge("b")
        for u in (1, 2):
            with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
                graph.query("CREATE (:A {u: $u})", {"u": u})
        self.clean()

    def test_every_writer_that_retypes_a_unique_column_leaves_valid_runs(self) -> None:
        rows = self.path(self.write("rows.jsonl", {"u": 2.5}))
        keyed = self.path(self.write("keyed.jsonl", {"_id": 99, "u": 2.5}))

        def merge(graph: sluice.Graph) -> None:
            graph.query("CREATE (:A {u: 2.5})", branch="b")
            graph.merge("b")

        writers = {
            "label": lambda graph: graph.load({":A": rows}, evolve=True),
            "type": lambda graph: graph.load({"A": keyed}, evolve=True),
            "merge": merge,
        }
        for name, write in writers.items():
            with self.subTest(name), sluice.Graph.create(self.path(name)) as graph:
                graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE n.u IS UNIQUE")
                graph.create_branch("b")
                graph.query("CREATE (:A {u: 'a'}), (:A)")
                graph.optimize()
                graph.query("MATCH (n:A {u: 'a'}) DELETE n")
                write(graph)
                with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
                    graph.query("CREATE (:A {u: 2.5})")
                graph.verify()

    def test_a_first_value_merges_with_the_removal_of_its_rule(self) -> None:
        rules = {"INDEX": "ON (n.u)", "CONSTRAINT": "REQUIRE n.u IS UNIQUE"}
        for case in itertools.product(rules, ["drop", "revert", "redefine"], ["main", "b"]):
            kind, removal, branch = case
            with self.subTest(case), sluice.Graph.create(self.path("-".join(case))) as graph:
                graph.query("CREATE (:A {k: 1})")
                before = graph.log(limit=1)[0].commit
                graph.query(f"CREATE {kind} r FOR (n:A) {rules[kind]}")
                graph.create_branch("b")
                graph.query("CREATE (:A {u: 2.5})", branch="b" if branch == "main" else "main")
                if removal == "revert":
                    graph.revert(before, branch=branch)
                else:
                    graph.query(f"DROP {kind} r", branch=branch)
                if removal == "redefine":
                    graph.query(f"CREATE {kind} r FOR (n:A) {rules[kind].replace('.u', '.k')}", branch=branch)
                graph.merge("b")
                shown = graph.query(f"SHOW {kind} YIELD name, properties WHERE name = 'r'")
                self.assertEqual([row[1] for row in shown], [["k"]] if removal == "redefine" else [])
                self.assertEqual([row[0] for row in graph.query("MATCH (n:A) RETURN sum(n.u)")], [2.5])
                graph.query("CREATE (:A {u: 2.5})")
                graph.verify()

    def test_a_kept_reader_follows_the_definition_of_its_type(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_LARGE_SCHEMAS="1"))
        graph = self.enterContext(sluice.Graph.create(self.path("G")))

        def expect(name: str, first: int) -> None:
            for v in range(first, first + 20):  # often enough for a hash table of the column
                self.assertEqual(graph.query(f"MATCH (n:A {{{name}: $v}}) RETURN count(n)", {"v": v}).single()[0], 1)

        graph.query("UNWIND range(0, 499) AS i CREATE (:A {x: i, y: 1000 + i})")
        expect("x", 0)
        graph.query("CREATE (:B), (:A {x: -1})")
        expect("x", -1)
        schema = self.done("schema", "show", "G").document
        del schema["nodes"]["A"]["properties"]["x"]  # so y takes its position
        self.done("schema", "apply", "G", self.write("schema.json", schema), "--allow-data-loss")
        expect("y", 1000)
        self.clean()


if __name__ == "__main__":
    main()
