"""The one way into the C library: handles, their locks, callbacks and errors.

Threads. C admits one call at a time to a graph handle and everything made from it, so these share one lock, held for
the length of a call. Closing takes no lock: it drops a reference, a running call keeps its own, and C accepts the final
close from any thread. That also makes finalizers safe. Scans are synchronized in C (sluice_share_streams): DuckDB reads
them ahead on its own threads, and Python code there would abort the interpreter at exit.

Interrupts. While C runs, Python can raise KeyboardInterrupt only inside a callback. Whatever a callback raises makes
every callback of the call answer "stop", and is raised again when C returns.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import _thread
import contextlib
import os
import uuid
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._library import ffi, lib
from ._values import Path
from .errors import from_c

if TYPE_CHECKING:
    from ._statements import Session

_locks: weakref.WeakSet[Lock] = weakref.WeakSet()


class Mutex(_thread.RLock):  # type: ignore[misc]  # final only in the stubs
    """A reentrant lock that `with` releases even after Ctrl-C.

    Python 3.14 runs signal handlers after a call of C, also between a plain lock's __enter__ and the protected block.
    It runs none after unpacking an iterator, or on returning from Python. 3.15 needs no such care.
    """

    def __enter__(self) -> bool:  # type: ignore[override]
        (acquired,) = map(_thread.RLock.acquire, (self,))
        return acquired


class Lock:
    """Holds a reentrant mutex. A forked child gets a fresh one, so that it reaches C's refusal instead of hanging."""

    def __init__(self) -> None:
        self.mutex = Mutex()
        _locks.add(self)


def _renew_locks() -> None:
    for lock in _locks:
        lock.mutex = Mutex()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_renew_locks)


class Handle:
    """Owns a sluice_graph, sluice_snapshot, sluice_feed or sluice_parts."""

    def __init__(self, kind: str, lock: Lock | None = None) -> None:
        self.kind = kind
        self.lock = lock or Lock()
        self._pointer: Any = None

    def open(self, function: Any, *arguments: Any) -> Handle:
        slot = ffi.new(f"sluice_{self.kind} **")
        close = lib.sluice_close if self.kind == "graph" else getattr(lib, f"sluice_{self.kind}_close")
        try:
            Call().run(function, *arguments, slot)
        except BaseException:
            close(slot[0])  # an interrupt may follow a successful call
            raise
        self._pointer = ffi.gc(slot[0], close)
        return self

    def close(self) -> None:
        self._pointer = None

    @property
    def closed(self) -> bool:
        return self._pointer is None

    def pointer(self) -> Any:
        """The C handle, which stays open for as long as the result is referenced."""
        pointer = self._pointer
        if pointer is None:
            raise ValueError(f"the {self.kind} is closed")
        return pointer


class Pool[Closable: Handle | Session]:
    """Idle handles, or their owners. They are closed explicitly, since a traceback may still refer to one."""

    def __init__(self) -> None:
        self.idle: list[Closable] = []
        self._closed = False

    def put(self, item: Closable) -> None:
        self.idle.append(item)
        if self._closed:
            self.close()

    def close(self) -> None:
        """Closes the idle ones now, and those in use when they return."""
        self._closed = True
        with contextlib.suppress(IndexError):
            while True:
                self.idle.pop().close()


def c_text(text: Path | uuid.UUID | None) -> Any:
    """A C string that lives as long as the result."""
    if text is None:
        return ffi.NULL
    if isinstance(text, uuid.UUID):
        text = str(text)
    if not isinstance(text, (str, os.PathLike)):
        raise TypeError(f"a str is wanted, not {type(text).__name__}")
    data = text.encode("utf-8", "surrogateescape") if isinstance(text, str) else os.fsencode(text)
    if b"\0" in data:
        raise ValueError("a name or path contains U+0000")
    return ffi.new("char[]", data)


class Call:
    """One call of a C function, with the memory and callbacks that it needs."""

    def __init__(self) -> None:
        self._kept: list[Any] = []
        # Its __init__ stores (type, value, traceback) in .args without running bytecode, which a second signal could
        # interrupt.
        self._failure: Any = Exception()

    def keep[T](self, memory: T) -> T:
        self._kept.append(memory)
        return memory

    def text(self, text: Path | None) -> Any:
        return self.keep(c_text(text))

    def callback(self, signature: str, function: Callable[..., Any], stop: bool | None) -> Any:
        """A C callback that drops its context argument, and returns `stop` once any callback has raised."""
        failure = self._failure

        def forward(_context: Any, *arguments: Any) -> Any:
            return stop if failure.args else function(*arguments)

        return self.keep(ffi.callback(signature, forward, error=stop, onerror=failure.__init__))

    def fail(self, error: BaseException) -> None:
        """Acts as if a callback had raised `error`."""
        self._failure.args = (type(error), error, None)

    def raise_failure(self) -> None:
        """Raises what a callback has raised, if any."""
        if self._failure.args:
            try:
                raise self._failure.args[1]
            finally:
                self._failure.args = ()

    def run(self, function: Any, *arguments: Any) -> None:
        """Calls function(*arguments, err) under the locks of the Handles among the arguments, and raises its error."""
        err = ffi.new("sluice_error *")
        mutexes = sorted([each.lock.mutex for each in arguments if type(each) is Handle], key=id)
        status = _call_locked(mutexes, function, (*arguments, err))
        self.raise_failure()
        if status != lib.SLUICE_OK:
            if err.code == lib.SLUICE_OK:
                err.code = status
            raise from_c(err)


def _call_locked(mutexes: list[Mutex], function: Any, arguments: tuple[Any, ...]) -> Any:
    if not mutexes:
        return function(*[each.pointer() if type(each) is Handle else each for each in arguments])
    with mutexes[0]:  # unlike acquire and release, `with` cannot leak the lock at an interrupt
        return _call_locked(mutexes[1:], function, arguments)


def collect[T](signature: str, convert: Callable[..., T], function: Any, *arguments: Any) -> list[T]:
    """Calls function(*arguments, each, context, err) and lists what `each` receives."""
    call = Call()
    items: list[T] = []

    def add(*item: Any) -> bool:
        items.append(convert(*item))
        return True

    call.run(function, *arguments, call.callback(signature, add, False), ffi.NULL)
    return items
