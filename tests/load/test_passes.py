#!/usr/bin/env python3
"""How often a load reads the keys that it compares: counts of decompressed buffers and of temporary files."""

import collections
import glob
import os
import pathlib
import random
import re
import signal

from support.program import ProgramTest, main, seed_of_run

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string", "v": "int64"}}},
          "edges": {"E": {"from": "N", "to": "N"}}}
KEY_BYTES = 400  # so that few rows exceed the budget for decompressed columns
LOW_MEMORY = ("--workers", "1", "--memory", "64M")
DELETE = ("--mode", "delete", "--detach")


class Passes(ProgramTest):
    def setUp(self):
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        self.chance = random.Random(seed_of_run())
        self.environment["SLUICE_TEST_WITHOUT"] = "key-directories"  # ranks need no decompression

    def build(self, nodes, edges, *words):
        self.keys = [self.chance.randbytes(8).hex().ljust(KEY_BYTES, "x") for _ in range(nodes)]
        self.pairs = [(self.chance.choice(self.keys), self.chance.choice(self.keys)) for _ in range(edges)]
        self.init(SCHEMA)
        self.load(self.csv("N", "id,v", [key + ",0" for key in self.keys]),
                  self.csv("E", "from,to", map(",".join, self.pairs)), *words)

    def csv(self, type_name, header, rows):
        self.write(type_name + ".csv", "\n".join([header, *rows]) + "\n")
        return f"{type_name}={type_name}.csv"

    def count(self, pattern):
        return int(self.done("query", "G", f"MATCH {pattern} RETURN count(*)").out.split()[-1])

    def temporary(self, pattern):
        return glob.glob(os.path.join(glob.escape(self.path("G")), "attempts", "*", pattern))

    def observe(self, *words, env=()):
        """Returns how often each large buffer was decompressed, and how many plain copies were made."""
        self.write("trace", "")
        switches = {"SLUICE_TASK_TRACE": self.path("trace"), "SLUICE_TEST_TRACE_ZSTD": "100000",
                    "SLUICE_FAILPOINT": "load.after_edits=stop@1", **dict(env)}
        process = self.start("load", "G", *words, env=switches)
        worker = self.stopped_worker(process)
        copies = len(self.temporary("local-copy-*"))
        os.kill(worker, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.err)
        lines = [line.split() for line in self.read("trace").splitlines()]
        return collections.Counter(line[3] for line in lines if line[1] == "unpack"), copies

    def test_a_small_change_of_compressed_rows_makes_no_copy(self):
        self.build(30_000, 30_000, "--compress")
        unpacked, copies = self.observe(self.csv("N", "id,v", [key + ",1" for key in self.keys[::-100]]),
                                        "--mode", "upsert", *LOW_MEMORY)
        self.assertEqual((copies, self.count("(:N {v: 1})"), self.count("(:N)")), (0, 300, 30_000))
        self.assertGreater(len(unpacked), 10)
        self.assertLessEqual(max(unpacked.values()), 3)  # to match, to complete, and where the budget ends

        gone = set(self.keys[1::100])
        unpacked, copies = self.observe(self.csv("N", "id", gone), *DELETE, *LOW_MEMORY)
        self.assertEqual((copies, self.count("()-[:E]->()")), (0, sum(map(gone.isdisjoint, self.pairs))))
        self.assertGreater(len(unpacked), 30)
        times = collections.Counter(unpacked.values())
        self.assertLessEqual(max(times), 3)  # node keys beyond the budget: checked, joined and declared
        self.assertGreater(times[1], len(unpacked) * 0.6)  # the endpoints

        # A large upsert is not many small ones, however few rows each of its chunks has.
        kept = [key + ",2" for key in self.keys if key not in gone]
        unpacked, copies = self.observe(self.csv("N", "id,v", self.chance.sample(kept, 5000)), "--mode", "upsert",
                                        *LOW_MEMORY, env={"SLUICE_TEST_CHUNK": "200000"})
        self.assertLessEqual(max(unpacked.values()), 4)
        self.assertEqual(self.count("(:N {v: 2})"), 5000)

    def test_a_merge_of_many_deletions_decompresses_no_endpoints(self):
        self.build(2000, 20_000, "--compress")
        self.done("branch", "create", "G", "b")
        self.done("load", "G", self.csv("N", "id", self.keys[::4]), *DELETE, "--branch", "b")
        self.load(self.csv("N", "id,v", ["other,0"]))
        self.done("merge", "G", "b", "--into", "main",
                  env=self.traced(SLUICE_TEST_BULK="1", SLUICE_TEST_TRACE_ZSTD="100000"))
        self.assertEqual(self.count("()-[:E]->()"), sum(map(set(self.keys[::4]).isdisjoint, self.pairs)))
        self.assertIn(self.read("trace").count(" unpack "), range(1, 5))  # node keys; the endpoints have ten times more

    def test_a_worker_may_die_while_others_wait_for_its_copy(self):
        self.build(500, 1500, "--compress")
        gone = set(self.keys[::2])
        switches = {"SLUICE_TEST_RANGE": "30", "SLUICE_FAILPOINT": "load.after_fragment_write=stop@2"}
        process = self.start("load", "G", self.csv("N", "id", gone), *DELETE, "--workers", "3", env=switches)
        worker = self.stopped_worker(process)
        self.assertTrue(self.temporary("local-copy-*"))
        os.kill(worker, signal.SIGKILL)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.count("()-[:E]->()"), sum(map(gone.isdisjoint, self.pairs)))
        self.clean()

    def test_workers_share_the_copies_of_a_large_delete(self):
        self.build(4000, 12_000, "--compress")
        fragments = glob.glob(os.path.join(glob.escape(self.path("G")), "tables/*/fragments/*"))
        gone = set(self.keys[::2])
        unpacked, copies = self.observe(self.csv("N", "id", gone), *DELETE, "--workers", "4",
                                        env={"SLUICE_TEST_RANGE": "250"})
        self.assertEqual(copies, len(fragments))
        self.assertLessEqual(max(unpacked.values()), 2)  # the leader declares the deleted node keys
        self.assertEqual(self.count("()-[:E]->()"), sum(map(gone.isdisjoint, self.pairs)))

    def phases(self):
        return [line.split()[2] for line in self.read("trace").splitlines() if line.split()[1] == "phase"]

    def traced(self, **switches):
        self.write("trace", "")
        return {"SLUICE_TASK_TRACE": self.path("trace"), "SLUICE_TEST_RANGE": "300", **switches}

    def test_all_ranges_together_read_the_endpoints_once(self):
        self.build(3000, 0, "--compress")
        self.pairs = [(self.chance.choice(self.keys), self.chance.choice(self.keys)) for _ in range(6000)]
        edges = self.csv("E", "from,to", map(",".join, self.pairs))
        unpacked, copies = self.observe(edges, "--compress", "--workers", "2", env={"SLUICE_TEST_RANGE": "500"})
        self.assertEqual((copies, self.count("()-[:E]->()")), (0, 6000))
        self.assertGreater(len(unpacked), 10)
        self.assertLessEqual(max(unpacked.values()), 2)  # a batch may be split between two files

    def test_scattered_keys_refuse_the_same_rows(self):
        self.build(300, 0)
        self.done("load", "G", self.csv("N", "id", self.keys[:5]), *DELETE)
        added = [f"new{i}" for i in range(300)]
        known = self.keys + added + ["none"]
        self.pairs = [(self.chance.choice(known), self.chance.choice(known)) for _ in range(1500)]
        good = sum(map({"none", *self.keys[:5]}.isdisjoint, self.pairs))
        nodes = self.csv("N", "id,v", [key + ",0" for key in added])
        inputs = nodes, self.csv("E", "from,to", map(",".join, self.pairs))
        answers = set()
        for switches in ({"SLUICE_TEST_WITHOUT": "scattered-keys,deferred-keys"}, {}):
            strict = self.run_program("load", "G", *inputs, env=self.traced(**switches))
            self.assertNotEqual(strict.code, 0)
            self.done("load", "G", *inputs, "--on-error", "skip", "--dry-run", "--rejects", f"bad{len(answers)}.csv",
                      env=self.traced(**switches))
            self.assertEqual("scatter" in self.phases(), "SLUICE_TEST_WITHOUT" not in switches)
            answers.add((re.search("sluice: .*", strict.err)[0], self.read(f"bad{len(answers)}.csv")))
        self.assertEqual(len(answers), 1)
        self.done("load", "G", *inputs, "--on-error", "skip", env=self.traced())
        self.assertEqual(self.count("()-[:E]->()"), good)

    def test_scattered_keys_are_removed_and_may_be_lost_or_truncated(self):
        self.build(100, 0)
        edges = self.csv("E", "from,to", [f"{key},{key}" for key in self.keys] * 15 + [f"none,{self.keys[0]}"])
        words = "load", "G", edges, "--on-error", "skip", "--workers", "1"
        self.done(*words, "--dry-run", env=self.traced())
        tasks = [line.split()[2] for line in self.read("trace").splitlines() if line.split()[1] == "task"]
        last = tasks.index("ends")  # the number of the last task that scatters
        for damage in (os.remove, lambda path: os.truncate(path, 0), lambda path: os.truncate(path, 4100),
                       lambda path: pathlib.Path(path).write_bytes(bytes(8192))):
            process = self.start(*words, env=self.traced(SLUICE_FAILPOINT=f"load.after_task_result=stop@{last}"))
            worker = self.stopped_worker(process)
            files = self.temporary("scatter-*")
            self.assertEqual(len(files), 6)
            for path in files:
                damage(path)
            os.kill(worker, signal.SIGCONT)
            self.assertEqual(self.finish(process).code, 0)

        process = self.start(*words, env=self.traced(
            SLUICE_FAILPOINT=f"load.after_task_result=kill@{last},load.after_key_check=stop@1"))
        worker = self.stopped_worker(process)
        self.assertEqual((self.phases().count("release"), self.temporary("scatter-*")), (1, []))
        os.kill(worker, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.count("()-[:E]->()"), 5 * 1500)
        self.clean()

    def test_the_workers_of_verify_divide_the_endpoints(self):
        self.build(2000, 6000, "--compress")
        counts = []
        for workers in "1", "8":
            switches = self.traced(SLUICE_TEST_BULK="1", SLUICE_TEST_TRACE_ZSTD="100000")
            self.done("verify", "G", "--workers", workers, env=switches)
            counts.append(self.read("trace").count(" unpack "))
        self.assertIn(" watch pool 8 ", self.read("trace"))
        self.assertGreater(counts[0], 10)
        self.assertEqual(counts[1], counts[0])


if __name__ == "__main__":
    main()
