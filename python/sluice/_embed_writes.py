"""Stores the vectors of Graph.embed (embed.py).

Arrays go to an upsert with `if_same`, and JSON goes to a mutation with "if". Both write a vector together with its
hash, and only into a row that still exists and has its text and label. An upsert needs a key and columns, so a label is
divided among its types. Only a single commit adds columns, since they change the schema.

A batch is sent as arrays if its types have a key, and columns for the vector, the hash and the sources. Otherwise it is
sent as a mutation, which takes several times as long for each vector. A batch is also sent as a mutation if it has
fewer than about 12,000 numbers (_LOAD_COST). open_columns and commit_batch decide.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import array
import dataclasses
import itertools
import json
import os
import tempfile
import time
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from ._command import scratch_directory
from ._dicts import Encoder, _properties
from ._embed_columns import keep_exact, list_rounding
from ._sources import OPEN_INPUTS
from ._values import Document
from ._vectors import build_column, items_of, pack_vector, print_vectors
from .errors import SluiceError, batches, refusal

if TYPE_CHECKING:
    import pyarrow

    from .graph import Graph
    from .snapshot import Snapshot

VECTOR_TYPES = ("vector<", "list<float")
_LOAD_COST, _RECORD_COST = 12288, 32  # of a load's files and of a mutation's record, in floats written as JSON
_RETRY_SECONDS = 600


@dataclasses.dataclass
class Row:
    values: Document  # the columns that identify it, and its sources
    text: str
    digest: str | None
    vector: Any = None
    type: str = ""  # that stores it; set by Columns.locate
    stored: Document = dataclasses.field(default_factory=dict)  # `values` as that type has them


@dataclasses.dataclass
class Target:
    """The rows of a type or label, and their properties."""

    graph: Graph
    branch: str | None
    name: str
    is_edge: bool
    key: list[str] | None
    property: str
    marker: str
    sources: list[str]

    def list_naming_columns(self) -> list[str]:
        return ["_row_id"] if self.key is None else ["from", "to", *self.key] if self.is_edge else self.key

    def identify(self, row: Row) -> Document:
        """The members of a change that name the row."""
        kind = {"edge" if self.is_edge else "node": self.name}
        if self.key is None:
            return {**kind, "_row_id": row.values["_row_id"]}
        ends = {end: row.values[end] for end in ("from", "to") if self.is_edge}
        return {**kind, **ends, **({"key": {name: row.values[name] for name in self.key}} if self.key else {})}

    def show(self, row: Row) -> str:
        return json.dumps(self.identify(row), default=str)

    def list_types(self, schema: Document) -> Document:
        return dict(schema.get("edges" if self.is_edge else "nodes", {}))


def list_key(declared: Document) -> list[str] | None:
    key = declared.get("key")
    return [key] if isinstance(key, str) else key


def read_rows(reader: pyarrow.RecordBatchReader) -> Iterator[Document]:
    for batch in batches(reader):
        for first in range(0, batch.num_rows, 1024):
            yield from batch.slice(first, 1024).to_pylist()


class Columns:
    """Turns rows into record batches for the types that store them."""

    def __init__(self, target: Target, snapshot: Snapshot, types: dict[str, Document], scanned: pyarrow.Schema) -> None:
        """`types` has the value types of each type's properties, and `scanned` the columns of the target's rows."""
        self._target, self.types, self._scanned = target, types, scanned
        self.rounding: set[str] = set()  # the types that keep_exact has yet to decide
        self.conditions = list(target.sources)  # for `if_same`
        if target.name not in types and not target.is_edge:  # a node can lose its label
            self.conditions.append(":" + target.name.removeprefix(":"))
        self._readers: dict[str, pyarrow.RecordBatchReader] = {}
        if target.name not in types and (len(types) > 1 or target.is_edge):
            for type, properties in types.items():
                names = [*target.list_naming_columns(), *(name for name in target.sources if name in properties)]
                self._readers[type] = snapshot.scan(f"type:{type}", columns=list(dict.fromkeys(names)))
        self._stored = ((type, row) for type, reader in self._readers.items() for row in read_rows(reader))

    def close(self) -> None:
        for reader in self._readers.values():
            reader.close()

    def locate(self, row: Row) -> None:
        """Takes rows in the order of their scan. A label's scan reads its types one after another, as this does."""
        if not self._readers:
            row.type, row.stored = next(iter(self.types)), row.values
            return
        names = (*(self._target.key or self._target.list_naming_columns()), *self._target.sources)
        for type, stored in self._stored:
            if all(row.values[name] == stored[name] for name in names if name in stored):
                row.type, row.stored = type, {**row.values, **stored}
                return
        raise refusal("INTERNAL", "embed found a row in none of its label's types", text=self._target.show(row))

    def pack(self, rows: list[Row]) -> list[tuple[str, pyarrow.RecordBatch]] | Row:
        """The batches, or the first row whose vector does not fit its column."""
        import pyarrow

        target, made = self._target, []
        for type, group in itertools.groupby(rows, lambda row: row.type):
            value_type, own = self.types[type][target.property], list(group)
            packed = [pack_vector(row.vector, value_type) for row in own]
            if misfit := next((row for row, items in zip(own, packed) if row.text and items is None), None):
                return misfit
            schema = self._readers[type].schema if self._readers else self._scanned
            kinds = {name: schema.field(name).type for name in target.list_naming_columns()}
            kinds.update(dict.fromkeys(target.sources, pyarrow.string()))
            columns = {name: pyarrow.array([row.stored[name] for row in own], kind) for name, kind in kinds.items()}
            columns[target.property] = build_column(packed, value_type)
            columns[target.marker] = pyarrow.array([row.digest for row in own], pyarrow.string())
            made.append((type, pyarrow.RecordBatch.from_pydict(columns)))
        return made


