"""Polls until a condition holds."""

import contextlib
import signal
import time
from collections.abc import Callable
from pathlib import Path

from support.program import TIMEOUT


def until(what: str, condition: Callable[[], object], pause: float = 0.005) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting for: {what}")
        time.sleep(pause)


def has_killed_children(pid: int) -> bool:
    """A parent cannot know of another process's SIGKILL before the exit. The signal stays pending until the reaping."""
    for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
        with contextlib.suppress(OSError):  # it has been reaped
            pending = Path(f"/proc/{child}/status").read_text().partition("ShdPnd:")[2].split()[0]
            if int(pending, 16) >> (signal.SIGKILL - 1) & 1:
                return True
    return False
