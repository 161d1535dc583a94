"""A type's rows for other libraries, without copying them first."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable

from .errors import batches

if TYPE_CHECKING:
    import networkx
    import pyarrow

    from .snapshot import Snapshot


class Table:
    """Rows of one pinned state that DuckDB, polars and pyarrow can read any number of times."""

    def __init__(self, scan: Callable[[], pyarrow.RecordBatchReader]) -> None:
        self._scan = scan
        self.schema: pyarrow.Schema = scan().schema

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