def open_columns(target: Target, snapshot: Snapshot, scanned: pyarrow.Schema, single_commit: bool) -> Columns | None:
    """None if no upsert can store the vectors. A single commit is then refused."""

    def decline(cause: str) -> None:
        if single_commit:
            message = "embed cannot make a single commit"
            raise refusal("USAGE", message, "omit single_commit to commit each batch", text=f"{message}: {cause}")

    if target.key is None:
        decline(f"{target.name} has no key")
        return None
    declared = target.list_types(snapshot.schema())
    names = [target.name]
    if target.name not in declared:
        candidates = snapshot._resolve(target.name)["types"]
        names = [name for name in candidates if _properties(declared[name]).keys() >= set(target.key)]  # as its rows do
    types: dict[str, Document] = {name: _properties(declared[name]) for name in names}
    if target.name not in declared and any(list_key(declared[name]) != target.key for name in names):
        decline(f"a type of {target.name} has another key than {', '.join(target.key)}")
        return None
    wanted = {target.property: VECTOR_TYPES, **dict.fromkeys((target.marker, *target.sources), ("string",))}
    for (type, properties), name in itertools.product(types.items(), wanted):
        if name in properties and not properties[name].startswith(wanted[name]):
            decline(f"{type}.{name} is {properties[name]}")
            return None
    if not single_commit and (len(types) > OPEN_INPUTS or any(wanted.keys() - each for each in types.values())):
        return None
    columns = Columns(target, snapshot, types, scanned)
    columns.rounding = list_rounding(declared, types, target.property)
    return columns


def _is_small(rows: list[Row]) -> bool:
    return sum(_RECORD_COST + len(items_of(row.vector)) for row in rows) < _LOAD_COST


def _make_changes(target: Target, rows: list[Row]) -> str | list[Document]:
    changes: list[Document] = [
        {"op": "update", **target.identify(row), "if": {name: row.values[name] for name in target.sources}}
        for row in rows
    ]
    if not _is_small(rows) and (vectors := print_vectors([row.vector for row in rows])):
        lines = Encoder(lambda: target.graph.schema(branch=target.branch)).changes(changes)
        property, marker = (json.dumps(name, ensure_ascii=False) for name in (target.property, target.marker))
        return "".join(
            f'{line[:-1]},"set":{{{property}:{vector},{marker}:{json.dumps(row.digest)}}}}}\n'
            for line, vector, row in zip(lines, vectors, rows)
        )
    for change, row in zip(changes, rows):
        items = row.vector.tolist() if isinstance(row.vector, array.array) else row.vector
        change["set"] = {target.property: items, target.marker: row.digest}
    return changes


def _mutate(target: Target, rows: list[Row]) -> int:
    """Skips the rows that another writer has deleted, or is embedding too."""
    changes = _make_changes(target, rows)
    try:
        return target.graph.mutate(changes, branch=target.branch, message="embed").updated
    except SluiceError as error:
        if error.code not in ("NOT_FOUND", "WRITE_CONFLICT"):
            raise
    if len(rows) == 1:
        target.graph.schema(branch=target.branch)  # raises if it is the branch that is missing
        return 0
    half = len(rows) // 2
    return _mutate(target, rows[:half]) + _mutate(target, rows[half:])


