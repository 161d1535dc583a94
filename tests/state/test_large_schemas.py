#!/usr/bin/env python3
"""The stored forms of large schemas (store/schema/large.h), and the collection of open schemas."""

import os
import pathlib
import random
import shutil
import signal
import tarfile
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main
from support.stored_text import files_holding

import sluice

LARGE = {"SLUICE_TEST_LARGE_SCHEMAS": "1"}
GROW = ("query", "G", "CREATE (:New {x: 1})")


class Large(ProgramTest):  # type: ignore[misc]
    def create(self, forced: bool = True) -> sluice.Graph:
        if forced:
            self.enterContext(mock.patch.dict(os.environ, LARGE))
            self.environment.update(LARGE)
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path("G")))
        return graph

    def files(self, pattern: str, graph: str = "G") -> list[pathlib.Path]:
        return list(pathlib.Path(self.path(graph)).glob(pattern))

    def value(self, statement: str, *words: str, graph: str = "G") -> Any:
        return self.done("query", graph, statement + " AS v", "--json", *words).lines[0]["v"]

    def test_thousands_of_small_tables_need_no_files(self) -> None:
        graph = self.create(forced=False)
        with graph.transaction() as transaction:
            transaction.query("CREATE " + ", ".join(f"(:L{i})" for i in range(47)))
            transaction.query("MATCH (a), (b) CREATE (a)-[:R]->(b)")
        before = set(self.files("schema/*"))
        graph.query("MATCH (a:L1), (b:L2) CREATE (a)-[:S {w: 1}]->(b)")
        (patch,) = set(self.files("schema/*")) - before
        self.assertLess(patch.stat().st_size, 1000)
        graph.optimize()
        graph.gc(keep=1)
        self.assertEqual((len(self.files("schema/*")), self.files("tables/*")), (2, []))
        self.assertEqual(self.value("MATCH ()-[r]->() RETURN sum(coalesce(r.w, 2))"), 2 * 47 * 47 + 1)

    def test_packs_keep_rows_and_history(self) -> None:
        graph, dice = self.create(), random.Random(1)
        other = self.enterContext(sluice.Graph.open(self.path("G"), write=True))
        model: dict[int, int] = {}
        history = []
        for step in range(200):
            key, writer = dice.randrange(30), dice.choice((graph, other))
            if key in model and dice.random() < 0.3:
                writer.query(f"MATCH (n:L{key % 10} {{k: {key}}}) DELETE n")
                del model[key]
            else:
                writer.query(f"MERGE (n:L{key % 10} {{k: {key}}}) SET n.v = {step}, n.p{step // 70} = true")
                model[key] = step
            history.append(dict(model))
            self.assertEqual(dict(map(tuple, graph.query("MATCH (n) RETURN n.k, n.v"))), model)
        self.assertEqual(sum(len(graph.diff(at, at + 1)) for at in range(150, 200)), 50)
        graph.create_branch("side")
        graph.query("CREATE (:L0 {k: 100, v: 1000})", branch="side")
        graph.optimize()
        self.assertEqual((graph.diff(201, 202), self.files("tables/*")), ([], []))
        graph.merge("side", delete_source=True)
        self.assertEqual(self.value("MATCH (n) RETURN sum(n.v)"), sum(model.values()) + 1000)
        graph.revert(102)
        graph.optimize()
        graph.gc(keep=1)
        self.assertEqual(len(self.files("branches/1/log/*")), 1)
        self.assertEqual(self.value("MATCH (n) RETURN sum(n.v)"), sum(history[100].values()))
        self.clean()

    def test_a_merge_makes_directories_only_if_it_stages(self) -> None:
        graph = self.create()
        graph.create_branch("side")
        graph.query("CREATE (:Main)")
        graph.query("CREATE " + ", ".join(f"(:L{i})" for i in range(200)), branch="side")
        graph.merge("side")
        self.assertEqual(self.files("tables/*"), [])
        graph.query("CREATE (:Main), (:L2)", branch="side")
        graph.query("UNWIND range(1, 2049) AS x CREATE (:L4)", branch="side")
        graph.merge("side")
        self.assertEqual(self.value("MATCH (n) RETURN count(n)"), 203 + 2049)

    def test_a_table_outgrows_its_pack_and_a_purge_erases_it(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A {text: 'a secret'}), (:A {text: 'public'})")
        graph.optimize()
        for _ in range(40):
            graph.query("CREATE (:B {text: $text})", {"text": "x" * 2000})
        self.assertEqual(len(self.files("tables/*")), 1)
        graph.query("MATCH (n:A) WHERE n.text < 'b' DELETE n")
        self.assertTrue(files_holding(graph.path, "a secret"))
        graph.optimize(purge=True)
        graph.gc(keep=1)
        self.assertEqual(files_holding(graph.path, "a secret"), [])
        self.assertEqual(self.value("MATCH (n) RETURN count(n.text)"), 41)

    def test_gc_frees_the_schemas_and_segments_of_a_small_open_graph(self) -> None:
        graph = self.create(forced=False)
        for i in range(6):
            graph.query(f"CREATE (:L{i})")
            if i == 1:
                graph.create_checkpoint("early")
            if i == 3:
                graph.create_branch("side")
                graph.query("CREATE (:Side)", branch="side")
        graph.gc(keep=1)
        self.assertEqual(self.value("MATCH (n) RETURN count(n)", "--at", "early"), 2)
        graph.merge("side", delete_source=True)
        graph.delete_checkpoint("early")
        for _ in range(70):
            graph.query("CREATE (:L0)")
        graph.optimize()
        graph.gc(keep=1)
        self.assertEqual((len(self.files("schema/*")), len(self.files("branches/1/log/*"))), (1, 1))
        self.assertEqual([entry["type"] for entry in self.done("show", "G", "2", "--json").document["types"]], ["L0"])
        self.clean()

    def test_a_writer_stores_its_schema_again_after_gc(self) -> None:
        self.create(forced=False).close()
        self.done("query", "G", "CREATE (:First)", env=LARGE)
        graph = self.enterContext(sluice.Graph.open(self.path("G"), write=True))
        graph.query("MATCH (n:First) SET n.x = 1")
        graph.query("MATCH (n) DELETE n")
        cases = (({}, "gates.after=stop", 1), ({}, "arm.after=stop", 2), ({}, "gates.after=stop,arm.after=kill", 1),
                 (LARGE, "gates.after=stop", 1))
        for number, (switches, failpoint, kept) in enumerate(cases):
            graph.gc(keep=1)
            writer = self.start("query", "G", f"CREATE (:L{number})", env={**switches, "SLUICE_FAILPOINT": failpoint})
            stopped = self.stopped_process(writer)
            try:
                graph.gc()
                self.assertEqual(len(self.files("schema/*")), kept, failpoint)
            finally:
                os.kill(stopped, signal.SIGCONT)
            self.assertEqual(self.finish(writer).code, -signal.SIGKILL if "kill" in failpoint else 0)
            graph.recover()
            self.assertEqual(self.value("MATCH (n) RETURN count(n)"), number + 1)
        self.clean()

    def test_a_load_reports_its_steps_though_gc_has_removed_its_base(self) -> None:
        graph = self.create(forced=False)
        graph.query("CREATE (:A {k: 1})")
        load = self.start("load", "G", "A=" + self.write("a.csv", "k,added\n2,3\n"), "--evolve", "--workers", "2",
                          env={"SLUICE_FAILPOINT": "finalize.after_retire=stop"})
        leader = self.stopped_process(load)
        os.kill(load.pid, signal.SIGSTOP)
        try:
            os.kill(leader, signal.SIGCONT)
            for _ in range(1000):  # until the leader has dropped its pin
                graph.gc(keep=1)
                if len(self.files("schema/*")) == 1:
                    break
        finally:
            os.kill(load.pid, signal.SIGCONT)
        result = self.finish(load)
        self.assertEqual((result.code, len(self.files("schema/*"))), (0, 1), result.err)
        self.assertIn("added", result.out + result.err)

    def test_backups_follow_schemas_that_come_and_go(self) -> None:
        graph = self.create()
        for i in range(2):
            graph.query(f"CREATE (:L{i})")
            self.done("backup", "G", "B")
            graph.gc(keep=1)
        self.done("backup", "G", "B")
        self.assertEqual(*({file.name for file in self.files("schema/*", name)} for name in "GB"))
        self.assertEqual(self.value("MATCH (n) RETURN count(n)", graph="B"), 2)

    def test_damage_names_the_file(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A)")
        graph.gc(keep=1)
        for file in self.files("schema/*"):
            intact = file.read_bytes()
            for damaged in (intact[:-1], intact[:110], intact[:-9] + bytes(9)):
                file.write_bytes(damaged)
                self.assertIn(f"{file.name} does not match its digest", self.run_program("count", "G").err)
            file.write_bytes(intact)

    def sweep(self, failpoints: tuple[str, ...], *command: str) -> int:
        """Kills the command at each passage, in a copy of G. The graph must stay intact, and accept it again."""
        os.rename(self.path("G"), self.path("start"))
        kills = 0
        for failpoint in failpoints:
            for passage in range(1, 100):
                shutil.rmtree(self.path("G"), ignore_errors=True)
                shutil.copytree(self.path("start"), self.path("G"))
                killed = self.run_program(*command, env={"SLUICE_FAILPOINT": f"{failpoint}=kill@{passage}"})
                if killed.code != -signal.SIGKILL:
                    self.assertGreater(passage, 1, failpoint)
                    break
                kills += 1
                self.done(*(GROW if command[0] == "gc" else command))
                self.clean()
        return kills

    def test_killed_while_storing_a_base_and_its_patch(self) -> None:
        self.create().close()
        self.assertGreaterEqual(self.sweep(("volume.publish", "schema.after_base", "publish.before_append"), *GROW), 4)

    def test_killed_while_making_the_directories_of_a_table(self) -> None:
        self.create().query("CREATE (:A {x: 0})")
        statement = "UNWIND range(1, 2049) AS x CREATE (:A {x: x})"
        failpoints = ("volume.make_folder", "table.after_directories")
        self.assertGreaterEqual(self.sweep(failpoints, "query", "G", statement), 7)

    def test_killed_while_removing_a_patch_and_its_base(self) -> None:
        self.create().close()
        self.run_program(*GROW, env={"SLUICE_FAILPOINT": "gates.after=kill"})
        self.assertGreaterEqual(self.sweep(("volume.remove", "gc.after_schemas"), "gc", "G"), 4)

    def test_the_stored_fixture_opens(self) -> None:
        with tarfile.open(pathlib.Path(__file__).parents[1] / "golden/large-schemas.tar.xz") as archive:
            archive.extractall(self.folder)
        self.done("query", "G", "UNWIND range(1, 2049) AS x CREATE (:L0 {x: 0})")
        self.assertEqual(self.value("MATCH (a)-[r]->() RETURN [count(r), sum(a.x)]"), [145, 793])
        self.clean()


if __name__ == "__main__":
    main()
