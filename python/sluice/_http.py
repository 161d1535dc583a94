"""Runs operations on a host over HTTP (docs/clients/http.md), on a pool of persistent connections."""

import contextlib
import functools
import http.client
import json
import os
import shutil
import socket
import ssl
import urllib.parse
import uuid
from collections.abc import Generator, Sequence
from typing import IO

from ._addresses import Address, Addresses, Attempts
from ._cancel import aborted_by
from ._host import Host, inputs_of_plan, lost, open_input, scratch_file
from ._operation import Operation, new_operation_id
from ._sources import OPEN_INPUTS, Input
from ._values import Document, Path, to_json
from .errors import SluiceError, from_document, refusal

_EVENTS = "application/vnd.sluice.events"
_GRAPHS = "/v1/graphs/"
_BOOKMARKS = 100  # in a request, so that its header fits a proxy's limit
_BLOCK = 1 << 20
_Body = list[bytes | IO[bytes]]


def _encode(operation: Operation, files: contextlib.ExitStack) -> tuple[Document, str, _Body]:
    """The query, the Content-Type and the body."""
    fields = operation.fields
    if "text" in fields and operation.name != "search":
        return fields, "application/octet-stream", [fields.pop("text").encode()]
    if operation.name not in ("load", "import", "parts_stage"):
        return {}, "application/json", [to_json(fields).encode()]
    plan = fields.pop("plan", None)
    inputs = operation.inputs or (inputs_of_plan(plan) if plan else ())
    if not inputs:
        raise refusal("USAGE", "there is no input to load")
    boundary = uuid.uuid4().hex
    body: _Body = []
    rest = None  # a copy of the parts that cannot all stay open
    for number, given in enumerate([*([Input("_plan", os.fspath(plan))] if plan else ()), *inputs]):
        with contextlib.ExitStack() as own:
            name, file = open_input(given, files if number < OPEN_INPUTS else own)
            if not given.type:  # a plan names it by its path
                name = given.rows.replace(os.sep, "/")
            type, name = (text.translate({10: "%0A", 13: "%0D", 34: "%22"}) for text in (given.type or "_file", name))
            head = f'--{boundary}\r\nContent-Disposition: form-data; name="{type}"; filename="{name}"\r\n\r\n'
            if number < OPEN_INPUTS:
                body += [head.encode(errors="replace"), file, b"\r\n"]
                continue
            if rest is None:
                body.append(rest := scratch_file(files))
            rest.write(head.encode(errors="replace"))
            file.seek(0)
            shutil.copyfileobj(file, rest)
            rest.write(b"\r\n")
            rest.flush()
    return fields, f"multipart/form-data; boundary={boundary}", [*body, f"--{boundary}--\r\n".encode()]


def _version(file: IO[bytes]) -> tuple[int, int]:
    found = os.fstat(file.fileno())
    return found.st_size, found.st_mtime_ns


def _send(connection: http.client.HTTPConnection, target: str, headers: dict[str, str], body: _Body) -> None:
    versions = [(len(piece), 0) if isinstance(piece, bytes) else _version(piece) for piece in body]
    headers = {**headers, "Content-Length": str(sum(size for size, _ in versions))}
    # A host that refuses a large body does not read it, and its response says why.
    with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
        assert isinstance(body[0], bytes)
        connection.request("POST", target, body[0], headers)
        for piece, version in zip(body[1:], versions[1:]):
            if isinstance(piece, bytes):
                connection.sock.sendall(piece)
                continue
            piece.seek(0)
            sent = version[0] and connection.sock.sendfile(piece, 0, version[0])
            if sent < version[0] or _version(piece) != version:
                raise refusal("INPUT_CHANGED", "an input changed while it was sent")


def _frames(response: http.client.HTTPResponse, operation: Operation) -> Generator[bytes, None, Document]:
    """Yields the output, and returns the last event."""
    if response.headers.get_content_type() != _EVENTS:
        try:
            error = json.loads(response.read(_BLOCK))["error"]
            return {**error, "event": "error", "code": error["code"]}
        except (ValueError, KeyError, TypeError):
            raise http.client.HTTPException(f"status {response.status} is not from a Sluice host") from None
    returned = None  # the content of an output file, which follows the output
    while (line := response.readline(_BLOCK)).endswith(b"\n"):
        if line.strip().isdigit() and returned is None:
            yield response.read(int(line))
        elif line.strip().isdigit() and returned is not None:
            returned += response.read(int(line))
        elif (event := dict(json.loads(line)))["event"] in ("end", "error"):
            if event["event"] == "end":  # after an error the host may close the connection before the last chunk
                response.read()
                if returned is not None:
                    with open(operation.request.get("plan_out") or operation.request["schema_out"], "wb") as file:
                        file.write(returned)
            return event
        elif event["event"] == "file":
            returned = bytearray()
        else:
            operation.on_event(event)
    raise http.client.HTTPException("the response is truncated")


