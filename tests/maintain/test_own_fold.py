#!/usr/bin/env python3
"""Optimize and index fold their own edit while other commits overtake them. All history agrees with a model."""

import json
import os
import random
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.program import ProgramTest, main, seed_of_run

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "n": "int64"}},
        "T": {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {"K": {"from": "T", "to": "T", "key": ["id"], "properties": {"id": "int64", "n": "int64"}}},
}
ROUNDS = 40 if os.environ.get("SLUICE_LONG") else 4
Rows = dict[tuple[str, int], int]  # n, by type and id


class OwnFold(ProgramTest):
    leaks = False

    def setUp(self) -> None:
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        self.dice = random.Random(seed_of_run())
        self.model: Rows = {}
        self.last = 0
        self.init(SCHEMA)
        self.load("T=" + self.write("t.csv", "id\n0\n"))

    def call(self, *words: str) -> list[dict]:
        """Unlike `done`, it allows other processes to remain."""
        result = self.finish(self.start(*words, "--json"))
        self.assertEqual(result.code, 0, result.out + result.err)
        return result.lines

    def stored(self, graph: str = "G", *words: str) -> Rows:
        rows = [((name, row["id"]), row["n"]) for name in "PK" for row in self.call("scan", graph, name, *words)]
        self.assertEqual(len(rows), len(dict(rows)))
        return dict(rows)

    def head(self) -> str:
        return self.call("log", "G", "-n", "1")[0]["commit"]

    def add_fragments(self) -> None:
        keys = range(self.last + 1, self.last + 6)
        self.last += 5
        self.write("p.csv", "id,n\n" + "".join(f"{key},0\n" for key in keys))
        self.write("k.csv", "from,to,id,n\n" + "".join(f"0,0,{key},0\n" for key in keys))
        self.call("load", "G", "P=p.csv", "K=k.csv")
        self.model.update({(name, key): 0 for name in "PK" for key in keys})

    def change_a_row(self, model: Rows, *words: str) -> None:
        self.last += 1
        name, key = self.dice.choice(sorted(model))
        op = self.dice.choice(("insert", "update", "delete"))
        record: dict = {"op": op, **({"node": "P"} if name == "P" else {"edge": "K", "from": 0, "to": 0})}
        if op == "insert":
            key = self.last
            record["set"] = {"id": key, "n": self.last}
        else:
            record["key"] = key if name == "P" else {"id": key}
        if op == "update":
            record["set"] = {"n": self.last}
        model[name, key] = self.last
        if op == "delete":
            del model[name, key]
        self.call("mutate", "G", self.write("m.jsonl", json.dumps(record) + "\n"), *words)

    def change_rows(self, most: int) -> None:
        for _ in range(self.dice.randint(1, most)):
            self.change_a_row(self.model)

    def overtaken(self, verb: str, commits: int) -> str:
        """Returns the parent of its commit."""
        process = self.start(verb, "G", "--json", env={"SLUICE_FAILPOINT": "maintain.after_edits=stop@1"})
        stopped = self.stopped_worker(process)
        try:
            self.change_rows(commits)
            if self.dice.random() < 0.3:
                self.add_fragments()
                self.change_rows(2)
            parent = self.head()
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).document["commit"]["id"], self.head())
        return parent

    def one_round(self, verb: str, commits: int) -> None:
        self.add_fragments()
        self.add_fragments()
        self.change_rows(3)
        parent = self.overtaken(verb, commits)
        commit, then = self.head(), dict(self.model)
        self.assertEqual(self.stored("G", "--at", parent), then)
        self.assertEqual([line for line in self.call("changes", "G", "--since", parent) if "key" in line], [])
        self.assertEqual([line for line in self.call("diff", "G", parent, commit, "--keys") if "key" in line], [])

        self.call("branch", "create", "G", "side")
        self.change_rows(3)
        self.call("gc", "G", "--keep", "1")
        self.assertEqual((self.stored(), self.stored("G", "--branch", "side")), (self.model, then))
        self.last += 1
        record = {"op": "insert", "node": "P", "set": {"id": self.last, "n": 1}}
        self.call("mutate", "G", self.write("m.jsonl", json.dumps(record)), "--branch", "side")
        self.call("merge", "G", "side", "--delete-source")
        self.model["P", self.last] = 1
        self.assertEqual(self.stored(), self.model)
        if self.dice.random() < 0.5:
            self.call("revert", "G", "--to", commit)
            self.model = then
        self.call("gc", "G", "--keep", "1")
        self.call("backup", "G", "copy")
        self.assertEqual(self.stored("copy"), self.model)

    def test_overtaken_maintenance_keeps_every_row(self) -> None:
        for number in range(ROUNDS):
            self.one_round(("optimize", "index")[number % 2], 80 if number % 8 == 7 else 5)  # 80: another fold is first
        self.clean()
        self.clean("copy")


if __name__ == "__main__":
    main()
