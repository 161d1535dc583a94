"""Spark reads and writes graphs: as the data source "sluice", and with `load` for several types in one commit.

A read has one task for each split. A write is a distributed load with one part for each task; Spark keeps one result
for each, so a task that dies or runs twice changes nothing.

Spark calls a data source's `writer` and `commit` in short-lived processes without a session. A load needs an owner
that lives until its commit, and a session to run the commit's tasks. So both calls are forwarded over a local socket to
`_Driver`, in the process that called `register`.
"""

import contextlib
import dataclasses
import functools
import json
import os
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from multiprocessing import AuthenticationError
from multiprocessing.connection import Client, Connection, Listener, answer_challenge, deliver_challenge
from typing import Any

import pyarrow
from pyspark import TaskContext
from pyspark.sql import DataFrame, SparkSession, datasource, types
from pyspark.sql.pandas.types import from_arrow_schema, to_arrow_schema

from ._location import Location, is_hosted, locate
from ._values import Document
from .errors import batches, refusal
from .graph import Graph
from .parts import DistributedLoad, check_graph, mode_fields, stage
from .remote import connect
from .results import Receipt

# ---- options ----


def _boolean(text: str) -> bool:
    if text.lower() not in ("true", "false"):
        raise ValueError("it is true or false")
    return text.lower() == "true"


def _names(text: str) -> list[str]:
    return [name.strip() for name in text.split(",")]


_Parsers = Mapping[str, Callable[[str], Any]]
_COMMON: _Parsers = {"path": str, "type": str, "branch": str, "token": str, "ca_file": str}
_READ: _Parsers = {**_COMMON, "at": str, "columns": _names, "where": str, "parameters": json.loads, "partitions": int}
_WRITE: _Parsers = {**_COMMON, **dict.fromkeys(("mode", "operation", "message", "actor", "if_head", "on_error"), str),
                    **dict.fromkeys(("index", "detach", "compress", "no_compress", "ignore_unknown"), _boolean),
                    "max_errors": int, "where": str, "max_deleted": str, "keep": _names, "workers": int,
                    "memory": str, "strict": _boolean, "allow": _names, "identify_by": _names, "tables": _boolean}


def _parse(options: Mapping[str, str], parsers: _Parsers) -> dict[str, Any]:
    if "path" not in options or "type" not in options:
        raise ValueError('name the graph and the type: .option("type", TYPE), then .load(PATH) or .save(PATH)')
    parsed = {}
    for name, text in options.items():
        if name not in parsers:
            raise ValueError(f"there is no option {name} here; the options are {', '.join(parsers)}")
        try:
            parsed[name] = parsers[name](text)
        except ValueError as error:
            raise ValueError(f"option {name} cannot be {text!r}: {error}") from None
    return parsed


def _open_graph(options: dict[str, Any], *, write: bool) -> Graph:
    """Removes the options that it uses."""
    path, token, ca_file = options.pop("path"), options.pop("token", None), options.pop("ca_file", None)
    if is_hosted(path):
        return connect(path, token=token, ca_file=ca_file)
    if token is not None or ca_file is not None:
        raise ValueError("the options token and ca_file need the URL of a graph on a host")
    return Graph.open(path, write=write)


# ---- reading ----


def _for_spark(kind: pyarrow.DataType) -> pyarrow.DataType:
    """Spark has no unsigned integers, lists of a fixed size or extension types."""
    kind = getattr(kind, "storage_type", kind)
    if pyarrow.types.is_struct(kind):
        return pyarrow.struct([(member.name, _for_spark(member.type)) for member in kind])
    if pyarrow.types.is_list(kind) or pyarrow.types.is_fixed_size_list(kind):
        return pyarrow.list_(_for_spark(kind.value_type))
    return pyarrow.decimal128(20, 0) if kind == pyarrow.uint64() else kind


def _scan_order(names: Iterable[str]) -> list[str]:
    return sorted(names, key=lambda name: name != "_row_id")  # which must come first


