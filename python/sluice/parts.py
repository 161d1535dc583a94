"""One load from many processes or machines, for any scheduler that can map a function and collect its results.

with sluice.DistributedLoad(graph, len(files)) as load:                       # on the driver
    results = pool.starmap(sluice.stage, [(load.location, load.ticket, number, {"KNOWS": file})
                                          for number, file in enumerate(files)])
    load.commit(results, map=pool.map)
"""

import contextlib
import functools
import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from . import _hosted_parts
from ._arguments import LoadMode, OnError
from ._call import Call, Handle, c_text
from ._library import ffi, lib, string
from ._local import call_library, rows_in_files
from ._location import HostedLocation, Location, is_hosted, locate
from ._operation import Operation, names_field, strict_fields
from ._sources import Input, Sources, resolve
from ._values import Document, Path, choice, to_json
from .errors import SluiceError, refusal
from .graph import Graph, _dialect, _report_emptied, schema_at
from .remote import RemoteGraph, connect
from .results import Receipt, Reject

MODES = ("insert", "upsert", "overwrite", "delete", "sync")
_UNKNOWN = 2**64 - 1  # SLUICE_PARTS_UNKNOWN
Map = Callable[[Callable[[str], str], list[str]], Iterable["str | None"]]


def mode_fields(mode: str, on_error: str, max_errors: int | None) -> dict[str, Any]:
    """The fields that staging and committing share, checked."""
    if max_errors is not None and max_errors < 1:
        raise ValueError("max_errors is at least 1")
    skips = choice(on_error, ("fail", "skip")) == "skip"
    return {"mode": choice(mode, MODES), "on_error": on_error, "max_errors": max_errors if skips else None}


def check_graph(graph: Any) -> None:
    if not isinstance(graph, Graph):
        raise TypeError(f"graph is an open Graph, not a {type(graph).__name__}; pass sluice.Graph.open(PATH_OR_S3_URL) "
                        "or sluice.connect(URL)")


def _run_task(path: str, task: str) -> str:
    operation = Operation("load_task", {})
    with contextlib.closing(Handle("graph").open(lib.sluice_open, c_text(path), lib.SLUICE_WRITE)) as graph:
        call_library(operation, instead=(lib.sluice_parts_run, graph, c_text(task)))
    return operation.output.decode()


def _map_callback(call: Call, map: Map, path: str) -> Any:
    """A sluice_parts_map_fn."""
    texts: list[Any] = []  # C reads them until the next call

    def run(tasks: Any, count: int, slots: Any) -> bool:
        results = map(functools.partial(_run_task, path), [string(tasks[i]) for i in range(count)])
        texts[:] = [c_text(result) for result in results if result is not None]
        if len(texts) > count:
            raise ValueError(f"map returned {len(texts)} results for {count} tasks")
        slots[0:len(texts)] = texts
        return True

    return call.callback("bool(void *, char **, size_t, char **)", run, False)


def _parse(text: str) -> Document:
    """A ticket or a result; empty for any other text, which the library refuses."""
    try:
        document = json.loads(text)
    except (TypeError, ValueError):
        return {}
    return document if isinstance(document, dict) else {}


def _stored_bytes(results: Sequence[str]) -> int | None:
    """Of the parts that stored their inputs for an ordinary load; None if no part did."""
    stored = [part for part in map(_parse, filter(lambda text: '"stored"' in str(text), results)) if "stored" in part]
    try:
        return sum(int(each["bytes"]) for part in stored for each in part["inputs"]) if stored else None
    except (KeyError, TypeError, ValueError):  # the library refuses such a result
        return None


class _DirectDriver:
    """The driver's side of a load whose workers write to the graph's storage themselves."""

    def __init__(self, graph: Graph, parts: int | None, branch: str | None, operation: str | None) -> None:
        writer = graph._local.writer
        self._handle = Handle("parts", writer.lock).open(
            lib.sluice_parts_begin, writer, c_text(branch), c_text(operation), _UNKNOWN if parts is None else parts
        )
        self._local, self._branch = graph._local, branch
        self.ticket = string(lib.sluice_parts_ticket(self._handle.pointer()))

    def check_open(self) -> None:
        self._handle.pointer()

    def commit(self, operation: Operation, results: Sequence[str], map: Map | None) -> None:
        stored = _stored_bytes(results)
        if stored is None:
            operation.request.update(workers=None, memory=None)
        if stored is not None and self._local.uses_pool(operation, stored):
            operation.request.update(ticket=self.ticket, branch=self._branch, results=results)
            self._local.run_in_pool(operation)
        else:
            self._local.run_alone(lambda: self._commit_in_library(operation, results, map))

    def _commit_in_library(self, operation: Operation, results: Sequence[str], map: Map | None) -> None:
        texts, rounds = [c_text(result) for result in results], Call()
        callback = ffi.NULL if map is None else _map_callback(rounds, map, self._local._path)
        try:
            call_library(operation, instead=(lib.sluice_parts_commit_with, self._handle, ffi.new("char *[]", texts),
                                             len(texts), callback, ffi.NULL))
        except SluiceError as error:
            if error.code == "CANCELLED":
                rounds.raise_failure()
            raise
        with contextlib.suppress(Exception):  # of the tasks after the commit, which this process then did itself
            rounds.raise_failure()

    def close(self) -> None:
        self._handle.close()