def _upsert(target: Target, columns: Columns, data: list[tuple[str, Any]], *retried: str, **flags: Any) -> int:
    """Tries again after a conflict, and after the errors in `retried`, since the model's work would be lost."""
    deadline, pause = time.monotonic() + _RETRY_SECONDS, 0.01
    while True:
        try:
            return target.graph.load(
                data, mode="upsert", if_same=columns.conditions, tables=True, branch=target.branch, message="embed",
                **flags
            ).updated
        except SluiceError as error:
            if error.code not in ("WRITE_CONFLICT", "REBASE_EXHAUSTED", *retried) or time.monotonic() > deadline:
                raise
        time.sleep(pause)
        pause = min(2 * pause, 1)


def _has_floats(row: Row) -> bool:
    """A label keeps a list of integers as that, which its column cannot."""
    return not row.text or any(isinstance(item, float) for item in items_of(row.vector))


def commit_batch(target: Target, columns: Columns | None, rows: list[Row]) -> int:
    """A mutation takes a small batch, and vectors that do not fit their column: it converts, spills or refuses them."""
    import pyarrow

    if columns is None or _is_small(rows) or (target.name not in columns.types and not all(map(_has_floats, rows))):
        return _mutate(target, rows)
    keep_exact(target, columns, rows)
    packed = columns.pack(rows)
    if isinstance(packed, Row):
        return _mutate(target, rows)
    data = [(type, pyarrow.Table.from_batches([batch])) for type, batch in packed]
    return _upsert(target, columns, data, no_index=True)  # later batches compact these fragments


def _add_columns(target: Target, columns: Columns, value_type: str) -> None:
    """Declares the properties that the types lack, which writes no row."""
    wanted = {target.property: value_type, **dict.fromkeys((target.marker, *target.sources), "string")}

    def edit(schema: Document) -> None:
        for type, declared in target.list_types(schema).items():
            if type not in columns.types:
                continue
            for name in [name for name in wanted if name not in _properties(declared)]:
                declared.setdefault("properties", {})[name] = wanted[name] + "?"
                if schema.get("open"):
                    declared.setdefault("inferred", []).append(name)
            columns.types[type] = _properties(declared)

    if any(wanted.keys() - properties for properties in columns.types.values()):
        target.graph._edit_schema(edit, target.branch, "embed")


def _pack_all(
    target: Target, columns: Columns, value_type: str | None, all_rows: Iterable[list[Row]]
) -> Iterator[tuple[str, pyarrow.RecordBatch]]:
    known = (properties[target.property] for properties in columns.types.values() if target.property in properties)
    for number, rows in enumerate(all_rows):
        keep_exact(target, columns, rows)
        if number == 0:  # now, so that a refusal costs only one batch of the model's work
            length = max(len(items_of(row.vector)) for row in rows)
            _add_columns(
                target, columns, next(known, value_type or (f"vector<{length}>" if length else "list<float64>"))
            )
        packed = columns.pack(rows)
        if isinstance(packed, Row):
            wanted = columns.types[packed.type][target.property]
            raise refusal(
                "CONSTRAINT_TYPE",
                "a vector does not fit its property",
                "correct the function, or change the property's type with apply_schema",
                text=f"`using` returned no valid {wanted} for {target.show(packed)}",
            )
        yield from packed


def commit_all(target: Target, columns: Columns, value_type: str | None, all_rows: Iterable[list[Row]]) -> int:
    """Collects the batches in files, so no write is open while the model runs. `value_type` is of older vectors."""
    import pyarrow.ipc

    files: list[tuple[str, Any]] = []
    with tempfile.TemporaryDirectory(prefix="embed-", dir=scratch_directory()) as directory:
        packed = _pack_all(target, columns, value_type, all_rows)
        for (type, schema), group in itertools.groupby(packed, lambda pair: (pair[0], pair[1].schema)):
            path = os.path.join(directory, f"{len(files)}.arrow")
            files.append((type, path))
            with open(path, "wb") as file, pyarrow.ipc.new_file(file, schema) as writer:
                for _, batch in group:
                    writer.write_batch(batch)
        return _upsert(target, columns, files, "WRITER_BUSY", "LIVE_WRITER_CONTENTION", "QUEUE_FULL") if files else 0
