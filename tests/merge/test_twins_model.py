"""Seeded histories of an open graph, with forks and merges in all directions, against a model made of dictionaries.

A state maps the number of each node or relationship to an Element. The model has no types, columns or keys.
SLUICE_TEST_SEEDS=FIRST:END runs other histories.
"""

import collections
import copy
import dataclasses
import itertools
import os
import random
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

VALUES = (1, 2, 0.5, "x", [1, 2], True, None)
NUMBERS = itertools.count()


@dataclasses.dataclass
class Element:
    items: dict  # properties as their repr, and labels as ":A"
    ends: tuple = dataclasses.field(default=(), compare=False)
    pattern: dict | None = dataclasses.field(default=None, compare=False)
    twins: frozenset = dataclasses.field(default=frozenset(), compare=False)


@dataclasses.dataclass(eq=False)
class Commit:
    state: dict
    parents: tuple = ()

    def __post_init__(self) -> None:
        self.history = {self}.union(*(parent.history for parent in self.parents))


class Undefined(Exception):
    """The outcome depends on a choice that the model does not make."""


def three_way(base: object, ours: object, theirs: object) -> list:
    return [ours] if theirs in (ours, base) else [theirs] if ours == base else [ours, theirs]


def are_twins(a: Element, b: Element) -> bool:
    common = a.items.items() & b.items.items()
    unique = ":U" in dict(common) and "name" in dict(common)
    return unique or (a.pattern is not None and a.pattern == b.pattern and a.pattern.items() <= common)


class Merge:
    def __init__(self, ours: Commit, theirs: Commit, rule: str) -> None:
        self.states = [ours.state, theirs.state]
        self.parent: dict = {}
        self.conflicts = self.fused = 0
        plan = self.plan(ours.history & theirs.history)
        for state in self.states:
            for number, element in state.items():
                for twin in element.twins:
                    self.parent[self.root(twin)] = self.root(number)
        self.fuse()
        self.state = self.merge(self.base(plan), self.aligned(ours.state), self.aligned(theirs.state), rule)
        names = [e.items["name"] for e in self.state.values() if ":U" in e.items]
        self.conflicts += len(set(names)) < len(names)
        self.conflicts += any(end not in self.state for e in self.state.values() for end in e.ends)

    def plan(self, common: set) -> dict | tuple:
        newest = [c for c in common if not any(c in other.parents for other in common)]
        self.states += [c.state for c in newest]
        if len(newest) > 2:
            raise Undefined
        a, b = newest[0], newest[-1]
        return a.state if a is b else (self.plan(a.history & b.history), a.state, b.state)

    def base(self, plan: dict | tuple) -> dict:
        return self.aligned(plan) if isinstance(plan, dict) else self.merge(*map(self.base, plan), "virtual")

    def root(self, number: int) -> int:
        return number if self.parent.get(number, number) == number else self.root(self.parent[number])

    def aligned(self, state: dict) -> dict:
        result = {}
        for number, e in state.items():
            leader = next(n for side in self.states for n in side if self.root(n) == self.root(number))
            ends = tuple(next(n for s in self.states for n in s if self.root(n) == self.root(end)) for end in e.ends)
            result[leader] = Element(e.items, ends, e.pattern, e.twins | ({number} - {leader}))
        if len(result) < len(state):
            raise Undefined
        return result

    def fuse(self) -> None:
        for ends in (0, 2):
            sides = [self.aligned(state) for state in self.states]
            seen = collections.Counter(number for side in sides for number in side)
            new = [[(n, e) for n, e in side.items() if seen[n] == 1 and len(e.ends) == ends] for side in sides[:2]]
            pairs = [(m, n) for (m, a), (n, b) in itertools.product(*new) if a.ends == b.ends and are_twins(a, b)]
            if len({n for pair in pairs for n in pair}) < 2 * len(pairs):
                raise Undefined
            self.parent.update({self.root(n): self.root(m) for m, n in pairs})
            self.fused += len(pairs)

    def settle(self, choices: list, rule: str) -> object:
        self.conflicts += len(choices) > 1 and rule == "fail"
        return object() if len(choices) > 1 and rule == "virtual" else choices[-(rule == "theirs")]

    def merge(self, base: dict, ours: dict, theirs: dict, rule: str) -> dict:
        result = {}
        for number in {**ours, **theirs}:
            old, a, b = base.get(number), ours.get(number), theirs.get(number)
            if a and b:
                sides = (old.items if old else {}, a.items, b.items)
                choices = {name: three_way(*(side.get(name) for side in sides)) for name in {**a.items, **b.items}}
                items = {name: value for name in choices if (value := self.settle(choices[name], rule))}
                twins = a.twins | b.twins
                if rule in ("ours", "theirs") and old and not twins and any(len(c) > 1 for c in choices.values()):
                    if a.ends:  # whether it has changed its type decides
                        raise Undefined
                    items = (a if rule == "ours" else b).items
                result[number] = Element(items, a.ends, a.pattern, twins)
            elif kept := self.settle(three_way(old, a, b), rule):
                if not isinstance(kept, Element):
                    raise Undefined
                result[number] = kept
        return result


