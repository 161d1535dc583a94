"""Runs operations on a host through its control socket (docs/guides/hosting.md), each on a connection of its own."""

import base64
import contextlib
import functools
import json
import os
import shutil
import socket
import struct
from collections.abc import Generator
from typing import IO

from ._cancel import aborted_by
from ._host import Host, inputs_of_plan, lost, open_input, scratch_file
from ._operation import Operation
from ._sources import Input
from ._values import Document, Path, to_json
from .errors import refusal, unreachable

_INLINE_CHARACTERS = 64 << 10  # escaped, they still fit a request's line
_LINE_BYTES = 1 << 20
_SEPARATE_INPUTS = 56  # a request carries at most 64 descriptors
_HINT_BYTES = 4096
_BUNDLE = "<bundle>"
_CANCEL = b'{"jsonrpc":"2.0","method":"cancel","params":{}}\n'  # the job that the connection waits for


def _bundle_statement(operation: Operation, params: Document, file: IO[bytes]) -> None:
    """Moves the large fields of a statement to a bundle."""
    request, parts = params["request"], {}
    if "params" in request:
        parts["<params>"] = request.pop("params")
    if "statements" in request.get("transaction", ()):
        request["transaction"] = dict(request["transaction"])
        parts["<statements>"] = to_json(request["transaction"].pop("statements"))
    if len(_line(params)) >= _LINE_BYTES - 256:  # with room for the bundle's list
        parts["<query>"] = request["query"]
        request["query"] = request["query"][:2048] + "\n(..."  # never parses, so the excerpt cannot run
        params["effect"] = "rows" if operation.writes else "read"
    params["inputs"] = [_BUNDLE]
    params["bundle"] = [{"name": name, "bytes": file.write(text.encode())} for name, text in parts.items()]
    file.flush()


def _line(params: Document) -> bytes:
    return (to_json({"jsonrpc": "2.0", "id": 1, "method": "submit", "params": params}) + "\n").encode()


def _attach(operation: Operation, params: Document, files: contextlib.ExitStack) -> dict[str, IO[bytes]]:
    """Completes `params`, and returns the files to send by their labels."""
    request, sent = params["request"], {}
    if operation.name != "search" and len(request.get("text", "")) > _INLINE_CHARACTERS:
        request["file"] = "batch"
        sent["batch"] = scratch_file(files)
        sent["batch"].write(request.pop("text").encode())
    inputs = operation.inputs
    if "plan" in request:
        inputs = inputs or inputs_of_plan(request["plan"])
        sent["plan"] = open_input(Input("", os.fspath(request["plan"])), files)[1]
        request["plan"] = "plan"
    labels = {_BUNDLE, *sent}
    for number, given in enumerate(inputs):
        with contextlib.ExitStack() as own:
            name, file = open_input(given, files if number < _SEPARATE_INPUTS else own)
            label = f"{number}/{name}" if name in labels or "=" in name else name
            labels.add(label)
            request.setdefault("inputs", []).append(f"{given.type}={label}" if given.type else label)
            if number < _SEPARATE_INPUTS:
                sent[label] = file
                continue
            if _BUNDLE not in sent:
                sent[_BUNDLE] = scratch_file(files)
            file.seek(0)
            shutil.copyfileobj(file, sent[_BUNDLE])
            params.setdefault("bundle", []).append({"name": label, "bytes": file.tell()})
    for file in sent.values():
        file.flush()
        os.lseek(file.fileno(), 0, os.SEEK_SET)
    params["inputs"] = list(sent)
    return sent


