#!/usr/bin/env python3
"""Merge, diff, mutate, verify, export, backup and ordered scans: workers, deaths, progress, interrupts and memory."""

import fcntl
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import time
from unittest import mock

from support.program import SANITIZED, ProgramTest, main, some

SCHEMA = {
    "nodes": {"N": {"key": "id", "properties": {"id": "string", "u": "int64?", "v": "string?"}, "unique": [["u"]]}},
    "edges": {"E": {"from": "N", "to": "N", "properties": {"w": "int32"}}},
}
BULK = {"SLUICE_TEST_BULK": "1"}  # small graphs take the paths of large ones
POOLED = (
    ("verify", "G", "--json"),
    ("export", "G", "out", "--force", "--json"),
    ("export", "G", "out", "--force", "--json", "--format", "arrow", "--at", "3"),
    ("diff", "G", "2", "head", "--json"),
    ("scan", "G", "E", "--order-by", "key", "--json"),
    ("scan", "G", "N", "--order-by", "key", "--where", "u > 50", "--limit", "70", "--format", "csv"),
)


class BatchJobs(ProgramTest):
    def fill(self, rows=3000):
        self.init(SCHEMA)
        for first in range(3):
            part = range(first, rows, 3)
            self.write("n.csv", "id,u,v\n" + "".join("k%d,%d,=%d\n" % (i, i, i) for i in part))
            self.write("e.csv", "from,to,w\n" + "".join("k%d,k0,%d\n" % (i % 99 * 3, i) for i in part))
            self.load("N=n.csv", "E=e.csv")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "delete", "node": "N", "key": "k3", "detach": True}))

    def updates(self, rows, **values):
        """A mutation that gives each row but k3 values made from its number."""
        records = (
            {"op": "update", "node": "N", "key": "k%d" % i, "set": {name: make(i) for name, make in values.items()}}
            for i in range(rows)
            if i != 3
        )
        return self.write("m.jsonl", "".join(json.dumps(record) + "\n" for record in records))

    def outcome(self, words, workers, failpoint=""):
        """What a command prints and writes, and the failpoints that it passes."""
        shutil.rmtree(self.path("out"), ignore_errors=True)
        os.mkdir(self.path("out"))
        env = {**BULK, "SLUICE_FAILPOINT": failpoint, "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        said = self.done(*words, "--workers", str(workers), env=env)
        files = {}
        for name in os.listdir(self.path("out")):
            with open(self.path("out/" + name), "rb") as file:
                files[name] = file.read()
        return (said.out, "formula" in said.err, files), self.read("trace")

    def test_workers_change_no_result_even_if_they_are_killed(self):
        self.fill()
        for words in POOLED:
            expected, trace = self.outcome(words, 1)
            self.assertNotIn("worker.", trace)
            for failpoint in "worker.after_take=kill@2", "worker.before_done=kill@1", "worker.before_done=kill@3":
                with self.subTest(words=words, failpoint=failpoint):
                    found, trace = self.outcome(words, 2, failpoint)
                    self.assertIn(" kill", trace)
                    self.assertTrue(found == expected)

    def test_workers_share_a_large_type_and_the_export_keeps_its_bytes(self):
        self.fill(300)
        self.write("e.csv", "from,to,w\n" + "".join("k%d,k0,%d\n" % (i % 9 * 6, i) for i in range(9000)))
        self.load("E=e.csv", "--compress")  # several batches in one fragment
        self.load("E=" + self.write("e.csv", "from,to,w\nk6,k9,1\n"))
        for form in "csv", "jsonl":
            words = ("export", "G", "out", "--json", "--format", form)
            expected, _ = self.outcome(words, 1)
            found, trace = self.outcome(words, 3)
            self.assertGreater(trace.count("worker.after_take"), 2 * 3)  # more than one round
            self.assertTrue(found == expected)
            with mock.patch.dict(BULK, TMPDIR=self.path("missing")):
                self.assertTrue(self.outcome(words, 3)[0] == expected)
        self.assertTrue(self.outcome(words, 3, "worker.before_done=kill@2")[0] == expected)

    def fill_two_large_types(self):
        """Returns the words of an export in which 4 workers share both types, and its outcome with one worker."""
        self.init({"nodes": {name: {"key": "id", "properties": {"id": "int64"}} for name in "AB"}})
        self.write("n.csv", "id\n" + "".join("%d\n" % i for i in range(4800)))  # 10 slices
        self.load("A=n.csv", "B=n.csv")
        words = ("export", "G", "out", "--json", "--force")
        return words, self.outcome(words, 1)[0]

    def test_an_export_keeps_its_bytes_if_a_worker_dies_or_fails_in_any_round(self):
        words, expected = self.fill_two_large_types()
        found, trace = self.outcome(words, 4)
        self.assertTrue(found == expected)
        tasks = trace.count("worker.before_done")
        # The types share three rounds, and a fourth moves the last slices. Each round's leader counts too.
        self.assertEqual(tasks, 2 * (8 + 8 + 8 + 4) + 4)
        for first in range(1, tasks, 17):
            for action, task in ("kill", first + 3), ("kill", first + 4), ("error", first + 5):
                with self.subTest(action=action, task=task):
                    found, trace = self.outcome(words, 4, "worker.before_done=%s@%d" % (action, task))
                    self.assertIn(" " + action, trace)
                    self.assertTrue(found == expected)

    def test_a_shared_type_replaces_no_file_if_its_output_fails(self):
        words, (_, _, files) = self.fill_two_large_types()
        self.write("out/A.csv", "old")
        self.load("A=" + self.write("n.csv", "id\n" + "".join("%d\n" % (10**18 + i) for i in range(60000))))

        def limit_files():  # a slice fits, and so does the pool's shared memory
            resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))

        said = self.run_program(*words, "--workers", "4", preexec_fn=limit_files,
                                env={**BULK, "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))})
        self.assertIn("worker.before_done", self.read("trace"))
        self.assertNotEqual(said.code, 0)
        self.assertIn("cannot write an output", said.out + said.err)
        self.assertEqual((self.read("out/A.csv"), sorted(os.listdir(self.path("out")))), ("old", sorted(files)))

    def test_a_large_type_is_exported_to_a_pipe(self):
        words, (_, _, files) = self.fill_two_large_types()
        os.remove(self.path("out/A.csv"))
        os.mkfifo(self.path("out/A.csv"))
        with subprocess.Popen(["cat", self.path("out/A.csv")], stdout=subprocess.PIPE) as reader:
            try:
                self.done(*words, "--workers", "4", env=BULK)
                self.assertTrue(reader.stdout.read() == files["A.csv"])
            finally:
                reader.kill()
        self.assertTrue(self.read("out/B.csv").encode() == files["B.csv"])

    def test_workers_find_damage_in_every_file(self):
        self.fill()
        self.done("index", "G")
        found, trace = self.outcome(POOLED[0], 3)
        self.assertEqual(trace.count("read.before_pin"), 2 + 3)  # for the size, the large types and each share
        self.assertEqual(found, self.outcome(POOLED[0], 1)[0])
        for path in some(sorted(pathlib.Path(self.path("G/tables")).glob("*/[fkid]*/*")), 3):
            whole = path.read_bytes()
            path.write_bytes(whole[:70] + bytes([whole[70] ^ 1]) + whole[71:])
            said = [self.run_program(*POOLED[0], "--workers", workers, env=BULK) for workers in "13"]
            self.assertIn(path.name, said[0].out)
            self.assertEqual((said[0].code, said[0].out), (said[1].code, said[1].out))
            path.write_bytes(whole)

    def test_a_backup_is_the_same_with_workers_even_if_they_are_killed(self):
        def backup(copy, workers, failpoint=""):
            env = {**BULK, "SLUICE_FAILPOINT": failpoint, "SLUICE_PROGRESS_MS": "0",
                   "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
            said = self.done("backup", "G", copy, "--json", "--workers", workers, env=env)
            self.assertEqual(" kill" in self.read("trace"), bool(failpoint))
            self.assertEqual("worker." in self.read("trace"), workers != "1")
            progress = [(event["done"], event["bytes"]) for event in map(json.loads, said.err.splitlines())]
            self.assertEqual(progress, sorted(progress))
            self.assertEqual(progress[-1][0], said.document["copied"]["files"] + said.document["reused"]["files"])
            root = pathlib.Path(self.path(copy))
            files = {path.relative_to(root): path.read_bytes() for path in root.glob("t*/**/*") if path.is_file()}
            return {**said.document, "seconds": 0}, files

        self.fill()
        deaths = "", "worker.before_done=kill@1", "volume.publish=kill@4"
        for _ in "first", "incremental":
            expected = backup("one", "1")
            for number, failpoint in enumerate(deaths):
                self.assertTrue(backup("copy%d" % number, "2", failpoint) == expected, failpoint)
            self.done("optimize", "G")
        self.clean("copy2")

    def test_backup_workers_find_damage_in_every_file(self):
        self.fill()
        self.done("index", "G")
        for path in some(sorted(pathlib.Path(self.path("G/tables")).glob("*/[fkid]*/*")), 3):
            whole = path.read_bytes()
            path.write_bytes(whole[:70] + bytes([whole[70] ^ 1]) + whole[71:])
            words = "backup", "G", "copy", "--workers", "3"
            is_needed = path.parent.name not in ("keys", "indexes") or path.parent.parent.name == str(2**42 - 1)
            if is_needed:
                self.assertIn(path.name, self.refused(6, *words, env=BULK).err)
            else:
                self.assertIn("omitted 1 ", self.done(*words, env=BULK).err)
            path.write_bytes(whole)
            copied = [each.read_bytes() for each in pathlib.Path(self.path("copy")).glob("tables/*/*/" + path.name)]
            self.assertEqual(copied, [] if is_needed else [b"SLUICEO1"])
            shutil.rmtree(self.path("copy"))

    def test_workers_do_not_replace_files_unasked(self):
        self.fill()
        self.done("export", "G", "out", "--workers", "2", env=BULK)
        os.remove(self.path("out/N.csv"))
        self.write("out/E.csv", "mine")
        self.assertIn("--force", self.run_program("export", "G", "out", "--workers", "2", env=BULK).err)
        self.assertEqual(sorted(os.listdir(self.path("out"))), [".schema.csv.json", "E.csv"])
        self.assertEqual(self.read("out/E.csv"), "mine")

    def test_an_interrupt_cancels_the_workers(self):
        self.fill()
        os.mkdir(self.path("out"))
        for words in (*POOLED, ("backup", "G", "copy")):
            env = {**BULK, "SLUICE_FAILPOINT": "worker.after_take=stop@1"}
            process = self.start(*words, "--workers", "2", env=env)
            stopped = self.stopped_worker(process)
            self.interrupt(process)
            os.kill(stopped, signal.SIGCONT)
            said = self.finish(process)
            self.assertIn("the operation was cancelled (CANCELLED)", said.err, words)
        self.assertEqual(os.listdir(self.path("out")), [])

    def test_a_killed_export_leaves_no_part_of_a_file(self):
        self.fill()
        ours, theirs = os.pipe()
        self.addCleanup(os.close, ours)
        os.write(theirs, bytes(fcntl.fcntl(theirs, fcntl.F_GETPIPE_SZ)))  # the first report of progress blocks
        words = ("export", "G", "out", "--workers", "1", "--json")
        process = self.start(*words, stderr=theirs, env={**BULK, "SLUICE_PROGRESS_MS": "0"})
        os.close(theirs)
        descriptors, writing = pathlib.Path(f"/proc/{process.pid}/fd"), 0
        while writing < 5 and process.poll() is None:
            time.sleep(0.02)
            writing += any("/out/" in os.path.realpath(link) for link in descriptors.iterdir())
        process.kill()
        self.assertEqual(self.finish(process).code, -signal.SIGKILL)
        self.assertEqual(os.listdir(self.path("out")), [])

    def test_a_tiny_memory_limit_is_refused_with_the_minimum(self):
        self.fill()
        for words in (*POOLED, ("diff", "G", "1", "2"), ("backup", "G", "copy")):
            self.assertIn("at least 8M", self.refused(2, *words, "--memory", "512").err)

    def test_long_jobs_report_progress(self):
        self.fill()
        self.done("branch", "create", "G", "b")
        self.done("mutate", "G", self.updates(1, u=lambda i: -1))
        for words in (
            ("mutate", "G", self.updates(3000, v=str), "--branch", "b", "--json"),
            ("diff", "G", "main", "b", "--json"),
            ("merge", "G", "b", "--json"),
            ("scan", "G", "N", "--order-by", "key", "--json", "--workers", "1"),
            ("scan", "G", "N", "--order-by", "key", "--json", "--workers", "2"),
        ):
            said = self.done(*words, env={**BULK, "SLUICE_PROGRESS_MS": "0"})
            done = [json.loads(line)["done"] for line in said.err.splitlines()]
            self.assertEqual(done, sorted(done))
            self.assertGreater(max(done, default=0), 1000, words)

    def test_a_killed_merge_or_mutation_leaves_all_or_nothing(self):
        self.fill()
        self.done("branch", "create", "G", "b")
        self.done("mutate", "G", self.updates(3000, v=str), "--branch", "b")
        self.done("mutate", "G", self.updates(100, u=lambda i: -i))
        self.updates(3000, u=lambda i: i + 1)
        for verb, operand in ("merge", "b"), ("mutate", "m.jsonl"):
            before = self.content()
            shutil.copytree(self.path("G"), self.path(verb))
            self.done(verb, verb, operand)
            after = self.content(verb)
            for failpoint in "load.before_fragment", "arm.after":
                words = (verb, "G", operand, "--memory", "256M")
                env = {**BULK, "SLUICE_WORKERS": "1", "SLUICE_FAILPOINT": failpoint + "=kill"}
                said = self.run_program(*words, env=env)
                self.assertEqual(said.code, -signal.SIGKILL)
                self.done("recover", "G")
                self.assertIn(self.content(), (before, after))
            self.done(*words, env=BULK)
            self.assertTrue(self.content() == after)
        self.clean()

    def changes(self, rows, value):
        """A mutation of both types: it updates and inserts nodes and edges, and detaches a node in between."""
        records = [{"op": "upsert", "node": "N", "key": "k%d" % i, "set": value(i)} for i in range(4, rows)]
        edge = {"op": "insert", "edge": "E", "to": "k6"}
        records += [{**edge, "from": "k%d" % i, "set": {"w": i}} for i in range(9, rows)]
        records.insert(rows + 99, {"op": "delete", "node": "N", "key": "k6", "detach": True})
        records.append({"op": "insert", "node": "N", "set": {"id": "k6"}})
        return self.write("m.jsonl", "".join(json.dumps(record) + "\n" for record in records))

    def written(self, words, workers, failpoint=""):
        """The counts of a write to a copy of G, the rows and files that it leaves, and the failpoints passed."""
        shutil.rmtree(self.path("W"), ignore_errors=True)
        shutil.copytree(self.path("G"), self.path("W"))
        env = {**BULK, "SLUICE_FAILPOINT": failpoint, "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        said = self.done(words[0], "W", *words[1:], "--json", "--workers", str(workers), env=env).document
        counts = [said[name] for name in ("inserted", "updated", "deleted")]
        files = len(list(pathlib.Path(self.path("W")).glob("[ta]*/*/[fk]*/*")))
        self.assertEqual(os.listdir(self.path("W/attempts")), [])
        self.clean("W")
        return (counts, [self.done("scan", "W", name).out for name in "NE"], files), self.read("trace")

    def check_killed_workers(self, *words):
        alone, trace = self.written(words, 1)
        self.assertNotIn("worker.", trace)
        expected = self.written(words, 2)[0]
        self.assertTrue(expected[:2] == alone[:2])  # one process writes no runs for a few copied rows
        for failpoint in some(("load.after_fragment_sync=kill@1", "worker.before_done=kill@2"), 1):
            with self.subTest(failpoint=failpoint):
                found, trace = self.written(words, 2, failpoint)
                self.assertIn(" kill", trace)
                self.assertTrue(found == expected)

    def test_a_mutation_is_the_same_with_workers_even_if_they_are_killed(self):
        self.fill(600)
        self.check_killed_workers("mutate", self.changes(900, lambda i: {"u": -i}))

    def test_a_merge_is_the_same_with_workers_even_if_they_are_killed(self):
        self.fill(600)
        self.done("branch", "create", "G", "b")
        self.done("mutate", "G", self.changes(900, lambda i: {"v": str(i)}), "--branch", "b")
        self.done("mutate", "G", self.updates(6, u=lambda i: -1 - i))
        wider = {**SCHEMA, "edges": {"E": {**SCHEMA["edges"]["E"], "properties": {"w": "int64"}}}}
        self.done("schema", "apply", "G", self.write("wider.json", wider), "--branch", "b")
        self.check_killed_workers("merge", "b")
        self.done("mutate", "G", self.updates(6, v=lambda i: "ours"))
        said = [self.run_program("merge", "G", "b", "--workers", workers, env=BULK) for workers in "12"]
        self.assertEqual((said[0].code, said[0].out), (said[1].code, said[1].out))
        self.assertEqual(said[1].out.count("conflict divergent-update"), 2)

    def test_the_progress_of_a_mutation_counts_its_records(self):
        self.fill(600)
        words = ("mutate", "G", self.changes(9000, lambda i: {"u": -i}), "--json")
        said = self.done(*words, "--workers", "1", env={**BULK, "SLUICE_PROGRESS_MS": "0"})
        last, records = json.loads(said.err.splitlines()[-1]), self.read("m.jsonl").count("\n")
        self.assertEqual(last["total"], records)
        self.assertGreater(last["done"], 0.9 * records)

    def test_an_interrupt_cancels_the_workers_of_a_mutation(self):
        self.fill(600)
        files = sorted(pathlib.Path(self.path("G/tables")).glob("*/*/*"))
        words = ("mutate", "G", self.changes(900, lambda i: {"u": -i}), "--workers", "2", "--json")
        process = self.start(*words, env={**BULK, "SLUICE_FAILPOINT": "load.after_fragment_sync=stop@1"})
        stopped = self.stopped_worker(process)
        self.interrupt(process)
        os.kill(stopped, signal.SIGCONT)
        said = self.finish(process)
        self.assertEqual((said.error["code"], said.error["committed"]), ("CANCELLED", False))
        self.assertEqual(sorted(pathlib.Path(self.path("G/tables")).glob("*/*/*")), files)

    def test_one_record_that_meets_many_edges_is_planned_in_batches(self):
        self.fill(6000)
        delete = {"op": "delete", "node": "N", "key": "k0"}
        before = int(self.done("count", "G", "E").out)
        said = self.refused(4, "mutate", "G", self.write("m.jsonl", delete))
        self.assertIn('m.jsonl:1: N "k0" still has edges of type E', said.err)
        said = self.done("mutate", "G", self.write("m.jsonl", {**delete, "detach": True}), "--json")
        self.assertEqual((said.document["deleted"], self.done("count", "G", "E").out), (before + 1, "0\n"))
        self.assertGreater(before, 4096)
        self.clean()

    def test_an_interrupted_merge_says_so_and_leaves_nothing(self):
        self.fill()
        self.done("branch", "create", "G", "b")
        self.done("mutate", "G", self.updates(3000, v=str), "--branch", "b")
        self.done("mutate", "G", self.updates(3000, u=lambda i: i + 1))
        files = sorted(pathlib.Path(self.path("G/tables")).glob("*/*/*"))
        process = self.start("merge", "G", "b", "--json", env={"SLUICE_FAILPOINT": "load.before_fragment=stop"})
        os.waitid(os.P_PID, process.pid, os.WSTOPPED)
        process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGCONT)
        said = self.finish(process)
        self.assertEqual((said.error["code"], said.error["committed"]), ("CANCELLED", False))
        self.assertEqual(sorted(pathlib.Path(self.path("G/tables")).glob("*/*/*")), files)
        self.assertEqual(os.listdir(self.path("G/attempts")), [])

    def test_mutations_spill_and_merges_need_not(self):
        rows, little, nowhere = 3000 if SANITIZED else 90000, ("--memory", "24M"), {"TMPDIR": self.path("missing")}
        self.fill(rows)
        self.done("branch", "create", "G", "b")
        self.done("mutate", "G", self.updates(rows, v=str), "--branch", "b", *little)
        words, log = ("mutate", "G", self.updates(rows, u=lambda i: i + 1), *little), self.done("log", "G").out
        if not SANITIZED:  # which enforces no bound
            self.assertIn("TMPDIR", self.refused(10, *words, env=nowhere).err)
        self.assertEqual(self.done("log", "G").out, log)
        self.assertEqual(self.done(*words, "--json").document["updated"], rows - 1)
        self.assertEqual(self.done("merge", "G", "b", *little, "--json", env=nowhere).document["updated"], rows - 1)
        expected = ["k%d,%d,%d" % (i, i + 1, i) for i in range(rows) if i != 3]
        self.assertTrue(sorted(self.done("scan", "G", "N", "--format", "csv").out.split()[1:]) == sorted(expected))
        for words in ("verify", "G"), ("export", "G", "out"), ("backup", "G", "copy"), ("diff", "G", "1", "main"):
            self.done(*words, *little)

    def test_a_contested_merge_reads_and_writes_in_proportion_to_the_changes(self):
        """Both sides update the same nodes and add edges. Work is counted as the rows that progress reports."""
        rows, changed = 30000, range(0, 30000, 5)
        self.init(SCHEMA)
        self.write("n.csv", "id,u\n" + "".join("k%d,%d\n" % (i, i) for i in range(rows)))
        self.write("e.csv", "from,to,w\n" + "".join("k%d,k%d,1\n" % (i % rows, i % 77) for i in range(5 * rows)))
        self.load("N=n.csv", "E=e.csv")
        self.done("branch", "create", "G", "b")
        for branch, column, step in ("b", "v", 0), ("main", "u", 1):  # equal edges would be examined as look-alikes
            self.write("e.csv", "from,to,w\n" + "".join("k%d,k%d,2\n" % (i, i + step) for i in changed) * 2)
            self.write("n.csv", "id,%s\n" % column + "".join("k%d,%d\n" % (i, -1 - i) for i in changed))
            self.load("N=n.csv", "--mode", "upsert", "--branch", branch)
            self.load("E=e.csv", "--branch", branch)
        fragments = set(pathlib.Path(self.path("G/tables")).glob("*/fragments/*"))
        said = self.done("merge", "G", "b", "--json", env={"SLUICE_PROGRESS_MS": "0"})
        self.assertEqual((said.document["inserted"], said.document["updated"]), (2 * len(changed), len(changed)))
        self.assertLess(json.loads(said.err.splitlines()[-1])["done"], 8 * 3 * len(changed))  # the graph has 180,000
        written = set(pathlib.Path(self.path("G/tables")).glob("*/fragments/*")) - fragments
        self.assertEqual(len(written), 1)  # the combined nodes; the edges are adopted
        self.assertEqual(self.done("get", "G", "N", "k5", "--json").document, {"id": "k5", "u": -6, "v": "-6"})
        self.clean()


if __name__ == "__main__":
    main()
