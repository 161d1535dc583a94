"""Loads on a Dask cluster: its workers stage, check and index the partitions, and this process commits them all."""

import ast
import concurrent.futures
import functools
import json
import logging
import multiprocessing.pool
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import dask

from . import _paths
from ._arguments import LoadMode, OnError
from ._dask_read import read as read
from ._host import listing_warning, refuse_doubts
from ._location import Location
from ._operation import Operation, strict_fields
from ._values import Document
from .errors import SluiceError, attempt_has_failed, refusal
from .graph import Graph
from .parts import DistributedLoad, check_flags, check_graph, mode_fields, stage
from .remote import RemoteGraph
from .results import Receipt, Reject

_dask: Any = dask  # its functions are not typed


def _partitions(graph: Graph, branch: str | None, type: str, source: Any, client: Any) -> Iterator[Any]:
    if hasattr(source.__class__, "to_delayed"):  # a Dask frame or bag; a delayed value itself has every attribute
        is_frame = hasattr(source.__class__, "iterrows")
        yield from _frame_partitions(graph, branch, type, source, client) if is_frame else source.to_delayed()
    elif isinstance(source, (list, tuple)) and not source:
        raise ValueError("an empty list is no source of rows; pass an empty table to load none")
    elif isinstance(source, (list, tuple)) and not isinstance(source[0], Mapping):
        for item in source:
            yield from _partitions(graph, branch, type, item, client)
    else:
        yield os.fspath(source) if issubclass(source.__class__, os.PathLike) else source


def _without_repeats(type: str, partitions: Iterator[Any], options: dict[str, Any]) -> list[Any]:
    """A task lists only its own files, so the paths of several tasks are compared here."""
    sources = list(partitions)
    skipped: list[str] = []
    first: dict[str, int] = {}
    if len(sources) < 2:
        return sources
    try:
        local = [None if isinstance(each, str) and each.startswith("s3://") else each for each in sources]
        files = _paths.expand([(type, each) for each in local], skipped.append)
    except SluiceError:  # only the workers need access to the files, and they report what is wrong
        files = {}
    for number, each in enumerate(sources):
        if isinstance(each, str) and each.startswith("s3://") and first.setdefault(each, number) != number:
            files[number] = []
            skipped.append(f"{each}: skipped, already read as {each}")
    for text in skipped:
        _paths.log(text)
    refuse_doubts(Operation("load", options), [listing_warning(text) for text in skipped])
    if not skipped:
        return sources
    return [files.get(number, each) for number, each in enumerate(sources) if files.get(number) != []]


def _types_named(schema: Mapping[str, Any], name: str) -> list[Mapping[str, Any]]:
    """The definition of the type with this name, or else those of the types that may have one of these labels."""
    types = {**schema.get("nodes", {}), **schema.get("edges", {})}
    if name in types:
        return [types[name]]
    labels = {label.strip("`") for label in name.strip("[:]").split(":")}
    return [each for own, each in types.items()
            if labels.intersection([*each.get("labels", [each.get("label", own)]), *each.get("other_labels", ())])]


def _frame_partitions(graph: Graph, branch: str | None, type: str, frame: Any, client: Any) -> list[Any]:
    """By default Dask replaces every Python object in a frame with its text. Where that cannot be undone, the text
    would be stored as a string, or may be parsed as another value."""
    from ._dask_objects import refuse_converted, with_objects

    frame = with_objects(frame)
    texts = {_loosely(name): name for name, kind in frame.dtypes.items() if str(kind) in ("string", "str")}
    if not texts or _dask.config.get("dataframe.convert-string", None) is False:
        return list(frame.to_delayed())
    with graph.snapshot(branch) as snapshot:
        schema = snapshot.schema()
    kinds = [(_loosely(name), (spec if isinstance(spec, str) else spec["type"]).rstrip("?"))
             for each in _types_named(schema, type) for name, spec in each.get("properties", {}).items()]
    declared = {name for name, _ in kinds}
    refuse_converted(frame, [column for name, column in texts.items() if name not in declared], client)
    parsed = {texts[name]: kind for name, kind in kinds
              if name in texts and kind.startswith(("bytes", "list", "vector", "json"))}
    return [_dask.delayed(_check_text)(part, parsed) if parsed else part for part in frame.to_delayed()]


def _is_exact(text: str) -> bool:
    """Whether it is JSON or a printed Python list. NumPy rounds floats, and prints an array of one like JSON."""
    try:
        json.loads(text)
        return not re.fullmatch(r"\[+-?\d+\.\d{1,8}(e[-+]\d+)?\]+", text)
    except ValueError:
        try:
            items = list(ast.literal_eval(text))
        except (ValueError, SyntaxError, TypeError):
            return False
    return repr(items) == text and all(item is None or isinstance(item, (str, int, float)) for item in items)


def _check_text(frame: Any, kinds: Mapping[Any, str]) -> Any:
    for name, kind in kinds.items():
        if any(isinstance(each, str) and (kind == "bytes" or not _is_exact(each)) for each in frame[name].tolist()):
            raise refusal("CONSTRAINT_TYPE", "Dask may have converted the values of a column to text",
                          'call dask.config.set({"dataframe.convert-string": False}) before creating the frame',
                          text=f"column {name}: Dask may have converted its values to text, "
                               f"which need not be the same {kind}")
    return frame


def _loosely(name: Any) -> str:
    """As the loader matches a column to a property."""
    return re.sub(r"[ _-]|:.*", "", str(name)).lower()


