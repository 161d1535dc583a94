#!/usr/bin/env python3
"""A large load stages its edges without endpoint runs, and its checks read their adjacency instead.
It must accept and refuse exactly what a small load does."""

import glob
import os
import random
import signal
import subprocess

from support.program import ProgramTest, main, seed_of_run

EARLY = {"SLUICE_TEST_ADJACENCY_RUNS": "1", "SLUICE_TEST_CHUNK": "2000", "SLUICE_TEST_RANGE": "300"}


class EarlyAdjacency(ProgramTest):
    def setUp(self):
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        self.pairs = random.Random(seed_of_run()).sample([(a, b) for a in range(60) for b in range(60)], 900)

    def prepare(self, key_type):
        nodes = {"P": {"key": "id", "properties": {"id": key_type}}}
        edge = {"from": "P", "to": "P", "key": [], "cardinality": {"in": "0..60"}}
        self.init({"nodes": nodes, "edges": {"K": edge}}, key_type)
        self.write("p.csv", "id\n" + "".join(f"{i}\n" for i in range(130)))

    def edges(self, pairs):
        self.write("k.csv", "from,to\n" + "".join(f"{a},{b}\n" for a, b in pairs))
        return "K=k.csv"

    def stored(self, graph, *where):
        return sorted((int(row["from"]), int(row["to"])) for row in self.rows("K", graph, *where))

    def end_runs(self, graph):
        return glob.glob(os.path.join(glob.escape(self.path(graph)), "tables/*/keys/*.from.run"))

    def test_the_same_rows_are_refused_with_the_same_words(self):
        faults = {
            "an end": [(7, 999)],
            "a start": [(999, 7)],
            "a key": [self.pairs[0]],
            "a count": [(a, 7) for a in range(60, 130)],
            "a row": [("1,2", 3)],
        }
        for graph in ("int64", "string"):
            self.prepare(graph)
            for name, bad in faults.items():
                with self.subTest(graph=graph, fault=name):
                    words = "load", graph, "P=p.csv", self.edges(self.pairs[:700] + bad + self.pairs[700:])
                    plain = self.run_program(*words)
                    self.assertNotEqual(plain.code, 0)
                    for flags in (), ("--index",):
                        early = self.run_program(*words, *flags, env=EARLY)
                        self.assertEqual((early.code, early.err.split("\n")[0]), (plain.code, plain.err.split("\n")[0]))
            self.done("load", graph, "P=p.csv", self.edges(self.pairs), "--index", "--workers", "2", env=EARLY)
            self.assertEqual(self.stored(graph), sorted(self.pairs))
            self.clean(graph)

    def test_no_endpoint_run_is_written_and_a_second_plan_does_without(self):
        self.prepare("int64")
        self.load("P=p.csv", graph="int64")
        self.write("gone.jsonl", '{"op":"delete","node":"P","key":129}\n')
        stop = {**EARLY, "SLUICE_FAILPOINT": "load.after_edits=stop@1"}
        edges = self.edges([*self.pairs, (129, 1)])
        process = self.start("load", "int64", edges, "--index", "--workers", "1", env=stop)
        worker = self.stopped_worker(process)
        self.assertEqual(self.end_runs("int64"), [])
        self.assertEqual(self.finish(self.start("mutate", "int64", "gone.jsonl")).code, 0)
        os.kill(worker, signal.SIGCONT)
        self.assertIn("k.csv:902", self.finish(process).err)
        self.load(self.edges(self.pairs), graph="int64")
        self.assertNotEqual(self.end_runs("int64"), [])

    def test_the_fragments_of_one_adjacency_file_share_its_mapping(self):
        """Each mapping verifies the blocks that it reads for itself."""
        self.require_ptrace()
        mappings = {}
        for graph, chunk in ("int64", "1000000"), ("int32", "500"):
            self.prepare(graph)
            self.done("load", graph, "P=p.csv", self.edges(self.pairs), "--index",
                      env={**EARLY, "SLUICE_TEST_CHUNK": chunk})
            self.assertEqual(self.end_runs(graph), [])
            self.write("gone.jsonl", '{"op":"delete","node":"P","key":7,"detach":true}\n')
            command = ["strace", "-f", "-y", "-e", "trace=mmap", "-o", "trace",
                       self.program, "mutate", graph, "gone.jsonl"]
            subprocess.run(command, cwd=self.folder, env={**self.environment, **self.no_leaks}, check=True,
                           capture_output=True)
            mappings[graph] = self.read("trace").count(".out>")
            self.assertEqual(self.stored(graph), sorted(pair for pair in self.pairs if 7 not in pair))
        self.assertGreater(len(glob.glob(os.path.join(glob.escape(self.path("int32")), "tables/*/fragments/*"))), 5)
        self.assertGreater(mappings["int64"], 0)
        self.assertEqual(mappings["int32"], mappings["int64"])

    def test_an_overwrite_survives_the_death_of_any_worker(self):
        self.prepare("int64")
        self.load("P=p.csv", graph="int64")
        for number, point in enumerate(("after_adjacency", "before_key_check", "after_key_check", "after_edits")):
            with self.subTest(point=point):
                pairs = self.pairs[number * 50 :]
                dying = {**EARLY, "SLUICE_FAILPOINT": f"load.{point}=kill"}
                words = self.edges(pairs), "--mode", "overwrite", "--index", "--workers", "2"
                self.done("load", "int64", *words, env=dying)
                self.assertEqual(self.stored("int64", "--where", "to=7"), sorted(p for p in pairs if p[1] == 7))
                self.assertEqual(self.stored("int64"), sorted(pairs))
        self.done("gc", "int64")
        self.clean("int64")


if __name__ == "__main__":
    main()
