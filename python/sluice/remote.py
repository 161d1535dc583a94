"""Graphs on a host. Each method of Graph, Snapshot and Feed that needs a C handle is replaced by a request."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import contextlib
import copy
import dataclasses
import functools
import json
import os
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import IO, TYPE_CHECKING, Any

from . import _command
from ._call import Lock
from ._local import rows_in_files
from ._operation import Operation, Progress, new_operation_id
from ._paths import needs_search
from ._patience import repeat
from ._retries import RowGuard
from ._sources import OPEN_INPUTS, Sources, resolve
from ._statements import Transaction
from ._values import Document, Path, Place, choice, filter_parameters, from_microseconds, place
from .errors import SluiceError, advise, attempt_has_failed, refusal, withdraw_doubt
from .feed import Feed, change_from_json
from .graph import Graph, schema_at
from .result import EXPLAIN_SECONDS, Result, from_pieces
from .results import Change, Copied, Neighbor, Receipt, Reject
from .snapshot import Snapshot, _key_text, joined, neighbor_from_json, query_request, read_through_file
from .table import Table

if TYPE_CHECKING:
    import pyarrow

    from ._host import Host

_POLL_SECONDS = 0.25
_READ_AHEAD = 1000


def connect(url: str | Sequence[str], *, token: str | None = None, ca_file: Path | None = None,
            socket: Path | None = None, failover_seconds: float = 60) -> Graph:
    """Opens the graph at https://HOST:PORT/v1/graphs/NAME. The default token is SLUICE_TOKEN.

    `ca_file` holds the certificates to trust instead of the system's. On the host's machine, `url` may be the graph's
    name instead, with the control socket in `socket` or SLUICE_SOCKET; that needs no token.

    With a list of the graph's URLs on a primary and its standbys, requests go to whichever is the primary. One that
    fails because of its host is repeated for up to `failover_seconds`, and never commits twice.
    """
    from ._http import HttpHost  # their imports would slow down every `import sluice`
    from ._socket import SocketHost

    socket = socket or os.environ.get("SLUICE_SOCKET")
    token = token or os.environ.get("SLUICE_TOKEN")
    urls = [url] if isinstance(url, (str, os.PathLike)) else list(url)
    if not urls:
        raise ValueError("the list of URLs is empty")
    url = urls[0]
    if socket and "://" not in url and len(urls) == 1:
        graph: RemoteGraph = SocketGraph(SocketHost(socket, url), url)
    elif token:
        graph = RemoteGraph(HttpHost(urls, token, ca_file, failover_seconds), url)
    elif os.path.isdir(url):
        raise refusal("PERMISSION", "connect takes the URL of a graph on a host", "Graph.open opens a directory")
    else:
        raise refusal("PERMISSION", "a graph at a URL needs a token",
                      "pass token=, or set SLUICE_TOKEN; a graph's name needs socket= or SLUICE_SOCKET")
    try:
        graph._run("snapshot")  # so that a wrong URL or token fails here
    except SluiceError as error:
        if not error.details.get("limited"):  # a valid token that may not read main
            raise
    return graph


class RemoteGraph(Graph):
    """A graph on a host, made by `connect`. `path` is its URL."""

    def __init__(self, host: Host, url: str) -> None:
        self._host = host
        self.path = url

    def close(self) -> None:
        self._host.close()

    def _is_closed(self) -> bool:
        return self._host.closed

    def _open_host(self) -> Host:
        if self._host.closed:
            raise ValueError("the graph is closed")
        return self._host

    def _locate_primary(self) -> str:
        return self._open_host().locate_primary() or self.path

    @property
    def id(self) -> str:
        return str(self.status()["graph_id"])

    def _run(self, name: str, /, *, data: Sources = (), actor: str | None = None, progress: Progress | None = None,
             rejects: list[Reject] | None = None, sink: IO[bytes] | None = None, **request: Any) -> Operation:
        fields = {field.rstrip("_"): value for field, value in request.items() if value is not None}
        operation = Operation(name, fields, resolve(data), actor, progress, rejects, sink=sink,
                              read_schema=lambda: schema_at(self, fields))
        if fields.get("workers") == 0:
            del fields["workers"]
        if name in ("export", "backup"):
            return self._run_on_copy(operation, fields.pop("directory" if name == "export" else "destination"))
        return self._send(operation)

    def _send(self, operation: Operation) -> Operation:
        if not self._needs_command(operation):
            return self._open_host().run(operation)
        with rows_in_files(operation):
            _command.run(operation, self._locate_primary(), self._open_host().environment)
        return operation

    def _needs_command(self, operation: Operation) -> bool:
        """If it is installed. It lists files, fetches s3:// inputs, and sends many files without copying them."""
        paths = [given.rows for given in operation.inputs if isinstance(given.rows, str)]
        listed = "plan" in operation.request or any(path.startswith("s3://") or needs_search(path) for path in paths)
        return (listed or len(operation.inputs) > OPEN_INPUTS) and _command.find() is not None

    def _import(self, operation: Operation, workers: int | None) -> None:
        if _command.find() is not None:
            _command.run(operation, self._locate_primary(), self._open_host().environment)
            return
        for given in operation.inputs:  # only the command knows which files belong to an export
            path = given.rows if isinstance(given.rows, str) and not given.type else None
            if path and needs_search(path):
                raise refusal("USAGE", "without the sluice command, import_graph takes no directory or pattern",
                              "name each file, or give the type: {'Person': 'people/'}",
                              f"{path}: without the sluice command, import_graph takes no directory or pattern")
        self._open_host().run(operation)

    def _run_on_copy(self, operation: Operation, destination: str, cwd: str | None = None) -> Operation:
        """The command fetches a copy of the graph and works from that."""
        command, name, said = _command.find(), operation.name, []
        if command is None:
            raise refusal("NOT_FOUND", f"{name} from a host needs the sluice command, which is not installed",
                          "to_arrow and sluice.to_parquet read a type without it; the package has the command when "
                          "pip builds it on Linux with a C compiler")
        flags = ["--" + field.replace("_", "-") + ("" if value is True else f"={value}")
                 for field, value in operation.fields.items()]
        words = [command, name, "--json", *flags, "--", self._locate_primary(), destination]
        with tempfile.TemporaryFile() as output:
            with _command.started(words, None, output, [], self._open_host().environment, cwd) as process:
                for line in process.stderr or ():
                    if line.startswith(b'{"event":"progress"'):
                        operation.on_event(json.loads(line))
                    elif not line.startswith(b"{"):
                        said.append(line.decode(errors="replace").rstrip())
            output.seek(0)
            operation.output = output.read()
        if process.returncode == 0:
            return operation
        error = operation.document["error"] if operation.output else {"code": "INTERNAL", "message": f"{name} failed"}
        raise SluiceError({**error, "text": "; ".join(said), "hint": None})

    def backup(self, destination: Path, *, workers: int | None = None, memory: int | str | None = None,
               progress: Callable[[Copied], Any] | None = None) -> Copied:
        return self._backup_by_command(destination, workers, memory, progress)

    def _query(self, text: str, parameters: Mapping[str, Any] | None, options: Document | None) -> Result:
        fields = {name: value for name, value in (options or {}).items() if name != "actor"}  # the token names it
        return from_pieces(self._open_host().stream(Operation("query", query_request(text, parameters, **fields))))

    def _query_with_workers(self, text: str, parameters: Mapping[str, Any] | None, options: Document,
                            workers: int) -> Result:
        return self._query(text, parameters, {**options, "workers": workers})

    def _sql(self, request: Document, branch: str | None, at: Place | None) -> Operation:
        return RemoteSnapshot(self._open_host(), branch, at)._sql(request)

    def transaction(self, *, branch: str | None = None, message: str | None = None, actor: str | None = None,
                    operation: str | None = None, retry: bool = False, defer_unique: bool = False) -> Transaction:
        return RemoteTransaction(self._open_host(), branch, operation, message, retry, defer_unique)

    def snapshot(self, branch: str | None = None, at: Place | None = None) -> Snapshot:
        return RemoteSnapshot(self._open_host(), branch, at).pin()

    def count(self, type: str, *, branch: str | None = None, at: Place | None = None) -> int:
        return int(RemoteSnapshot(self._open_host(), branch, at)._run("count", type=type).warn().document[type])

    def get(self, type: str, key: Any, *, typed: bool = False, branch: str | None = None,
            at: Place | None = None) -> Document | None:
        snapshot = RemoteSnapshot(self._open_host(), branch, at)
        return (snapshot.pin() if typed else snapshot).get(type, key, typed=typed)

    def changes(self, since: Place | None = None, *, branch: str | None = None) -> Feed:
        return RemoteFeed(self._open_host(), branch, since)


