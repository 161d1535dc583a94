"""The test clock (platform/test_clock.h): skips time in all processes that have its environment.

Skip between requests, because a running one may time out.

clock = Clock(self.path("clock"))
self.environment.update(clock.environment)
clock.skip(3600)
"""

import datetime
import mmap
from time import time_ns

SKIPS_MAX = 4096


class Clock:
    def __init__(self, path: str) -> None:
        self.environment = {"SLUICE_TEST_CLOCK": path}
        self.skips = 0
        self.ahead = 0.0
        with open(path, "w+b") as file:
            file.truncate(16 * SKIPS_MAX)
            self.words = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")

    def skip(self, seconds: float) -> None:
        assert seconds >= 0 and self.skips + 1 < SKIPS_MAX
        self.words[2 * self.skips + 1] = int(seconds * 1e6)
        self.words[2 * self.skips] = time_ns() // 1000
        self.skips += 1
        self.ahead += seconds

    def time_ns(self) -> int:
        """Replaces time.time_ns for a Python client, whose operation ids would otherwise have expired."""
        return time_ns() + int(self.ahead * 1e9)

    def now(self) -> str:
        """The time as `--at` takes it."""
        moment = datetime.datetime.fromtimestamp(self.time_ns() / 1e9, datetime.timezone.utc)
        return moment.strftime("%Y-%m-%dT%H:%M:%S.%fZ")
