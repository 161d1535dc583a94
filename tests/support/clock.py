"""The test clock (platform/test_clock.h): controls time in all processes that have its environment.

    clock = Clock(self.path("clock"), held=True)
    self.environment.update(clock.environment)
    clock.advance(2)  # the durations of host/base/durations.h elapse, which they otherwise never do
    clock.skip(3600)  # so do timeouts, retentions and all others

Skip between requests, because a running one may time out.
"""

import datetime
import mmap
import os
import tempfile
from time import monotonic_ns, sleep, time_ns

from support.program import ProgramTest

SKIPS_MAX, STEPS_MAX = 4096, 65536
STEP_COUNT = 2 * SKIPS_MAX  # the index of that word; the steps follow it


class Clock:
    def __init__(self, path: str, held: bool = False) -> None:
        self.environment = {"SLUICE_TEST_CLOCK": path}
        self.held = held
        self.skips = self.skipped_ns = self.schedule_ns = 0
        self.ahead = 0.0
        with open(path, "w+b") as file:
            file.truncate(8 * (STEP_COUNT + 1 + 2 * STEPS_MAX))
            self.words = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        if held:
            self.advance(1)

    def advance(self, seconds: float) -> None:
        """Moves the schedule clock. If that is not held, it waits for so long."""
        if not self.held:
            sleep(seconds)
            return
        count = self.words[STEP_COUNT]
        assert seconds >= 0 and count < STEPS_MAX
        self.schedule_ns += round(seconds * 1e9)
        self.words[STEP_COUNT + 2 * count + 1] = monotonic_ns() + self.skipped_ns
        self.words[STEP_COUNT + 2 * count + 2] = self.schedule_ns
        self.words[STEP_COUNT] = count + 1

    def skip(self, seconds: float) -> None:
        """Moves all clocks."""
        assert seconds >= 0 and self.skips + 1 < SKIPS_MAX
        self.words[2 * self.skips + 1] = int(seconds * 1e6)
        self.words[2 * self.skips] = time_ns() // 1000
        self.skips += 1
        self.skipped_ns += int(seconds * 1e6) * 1000
        self.ahead += seconds
        if self.held:
            self.advance(seconds)

    def time_ns(self) -> int:
        """Replaces time.time_ns for a Python client, whose operation ids would otherwise have expired."""
        return time_ns() + int(self.ahead * 1e9)

    def now(self) -> str:
        """The time as `--at` takes it."""
        moment = datetime.datetime.fromtimestamp(self.time_ns() / 1e9, datetime.UTC)
        return moment.strftime("%Y-%m-%dT%H:%M:%S.%fZ")


class ClockTest(ProgramTest):
    """Gives its programs `self.clock`, which is held unless the class sets `real_time`. Long forms use real time."""

    real_time = bool(os.environ.get("SLUICE_LONG"))

    def setUp(self) -> None:
        super().setUp()
        self.clock = self.make_clock()
        self.environment.update(self.clock.environment)

    def make_clock(self) -> Clock:
        descriptor, path = tempfile.mkstemp(prefix="sluice-clock-", dir="/tmp")
        self.addCleanup(os.remove, path)
        os.fchmod(descriptor, 0o644)  # some programs run as another user
        os.close(descriptor)
        return Clock(path, held=not self.real_time)