class SocketGraph(RemoteGraph):
    """A graph on a host of this machine. `path` is its name there, which the command could take for a directory."""

    def _needs_command(self, operation: Operation) -> bool:
        return False

    def _import(self, operation: Operation, workers: int | None) -> None:
        raise refusal("USAGE", "import_graph does not use a host's socket",
                      "run `sluice import` with SLUICE_SOCKET, or connect to the host's URL")

    def _run_on_copy(self, operation: Operation, destination: str, cwd: str | None = None) -> Operation:
        with tempfile.TemporaryDirectory() as empty:
            return super()._run_on_copy(operation, os.path.abspath(destination), empty)


class RemoteSnapshot(Snapshot):
    """Reads at one commit. It holds nothing on the host, so gc may expire that commit."""

    def __init__(self, host: Host, branch: str | None, at: Place | None) -> None:
        self._host, self._branch, self._at, self._closed = host, branch, place(at), False

    def pin(self) -> RemoteSnapshot:
        found = self._run("snapshot").document
        self._at = self.commit = found["commit"]
        self._branch = found.get("branch", self._branch)
        self.generation, self.index = found["generation"], found["index"]
        self.time = datetime.fromisoformat(found["time"])
        return self

    def close(self) -> None:
        self._closed = True

    def _is_closed(self) -> bool:
        return self._closed

    def _operation(self, name: str, **request: Any) -> Operation:
        if self._closed:
            raise ValueError("the snapshot is closed")
        at = self._at if request.get("split") is None else None  # a split names its own commit
        return Operation(name, {**request, "branch": self._branch, "at": at})

    def _run(self, name: str, /, **request: Any) -> Operation:
        return self._host.run(self._operation(name, **request))

    def _read_arrow(self, name: str, /, **request: Any) -> pyarrow.RecordBatchReader:
        """Downloads first, so that a slow consumer holds no worker of the host and never sees a partial result."""
        operation = self._operation(name, format="arrow", **request)
        return read_through_file(lambda file: self._host.run(dataclasses.replace(operation, sink=file)).warn())

    def schema(self) -> Document:
        return self._run("schema_show").document

    def count(self, type: str) -> int:
        return int(self._run("count", type=type).document[type])

    def _get(self, type: str, key: Any) -> Document | None:
        try:
            return self._run("get", type=type, keys=[_key_text(key)]).document
        except SluiceError as error:
            if error.reason == "no_keys":
                return None
            raise

    def _neighbors(self, type: str, key: Any, edge: str | None, direction: str, depth: int) -> list[Neighbor]:
        done = self._run("neighbors", type=type, key=_key_text(key), edge=edge, depth=depth,
                         direction=choice(direction, ("out", "in", "both")), captions=True)
        return list(map(neighbor_from_json, done.lines))

    def _run_apart(self, name: str, request: Document) -> Operation:
        return self._run(name, **request)

    def query(self, text: str, parameters: Mapping[str, Any] | None = None, *, memory: int | str | None = None,
              timeout: float | None = None) -> Result:
        request = query_request(text, parameters, memory=memory, timeout=timeout)
        result = from_pieces(self._host.stream(self._operation("query", **request)))
        if result._summary is None:
            result._explain = lambda: self.query("EXPLAIN " + text, timeout=EXPLAIN_SECONDS)
        return result

    def table(self, type: str, **choice: Any) -> Table:
        return Table(copy.copy(self), type, choice)

    def _splits(self, type: str, count: int | None) -> list[str]:
        return list(self._run("splits", type=type, count=count).warn().document["splits"])

    def scan(self, type: str, *, columns: Sequence[str] | None = None, where: str | None = None,
             parameters: Mapping[str, Any] | None = None, limit: int | None = None,
             split: str | None = None) -> pyarrow.RecordBatchReader:
        read = functools.partial(self._read_arrow, "scan", type=type, columns=joined(columns), where=where,
                                 params=filter_parameters(parameters), limit=limit, split=split)
        return read() if split is None else repeat(read)

    def diff(self, to: Snapshot) -> list[Change]:
        done = self._run("snapshot_diff", to=to.commit, to_branch=to._branch, captions=True)
        return list(map(change_from_json, done.lines))