def _follow(messages: IO[bytes], operation: Operation) -> Generator[bytes, None, Document]:
    """Yields the output, and returns the last event. A write may be run again, so its output waits for its end."""
    held: list[bytes] = []
    attempt, events, last = 0, "", {"event": "end"}
    for line in messages:
        if not line.endswith(b"\n"):
            break
        message = json.loads(line)
        if "error" in message:
            error = message["error"]
            return {**error.get("data", {"code": "USAGE", "message": error["message"]}), "event": "error"}
        said = message.get("params") or message["result"]
        if said.get("attempt", attempt) != attempt:
            attempt, held, events, last = said["attempt"], [], "", {"event": "end"}
        text = said.get("text", "")
        if said.get("stream") == 2 or "stderr" in said:
            *whole, events = (events + said.get("stderr", text)).split("\n")
            for event in (json.loads(each) for each in whole if each.startswith('{"event":')):
                if event["event"] == "error":
                    last = event
                else:
                    operation.on_event(event)
        if said.get("stream") != 2:
            held.append(base64.b64decode(said["base64"]) if "base64" in said else said.get("stdout", text).encode())
        if "result" in message or not operation.writes:
            yield from filter(None, held)
            held = []
        if "result" in message:
            if said["exit"] != 0 and last["event"] == "end":
                raise ConnectionError(f"the job failed with {said['code']}, and its error was lost")
            return last
    raise ConnectionError("the supervisor closed the connection")


def socket_address(path: Path) -> str:
    if not hasattr(socket, "AF_UNIX"):
        raise refusal("USAGE", "this system has no Unix sockets", "use the host's URL and a token")
    return os.path.abspath(path)


def _is_trusted(connection: socket.socket) -> bool:
    """Does this user or root listen there? Whoever can write a graph's cache could name any socket."""
    credentials = struct.Struct("iII")
    user = credentials.unpack(connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, credentials.size))[1]
    return user in (0, os.geteuid())


def find_host(directory: str) -> tuple[str, str] | None:
    """The socket of the running host that serves this directory, and the graph's name there."""
    if not hasattr(socket, "SO_PEERCRED"):  # hosts run only on Linux
        return None
    given = os.environ.get("SLUICE_SOCKET")
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            identity = os.stat(directory)
            if given:
                path = given
            else:
                with open(os.path.join(directory, "cache", "host"), "rb") as hint:
                    path = os.fsdecode(hint.read(_HINT_BYTES))
            connection.connect(path)
        except (FileNotFoundError, NotADirectoryError, ConnectionRefusedError, PermissionError):
            return None
        if not given and not _is_trusted(connection):
            return None
        request = {"jsonrpc": "2.0", "id": 1, "method": "list",
                   "params": {"device": identity.st_dev, "inode": identity.st_ino}}
        connection.sendall((to_json(request) + "\n").encode())
        with connection.makefile("rb") as messages:
            line = messages.readline()
    if not line.endswith(b"\n"):
        raise refusal("IO", "the supervisor closed the connection")
    reply = json.loads(line)
    if "result" in reply:
        return path, reply["result"]["graph"]
    code = reply["error"].get("data", {}).get("code", "IO")
    if code != "NOT_FOUND":
        raise refusal(code, reply["error"]["message"])
    return None


class SocketHost(Host):
    def __init__(self, path: Path, graph: str) -> None:
        super().__init__({"SLUICE_SOCKET": socket_address(path)},
                         functools.partial(SocketHost, socket_address(path), graph))
        self._graph = graph

    def _exchange(self, operation: Operation, files: contextlib.ExitStack) -> Generator[bytes, None, Document]:
        params = {"graph": self._graph, "operation": operation.name, "request": operation.fields, "stream": True,
                  "binary": True, "progress": True}
        descriptors = [file.fileno() for file in _attach(operation, params, files).values()]
        line = _line(params)
        if len(line) >= _LINE_BYTES and operation.name == "query":
            _bundle_statement(operation, params, bundle := scratch_file(files))
            line, descriptors = _line(params), [bundle.fileno()]
        if len(line) >= _LINE_BYTES:
            raise refusal("RESOURCE_LIMIT", f"a request has at most {_LINE_BYTES} bytes as JSON")
        connection = files.enter_context(socket.socket(socket.AF_UNIX))
        try:
            connection.connect(self.environment["SLUICE_SOCKET"])
        except OSError as error:
            raise unreachable(error, "check the socket's path and mode, and that the host is running",
                              "PERMISSION" if isinstance(error, PermissionError) else "IO") from error
        try:
            sent = False
            with aborted_by(lambda: connection.sendall(_CANCEL) if sent else None):
                rest = line[socket.send_fds(connection, [line], descriptors) if descriptors else 0:]
                if rest:
                    connection.sendall(rest)
                sent = True
                return (yield from _follow(files.enter_context(connection.makefile("rb")), operation))
        except ConnectionError as error:
            raise lost(operation, error) from error
