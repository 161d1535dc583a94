"""Cancels a thread's calls from another thread, where no KeyboardInterrupt can be raised.

The library polls `requested`. A request to a host blocks instead, so its transport registers an action that aborts it.
A cancelled call raises SluiceError. A write that is already armed completes.
"""

import contextlib
import contextvars
import threading
import time
from collections.abc import Callable, Iterator

from .errors import SluiceError, refusal

_REPEAT_SECONDS = 0.1
_current: contextvars.ContextVar[Cancellation | None] = contextvars.ContextVar("cancellation", default=None)


class Cancellation:
    def __init__(self) -> None:
        self.requested = False
        self.aborts: list[Callable[[], object]] = []
        self.lock = threading.Lock()  # so that no abort runs after its request has ended

    def run[T](self, function: Callable[[], T]) -> T:
        token = _current.set(self)
        try:
            return function()
        finally:
            _current.reset(token)

    def request(self) -> None:
        """Returns at once. Any thread may call it."""
        self.requested = True
        threading.Thread(target=self._abort, daemon=False).start()

    def _abort(self) -> None:
        """Repeats until the request ends: the host may not have the job yet, or may refuse because it is armed."""
        while True:
            with self.lock, contextlib.suppress(SluiceError, OSError):
                if not self.aborts:
                    return
                self.aborts[-1]()
            time.sleep(_REPEAT_SECONDS)


def requested() -> bool:
    current = _current.get()
    return current is not None and current.requested


@contextlib.contextmanager
def aborted_by(abort: Callable[[], object]) -> Iterator[None]:
    """Another thread calls `abort`, perhaps repeatedly, if the block is cancelled."""
    current = _current.get()
    if current is None:
        yield
        return
    with current.lock:
        if current.requested:
            raise refusal("CANCELLED", "the call was cancelled")
        current.aborts.append(abort)
    try:
        yield
    finally:
        with current.lock:
            current.aborts.remove(abort)
