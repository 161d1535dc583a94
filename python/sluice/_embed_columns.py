"""Prepares the columns of Graph.embed, and compares its vectors with their indexes.

Vectors that were stored before their column existed lie in `_extra`. The procedure sluice.moveValues moves those that
fit exactly. It also turns an empty vector<N>, as a vector index adds it, into a list that rounds nothing. It changes no
value, so embed goes on with a warning if it cannot run.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import json
import logging
import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from ._dicts import _properties
from ._values import Document
from ._vectors import items_of, needs_float64
from .errors import SluiceError, batches, refusal

if TYPE_CHECKING:
    from ._embed_writes import Columns, Row, Target
    from .snapshot import Snapshot

_log = logging.getLogger("sluice.embed")
_EXACT = "list<float64>"
_CONTENTION = (
    "WRITE_CONFLICT",
    "READ_SET_CHANGED",
    "REBASE_EXHAUSTED",
    "WRITER_BUSY",
    "LIVE_WRITER_CONTENTION",
    "QUEUE_FULL",
)
_SAMPLE = 8  # vectors that show whether a model returns float32


def _move_values(target: Target, moves: list[tuple[str, str, str]], loss: str) -> bool:
    """Each move has the arguments of the procedure, and all make one commit. `loss` describes a failure."""
    statement = "UNWIND $moves AS m CALL sluice.moveValues(m[0], m[1], m[2]) YIELD moved RETURN sum(moved)"
    try:
        target.graph.query(statement, {"moves": [list(move) for move in moves]}, branch=target.branch, message="embed")
    except SluiceError as error:
        if error.code in ("QUOTA", "RESOURCE_LIMIT", "NO_SPACE"):
            _log.warning("%s: %s; once there is more room, call embed again", loss, error.text)
        elif error.code == "TIMEOUT" or error.code in _CONTENTION:
            _log.warning("%s: %s", loss, error.text)
        else:
            raise
        return False
    return True


def _find_spilled(snapshot: Snapshot, type: str, names: Iterable[str]) -> set[str]:
    """The names that some row may have in `_extra`."""
    sought = {name: json.dumps(name, ensure_ascii=False) + ":" for name in names}
    found: set[str] = set()
    with snapshot.scan(f"type:{type}", columns=["_extra"]) as reader:
        for batch in batches(reader):
            cells = batch[0].drop_null()
            for first in range(0, len(cells), 256):
                text = "".join(cells.slice(first, 256).to_pylist())
                found.update(name for name, member in sought.items() if member in text)
                if len(found) == len(sought):
                    return found
    return found


def move_stored(target: Target, snapshot: Snapshot, columns: Columns) -> bool:
    """Moves the vectors and hashes of earlier calls into columns. False if the graph is unchanged."""
    wanted = {target.property: _EXACT, target.marker: "string"}
    moves = [
        (type, name, wanted[name])
        for type, properties in columns.types.items()
        if "_extra" in properties
        for name in sorted(_find_spilled(snapshot, type, wanted))
    ]
    loss = f"vectors-unindexed: the stored vectors of {target.name}.{target.property} stay outside their column"
    return bool(moves) and _move_values(target, moves, loss)


def _find_length(declared: Document, property: str) -> int | None:
    """The N of a column of type vector<N>."""
    column = re.fullmatch(r"vector<(\d+)>", str(_properties(declared).get(property)))
    return int(column[1]) if column else None


def list_rounding(declared: Document, types: Iterable[str], property: str) -> set[str]:
    """The types whose column for the property rounds to float32, although nobody has declared that."""
    return {
        type
        for type in types
        if _find_length(declared[type], property)
        and property in declared[type].get("inferred", ())
        and property not in declared[type].get("checks", ())
    }


def keep_exact(target: Target, columns: Columns, rows: list[Row]) -> None:
    """Before an upsert, which would round the vectors to their column. The first ones of each type decide."""
    moves = []
    for type in sorted(columns.rounding & {row.type for row in rows if row.text}):
        columns.rounding.remove(type)
        sample = [row.vector for row in rows if row.type == type and row.text][:_SAMPLE]
        if any(map(needs_float64, sample)):
            moves.append((type, target.property, _EXACT))
    if moves and _move_values(target, moves, f"{target.name}.{target.property} rounds the vectors to float32"):
        declared = target.list_types(target.graph.schema(branch=target.branch))
        columns.types.update({type: _properties(declared[type]) for type, _, _ in moves})


def _list_labels(name: str, declared: Document) -> list[str]:
    return list(declared.get("labels", [declared.get("label", name)]))


def _has_further_label(target: Target, labels: list[str], further: str) -> bool:
    """Does a node with all of `labels` also have the label `further`?"""
    pattern = "".join(":`" + label.replace("`", "``") + "`" for label in labels)
    statement = f"MATCH (n{pattern}) WHERE $further IN labels(n) RETURN 1 LIMIT 1"
    return bool(list(target.graph.query(statement, {"further": further}, branch=target.branch)))


def find_lengths(target: Target, schema: Document) -> dict[str, int]:
    """The dimensions of each vector index on the property that has a label of the target, or of one of its nodes."""
    types = target.list_types(schema)
    if target.name in types:
        text, labels = target.name, _list_labels(target.name, types[target.name])
    else:
        text = target.name[2:-1] if target.name.startswith("[:") else target.name
        labels = [each.strip("`").replace("``", "`") for each in re.findall(r"(?:`[^`]*`)+|[^:]+", text)]

    def covers_a_row(label: str) -> bool:
        return label in (text, *labels) or (not target.is_edge and _has_further_label(target, labels, label))

    kind = "edges" if target.is_edge else "nodes"
    indexes = [{**rule, "labels": rule.get(kind, ())} for rule in schema.get("rules", ())]
    for type, declared in types.items():
        own = {"labels": _list_labels(type, declared), "dimensions": _find_length(declared, target.property)}
        indexes += [{**own, **index, "name": name} for name, index in declared.get("indexes", {}).items()]
    return {
        index["name"]: index["dimensions"]
        for index in indexes
        if index["kind"] == "vector"
        and index["on"] in (target.property, [target.property])
        and index.get("dimensions")
        and any(map(covers_a_row, index["labels"]))
    }


def check_lengths(target: Target, lengths: dict[str, int], all_rows: Iterable[list[Row]]) -> Iterator[list[Row]]:
    """Passes the batches on, and refuses one with a vector whose length no index of the property has."""
    for rows in all_rows:
        others = {len(items_of(row.vector)) for row in rows if row.text} - set(lengths.values()) if lengths else None
        if others:
            name, dimensions = next(iter(lengths.items()))
            raise refusal(
                "CONSTRAINT_TYPE",
                "the vectors of embed have other dimensions than their index",
                f"use the index's model, or drop the index {name} first, and create it with {min(others)} dimensions",
                text=f"`using` returns vectors of {min(others)} dimensions for {target.name}.{target.property}, "
                f"but the index {name} has {dimensions}",
            )
        yield rows
