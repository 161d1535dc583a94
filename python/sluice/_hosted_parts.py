"""A distributed load through a host, which stages the parts and keeps their results (ops/write/held_parts.c).

The ticket is the host's reply to `parts_begin`, and a result is an id. Neither grants anything without a token.
"""

import contextlib
import json
import logging
import math
import os
import threading
import weakref
from collections.abc import Callable, Sequence
from typing import Any

from ._host import Spooled, open_input
from ._local import rows_in_files
from ._location import HostedLocation
from ._operation import Operation
from ._patience import repeat
from ._sources import Input
from ._values import Document, to_json
from .errors import SluiceError, admit_doubt, advise, refusal, withdraw_doubt
from .graph import schema_at
from .remote import RemoteGraph

IDLE_SECONDS = 900  # after which the host discards a load whose driver is gone
_RENEWALS = 10  # in that time
_CLOSE_SECONDS = 5
_log = logging.getLogger("sluice.load")


def _read_ticket(ticket: str) -> Document:
    """The fields by which a request names the load."""
    try:
        begun = json.loads(ticket)
        return {"load": begun["load"], "branch": begun["branch"]}
    except (KeyError, TypeError, ValueError):
        raise refusal("USAGE", "this is not the ticket of a load through a host") from None


def _renew(location: HostedLocation, names: Document, seconds: float, stopped: threading.Event) -> None:
    while not stopped.wait(seconds):
        try:
            with location.open() as graph:
                graph._run("parts_renew", **names)
        except SluiceError as error:  # if the load is lost, its next step reports that
            _log.debug("the load was not renewed: %s", error.message)


class HostedDriver:
    """The driver's side. A thread renews the load until this object is closed or collected."""

    def __init__(self, graph: RemoteGraph, parts: int | None, branch: str | None, operation: str | None) -> None:
        self._location = HostedLocation(graph)  # the load may outlive the caller's connection
        self._graph, self._owner, self._has_given_id = graph, os.getpid(), operation is not None
        begun = repeat(lambda: graph._run("parts_begin", branch=branch, op_id=operation, parts=parts,
                                          idle_seconds=IDLE_SECONDS)).document
        self.ticket, self._operation_id = to_json(begun), begun["operation_id"]
        self._names = _read_ticket(self.ticket)
        self._may_have_committed = self._has_given_id  # before the next call of commit
        stopped = threading.Event()
        self._stop = weakref.finalize(self, stopped.set)
        threading.Thread(target=_renew, args=(self._location, self._names, IDLE_SECONDS / _RENEWALS, stopped),
                         name="sluice-renew", daemon=True).start()

    def check_open(self) -> None:
        if not self._stop.alive:
            raise ValueError("the load is closed")

    def commit(self, operation: Operation, results: Sequence[str], map: Any) -> None:
        """The host does all the work, so `map` gets no task."""
        rejects = operation.rejects
        operation.name = "parts_commit"
        operation.request.update(self._names, op_id=self._operation_id, results=results)

        def send() -> None:
            operation.rejects = []
            try:
                self._graph._send(operation)
            except SluiceError as error:
                withdraw_doubt(error)  # the host may have chosen the id
                raise

        is_retry, self._may_have_committed = self._may_have_committed, True
        try:
            repeat(send)
        except SluiceError as error:
            error.operation_id = self._operation_id
            advise(error, self._has_given_id)  # a new load would get a new id
            if is_retry:
                admit_doubt(error)
            self._may_have_committed = is_retry or error.committed is not False
            raise
        if rejects is not None:
            for each in operation.rejects or ():
                rejects.append(each)

    def close(self) -> None:
        """A failure must hide neither the commit nor the error that has ended the load."""
        if not self._stop.alive or os.getpid() != self._owner:
            return
        self._stop()
        try:
            with self._location.open() as graph:
                repeat(lambda: graph._run("parts_end", **self._names), _CLOSE_SECONDS)
        except SluiceError as error:
            _log.warning("the load could not be closed, so its parts stay until it expires: %s", error.message)


def _is_stream(given: Input) -> bool:
    """Whether it can be read only once."""
    rows = given.rows
    return not isinstance(rows, str) or (os.path.exists(rows) and not os.path.isfile(rows) and not os.path.isdir(rows))


def _make_rereadable(given: Input, renamed: Callable[[str], str], files: contextlib.ExitStack) -> Input:
    if _is_stream(given):
        return Input(given.type, Spooled(*open_input(given, files)))
    if renamed(given.rows) != given.rows:  # the commit would report its rows under the name of a temporary file
        return Input(given.type, Spooled("dicts.jsonl", open_input(given, files)[1]))
    return given


def stage(graph: RemoteGraph, ticket: str, part: int, request: Document, inputs: Sequence[Input]) -> str:
    names = _read_ticket(ticket)
    operation = Operation("parts_stage", {**request, **names, "part": part}, inputs,
                          read_schema=lambda: repeat(lambda: schema_at(graph, names)))
    with rows_in_files(operation) as renamed, contextlib.ExitStack() as files:
        if not graph._needs_command(operation):
            operation.inputs = [_make_rereadable(given, renamed, files) for given in operation.inputs]
            repeat(lambda: graph._open_host().run(operation))
        else:
            repeat(lambda: graph._send(operation), 0 if any(map(_is_stream, operation.inputs)) else math.inf)
    operation.log_warnings("sluice.load")
    return str(operation.document["result"])
