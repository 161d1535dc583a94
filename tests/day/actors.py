"""The actors of a day in the life. Each repeats one kind of step, in a process of its own.

The changes of a write depend only on the day's seed, the actor and the step's number, and each changes some row. So the
successor of a killed actor repeats the step under the same operation id, and the model can compute it again.
"""

import dataclasses
import os
import random
from collections.abc import Callable

import numpy
import pyarrow.csv
from day.model import COLUMNS, SCHEMA, Change, checksum, matrix

DEVICES = 50
JOB = {"workers": 2}


@dataclasses.dataclass(frozen=True)
class Step:
    actor: str
    number: int
    accounts: int
    seed: int
    history: int

    @property
    def operation(self):
        return f"{self.actor} {self.number}"

    def chance(self):
        return random.Random(f"{self.seed} {self.operation}")

    def account(self):
        """Half of the time one that the first 20 syncs add or delete."""
        chance = self.chance()
        replaced = chance.randrange(self.accounts // 5) + chance.choice((0, self.accounts))
        return chance.choice((chance.randrange(self.accounts), replaced))


# ---- the changes of each step ----


def _edges(type, sources, mode, stamp):
    return Change(type, mode, sources, {"to": sources % DEVICES, "stamp": stamp})


def _dump(step, night, mode):
    """Each night 1% of the accounts are replaced, and 1% have another score."""
    keys = numpy.arange(step.accounts) + night * (step.accounts // 100)
    return Change("Account", mode, keys, {"score": (keys + night) // 100, "note": keys * 7})


def first_load(step):
    accounts = _dump(step, 0, "insert")
    devices = Change("Device", "insert", numpy.arange(DEVICES))
    return [accounts, devices, _edges("OWNS", accounts.keys[::3], "insert", 0)]


def nightly_dump(step):
    return [_dump(step, step.number + 1, "sync")]


def scores(step):
    keys = numpy.arange(step.number % 10, step.accounts, 10)
    return [Change("Account", "upsert", keys, {"score": -1 - step.number})]


def events(lane):
    """Two steps insert a batch each, and the third deletes the first of them."""

    def changes(step):
        deletes, size = step.number % 3 == 2, step.accounts // 20
        keys = numpy.arange(size) + (2 * (step.number - 2 * deletes) + lane) * size
        if deletes:
            return [Change("Event", "delete", keys)]
        return [Change("Event", "insert", keys, {"value": keys * 3}), _edges("SEEN", keys, "insert", step.number)]

    return changes


def visit(lane):
    def changes(step):
        keys, stamp = numpy.array([step.account()]), 2 * step.number + lane + 1
        owns = [_edges("OWNS", keys, "upsert", stamp)] if step.number % 3 == 0 else []
        return [Change("Account", "upsert", keys, {"visits": stamp}), *owns]

    return changes


def use(step):
    keys = numpy.arange(DEVICES) if step.number % 20 == 19 else numpy.array([step.chance().randrange(DEVICES)])
    return [Change("Device", "add", keys, {"uses": 1})]


# ---- the calls: each prepares its step, and returns the part that is timed ----


def _written(receipt):
    return {"commit": receipt.commit, "place": [receipt.generation, receipt.index], "restarts": receipt.restarts,
            "counts": [receipt.inserted, receipt.deleted], "rows": receipt.inserted + receipt.updated + receipt.deleted}


def load(graph, step, changes, folder):
    files = {change.type: os.path.join(folder, f"{step.actor} {change.type}.csv") for change in changes}
    for change in changes:
        pyarrow.csv.write_csv(change.table(), files[change.type])
    mode = changes[0].mode
    options = {"insert": {"index": True}, "delete": {"detach": True}, "sync": {"detach": True, "keep": "visits"}}
    return lambda: _written(graph.load(files, mode=mode, operation=step.operation, **options.get(mode, {}), **JOB))


def mutate(graph, step, changes, folder):
    records = []
    for change in changes:
        key, values = int(change.keys[0]), {name: int(numpy.max(value)) for name, value in change.values.items()}
        names = ({"node": change.type, "key": key} if change.type in SCHEMA["nodes"] else
                 {"edge": change.type, "from": key, "to": values.pop("to")})
        records.append({"op": "upsert", **names, "set": values})
    return lambda: _written(graph.mutate(records, operation=step.operation))


def increment(graph, step, changes, folder):
    keys = changes[0].keys
    text = f"MATCH (d:Device{' {id: $id}' if len(keys) == 1 else ''}) SET d.uses = d.uses + 1"
    return lambda: _written(graph.query(text, {"id": int(keys[0])}, operation=step.operation).receipt)


def scan(graph, step, changes, folder):
    """Reads by splits, and on a new handle, as other machines would."""

    def call():
        answers = []
        with graph.snapshot() as snapshot, type(graph).open(graph.path, write=False) as other:
            for name in COLUMNS:
                rows = [matrix(name, other.to_arrow(name, split=split)) for split in snapshot.splits(name, 3)]
                answers.append([[name], [sum(map(len, rows)), sum(map(checksum, rows)) % 2**64]])
        return {"place": [snapshot.generation, snapshot.index], "answers": answers,
                "rows": sum(answer[0] for _, answer in answers)}

    return call


def get(graph, step, changes, folder):
    key = step.account()

    def call():
        with graph.snapshot() as snapshot:
            row = snapshot.get("Account", key)
        answer = row and [int(row[name]) for name in COLUMNS["Account"]]
        return {"place": [snapshot.generation, snapshot.index], "answers": [[["Account", key], answer]], "rows": 1}

    return call


def optimize(graph, step, changes, folder):
    def call():
        (graph.index if step.number % 3 == 2 else graph.optimize)(**JOB)
        return {}

    return call


def collect(graph, step, changes, folder):
    return lambda: {"files": graph.gc(keep=20, keep_seconds=step.history).files}


@dataclasses.dataclass(frozen=True)
class Actor:
    prepare: Callable
    changes: Callable = lambda step: []
    small: bool = False  # it pauses as a small writer does, not as a job


OPENING = "first load"  # its one step precedes all others
ACTORS = {
    OPENING: Actor(load, first_load),
    "loader 1": Actor(load, events(0)),
    "loader 2": Actor(load, events(1)),
    "upsert": Actor(load, scores),
    "sync": Actor(load, nightly_dump),
    "writer 1": Actor(mutate, visit(0), small=True),
    "writer 2": Actor(mutate, visit(1), small=True),
    "statements": Actor(increment, use, small=True),
    "scan": Actor(scan),
    "get": Actor(get, small=True),
    "optimize": Actor(optimize),
    "gc": Actor(collect),
}