class _Reader(datasource.DataSourceReader):  # type: ignore[misc]
    """It has no `pushFilters`: Spark 4.3 keeps one reader for each frame, so a pushed filter would also apply to the
    frame's other queries."""

    def __init__(self, given: dict[str, Any], schema: types.StructType | None) -> None:
        columns = given.get("columns") if schema is None else _scan_order(schema.names)
        self._type = given["type"]
        self._filter = {"where": given.get("where"), "parameters": given.get("parameters")}
        with _open_graph(given, write=False) as graph:
            self._location = locate(graph)
            with graph.snapshot(given.get("branch"), given.get("at")) as snapshot:
                self._branch = snapshot._branch
                self._splits = snapshot.splits(self._type, given.get("partitions"))
                with snapshot.scan(self._type, split=self._splits[0], columns=columns, limit=0, **self._filter) as rows:
                    fields = [(field.name, _for_spark(field.type)) for field in rows.schema]
        stored = from_arrow_schema(pyarrow.schema(fields))
        self.schema: types.StructType = stored if schema is None else schema
        for field in self.schema:  # Arrow's casts would round floats and truncate timestamps without an error
            wanted, found = field.dataType.simpleString(), stored[field.name].dataType.simpleString()
            if wanted != found:
                raise ValueError(f"column {field.name} is {found}, not {wanted}; read it as that, and then cast it")

    def partitions(self) -> Sequence[datasource.InputPartition]:
        return [datasource.InputPartition(split) for split in self._splits]

    def read(self, partition: datasource.InputPartition) -> Iterator[pyarrow.RecordBatch]:
        wanted = to_arrow_schema(self.schema, timezone="UTC")
        columns = _scan_order(wanted.names)
        with self._location.open() as graph, self._location.scanner(graph, self._branch) as snapshot:
            with snapshot.scan(self._type, split=partition.value, columns=columns, **self._filter) as rows:
                for batch in batches(rows):
                    yield batch.select(wanted.names).cast(wanted)


# ---- writing ----


def _holds_variant(kind: types.DataType) -> bool:
    inner = [getattr(kind, name) for name in ("elementType", "valueType", "dataType") if hasattr(kind, name)]
    return isinstance(kind, types.VariantType) or any(map(_holds_variant, [*inner, *getattr(kind, "fields", ())]))


@dataclasses.dataclass(frozen=True)
class _Stager:
    """Stages the tasks of one frame, as the parts from `first` on."""

    location: Location
    ticket: str
    flags: dict[str, Any]
    type: str
    schema: pyarrow.Schema
    first: int

    def stage(self, rows: Iterable[pyarrow.RecordBatch], task: int) -> str:
        named = (batch.rename_columns(self.schema.names) for batch in rows)
        same = (batch.cast(self.schema) for batch in named)  # they have the session's time zone
        stream = pyarrow.RecordBatchReader.from_batches(self.schema, same)
        return stage(self.location, self.ticket, self.first + task, {self.type: stream}, **self.flags)

    def run_task(self, rows: Iterable[pyarrow.RecordBatch]) -> Iterator[pyarrow.RecordBatch]:
        yield pyarrow.record_batch({"result": [self.stage(rows, _task_number())]})


def _task_number() -> int:
    task = TaskContext.get()
    assert task
    return int(task.partitionId())


def _spread(spark: SparkSession, function: Callable[[str], str], tasks: Sequence[str]) -> list[str]:
    def run(numbers: Iterable[pyarrow.RecordBatch]) -> Iterator[pyarrow.RecordBatch]:
        for batch in numbers:
            yield pyarrow.record_batch({"result": [function(tasks[number]) for number in batch["id"].to_pylist()]})

    count = len(tasks)
    return [row.result for row in spark.range(0, count, 1, count).mapInArrow(run, "result string").collect()]


_OF_COMMIT: dict[str, tuple[str, ...]] = {  # each with the modes that take it; none: all
    **dict.fromkeys(("index", "message", "actor", "if_head", "rejects", "emptied", "workers", "memory"), ()),
    **dict.fromkeys(("strict", "allow", "identify_by", "tables"), ()),
    **dict.fromkeys(("where", "keep"), ("sync",)), "max_deleted": ("sync", "overwrite"), "detach": ("delete", "sync")}


