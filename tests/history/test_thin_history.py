"""Borrowing changes no answer: of one random program on two graphs, and of real processes that are killed."""

import contextlib
import logging
import os
import random
from collections.abc import Callable
from typing import Any

from history.storm import SCHEMA, Storm
from support.program import ProgramTest, main, seed_of_run
from support.thin import LONG, list_thin

import support.package  # noqa: F401
import sluice

logging.disable(logging.WARNING)  # of syncs that remove values
KEYS = 40
BRANCHES = ("main", "b", "c")
SWITCHES = {
    "SLUICE_TEST_BULK": "1",
    "SLUICE_TEST_SPOOL": "1",
    "SLUICE_NO_ATTACH": "1",
    "SLUICE_TEST_INDEX_PART": "9999",
}
Action = Callable[[sluice.Graph], Any]


def make_schema(is_open: bool) -> dict[str, Any]:
    properties = {"id": "int64", "name": "string?", "a": "int32?", "b": "int64?", "c": "string?"}
    indexes = {"by_name": {"kind": "sorted", "on": "name"}}
    nodes = {"P": {"key": "id", "properties": properties, "unique": [["name"]], "indexes": indexes}}
    nodes["N"] = {"properties": {"id": "int64", "a": "int64?", "b": "int64?"}}  # without a key
    return {"open": is_open, "nodes": nodes, "edges": {"K": {"from": "P", "to": "P", "key": []}}}


def describe(changes: Any) -> list[str]:
    return sorted(str(change[:5]) for change in changes if change.type)


def count_rows(receipt: Any) -> tuple[int, ...]:
    return receipt.inserted, receipt.updated, receipt.deleted


