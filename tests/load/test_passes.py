#!/usr/bin/env python3
"""How often a load reads the keys that it compares: counts of decompressed buffers and of temporary files."""

import collections
import glob
import os
import random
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
        self.assertLessEqual(max(unpacked.values()), 2)  # node keys are checked and then joined

    def test_workers_share_the_copies_of_a_large_delete(self):
        self.build(4000, 12_000, "--compress")
        gone = set(self.keys[::2])
        unpacked, copies = self.observe(self.csv("N", "id", gone), *DELETE, "--workers", "4",
                                        env={"SLUICE_TEST_RANGE": "250"})
        self.assertEqual((copies, set(unpacked.values())), (2, {1}))
        self.assertEqual(self.count("()-[:E]->()"), sum(map(gone.isdisjoint, self.pairs)))


if __name__ == "__main__":
    main()
