"""A failover without an operator, with the tenants and the delayed store of the part "failover".

The primary is killed with uncopied commits, and its standby promotes itself. The busy tenants and one idle tenant,
whose writes wait for the copy, then retry until they can write. After them, every tenant writes once.
That has no target, because starting so many workers takes almost as long without a failover.

The successor then loads rows, and the old primary rejoins. The bytes that differ are those that this adds to its logs
and data files, since the successor also has files that it compacted before they were copied. The fetched bytes are all
replies of the store, with their headers. They include a cost for each tenant, which a second start shows by itself.

Two more failovers follow, under the same load. The successor gets SIGTERM, and hands over as in the production recipe.
It first copies the commits that a kill would lose.
Then the first host is killed again, while the store answers 5% of the requests with 503.
"""

import concurrent.futures
import contextlib
import itertools
import os
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.delay import Relay
from harness.parts import s3
from harness.parts.failover import CLIENTS, DELAY, PATIENCE, Host, Part, run_on_store, until

PROMOTE_AFTER, LOADED_ROWS = 3, 20_000
CASE, AUTOMATIC, REJOIN = "a killed primary", f"--promote-after {PROMOTE_AFTER}", "rejoining"
IDLE, BUSY, ALL = "an idle tenant has written", "every busy tenant has written", "every tenant has written"
FAILING = 0.05
UNWELL = f"{AUTOMATIC}, {FAILING:.0%} of requests failing"
HANDED_OVER = f"{AUTOMATIC}, SIGTERM with hand_over"
BARS = [
    *(Bar(f"from the kill until {figure}, {AUTOMATIC}", "",
          ("unattended", CASE, AUTOMATIC, figure), None, PROMOTE_AFTER + 5, unit=" s") for figure in (IDLE, BUSY)),
    *(Bar(f"from the kill until {figure}, {UNWELL}", "",
          ("unattended", CASE, UNWELL, figure), None, 1.5 * PROMOTE_AFTER + 5, unit=" s") for figure in (IDLE, BUSY)),
    *(Bar(f"from SIGTERM until {figure}, with hand_over", "a kill",
          ("unattended", CASE, HANDED_OVER, figure), ("unattended", CASE, AUTOMATIC, figure), 1)
      for figure in (IDLE, BUSY)),
    Bar("bytes that rejoining fetches", "the bytes that differ",
        ("unattended", CASE, REJOIN, "fetched"), ("unattended", CASE, REJOIN, "differing"), 1.2),
]


def add_figure(part: Part, subject: str, name: str, unit: str, value: float) -> None:
    part.bench.results.add("unattended", CASE, subject, name, unit, 0, value)


def read_files(host: Host) -> Iterator[tuple[Path, bytes]]:
    """The tenants' logs, without the padding of each record, and their data files."""
    for path in itertools.chain(*map(host.directory.glob, ("[!.]*/branches/*/log/*", "[!.]*/tables/**/*"))):
        if path.is_file():
            content = path.read_bytes()
            yield path, re.sub(rb"\0{64,}", b"", content) if path.parent.name == "log" else content


def count_new_bytes(before: bytes, after: bytes) -> int:
    return 0 if before == after else len(after) - len(os.path.commonprefix([before, after]))


def write_each(host: Host, names: list[str], began: float) -> list[float]:
    """Returns the seconds from `began` until each write was acknowledged."""

    def write(name: str) -> float:
        until(f"{name} takes writes", lambda: host.try_write(name))
        return time.monotonic() - began

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as threads:
        return list(threads.map(write, names))


def stop_under_load(part: Part, subject: str, old: Host, new: Host, stop: Callable[[], None]) -> float:
    """Measures until writes resume, and returns the time at which `stop` was called."""
    part.relay.seconds.value = DELAY
    old.write(part.writers, part.seconds / 3)
    if new.client.ask("status")["role"] != "standby":
        raise measure.Failed("the primary was replaced before it was stopped")
    stopped = time.monotonic()
    stop()
    idle, *busy = write_each(new, [part.tenants[-1], *part.writers], stopped)
    add_figure(part, subject, IDLE, "s", idle)
    add_figure(part, subject, BUSY, "s", max(busy))
    return stopped


