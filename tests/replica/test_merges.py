#!/usr/bin/env python3
"""Each random history of merges runs on the branches of one graph and on clones, and the rows are equal.

A pull is a merge of main. A push is that, a merge into main, and one back. Each is first tried with the default
options. The clones must refuse whatever the branches refuse. They may refuse more only as a graph does whose gc has
removed a merged branch, by doubting a sum or a replacement. That needs an undo or an expiry, as in odd seeds.
"""

import json
import os
import random
import re
from typing import Any

from replica.replicas import ReplicaTest
from support.program import main, seed_of_run

HISTORIES, STEPS = (40, 60) if os.environ.get("SLUICE_LONG") else (4, 30)
SIDES = ("main", "a", "b")
SCHEMA = {
    "open": True,
    "merge_rules": {"n": "sum"},
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string", "n": "int64", "x0": "int64?"}}},
    "edges": {name: {"from": "P", "to": "P", "properties": {"w": "int64"}} for name in ("K", "Synced")},
}
LENIENT = ("--on-conflict", "theirs-value", "--allow", "sum-doubtful", "--allow", "replacement-doubtful", "--no-strict")
ROWS = (
    "MATCH (n) RETURN labels(n) AS labels, properties(n) AS own, null AS source, null AS target UNION ALL "
    "MATCH (a)-[e]->(b) "
    "RETURN [type(e)] AS labels, properties(e) AS own, a.id AS source, coalesce(b.id, b.name) AS target"
)
FAULTS = ("CORRUPT", "INTERNAL", "IO", "KEY_CONFLICT")


class Stuck(Exception):
    """Neither world can merge."""