class Program:
    """Each method chooses an action on a branch, whose result must not depend on the graph's files."""

    def __init__(self, seed: int, graph: sluice.Graph) -> None:
        self.dice, self.graph, self.step = random.Random(seed), graph, 0
        self.checkpoints: dict[str, list[str]] = {branch: ["start"] for branch in BRANCHES}

    def choose(self) -> tuple[str, str, Action]:
        self.step += 1
        kinds = [self.upsert] * 5 + [self.merge, self.alter, self.maintain, self.run_statement] * 2
        kind = self.dice.choice([*kinds, self.delete, self.revert, self.mark, self.fork_again, self.run_statement])
        branch = "main" if kind == self.fork_again else self.dice.choice(BRANCHES)
        return kind.__name__, branch, kind(branch)

    def upsert(self, branch: str) -> Action:
        types = self.graph.schema(branch=branch)["nodes"]["P"]["properties"]
        names = [name for name in sorted(types) if name != "id" and not name.startswith("_")]
        names = self.dice.sample(names, min(len(names), self.dice.randint(1, 2)))
        casts = {name: str if "string" in str(types[name]) else int for name in names}
        keys = self.dice.sample(range(KEYS), self.dice.choice((5, KEYS - 3, KEYS)))
        rows = [{"id": key, **{name: cast(100 * self.step + key) for name, cast in casts.items()}} for key in keys]
        mode = self.dice.choice([{"mode": "upsert"}] * 4 + [{"mode": "sync", "detach": True}])
        return lambda graph: count_rows(graph.load({"P": rows}, branch=branch, **mode))

    def run_statement(self, branch: str) -> Action:
        change = self.dice.choice(("SET p.a = $n", "SET p.x = $n", "SET p.x = 'text'", "REMOVE p.b", "SET p:Q"))
        label = self.dice.choice("PN")
        text = f"MATCH (p:{label}) WHERE p.id % {self.dice.choice((1, 2, 17))} = 0 {change} RETURN count(*)"
        return lambda graph: str(list(graph.query(text, {"n": self.step}, branch=branch)))

    def delete(self, branch: str) -> Action:
        rows = [{"id": key} for key in self.dice.sample(range(KEYS), 2)]
        return lambda graph: count_rows(graph.load({"P": rows}, mode="delete", detach=True, branch=branch))

    def alter(self, branch: str) -> Action:
        schema = self.graph.schema(branch=branch)
        node, name = schema["nodes"]["P"], self.dice.choice("abcd")
        properties, change = node["properties"], self.dice.choice(("drop", "retype", "rename", "constrain"))
        node["unique"] = [each for each in node["unique"] if name not in each]
        if name not in properties:
            properties[name] = self.dice.choice(("int64?", {"type": "int64", "default": 7}))
        elif change == "retype":
            properties[name] = self.dice.choice(("int32?", "int64?", "string?"))
        elif change == "constrain":
            node["unique"].append([name])
        elif isinstance(old := properties.pop(name), str) and change == "rename":
            properties[f"r{self.step}"] = {"type": old, "renamed_from": name}
        return lambda graph: count_rows(graph.apply_schema(schema, allow_data_loss=True, branch=branch))

    def merge(self, branch: str) -> Action:
        source = self.dice.choice([each for each in BRANCHES if each != branch])
        rule = self.dice.choice(("ours", "theirs", "ours-value", "theirs-value", "fail"))
        return lambda graph: count_rows(graph.merge(source, into=branch, on_conflict=rule).receipt)

    def mark(self, branch: str) -> Action:
        self.checkpoints[branch].append(f"k{self.step}")
        return lambda graph: bool(graph.create_checkpoint(f"k{self.step}", branch=branch))

    def fork_again(self, _main: str) -> Action:
        """Merges and deletes the other branches, so that only borrowers keep the old files from gc."""
        names = sorted(set().union(*self.checkpoints.values()))
        self.checkpoints = {branch: [f"k{self.step}"] for branch in BRANCHES}

        def run(graph: sluice.Graph) -> None:
            for name in names:
                graph.delete_checkpoint(name)
            for branch in BRANCHES[1:]:
                with contextlib.suppress(sluice.MergeConflict):
                    graph.merge(branch, on_conflict="theirs-value")
                graph.delete_branch(branch)
            graph.gc(keep=1)
            graph.create_checkpoint(f"k{self.step}")
            for branch in BRANCHES[1:]:
                graph.create_branch(branch)

        return run

    def revert(self, branch: str) -> Action:
        place = self.dice.choice(self.checkpoints[branch][-2:])
        return lambda graph: bool(graph.revert(place, branch=branch))

    def maintain(self, branch: str) -> Action:
        flags = self.dice.choice(({}, {"fragment_size": 1}, {"compress": True}, {"purge": True}))

        def run(graph: sluice.Graph) -> None:
            graph.optimize(branch=branch, **flags)
            graph.gc(keep=3)

        return run


def observe(graph: sluice.Graph, branch: str, action: Action) -> dict[str, Any]:
    head = graph.log(branch=branch, limit=1)[0].commit
    with graph.snapshot(branch=branch) as before:
        try:
            seen = {"result": action(graph)}
        except sluice.SluiceError as error:
            if error.code in ("CORRUPT", "INTERNAL", "IO"):
                raise
            return {"error": error.code}
        with graph.snapshot(branch=branch) as after:
            seen["diff"] = describe(before.diff(after))
            seen["rows"] = sorted(str(row) for name in "PN" for row in after.to_arrow(name).to_pylist())
            seen["lookups"] = [after.get("P", key) for key in range(0, KEYS, 7)]
            seen["paths"] = str(list(after.query("MATCH (p:P)-->() WHERE p.name > '2' RETURN p.id ORDER BY p.id")))
    if seen["result"] is not None:  # else gc may have expired the cursor
        with graph.changes(head, branch=branch) as feed:
            seen["feed"] = describe(feed.read())
    return seen


