"""Graphs. Rows are read through `snapshot`; other methods, but for `changes` and `backup`, are requests to `_run`."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import codecs
import contextlib
import functools
import json
import logging
import os
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import IO, TYPE_CHECKING, Any, Literal, Unpack, get_args, overload

from . import _command, copies, search
from ._arguments import Direction, LoadMode, MergeOptions, OnError, PathOptions, ScanOptions, SearchOptions, WriteMode
from ._call import Handle, c_text
from ._dicts import Encoder
from ._library import lib
from ._local import Local, call_library, has_one_writer, rows_in_files
from ._merges import exchange, rule_texts, run_merge
from ._operation import Operation, Progress, names_field, strict_fields
from ._retries import LostResult, receipt_without_rows
from ._sources import Input, Sources, resolve
from ._statements import Sessions, Transaction, has_uncommitted_writes
from ._values import Document, Path, Place, Schema, choice, filter_parameters, place, schema_text, to_json
from .embed import Embedder, embed
from .errors import SluiceError, refusal
from .feed import Feed, change_from_json
from .history import Blame, RowChange, blame_from_json, row_change_from_json
from .result import EXPLAIN_SECONDS, Result
from .results import (Branch, Change, Checkpoint, Collected, Commit, Copied, Difference, Hop, MergeReceipt,
                      Neighbor, Receipt, Reject)
from .snapshot import Snapshot, _key_text, joined, query_request, read_through_file, sql_request, sql_table
from .table import Table

if TYPE_CHECKING:
    import networkx
    import pandas
    import polars
    import pyarrow

    from .parts import Map

_NO_OPTIONS = (*[None] * 8, False, None, None)
_MODES = {"optimistic": lib.SLUICE_OPTIMISTIC, "single": lib.SLUICE_SINGLE, "queued": lib.SLUICE_QUEUED}
# A program may close a graph named ":memory:" and open it again, like a directory. So this maps each such absolute path
# to the newest temporary graph created for it: its path, and the object whose life keeps it on disk.
_in_memory: dict[str, tuple[str, object]] = {}


def _means_temporary(path: Path) -> bool:
    return path == ":memory:" and not os.path.isdir(path)


def _located(path: Path) -> tuple[Path, object]:
    """The path to open, and an object to keep while it is open, or None."""
    if str(path).endswith(":memory:") and not os.path.isdir(path):
        return _in_memory.get(os.path.abspath(path), (path, None))
    return path, None


def _chosen_types(types: str | Iterable[str] | None) -> list[str] | None:
    names = None if types is None else [types] if isinstance(types, str) else list(types)
    if names == []:
        raise ValueError("types is empty: name a type or label, or pass None for all")
    return names


def _decoded(content: bytes, name: str) -> str:
    """Decodes by the byte order mark, as pf_decode does. A client of a host may lack the library."""
    encoding = "UTF-8"
    if content.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        encoding = "UTF-32"
    elif content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = "UTF-16"
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content[:error.start].decode(encoding).count("\n") + 1
        raise refusal("INPUT_SYNTAX", f"{name}:{line}: invalid {encoding}") from None


def _dialect(columns: str | Sequence[str] | None = None, **fields: Any) -> Document:
    for name in ("encoding", "type"):
        if isinstance(fields.get(name), Mapping):
            fields[name] = _choices(fields[name])
    for name in ("delimiter", "quote", "escape"):
        character = fields.get(name)
        if character is not None and (len(character) != 1 or not character.isascii()):
            raise ValueError(f"{name} is one ASCII character, not {character!r}")
    if columns is not None and not isinstance(columns, str):
        columns = ",".join('"' + name.replace('"', '""') + '"' for name in columns)
    if fields.get("as_before") is False:
        fields["no_as_before"] = True
    return {**fields, "columns": columns}


def infer_schema(data: Sources, **dialect: Any) -> Document:
    """The schema with which `data` would load. Takes the sources of Graph.load and its arguments for reading files."""
    operation = Operation("infer", _dialect(**dialect), resolve(data))
    with rows_in_files(operation):
        call_library(operation)
    return operation.document


def _choices(value: str | Mapping[str, Any] | Iterable[str]) -> list[str]:
    """The TYPE=VALUE items of a repeatable flag. In a dict, a value is a text, a number, several names, or None."""
    if not isinstance(value, Mapping):
        return [value] if isinstance(value, str) else list(value)
    return [f"{name}={each if isinstance(each, (str, int)) else ','.join(each or ())}" for name, each in value.items()]


def schema_at(path: Path | Graph, request: Document) -> Document:
    """The schema of the branch that a request writes; empty if there is no such graph or branch yet."""
    branch = request.get("from" if request.get("create_branch") else "branch")
    try:
        with contextlib.nullcontext(path) if isinstance(path, Graph) else Graph.open(path, write=False) as graph:
            if request.get("create_branch"):
                with contextlib.suppress(SluiceError):  # it may be a commit or checkpoint instead
                    return graph.schema(branch=branch)
                return graph.schema(at=branch)
            return graph.schema(branch=branch)
    except SluiceError as error:
        if error.code == "NOT_FOUND" or (error.code in ("UNSUPPORTED_FORMAT", "USAGE") and not isinstance(path, Graph)):
            return {}
        raise


def _report_emptied(result: Document, emptied: list[str] | None) -> None:
    """Logs, since a warning that a filter turns into an exception would hide the commit."""
    if emptied is not None:
        emptied.extend(result.get("emptied", ()))
    elif result.get("emptied"):
        logging.getLogger("sluice.sync").warning(
            "the input lacks %s, so the sync %s the stored values; keep= preserves a property, "
            "except in changed rows without a key",
            ", ".join(result["emptied"]), "removed" if result["commit"] else "would remove")


def import_graph(path: Path | Graph, *data: Path | Sources, progress: Progress | None = None,
                 rejects: list[Reject] | None = None, workers: int | None = None, operation: str | None = None,
                 emptied: list[str] | None = None, strict: bool = True, allow: str | Iterable[str] = (),
                 **flags: Any) -> Document:
    """`sluice import`: infers the types of `data`, creates the graph at `path` if needed, and loads it.

    `path` may also be an open or connected graph. `operation`, `emptied`, `strict` and `allow` are as for Graph.load.
    Each of `data` is a file, directory or glob, or typed sources as for Graph.load. Other arguments are the command's
    flags; repeatable ones take a list, one text, or a dict such as key={"City": "code"}.
    The graph remembers links and formats (see Graph.imports); as_before=False ignores the formats.
    workers=0 runs in this process. Returns the command's JSON result, with the
    lines of its report in "decisions". After a refusal, the error's `report` has them, with every question.
    """
    inputs = [each for source in data for each in
              ([Input("", os.fspath(source))] if isinstance(source, (str, os.PathLike)) else
               resolve(source))]
    request = {name.rstrip("_"): os.fspath(value) if isinstance(value, os.PathLike) else value
               for name, value in _dialect(workers=workers or None, **strict_fields(strict, allow), **flags).items()}
    request.update({name: _choices(request[name])
                    for name in ("key", "edge_key", "endpoints", "link", "positions", "identify_by")
                    if request.get(name) is not None})
    if operation is not None:
        request["op_id"] = operation
    job = Operation("import", request, inputs, None, progress, rejects, read_schema=lambda: schema_at(path, request))
    with rows_in_files(job):
        try:
            if isinstance(path, Graph):
                path._import(job, workers)
            else:
                _import_here(job, os.fspath(_located(path)[0]), workers)
        except SluiceError as error:
            error.report = {"decisions": job.info}
            raise
    _report_emptied(job.document, emptied)
    return {**job.document, "decisions": job.info}


def _import_here(operation: Operation, path: str, workers: int | None) -> None:
    if has_uncommitted_writes() and has_one_writer(path):  # this thread's transaction could hold up workers
        workers, operation.request["workers"] = 0, None
    if workers == 0 or not _command.HAS_WORKERS or (workers is None and _command.find() is None):
        call_library(operation, path=path)
    else:
        _command.run(operation, path)


class Graph:
    """A graph, made by `create`, `open` or `temporary`. A context manager."""

    def __init__(self, handle: Local, path: str = "") -> None:
        if not isinstance(handle, Local):
            raise TypeError("use Graph.open(path) for an existing graph, or Graph.create(path, schema) for a new one")
        self._local = handle
        self._sessions = Sessions(handle.open_another)
        self._query = self._sessions.run
        self.path = path
        self._remove: Callable[[], None] | None = None

    @classmethod
    def create(cls, path: Path, schema: Schema | None = None, *, mode: WriteMode = "optimistic") -> Graph:
        """Creates a graph in the new directory `path` and opens it for writing.

        Without a schema the graph is open: statements add labels and properties as they need them.
        The schema {"shared_types": True} makes an open graph whose labels share one table, for many sets of labels.
        The path ":memory:" means `temporary`, unless such a directory exists; this process can `open` the newest again.
        """
        if _means_temporary(path):
            _in_memory[os.path.abspath(path)], graph = cls._create_in_memory(schema, mode)
            return graph
        return cls._create(lib.sluice_create, path, schema, mode)

    @classmethod
    def open_or_create(cls, path: Path, schema: Schema | None = None, *, mode: WriteMode = "optimistic") -> Graph:
        """Opens the graph at `path` for writing, and first creates it if there is none.

        Workers that start together all get the same graph. An existing graph keeps its schema and mode.
        It is refused with USAGE if it lacks a type, key or unique constraint of `schema`.
        """
        if _means_temporary(path):
            if os.path.abspath(path) not in _in_memory:
                entry, graph = cls._create_in_memory(schema, mode)
                graph.close()
                _in_memory.setdefault(os.path.abspath(path), entry)  # another thread may have been faster
            cls._create(lib.sluice_open_or_create, _located(path)[0], schema, mode).close()  # checks the schema
            return cls.open(path)
        return cls._create(lib.sluice_open_or_create, path, schema, mode)

    @classmethod
    def clone(cls, source: Path, path: Path, *, replica: bool = False, branch: str | None = None,
              depth: int | None = None, expiry: str | None = None, progress: Progress | None = None) -> Graph:
        """Makes a writable clone in the new directory `path`, and opens it. With replica=True, it is read-only.

        `source` is a directory, an s3:// address, or a graph's URL, whose token is the variable SLUICE_TOKEN.
        With expiry="local", only a replica's own gc expires history. `progress` receives the commits and bytes so far.
        """
        request = {"source": os.fspath(source), "replica": bool(replica), "branch": branch, "depth": depth,
                   "expiry": expiry}
        cloning = Operation("clone", {name: value for name, value in request.items() if value is not None},
                            progress=progress)
        call_library(cloning, path=os.fspath(path))
        cloning.log_warnings("sluice.replica")
        return cls.open(path)

    @classmethod
    def temporary(cls, schema: Schema | None = None, *, mode: WriteMode = "optimistic") -> Graph:
        """Creates a private graph in a temporary directory. `close` deletes it, so finish all reads first."""
        from . import _temporary  # a mere client of a host needs no fcntl

        graph, directory = _temporary.create(lambda path: cls.create(path, schema, mode=mode))
        # Snapshots, scans, feeds, results and transactions all refer to this lock, and may outlive an unclosed Graph.
        graph._remove = weakref.finalize(graph._local.reader.lock, directory.remove)
        return graph

    @classmethod
    def _create_in_memory(cls, schema: Schema | None, mode: WriteMode) -> tuple[tuple[str, object], Graph]:
        """An entry for `_in_memory`, and its graph."""
        graph = cls.temporary(schema, mode=mode)
        graph._remove = None
        return (graph.path, graph._local.reader.lock), graph

    @classmethod
    def _create(cls, function: Any, path: Path, schema: Schema | None, mode: str) -> Graph:
        text = schema_text({"open": True} if schema is None else schema)
        created = Handle("graph").open(function, c_text(path), text, len(text), _MODES[choice(mode, _MODES)])
        return cls(Local(path, True, created), os.fspath(path))

    @classmethod
    def open(cls, path: Path, *, write: bool = True) -> Graph:
        """Opens a graph; write=False changes nothing on disk."""
        if isinstance(path, str) and path.startswith(("http://", "https://")):
            raise refusal("USAGE", "Graph.open takes a directory or an s3:// address",
                          "sluice.connect(url, token=...) opens a graph on a host")
        path, keeper = _located(path)
        if _means_temporary(path):
            raise SluiceError({"code": "NOT_FOUND", "reason": "no_graph", "committed": False, "acknowledged": False,
                               "message": '":memory:" names no graph that this process has created',
                               "hint": 'it means Graph.temporary(); create "./:memory:" for a graph that lasts'})
        graph = cls(Local(path, write), os.fspath(path))
        if keeper is not None:
            weakref.finalize(graph._local.reader.lock, lambda _kept: None, keeper)
        return graph

    def close(self) -> None:
        """Closes the graph. Its snapshots, scans and feeds stay valid, and calls in progress complete."""
        self._local.close()
        self._sessions.close()
        if self._remove:
            self._remove()

    def __enter__(self) -> Graph:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()

    def _is_closed(self) -> bool:
        return self._local.reader.closed

    def __repr__(self) -> str:
        """Reads nothing, so that it neither waits nor fails."""
        return f"<Graph {self.path!r}{', closed' if self._is_closed() else ''}>"

    def _repr_html_(self) -> str | None:
        if self._is_closed():
            return None
        with self.snapshot() as snapshot:
            return snapshot._summary(f"{self!r} at generation {snapshot.generation}")._repr_html_()

    @property
    def id(self) -> str:
        """The graph's UUID."""
        return self._local.id()

    def _run(self, name: str, /, *, data: Sources = (), actor: str | None = None, progress: Progress | None = None,
             rejects: list[Reject] | None = None, sink: IO[bytes] | None = None, **request: Any) -> Operation:
        fields = {field.rstrip("_"): value for field, value in request.items() if value is not None}
        return self._local.run(Operation(name, fields, resolve(data), actor, progress, rejects, sink=sink,
                                         read_schema=lambda: schema_at(self, fields)))

    def _import(self, operation: Operation, workers: int | None) -> None:
        _import_here(operation, self.path, workers)

    # ---- statements ----

    def query(self, text: str, parameters: Mapping[str, Any] | None = None, *, branch: str | None = None,
              at: Place | None = None, memory: int | str | None = None, timeout: float | None = None,
              message: str | None = None, actor: str | None = None, operation: str | None = None,
              if_head: str | None = None, dry_run: bool = False, import_dir: Path | None = None,
              workers: int | None = None) -> Result:
        """Runs one openCypher statement. `parameters` bind $name. A write is one commit, durable when this returns.

        LOAD CSV reads only below `import_dir`. With `workers`, that many processes may store the rows of a large write.
        """
        given = (branch, at, memory, timeout, message, actor, operation, if_head, dry_run, import_dir, workers)
        if given == _NO_OPTIONS:
            result = self._query(text, parameters, None)
        else:
            run = functools.partial(self._query_with_workers, workers=workers) if workers else self._query
            try:
                result = run(text, parameters, {
                    "branch": branch, "at": place(at), "memory": memory, "timeout": timeout, "message": message,
                    "actor": actor, "operation": operation, "if_head": if_head, "dry_run": bool(dry_run), **({} if
                    import_dir is None else {"import_dir": os.fspath(import_dir)})})
            except SluiceError as error:
                if (receipt := receipt_without_rows(error)) is None:
                    raise
                return LostResult(error, receipt)
        if result._summary is None:
            result._explain = functools.partial(self._query, "EXPLAIN " + text, None,
                                                {"branch": branch, "at": place(at), "timeout": EXPLAIN_SECONDS})
        return result

    def _query_with_workers(self, text: str, parameters: Mapping[str, Any] | None, options: Document,
                            workers: int) -> Result:
        request = query_request(text, parameters, workers=workers, **options)
        operation = Operation("query", request, actor=request.pop("actor", None))
        if not operation.writes or not self._local.uses_pool(operation):
            return self._query(text, parameters, options)
        self._local.run_in_pool(operation)
        return Result(operation.output)

    def transaction(self, *, branch: str | None = None, message: str | None = None, actor: str | None = None,
                    operation: str | None = None, retry: bool = False, defer_unique: bool = False) -> Transaction:
        """Starts a transaction, whose statements commit together.

        In the single and queued modes it holds up the writes of other threads from its first write on.
        Pass `retry` after a conflict: a host then gives it a turn, and takes its snapshot at its first statement.
        With `defer_unique`, its statements may leave duplicates of unique values, and only the commit checks them.
        """
        return Transaction(self._sessions, branch, operation, defer_unique, message=message, actor=actor)

    # ---- reading ----

    def snapshot(self, branch: str | None = None, at: Place | None = None) -> Snapshot:
        """Pins the head of a branch (default: main), or a place on it, such as a commit, a time or "head~1"."""
        return Snapshot(self, self._branch_of(branch, at), at)

    def _branch_of(self, branch: str | None, at: Place | None) -> str | None:
        """The branch on which a snapshot finds its commit again: for "draft~1" that is draft."""
        if not isinstance(at, str) or "~" not in at or at.startswith("head~"):
            return branch
        return self._run("snapshot", branch=branch, at=at).document.get("branch", branch)

    def schema(self, *, branch: str | None = None, at: Place | None = None) -> Document:
        """The schema, as in a schema file. apply_schema and create take it back."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.schema()

    def count(self, type: str, *, branch: str | None = None, at: Place | None = None) -> int:
        """The number of rows of a type or label."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.count(type)

    def get(self, type: str, key: Any, *, typed: bool = False, branch: str | None = None,
            at: Place | None = None) -> Document | None:
        """A node by its key, or None. typed=True returns dates, timestamps, decimals and bytes as Python objects."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.get(type, key, typed=typed)

    def neighbors(self, type: str, key: Any, *, edge: str | Sequence[str] | None = None,
                  direction: Direction = "out", depth: int = 1, where: str | None = None,
                  parameters: Mapping[str, Any] | None = None, columns: Sequence[str] = (), branch: str | None = None,
                  at: Place | None = None) -> list[Neighbor]:
        """The nodes reachable from one node over at most `depth` edges, breadth first."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.neighbors(type, key, edge=edge, direction=direction, depth=depth, where=where,
                                      parameters=parameters, columns=columns)

    def shortest_path(self, type: str, key: Any, to_type: str, to_key: Any, *, branch: str | None = None,
                      at: Place | None = None, **options: Unpack[PathOptions]) -> list[Hop]:
        """A path with the fewest edges, or an empty list; takes the arguments of Snapshot.shortest_path."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.shortest_path(type, key, to_type, to_key, **options)

    def search(self, type: str, text: str | None = None, *, branch: str | None = None, at: Place | None = None,
               **options: Unpack[SearchOptions]) -> pyarrow.Table:
        """The rows that best match `text`, `vector` or both, with _score; takes the arguments of Snapshot.search."""
        return search.hits(self._run("search", branch=branch, at=place(at), **search.request(type, text, **options)))

    def sql(self, query: str, parameters: Mapping[str, Any] | Sequence[Any] = (), *, branch: str | None = None,
            at: Place | None = None, memory: int | str | None = None, timeout: float | None = None) -> pyarrow.Table:
        """Runs one SELECT over the types. `parameters` bind $name, or ? and $1 by position."""
        return sql_table(self._sql(sql_request(query, parameters, memory, timeout), branch, at).warn())

    def _sql(self, request: Document, branch: str | None, at: Place | None) -> Operation:
        if done := self._local.run_apart(Operation("sql", {**request, "branch": branch, "at": place(at)})):
            return done
        with self.snapshot(branch, at) as snapshot:
            return snapshot._sql(request)

    def table(self, type: str, *, branch: str | None = None, at: Place | None = None,
              **choice: Unpack[ScanOptions]) -> Table:
        """Like scan, but readable repeatedly. It pins its state until it is deleted."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.table(type, **choice)

    def to_networkx(self, *, branch: str | None = None, at: Place | None = None) -> networkx.MultiDiGraph:
        """The whole graph. Nodes are (type, key), edge keys are (type, number), and properties are attributes."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.to_networkx()

    def scan(self, type: str, *, columns: Sequence[str] | None = None, where: str | None = None,
             parameters: Mapping[str, Any] | None = None, limit: int | None = None, branch: str | None = None,
             at: Place | None = None, split: str | None = None) -> pyarrow.RecordBatchReader:
        """The rows of a type or split, readable once. The reader pins their state until it is closed or deleted."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.scan(type, columns=columns, where=where, parameters=parameters, limit=limit, split=split)

    def sorted_scan(self, type: str, *, columns: Sequence[str] | None = None, where: str | None = None,
                    parameters: Mapping[str, Any] | None = None, limit: int | None = None, branch: str | None = None,
                    at: Place | None = None, workers: int | None = None, memory: int | str | None = None,
                    progress: Progress | None = None) -> pyarrow.RecordBatchReader:
        """Like scan, but ordered by key (edges by both endpoints). The rows are first sorted into a temporary file."""
        return read_through_file(lambda file: self._run(
            "scan", type=type, columns=joined(columns), where=where, params=filter_parameters(parameters), limit=limit,
            order_by="key", format="arrow", branch=branch, at=place(at), workers=workers, memory=memory,
            progress=progress, sink=file))

    def to_arrow(self, type: str, *, branch: str | None = None, at: Place | None = None,
                 **choice: Unpack[ScanOptions]) -> pyarrow.Table:
        """The rows of a type as a table, which unlike a scan can be queried repeatedly; takes the arguments of scan."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.to_arrow(type, **choice)

    def to_polars(self, type: str, *, branch: str | None = None, at: Place | None = None,
                  **choice: Unpack[ScanOptions]) -> polars.DataFrame:
        """The rows of a type as a polars frame; takes the arguments of scan."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.to_polars(type, **choice)

    def to_pandas(self, type: str, *, branch: str | None = None, at: Place | None = None,
                  **choice: Unpack[ScanOptions]) -> pandas.DataFrame:
        """The rows of a type as a pandas frame; takes the arguments of scan."""
        with self.snapshot(branch, at) as snapshot:
            return snapshot.to_pandas(type, **choice)

    def describe(self, type: str | None = None, *, branch: str | None = None,
                 at: Place | None = None) -> dict[str, Document]:
        """Row counts and column statistics of one type or all, by type name."""
        return {each["type"]: each for each in self._run("describe", type=type, branch=branch, at=place(at)).lines}

    def export(self, directory: Path, *, format: str = "csv", force: bool = False, branch: str | None = None,
               at: Place | None = None, progress: Progress | None = None, **flags: Any) -> Document:
        """Writes each type to a file in `directory`, or with the format `graphml` or `cypher` the whole graph to one.
        Other arguments are the flags of `sluice export`."""
        return self._run("export", directory=os.fspath(directory), format=format, force=force, branch=branch,
                         at=place(at), progress=progress, **flags).document

    # ---- writing ----

    def mutate(self, changes: str | bytes | Iterable[Mapping[str, Any]], *, branch: str | None = None,
               message: str | None = None, actor: str | None = None, operation: str | None = None,
               if_head: str | None = None, dry_run: bool = False, workers: int | None = None,
               memory: int | str | None = None, progress: Progress | None = None) -> Receipt:
        """Commits changes atomically: dicts or JSON Lines, as `sluice mutate` takes them."""
        if isinstance(changes, bytes):
            changes = _decoded(changes, "batch")
        elif isinstance(changes, (Mapping, os.PathLike)) or hasattr(changes, "columns"):
            cure = ("put one change in a list" if isinstance(changes, Mapping) else "pass the file's text"
                    if isinstance(changes, os.PathLike) else "load({type: frame}, mode='upsert') writes a frame")
            raise TypeError(f"mutate takes a list of changes, not a {type(changes).__name__}: {cure}")
        elif not isinstance(changes, str):
            changes = "\n".join(Encoder(lambda: schema_at(self, {"branch": branch})).changes(changes))
        if changes and not changes.endswith("\n"):
            changes += "\n"  # as a C batch does, so that a retry has the same digest
        done = self._run("mutate", text=changes, branch=branch, message=message, actor=actor, op_id=operation,
                         if_head=if_head, dry_run=bool(dry_run), workers=workers, memory=memory, progress=progress)
        done.log_warnings("sluice.load")
        return done.receipt

    def load(self, data: Sources, *, mode: LoadMode = "insert", branch: str | None = None, message: str | None = None,
             actor: str | None = None, operation: str | None = None, if_head: str | None = None, dry_run: bool = False,
             progress: Progress | None = None, on_error: OnError = "fail", max_errors: int | None = None,
             rejects: list[Reject] | None = None, create_branch: bool = False, start: str | None = None,
             ignore_unknown: bool = False, format: str | None = None, delimiter: str | None = None,
             quote: str | None = None, escape: str | None = None, null: str | Sequence[str] | None = None,
             no_header: bool = False,
             columns: str | Sequence[str] | None = None, index: bool = False, compress: bool = False,
             workers: int | None = None, memory: int | str | None = None, detach: bool = False,
             where: str | None = None, max_deleted: int | str | None = None, evolve: bool = False,
             schema_changes: list[str] | None = None, keep: str | Sequence[str] | None = None,
             emptied: list[str] | None = None, strict: bool = True, allow: str | Iterable[str] = (),
             identify_by: str | Iterable[str] = (), **flags: Any) -> Receipt:
        """Loads rows as one commit. Each type has a file, directory, glob, frame, Arrow stream, dicts, or a list.

        `progress` receives rows and bytes. on_error="skip" skips at most `max_errors` bad rows and appends them to
        `rejects`. create_branch=True creates `branch` at `start`. `workers`, `memory` or a large input start worker
        processes; workers=0 never does. mode="delete" deletes the rows with the given keys, and with detach=True their
        edges too. mode="sync" makes the types, or their rows that match `where`, equal to the input, and fails if that
        would delete more than `max_deleted` rows (100, or "5%"; by default half of a type). Properties that the input
        lacks stay. If it is JSON or dicts, or had them in an import, name them in `keep`, or allow "values-removed";
        each one that then loses values is appended to `emptied`, or else logged.
        evolve=True changes the schema as the rows need, and appends each step to `schema_changes`.
        Warnings go to the logger `sluice.load`, and to the receipt's `coded_warnings`. A warning that data may be
        misread, united or dropped fails the load, unless `allow` has its code or strict=False.
        Other arguments are the flags of `sluice load`, such as trim=True and type={"Person.zip": "string"}.
        """
        skips = choice(on_error, ("fail", "skip")) == "skip"
        if max_errors is not None and max_errors < 1:
            raise ValueError("max_errors is at least 1")
        dialect = _dialect(columns, format=format, delimiter=delimiter, quote=quote, escape=escape, null=null,
                           no_header=bool(no_header), ignore_unknown=bool(ignore_unknown),
                           encoding=flags.pop("encoding", None), type=flags.pop("type", None))
        choice(mode, get_args(LoadMode))
        done = self._run("load", mode=mode, detach=bool(detach), where=where, max_deleted=max_deleted, data=data,
                         branch=branch, message=message, actor=actor, op_id=operation, if_head=if_head,
                         dry_run=bool(dry_run), progress=progress, on_error=on_error,
                         max_errors=max_errors if skips else None, rejects=rejects, create_branch=bool(create_branch),
                         from_=start if create_branch else None, index=bool(index), compress=bool(compress),
                         workers=workers, memory=memory, evolve=bool(evolve), keep=names_field(keep),
                         identify_by=names_field(identify_by), **strict_fields(strict, allow), **dialect, **flags)
        done.log_warnings("sluice.load")
        if mode == "sync":
            _report_emptied(done.document, emptied)
        if evolve and schema_changes is not None:
            schema_changes.extend(step["text"] for step in done.document["schema_changes"])
        return done.receipt_with_warnings()

    def embed(self, type: str, property: str, *, source: str | Sequence[str], using: Embedder, model: str,
              where: str | None = None, parameters: Mapping[str, Any] | None = None, batch_size: int = 256,
              branch: str | None = None, single_commit: bool = False) -> int:
        """Sets a vector property from the text in `source`, where that or `model` has changed since the last run.

        `using` takes a list of texts and returns a vector for each. Each batch is a commit. Returns the rows updated.
        With `single_commit`, it declares the properties that are missing, and commits all vectors together at the end.
        """
        return embed(self, type, property, source, using, model, where, parameters, batch_size, branch, single_commit)

    def apply_schema(self, schema: Schema, *, allow_data_loss: bool = False, branch: str | None = None,
                     message: str | None = None, operation: str | None = None, if_head: str | None = None,
                     workers: int | None = None, memory: int | str | None = None, strict: bool = True,
                     allow: str | Iterable[str] = ()) -> Receipt:
        """Changes the schema of a branch, as one commit. `workers` and `memory` apply if it must rewrite rows.

        `strict` and `allow` are as for load().
        """
        return self._run("schema_apply", text=_decoded(schema_text(schema), "schema"), branch=branch, message=message,
                         allow_data_loss=bool(allow_data_loss), op_id=operation, if_head=if_head, workers=workers,
                         memory=memory, **strict_fields(strict, allow)).receipt_with_warnings()

    def open_schema(self, *, branch: str | None = None, message: str | None = None, operation: str | None = None,
                    if_head: str | None = None, points: bool = False) -> Receipt:
        """Opens the schema of a branch, so that writes add the labels and properties that they use.

        With `points`, the tag `$point` in JSON is a point from now on. If nothing changes, there is no commit.
        """
        return self._run("schema_open", branch=branch, message=message, op_id=operation, if_head=if_head,
                         points=bool(points)).receipt

    def add_property(self, type: str, name: str, value_type: str, *, default: Any = None, branch: str | None = None,
                     message: str | None = None) -> Receipt:
        """Adds a property to a type, such as add_property("Person", "city", "string"), as one commit.

        Existing rows get `default`. Without one, the property is nullable. Adding the same property again does nothing.
        """
        definition = (value_type.rstrip("?") + "?" if default is None else
                      {"type": value_type, "default": json.loads(to_json(default))})

        def add(schema: Document) -> None:
            types = {**schema.get("nodes", {}), **schema.get("edges", {})}
            if type not in types:
                raise refusal("USAGE", "the schema has no such type", text=f'there is no type "{type}"')
            if types[type].setdefault("properties", {}).setdefault(name, definition) != definition:
                raise refusal("USAGE", "the type already has this property", "apply_schema changes a property",
                              text=f"{type}.{name} exists with another definition")

        return self._edit_schema(add, branch, message)

    def _edit_schema(self, edit: Callable[[Document], None], branch: str | None, message: str | None) -> Receipt:
        while True:  # another pass means that another writer has changed the schema
            with self.snapshot(branch) as snapshot:
                schema, commit = snapshot.schema(), snapshot.commit
            edit(schema)
            try:
                return self._run("schema_apply", text=_decoded(schema_text(schema), "schema"), branch=branch,
                                 message=message, if_schema=commit).receipt_with_warnings()
            except SluiceError as error:
                if error.code != "READ_SET_CHANGED":
                    raise

    # ---- history ----

    def log(self, branch: str | None = None, *, limit: int | None = None) -> list[Commit]:
        """The commits of a branch, newest first."""
        return [Commit(each["commit"], tuple(each["parents"]), each["operation_id"], each["generation"], each["index"],
                       datetime.fromisoformat(each["time"]), each["kind"], each["actor"], each["message"],
                       each["inserted"], each["updated"], each["deleted"])
                for each in self._run("log", branch=branch, limit=limit).lines]

    def diff(self, a: Place, b: Place, *, branch: str | None = None, memory: int | str | None = None,
             progress: Progress | None = None, since_fork: bool = False,
             types: str | Iterable[str] | None = None) -> list[Change]:
        """The changes between two places on a branch, or between the heads of two branches.

        With `since_fork`, only those of `b` since the last commit that it shares with `a`.
        `types` chooses rows by type, label or relationship type, such as "Person" or [":Person", "[:KNOWS]"].
        """
        (older, at), (newer, to) = self._place_or_branch(branch, a), self._place_or_branch(branch, b)
        done = self._run("snapshot_diff", branch=older, at=at, to_branch=newer, to=to, memory=memory, progress=progress,
                         since_fork=bool(since_fork) or None, type=_chosen_types(types), captions=True)
        return list(map(change_from_json, done.lines))

    def diff_summary(self, a: Place, b: Place, *, branch: str | None = None, workers: int | None = None,
                     memory: int | str | None = None, progress: Progress | None = None,
                     since_fork: bool = False, by: str = "type",
                     types: str | Iterable[str] | None = None) -> dict[str, Difference]:
        """The counts of `diff` for each type whose rows or definition differ. It holds no rows in memory.

        by="label" counts for each label instead, such as ":Person" or "[:KNOWS]", and by="both" for both.
        """
        done = self._run("diff", from_=place(a), to=place(b), branch=branch, workers=workers, memory=memory,
                         progress=progress, since_fork=bool(since_fork), by=choice(by, ("type", "label", "both")),
                         type=_chosen_types(types))
        found: dict[str, Difference] = {}
        for each in done.lines:
            counts = Difference._make(map(each.get, Difference._fields))
            if dropped := found.get(each["type"]):  # a dropped type precedes the one that took its name
                counts = counts._replace(deleted=counts.deleted + dropped.deleted, schema="replaced")
            found[each["type"]] = counts
        return found

    def _place_or_branch(self, branch: str | None, name: Place) -> tuple[str | None, str | None]:
        try:
            with self.snapshot(branch, name):
                return branch, place(name)
        except SluiceError as error:
            if error.code != "USAGE" or all(found.name != name for found in self.branches()):
                raise
        return str(name), None

    def changes(self, since: Place | None = None, *, branch: str | None = None) -> Feed:
        """The changes of a branch after a cursor, commit or other place (default: all of them)."""
        return Feed(self, branch, since)

    @overload
    def history(self, type: str, key: Any, to_key: Any = None, *, blame: Literal[False] = False,
                branch: str | None = None, at: Place | None = None) -> list[RowChange]: ...

    @overload
    def history(self, type: str, key: Any, to_key: Any = None, *, blame: Literal[True],
                branch: str | None = None, at: Place | None = None) -> list[Blame]: ...

    def history(self, type: str, key: Any, to_key: Any = None, *, blame: bool = False,
                branch: str | None = None, at: Place | None = None) -> list[RowChange] | list[Blame]:
        """The changes of the node with this key or unique value, or of the edges from it to `to_key`, newest first.

        blame=True gives each present property instead, with the commit that last set it.
        NOT_FOUND if there is no such row.
        """
        lines = self._run("history", type=type, key=_key_text(key), blame=bool(blame) or None, branch=branch,
                          to_key=None if to_key is None else _key_text(to_key), at=place(at)).lines
        return list(map(blame_from_json, lines)) if blame else list(map(row_change_from_json, lines))

    def revert(self, to: Place, *, branch: str | None = None, message: str | None = None, operation: str | None = None,
               if_head: str | None = None, strict: bool = True, allow: str | Iterable[str] = ()) -> Receipt:
        """Publishes an older state as a new commit. `strict` and `allow` are as for load()."""
        done = self._run("revert", to=place(to), branch=branch, message=message, op_id=operation, if_head=if_head,
                         **strict_fields(strict, allow))
        done.log_warnings("sluice.merge")
        return done.receipt_with_warnings()

    def undo(self, commit: Place, *, branch: str | None = None, on_conflict: str = "fail",
             rules: Mapping[str, str] | None = None, pair: str | Iterable[str] = (), dry_run: bool = False,
             message: str | None = None, operation: str | None = None, if_head: str | None = None,
             workers: int | None = None, memory: int | str | None = None, progress: Progress | None = None,
             strict: bool = True, allow: str | Iterable[str] = (), keep_apart: bool = False) -> Receipt:
        """Reverses one commit and keeps the later ones, as a new commit, or raises MergeConflict.

        The options are those of merge(). "ours" is the branch as it is now, and "theirs" the state before `commit`.
        The rule "sum" subtracts the commit's change from a number that later commits have changed too.
        """
        return run_merge(self, "undo", on_conflict, pair, rules, commit=place(commit), branch=branch,
                         dry_run=bool(dry_run), message=message, op_id=operation, if_head=if_head,
                         workers=workers, memory=memory, progress=progress, keep_apart=bool(keep_apart) or None,
                         **strict_fields(strict, allow)).receipt_with_warnings()

    def branches(self) -> list[Branch]:
        """All branches."""
        return [Branch(each["branch"], None, 0, None) if each["damaged"] else
                Branch(each["branch"], each["head"], each["generation"], datetime.fromisoformat(each["time"]))
                for each in self._run("branch_list").lines]

    def create_branch(self, name: str, start: str | None = None) -> None:
        """Creates a branch at a branch, commit or checkpoint (default: main)."""
        self._run("branch_create", name=name, from_=start)

    def delete_branch(self, name: str) -> None:
        """Deletes a branch."""
        self._run("branch_delete", name=name)

    def merge(self, source: str, *, into: str | None = None, on_conflict: str = "fail", delete_source: bool = False,
              message: str | None = None, operation: str | None = None, if_head: str | None = None,
              workers: int | None = None, memory: int | str | None = None,
              progress: Progress | None = None, dry_run: bool = False, pair: str | Iterable[str] = (),
              rules: Mapping[str, str] | None = None, strict: bool = True,
              allow: str | Iterable[str] = (), keep_apart: bool = False) -> MergeReceipt:
        """Merges a branch into another (default: main), as one commit, or raises MergeConflict.

        dry_run=True gives the same outcome, counts or conflicts, and changes nothing.
        `pair` names what identifies new rows without a declared key, such as "KNOWS" or "Person.name".
        keep_apart=True keeps both of two equal rows that the branches have added.
        `rules` settles properties that both sides changed, such as {"mentions": "sum", "Person.created": "min"}. The
        rules are "ours", "theirs", "min", "max" and "sum", and they override those of the target's schema.
        `strict` and `allow` are as for load().
        """
        done = run_merge(self, "merge", on_conflict, pair, rules, source=source, into=into, message=message,
                         op_id=operation, if_head=if_head, dry_run=bool(dry_run),
                         delete_source=bool(delete_source), workers=workers, memory=memory, progress=progress,
                         keep_apart=bool(keep_apart) or None, **strict_fields(strict, allow))
        merged = MergeReceipt(done.document["outcome"], done.receipt_with_warnings(),
                              done.document.get("branch_deleted", False))
        merged.settled = done.document.get("settled", 0)
        return merged

    def set_merge_rules(self, rules: Mapping[str, str | None], *, branch: str | None = None,
                        message: str | None = None, operation: str | None = None,
                        if_head: str | None = None) -> Receipt:
        """Stores rules for merges into a branch, as one commit. They are as for merge(), and None drops one.

        Other stored rules stay.
        """
        if not rules:
            raise ValueError("there is no rule to set")
        return self._run("schema_apply", text="", merge_rule=rule_texts(rules), branch=branch, message=message,
                         op_id=operation, if_head=if_head).receipt_with_warnings()

    def imports(self, *, branch: str | None = None, at: Place | None = None) -> list[Document]:
        """What the branch remembers of its imports: dicts with a "name", a "kind" and the command's "flags"."""
        return self._run("imports_show", branch=branch, at=place(at)).lines

    def forget_imports(self, *names: str, branch: str | None = None, message: str | None = None,
                       operation: str | None = None, if_head: str | None = None) -> Receipt:
        """Removes these names of `imports` from what a branch remembers, as one commit. Rows and edges stay."""
        return self._run("imports_forget", names=list(names), branch=branch, message=message, op_id=operation,
                         if_head=if_head).receipt

    def checkpoints(self) -> list[Checkpoint]:
        """All checkpoints."""
        return [Checkpoint(each["checkpoint"], each["commit"], each["generation"], each["index"],
                           datetime.fromisoformat(each["time"])) for each in self._run("checkpoint_list").lines]

    def create_checkpoint(self, name: str, *, branch: str | None = None, at: Place | None = None) -> None:
        """Names the head of a branch, or a place on it, and protects it from gc."""
        self._run("checkpoint_create", name=name, branch=branch, at=place(at))

    def delete_checkpoint(self, name: str) -> None:
        """Deletes a checkpoint."""
        self._run("checkpoint_delete", name=name)

    # ---- clones ----

    def fetch(self, *, progress: Progress | None = None) -> Document:
        """Receives the origin's commits on "origin/main". The result counts the "commits", "files" and "bytes"."""
        done = self._run("fetch", progress=progress)
        done.log_warnings("sluice.replica")
        return done.document

    def pull(self, *, branch: str | None = None, message: str | None = None, operation: str | None = None,
             if_head: str | None = None, **options: Unpack[MergeOptions]) -> Document:
        """Fetches, and merges "origin/main" into `branch` (default: main), or raises MergeConflict.

        The other arguments are as for merge(), where "ours" is the clone. The result is that of fetch(), with the
        merge's "outcome" and counts. A replica only fetches, and takes no argument but `progress`.
        """
        return exchange(self, "pull", dict(branch=branch, message=message, op_id=operation, if_head=if_head), **options)

    def push(self, *, branch: str | None = None, message: str | None = None, merge: bool = False,
             **options: Unpack[MergeOptions]) -> Document:
        """Sends the changes of `branch` (default: main) to the origin, which merges them as one commit.

        It fails if the origin has changes that the branch lacks. With merge=True it pulls first, with the options of
        pull(). The result has the number of "commits" that were sent, and the id of the "origin_commit".
        """
        return exchange(self, "push", dict(branch=branch, message=message, merge=bool(merge)), **options)

    def remote(self, *, branch: str | None = None, set_url: Path | None = None, expiry: str | None = None,
               detach: bool = False) -> Document:
        """A clone's "origin", and the commits that `branch` is "ahead" and "behind". The rest change that link."""
        return self._run("remote", branch=branch, set_url=None if set_url is None else os.fspath(set_url),
                         expiry=expiry, detach=bool(detach)).document

    # ---- maintenance ----

    def _maintain(self, name: str, map: Map | None, **request: Any) -> Document:
        if map is None:
            return self._run(name, **request).document
        from ._maintain import maintain  # which imports this module

        return maintain(self, name, map, **request)

    def optimize(self, *types: str, branch: str | None = None, workers: int | None = None,
                 memory: int | str | None = None, progress: Progress | None = None, operation: str | None = None,
                 map: Map | None = None, **flags: Any) -> Document:
        """Compacts types (default: all). Other arguments are the flags of `sluice optimize`, such as no_compress=True.

        It also packs large plain fragments, unless compress=False. compress=True adds zstd where that is smaller.
        With purge=True, gc can then erase all deleted data, unless the result's "holders" keep it.

        With `map`, such as Executor.map, a scheduler's workers do the work, as for DistributedLoad.commit. `workers` is
        then the number of tasks that can run at once, and `memory` is what each task is planned for.
        """
        return self._maintain("optimize", map, types=types, branch=branch, workers=workers, memory=memory,
                              progress=progress, op_id=operation, **flags)

    def index(self, *types: str, branch: str | None = None, workers: int | None = None,
              memory: int | str | None = None, progress: Progress | None = None, operation: str | None = None,
              map: Map | None = None, **flags: Any) -> Document:
        """Builds the adjacency and index files of types (default: all). Takes the flags of `sluice index`.

        `map` is as for optimize.
        """
        return self._maintain("index", map, types=types, branch=branch, workers=workers, memory=memory,
                              progress=progress, op_id=operation, **flags)

    def gc(self, *, keep: int = 0, keep_seconds: int = 0, dry_run: bool = False,
           drop_metadata: bool = False) -> Collected:
        """Removes orphaned files; with limits, also expires the history beyond them.

        drop_metadata=True also removes expired commits from the log, unless a merge or a retry needs them.
        """
        removed = self._run("gc", keep=keep or None, older_than=f"{keep_seconds}s" if keep_seconds else None,
                            dry_run=bool(dry_run), drop_metadata=bool(drop_metadata) or None).document
        return Collected(removed["files"], removed["bytes"], removed["generations"])

    def status(self) -> Document:
        """Branches, sizes, pending intents and held gates."""
        return self._run("status").document

    def verify(self, *, quick: bool = False, workers: int | None = None, memory: int | str | None = None,
               progress: Progress | None = None) -> Document:
        """Checks every byte, or with quick=True the structure. Damage raises CORRUPT, with the findings in `report`."""
        return self._run("verify", quick=quick, workers=workers, memory=memory, progress=progress).document

    def recover(self, *, probe: bool = False) -> list[Document]:
        """Completes or discards the writes of dead processes and lists them; probe=True changes nothing."""
        return self._run("recover", probe=probe).lines

    def upgrade(self) -> Document:
        """Converts all branches to the newest format at once, as their next writes would."""
        return self._run("upgrade").document

    def backup(self, destination: Path, *, workers: int | None = None, memory: int | str | None = None,
               progress: Callable[[Copied], Any] | None = None) -> Copied:
        """Copies the live graph to a directory; a later backup to the same directory copies only what is new."""
        is_output = os.fspath(destination) == "-"  # the library refuses it, but the command would write an archive
        if workers == 0 or (workers is None and memory is None) or is_output:
            return self._local.run_alone(lambda: copies.backup(self._local.writer, destination, progress))
        return self._backup_by_command(destination, workers, memory, progress)

    def _backup_by_command(self, destination: Path, workers: int | None, memory: int | str | None,
                           progress: Callable[[Copied], Any] | None) -> Copied:
        def report(files: int, size: int) -> None:
            if progress:
                progress(Copied(False, 0, files, size, 0, 0, 0))

        done = self._run("backup", destination=os.fspath(destination), workers=workers, memory=memory,
                         progress=report).document
        return Copied(done["first"], done["branches"], done["copied"]["files"], done["copied"]["bytes"],
                      done["reused"]["files"], done["reused"]["bytes"], done["removed"]["files"])