def fail_over(part: Part, old: Host, new: Host) -> None:
    killed = stop_under_load(part, AUTOMATIC, old, new, old.kill)
    add_figure(part, AUTOMATIC, ALL, "s", max(write_each(new, part.tenants, killed)))
    until("the copy is current", lambda: not new.lag())
    add_figure(part, AUTOMATIC, "the copy is current", "s", time.monotonic() - killed)
    add_figure(part, "without a failover", ALL, "s", max(write_each(new, part.tenants, time.monotonic())))
    part.relay.seconds.value = 0


def catch_up(part: Part, old: Host, new: Host) -> int:
    """Returns the bytes that it fetches, with an empty cache."""
    part.bench.remove("failover/cold")
    with contextlib.closing(Relay(part.relay.upstream)) as relay:
        old.variables = {**s3.s3.environment(relay.endpoint), "SLUICE_CACHE_DIR": part.bench.path("failover/cold")}
        with old.running("--standby"):
            until("the old primary has caught up", lambda: not old.lag())
            fetched: int = relay.fetched.value
            if stale := [name for name in part.tenants[::10] if old.count(name) != new.count(name)]:
                raise measure.Failed(f"the old primary reports no lag, but these tenants differ: {stale}")
    return fetched


def rejoin(part: Part, old: Host, new: Host) -> None:
    new.load(part.writers, LOADED_ROWS)
    until("the copy is current", lambda: not new.lag())
    before = dict(read_files(old))
    add_figure(part, REJOIN, "fetched", "B", catch_up(part, old, new))
    differing = sum(count_new_bytes(before.get(path, b""), content) for path, content in read_files(old))
    add_figure(part, REJOIN, "differing", "B", differing)
    add_figure(part, REJOIN, "fetched when nothing differs", "B", catch_up(part, old, new))


@contextlib.contextmanager
def standing_by(part: Part, host: Host) -> Iterator[None]:
    """Runs the host as an armed standby. It catches up without the delay, to save time."""
    host.variables, part.relay.seconds.value = part.variables, 0
    with host.running("--standby", "--promote-after", str(PROMOTE_AFTER)):
        until("the standby is armed", lambda: not host.lag() and host.client.ask("status")["failover"] == "armed")
        yield


def hand_over(part: Part, old: Host, new: Host) -> None:
    def await_exit() -> float:
        if code := old.process.wait():
            raise measure.Failed(f"the primary exited with {code} after SIGTERM")
        return time.monotonic()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        exited = thread.submit(await_exit)
        try:
            stopped = stop_under_load(part, HANDED_OVER, old, new, old.process.terminate)
            add_figure(part, HANDED_OVER, "the primary has exited", "s", exited.result(PATIENCE) - stopped)
        finally:
            old.kill()  # if it hangs
    part.relay.seconds.value = 0
    until("the copy is current", lambda: not new.lag())


def measure_hosts(part: Part) -> None:
    backup = {**part.backup, "heartbeat_seconds": 1, "accept_loss": True, "hand_over": True}
    old, new = Host(part, "old", backup=backup), Host(part, "new", backup=backup)
    add_figure(part, AUTOMATIC, "tenants", "", len(part.tenants))
    with old.running():
        old.create(part.tenants[:-1])
        old.create(part.tenants[-1:], acknowledge="copied")
        old.load(part.writers, LOADED_ROWS)  # which rejoining must not fetch again
        until("all tenants are copied", lambda: not old.lag())
        with standing_by(part, new):
            fail_over(part, old, new)
            rejoin(part, old, new)
            with standing_by(part, old):
                hand_over(part, new, old)
                with standing_by(part, new):
                    part.relay.failing.value = FAILING
                    stop_under_load(part, UNWELL, old, new, old.kill)


def run(bench: Any) -> None:
    run_on_store(bench, measure_hosts)
