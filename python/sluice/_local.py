"""Runs operations on a graph of this machine: in the calling thread, or in the command's worker processes.

A graph has two C handles. Writes queue for one and reads for the other, so a long load blocks no read, and its
source and progress callback may read the graph. Operations that read everything open the graph for themselves.
On S3, concurrent small mutations get further handles (_writers.py).

In the single and queued modes, an open transaction holds up other threads and worker processes. So its thread must
depend on neither: it writes on a handle of its own, and without workers.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import contextlib
import functools
import itertools
import json
import os
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from . import _command
from ._call import Call, Handle, Pool, c_text
from ._dicts import Encoder
from ._frames import list_point_columns
from ._cancel import requested
from ._library import ffi, lib, string
from ._operation import REPORTING, Operation
from ._paths import search
from ._sources import Input, frame, json_lines
from ._statements import has_uncommitted_writes
from ._values import Path, to_json
from ._writers import Writers
from .errors import SluiceError, advise, refusal

if TYPE_CHECKING:
    import pyarrow

# With these options, the library reads rows into their tables, whose columns convert text and take no tags.
_READ_AS_TABLES = ("if_same", "key", "edge_key", "endpoints", "label", "link", "positions", "create_nodes",
                   "omit_dangling", "drop_duplicates")
POOL_BYTES = 16 << 20  # of inputs or stored rows, from which starting the command pays off
_SMALL_BYTES = 14336  # of a mutation that fits the commit queue
_SHORT_READS = ("branch_list", "checkpoint_list", "imports_show", "log", "search")
_LONG_READS = ("describe", "diff", "export", "history", "scan", "snapshot_diff", "status", "verify")
_OVER_STORED_ROWS = ("index", "optimize", "schema_apply", "verify")
_TRAVERSALS = ("neighbors", "path")


def _are_large(inputs: Iterable[Input]) -> bool:
    sizes = (part.size for each in inputs for part in (search(each.rows) if isinstance(each.rows, str) else [each]))
    try:
        return any(total >= POOL_BYTES for total in itertools.accumulate(sizes))
    except OSError:  # the library reports it
        return False


def _are_regular_files(inputs: Iterable[Input]) -> bool:
    """Whether the inputs can be read twice, and have the same digest in the library and in the command."""
    try:
        return all(isinstance(each.rows, str) and all(part.regular or part.skipped for part in search(each.rows))
                   for each in inputs)
    except OSError:
        return False


def _has_default_resources(operation: Operation) -> bool:
    return operation.request.get("workers") is None and operation.request.get("memory") is None


def _is_safe_to_rerun(operation: Operation, error: SluiceError | OSError) -> bool:
    """Whether the pool has failed for a need of its own, and a second run cannot commit the job twice."""
    if not _are_regular_files(operation.inputs):
        return False
    if not isinstance(error, SluiceError):
        return not operation.has_reached_command
    if error.code != "RESOURCE_LIMIT" or error.committed:
        return False
    return error.committed is False or operation.idempotent


def _may_share_swap(operation: Operation) -> bool:
    request = operation.request
    return (operation.name == "mutate" and not request.get("if_head")
            and 0 < len(request.get("text") or "") <= _SMALL_BYTES)


def _read_store_settings() -> dict[str, str | None]:
    return {name: os.environ.get(name) for name in os.environ if name.startswith(("AWS_", "SLUICE_S3_"))}


def has_one_writer(path: str) -> bool:
    """Whether the path is the directory of a graph in the single or queued mode."""
    if not os.path.exists(os.path.join(path, "FORMAT")):
        return False
    status = Operation("status", {})
    call_library(status, path=path)
    return bool(status.document["mode"] != "optimistic")


class Local:
    def __init__(self, path: Path, write: bool, created: Handle | None = None) -> None:
        def open_handle() -> Handle:
            return Handle("graph").open(lib.sluice_open, c_text(path), lib.SLUICE_WRITE if write else lib.SLUICE_READ)

        self._writer = created or open_handle()
        self.reader = open_handle()
        Call().run(lib.sluice_share_streams, self.reader, ffi.NULL)
        self._writable = write
        on_s3 = isinstance(path, str) and path.startswith("s3://")
        self._path = str(path) if on_s3 else os.path.realpath(path)
        self._identity = None if on_s3 else os.stat(path)
        self._pid = os.getpid()
        self._for_sql: Pool[Handle] = Pool()  # each keeps its DuckDB
        self._writers = Writers(self._writer) if on_s3 else None
        self._store_settings = _read_store_settings() if on_s3 else None

    def close(self) -> None:
        self._for_sql.close()
        if self._writers:
            self._writers.close()
        self._writer.close()
        self.reader.close()

    def __reduce__(self) -> Any:
        raise TypeError("an open graph cannot be copied to another process: pass graph.path, and open it there")

    def open_another(self) -> Handle:
        if not self._is_at_path():
            raise refusal("USAGE", "statements need a graph that this process opened, and that has not moved since",
                          "open the graph again")
        access = lib.SLUICE_WRITE if self._writable else lib.SLUICE_READ
        return Handle("graph").open(lib.sluice_open, c_text(self._path), access)

    @functools.cached_property
    def _has_one_writer(self) -> bool:
        return has_one_writer(self._path)

    def _may_hold_admission(self) -> bool:
        return has_uncommitted_writes() and self._is_at_path() and self._has_one_writer

    @property
    def writer(self) -> Handle:
        return self.open_another() if self._may_hold_admission() else self._writer

    def id(self) -> str:
        text = ffi.new("char[37]")
        lib.sluice_graph_id(self.reader.pointer(), text)
        return string(text)

    def _is_at_path(self) -> bool:
        """Whether opening the path again is the same as using a handle, which otherwise decides."""
        self._writer.pointer()
        try:
            moved = self._identity is not None and not os.path.samestat(self._identity, os.stat(self._path))
            return self._pid == os.getpid() and not moved
        except OSError:
            return False

    def _measure_types(self, operation: Operation) -> int:
        """The unpacked size of the types that an operation names. Any other name, such as a label, counts as all."""
        status = Operation("status", {})
        try:
            call_library(status, path=self._path)
        except SluiceError:  # the operation reports it
            return 0
        branch = operation.request.get("branch") or "main"
        sizes = {each["type"]: each["plain_bytes"] for listed in status.document["branches"]
                 if listed["branch"] == branch for each in listed.get("types") or ()}
        named = operation.request.get("types") or ()
        chosen = named if named and all(isinstance(name, str) and name in sizes for name in named) else sizes
        return sum(sizes[name] for name in chosen)

    def _is_large(self, operation: Operation, stored_bytes: int) -> bool:
        request = operation.request
        is_maintenance = operation.name in _OVER_STORED_ROWS
        has_other_credentials = self._store_settings is not None and self._store_settings != _read_store_settings()
        if has_other_credentials and (is_maintenance or request.get("op_id")):
            return False
        if is_maintenance:
            return not request.get("quick") and self._is_at_path() and self._measure_types(operation) >= POOL_BYTES
        if request.get("op_id"):
            # A stream's digest depends on how it is spooled, so a retry must not change sides by itself.
            return _are_large(operation.inputs) and _are_regular_files(operation.inputs)
        return stored_bytes >= POOL_BYTES or _are_large(operation.inputs)

    def uses_pool(self, operation: Operation, stored_bytes: int = 0) -> bool:
        """`stored_bytes` are those of the inputs that the parts of a distributed load have stored."""
        request = operation.request
        if request.get("workers") == 0 or (operation.writes and self._may_hold_admission()):
            request.pop("workers", None)
            return False
        if not _command.HAS_WORKERS:
            return False
        if _has_default_resources(operation):
            return (self._is_large(operation, stored_bytes) and (self._writable or operation.name == "verify")
                    and self._is_at_path() and _command.is_usable())
        if ((operation.writes or operation.name == "backup") and not self._writable) or not self._is_at_path():
            raise refusal("USAGE", "worker processes need a graph that this process opened for writing, and that has "
                                   "not moved since", "open the graph again")
        return True

    def run_apart(self, operation: Operation) -> Operation | None:
        """Reads on a handle of its own, which blocks no other read and can be interrupted.

        None if the graph is closed or has moved, or its branch no longer leads to the requested commit.
        """
        try:
            if not self._is_at_path():
                return None
        except ValueError:
            return None
        try:
            if operation.name == "sql":
                self._run_sql(operation)
            else:
                call_library(operation, path=self._path)
        except SluiceError as error:
            if error.code != "NOT_FOUND":
                raise
            return None
        return operation

    def _run_sql(self, operation: Operation) -> None:
        try:
            handle = self._for_sql.idle.pop()
        except IndexError:
            handle = Handle("graph").open(lib.sluice_open, c_text(self._path), lib.SLUICE_READ)
        try:
            call_library(operation, handle)
        except BaseException:
            handle.close()
            raise
        self._for_sql.put(handle)

    def run_alone[T](self, work: Callable[[], T]) -> T:
        """Runs work that uses `writer`, while no mutation runs on another handle."""
        return self._writers.run_alone(work) if self._writers and self._pid == os.getpid() else work()

    def _open_spare(self) -> Handle:
        """The writer's own handle if a new one could have other credentials, or lead to another graph."""
        if _read_store_settings() != self._store_settings:
            return self._writer
        try:
            handle, text = self.open_another(), ffi.new("char[37]")
        except SluiceError:
            return self._writer
        lib.sluice_graph_id(handle.pointer(), text)
        return handle if string(text) == self.id() else self._writer

    def run_in_pool(self, operation: Operation) -> None:
        def write() -> None:
            with self._writer.lock.mutex:
                _command.run(operation, self._path)

        if operation.writes:
            self.run_alone(write)
        else:
            _command.run(operation, self._path)

    def _try_pool(self, operation: Operation) -> bool:
        """False if the library must run the job after all.

        Only the pool limits memory and needs processes and temporary files, which nobody has asked for.
        """
        info, rejects = len(operation.info), len(operation.rejects or ())
        try:
            self.run_in_pool(operation)
        except (SluiceError, OSError) as error:
            if not (_has_default_resources(operation) and _is_safe_to_rerun(operation, error)):
                raise
            del operation.info[info:]
            operation.reported = {place for place in operation.reported if place < info}
            if operation.rejects:
                del operation.rejects[rejects:]
            return False
        return True

    def _run_in_library(self, operation: Operation) -> None:
        if operation.name in _LONG_READS and self._is_at_path():
            call_library(operation, path=self._path)
        elif self._writers and _may_share_swap(operation) and self._is_at_path():
            self._writers.mutate(functools.partial(call_library, operation), self._open_spare)
        else:
            self.run_alone(lambda: call_library(operation, self.writer))

    def run(self, operation: Operation) -> Operation:
        if operation.name in _SHORT_READS:
            call_library(operation, self.reader)
            return operation
        with rows_in_files(operation):
            if not (self.uses_pool(operation) and self._try_pool(operation)):
                self._run_in_library(operation)
        return operation


