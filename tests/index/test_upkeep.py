#!/usr/bin/env python3
"""Who builds, reports, checks and removes index files, also when the build fails or is killed."""

import os
import shutil
import signal
from pathlib import Path

from indexed import BY_YEAR, SMALL_PARTS, IndexTest, coverage, documents, schema_with
from support.program import SANITIZED, main

POOL = {"SLUICE_TEST_BULK": "1"}


class Upkeep(IndexTest):
    def test_large_writes_build_and_small_ones_do_not(self) -> None:
        graph = self.create(schema_with(BY_YEAR | {"same": BY_YEAR["by_year"]}))
        self.fill(graph, 0)
        graph.mutate([{"op": "insert", "node": "Doc", "set": {"id": -1, "year": 1907}}])
        self.fill(graph, 200, no_index=True)
        self.fill(graph, 400, dry_run=True)
        self.assertEqual(coverage(graph.status()), {"by_year": (1, 2), "same": (1, 2)})
        self.assertIn("by_year (sorted): 1 of 2 files", self.done("status", "G").out)
        commits = len(graph.log())
        self.assertIn("built 1 index file\n", self.done("index", "G").out)
        self.assertEqual((len(graph.log()), graph.index()["index_files"], len(self.files())), (commits, 0, 2))

        graph.create_branch("side")
        graph.mutate([{"op": "delete", "node": "Doc", "key": -1}], branch="side")
        shutil.rmtree(self.path("G/derived"))
        graph.merge("side")
        self.assertEqual(coverage(graph.status())["by_year"], (2, 2))
        graph.optimize(compress=True)
        built, wanted = coverage(graph.status())["by_year"]
        self.assertEqual((built, len(self.files()), graph.status()["unknown_entries"]), (wanted, 2 + wanted, 0))

    def test_a_small_fragment_gets_no_file(self) -> None:
        del os.environ[next(iter(SMALL_PARTS))]
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0, 4095)
        self.assertEqual((coverage(graph.status()), self.files()), ({"by_year": (0, 0)}, []))
        self.fill(graph, 5000, 4096)
        self.assertEqual(coverage(graph.status()), {"by_year": (1, 1)})

    def test_verify_reports_damage_and_index_repairs_it(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0)
        self.fill(graph, 210)
        path, other = self.files()
        intact = path.read_bytes()
        for damaged, problem in ((b"\xff" + intact[1:], "checksums"), (other.read_bytes(), "footer"), (b"", "footer")):
            path.unlink()
            path.write_bytes(damaged)
            result = self.run_program("verify", "G", "--json")
            (found,) = result.lines[0]["problems"]
            self.assertEqual((self.path("G/" + found["object"]), found["type"]), (str(path), "Doc"))
            self.assertIn(problem, found["problem"])
            self.assertIn("sluice index", result.err)
            self.assertEqual((graph.index()["index_files"], path.read_bytes()), (1, intact))
        os.environ[next(iter(SMALL_PARTS))] = "2000"  # the checksums hold, but a build gives other bytes
        graph.verify(quick=True)
        self.fails("CORRUPT", "2 problems", graph.verify)
        shutil.rmtree(self.path("G/derived"))
        self.assertEqual(graph.verify()["problems"], [])

    def test_verify_names_each_branch_with_a_damaged_file(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        graph.create_branch("side")
        self.fill(graph, 0)
        graph.load({"Doc": [{"id": -i, "year": i} for i in range(1, 200)]}, branch="side")
        for path in self.files():
            path.unlink()
            path.write_bytes(b"")
        hint = self.run_program("verify", "G").err
        self.assertNotIn("gc", hint.replace(self.path("G"), ""))
        for branch in ("main", "side"):
            self.assertIn(f"--branch {branch}`", hint)
            graph.index(branch=branch)
        self.assertEqual(graph.verify()["problems"], [])

    def test_gc_leaves_no_value_of_a_removed_fragment_or_definition(self) -> None:
        by_title = {"by_title": {"kind": "sorted", "on": "title"}}
        graph = self.create(schema_with(BY_YEAR | by_title))
        self.fill(graph, 0)
        graph.load({"Doc": [{"id": -1, "title": "a secret"}]})
        graph.create_branch("side")
        graph.mutate([{"op": "delete", "node": "Doc", "key": -1}])
        graph.optimize()
        graph.apply_schema(schema_with(by_title))
        foreign = self.files()[0].with_name("notes.txt")
        foreign.write_text("kept")
        graph.gc(keep=1)
        self.assertEqual(len(self.files()), 7)
        self.assertTrue(any(b"a secret" in path.read_bytes() for path in self.files()))
        graph.delete_branch("side")
        listed = self.done("gc", "G", "--keep", "1", "--dry-run", "--json").document["paths"]
        self.assertEqual((sum(path.startswith("derived/") for path in listed), len(self.files())), (5, 7))
        self.assertEqual(foreign.read_text(), "kept")
        graph.gc(keep=1)
        foreign.unlink()
        (left,) = self.files()
        self.assertNotIn(b"a secret", left.read_bytes())
        self.assertEqual(coverage(graph.status()), {"by_title": (1, 1)})

    def test_a_failed_build_is_a_warning_after_a_load_and_an_error_of_index(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        failing = {"SLUICE_FAILPOINT": "index.before_publish=error@*"}
        result = self.done("load", "G", "Doc=" + self.write("d.csv", documents(0, 100)), env=failing)
        self.assertIn("warning: index files may be missing", result.err)
        self.assertEqual(self.run_program("index", "G", "--json", env=failing).error["code"], "IO")
        self.assertEqual((graph.count("Doc"), self.files()), (100, []))

    def test_a_repeated_load_does_not_warn_of_its_deleted_branch(self) -> None:
        self.create(schema_with(BY_YEAR))
        rows = self.write("d.csv", documents(0, 100))
        load = "load", "G", "Doc=" + rows, "--branch", "side", "--create-branch", "--op-id", "once"
        self.done(*load)
        self.done("merge", "G", "side", "--delete-source")
        repeated = self.done(*load)
        self.assertIn("done before", repeated.out)
        self.assertNotIn("warning", repeated.err)

    def test_a_killed_build_leaves_the_commit_and_no_damage(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        for loads, point in enumerate(("index.before_publish", "index.after_publish"), 1):
            name = self.write("d.csv", documents(100 * loads, 100))
            result = self.run_program("load", "G", "Doc=" + name, env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual((result.code, graph.count("Doc")), (-signal.SIGKILL, 100 * loads))
            self.assertEqual((graph.verify()["problems"], len(self.files())), ([], loads))
            graph.gc()
            self.assertEqual(graph.index()["index_files"], int(point == "index.before_publish"))
            self.assertEqual((coverage(graph.status()), len(self.files())), ({"by_year": (loads, loads)}, loads))

    def test_workers_build_the_same_bytes_although_one_dies(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        for first in range(0, 600, 200):
            self.fill(graph, first)
        expected = {path: path.read_bytes() for path in self.files()}
        shutil.rmtree(self.path("G/derived"))
        dying = {**POOL, "SLUICE_FAILPOINT": "index.before_publish=kill@2"}
        self.assertEqual(self.done("index", "G", "--workers", "2", "--json", env=dying).document["index_files"], 3)
        self.assertEqual(graph.gc().files, 1)
        self.assertEqual({path: path.read_bytes() for path in self.files()}, expected)

    def test_a_build_takes_bounded_memory(self) -> None:
        del self.environment[next(iter(SMALL_PARTS))]
        self.init(schema_with({"by_title": {"kind": "sorted", "on": "title"}}))
        rows = 200_000 if os.environ.get("SLUICE_LONG") else 40_000
        self.write("d.csv", "id,title\n" + "".join(f"{i},{i * 7919 % rows:<256}\n" for i in range(rows)))
        self.load("Doc=d.csv", "--no-index")
        self.done("optimize", "G", "--no-index", "--compress")
        process = self.start("index", "G", "--memory", "64M", env={"SLUICE_FAILPOINT": "index.before_publish=stop"})
        status = Path(f"/proc/{self.stopped_process(process)}/status").read_text()
        os.kill(process.pid, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertTrue(SANITIZED or int(status.partition("VmHWM:")[2].split()[0]) < 64 << 10, status)
        (path,) = self.files()
        self.assertGreater(int.from_bytes(path.read_bytes()[-80:-72], "little"), 1)  # its parts


if __name__ == "__main__":
    main()
