#!/usr/bin/env python3
"""Seeded random branch histories against a model that keeps every commit and its set of ancestors.

Few keys and values make changes collide and revert. SLUICE_HISTORY=N replays one history; SLUICE_LONG runs many.
"""

import collections
import itertools
import os
import random
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64?", "w": "int64?"}}}}
KEYS = range(5)
ANCESTORS_MAX = 32


class Clash:
    """A row or value that could not be merged."""

    def __eq__(self, other):
        return False


def same(a, b):
    return a[0] == b[0] and a[1] == b[1] if isinstance(a, tuple) and isinstance(b, tuple) else a == b


def three_way(base, ours, theirs):
    """Merges values, or rows: pairs of values, None if absent."""
    if same(ours, theirs) or same(base, theirs):
        return ours
    if same(base, ours):
        return theirs
    if isinstance(ours, tuple) and isinstance(theirs, tuple):
        return tuple(map(three_way, base if isinstance(base, tuple) else (Clash(), Clash()), ours, theirs))
    return Clash()


class Commit:
    def __init__(self, rows, serial, *parents):
        self.rows, self.parents, self.serial = list(rows), parents, serial
        self.generation = parents[0].generation + 1 if parents else 1
        self.ancestors = {self}.union(*(parent.ancestors for parent in parents))


def newest_common(one, two):
    common = one & two
    return sorted(common - {p for c in common for p in c.parents}, key=lambda c: (-c.generation, c.serial))


def virtual_base(bases):
    """Its rows, and the number of ancestors that went into it."""
    rows, ancestors, used = bases[0].rows, bases[0].ancestors, len(bases)
    for other in bases[1:]:
        older, more = virtual_base(newest_common(ancestors, other.ancestors))
        rows, ancestors, used = list(map(three_way, older, rows, other.rows)), ancestors | other.ancestors, used + more
    return rows, used


def read(graph, branch):
    with graph.snapshot(branch) as snapshot:
        rows = [snapshot.get("P", key) for key in KEYS]
        assert snapshot.count("P") == len(rows) - rows.count(None)
    return [row and (row["v"], row["w"]) for row in rows]


class History:
    def __init__(self, test, graph, seed, seen):
        self.test, self.graph, self.seen = test, graph, seen
        self.random = random.Random(seed)
        self.copy = test.path(f"copy-{seed}")
        self.counter = itertools.count(1)
        self.heads, self.serials = {"main": Commit([None for _ in KEYS], 0)}, {"main": 0}
        self.collected = False

    def pick(self, count):
        return self.random.sample(sorted(self.heads), count)

    def commit(self, branch, rows, *merged):
        self.heads[branch] = Commit(rows, self.serials[branch], self.heads[branch], *merged)

    def check(self, graph):
        found = {branch.name: read(graph, branch.name) for branch in graph.branches()}
        self.test.assertEqual(found, {name: head.rows for name, head in self.heads.items()})

    def write(self):
        (branch,), key = self.pick(1), self.random.choice(KEYS)
        rows = list(self.heads[branch].rows)
        if rows[key] and self.random.random() < 0.2:
            rows[key], change = None, {"op": "delete"}
        else:
            row, column = list(rows[key] or (None, None)), self.random.randrange(2)
            row[column] = self.random.choice([value for value in (None, 0, 1) if value != row[column]])
            rows[key], change = tuple(row), {"op": "upsert", "set": {"v": row[0], "w": row[1]}}
        self.graph.mutate([{**change, "node": "P", "key": key}], branch=branch)
        self.commit(branch, rows)

    def fork(self, start):
        name = next(name for name in "abcd" if name not in self.heads)  # names of deleted branches return
        self.graph.create_branch(name, start)
        self.heads[name], self.serials[name] = self.heads[start], next(self.counter)
        return name

    def merge(self, source, target, delete=False):
        ours, theirs = self.heads[target], self.heads[source]
        bases = newest_common(ours.ancestors, theirs.ancestors)
        base, used = virtual_base(bases)
        rows = list(map(three_way, base, ours.rows, theirs.rows))
        required = {key for key in KEYS if not same(rows[key], rows[key])}
        exact = len(bases) == 1 or (not self.collected and used <= ANCESTORS_MAX)
        disputed = {key for key in KEYS if not exact and len({commit.rows[key] for commit in bases}) > 1}
        conflicts, rule = [], self.random.choice(("ours", "theirs"))
        try:
            result = self.graph.merge(source, into=target, delete_source=delete)
        except sluice.MergeConflict as error:
            conflicts = error.conflicts
            self.test.assertEqual(read(self.graph, target), ours.rows)
            result = self.graph.merge(source, into=target, delete_source=delete, on_conflict=rule)
        reported = {conflict.key for conflict in conflicts}
        self.test.assertTrue(required <= reported <= required | disputed, (required, reported, disputed))
        for key in reported:
            rows[key] = (ours if rule == "ours" else theirs).rows[key]
        outcome = "up-to-date" if bases == [theirs] else "fast-forward" if bases == [ours] else "merged"
        self.test.assertEqual((result.outcome, read(self.graph, target)), (outcome, rows))
        self.seen.update([outcome, (len(bases) > 1, exact, bool(conflicts))])
        if outcome != "up-to-date":
            self.commit(target, rows, theirs)
        if delete:
            del self.heads[source]

    def merge_one_way(self):
        source, target = self.pick(2)
        self.merge(source, target, delete=source != "main" and self.random.random() < 0.15)

    def merge_mutually(self):
        one, two = self.pick(2)
        before = self.fork(one)
        self.merge(two, one)
        self.merge(before, two, delete=True)

    def fork_or_delete(self):
        (name,) = self.pick(1)
        if len(self.heads) < 4:
            self.fork(name)
        elif name != "main":
            self.graph.delete_branch(name)
            del self.heads[name]

    def gc(self):
        self.graph.gc(keep=self.random.randrange(3))
        self.collected = True
        self.check(self.graph)

    def backup(self):
        self.graph.backup(self.copy)
        with sluice.Graph.open(self.copy, write=False) as copy:
            self.check(copy)

    def run(self, steps, with_gc):
        actions = (self.write, self.merge_one_way, self.merge_mutually, self.fork_or_delete, self.backup, self.gc)
        for action in self.random.choices(actions, (22, 6, 7, 2, 2, 2 * with_gc), k=steps):
            if len(self.heads) < 2:
                self.fork("main")
            action()
        self.backup()


class Histories(ProgramTest):
    def test_merges_and_backups_agree_with_the_model(self):
        seen = collections.Counter()
        replay = os.environ.get("SLUICE_HISTORY")
        for seed in [int(replay)] if replay else range(100 if os.environ.get("SLUICE_LONG") else 2):
            with self.subTest(seed=seed), sluice.Graph.create(self.path(f"G-{seed}"), SCHEMA) as graph:
                with mock.patch.dict(os.environ, {"SLUICE_TEST_BULK": "1"} if seed % 4 in (1, 2) else {}):
                    History(self, graph, seed, seen).run(100, with_gc=seed % 2)
                self.clean(f"G-{seed}")
                self.clean(f"copy-{seed}")
        if not replay:  # three outcomes; one base, several, and several after gc, each with and without conflicts
            self.assertEqual(len(seen), 9, seen)


if __name__ == "__main__":
    main()