class Twins(ProgramTest):
    def create(self, name: str, is_open: bool) -> sluice.Graph:
        graph = sluice.Graph.create(self.path(name), make_schema(is_open))
        rows = [{"id": key, "name": f"n{key}", "a": key, "b": key, "c": str(key)} for key in range(KEYS)]
        graph.load({"P": rows, "K": [{"from": key, "to": key} for key in range(0, KEYS, 2)]})
        graph.load({"N": [{"id": key, "a": key, "b": key} for key in range(KEYS)]})
        graph.create_checkpoint("start")
        for branch in BRANCHES[1:]:
            graph.create_branch(branch)
        return graph

    def compare(self, seed: int) -> int:
        """Returns the number of thin fragments that were written."""
        names, written = (f"plain{seed}", f"thin{seed}"), set()
        with self.create(names[0], seed % 2 == 0) as plain, self.create(names[1], seed % 2 == 0) as thin:
            program, steps = Program(seed, plain), []
            for _ in range(30):
                kind, branch, action = program.choose()
                os.environ["SLUICE_TEST_BORROW"] = "0"
                expected = observe(plain, branch, action)
                steps.append(f"{kind} on {branch}: {expected.get('error', 'done')}")
                os.environ["SLUICE_TEST_BORROW"] = "1"
                self.assertEqual(observe(thin, branch, action), expected, steps)
                written.update(list_thin(self.path(names[1])))
            self.assertEqual((thin.verify()["problems"], list_thin(self.path(names[0]))), ([], []))
        return len(written)

    def test_rows_diffs_feeds_merges_reverts_and_schema_changes_are_those_of_copied_rows(self) -> None:
        for name, value in SWITCHES.items():
            os.environ[name] = value
            self.addCleanup(os.environ.pop, name)
        count, written = int(os.environ.get("SLUICE_SIM_HISTORIES", 300 if LONG else 1)), 0
        for seed in range(seed_of_run(), seed_of_run() + count):
            with self.subTest(seed=seed):
                written += self.compare(seed)
        self.assertGreater(written, 3 * count)


class Processes(ProgramTest):
    leaks = False  # see test_history.py

    def test_updates_by_column_lose_no_concurrent_write(self) -> None:
        for number in range(10 if LONG else 1):
            self.doCleanups()
            self.setUp()
            self.environment["SLUICE_NO_ATTACH"] = "1"
            self.run_storm(Storm(self, seed_of_run() + number), 8 if LONG else 1)

    def update_until_done(self, storm: Storm, updates: list[str]) -> None:
        """Repeats each update after a kill or a conflict."""
        for number, update in enumerate(updates):
            self.assertTrue(any(storm.command(*update.split()).code == 0 for _ in range(50)), update)
            if number % 4 == 0:
                storm.commands(0, 1, ())

    def run_storm(self, storm: Storm, scale: int) -> None:
        """The checker ignores the scores, but sees any register that an update has carried with a stale value."""
        registers = {"key": "id", "properties": {**SCHEMA["nodes"]["R"]["properties"], "score": "int64?"}}
        storm.prepare()
        self.done(
            "schema", "apply", "G", self.write("s.json", {**SCHEMA, "nodes": {**SCHEMA["nodes"], "R": registers}})
        )
        updates = []
        for value in range(1 + 4 * scale):
            self.write(f"{value}.csv", "id,score\n" + "".join(f"{key},{value}\n" for key in range(1, storm.registers)))
            updates.append(f"load G R={value}.csv --mode upsert --message unchecked")
        self.done(*updates.pop().split())
        self.assertTrue(list_thin(self.path("G")))
        upkeep = ("optimize G", "optimize G --purge", "gc G") * scale
        work = [(self.update_until_done, storm, updates), (storm.commands, scale, 0, upkeep)]
        storm.run(work + [(storm.embedded, 10 * scale)] * 2, 3 * scale)
        storm.judge()
        self.assertEqual({row["score"] for row in self.rows("R") if row["id"] > 0}, {len(updates) - 1})


if __name__ == "__main__":
    main()
