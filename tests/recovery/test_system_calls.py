#!/usr/bin/env python3
"""The system calls of real writes, by strace: each flush and each close that can tell of lost bytes fails once and is answered
truthfully (R108), and who writes a file of a table flushes it on that descriptor before closing it (R110)."""

import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.program import TIMEOUT, ProgramTest, Result, main

ROWS = 3000  # more than a record takes: they are staged
CALL = re.compile(r"(\w+)\((\d+<[^>]*>)")


class SystemCalls(ProgramTest):
    def setUp(self):
        super().setUp()
        self.require_ptrace()
        if self.done("version", "--json").document["build"]["sanitizers"]:
            self.skipTest("the leak checker cannot work in a process that is traced")
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        self.write("m.jsonl", "".join('{"op":"insert","node":"P","key":%d}\n' % key for key in range(ROWS)))

    def traced(self, options, *words):
        """The command on a fresh copy of the graph, and the (call, descriptor with its path) of each of its processes."""
        for name in ("T", "traces"):
            shutil.rmtree(self.path(name), ignore_errors=True)
        shutil.copytree(self.path("G"), self.path("T"))
        self.done("recover", "T")  # the filesystem is probed here, not below
        os.mkdir(self.path("traces"))
        ran = subprocess.run(["strace", "-ff", "-y", "-o", "traces/of", "-e", "trace=pwrite64,pwritev,fsync,fdatasync,close", *options,
                              self.program, *words, "--json"], cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT)
        calls = [[found.groups() for found in map(CALL.match, self.read("traces/" + name).splitlines()) if found]
                 for name in os.listdir(self.path("traces"))]
        return Result(ran.returncode, ran.stdout, ran.stderr), calls

    def test_the_keys_of_the_base_are_merged_once_for_an_upsert_of_many_chunks_and_not_for_one(self):
        self.done("mutate", "G", "m.jsonl")
        inputs = ["P=" + self.write("p%d.csv" % part, "id\n" + "".join("%d\n" % key for key in range(part, ROWS + 5, 5))) for part in range(5)]
        for given, made, read in ((inputs[:1], 0, 0), (inputs, 1, 5)):
            result, processes = self.traced(("-e", "trace=pwrite64,mmap"), "load", "T", *given, "--mode", "upsert", "--workers", "2")
            self.assertEqual(result.code, 0, result.err)
            self.assertEqual(len(self.rows("P", "T")), ROWS + len(given))
            self.assertEqual(len({file for calls in processes for _, file in calls if "/keys-" in file}), made)
            traces = "".join(self.read("traces/" + name) for name in os.listdir(self.path("traces")))
            self.assertEqual(len(re.findall(r"^mmap\(.*/keys-", traces, re.M)), read)

    def test_a_flush_or_close_of_what_is_staged_that_fails_is_never_acknowledged(self):
        result, (calls,) = self.traced((), "mutate", "T", "m.jsonl")
        self.assertEqual(result.code, 0, result.err)
        written, counts, struck = set(), {}, set()
        for call, file in calls:
            counts[call] = counts.get(call, 0) + 1
            if call.startswith("pwrite"):
                written.add(file)
            elif "/T/tables/" in file and (call != "close" or file in written) or (call == "fdatasync" and ".seg" in file):
                result, _ = self.traced(("-e", "inject=%s:error=EIO:when=%d" % (call, counts[call])), "mutate", "T", "m.jsonl")
                self.assertNotEqual(result.code, 0, (call, file))
                self.assertIs(result.error["acknowledged"], False)
                self.done("recover", "T")
                self.assertEqual(self.done("count", "T", "--json").document["P"], ROWS if result.error["committed"] else 0)
                self.clean("T")
                struck.add(call)
            if call == "close":
                written.discard(file)
        self.assertEqual(struck, {"fsync", "fdatasync", "close"})

    def test_who_writes_a_file_of_a_table_flushes_it_before_closing(self):
        self.write("p.csv", "id\n" + "".join("%d\n" % key for key in range(ROWS)))
        result, processes = self.traced((), "load", "T", "P=p.csv", "--workers", "2")
        self.assertEqual(result.code, 0, result.err)
        flushed = 0
        for calls in processes:
            unflushed = set()
            for call, file in calls:
                if call.startswith("pwrite") and "/T/tables/" in file:
                    unflushed.add(file)
                elif file in unflushed:
                    self.assertEqual(call, "fdatasync", file)
                    unflushed.remove(file)
                    flushed += 1
            self.assertEqual(unflushed, set())
        self.assertGreaterEqual(flushed, 2)  # a fragment and its run


if __name__ == "__main__":
    main()
