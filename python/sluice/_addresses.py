"""The addresses of a host and its standbys, and the choice among them.

Each response names its host's role and term. A *survey* asks every address for them, and chooses the primary with the
highest term. Without one, a failure moves on to the next address, so hosts that name no role are found too.

No timeout can tell a frozen host from a long job. So while requests are slow, a thread surveys, and it breaks their
connections once another host is the primary. With a single address there is no survey, thread or retry.
"""

import contextlib
import http.client
import math
import os
import re
import selectors
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterator, Sequence

from ._cancel import requested
from ._values import Path
from .errors import SluiceError, unreachable

_CONNECT_SECONDS = 30
_PROBE_SECONDS = 2  # for an answer to a survey, and for a connection if there are other addresses
_SLOW_SECONDS = 1
_SURVEY_SECONDS = 10  # between surveys while requests succeed: a replaced host may still answer reads
_PAUSE_SECONDS = 0.2
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)  # select() has a limit, except on Windows


class Address:
    """One host, with a pool of persistent connections. `root` is the path that precedes /v1."""

    def __init__(self, url: str, root: str, ca_file: Path | None) -> None:
        parts = urllib.parse.urlsplit(url)
        self.url, self.root = url, root
        self.role: str | None = None
        self._silent_since = math.inf
        self._place = parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)
        self._tls = ssl.create_default_context(cafile=ca_file) if parts.scheme == "https" else None
        self._idle: list[tuple[int, http.client.HTTPConnection]] = []  # with the process that opened each

    def close(self) -> None:
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop()[1].close()

    def _make_connection(self, seconds: float) -> http.client.HTTPConnection:
        return (http.client.HTTPSConnection(*self._place, timeout=seconds, context=self._tls)
                if self._tls else http.client.HTTPConnection(*self._place, timeout=seconds))

    def connect(self, seconds: float) -> http.client.HTTPConnection:
        with contextlib.suppress(IndexError):
            while True:
                pid, connection = self._idle.pop()
                with _Selector() as hung_up:
                    hung_up.register(connection.sock, selectors.EVENT_READ)
                    if pid == os.getpid() and not hung_up.select(0):
                        return connection
                connection.close()
        connection = self._make_connection(seconds)
        try:
            connection.connect()
        except OSError as error:
            connection.close()
            untrusted = isinstance(error, ssl.SSLCertVerificationError)
            hint = "ca_file= names a private authority" if untrusted else "check the URL and that the host is running"
            raise unreachable(error, hint) from error
        connection.sock.settimeout(None)  # a job may take long
        return connection

    def keep(self, connection: http.client.HTTPConnection) -> None:
        self._idle.append((os.getpid(), connection))

    def is_silent_for(self, seconds: float) -> bool:
        """Whether all probes have failed for that long. A busy host may miss a single one."""
        return time.monotonic() - self._silent_since > seconds

    def probe(self) -> int:
        """Sets `role`, and returns the term of a primary, or else -1. It sends no token."""
        try:
            with contextlib.closing(self._make_connection(_PROBE_SECONDS)) as connection:
                connection.request("HEAD", self.root + "/v1/openapi.json")
                found = re.match(r"(\w+); term=(\d+)", connection.getresponse().getheader("Sluice-Role", ""))
        except (OSError, http.client.HTTPException):
            self.role, self._silent_since = "unreachable", min(self._silent_since, time.monotonic())
            return -1
        self._silent_since = math.inf
        self.role = found[1] if found else None
        return int(found[2]) if found and self.role == "primary" else -1