def edit(rng: random.Random, state: dict) -> str:
    """Changes the state, and returns the statement that does the same."""

    def find(items: dict, ends: tuple = ()) -> list:
        return [n for n, e in state.items() if items.items() <= e.items.items() and e.ends == ends]

    def make(verb: str, items: dict, ends: tuple = ()) -> list:
        if verb == "MERGE" and find(items, ends):
            return find(items, ends)
        state[number := next(NUMBERS)] = Element(dict(items), ends, items if verb == "MERGE" else None)
        return [number]

    def node(variable: str) -> tuple[str, list]:
        label, name = rng.choice("UUPQ"), repr(rng.choice("abc"))
        if state and rng.random() < 0.5:
            known = rng.choice([e.items for e in state.values() if not e.ends])
            label, name = next(each for each in "UPQ" if f":{each}" in known), known["name"]
        items = {f":{label}": True, "name": name}
        verb = "CREATE" if variable == "a" and not find(items) and rng.random() < 0.2 else "MERGE"
        return f"{verb} ({variable}:{label} {{name: {name}}}) ", make(verb, items)

    text, found = node("a")
    variable, action = "a", rng.random()
    if rng.random() < 0.5:
        more, others = node("b")
        verb, label = rng.choice(("MERGE", "MERGE", "MERGE", "CREATE")), rng.choice("RRS")
        text, variable = f"{text}{more}{verb} (a)-[r:{label}]->(b) ", "r"
        found = [n for ends in itertools.product(found, others) for n in make(verb, {f":{label}": True}, ends)]
    if action < 0.07:
        for number in [n for n, e in state.items() if {n, *e.ends} & set(found)]:
            del state[number]
        return f"{text}DETACH DELETE {variable}"
    if action < 0.25 and variable == "a":
        name, value = ":X", rng.choice((True, True, None))
        text += "SET a:X" if value else "REMOVE a:X"
    else:
        renames = action < 0.4 and variable == "a"
        name, chosen = ("name", f"n{rng.random()}") if renames else (rng.choice("pqs"), rng.choice(VALUES))
        value = chosen and repr(chosen)
        text += f"SET {variable}.{name} = {value or 'null'}"
    for number in found:
        state[number].items = {k: v for k, v in {**state[number].items, name: value}.items() if v}
    return text


def shown(labels: list, properties: dict) -> list:
    return sorted([(f":{label}", True) for label in labels] + [(k, repr(v)) for k, v in properties.items()])


class Histories(ProgramTest):
    def compare(self, graph: sluice.Graph, branch: str, state: dict, script: list) -> None:
        rows = graph.query(
            "MATCH (n) RETURN [[labels(n), properties(n)]] AS e UNION ALL MATCH (a)-[r]->(b) "
            "RETURN [[[type(r)], properties(r)], [labels(a), properties(a)], [labels(b), properties(b)]] AS e",
            branch=branch,
        )
        expected = [[sorted(state[n].items.items()) for n in (number, *e.ends)] for number, e in state.items()]
        self.assertCountEqual([[shown(*each) for each in row[0]] for row in rows], expected, "\n".join(script))

    def merge(self, graph: sluice.Graph, heads: dict, source: str, target: str, rule: str, script: list) -> bool:
        ours, theirs = heads[target], heads[source]
        if theirs in ours.history:
            return True
        try:
            model = Merge(ours, theirs, rule)
        except Undefined:
            return True
        script.append(f"merge {source} into {target}, {rule}")
        conflicts = []
        try:
            graph.merge(source, into=target, on_conflict=rule)
        except sluice.MergeConflict as error:
            conflicts = error.conflicts
        self.assertEqual(bool(conflicts), bool(model.conflicts), "\n".join([*script, str(conflicts)]))
        self.seen.update(conflicts=bool(conflicts))
        if not conflicts:
            heads[target] = Commit(model.state, (ours, theirs))
            self.compare(graph, target, heads[target].state, script)
            self.seen.update(fused=model.fused, again=len(model.parent) > model.fused, bases=len(model.states) > 3)
        return not conflicts

    def run_history(self, graph: sluice.Graph, rng: random.Random) -> None:
        graph.query("CREATE CONSTRAINT FOR (n:U) REQUIRE n.name IS UNIQUE")
        heads, script = {"main": Commit({})}, []
        for step in range(70):
            branch = rng.choice(list(heads))
            if step in (0, 1, 30):
                graph.create_branch(f"b{step}", branch)
                heads[f"b{step}"] = heads[branch]
                script.append(f"fork b{step} from {branch}")
            elif step > 12 and rng.random() < 0.4:
                source = rng.choice([name for name in heads if name != branch])
                if not self.merge(graph, heads, source, branch, "fail", script):
                    self.merge(graph, heads, source, branch, rng.choice(("ours", "theirs")), script)
            else:
                state = copy.deepcopy(heads[branch].state)
                statement = edit(rng, state)
                if state != heads[branch].state:
                    script.append(f"{branch}: {statement}")
                    os.environ["SLUICE_TEST_OWN_TYPES"] = rng.choice(self.budgets)
                    graph.query(statement, branch=branch)
                    heads[branch] = Commit(state, (heads[branch],))

    def test_histories(self) -> None:
        self.seen: collections.Counter = collections.Counter()
        for seed in range(*map(int, os.environ.get("SLUICE_TEST_SEEDS", "4:6").split(":"))):
            self.budgets = (["100"], ["2"], ["0", "100", "100"])[seed % 3]
            with self.subTest(seed=seed), mock.patch.dict(os.environ, {"SLUICE_TEST_BULK": "1"} if seed % 2 else {}):
                with sluice.Graph.create(self.path(f"g{seed}")) as graph:
                    self.run_history(graph, random.Random(seed))
                self.done("verify", self.path(f"g{seed}"))
        if "SLUICE_TEST_SEEDS" not in os.environ:
            for name in ("fused", "again", "bases", "conflicts"):
                self.assertGreater(self.seen[name], 0, self.seen)


if __name__ == "__main__":
    main()