class DistributedLoad:
    """A load of `parts` parts that others stage with its `ticket`. Closing it discards what it has not committed.

    If `parts` is None, pass it to `commit` instead. Workers can pass `location` to `stage` as its `path`. For a graph
    on a host, that object carries the token.
    """

    def __init__(
        self, graph: Graph, parts: int | None, *, branch: str | None = None, operation: str | None = None
    ) -> None:
        check_graph(graph)
        self._driver = (_hosted_parts.HostedDriver(graph, parts, branch, operation) if isinstance(graph, RemoteGraph)
                        else _DirectDriver(graph, parts, branch, operation))
        self._committed = False
        self.ticket: str = self._driver.ticket
        self.location = locate(graph)

    def commit(
        self,
        results: Iterable[str],
        *,
        mode: LoadMode = "insert",
        index: bool = False,
        message: str | None = None,
        actor: str | None = None,
        if_head: str | None = None,
        on_error: OnError = "fail",
        max_errors: int | None = None,
        rejects: list[Reject] | None = None,
        detach: bool = False,
        compress: bool = False,
        no_compress: bool = False,
        where: str | None = None,
        max_deleted: int | str | None = None,
        keep: str | Sequence[str] | None = None,
        emptied: list[str] | None = None,
        map: Map | None = None,
        parts: int | None = None,
        workers: int | None = None,
        memory: int | str | None = None,
        strict: bool = True,
        allow: str | Iterable[str] = (),
        identify_by: str | Iterable[str] = (),
        tables: bool = False,
    ) -> Receipt:
        """Checks the constraints over all parts and makes one commit. Takes one result for each part, in any order.

        `mode` and `on_error` are those of the parts. `rejects` also receives the rows that they skipped. The other
        arguments are as for Graph.load. A load that began without `parts` needs it here: count the parts that were
        sent to workers, since counting the results would hide a missing one.

        With `map`, such as Executor.map, workers check, complete and index the rows instead of this process. It is
        called for each phase with a function and a list of tasks, which can be pickled, and returns the function's
        results in any order. Tasks without a result are passed again. It must not write through this load's graph.

        If a part writes by label, this machine loads the rows of all parts, and `map` is not called. `workers` and
        `memory` apply only then. A host commits any load by itself, without `map`.
        """
        results = list(results)
        request = {
            "index": bool(index),
            "message": message,
            "if_head": if_head,
            "parts": parts,
            "workers": workers,
            "memory": memory,
            **mode_fields(mode, on_error, max_errors),
            **strict_fields(strict, allow),
        }
        request.update(detach=bool(detach), compress=bool(compress), no_compress=bool(no_compress),
                       where=where, max_deleted=max_deleted, keep=names_field(keep),
                       identify_by=names_field(identify_by), tables=bool(tables))
        operation = Operation("load_commit", request, actor=actor, rejects=rejects)
        self._driver.check_open()
        if self._committed:
            raise refusal("USAGE", "the load is already committed")
        self._driver.commit(operation, results, map)
        self._committed = True
        operation.log_warnings("sluice.load")
        if mode == "sync":
            _report_emptied(operation.document, emptied)
        return operation.receipt_with_warnings()

    def close(self) -> None:
        """Ends the load, and discards its parts unless it has committed them."""
        self._driver.close()

    def __enter__(self) -> DistributedLoad:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()


def check_flags(flags: dict[str, Any]) -> None:
    """Refuses the arguments of Graph.load that staging lacks, and removes those that ask for nothing."""
    of_commit = ("where", "max_deleted", "keep", "emptied", "workers", "memory", "identify_by", "tables")
    for name in ("evolve", "schema_changes", "create_branch", "start", "dry_run", "if_same", *of_commit):
        value = flags.pop(name, None)
        if value is None or value is False:
            continue
        if name in of_commit:
            raise ValueError(f"stage does not take {name}: pass it to DistributedLoad.commit")
        remedy = "change the schema first, or use" if name in ("evolve", "schema_changes") else "use"
        raise ValueError(f"a distributed load does not take {name}: {remedy} Graph.load")


def stage(
    path: Path | Location,
    ticket: str,
    part: int,
    data: Sources,
    *,
    mode: LoadMode = "insert",
    on_error: OnError = "fail",
    max_errors: int | None = None,
    strict: bool = True,
    allow: str | Iterable[str] = (),
    **flags: Any,
) -> str:
    """Stores `data` in the graph at `path` as one part of a load, and returns the result for its commit.

    Takes the sources of Graph.load, its arguments for reading files, `compress` and `no_compress`.
    `strict` and `allow` apply to the warnings about this part's files; the commit takes them for its own.
    It is safe to repeat. `path` may also be the load's `location`, or a URL on a host whose token is in SLUICE_TOKEN.
    """
    check_flags(flags)
    request = {**_dialect(**flags), **mode_fields(mode, on_error, max_errors), **strict_fields(strict, allow)}
    if is_hosted(path) or isinstance(path, HostedLocation):
        with path.open() if isinstance(path, HostedLocation) else connect(str(path)) as graph:
            assert isinstance(graph, RemoteGraph)
            return _hosted_parts.stage(graph, ticket, part, request, resolve(data))
    return _stage_directly(path.path if isinstance(path, Location) else path, ticket, part, request, resolve(data))


def _stage_directly(path: Path, ticket: str, part: int, request: Document, inputs: Sequence[Input]) -> str:
    operation = Operation("load_stage", request, inputs, read_schema=lambda: schema_at(path, _parse(ticket)))
    graph = Handle("graph").open(lib.sluice_open, c_text(path), lib.SLUICE_WRITE)
    try:
        with rows_in_files(operation) as renamed:
            call_library(operation, instead=(lib.sluice_parts_stage, graph, c_text(ticket), part))
    finally:
        graph.close()
    operation.log_warnings("sluice.load")
    result = operation.document
    for each in result["inputs"]:  # the commit reports rows under these names
        each["name"] = renamed(each["name"])
    return to_json(result)