class _Load:
    """A distributed load, with the arguments that its parts and its commit share."""

    def __init__(self, graph: Graph, *, mode: str = "insert", branch: str | None = None, operation: str | None = None,
                 on_error: str = "fail", max_errors: int | None = None, compress: bool = False,
                 no_compress: bool = False, ignore_unknown: bool = False, **of_commit: Any) -> None:
        check_graph(graph)
        for name, value in of_commit.items():  # now, since the commit would refuse them only after all the staging
            if name not in _OF_COMMIT:
                raise TypeError(f"a load from Spark does not take {name}")
            if value is not None and value is not False and mode not in (_OF_COMMIT[name] or (mode,)):
                raise ValueError(f"{name} requires the mode {' or '.join(_OF_COMMIT[name])}")
        shared = {**mode_fields(mode, on_error, max_errors), "compress": compress, "no_compress": no_compress}
        self._stage_flags = {**shared, "ignore_unknown": ignore_unknown}
        self._commit_flags = {**shared, **of_commit}
        self.job = DistributedLoad(graph, None, branch=branch, operation=operation)

    def stager(self, type: str, schema: types.StructType, first: int = 0) -> _Stager:
        for field in schema:
            if _holds_variant(field):  # in Arrow it is a struct of bytes, which a json property would accept
                raise refusal("CONSTRAINT_TYPE", "a variant column cannot be loaded", "convert it with to_json first",
                              f"column {field.name}: a variant cannot be loaded")
        return _Stager(self.job.location, self.job.ticket, self._stage_flags, type,
                       to_arrow_schema(schema.toNullable(), timezone="UTC"), first)

    def commit(self, spark: SparkSession, results: Sequence[str]) -> Receipt:
        """Spark returns the result of every task, or fails the job."""
        return self.job.commit(results, parts=len(results), map=functools.partial(_spread, spark), **self._commit_flags)


def load(graph: Graph, data: Mapping[str, DataFrame], **options: Any) -> Receipt:
    """Loads a Spark frame for each type or label, as one commit. Executors need the package and access to the graph.

    The options are these arguments of Graph.load: `mode`, `branch`, `operation`, `message`, `actor`, `if_head`,
    `index`, `on_error`, `max_errors`, `rejects`, `detach`, `compress`, `no_compress`, `ignore_unknown`, `where`,
    `max_deleted`, `keep`, `emptied`, `identify_by`, `tables`, `strict` and `allow`.
    `workers` and `memory` are those of DistributedLoad.commit.
    With a graph from `connect`, executors upload their rows to its host, and get its token with their tasks.
    """
    if not data or not all(isinstance(frame, DataFrame) for frame in data.values()):
        raise TypeError("data has a Spark frame for each type, and at least one")
    pending = _Load(graph, **options)
    results: list[str] = []
    with pending.job:
        for type, frame in data.items():
            stager = pending.stager(type, frame.schema, len(results))
            # mapInArrow takes a dot in a name, as in from.id, for a member of a struct. The stager restores the names.
            numbered = frame.toDF(*(f"c{number}" for number in range(len(frame.columns))))
            staged = [row.result for row in numbered.mapInArrow(stager.run_task, "result string").collect()]
            results += staged or [stager.stage((), 0)]  # a frame may have no partition
        return pending.commit(frame.sparkSession, results)


class _Driver:
    """Owns the loads of a session's data source. Each request is a method's name and arguments, on a connection and a
    thread of its own. Requests are pickles, so none is read before the peer has proved that it has the key."""

    def __init__(self, spark: SparkSession) -> None:
        self._spark = spark
        self._loads: dict[str, tuple[_Load, contextlib.ExitStack]] = {}  # by ticket
        self.key = os.urandom(32)
        self._listener = Listener(backlog=64)
        self.address = self._listener.address
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._serve, args=(self._listener.accept(),), daemon=True).start()

    def _serve(self, connection: Connection) -> None:
        with connection, contextlib.suppress(AuthenticationError, EOFError):  # the peer was refused, or has died
            deliver_challenge(connection, self.key)
            answer_challenge(connection, self.key)
            method, arguments = connection.recv()
            try:
                connection.send((getattr(self, method)(*arguments), None))
            except Exception as error:  # Spark's own exceptions cannot be pickled
                connection.send((None, f"{type(error).__name__}: {error}"))

    def locate(self, path: str) -> str:
        return os.path.realpath(path)

    def begin(self, options: dict[str, Any], schema: types.StructType) -> _Stager:
        type = options.pop("type")
        with contextlib.ExitStack() as opened:
            graph = opened.enter_context(_open_graph(options, write=True))
            pending = _Load(graph, **options)
            opened.enter_context(pending.job)
            stager = pending.stager(type, schema)
            self._loads[stager.ticket] = pending, opened.pop_all()
        return stager

    def commit(self, ticket: str, results: Sequence[str]) -> None:
        pending, opened = self._loads.pop(ticket)
        with opened:
            pending.commit(self._spark, results)

    def abort(self, ticket: str) -> None:
        if ticket in self._loads:  # Spark also aborts after a commit that failed
            self._loads.pop(ticket)[1].close()