class Addresses:
    """Threads share it without a lock, which a fork could leave locked. A race costs only a survey or a retry."""

    def __init__(self, addresses: Sequence[Address], failover_seconds: float) -> None:
        self.all, self.failover_seconds, self.several = addresses, failover_seconds, len(addresses) > 1
        self.current = addresses[0]
        self._term = 0  # the highest of a primary so far
        self._surveyed = -math.inf
        self._requests: dict[socket.socket, tuple[Address, float, int]] = {}  # with their start and their process
        self._watcher: threading.Thread | None = None

    def survey(self) -> Address | None:
        """Moves to the primary and returns it, if one answers."""
        term, best = max(((each.probe(), each) for each in self.all),
                         key=lambda found: (found[0], found[1] is self.current))
        is_first, self._surveyed = self._surveyed == -math.inf, time.monotonic()
        if term >= self._term:
            self._term, self.current = term, best
            return best
        current = self.current
        is_lost = current.role == "unreachable" and (is_first or current.is_silent_for(_PROBE_SECONDS))
        if is_lost or current.role == "fenced":
            self.leave(current)
        return None

    def leave(self, address: Address) -> None:
        place = self.all.index(address) + 1
        others = [*self.all[place:], *self.all[:place]]
        self.current = min(others, key=lambda each: (each.role == "unreachable", each.role == "fenced"))

    def choose(self) -> Address:
        if self.several and time.monotonic() - self._surveyed > 3 * _SURVEY_SECONDS:
            self.survey()
        return self.current

    def connect(self, address: Address) -> http.client.HTTPConnection:
        return address.connect(_PROBE_SECONDS if self.several else _CONNECT_SECONDS)

    @contextlib.contextmanager
    def watching(self, address: Address, connected: socket.socket) -> Iterator[None]:
        if self.several:
            self._requests[connected] = address, time.monotonic(), os.getpid()
            watcher = self._watcher
            if watcher is None or not watcher.is_alive():
                self._watcher = watcher = threading.Thread(target=self._watch, name="sluice-failover", daemon=True)
                watcher.start()
        try:
            yield
        finally:
            self._requests.pop(connected, None)

    def _own_requests(self) -> list[tuple[socket.socket, Address, float]]:
        return [(connected, address, began) for connected, (address, began, pid) in self._requests.copy().items()
                if pid == os.getpid()]

    def _watch(self) -> None:
        while self._watcher is threading.current_thread():
            time.sleep(_SLOW_SECONDS)
            slow = [each for each in self._own_requests() if time.monotonic() - each[2] >= _SLOW_SECONDS]
            primary = self.survey() if slow or time.monotonic() - self._surveyed > _SURVEY_SECONDS else None
            for connected, address, began in slow:
                is_replaced = primary not in (None, address) and address.role != "standby"
                is_silent = address.is_silent_for(self.failover_seconds)
                if is_replaced or (is_silent and time.monotonic() - began > self.failover_seconds):
                    with contextlib.suppress(OSError):  # the request has ended meanwhile
                        socket.socket.shutdown(connected, socket.SHUT_RDWR)
            self._watcher = None  # first, so that a request that the next line misses starts another thread
            if self._own_requests():
                self._watcher = threading.current_thread()


class Attempts:
    """Decides whether one request is sent again."""

    def __init__(self, addresses: Addresses, idempotent: bool) -> None:
        self._addresses, self._idempotent = addresses, idempotent
        self._deadline = math.inf
        self._doubt: SluiceError | None = None  # of an attempt that may have committed

    def prepare_retry(self, address: Address, error: SluiceError) -> bool:
        """Chooses the next address, or returns False and makes the error speak for all attempts."""
        addresses, is_first = self._addresses, self._deadline == math.inf
        self._deadline = min(self._deadline, time.monotonic() + addresses.failover_seconds)
        if (not addresses.several or not _is_fault_of_host(error, address) or requested()
                or not (self._idempotent or error.committed is False) or time.monotonic() >= self._deadline):
            if self._doubt and error.committed is False:
                error.committed = error.acknowledged = None
                error.operation_id = self._doubt.operation_id
                if error.retryable and error.code != "WRITE_CONFLICT":  # a new call may get a new operation id
                    error.retryable, error.action = False, "fix"
                    error.hint = "retry with this error's operation_id to learn the outcome"
            return False
        if error.committed is not False:
            self._doubt = error
        if not is_first:
            time.sleep(_PAUSE_SECONDS)
        if addresses.survey() is None:
            addresses.leave(address)
        return True


def _is_fault_of_host(error: SluiceError, address: Address) -> bool:
    if error.code == "IO":
        if isinstance(error.__cause__, ssl.SSLCertVerificationError):
            return False
        return error.__cause__ is not None or error.details.get("copied") is False
    if error.code == "PERMISSION":  # it may not have the tenant or the token yet
        return address.role in ("standby", "fenced")
    return error.code == "WRITER_BUSY" or "role" in error.details or "shutdown" in error.details
