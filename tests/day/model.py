"""The graph of a day in the life, as arrays, and the check of a day's records against it.

Every type is keyed by one integer: a node's id, or the source of an edge, whose target follows from that. A write is a
list of changes. The same list is sent to the graph, and applied here in the order of the commits.
"""

import bisect
import dataclasses
from collections import Counter

import numpy
import pyarrow


def _node(**properties):
    defaults = {name: {"type": kind, "default": "0" if kind == "string" else 0} for name, kind in properties.items()}
    return {"key": "id", "properties": {"id": "int64", **defaults}}


def _edge(source):
    return {"from": source, "to": "Device", "key": [], "properties": {"stamp": "int64"}}


SCHEMA = {
    "nodes": {"Account": _node(score="int64", visits="int64", note="string"), "Event": _node(value="int64"),
              "Device": _node(uses="int64")},
    "edges": {"OWNS": _edge("Account"), "SEEN": _edge("Event")},
}
COLUMNS = {**{name: list(node["properties"]) for name, node in SCHEMA["nodes"].items()},  # the key first
           **{name: ["from", "to", *edge["properties"]] for name, edge in SCHEMA["edges"].items()}}
EDGES_FROM = {edge["from"]: name for name, edge in SCHEMA["edges"].items()}


@dataclasses.dataclass
class Change:
    """`mode` is that of a load, or "add", which adds the values to the stored ones. Deleted nodes lose their edges."""

    type: str
    mode: str
    keys: numpy.ndarray
    values: dict = dataclasses.field(default_factory=dict)  # an array or one integer for each column

    def table(self):
        values = {name: numpy.broadcast_to(value, self.keys.shape).copy() for name, value in self.values.items()}
        return pyarrow.table({COLUMNS[self.type][0]: self.keys, **values})


def matrix(type, table):
    """An Arrow table's rows, as integers."""
    return numpy.column_stack([table[name].cast("int64").to_numpy() for name in COLUMNS[type]])


def checksum(rows):
    """Of a matrix. Modulo 2^64 it is the sum over the rows, so it ignores their order."""
    hashes = numpy.zeros(len(rows), numpy.uint64)
    for column in rows.T:
        hashes = (hashes + column.astype(numpy.uint64) + numpy.uint64(1)) * numpy.uint64(0x9E3779B97F4A7C15)
        hashes ^= hashes >> numpy.uint64(29)
    return int(hashes.sum())


class Table:
    """Row k has the key k. The values of an absent row are 0, which is every property's default."""

    def __init__(self, type):
        self.columns, self.count, self.checksum = COLUMNS[type], 0, 0
        self.rows, self.present = numpy.zeros((0, len(self.columns)), numpy.int64), numpy.zeros(0, bool)

    def _make_room(self, keys):
        if len(keys) and keys.max() >= len(self.present):
            more = 2 * (keys.max() + 1) - len(self.present)
            self.rows, self.present = numpy.pad(self.rows, ((0, more), (0, 0))), numpy.pad(self.present, (0, more))

    def _replace(self, keys, rows, present):
        old = self.rows[keys[self.present[keys]]]
        self.rows[keys], self.present[keys] = rows, present
        new = self.rows[keys[self.present[keys]]]
        self.count += len(new) - len(old)
        self.checksum = (self.checksum + checksum(new) - checksum(old)) % 2**64

    def put(self, keys, values, add):
        """Returns the number of new rows."""
        self._make_room(keys)
        before, rows = self.count, self.rows[keys]
        rows[:, 0] = keys
        for name, value in values.items():
            column = self.columns.index(name)
            rows[:, column] = rows[:, column] + value if add else value
        self._replace(keys, rows, True)
        return self.count - before

    def drop(self, keys):
        """Returns the number of rows that existed."""
        self._make_room(keys)
        before = self.count
        self._replace(keys, 0, False)
        return before - self.count

    def get(self, key):
        return self.rows[key].tolist() if key < len(self.present) and self.present[key] else None


class Model:
    def __init__(self):
        self.tables = {type: Table(type) for type in COLUMNS}

    def apply(self, changes):
        """Returns the numbers of inserted and deleted rows."""
        inserted = deleted = 0
        for change in changes:
            table = self.tables[change.type]
            if change.mode in ("delete", "sync"):
                gone = change.keys if change.mode == "delete" else numpy.setdiff1d(
                    numpy.flatnonzero(table.present), change.keys, assume_unique=True)
                deleted += table.drop(gone) + self.tables[EDGES_FROM[change.type]].drop(gone)
            if change.mode != "delete":
                inserted += table.put(change.keys, change.values, change.mode == "add")
        return [inserted, deleted]

    def answer(self, question):
        """A question is a type, for its count and checksum, or a type and a key, for that row."""
        table = self.tables[question[0]]
        return table.get(question[1]) if len(question) > 1 else [table.count, table.checksum]


def check(graph, records, changes_of):
    """Returns the differences between the records of all steps, the graph and the model, as texts.

    A record has `actor`, `step`, and the times `began` and `ended`. That of a write has its `place` in the history,
    `commit` and `counts`. That of a read has its `place` and `answers`, which are pairs of a question and its answer.
    `changes_of(actor, step)` gives a write's changes.
    """
    problems, model = [], Model()
    writes = [record for record in records if "commit" in record]
    reads = [record for record in records if "answers" in record]

    def expect(record, what, found, expected):
        if found != expected:
            problems.append(f"{record['actor']}, step {record['step']}: {what} is {found}, not {expected}")

    for record in sorted(writes + reads, key=lambda record: (record["place"], "answers" in record)):
        if "commit" in record:
            changes = changes_of(record["actor"], record["step"])
            expect(record, "[inserted, deleted]", record["counts"], model.apply(changes))
        for question, answer in record.get("answers", ()):
            expect(record, f"the answer to {question}", answer, model.answer(question))

    writes.sort(key=lambda record: record["ended"])
    ends, newest = [record["ended"] for record in writes], [[0, 0]]
    for record in writes:
        newest.append(max(newest[-1], record["place"]))
    for record in reads:
        known = newest[bisect.bisect_left(ends, record["began"])]
        if record["place"] < known:
            problems.append(f"{record['actor']}, step {record['step']}: it read {record['place']} after {known}")

    logged = Counter(commit.commit for commit in graph.log() if commit.inserted or commit.updated or commit.deleted)
    acknowledged = Counter(record["commit"] for record in writes)
    problems += [f"commit {commit} is of no step" for commit in logged - acknowledged]
    problems += [f"commit {commit} is not in the log" for commit in acknowledged - logged]

    for type, table in model.tables.items():
        rows = matrix(type, graph.to_arrow(type))
        if not numpy.array_equal(rows[numpy.argsort(rows[:, 0])], table.rows[table.present]):
            problems.append(f"the final rows of {type} differ from the model")
    return problems
