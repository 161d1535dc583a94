#!/usr/bin/env python3
"""Seeded branch histories against a model that keeps every commit and its set of ancestors.

A history mixes writes of nodes and edges, schema changes, merges, reverts, optimize, index, gc and backups. Few keys
and values make changes collide. After each commit, scans, unique lookups and a replay of the change feed must give
the model's rows. SLUICE_HISTORY=N replays one history; SLUICE_LONG runs many.
"""

import collections
import itertools
import os
import random
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

Key = tuple[int, ...]  # one member: a node of P; two: an edge of E
Rows = dict[Key, Any]  # each a dict of properties
# ("default", property), which also declares it; ("max", property); ("unique", properties...); ("out",). They merge one
# by one. No property name is given twice, and only the edge property "e" belongs to E.
Rules = dict[tuple[str, ...], Any]

NODES = range(3)
VALUES = (None, 0, 1, 2)
ANCESTORS_MAX = 32
QUICK = (0, 5, 6)  # seeds that together reach each case which the test lists
ROW_CONFLICTS = {"divergent-insert", "divergent-update", "delete-update"}
ABSENT = object()


class Clash:
    """A row, value or rule that could not be merged. It equals nothing, not even itself."""

    def __eq__(self, other: object) -> bool:
        return False


def same(a: Any, b: Any) -> bool:
    return all(a[name] == b[name] for name in a) if isinstance(a, dict) and isinstance(b, dict) else bool(a == b)


def three_way(base: Any, ours: Any, theirs: Any) -> Any:
    if same(ours, theirs) or same(base, theirs):
        return ours
    if same(base, ours):
        return theirs
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return {p: three_way(base[p] if isinstance(base, dict) else Clash(), ours[p], theirs[p]) for p in ours}
    return Clash()


def merge_items(*sides: dict[Any, Any]) -> dict[Any, Any]:
    merged = {key: three_way(*(side.get(key, ABSENT) for side in sides)) for side in sides for key in side}
    return {key: item for key, item in merged.items() if item is not ABSENT}


def declared(rules: Rules) -> list[str]:
    return sorted(rule[1] for rule in rules if rule[0] == "default")


def prune(rules: Rules) -> Rules:
    return {rule: value for rule, value in rules.items() if all(("default", p) in rules for p in rule[1:])}


def schema_file(rules: Rules) -> dict[str, Any]:
    defaults = {p: {} if rules["default", p] is None else {"default": rules["default", p]} for p in declared(rules)}
    node = {
        "key": "id",
        "properties": {"id": "int64", **{p: {"type": "int64?", **default} for p, default in defaults.items()}},
        "unique": sorted(rule[1:] for rule in rules if rule[0] == "unique"),
        "checks": {rule[1]: {"max": most} for rule, most in rules.items() if rule[0] == "max"},
    }
    limit = {"out": f"0..{rules.get(('out',), '*')}"}
    edge = {"from": "P", "to": "P", "key": [], "properties": {"e": "int64?"}, "cardinality": limit}
    return {"nodes": {"P": node}, "edges": {"E": edge}}


def violations(rules: Rules, rows: Rows) -> Iterator[str]:
    """The kinds of merge conflict that these rows amount to."""
    nodes = [row for key, row in rows.items() if len(key) == 1]
    edges = [key for key in rows if len(key) == 2]
    if any((end,) not in rows for edge in edges for end in edge):
        yield "orphan-edge"
    for (kind, *names), most in rules.items():
        tuples = [values for row in nodes if None not in (values := tuple(row[p] for p in names))]
        if kind == "unique" and len(set(tuples)) < len(tuples):
            yield "unique"
        if kind == "max" and any(value > most for (value,) in tuples):
            yield "value"
        if kind == "out" and any(count > most for count in collections.Counter(start for start, _ in edges).values()):
            yield "cardinality"


def key_of(name: dict[str, Any]) -> Key:
    return (name["from"], name["to"]) if "from" in name else (name.get("key", name.get("id")),)


def values_of(row: dict[str, Any]) -> dict[str, Any]:
    return {p: value for p, value in row.items() if p not in ("id", "from", "to")}


def read(snapshot: Any) -> Rows:
    return {key_of(row): values_of(row) for table in "PE" for row in snapshot.to_arrow(table).to_pylist()}


def replay(rows: Rows, events: list[Any]) -> Rows:
    """What a consumer of the feed makes of its copy."""
    rows = dict(rows)
    for event in events:
        if event.change == "schema":
            properties = values_of(event.after["nodes"]["P"]["properties"])
            defaults = {p: kind.get("default") if isinstance(kind, dict) else None for p, kind in properties.items()}
            rows.update({k: {p: rows[k].get(p, v) for p, v in defaults.items()} for k in rows if len(k) == 1})
        elif event.change == "insert":
            rows[key_of(event.name)] = values_of(event.after)
        elif event.change == "update":
            row = rows[key_of(event.name)]
            assert {**row, **event.before} == row, event
            rows[key_of(event.name)] = {**row, **event.after}
        elif event.change == "delete":
            del rows[key_of(event.name)]
    return rows