def _ask(driver: tuple[Any, bytes], method: str, *arguments: Any) -> Any:
    try:
        connection = Client(driver[0], authkey=driver[1])
    except OSError as error:
        raise refusal("USAGE", "the process that registered the data source is not on Spark's driver machine",
                      "write with sluice.spark.load, and read by an absolute path") from error
    with connection:
        connection.send((method, arguments))
        result, failure = connection.recv()
    if failure:
        raise RuntimeError(failure)
    return result


@dataclasses.dataclass
class _Staged(datasource.WriterCommitMessage):  # type: ignore[misc]
    result: str


class _Writer(datasource.DataSourceArrowWriter):  # type: ignore[misc]
    def __init__(self, driver: tuple[Any, bytes], options: dict[str, Any], schema: types.StructType) -> None:
        self._driver = driver
        self._stager: _Stager = _ask(driver, "begin", options, schema)

    def write(self, iterator: Iterator[pyarrow.RecordBatch]) -> _Staged:
        return _Staged(self._stager.stage(iterator, _task_number()))

    def commit(self, messages: Sequence[Any]) -> None:
        _ask(self._driver, "commit", self._stager.ticket, [message.result for message in messages])

    def abort(self, messages: Sequence[Any]) -> None:
        _ask(self._driver, "abort", self._stager.ticket)


# ---- maintenance ----


def optimize(graph: Graph, *types: str, spark: SparkSession | None = None, **options: Any) -> Document:
    """Graph.optimize, with its tasks on the executors of `spark`, by default of the active session."""
    check_graph(graph)
    return graph.optimize(*types, map=functools.partial(_spread, spark or SparkSession.active()), **options)


def index(graph: Graph, *types: str, spark: SparkSession | None = None, **options: Any) -> Document:
    """Graph.index, with its tasks on the executors of `spark`, by default of the active session."""
    check_graph(graph)
    return graph.index(*types, map=functools.partial(_spread, spark or SparkSession.active()), **options)


# ---- the data source ----


class _Source(datasource.DataSource):  # type: ignore[misc]
    driver: tuple[Any, bytes]  # its address and key
    _reader: _Reader | None = None

    @classmethod
    def name(cls) -> str:
        return "sluice"

    def _open(self, schema: types.StructType | None) -> _Reader:
        given = _parse(self.options, _READ)
        if "://" not in given["path"] and not os.path.isabs(given["path"]):  # this process has Spark's directory
            given["path"] = _ask(self.driver, "locate", given["path"])
        return _Reader(given, schema)

    def schema(self) -> types.StructType:
        self._reader = self._open(None)  # Spark keeps this object, so all queries of a frame read one commit
        return self._reader.schema

    def reader(self, schema: types.StructType) -> _Reader:
        return self._reader or self._open(schema)

    def writer(self, schema: types.StructType, overwrite: bool) -> _Writer:
        options = _parse(self.options, _WRITE)
        if overwrite and options.setdefault("mode", "overwrite") != "overwrite":
            raise ValueError(f'option mode is {options["mode"]}, which needs .mode("append")')
        return _Writer(self.driver, options, schema)


def register(spark: SparkSession) -> None:
    """Adds the format "sluice" to a session. Writes in that format are committed by a thread of this process."""
    driver = _Driver(spark)
    spark.dataSource.register(type("Sluice", (_Source,), {"driver": (driver.address, driver.key)}))
