"""The merge rule `sum` counts each increment once, in seeded histories with repeated and criss-cross merges.

The model of a branch is the set of increments in its history, so it knows nothing of merge bases. A merge may conflict
only where its base is unknown: after gc, or if both sides have miscounted a counter in merges with another rule.
It must conflict if those merges could both have discarded an increment that the sides share.
SLUICE_TEST_SEEDS=FIRST:END runs other histories.
"""

import collections
import os
import random
import re
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

DECLARED = {
    "nodes": {"E": {"key": "k", "properties": {"k": "int64", "n": "int32?", "note": "int64?"}}},
    "edges": {"R": {"from": "E", "to": "E", "key": [], "properties": {"n": "float64?", "note": "int64?"}}},
}
COUNT = "SET x.n = coalesce(x.n, 0) + $delta"
READ = "MATCH (x:E) RETURN [x.k], x.n UNION ALL MATCH (a)-[x:R]->(b) RETURN [a.k, b.k] AS `[x.k]`, x.n"
UNKNOWN_BASE = re.compile("which is unknown|so do their common ancestors")
STEPS = 70


def add_up(increments):
    totals = collections.defaultdict(int)
    for _, element, delta in increments:
        totals[element] += delta
    return totals


class History:
    def __init__(self, graph, seed, seen):
        self.graph, self.rng, self.seen = graph, random.Random(seed), seen
        self.is_open = seed % 4 != 0
        self.collects, self.falls = seed % 3 == 1, seed % 5 < 2
        self.strays = seed % 3 == 2  # some merges have another rule
        self.corrections = {}  # the increments that stand for those, with the history that both parents had
        self.rules = {"n": "sum", "note": "max"}
        self.heads = {"main": frozenset()}  # of (step, element, delta)
        self.script = []
        if seed % 4 == 1:
            graph.query("CREATE CONSTRAINT FOR (e:E) REQUIRE e.k IS UNIQUE")
        if self.is_open or seed % 8 == 0:
            graph.set_merge_rules(self.rules)
            self.rules = None

    def count(self, step, branch):
        rng = self.rng
        element = tuple(rng.randrange(3) for _ in range(rng.choice((1, 1, 2))))
        delta = rng.choice((1, 1, 1, 2, -1, -1) if self.falls else (1, 1, 1, 2))
        if self.is_open and rng.random() < 0.1:
            delta /= 2  # a float among integers lies in `_extra`
        match = "MERGE (x:E {k: $k[0]})"
        if len(element) == 2:
            match = "MERGE (a:E {k: $k[0]}) MERGE (b:E {k: $k[1]}) MERGE (a)-[x:R]->(b)"
        more = rng.choice(("", "", f", x.note = {step}", ", x:Seen" if self.is_open and len(element) == 1 else ""))
        self.script.append(f"{branch}: {element} += {delta}{more}")
        self.graph.query(f"{match} {COUNT}{more}", {"k": list(element), "delta": delta}, branch=branch)
        self.heads[branch] |= {(step, element, delta)}

    def miscounted(self, source, target, shared=None):
        """The elements that both sides have miscounted; with `shared`, only in merges whose base lacked some."""
        ours, theirs = (
            {
                each[1]
                for each in self.heads[one] - self.heads[other]
                if each in self.corrections and not (shared is not None and shared <= self.corrections[each])
            }
            for one, other in ((target, source), (source, target))
        )
        return ours & theirs

    def merge_without_sum(self, source, target):
        rule = self.rng.choice(("ours", "theirs", "max"))
        self.script.append(f"merge {source} into {target} with {rule}")
        self.graph.merge(source, into=target, rules={**(self.rules or {}), "n": rule}, on_conflict="ours-value")
        shared = self.heads[target] & self.heads[source]
        self.heads[target] |= self.heads[source]
        expected = add_up(self.heads[target])
        for element, n in self.read(target):
            if n != expected[element]:
                correction = (f"merge {len(self.script)}", element, n - expected[element])
                self.corrections[correction] = shared
                self.heads[target] |= {correction}

    def merge(self, source, target):
        if self.strays and len(self.script) > 20 and self.rng.random() < 0.3:
            self.merge_without_sum(source, target)
        else:
            self.merge_with_sum(source, target)

    def merge_with_sum(self, source, target):
        self.script.append(f"merge {source} into {target}")
        try:
            self.seen["settled"] += self.graph.merge(source, into=target, rules=self.rules).settled
        except sluice.MergeConflict as error:
            texts = {conflict.text for conflict in error.conflicts}
            assert all(map(UNKNOWN_BASE.search, texts)), texts
            assert self.collects or len(error.conflicts) <= len(self.miscounted(source, target)), error.conflicts
            self.script.append("conflict")
            self.seen["conflicts"] += 1
            self.seen["conflicts without gc"] += "gc" not in self.script
            return
        shared = self.heads[target] & self.heads[source]
        for element in self.miscounted(source, target, shared):
            base, *sides = (add_up(each)[element] for each in (shared, self.heads[target], self.heads[source]))
            assert base in (0, *sides), f"{element} does not conflict"
        self.heads[target] |= self.heads[source]
        self.seen["merges"] += 1
        self.check(target)

    def read(self, branch):
        return sorted((tuple(key), n) for key, n in self.graph.query(READ, branch=branch) if n is not None)

    def check(self, branch):
        expected, found = add_up(self.heads[branch]), self.read(branch)
        assert found == sorted(expected.items()), f"{branch} has {found}, not {sorted(expected.items())}"

    def fork(self, name, parent):
        self.script.append(f"fork {name} from {parent}")
        self.graph.create_branch(name, parent)
        self.heads[name] = self.heads[parent]

    def delete(self, branch):
        self.script.append(f"delete {branch}")
        self.graph.delete_branch(branch)
        del self.heads[branch]

    def step(self, step):
        branch, other = self.rng.sample(sorted(self.heads), 2)
        choice = self.rng.random()
        if choice < 0.5:
            self.count(step, branch)
        elif choice < 0.68:
            self.merge(other, branch)
        elif choice < 0.82:  # each merges what the other had before
            self.fork(f"old{step}", branch)
            self.merge(other, branch)
            self.merge(f"old{step}", other)
            self.delete(f"old{step}")
        elif choice < 0.88 and len(self.heads) < 5:
            self.fork(f"b{step}", branch)
        elif choice < 0.91 and len(self.heads) > 3 and branch != "main":
            self.delete(branch)
        elif choice < 0.96 or not self.collects:
            self.script.append(f"optimize {branch}")
            self.graph.optimize(branch=branch)
        else:
            self.script.append("gc")
            self.graph.gc(keep=1, drop_metadata=self.rng.random() < 0.5)

    def run(self):
        self.fork("a", "main")
        self.fork("b", "main")
        for step in range(STEPS):
            self.step(step)


class SumModel(ProgramTest):
    def test_histories(self):
        seen = collections.Counter()
        seeds = os.environ.get("SLUICE_TEST_SEEDS", "0:60" if os.environ.get("SLUICE_LONG") else "0:5")
        for seed in range(*map(int, seeds.split(":"))):
            switches = ({}, {"SLUICE_TEST_BULK": "1"}, {"SLUICE_TEST_OWN_TYPES": "0"})[seed % 7 % 3]
            with self.subTest(seed=seed), mock.patch.dict(os.environ, switches):
                with sluice.Graph.create(self.path(f"g{seed}"), {"open": True} if seed % 4 else DECLARED) as graph:
                    history = History(graph, seed, seen)
                    try:
                        history.run()
                    except (AssertionError, sluice.SluiceError) as error:
                        self.fail("\n".join([*history.script, str(error)]))
                self.done("verify", self.path(f"g{seed}"))
        print(dict(seen))
        self.assertGreater(seen["settled"], 0)
        self.assertGreater(seen["merges"], 3 * seen["conflicts"])


if __name__ == "__main__":
    main()
