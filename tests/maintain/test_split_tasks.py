#!/usr/bin/env python3
"""Idle workers split adjacency files and the runs of optimize, and write the same bytes, also if they die."""

import collections
import json
import os
import random
import re
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.program import ProgramTest, main, seed_of_run

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "mail": "string?"}, "unique": [["mail"]]},
        "T": {"key": "name", "properties": {"name": "string"}},
    },
    "edges": {"K": {"from": "P", "to": "T", "properties": {"n": "int64"}, "key": ["n"]}},
}
NODES, EDGES = 300, 1500
SMALL_IS_LARGE = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_ADJACENCY_RUNS": "1"}


class Split(ProgramTest):
    leaks = False

    def setUp(self):
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        dice = random.Random(seed_of_run())
        self.init(SCHEMA, "base")
        self.write("t.csv", "name\n" + "".join(f"tag{i}\n" for i in range(3)))  # so that some pieces are empty
        self.load("T=t.csv", graph="base")
        for part in range(2):
            keys = range(part * NODES, (part + 1) * NODES)
            self.write("p.csv", "id,mail\n" + "".join(f"{key},{key if key % 3 else ''}\n" for key in keys))
            ends = [(dice.choice((0, dice.choice(keys))), dice.randrange(3)) for _ in range(EDGES)]
            rows = "".join(f"{start},tag{end},{part * EDGES + n}\n" for n, (start, end) in enumerate(ends))
            self.write("k.csv", "from,to,n\n" + rows)
            self.load("P=p.csv", "K=k.csv", graph="base")
        records = [{"op": "delete", "node": "P", "key": key, "detach": True} for key in range(1, 2 * NODES, 7)]
        records += [{"op": "update", "node": "P", "key": key, "set": {"mail": f"m{key}"}} for key in (2, 500, 3)]
        self.done("mutate", "base", self.write("m.jsonl", "".join(json.dumps(record) + "\n" for record in records)))
        self.write("more.csv", "from,to,n\n" + "".join(f"{n % 2 * 2},tag{n % 3},{-1 - n}\n" for n in range(EDGES)))

    def files(self, graph):
        return {
            os.path.join(os.path.relpath(at, self.path(graph)), name)
            for at, _, names in os.walk(self.path(graph + "/tables"))
            for name in names
            if name.endswith((".arrow", ".keys", ".run", ".out", ".in"))
        }

    def content_of(self, name):
        """Without the names of other files: the footer of an adjacency file, and a fragment's key directory."""
        with open(self.path("G/" + name), "rb") as file:
            data = re.sub(rb"[0-9a-f-]+\.keys", b"", file.read())
        if name.endswith((".out", ".in")):
            data = data[: -int.from_bytes(data[-16:-8], "little")]
        return os.path.dirname(name), name.rsplit(".", 1)[1], data

    def copy(self):
        shutil.rmtree(self.path("G"), ignore_errors=True)
        shutil.copytree(self.path("base"), self.path("G"))
        self.write("trace", "")

    def written(self):
        """The new files that the graph needs."""
        self.done("gc", "G")
        self.assertEqual(os.listdir(self.path("G/attempts")), [])
        self.clean()
        return sorted(map(self.content_of, self.files("G") - self.files("base")))

    def job(self, workers, verb, *words, **env):
        """The files that it writes, and the tasks of each phase."""
        self.copy()
        env = {**SMALL_IS_LARGE, "SLUICE_TASK_TRACE": self.path("trace"), **env}
        self.done(verb, "G", *words, "--workers", str(workers), env=env)
        lines = [line.split() for line in self.read("trace").splitlines()]
        tasks = collections.Counter(line[2] for line in lines if line[1] == "task")
        return self.written(), {name: count for name, count in tasks.items() if name in ("item", "piece", "index")}

    def check(self, words, alone, split, failpoints=(), **env):
        files, tasks = self.job(1, *words, **env)
        self.assertEqual(tasks, alone)
        self.assertGreater(len(files), 1)
        self.assertEqual(self.job(10, *words, **env), (files, split))
        for failpoint in failpoints:
            self.assertEqual(self.job(6, *words, SLUICE_FAILPOINT=failpoint, **env)[0], files, failpoint)

    def test_index(self):
        self.check(["index"], {"index": 2}, {"piece": 10, "index": 2}, ["maintain.after_task_result=kill@3"])

    def test_load(self):
        """The kill comes after a task has removed its pieces, and before its result."""
        words = ["load", "K=more.csv", "--index"]
        self.check(words, {"index": 2}, {"piece": 10, "index": 2}, ["load.after_adjacency=kill@1"])

    def test_optimize(self):
        kills = [f"load.after_fragment_sync=kill@{n}" for n in (2, 5)]
        self.check(["optimize"], {"item": 2}, {"item": 7}, kills, SLUICE_TEST_ADJACENCY_RUNS="0")

    def test_load_without_far_endpoints(self):
        self.check(["load", "K=more.csv"], {"index": 2}, {"piece": 10, "index": 2}, ["load.after_adjacency=kill@1"])

    def test_optimize_without_far_endpoints(self):
        self.check(["optimize"], {"item": 2, "index": 2}, {"piece": 4 + 5, "index": 2})

    def test_optimize_with_adjacency(self):
        self.done("index", "base", env=SMALL_IS_LARGE)
        kills = ["maintain.after_task_result=kill@1", "load.after_fragment_sync=kill@2"]
        self.check(["optimize"], {"item": 2, "index": 2}, {"piece": 4 + 5, "index": 2}, kills)  # five are items

    def test_a_forked_phase_has_more_than_16_workers(self):
        self.copy()
        self.done("verify", "G", "--workers", "20", env={**SMALL_IS_LARGE, "SLUICE_TASK_TRACE": self.path("trace")})
        self.assertIn(" watch pool 20 ", self.read("trace"))

    def test_a_trace_that_cannot_be_written_is_refused(self):
        self.copy()
        refused = self.refused(2, "index", "G", env={"SLUICE_TASK_TRACE": self.path("no/such/file")})
        self.assertIn("SLUICE_TASK_TRACE", refused.err)
        self.assertEqual(self.files("G"), self.files("base"))


if __name__ == "__main__":
    main()
