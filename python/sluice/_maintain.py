"""optimize and index on a cluster: a scheduler's workers run the tasks, and the calling thread plans and commits."""

import contextlib
import logging
from typing import Any

from ._call import Call, c_text
from ._library import ffi, lib
from ._local import call_library
from ._operation import Operation, Progress
from ._values import Document
from .errors import SluiceError
from .graph import Graph
from .parts import Map, _map_callback
from .remote import RemoteGraph

_LOGGER = "sluice.maintain"


def _take_failure(rounds: Call) -> Exception | None:
    """What the scheduler has raised. An interrupt is raised instead."""
    try:
        rounds.raise_failure()
    except Exception as failure:
        return failure
    return None


def maintain(graph: Graph, name: str, map: Map, *, actor: str | None = None, progress: Progress | None = None,
             workers: int | None = None, **request: Any) -> Document:
    if isinstance(graph, RemoteGraph):
        raise TypeError(f"{name} on a cluster cannot go through a host; open the graph's directory or s3:// address "
                        f"with sluice.Graph.open, or let the host run it with graph.{name}()")
    if not callable(map):
        raise TypeError(f"map is a function such as Executor.map, not a {type(map).__name__}")
    request["workers"] = workers or None
    fields = {field: value for field, value in request.items() if value is not None}
    operation, rounds = Operation(name, fields, actor=actor, progress=progress), Call()
    callback = _map_callback(rounds, map, graph._local._path)
    # On a handle of its own, so that other threads, and with them a scheduler's, can write through the graph meanwhile.
    with contextlib.closing(graph._local.open_another()) as handle:
        try:
            call_library(operation, instead=(lib.sluice_maintain_with, handle, c_text(name), callback, ffi.NULL))
        except SluiceError as error:
            failure = _take_failure(rounds)
            if failure is not None and error.code == "CANCELLED" and error.committed is False:
                raise failure from failure.__cause__
            raise error from failure  # only this error can report a commit
    if (failure := _take_failure(rounds)) is not None:
        logging.getLogger(_LOGGER).warning("%s has succeeded, but the scheduler failed afterwards: %r", name, failure)
    operation.log_warnings(_LOGGER)
    return operation.document