def _stage(path: Location, ticket: str, number: int, type: str, rows: Any, flags: dict[str, Any]) -> str:
    if isinstance(rows, list) and not rows:  # a bag's partition that a filter emptied
        return stage(path, ticket, number, {type: os.devnull}, format="jsonl", mode=flags["mode"])
    return stage(path, ticket, number, {type: rows}, **flags)


def _shares_threads(client: Any) -> bool:
    """Whether tasks run in the caller's thread pool. Its threads may all be waiting to write through the graph."""
    pool = client or _dask.config.get("scheduler", None)
    if pool in (None, "threads", "threading"):
        pool = _dask.config.get("pool", None)
    return isinstance(pool, (concurrent.futures.ThreadPoolExecutor, multiprocessing.pool.ThreadPool))


def _spread(client: Any, name: str, function: Callable[[str], str], tasks: list[str]) -> Any:
    task = _dask.delayed(function, name=name, pure=False)
    return _dask.compute(*map(task, tasks), scheduler=client)


def _blames_workers(error: Exception, failures: list[Exception]) -> bool:
    """Whether a commit in this process may still succeed: workers may have another release, or too little room."""
    if isinstance(error, SluiceError):
        return attempt_has_failed(error) and error.code in ("UNSUPPORTED_FORMAT", "RESOURCE_LIMIT", "NO_SPACE", "IO")
    return error in failures and not isinstance(error, concurrent.futures.CancelledError)


def load(
    graph: Graph,
    data: Mapping[str, Any],
    *,
    mode: LoadMode = "insert",
    branch: str | None = None,
    index: bool = False,
    message: str | None = None,
    actor: str | None = None,
    operation: str | None = None,
    if_head: str | None = None,
    client: Any = None,
    on_error: OnError = "fail",
    max_errors: int | None = None,
    rejects: list[Reject] | None = None,
    detach: bool = False,
    where: str | None = None,
    max_deleted: int | str | None = None,
    keep: str | Sequence[str] | None = None,
    emptied: list[str] | None = None,
    workers: int | None = None,
    memory: int | str | None = None,
    strict: bool = True,
    allow: str | Sequence[str] = (),
    identify_by: str | Sequence[str] = (),
    tables: bool = False,
    **flags: Any,
) -> Receipt:
    """Loads rows as one commit. Each name has a Dask frame or bag, a delayed value, a source of Graph.load, or a list.

    Each partition, and each source in a list, is one task. A list of dicts is a single source.
    Tasks run on `client`, by default on Dask's current scheduler; workers
    need this package, and access to the graph and the files. `flags` are those of `stage`. The other arguments are as
    for Graph.load, except that the schema cannot evolve. `workers` and `memory` are those of DistributedLoad.commit.
    With a graph from `connect`, workers upload their rows to its host, and get its token with their tasks.
    """
    check_graph(graph)
    check_flags(flags)
    shared = {**mode_fields(mode, on_error, max_errors), "compress": flags.pop("compress", False)}
    shared.update(no_compress=flags.pop("no_compress", False), strict=strict, allow=allow)
    if detach and mode not in ("delete", "sync"):
        raise ValueError('detach=True requires mode="delete" or mode="sync"')
    if mode != "sync" and (where is not None or keep):
        raise ValueError('where and keep require mode="sync"')
    if mode not in ("sync", "overwrite") and max_deleted is not None:
        raise ValueError('max_deleted requires mode="sync" or mode="overwrite"')
    flags.update(shared)
    failures: list[Exception] = []  # of the scheduler

    def on_workers(function: Callable[[str], str], tasks: list[str]) -> Any:
        try:
            return _spread(client, "sluice-commit", function, tasks)
        except Exception as error:
            failures.append(error)
            raise

    parts = [(type, rows) for type, source in data.items()
             for rows in _without_repeats(type, _partitions(graph, branch, type, source, client),
                                          strict_fields(strict, allow))]
    with DistributedLoad(graph, len(parts), branch=branch, operation=operation) as job:
        tasks = [
            _dask.delayed(_stage, pure=False)(job.location, job.ticket, number, type, rows, flags)
            for number, (type, rows) in enumerate(parts)
        ]
        results = _dask.compute(*tasks, scheduler=client)
        commit = functools.partial(
            job.commit,
            results,
            index=index,
            message=message,
            actor=actor,
            if_head=if_head,
            rejects=rejects,
            detach=detach,
            where=where,
            max_deleted=max_deleted,
            keep=keep,
            emptied=emptied,
            workers=workers,
            memory=memory,
            identify_by=identify_by,
            tables=tables,
            **shared,
        )
        try:
            return commit(map=None if _shares_threads(client) else on_workers)
        except Exception as error:
            if isinstance(graph, RemoteGraph) or not _blames_workers(error, failures):
                raise
            logging.getLogger("sluice.dask").warning("committing without the workers, which failed: %r", error)
        return commit()


def optimize(graph: Graph, *types: str, client: Any = None, **options: Any) -> Document:
    """Graph.optimize, with its tasks on `client`, by default on Dask's current scheduler."""
    check_graph(graph)
    return graph.optimize(*types, map=functools.partial(_spread, client, "sluice-optimize"), **options)


def index(graph: Graph, *types: str, client: Any = None, **options: Any) -> Document:
    """Graph.index, with its tasks on `client`, by default on Dask's current scheduler."""
    check_graph(graph)
    return graph.index(*types, map=functools.partial(_spread, client, "sluice-index"), **options)
