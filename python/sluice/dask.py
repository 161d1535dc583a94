"""Loads on a Dask cluster: each partition is staged by the worker that has it, and this process commits them all."""

from __future__ import annotations

import os
import re
from typing import Any, Iterator, Mapping

import dask

from .errors import refusal
from .graph import Graph
from .parts import DistributedLoad, check_flags, check_graph, mode_fields, stage
from .results import Receipt, Reject

_dask: Any = dask  # its functions are not typed


def _partitions(source: Any) -> Iterator[Any]:
    if hasattr(type(source), "to_delayed"):  # a Dask frame or bag; a delayed value itself has every attribute
        yield from source.to_delayed()
    elif isinstance(source, (list, tuple)) and not source:
        raise ValueError("an empty list is no source of rows; pass an empty table to load none")
    elif isinstance(source, (list, tuple)) and not isinstance(source[0], Mapping):
        for item in source:
            yield from _partitions(item)
    else:
        yield source


def _check_text(graph: Graph, branch: str | None, type: str, source: Any) -> None:
    """By default Dask replaces every Python object in a frame with its text, which would be parsed as another value."""
    if isinstance(source, (list, tuple)) and source and not isinstance(source[0], Mapping):
        for item in source:
            _check_text(graph, branch, type, item)
    if not (hasattr(source.__class__, "to_delayed") and hasattr(source.__class__, "iterrows")):
        return
    texts = {_loosely(name): name for name, kind in source.dtypes.items() if str(kind) in ("string", "str")}
    if not texts or _dask.config.get("dataframe.convert-string", None) is False:
        return
    with graph.snapshot(branch) as snapshot:
        schema = snapshot.schema()
    types = {**schema.get("nodes", {}), **schema.get("edges", {})}
    for name, spec in types.get(type, {}).get("properties", {}).items():
        kind = spec if isinstance(spec, str) else spec["type"]
        if _loosely(name) in texts and kind.startswith(("bytes", "list", "vector", "json")):
            raise refusal("CONSTRAINT_TYPE", "Dask may have converted the values of a column to text",
                          'call dask.config.set({"dataframe.convert-string": False}) before creating the frame',
                          text=f"column {texts[_loosely(name)]}: Dask may have converted its values to text, "
                               f"which need not be the same {kind.rstrip('?')}")


def _loosely(name: Any) -> str:
    """As the loader matches a column to a property."""
    return re.sub(r"[ _-]|:.*", "", str(name)).lower()


def _stage(path: str, ticket: str, number: int, type: str, rows: Any, flags: dict[str, Any]) -> str:
    if isinstance(rows, list) and not rows:  # a bag's partition that a filter emptied
        return stage(path, ticket, number, {type: os.devnull}, format="jsonl", mode=flags["mode"])
    return stage(path, ticket, number, {type: rows}, **flags)


def load(
    graph: Graph,
    data: Mapping[str, Any],
    *,
    mode: str = "insert",
    branch: str | None = None,
    index: bool = False,
    message: str | None = None,
    actor: str | None = None,
    operation: str | None = None,
    if_head: str | None = None,
    client: Any = None,
    on_error: str = "fail",
    max_errors: int | None = None,
    rejects: list[Reject] | None = None,
    detach: bool = False,
    **flags: Any,
) -> Receipt:
    """Loads rows as one commit. Each type has a Dask frame or bag, a delayed value, a source of Graph.load, or a list.

    Every partition and list item is one task. Tasks run on `client`, by default on Dask's current scheduler; workers
    need this package, and access to the graph and the files. `flags` are those of `stage`. The other arguments are as
    for Graph.load, except that the mode cannot be "sync" and the schema cannot evolve.
    """
    check_graph(graph)
    check_flags(flags)
    shared = {**mode_fields(mode, on_error, max_errors), "compress": flags.pop("compress", False)}
    if detach and mode != "delete":
        raise ValueError('detach=True requires mode="delete"')
    flags.update(shared)
    for type, source in data.items():
        _check_text(graph, branch, type, source)
    parts = [(type, rows) for type, source in data.items() for rows in _partitions(source)]
    with DistributedLoad(graph, len(parts), branch=branch, operation=operation) as job:
        tasks = [
            _dask.delayed(_stage, pure=False)(graph._local._path, job.ticket, number, type, rows, flags)
            for number, (type, rows) in enumerate(parts)
        ]
        results = _dask.compute(*tasks, scheduler=client)
        return job.commit(
            results,
            index=index,
            message=message,
            actor=actor,
            if_head=if_head,
            rejects=rejects,
            detach=detach,
            **shared,
        )
