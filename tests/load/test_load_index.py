#!/usr/bin/env python3
"""load --index: the load's one commit brings the adjacency of its edges, in every mode, under a bound and past deaths. `verify` compares
adjacency with the edges that it covers, and neighbours are compared with the input."""

import os
import random
import signal

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}, "T": {"key": "name", "properties": {"name": "string"}}},
          "edges": {"K": {"from": "P", "to": "P", "key": [], "properties": {"w": "int32?"}}, "L": {"from": "P", "to": "T"},
                    "M": {"from": "P", "to": "P"}}}
NODES = range(-20, 80)
CHUNKS = {"SLUICE_TEST_CHUNK": "4000"}


class LoadIndex(ProgramTest):
    def setUp(self):
        super().setUp()
        self.build = self.done("version", "--json").document["build"]
        self.pairs = random.Random(1).sample([(a, b) for a in NODES for b in NODES], 3000)
        self.write("p.csv", "id\n" + "".join("%d\n" % i for i in NODES))
        self.init(SCHEMA)
        self.load("P=p.csv")

    def edges(self, pairs, name="k.csv", w=0):
        self.write(name, "from,to,w\n" + "".join("%d,%d,%d\n" % (a, b, w) for a, b in pairs))
        return "K=" + name

    def expect(self, pairs, graph="G", edge="K"):
        for table in self.done("status", graph, "--json").document["branches"][0]["types"]:
            self.assertEqual(table["indexed"], table["fragments"] if table["kind"] == "edge" else 0, table)
        for direction, near in (("out", 0), ("in", 1)):
            found = self.done("neighbors", graph, "P", "7", "--edge", edge, "--direction", direction, "--json").lines
            self.assertEqual({row["key"] for row in found}, {pair[1 - near] for pair in pairs if pair[near] == 7} - {7})
        self.clean(graph)

    def index_files(self, graph="G"):
        return sum(len(names) for folder, _, names in os.walk(self.path(graph)) if folder.endswith("indexes"))

    def test_one_commit_leaves_nothing_for_index_to_do(self):
        self.write("t.csv", "name\nx\ny\n")
        self.write("l.csv", "from,to\n7,x\n8,y\n")
        words = ("load", "G", self.edges(self.pairs[:1000], "1.csv"), "L=l.csv", "T=t.csv", self.edges([], "2.csv"),
                 self.edges(self.pairs[1000:], "3.csv"), "--index", "--compress")
        self.done(*words, "--dry-run")
        self.assertEqual(self.index_files(), 0)
        self.done(*words, env=CHUNKS)
        self.done("index", "G")
        self.assertEqual([commit["kind"] for commit in self.done("log", "G", "--json").lines], ["load", "load", "init"])
        self.assertEqual(self.index_files(), 4)
        self.expect(self.pairs)

    def test_every_mode(self):
        bad = [(7, 1000 + i) for i in range(1000)]  # whole fragments of them, and parts of others
        self.refused(4, "load", "G", self.edges(self.pairs + bad), "--index")
        self.assertEqual(self.index_files(), 0)
        skip = ("--on-error", "skip", "--rejects", "rejects")
        for w, (given, words, standing) in enumerate((
                (self.pairs[:500] + bad + self.pairs[500:1000], skip, self.pairs[:1000]),
                (self.pairs[500:2000], ("--mode", "upsert"), self.pairs[:2000]),
                (bad + self.pairs[1500:], ("--mode", "upsert", *skip), self.pairs),
                (self.pairs[2000:], ("--mode", "overwrite"), self.pairs[2000:]))):
            self.done("load", "G", self.edges(given, w=w), "--index", *words, env=CHUNKS)
            self.expect(standing)

    def test_more_edges_than_can_be_sorted_within_the_bound(self):
        if self.build["sanitizers"]:
            self.skipTest("the sanitizers' own memory is far beyond any bound")
        self.write("m.csv", "from,to\n" + "".join("%d,%d\n" % pair for pair in self.pairs) * 500)
        self.done("load", "G", "M=m.csv", "--index", "--memory", "64M", "--workers", "2")
        self.assertGreater(self.index_files(), 2)
        self.expect(self.pairs, edge="M")

    def test_a_worker_that_dies_around_any_file_is_stood_in_for(self):
        if not self.build["failpoints"]:
            self.skipTest("a build without failpoints")
        for point, n in (("load.after_adjacency", 1), ("load.after_adjacency", 2), ("load.after_edits", 1)):
            for workers, mode in (("1", "insert"), ("2", "insert"), ("2", "upsert")):
                graph = "-".join((point, str(n), workers, mode))
                self.init(SCHEMA, graph)
                self.done("load", graph, "P=p.csv", self.edges(self.pairs), "--index", "--workers", workers, "--mode", mode,
                          env={"SLUICE_FAILPOINT": "%s=kill@%d" % (point, n), "SLUICE_TEST_SPILL": "700"})
                self.assertEqual(self.index_files(graph), 2)
                self.expect(self.pairs, graph)

    def test_a_plan_that_is_made_again_keeps_the_adjacency(self):
        if not self.build["failpoints"]:
            self.skipTest("a build without failpoints")
        process = self.start("load", "G", self.edges(self.pairs), "--index", "--workers", "1", "--on-error", "skip", "--rejects", "rejects",
                             env={"SLUICE_FAILPOINT": "load.after_edits=stop@1"})
        worker = self.stopped_worker(process)
        before = sorted(os.listdir(self.path("G/tables/66/indexes")))
        gone = next(b for a, b in self.pairs if a == 7 != b)
        self.write("rival.jsonl", '{"op":"delete","node":"P","key":%d}\n' % gone)
        self.assertEqual(self.finish(self.start("mutate", "G", "rival.jsonl")).code, 0)
        os.kill(worker, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual((len(before), before), (2, sorted(os.listdir(self.path("G/tables/66/indexes")))))
        self.expect([pair for pair in self.pairs if gone not in pair])


if __name__ == "__main__":
    main()
