"""A type's rows for other libraries, without copying them first."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from .display import ROWS, Preview, of_arrow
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
        if first.num_rows <= limit or where is not None:
            return of_arrow(first, limit, first.num_rows if first.num_rows <= limit else None)
        split = self._choice.get("split")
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


def to_networkx(snapshot: Snapshot) -> networkx.MultiDiGraph:
    import networkx

    def node(type: str, members: list[Any]) -> tuple[str, Any]:
        return type, members[0] if len(members) == 1 else tuple(members)

    def endpoint(type: str, key: Any) -> tuple[str, Any]:
        return node(type, list(key.values()) if isinstance(key, dict) else [key])

    graph, schema = networkx.MultiDiGraph(), snapshot.schema()
    for name, declared in schema.get("nodes", {}).items():
        key = declared.get("key") or "_row_id"
        members = [key] if isinstance(key, str) else key
        rows = (row for batch in batches(snapshot.scan(name)) for row in batch.to_pylist())
        graph.add_nodes_from((node(name, [row[member] for member in members]), row) for row in rows)
    for name, declared in schema.get("edges", {}).items():
        rows = (row for batch in batches(snapshot.scan(name)) for row in batch.to_pylist())
        graph.add_edges_from((endpoint(declared["from"], row.pop("from")), endpoint(declared["to"], row.pop("to")),
                              (name, number), row) for number, row in enumerate(rows))
    return graph