@contextlib.contextmanager
def rows_in_files(operation: Operation) -> Iterator[Callable[[str], str]]:
    """Replaces inputs of mappings with JSON Lines files, in which, unlike in Arrow, absent and null differ.

    Yields a function that replaces the names of those files in a text.
    """
    def in_file(given: Input) -> Input:
        if isinstance(given.rows, str) or hasattr(given.rows, "schema"):
            return given
        if operation.request.get("format") not in (None, "jsonl"):
            raise ValueError("dicts cannot be loaded together with format=")
        rows = encoder.as_table(given.type, given.rows)
        if hasattr(rows, "schema"):
            return Input(given.type, *frame(rows))
        # Closed before it is read, since Windows does not open a temporary file twice.
        # A load knows this form of name, and does not remember it as a file's (ops/input/import/recall.c).
        descriptor, path = tempfile.mkstemp(prefix="dicts-", suffix=".jsonl", dir=_command.scratch_directory())
        files.callback(os.remove, path)
        names[os.path.basename(path)] = f"dicts of {given.type}"
        with open(descriptor, "wb") as file:
            file.writelines(json_lines(given._replace(rows=rows), encoder))
            return Input(given.type, path)

    def renamed(text: str) -> str:
        for name, label in names.items():
            text = text.replace(os.path.abspath(os.path.join(_command.scratch_directory(), name)), label)
            text = text.replace(name, label)
        return text

    names: dict[str, str] = {}  # of the files, which mean nothing to the caller
    planned = "plan" in operation.request  # its columns need not be named like their properties
    infers = operation.name in ("import", "infer") or bool(operation.request.get("evolve"))
    has_tags = not any(operation.request.get(name) for name in _READ_AS_TABLES)
    encoder = Encoder(None if planned else operation.read_schema, infers and not planned, has_tags)
    known = len(operation.rejects or ())
    with contextlib.ExitStack() as files:
        operation.inputs = [in_file(given) for given in operation.inputs]
        for given in operation.inputs:
            for column in list_point_columns(getattr(given.rows, "schema", None) or ()):
                encoder.check_points(given.type, column)
        if encoder.has_points:
            operation.request = {**operation.request, "points": True}
        try:
            yield renamed
        except SluiceError as error:
            error.text, error.hint = renamed(error.text), renamed(error.hint)
            error.args = tuple(map(renamed, error.args))
            raise
    operation.info[:] = map(renamed, operation.info)
    if names and operation.rejects:
        operation.rejects[known:] = [each._replace(input=renamed(each.input), text=renamed(each.text))
                                     for each in operation.rejects[known:]]


