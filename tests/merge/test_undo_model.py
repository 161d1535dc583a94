"""Random histories in which random commits are undone, against a three-way merge of dictionaries.

A state maps each node (k,) and each edge (from, to, k) to its properties. Branches fork at any commit and are merged
after further undos, so an undo that changed the ancestry would give another merge base than the model's.
"""

import collections
import os
import random

from support.program import ProgramTest, main, seed_of_run
from support.seeds import has_fixed_seed

import support.package  # noqa: F401
import sluice

CHOICES = ("fail", "fail", "ours", "theirs", "ours-value", "theirs-value")
DECLARED = {
    "nodes": {"P": {"key": "k", "properties": {"k": "int64", "a": "int64?", "b": "int64?", "c": "int64?"}}},
    "edges": {"R": {"from": "P", "to": "P", "properties": {"k": "int64", "a": "int64?", "b": "int64?", "c": "int64?"}}},
}


class Conflict(Exception):
    pass


def choose(choice, ours, theirs):
    if choice == "fail":
        raise Conflict
    return ours if choice.startswith("ours") else theirs


def merge_row(base, ours, theirs, choice, is_open):
    if theirs in (base, ours):
        return ours
    if ours == base:
        return theirs
    if ours is None or theirs is None or (base is None and not is_open):
        return choose(choice, ours, theirs)
    merged = {}
    for name in {*ours, *theirs}:
        old, one, two = ((row or {}).get(name) for row in (base, ours, theirs))
        if len({old, one, two}) == 3 and base is not None and not choice.endswith("-value"):
            return choose(choice, ours, theirs)
        merged[name] = one if two in (old, one) else two if one == old else choose(choice, one, two)
    return {name: value for name, value in merged.items() if value is not None}


def merge_states(base, ours, theirs, choice, is_open):
    rows = {key: merge_row(base.get(key), ours.get(key), theirs.get(key), choice, is_open) for key in {*ours, *theirs}}
    state = {key: row for key, row in rows.items() if row is not None}
    if any((end,) not in state for key in state for end in key[:-1]):
        raise Conflict
    return state