class History:
    """The graph G has the branches. The graph `main` is the origin of the clones `a` and `b`."""

    def __init__(self, test: ReplicaTest, seed: int, is_plain: bool) -> None:
        self.test, self.dice, self.is_plain = test, random.Random(seed), is_plain
        self.serial = 100
        self.renamer = self.dice.choice(SIDES)
        self.undoable: dict[str, list[str]] = {}  # the side's last statement that has committed, in each world
        self.merges = 0

    def number(self) -> int:
        self.serial += 1
        return self.serial

    def run(self, *words: str) -> Any:
        result = self.test.run_program(*words, "--json")
        print(result.code, *words, result.out[:600] if result.code else "")
        self.test.assertTrue(result.code == 0 or result.error["code"] not in FAULTS, (words, result.err))
        return result

    def write(self, side: str, command: tuple[str, ...], *words: str) -> list[Any]:
        results = [self.run(*command, "G", *words, "--branch", side), self.run(*command, side, *words)]
        self.test.assertEqual(results[0].code, results[1].code, [each.err for each in results])
        return results

    def query(self, side: str, text: str) -> None:
        commits = [re.findall(r'"commit":\{"id":"([^"]+)"', each.out) for each in self.write(side, ("query",), text)]
        self.test.assertEqual(len(commits[0]), len(commits[1]))
        if commits[0]:
            self.undoable[side] = [commits[0][0], commits[1][0]]

    def write_increment(self, side: str) -> None:
        self.query(
            side, f"MATCH (p:P) WHERE p.id < {self.dice.randint(1, 4)} SET p.n = p.n + {self.dice.randint(1, 2)}"
        )

    def write_name(self, side: str) -> None:
        self.query(side, f"MATCH (p:P {{id: {self.dice.randrange(12)}}}) SET p.name = 'v{self.number()}'")

    def write_twin(self, side: str) -> None:
        tag = f"MERGE (t:Tag {{name: 't{self.dice.randrange(3)}'}})"
        self.query(side, f"MATCH (p:P {{id: {self.dice.randrange(3)}}}) {tag} MERGE (p)-[:HAS]->(t)")

    def write_edge(self, side: str) -> None:
        self.query(side, f"MATCH (p:P {{id: {self.dice.randrange(8)}}}) CREATE (p)-[:K {{w: {self.number()}}}]->(p)")

    def write_deletion(self, side: str) -> None:
        self.query(side, f"MATCH ()-[e:K]->() WHERE e.w % 3 = {self.dice.randrange(3)} DELETE e")

    def write_load(self, side: str) -> None:
        rows = "".join(f"{self.dice.randrange(8)},0,{self.number()}\n" for _ in range(self.dice.choice((2, 300))))
        self.write(side, ("load",), "K=" + self.test.write("k.csv", "from,to,w\n" + rows))

    def write_sync(self, side: str) -> None:
        rows = "".join(f"{key},{key + 1},{key}\n" for key in range(self.dice.randint(2, 4)))
        self.write(
            side, ("load",), "Synced=" + self.test.write("s.csv", "from,to,w\n" + rows), "--mode", "sync", "--no-strict"
        )

    def write_rename(self, _side: str) -> None:
        side = self.renamer  # no option settles two new names of one property
        schema = self.test.done("schema", "show", side).document
        properties = schema["nodes"]["P"]["properties"]
        old = next(name for name in properties if name.startswith("x"))
        del properties[old]
        properties[f"x{self.number()}"] = {"type": "int64?", "renamed_from": old}
        self.write(side, ("schema", "apply"), self.test.write("next.json", schema))

    def write_optimize(self, side: str) -> None:
        self.write(side, ("optimize",), *self.dice.choice(((), ("--purge",))))

    def write_undo(self, side: str) -> None:
        if side in self.undoable and not self.is_plain:
            ours, theirs = self.undoable.pop(side)
            if (
                self.run("undo", side, theirs, "--dry-run").code
                == self.run("undo", "G", ours, "--branch", side, "--dry-run").code
                == 0
            ):
                self.test.done("undo", "G", ours, "--branch", side)
                self.test.done("undo", side, theirs)

    def write_gc(self, side: str) -> None:
        words = () if self.is_plain else ("--keep", "1", *self.dice.choice(((), ("--drop-metadata",))))
        self.test.assertEqual(self.run("gc", side, *words).code, 0)

    def pull(self, side: str) -> None:
        merge = ("merge", "G", "main", "--into", side)
        branches, clones = self.run(*merge, "--dry-run"), self.run("pull", side, "--dry-run")
        self.test.assertTrue(clones.code != 0 or branches.code == 0, branches.out)
        if clones.code != 0 and branches.code == 0:
            self.test.assertFalse(self.is_plain, clones.out)
            texts = [each["text"] for each in clones.lines[0]["conflicts"]]
            self.test.assertTrue(all("sum" in text or "perhaps replaced" in text for text in texts), clones.out)
        options = LENIENT if clones.code != 0 else ()
        codes = self.run(*merge, *options).code, self.run("pull", side, *options).code
        self.test.assertEqual(codes[0], codes[1])
        if codes[0] != 0:
            raise Stuck
        self.merges += 1

    def push(self, side: str) -> None:
        self.pull(side)
        self.test.done("merge", "G", side, "--no-strict")
        self.test.done("merge", "G", "main", "--into", side, "--no-strict")
        self.test.assertEqual(self.run("push", side, "--no-strict").code, 0)
        link = self.test.done("remote", side, "--json").document
        self.test.assertEqual((link["ahead"], link["behind"]), (0, 0))
        self.compare("main")

    def compare(self, side: str) -> None:
        found = [
            sorted(json.dumps(row, sort_keys=True) for row in self.test.done("query", *graph, ROWS, "--json").lines)
            for graph in (("G", "--branch", side), (side,))
        ]
        self.test.assertEqual(found[0], found[1], side)

    def step(self) -> None:
        writes = [getattr(self, name) for name in dir(self) if name.startswith("write_")] + [self.write_increment] * 3
        if self.dice.random() < 0.65:
            self.dice.choice(writes)(self.dice.choice(SIDES))
        else:
            side = self.dice.choice(SIDES[1:])
            self.dice.choice((self.pull, self.push))(side)
            self.compare(side)


class Merges(ReplicaTest):
    leaks = False

    def run_history(self, seed: int) -> int:
        people = "P=" + self.write("p.csv", "id,name,n,x0\n" + "".join(f"{key},p{key},0,{key}\n" for key in range(12)))
        for graph in "G", "main":
            self.init(SCHEMA, graph)
            self.done("load", graph, people)
        for side in SIDES[1:]:
            self.done("branch", "create", "G", side)
            self.done("clone", "main", side)
        history = History(self, seed, is_plain=seed % 2 == 0)
        try:
            for _ in range(STEPS):
                history.step()
            for side in SIDES[1:]:
                history.push(side)
        except Stuck:
            print("both worlds have a conflict that no option settles")
        for side in SIDES:
            history.compare(side)
            self.clean(side)
        self.assertEqual(self.branches("main"), ["main"])
        return history.merges

    def test_clones_merge_as_branches_do(self) -> None:
        merges = 0
        for seed in range(seed_of_run(), seed_of_run() + HISTORIES):
            with self.subTest(seed=seed):
                merges += self.run_history(seed)
            self.doCleanups()
            self.setUp()
        self.assertGreater(merges, 2 * HISTORIES)


if __name__ == "__main__":
    main()
