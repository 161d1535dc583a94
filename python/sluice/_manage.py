"""The transports of tenants.py. Each takes a method, its HTTP verb and path, and its parameters on the socket."""

import contextlib
import http.client
import json
import socket
import urllib.parse
from collections.abc import Callable, Sequence

from ._addresses import Address, Addresses, Attempts
from ._http import authorization
from ._operation import new_operation_id
from ._socket import socket_address
from ._values import Document, Path, to_json
from .errors import SluiceError, from_document, unreachable

Send = Callable[[str, str, str, Document], Document]


def _lost(verb: str, error: Exception) -> SluiceError:
    if isinstance(error, (FileNotFoundError, ConnectionRefusedError)):
        return unreachable(error, "check the socket's path, and that the host is running")
    outcome = False if verb == "GET" else None
    return SluiceError({"code": "IO", "message": "the request to the host failed", "committed": outcome,
                        "text": f"the request to the host failed: {error}", "acknowledged": outcome})


def over_socket(path: Path) -> Send:
    address = socket_address(path)

    def send(method: str, verb: str, _: str, params: Document) -> Document:
        line = to_json({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}) + "\n"
        try:
            with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as replies:
                connection.connect(address)
                connection.sendall(line.encode())
                reply = json.loads(replies.readline())
        except (OSError, ValueError) as error:
            raise _lost(verb, error) from error
        if "error" in reply:
            raise from_document(reply["error"].get("data", {"code": "USAGE", "message": reply["error"]["message"]}))
        return dict(reply["result"])

    return send


def _address_of(url: str, ca_file: Path | None) -> Address:
    parts = urllib.parse.urlsplit(url)
    if (parts.scheme not in ("http", "https") or not parts.hostname or "/v1/graphs" in parts.path or parts.query
            or parts.fragment):
        raise ValueError("the URL of a host looks like https://HOST:PORT")
    return Address(url, parts.path.rstrip("/"), ca_file)


def over_http(urls: Sequence[str], token: str, ca_file: Path | None, failover_seconds: float) -> Send:
    addresses = Addresses([_address_of(url, ca_file) for url in urls], failover_seconds)
    common_headers = {**authorization(token), "Content-Type": "application/json"}

    def ask(address: Address, verb: str, target: str, body: bytes | None, headers: dict[str, str]) -> Document:
        with contextlib.closing(addresses.connect(address)) as connection, addresses.watching(address, connection.sock):
            try:
                connection.request(verb, address.root + target, body, headers)
                response = connection.getresponse()
                reply = dict(json.loads(response.read()))
                if response.status >= 300:
                    raise from_document(reply["error"])
            except (OSError, ValueError, KeyError, TypeError, http.client.HTTPException) as error:
                raise _lost(verb, error) from error
        return reply

    def send(_: str, verb: str, path: str, params: Document) -> Document:
        target = path.format(urllib.parse.quote(params["graph"], ""))
        body = params.get("settings", params.get("request"))
        if "schema" in params:
            body = {**params["settings"], "schema": params["schema"]}
        if verb == "DELETE":  # a proxy may drop its body
            target, body = target + "?" + urllib.parse.urlencode(params["request"]), None
        headers = dict(common_headers)
        if addresses.several and verb == "PUT":
            headers["Idempotency-Key"] = new_operation_id()
        if addresses.several and verb != "GET":  # a host that was replaced may not know that yet
            addresses.survey()
        attempts = Attempts(addresses, idempotent=verb in ("GET", "PUT", "PATCH"))
        while True:
            address = addresses.choose()
            try:
                return ask(address, verb, target, None if body is None else to_json(body).encode(), headers)
            except SluiceError as error:
                if not attempts.prepare_retry(address, error):
                    raise

    return send