class State(NamedTuple):
    rules: Rules
    rows: Rows


class Commit:
    def __init__(self, name: str, state: State, serial: int, *parents: Commit) -> None:
        self.name, self.state, self.serial, self.parents = name, state, serial, parents
        self.generation: int = parents[0].generation + 1 if parents else 1
        self.ancestors: set[Commit] = {self}.union(*(parent.ancestors for parent in parents))

    def dropped(self) -> set[str]:
        return {p for older in self.ancestors for p in declared(older.state.rules)} - set(declared(self.state.rules))


def newest_common(one: set[Commit], two: set[Commit]) -> list[Commit]:
    common = one & two
    return sorted(common - {p for c in common for p in c.parents}, key=lambda c: (-c.generation, c.serial))


class History:
    def __init__(self, test: ProgramTest, seed: int, seen: collections.Counter[str]) -> None:
        self.test, self.seen, self.random = test, seen, random.Random(seed)
        self.path, self.copy = test.path(f"G-{seed}"), test.path(f"copy-{seed}")
        self.counter, self.collected = itertools.count(1), False
        self.initials: dict[str, int | None] = {"v": None, "w": None}
        rules: Rules = {("default", "v"): None, ("default", "w"): None, ("unique", "v"): 1, ("out",): 1}
        self.graph = sluice.Graph.create(self.path, schema_file(rules))
        self.heads, self.serials = {"main": Commit(self.graph.log()[0].commit, State(rules, {}), 0)}, {"main": 0}
        self.graph.mutate([{"op": "insert", "node": "P", "key": key} for key in NODES])
        self.advance("main", State(rules, {(key,): dict(self.initials) for key in NODES}))

    def pick(self, count: int) -> list[str]:
        return self.random.sample(sorted(self.heads), count)

    def cast(self, state: State, rules: Rules) -> Rows:
        """The rows under another schema."""
        initials = {p: self.initials[p] for p in declared(rules)}
        nodes = {k: {p: row.get(p, v) for p, v in initials.items()} for k, row in state.rows.items() if len(k) == 1}
        return {**state.rows, **nodes}

    # ---- checks ----

    def check(self, graph: Any, branch: str) -> None:
        rules, rows = self.heads[branch].state
        with graph.snapshot(branch) as snapshot:
            self.test.assertEqual((snapshot.commit, read(snapshot)), (self.heads[branch].name, rows))
            for rule, (key, row) in itertools.product((rule for rule in rules if rule[0] == "unique"), rows.items()):
                if all(row.get(p) is not None for p in rule[1:]):
                    found = snapshot.to_arrow("P", where=" and ".join(f"{p} = {row[p]}" for p in rule[1:]))
                    self.test.assertEqual(found["id"].to_pylist(), list(key))

    def check_all(self, graph: Any) -> None:
        self.test.assertEqual(sorted(branch.name for branch in graph.branches()), sorted(self.heads))
        for branch in self.heads:
            self.check(graph, branch)

    def advance(self, branch: str, state: State, *merged: Commit) -> None:
        """The branch now has this state, by a new commit or because nothing changed."""
        before, name = self.heads[branch], self.graph.log(branch, limit=1)[0].commit
        if name == before.name:
            self.test.assertEqual((state, merged), (before.state, ()))
            return
        self.heads[branch] = Commit(name, state, self.serials[branch], before, *merged)
        self.check(self.graph, branch)
        with self.graph.changes(before.name, branch=branch) as feed:
            self.test.assertEqual(replay(before.state.rows, list(feed.read())), state.rows)

    def attempt(self, branch: str, state: State, send: Callable[[], object]) -> None:
        if any(violations(*state)):
            with self.test.assertRaises(sluice.SluiceError) as refusal:
                send()
            self.test.assertRegex(refusal.exception.code, "^CONSTRAINT_")
            state = self.heads[branch].state
        else:
            send()
        self.advance(branch, state)

    # ---- writes ----

    def write(self, branch: str) -> None:
        chance = self.random
        rules, rows = self.heads[branch].state
        key = tuple(chance.choices(NODES, k=chance.choice((1, 2))))
        record: dict[str, Any] = {"edge": "E", "from": key[0], "to": key[-1]}
        defaults = {"e": None}
        if len(key) == 1:
            record, defaults = {"node": "P", "key": key[0]}, {p: rules["default", p] for p in declared(rules)}
        if key in rows and chance.random() < 0.15:
            record.update(op="delete", **({"detach": True} if len(key) == 1 else {}))
            rows = {k: row for k, row in rows.items() if k != key and (len(key) == 2 or key[0] not in k)}
        else:
            record.update(op="upsert", set={chance.choice(sorted(defaults)): chance.choice(VALUES)})
            rows = {**rows, key: {**rows.get(key, defaults), **record["set"]}}
        self.attempt(branch, State(rules, rows), lambda: self.graph.mutate([record], branch=branch))

    def change_schema(self, branch: str) -> None:
        chance = self.random
        state = self.heads[branch].state
        rules, names = dict(state.rules), declared(state.rules)
        name = chance.choice(names)
        kind = chance.choice(("add", "drop", "drop", "default", "unique", "max", "max", "out"))
        rule: tuple[str, ...] = (kind, name)
        if kind == "add":
            name = f"p{next(self.counter)}"
            rules["default", name] = self.initials[name] = chance.choice((None, 1, 1))
        elif kind == "drop":
            rules = prune({k: v for k, v in rules.items() if k != ("default", name) or len(names) == 1})
        elif kind == "default":
            rules[rule] = chance.choice((None, 0, 1))
        else:
            rule = {"unique": (kind, *sorted({name, chance.choice(names)})), "out": (kind,)}.get(kind, rule)
            if rules.pop(rule, None) is None:
                rules[rule] = 1
        file = schema_file(rules)
        self.attempt(
            branch,
            State(rules, self.cast(state, rules)),
            lambda: self.graph.apply_schema(file, allow_data_loss=True, allow="rule-dropped", branch=branch),
        )

    def revert(self, branch: str) -> None:
        target = self.heads[branch]
        for _ in range(self.random.randint(1, 4)):
            target = target.parents[0] if target.parents else target
        try:
            self.graph.revert(target.name, branch=branch)
        except sluice.SluiceError as error:
            self.test.assertTrue(self.collected and error.code == "NOT_FOUND", error)
            return
        self.seen["restored"] += bool(self.heads[branch].dropped() & set(declared(target.state.rules)))
        self.advance(branch, target.state)

    # ---- merges ----

    def virtual_base(self, bases: list[Commit], rules: Rules) -> tuple[Rows, int]:
        """Its rows, and the number of ancestors that went into it."""
        rows, ancestors, used = self.cast(bases[0].state, rules), bases[0].ancestors, len(bases)
        for other in bases[1:]:
            older, more = self.virtual_base(newest_common(ancestors, other.ancestors), rules)
            rows = merge_items(older, rows, self.cast(other.state, rules))
            ancestors, used = ancestors | other.ancestors, used + more
        return rows, used

    def conflicts(self, source: str, target: str, rule: str = "fail") -> list[Any]:
        try:
            self.test.assertEqual(self.graph.merge(source, into=target, on_conflict=rule).outcome, "merged")
        except sluice.MergeConflict as error:
            self.check(self.graph, target)
            self.seen.update({conflict.kind for conflict in error.conflicts})
            return list(error.conflicts)
        return []

    def merge_rows(self, source: str, target: str, bases: list[Commit], rules: Rules) -> None:
        sides = {"ours": self.heads[target], "theirs": self.heads[source]}
        cast = {name: self.cast(side.state, rules) for name, side in sides.items()}
        base, used = self.virtual_base(bases, rules)
        rows = merge_items(base, cast["ours"], cast["theirs"])
        required = {key for key, row in rows.items() if not same(row, row)}
        exact = len(bases) == 1 or (not self.collected and used <= ANCESTORS_MAX)
        versions = [self.cast(commit.state, rules) for commit in bases if not exact]
        disputed = {key for one in versions for key in one if any(one[key] != two.get(key) for two in versions)}
        conflicts = self.conflicts(source, target)
        if any(conflict.kind == "schema" for conflict in conflicts):  # writes to a dropped property are not modelled
            self.test.assertTrue(any(set(declared(s.state.rules)) - set(declared(rules)) for s in sides.values()))
            return
        keys = [conflict.key for conflict in conflicts if conflict.kind in ROW_CONFLICTS]
        reported = {tuple(key) if isinstance(key, list) else (key,) for key in keys}
        self.test.assertTrue(required <= reported <= required | disputed, (required, conflicts, disputed))
        if reported:
            rule = self.random.choice(sorted(sides))
            conflicts = self.conflicts(source, target, rule)
            rows = {k: v for k, v in rows.items() if k not in reported} | {
                k: cast[rule][k] for k in reported if k in cast[rule]
            }
        expected = set(violations(rules, rows))
        self.test.assertEqual(bool(conflicts), bool(expected), (conflicts, expected))
        self.test.assertLessEqual({conflict.kind for conflict in conflicts}, expected)
        self.seen["one base" if len(bases) == 1 else "several bases" if exact else "expired bases"] += 1
        if not conflicts:
            self.advance(target, State(rules, rows), sides["theirs"])

    def merge(self, source: str, target: str) -> None:
        ours, theirs = self.heads[target], self.heads[source]
        bases = newest_common(ours.ancestors, theirs.ancestors)
        if bases in ([ours], [theirs]):
            outcome = "up-to-date" if bases == [theirs] else "fast-forward"
            self.test.assertEqual(self.graph.merge(source, into=target).outcome, outcome)
            self.seen[outcome] += 1
            self.advance(target, *((ours.state,) if bases == [theirs] else (theirs.state, theirs)))
            return
        if any(base.state.rules != bases[0].state.rules for base in bases):
            return  # the manual leaves open which differences between the bases are conflicts
        rules = prune(merge_items(bases[0].state.rules, ours.state.rules, theirs.state.rules))
        if not all(same(value, value) for value in rules.values()):
            self.test.assertEqual({conflict.kind for conflict in self.conflicts(source, target)}, {"schema"})
        elif not declared(rules):
            return  # no write could follow
        elif not any(base.dropped() & set(declared(rules)) for base in bases):
            self.merge_rows(source, target, bases, rules)
        elif not self.conflicts(source, target):  # a restored property merges unless rows were rewritten without it
            with self.graph.snapshot(target) as snapshot:
                state = State(rules, read(snapshot))
            self.test.assertEqual(list(violations(*state)), [])
            self.advance(target, state, theirs)

    def diverge_and_merge(self) -> None:
        one, two = self.pick(2)
        changes = (self.write, self.change_schema, self.revert, self.maintain)
        for branch in (one, two):
            for change in self.random.choices(changes, (24, 5, 3, 2), k=self.random.randrange(5)):
                change(branch)
        before = self.fork(one)
        self.merge(two, one)
        if self.random.random() < 0.7:  # in both directions at once, so that the next merge has several bases
            self.merge(before, two)
        self.delete(before)
        if self.heads[two] not in self.heads[one].ancestors and self.random.random() < 0.5:
            self.delete(two if two != "main" else one)  # its conflicts would recur

    # ---- branches and maintenance ----

    def fork(self, start: str) -> str:
        name = next(name for name in "abcd" if name not in self.heads)  # names of deleted branches return
        self.graph.create_branch(name, start)
        self.heads[name], self.serials[name] = self.heads[start], next(self.counter)
        return name

    def delete(self, name: str) -> None:
        self.graph.delete_branch(name)
        del self.heads[name]

    def fork_or_delete(self) -> None:
        (name,) = self.pick(1)
        if len(self.heads) < 3:
            self.fork(name)
        elif name != "main":
            self.delete(name)

    def maintain(self, branch: str) -> None:
        self.random.choice((self.graph.optimize, self.graph.index))(branch=branch)
        self.advance(branch, self.heads[branch].state)

    def gc(self) -> None:
        self.graph.gc(keep=self.random.randrange(3))
        self.collected = True
        self.check_all(self.graph)

    def backup(self) -> None:
        self.graph.backup(self.copy)
        with sluice.Graph.open(self.copy, write=False) as copy:
            self.check_all(copy)

    def run(self, steps: int, with_gc: bool) -> None:
        actions = (self.diverge_and_merge, self.fork_or_delete, self.backup, self.gc)
        with self.graph:
            for action in self.random.choices(actions, (20, 2, 1, 3 * with_gc), k=steps):
                if len(self.heads) < 2:
                    self.fork("main")
                action()
            self.backup()
        self.test.clean(self.path)
        self.test.clean(self.copy)


class Histories(ProgramTest):
    def test_branch_histories_agree_with_the_model(self) -> None:
        seen: collections.Counter[str] = collections.Counter()
        chosen = os.environ.get("SLUICE_HISTORY")
        for seed in [int(chosen)] if chosen else range(100) if os.environ.get("SLUICE_LONG") else QUICK:
            bulk = {"SLUICE_TEST_BULK": "1"} if seed % 4 in (1, 2) else {}
            with self.subTest(seed=seed), mock.patch.dict(os.environ, bulk):
                History(self, seed, seen).run(20, with_gc=seed % 2 == 1)
        kinds = {*ROW_CONFLICTS, "orphan-edge", "unique", "cardinality", "schema"}
        cases = {"up-to-date", "fast-forward", "one base", "several bases", "expired bases", "restored"}
        if not chosen:
            self.assertLessEqual(kinds | cases, set(+seen))


if __name__ == "__main__":
    main()