class History:
    def __init__(self, test, graph, rng, is_open):
        self.test, self.graph, self.rng, self.is_open = test, graph, rng, is_open
        self.lines = {"main": [(graph.log()[0].commit, {})]}  # the commits of each branch, with their states
        self.forks = {}
        self.optimized = set()  # commits
        self.keys = 0

    def read(self, branch):
        state = {}
        for key, labels, row in self.graph.query("MATCH (n) RETURN n.k, labels(n), properties(n)", branch=branch):
            state[key,] = {**row, **{":" + label: True for label in labels if label != "P"}}
        for *key, row in self.graph.query("MATCH (a)-[r]->(b) RETURN a.k, b.k, r.k, properties(r)", branch=branch):
            self.test.assertNotIn(tuple(key), state)
            state[tuple(key)] = row
        return state

    def record(self, branch, receipt, expected=None):
        state = self.read(branch)
        self.test.assertEqual(state, state if expected is None else expected)
        if receipt and receipt.commit:
            self.lines[branch].append((receipt.commit, state))
        self.test.assertEqual(state, self.lines[branch][-1][1])

    def write(self, branch):
        rng, state = self.rng, self.lines[branch][-1][1]
        self.keys += 1
        name = rng.choice("abc")
        values = [0, 1, 2, 3, *(["x", "y"] * self.is_open)]
        label = rng.choice(["", "", ":X", ":Y"]) * self.is_open
        key = rng.choice(sorted(state)) if state else None
        nodes = sorted(each[0] for each in state if len(each) == 1)
        kind = rng.choice(["node", "edge", "set", "set", "set all", "delete", "label"]) if len(nodes) > 1 else "node"
        match = "MATCH (n:P {k: $k}) " if key and len(key) == 1 else "MATCH ()-[n:R {k: $k}]->() "
        statement = {
            "node": f"CREATE (:P{label} {{k: $new, {name}: $v}})",
            "edge": f"MATCH (a:P {{k: $a}}), (b:P {{k: $b}}) CREATE (a)-[:R {{k: $new, {name}: $v}}]->(b)",
            "set": match + rng.choice([f"SET n.{name} = $v"] * 3 + [f"REMOVE n.{name}"]),
            "set all": f"MATCH (n:P) WHERE n.k % 2 = 0 SET n.{name} = $v",
            "delete": match + "DETACH DELETE n",
            "label": f"MATCH (n:P {{k: $a}}) {rng.choice(['SET', 'REMOVE'])} n{label}" if label else "RETURN 1",
        }[kind]
        ends = {end: rng.choice(nodes or [0]) for end in "ab"}
        parameters = {"k": key and key[-1], "new": self.keys, "v": rng.choice(values), **ends}
        self.record(branch, self.graph.query(statement, parameters, branch=branch).receipt)

    def merge_with(self, run, branch, base, theirs):
        """Whether `run`, which takes the choice, has succeeded. It must agree with the model."""
        choice = self.rng.choice(CHOICES)
        ours = self.lines[branch][-1][1]
        try:
            expected = merge_states(base, ours, theirs, choice, self.is_open)
        except Conflict:
            self.test.assertRaises(sluice.MergeConflict, run, choice)
            self.record(branch, None)
            return "conflict"
        self.record(branch, run(choice), expected)
        return "unchanged" if expected == ours else "changed"

    def undo(self, branch):
        line = self.lines[branch]
        if len(line) < 2:
            return None
        back = min(int(self.rng.expovariate(0.25)), len(line) - 2)
        relative = f"head~{back}"
        while line[-1 - back][0] in self.optimized:
            back += 1
        (_, parent), (commit, state) = line[-2 - back], line[-1 - back]
        place = self.rng.choice([commit, relative])
        return self.merge_with(
            lambda choice: self.graph.undo(place, branch=branch, on_conflict=choice), branch, state, parent
        )

    def fork(self, _):
        self.keys += 1
        name, line = f"b{self.keys}", self.lines["main"]
        self.lines[name] = line[: max(1, len(line) - self.rng.randrange(4))]
        commit, self.forks[name] = self.lines[name][-1]
        self.graph.create_branch(name, commit)

    def merge(self, branch):
        if branch == "main":
            return None
        theirs = self.lines.pop(branch)[-1][1]
        return self.merge_with(
            lambda choice: self.graph.merge(branch, on_conflict=choice).receipt, "main", self.forks[branch], theirs
        )

    def optimize(self, branch):
        self.graph.optimize(branch=branch, workers=1)
        (head,) = self.graph.log(branch, limit=1)
        if head.kind == "optimize":
            self.optimized.add(head.commit)
        self.record(branch, head if head.commit != self.lines[branch][-1][0] else None, self.lines[branch][-1][1])


class UndoModel(ProgramTest):
    def test_random_histories(self):
        seen = collections.Counter()
        for number in range(200 if os.environ.get("SLUICE_LONG") else 6):
            rng, is_open = random.Random(f"{seed_of_run()}/{number}"), number % 2 == 1
            schema = {"open": True} if is_open else DECLARED
            with self.subTest(number=number), sluice.Graph.create(self.path(f"g{number}"), schema) as graph:
                history = History(self, graph, rng, is_open)
                for step in rng.choices(("write", "undo", "fork", "merge", "optimize"), (20, 9, 2, 3, 1), k=80):
                    branch = rng.choice(["main", rng.choice(sorted(history.lines))])
                    seen[step, getattr(history, step)(branch)] += 1
                graph.verify()
        for case in (("undo", "changed"), ("undo", "unchanged"), ("undo", "conflict"), ("merge", "changed")):
            self.assertTrue(seen[case] > 2 or not has_fixed_seed(), seen)


if __name__ == "__main__":
    main()