def _export(reader: pyarrow.RecordBatchReader, call: Call) -> Any:
    import pyarrow

    def batches() -> Iterator[pyarrow.RecordBatch]:
        try:
            yield None
            yield from reader
        except (KeyboardInterrupt, SystemExit) as interrupt:  # Arrow would reduce it to an error number
            call.fail(interrupt)
            raise

    started, stream = batches(), call.keep(ffi.new("struct ArrowArrayStream *"))
    next(started)  # from here on it resumes inside its `try`
    pyarrow.RecordBatchReader.from_batches(reader.schema, started)._export_to_c(int(ffi.cast("uintptr_t", stream)))
    return stream


def call_library(operation: Operation, graph: Handle | None = None, path: str | None = None,
                 snapshot: Any = ffi.NULL, instead: tuple[Any, ...] = ()) -> None:
    """Runs sluice_call, or `instead`: a C function and its arguments before the request."""
    call, result, length = Call(), ffi.new("char **"), ffi.new("size_t *")
    inputs = ffi.new("sluice_input[]", len(operation.inputs))
    options = ffi.new("sluice_call_options *", {
        "size": ffi.sizeof("sluice_call_options"), "path": call.text(path), "snapshot": snapshot,
        "actor": call.text(operation.actor or "python"), "inputs": inputs, "input_count": len(inputs)})
    # No callbacks on the reader's handle: a scan may be waiting for it while holding the interpreter's lock.
    # Traversals release it while they poll, and a search before it sends its events.
    polls = operation.name in _TRAVERSALS or (operation.name not in _SHORT_READS and not snapshot)
    if polls or operation.name == "search":
        options.event = call.callback("void(void *, char *)",
                                      lambda text: operation.on_event(json.loads(string(text))), None)
    if polls:
        options.cancelled = call.callback("bool(void *)", requested, True)  # also true once a callback has raised
    if sink := operation.sink:
        options.output = call.callback("bool(void *, void *, size_t)",
                                       lambda data, size: sink.write(ffi.buffer(data, size)) == size, False)
    try:
        for slot, given in zip(inputs, operation.inputs):
            slot.type = call.text(given.type)
            if isinstance(given.rows, str):
                slot.path = call.text(given.rows)
            else:
                slot.stream = _export(given.rows, call)
        request = c_text(to_json(operation.request))
        if instead:
            call.run(*instead, request, options, result)
            operation.output = ffi.string(result[0])
        else:
            call.run(lib.sluice_call, graph or ffi.NULL, c_text(operation.name), request, options, result, length)
            operation.output = ffi.buffer(result[0], length[0])[:] if result[0] else b""
    except SluiceError as error:
        advise(error, operation.idempotent)
        if result[0] and operation.name in REPORTING:
            error.report = json.loads(string(result[0]))
        raise
    finally:
        del snapshot  # a traceback would keep it open
        lib.sluice_free(result[0])
        for slot in inputs:
            if slot.stream and slot.stream.release:  # C was never reached
                slot.stream.release(slot.stream)
