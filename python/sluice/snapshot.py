"""Snapshots: reads of one pinned state."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import copy
import datetime
import json
import math
import mmap
import tempfile
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import IO, TYPE_CHECKING, Any, Unpack

from . import search
from ._arguments import Direction, ScanOptions, SearchOptions
from ._call import Call, Handle, c_text, collect
from ._command import scratch_directory
from ._library import ffi, lib, string
from ._local import call_library
from ._operation import Operation
from ._values import (Document, Place, choice, filter_parameters, from_json, from_microseconds, place, sql_parameter,
                      to_json)
from .display import Preview, shown_as_table
from .elements import parameters_text
from .errors import SluiceError, batches
from .feed import change_from_c
from .result import Result
from .results import Change, Hop, Neighbor, NeighborWithColumns, WeightedHop
from .table import Table, extra_members, text_type, to_networkx

if TYPE_CHECKING:
    import networkx
    import pandas
    import polars
    import pyarrow

    from .graph import Graph

_DIRECTIONS = {"out": lib.SLUICE_OUT, "in": lib.SLUICE_IN, "both": lib.SLUICE_BOTH}


def _key_text(key: Any) -> str:
    text = to_json(key)
    return str(json.loads(text)) if text.startswith('"') else text


def _names(columns: Sequence[str] | None) -> list[str]:
    names = [] if columns is None or (isinstance(columns, str) and not columns) else (
        [columns] if isinstance(columns, str) else list(columns))
    if not all(isinstance(name, str) for name in names):
        raise TypeError("columns are chosen by name: pass a list of str")
    return names


def joined(columns: Sequence[str] | None) -> str | None:
    return ",".join(_names(columns)) or None


def _edges(edge: str | Sequence[str] | None) -> str | list[str] | None:
    if edge is None or isinstance(edge, str):
        return edge
    if not (names := list(edge)):
        raise ValueError("the list of edge types is empty; edge=None follows all types")
    return names


def neighbor_from_json(line: Document) -> Neighbor:
    neighbor = (NeighborWithColumns if "properties" in line else Neighbor)(line["type"], line["key"], line["depth"])
    neighbor.properties, neighbor.caption = line.get("properties"), line.get("caption")
    return neighbor


def _neighbor_from_c(type: Any, key: Any, depth: int, caption: Any) -> Neighbor:
    neighbor = Neighbor(string(type), json.loads(string(key)), depth)
    if caption:
        neighbor.caption = string(caption)
    return neighbor


def _hop_from_json(line: Document) -> Hop:
    hop = WeightedHop._of(line) if "cost" in line else Hop._make(map(line.get, Hop._fields))
    hop.caption = line.get("caption")
    return hop


def read_through_file(write: Callable[[IO[bytes]], Any]) -> pyarrow.RecordBatchReader:
    """Maps the Arrow stream that `write` puts into a temporary file."""
    import pyarrow

    from ._mapped_scan import MappedScan

    with tempfile.TemporaryFile(dir=scratch_directory()) as file:
        write(file)
        file.flush()
        return MappedScan(pyarrow.py_buffer(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)))


def query_request(text: str, parameters: Mapping[str, Any] | None, *, timeout: float | None = None,
                  operation: str | None = None, **fields: Any) -> Document:
    """The request of the operation `query`."""
    request = {"query": text, "params": None if parameters is None else parameters_text(parameters), "format": "typed",
               "timeout": timeout and math.ceil(timeout), "op_id": operation, **fields}
    return {name: value for name, value in request.items() if value is not None}


def sql_request(query: str, parameters: Mapping[str, Any] | Sequence[Any] | None, memory: int | str | None,
                timeout: float | None) -> Document:
    """The request of the operation `sql`."""
    parameters = () if parameters is None else parameters
    if isinstance(parameters, (str, bytes, set, frozenset)) or not hasattr(parameters, "__iter__"):
        raise TypeError("parameters must be a list or a dict; put a single value in a list")
    pairs = parameters.items() if isinstance(parameters, Mapping) else enumerate(parameters, 1)
    return {"query": query, "format": "arrow", "memory": memory, "timeout": timeout and math.ceil(timeout),
            "param": [sql_parameter(name, value) for name, value in pairs]}


def sql_table(done: Operation) -> pyarrow.Table:
    import pyarrow.ipc

    return shown_as_table(pyarrow.ipc.open_stream(done.output).read_all())


class Snapshot:
    """One state of one branch, pinned until it is closed. A context manager."""

    def __init__(self, graph: Graph, branch: str | None, at: Place | None) -> None:
        self._handle = Handle("snapshot", graph._local.reader.lock).open(
            lib.sluice_snapshot_open, graph._local.reader, c_text(branch), c_text(place(at)))
        self._local, self._branch = weakref.ref(graph._local), branch
        self._graph = weakref.ref(graph)
        position = ffi.new("sluice_place *")
        lib.sluice_snapshot_place(self._handle.pointer(), position)
        self.commit: str = string(position.commit)
        self.generation: int = position.generation
        self.index: int = position.index
        self.time: datetime.datetime = from_microseconds(position.time_us)

    def close(self) -> None:
        """Releases the pin. Scans that came from the snapshot stay valid."""
        self._handle.close()

    def __enter__(self) -> Snapshot:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()

    def _is_closed(self) -> bool:
        return self._handle.closed

    def __repr__(self) -> str:
        return (f"<Snapshot of {self._branch or 'main'!r} at generation {self.generation}, commit {self.commit}"
                f"{', closed' if self._is_closed() else ''}>")

    def _summary(self, title: str) -> Preview:
        """The types, or the labels of an open graph, each with its rows and properties."""
        schema, rows = self.schema(), []
        if schema.get("open"):
            for each in self._run("describe", by="label").lines:
                kind = ", ".join(map(" -> ".join, each["between"])) or "node"
                rows.append((each["label"], kind, each["rows"], ", ".join(each["properties"])))
            return Preview(("label", "kind", "rows", "properties"), rows, len(rows), title)
        for name, declared in {**schema.get("nodes", {}), **schema.get("edges", {})}.items():
            kind = f"{declared.get('from')} -> {declared.get('to')}" if name in schema.get("edges", {}) else "node"
            rows.append((name, kind, self.count(name), ", ".join(declared.get("properties", ()))))
        return Preview(("type", "kind", "rows", "properties"), rows, len(rows), title)

    def _repr_html_(self) -> str | None:
        return None if self._is_closed() else self._summary(repr(self))._repr_html_()

    def _read_text(self, function: Any, *arguments: Any) -> str:
        text = ffi.new("char **")
        try:
            Call().run(function, self._handle, *arguments, text, ffi.NULL)
            return string(text[0])
        finally:
            lib.sluice_free(text[0])

    def _read_json(self, function: Any, *arguments: Any) -> Any:
        return json.loads(self._read_text(function, *arguments) or "null")

    def _run(self, name: str, /, **request: Any) -> Operation:
        operation = Operation(name, request)
        with self._handle.lock.mutex:
            call_library(operation, snapshot=self._handle.pointer())
        return operation

    def schema(self) -> Document:
        """The schema, as in a schema file."""
        return dict(self._read_json(lib.sluice_snapshot_schema))

    def count(self, type: str) -> int:
        """The number of rows of a type, or of a label such as ":Person"."""
        rows = ffi.new("uint64_t *")
        Call().run(lib.sluice_count, self._handle, c_text(type), rows)
        return int(rows[0])

    def get(self, type: str, key: Any, *, typed: bool = False) -> Document | None:
        """A node by its key (a list for a composite key) or by a unique value, or None.

        Dates, timestamps, decimals and bytes are text, as in JSON; typed=True makes them Python objects.
        """
        node = self._get(type, key)
        if node and typed:
            spilled = extra_members(json.dumps(node.get("_extra")))
            for name, declared in (self._properties(type) or self._column_types(type)).items():
                if name in spilled and not name.startswith("_"):
                    node[name] = spilled[name]
                elif name in node:
                    node[name] = from_json(node[name], declared if isinstance(declared, str) else declared["type"])
        return node

    def _get(self, type: str, key: Any) -> Document | None:
        node: Document | None = self._read_json(lib.sluice_get, c_text(type), c_text(to_json(key)))
        return node

    def neighbors(self, type: str, key: Any, *, edge: str | Sequence[str] | None = None,
                  direction: Direction = "out", depth: int = 1, where: str | None = None,
                  parameters: Mapping[str, Any] | None = None, columns: Sequence[str] = ()) -> list[Neighbor]:
        """The nodes reachable from one node over at most `depth` edges, breadth first, that match `where`."""
        edge, names = _edges(edge), joined(columns)
        plain = where is None and not names and isinstance(depth, int) and 0 < depth < 2**32  # in C, 0 means 1
        if plain and not isinstance(edge, list):
            return self._neighbors(type, key, edge, direction, depth)
        done = self._run("neighbors", type=type, key=_key_text(key), edge=edge, direction=direction, depth=depth,
                         where=where, params=filter_parameters(parameters), columns=names, captions=True)
        return list(map(neighbor_from_json, done.lines))

    def _neighbors(self, type: str, key: Any, edge: str | None, direction: str, depth: int) -> list[Neighbor]:
        fields = {"edge": c_text(edge), "depth": depth, "direction": _DIRECTIONS[choice(direction, _DIRECTIONS)]}
        return collect("sluice_captioned_neighbor_fn", _neighbor_from_c, lib.sluice_neighbors_captioned, self._handle,
                       c_text(type), c_text(to_json(key)), ffi.new("sluice_neighbor_options *", fields))

    def shortest_path(self, type: str, key: Any, to_type: str, to_key: Any, *,
                      edge: str | Sequence[str] | None = None, direction: Direction = "out",
                      max_depth: int | None = None, columns: Sequence[str] = (),
                      weight: str | None = None, timeout: float | None = None) -> list[Hop]:
        """The nodes of a path with the fewest edges, both ends included; empty if there is none.

        With `weight`, the path has the least sum of that edge property, and each hop's `cost` is the sum so far.
        """
        try:
            done = self._run("path", type=type, key=_key_text(key), to_type=to_type, to_key=_key_text(to_key),
                             edge=_edges(edge), direction=direction, max_depth=max_depth, columns=joined(columns),
                             weight=weight, timeout=timeout and math.ceil(timeout), captions=True)
        except SluiceError as error:
            if error.reason == "no_path":
                return []
            raise
        return list(map(_hop_from_json, done.lines))

    def search(self, type: str, text: str | None = None, **options: Unpack[SearchOptions]) -> pyarrow.Table:
        """The `limit` (default: 10) rows that best match `text`, `vector` or both, best first, with a column _score.

        `where`, with its `parameters`, and `keys` choose the rows before they are ranked. `columns`, `using`, `on`,
        `language`, `metric`, `literal`, `lucene` and `exact` are the flags of `sluice search`.
        """
        return search.hits(self._run("search", **search.request(type, text, **options)))

    def sql(self, query: str, parameters: Mapping[str, Any] | Sequence[Any] = (), *, memory: int | str | None = None,
            timeout: float | None = None) -> pyarrow.Table:
        """Runs one SELECT over the types. `parameters` bind $name, or ? and $1 by position."""
        return sql_table(self._sql(sql_request(query, parameters, memory, timeout)).warn())

    def _properties(self, type: str) -> Document:
        """Empty for a label, which in an open graph may have a type's name."""
        schema = self.schema()
        if schema.get("open"):
            type = self._resolve(type)["name"]
        return dict({**schema.get("nodes", {}), **schema.get("edges", {})}.get(type, {}).get("properties", {}))

    def _resolve(self, name: str) -> Document:
        """Its meaning, such as ":Doc" for "Doc", as `name`; and those of its `types` that have rows."""
        return self._run("snapshot", types_of=name).document

    def _column_types(self, label: str) -> Document:
        return {field.name: text_type(field.type) for field in self.scan(label, limit=0).schema}

    def _sql(self, request: Document) -> Operation:
        return self._run_apart("sql", request)

    def _run_apart(self, name: str, request: Document) -> Operation:
        self._handle.pointer()
        local = self._local()
        done = local and local.run_apart(Operation(name, {**request, "branch": self._branch, "at": self.commit}))
        return done or self._run(name, **request)

    def query(self, text: str, parameters: Mapping[str, Any] | None = None, *, memory: int | str | None = None,
              timeout: float | None = None) -> Result:
        """Runs one openCypher statement that only reads. `parameters` bind $name."""
        self._handle.pointer()
        graph = self._graph()
        try:  # on a handle of its own, which blocks no other read and can be interrupted
            if graph and graph._local._is_at_path():
                return graph.query(text, parameters, branch=self._branch, at=self.commit, memory=memory,
                                   timeout=timeout)
        except SluiceError as error:
            if error.code != "NOT_FOUND" or "class" in error.details:
                raise
        except ValueError:
            pass  # the graph is closed; any other cause comes back below
        return Result(self._run("query", **query_request(text, parameters, memory=memory, timeout=timeout)).output)

    def table(self, type: str, **choice: Unpack[ScanOptions]) -> Table:
        """Like scan, but readable repeatedly. It keeps this state pinned until it is deleted."""
        pinned = copy.copy(self)
        pinned._handle = copy.copy(self._handle)
        return Table(pinned, type, dict(choice))

    def to_networkx(self) -> networkx.MultiDiGraph:
        """The whole graph. Nodes are (type, key), edge keys are (type, number), and properties are attributes."""
        return to_networkx(self)

    def splits(self, type: str, count: int | None = None) -> list[str]:
        """Divides a scan into at most `count` splits (default: one for each 64 MiB), which any process can scan.

        A split is a small JSON text. It pins nothing, so keep the snapshot open until all are read.
        """
        if count is not None and count < 1:
            raise ValueError("count is at least 1; None chooses it by the size of the type")
        return self._splits(type, count and min(count, 2**32 - 1))

    def _splits(self, type: str, count: int | None) -> list[str]:
        return self._read_text(lib.sluice_splits, c_text(type), count or 0).splitlines()

    def scan(self, type: str, *, columns: Sequence[str] | None = None, where: str | None = None,
             parameters: Mapping[str, Any] | None = None, limit: int | None = None,
             split: str | None = None) -> pyarrow.RecordBatchReader:
        """The rows of a type or label, readable once. `where` filters, like "age > 9 or id in $ids", with `parameters`.

        With one of `splits`, it reads only that split, at the split's commit.
        """
        import pyarrow

        if limit is not None and limit < 0:
            raise ValueError("limit is at least 0; None reads all rows")
        call, stream = Call(), ffi.new("struct ArrowArrayStream *")
        options = ffi.new("sluice_scan_options *", {"where": call.text(where), "limit": limit or 0})
        if columns is not None:
            columns = _names(columns)
            options.columns = call.keep(ffi.new("char *[]", [*map(call.text, columns), ffi.NULL]))
            options.column_count = len(columns)
        try:
            call.run(lib.sluice_scan_split, self._handle, c_text(type), c_text(split), options,
                     c_text(filter_parameters(parameters)), stream)
            reader = pyarrow.RecordBatchReader._import_from_c(int(ffi.cast("uintptr_t", stream)))
        finally:
            if stream.release:
                stream.release(stream)
        weakref.finalize(reader, id, self._handle.lock)  # keeps the lock, and so an unclosed temporary graph
        if limit != 0:
            return reader
        empty = pyarrow.RecordBatch.from_pylist([], reader.schema)
        return pyarrow.RecordBatchReader.from_batches(reader.schema, [empty])

    def to_arrow(self, type: str, **choice: Unpack[ScanOptions]) -> pyarrow.Table:
        """The rows of a type as a table, which unlike a scan can be queried repeatedly; takes the arguments of scan."""
        import pyarrow

        reader = self.scan(type, **choice)
        return pyarrow.Table.from_batches(list(batches(reader)), reader.schema)  # read_all defers Ctrl-C

    def to_polars(self, type: str, **choice: Unpack[ScanOptions]) -> polars.DataFrame:
        """The rows of a type as a polars frame; takes the arguments of scan."""
        import polars

        table = self.to_arrow(type, **choice)
        for i, field in enumerate(table.schema):  # json becomes its text, so that string methods work
            table = table.set_column(i, field.name, table[i].cast(getattr(field.type, "storage_type", field.type)))
        frame = polars.from_arrow(table)
        assert isinstance(frame, polars.DataFrame)
        return frame

    def to_pandas(self, type: str, **choice: Unpack[ScanOptions]) -> pandas.DataFrame:
        """The rows of a type as a pandas frame with nullable integers and booleans; takes the arguments of scan."""
        import pandas
        import pyarrow

        dtypes = {pyarrow.int32(): pandas.Int32Dtype(), pyarrow.int64(): pandas.Int64Dtype(),
                  pyarrow.uint64(): pandas.UInt64Dtype(), pyarrow.bool_(): pandas.BooleanDtype()}
        return self.to_arrow(type, **choice).to_pandas(types_mapper=dtypes.get, integer_object_nulls=True)

    def diff(self, to: Snapshot) -> list[Change]:
        """The changes that lead from this state to another of the same graph."""
        return collect("sluice_captioned_change_fn", change_from_c, lib.sluice_diff_captioned, self._handle, to._handle)