class RemoteTransaction(Transaction):
    """A runner may keep it, and may lose it at any time. The next request then has all its statements."""

    def __init__(self, host: Host, branch: str | None, operation: str | None, message: str | None, retry: bool,
                 defer_unique: bool = False) -> None:
        self._host, self._branch, self._message = host, branch, message
        # A retry reads the head only at its first statement, for which the host gives it a turn.
        self._record: Document = {"at": "head" if retry else RemoteSnapshot(host, branch, None).pin().commit,
                                  "operation": new_operation_id() if operation is None else operation, "keep": True}
        if defer_unique:
            self._record["defer_unique"] = True
        self._statements: list[Document] = []
        self._location: str | None = None  # of the host that ran its first statement
        self._kept: str | None = None  # its id in a runner
        self._open, self._failed, self._must_commit = True, False, retry and operation is not None
        self._guard = None if operation is None else RowGuard()
        self.receipt = None

    def _check_host(self) -> None:
        if self._statements and self._host.locate() != self._location:
            self._kept = None
            raise refusal("WRITE_CONFLICT", "the transaction's host was lost or replaced, and nothing was committed",
                          "run the whole transaction again")

    def _request(self, text: str, parameters: Mapping[str, Any] | None, **fields: Any) -> Document:
        self._open = self._open and not self._host.closed
        self._check_active()
        self._failed = True  # until the request has succeeded
        self._check_host()
        return query_request(text, parameters, branch=self._branch, **fields)

    def _run(self, request: Document, **record: Any) -> Operation:
        return self._host.run(Operation("query", {**request, "transaction": {**self._record, **record}}))

    def _step(self, request: Document) -> Operation:
        kept, self._kept, in_doubt = self._kept, None, False
        if kept is not None:
            try:
                return self._run(request, resume=kept)
            except SluiceError as error:
                if error.code in ("QUEUE_FULL", "PERMISSION", "CANCELLED"):  # it may not have reached the runner
                    self._kept = kept
                if error.code != "NOT_FOUND" or error.details.get("kept") is not False:
                    raise
                in_doubt = request["query"] == "COMMIT" and not attempt_has_failed(error)  # its runner died
        try:
            return self._run(request, statements=self._statements)
        except SluiceError as error:
            if in_doubt and error.code != "WRITE_CONFLICT" and not error.committed:
                withdraw_doubt(error)  # the doubt is about this call
                error.committed = error.acknowledged = None
                error.operation_id = self._record["operation"]
                advise(error, Operation("query", {"transaction": self._record}).idempotent)
            raise

    def query(self, text: str, parameters: Mapping[str, Any] | None = None, *, memory: int | str | None = None,
              timeout: float | None = None) -> Result:
        request = self._request(text, parameters, memory=memory, timeout=timeout)
        if text.upper() == "ROLLBACK":
            raise refusal("INPUT_SYNTAX", "ROLLBACK is not a statement: call rollback()")
        result = Result(self._step(request).output)
        self._check_host()
        self._location = self._host.locate()
        summary = result._summarized()
        if self._record["at"] == "head":
            self._record["at"] = summary["at"]
        self._statements.append({"query": text, "params": request.get("params"), "mark": summary["mark"]})
        self._kept = summary.get("kept")
        self._failed = False
        # Under a used operation id it reads an earlier state, and only COMMIT shows whether it is a retry.
        self._must_commit |= "changes" in summary or summary["at"] != self._record["at"]
        return self._guard.watch(result) if self._guard else result

    def _send_commit(self) -> Receipt:
        operation_id = self._record["operation"]
        request = self._request("COMMIT", None, operation=operation_id, message=self._message)
        return (self._step(request).receipt if self._must_commit else
                Receipt(None, operation_id, 0, 0, from_microseconds(0), 0, 0, 0, 0, False, True, 0))

    def rollback(self) -> None:
        kept, self._kept, self._open = self._kept, None, False
        if kept is not None and not self._host.closed:
            with contextlib.suppress(SluiceError):  # it then expires in its runner
                self._run(query_request("ROLLBACK", None, branch=self._branch), resume=kept)