def authorization(token: str) -> dict[str, str]:
    if not (token.isascii() and token.isprintable()):
        raise ValueError("a token has only printable ASCII characters")
    return {"Authorization": "Bearer " + token}


def _path_of(url: str) -> str:
    parts = urllib.parse.urlsplit(url)
    prefix, _, name = parts.path.rstrip("/").rpartition("/")
    if parts.scheme not in ("http", "https") or not parts.hostname or not name or parts.query or parts.fragment:
        raise ValueError(f"the URL of a graph looks like https://HOST:PORT{_GRAPHS}NAME")
    return urllib.parse.quote(prefix + ("/" if _GRAPHS in parts.path else _GRAPHS) + name, "/%")


class HttpHost(Host):
    def __init__(self, urls: Sequence[str], token: str, ca_file: Path | None, failover_seconds: float) -> None:
        self._paths = {url: _path_of(url) for url in urls}
        if len({path.rpartition("/")[2] for path in self._paths.values()}) > 1:
            raise ValueError("the URLs must name the same graph on each host")
        self._addresses = Addresses([Address(url, path.rpartition(_GRAPHS)[0], ca_file)
                                     for url, path in self._paths.items()], failover_seconds)
        self._headers = {**authorization(token), "Accept": _EVENTS + "; progress=true; spelling=python; bookmark=true"}
        self._bookmarks: set[str] = set()  # of the latest writes, which are several if threads have made them
        super().__init__({"SLUICE_TOKEN": token, **({"SSL_CERT_FILE": os.fspath(ca_file)} if ca_file else {})},
                         functools.partial(HttpHost, urls, token, ca_file and os.path.abspath(ca_file),
                                           failover_seconds))

    def close(self) -> None:
        super().close()
        for address in self._addresses.all:
            address.close()

    def locate(self) -> str:
        return self._addresses.choose().url

    def locate_primary(self) -> str:
        if self._addresses.several:
            self._addresses.survey()
        return self.locate()

    def _abort(self, operation: Operation, connected: socket.socket) -> None:
        """A read ends with its connection. A write does not, so its job is cancelled."""
        if "op_id" not in operation.request or "at" in operation.fields:
            socket.socket.shutdown(connected, socket.SHUT_RDWR)  # below TLS, whose state belongs to the reading thread
            return
        for job in self.run(Operation("jobs", {})).document["jobs"]:
            if job["operation_id"] == operation.request["op_id"]:
                self.run(Operation("cancel", {"job": job["job"]}))

    def _attempt(self, address: Address, operation: Operation, query: Document, content_type: str,
                 body: _Body) -> Generator[bytes]:
        target = f"{self._paths[address.url]}/{operation.name}?{urllib.parse.urlencode(query, doseq=True)}"
        headers, bookmarks = {**self._headers, "Content-Type": content_type}, sorted(self._bookmarks.copy())
        if bookmarks:
            headers["Sluice-Bookmark"] = ",".join(bookmarks[-_BOOKMARKS:])
        connection, last = self._addresses.connect(address), None
        try:
            with aborted_by(functools.partial(self._abort, operation, connection.sock)), \
                    self._addresses.watching(address, connection.sock):
                _send(connection, target, headers, body)
                with connection.getresponse() as response:
                    last = yield from _frames(response, operation)
        except (ConnectionError, TimeoutError, ssl.SSLError, http.client.HTTPException) as error:
            raise lost(operation, error) from error
        finally:
            if last and last["event"] == "end" and connection.sock and not self.closed:
                address.keep(connection)
            else:
                connection.close()
        if last["event"] == "error":
            raise from_document(last)
        if "bookmark" in last and self._addresses.several:
            self._bookmarks.add(last["bookmark"])
            # Ids sort by time. A retry returns an old one, which must not replace later ones.
            self._bookmarks.difference_update([each for each in bookmarks if each < last["bookmark"]])

    def _exchange(self, operation: Operation, files: contextlib.ExitStack) -> Generator[bytes, None, Document]:
        if self._addresses.several and operation.name == "query" and "call" in operation.request["query"].lower():
            operation.request.setdefault("op_id", new_operation_id())  # a procedure may write
        request = _encode(operation, files)  # once, since a stream cannot be read again
        attempts = Attempts(self._addresses, not operation.writes or "op_id" in operation.fields)
        rejects = len(operation.rejects) if isinstance(operation.rejects, list) else 0
        while True:
            address = self._addresses.choose()
            is_final = operation.request.get("query") == "ROLLBACK"  # no other host has the transaction
            try:
                with contextlib.closing(self._attempt(address, operation, *request)) as output:
                    for piece in output:
                        is_final |= bool(piece)  # the caller would get it twice
                        yield piece
                return {"event": "end"}
            except SluiceError as error:
                if is_final or self.closed or not attempts.prepare_retry(address, error):
                    raise
            if isinstance(operation.rejects, list):
                del operation.rejects[rejects:]
