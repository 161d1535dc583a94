"""A type's rows for other libraries, without copying them first."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import collections
import json
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from .display import ROWS, Preview, of_arrow
from .elements import parse_lines
from .errors import batches

if TYPE_CHECKING:
    import networkx
    import pyarrow

    from .snapshot import Snapshot


class Table:
    """Rows of one pinned state that DuckDB, polars and pyarrow can read any number of times."""

    def __init__(self, snapshot: Snapshot, type: str, choice: dict[str, Any]) -> None:
        """Takes `snapshot` over."""
        self._snapshot, self._type, self._choice = snapshot, type, choice
        self.schema: pyarrow.Schema = self._scan().schema

    def _scan(self) -> pyarrow.RecordBatchReader:
        return self._snapshot.scan(self._type, **self._choice)

    def _preview(self, limit: int) -> Preview:
        """Reads only the rows that it shows, and one more."""
        own, where = self._choice.get("limit"), self._choice.get("where")
        first = self._snapshot.to_arrow(self._type, **{**self._choice, "limit": limit + 1 if own is None else
                                                       min(own, limit + 1)})
        split = self._choice.get("split")  # that of a label does not know its rows
        if first.num_rows <= limit or where is not None or (split and not self._snapshot._properties(self._type)):
            return of_arrow(first, limit, first.num_rows if first.num_rows <= limit else None)
        count = self._snapshot.count(self._type) if split is None else json.loads(split)["rows"]
        return of_arrow(first, limit, count if own is None else min(own, count))

    def __repr__(self) -> str:
        columns = ", ".join(f"{field.name!r}: {field.type}" for field in self.schema)
        return f"<Table {self._type!r} at generation {self._snapshot.generation}: {columns}>"

    def _repr_html_(self) -> str:
        return self._preview(ROWS)._repr_html_()

    def __arrow_c_schema__(self) -> Any:
        return self.schema.__arrow_c_schema__()

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        return self._scan().__arrow_c_stream__(requested_schema)


def text_type(arrow: pyarrow.DataType) -> str:
    """The property type of a column, as far as from_json needs it."""
    if hasattr(arrow, "value_type"):
        return f"list<{text_type(arrow.value_type)}>"
    names = {"date": "date", "timestamp": "timestamp", "binary": "bytes", "decimal": "decimal", "double": "float64",
             "float": "float32"}
    return next((name for prefix, name in names.items() if str(arrow).startswith(prefix)), "json")


def extra_members(text: str | None) -> dict[str, Any]:
    """The properties in a value of `_extra`. A load may have put invalid tags there, which stay maps."""
    if text is None:
        return {}
    try:
        members = parse_lines(text.encode() + b"\n")[0]
    except (ValueError, TypeError, LookupError, AttributeError):
        members = json.loads(text)
    return members if isinstance(members, dict) else {}


def _alias(*words: str) -> str:
    """The name that stands for rows of a shared type (store/labels/source.h)."""
    name = re.sub(r"[/\\=:]", "_", "_".join(words)) or "unlabeled"
    return f"T{name}" if name.startswith("_") else name


def _elements(snapshot: Snapshot, type: str, shared: bool) -> Iterator[dict[str, Any]]:
    for batch in batches(snapshot.scan(f"type:{type}")):
        for row in batch.to_pylist():
            if row.get("_extra"):
                row.update({name: value for name, value in extra_members(row["_extra"]).items()
                            if row.get(name) is None and name != "_labels"})
            yield {name: row[name] for name in row if row[name] is not None and name != "_extra"} if shared else row


def to_networkx(snapshot: Snapshot) -> networkx.MultiDiGraph:
    import networkx

    aliases: dict[tuple[str, Any], tuple[str, Any]] = {}

    def node(type: str, members: list[Any]) -> tuple[str, Any]:
        return type, members[0] if len(members) == 1 else tuple(members)

    def endpoint(type: str, key: Any) -> tuple[str, Any]:
        stored = node(type, list(key.values()) if isinstance(key, dict) else [key])
        return aliases.get(stored, stored)

    def nodes(type: str, declared: dict[str, Any]) -> Iterator[Any]:
        key, shared = declared.get("key") or "_row_id", declared.get("shared", False)
        members = [key] if isinstance(key, str) else key
        for row in _elements(snapshot, type, shared):
            stored = node(type, [row[member] for member in members])
            if shared:
                aliases[stored] = _alias(*sorted(row.get("_labels", ()))), stored[1]
            yield aliases.get(stored, stored), row

    def edges(type: str, declared: dict[str, Any]) -> Iterator[Any]:
        shared = declared.get("shared", False)
        for row in _elements(snapshot, type, shared):
            start, end = endpoint(declared["from"], row.pop("from")), endpoint(declared["to"], row.pop("to"))
            name = _alias(start[0], row["_label"], end[0]) if shared else type
            yield start, end, (name, numbers[name]), row
            numbers[name] += 1

    graph, schema = networkx.MultiDiGraph(), snapshot.schema()
    numbers: dict[str, int] = collections.Counter()
    for name, declared in schema.get("nodes", {}).items():
        graph.add_nodes_from(nodes(name, declared))
    for name, declared in schema.get("edges", {}).items():
        graph.add_edges_from(edges(name, declared))
    return graph
