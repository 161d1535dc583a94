"""Repeats the requests of a distributed load or read while their host is busy or restarts.

A cluster easily sends more requests at once than a graph's queue holds, and Dask does not repeat a task that fails.
"""

import math
import random
import time
from collections.abc import Callable

from ._cancel import requested
from .errors import SluiceError, attempt_has_failed

BUSY_SECONDS = 900.0
ABSENT_SECONDS = 60.0
_FIRST_PAUSE_SECONDS, _LONGEST_PAUSE_SECONDS = 0.05, 5.0
_LOSSES = 3  # of a request that was sent, which may be what a proxy refuses


def repeat[T](request: Callable[[], T], limit_seconds: float = math.inf) -> T:
    """`request` must be safe to repeat. The last error also covers an earlier attempt whose outcome is unknown."""
    pause, losses = _FIRST_PAUSE_SECONDS, 0
    since: dict[bool, float] = {}  # when the host was first found busy (True) or absent (False)
    in_doubt = False
    while True:
        try:
            return request()
        except SluiceError as error:
            is_busy = error.code in ("QUEUE_FULL", "WRITER_BUSY")
            is_absent = error.details.get("connected") is False or "shutdown" in error.details
            is_lost = not is_absent and error.code == "IO" and error.__cause__ is not None
            losses += is_lost
            waited = time.monotonic() - since.setdefault(is_busy, time.monotonic())
            if (not (is_busy or is_absent or is_lost) or losses > _LOSSES or requested()
                    or waited >= min(limit_seconds, BUSY_SECONDS if is_busy else ABSENT_SECONDS)):
                if in_doubt and error.committed is False:
                    error.committed = error.acknowledged = None
                raise
            in_doubt |= not attempt_has_failed(error)
        time.sleep(pause * (0.5 + random.SystemRandom().random()))  # leaves a seeded generator alone
        pause = min(2 * pause, _LONGEST_PAUSE_SECONDS)