class RemoteFeed(Feed):
    """Polls the host. It pins no history, so gc may cause a GapError."""

    def __init__(self, host: Host, branch: str | None, since: Place | None) -> None:
        self._host, self._branch, self._closed = host, branch, False
        self._lock, self._buffer = Lock(), []
        self._cursor = place(since) or ""
        if since == "head" or "~" in self._cursor:  # polling must not follow the head
            self._cursor = RemoteSnapshot(host, branch, since).pin().commit
        self._fill(_READ_AHEAD)

    def close(self) -> None:
        self._closed = True

    def _check_open(self) -> None:
        if self._closed:
            raise ValueError("the feed is closed")

    def _may_pass(self, error: SluiceError) -> bool:
        return error.retryable or error.code == "IO"  # as when the host cannot be reached

    def _fill(self, limit: int | None) -> None:
        """Adds whole commits, since only a commit's last line has its kind."""
        self._check_open()
        if limit is not None and len(self._buffer) >= limit:
            return
        since = self._buffer[-1].cursor if self._buffer else self._cursor
        operation = Operation("changes", {"since": since or None, "branch": self._branch, "captions": True})
        rest, lines = b"", []
        try:
            with contextlib.closing(self._host.stream(operation)) as output:
                for piece in output:
                    *whole, rest = (rest + piece).split(b"\n")
                    for line in map(json.loads, whole):
                        lines.append(line)
                        if line["change"] == "commit":
                            self._buffer += [change_from_json(
                                each, commit=each["commit"], generation=each["generation"], index=each["index"],
                                time=datetime.fromisoformat(each["time"]), operation=each["operation_id"],
                                kind=line["kind"], cursor=each["cursor"]) for each in lines]
                            lines = []
                    if limit is not None and len(self._buffer) >= limit:
                        return
        except SluiceError as error:
            if not self._buffer or error.code != "NOT_FOUND":  # a deleted branch delivers its last changes first
                raise
        if not self._buffer:
            self._cursor = operation.info[-1].removeprefix("cursor ")

    def wait(self, seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while True:
            with self._lock.mutex:
                self._fill(1)
                if self._buffer or time.monotonic() >= deadline:
                    return bool(self._buffer)
            time.sleep(min(_POLL_SECONDS, max(deadline - time.monotonic(), 0)))
