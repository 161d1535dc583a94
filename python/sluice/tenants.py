"""An operator's handle on a running host: its graphs, their settings and tokens, and its backups."""

import datetime
import hashlib
import os
import time
from collections.abc import Callable, Sequence
from typing import Any

from ._values import Document, Path
from .errors import SluiceError, advise, from_document, refusal

_POLL_SECONDS = 0.1
# The method of the control socket, and its verb and path in the HTTP API.
_ROUTES = {
    "list_graphs": ("GET", "/v1/graphs"),
    "show_graph": ("GET", "/v1/graphs/{}"),
    "create_graph": ("PUT", "/v1/graphs/{}"),
    "update_graph": ("PATCH", "/v1/graphs/{}"),
    "remove_graph": ("DELETE", "/v1/graphs/{}"),
    "restore_graph": ("POST", "/v1/graphs/{}/restore"),
    "purge_graph": ("POST", "/v1/graphs/{}/purge"),
    "create_token": ("POST", "/v1/graphs/{}/token_create"),
    "expire_token": ("POST", "/v1/graphs/{}/token_expire"),
    "revoke_token": ("POST", "/v1/graphs/{}/token_revoke"),
    "start_backup": ("POST", "/v1/backup"),
    "show_backup": ("GET", "/v1/backup"),
}


def _when(value: str | datetime.datetime | datetime.timedelta | None) -> str | None:
    if isinstance(value, datetime.timedelta):
        return f"{int(value.total_seconds())}s"
    return value.astimezone(datetime.UTC).isoformat() if isinstance(value, datetime.datetime) else value


def _patterns(value: str | Sequence[str] | None) -> list[str] | None:
    return None if value is None else [value] if isinstance(value, str) else list(value)


class Operator:
    """Manages the host at `url`, https://HOST:PORT, with an operator's token (default: SLUICE_TOKEN).

    Without a URL it uses the control socket in `socket` or SLUICE_SOCKET, as the host's user. Results are the
    documents of `sluice tenant --json`. A change is durable and in force when its method returns. Threads may share
    the object, and it needs no closing.

    With the URLs of a primary and its standbys, it follows a failover as `connect` does.
    """

    def __init__(self, url: str | Sequence[str] | None = None, *, token: str | None = None,
                 ca_file: Path | None = None, socket: Path | None = None, failover_seconds: float = 60) -> None:
        from ._manage import over_http, over_socket  # their imports would slow down every `import sluice`

        socket = socket or os.environ.get("SLUICE_SOCKET")
        token = token or os.environ.get("SLUICE_TOKEN")
        self._send: Callable[[str, str, str, Document], Document]
        if url and token:
            self._send = over_http([url] if isinstance(url, str) else url, token, ca_file, failover_seconds)
        elif socket and not url:
            self._send = over_socket(socket)
        else:
            raise refusal("PERMISSION", "an operator needs a URL and a token, or the control socket",
                          "pass token= or socket=, or set SLUICE_TOKEN or SLUICE_SOCKET")

    def _ask(self, method: str, graph: str | None = None, /, **params: Any) -> Document:
        if graph is not None and (not graph or "/" in graph):
            raise refusal("USAGE", "a graph's name is not empty and has no slash")
        try:
            return self._send(method, *_ROUTES[method], {"graph": graph or "", **params})
        except SluiceError as error:
            advise(error, idempotent=True)
            raise

    def _request(self, method: str, graph: str, /, **fields: Any) -> Document:
        return self._ask(method, graph, request={name: value for name, value in fields.items() if value is not None})

    def graphs(self) -> list[Document]:
        """Every hosted graph with its usage."""
        return list(self._ask("list_graphs")["graphs"])

    def removed(self) -> list[Document]:
        """The removed graphs that can still be restored."""
        return list(self._ask("list_graphs")["removed"])

    def show(self, graph: str) -> Document:
        """A graph's usage, settings and tokens."""
        return self._ask("show_graph", graph)

    def create(self, graph: str, schema: Document | None = None, *, open: bool = False, shared_types: bool = False,
               **settings: Any) -> None:
        """Creates a graph, by default without types. `settings` are members of graphs[] in the configuration.

        With `open`, statements add labels and properties.
        With `shared_types` they do too, and new labels share one table.
        """
        schema = {"nodes": {}} if schema is None else schema
        if open or shared_types:
            schema = {**schema, "open": True}
        if shared_types:
            schema = {**schema, "shared_types": True}
        self._ask("create_graph", graph, schema=schema, settings=settings)

    def update(self, graph: str, **settings: Any) -> Document:
        """Changes these settings and keeps the others. None restores a default."""
        return self._ask("update_graph", graph, settings=settings)

    def remove(self, graph: str, *, keep: str | datetime.timedelta | None = None) -> str | None:
        """Removes a graph, and returns the time until which it can be restored. `keep` overrides the host's default."""
        until: str | None = self._request("remove_graph", graph, keep=_when(keep)).get("restorable_until")
        return until

    def restore(self, graph: str, *, entry: str | None = None) -> Document:
        """Hosts a removed graph again. `entry` chooses among several of this name."""
        return self._request("restore_graph", graph, entry=entry)

    def purge(self, graph: str, *, entry: str | None = None) -> None:
        """Deletes a removed graph before its time."""
        self._request("purge_graph", graph, entry=entry)

    def grant(self, graph: str, name: str, *, role: str = "read",
              expires: str | datetime.datetime | datetime.timedelta | None = None,
              branches: str | Sequence[str] | None = None,
              write_branches: str | Sequence[str] | None = None) -> Document:
        """Creates a token. The result has its "id" and, only this once, the secret as "token"."""
        secret = "sluice_" + os.urandom(32).hex()
        return {"token": secret, **self._request(
            "create_token", graph, name=name, role=role, expires=_when(expires), branches=_patterns(branches),
            write_branches=_patterns(write_branches), sha256=hashlib.sha256(secret.encode()).hexdigest())}

    def expire(self, graph: str, token: str, expires: str | datetime.datetime | datetime.timedelta) -> list[Document]:
        """Sets when the token with this id, or all with this name, expire. Returns them."""
        return list(self._request("expire_token", graph, name=token, expires=_when(expires))["tokens"])

    def revoke(self, graph: str, token: str) -> list[Document]:
        """Revokes the token with this id, or all with this name, and cancels their jobs. Returns them."""
        return list(self._request("revoke_token", graph, name=token)["tokens"])

    def backup_status(self) -> Document:
        """The state of the host's backups, and the result of the last one."""
        return self._ask("show_backup")

    def backup(self) -> Document:
        """Backs the host up to its configured destination, and waits for that."""
        status = self._ask("start_backup")
        before = status["time"]
        while status["state"] == "running":
            time.sleep(_POLL_SECONDS)
            status = self.backup_status()
        if "failure" in status:
            raise from_document(status["failure"])
        if status["time"] in (None, before):
            raise refusal("CANCELLED", "the host was restarted or reloaded during the backup", "start it again")
        return status
