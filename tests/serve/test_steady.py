#!/usr/bin/env python3
"""A steady load reaches a steady state: after ten times the operations, no size or cost is above 1.2 times what it was.

The log rises and falls by segments of up to 8 MiB, which is far more than the rows take. So sizes and costs are always
sampled in the same phase, the log's low point, where a single leaked segment shows. To reach it, the load slows down
while the test clock lets history, receipts, the copy's earlier states and the records of removed tenants expire.
Tables rise and fall with compaction, so each figure is the peak of a few samples: those of the first tenth of the run
against those of the last. Counts are asserted, and CPU times only printed, for scripts/bench.

The short form does not wait for the low point. It therefore omits the branch's log segments, and the
figures that follow their size: memory, the cost of an open, and a write's bytes.
Its single samples may differ by SLACK.
"""

import json
import os
import re
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import support.package  # noqa: F401
import machines
import prometheus
import sluice
from steady_load import SCHEMA, Figures, Load, group_by_kind, list_sizes, measure_memory, meter_own_process, read_rows
from support.clock import Clock
from support.program import SANITIZED, ProgramTest, descendants, main

LONG = bool(os.environ.get("SLUICE_LONG"))
SAMPLES, CYCLES, BATCHES = (5, 18, 20) if LONG else (1, 3, 5)  # in a tenth; before a sample; of measured operations
HOSTED_CYCLES = 9 if LONG else CYCLES  # each costs several times as much
LIMIT = 1.2
SLACK = {} if LONG else {"files": 40, "bytes": 1 << 20}  # of a place
MINUTE, HOUR, DAY = 60, 3600, 86400
HISTORY, KEEP_SECONDS, EVERYTHING = 10 * MINUTE, HOUR, 401 * DAY
# Pauses, and the commits after each. 21 give each table its turn at compaction. gc starts a segment whenever it drops
# one, which receipts prevent after the short pause. So the last commits share a segment, and all earlier ones go.
SLOW_LOAD = [(EVERYTHING, 21)] * 3 + [(2 * HOUR, 21), (EVERYTHING, 1)] if LONG else [(EVERYTHING, 1)]
DEFAULTS = {
    "quota": "2G",
    "retention": {"older_than": f"{HISTORY}s", "drop_metadata": True},
    "maintenance": {"optimize": {"fragments": 64, "edits": 48}, "gc": {"bytes": 1}},
}
Places = dict[str, dict[str, int]]
Sample = tuple[Figures, Places]

# The library reads the variable once, so all tests share a clock.
CLOCK_DIRECTORY = tempfile.TemporaryDirectory(prefix="sluice-clock-")
CLOCK = Clock(os.path.join(CLOCK_DIRECTORY.name, "clock"))
os.environ.update(CLOCK.environment)
time.time_ns = CLOCK.time_ns
unittest.addModuleCleanup(CLOCK_DIRECTORY.cleanup)


def sum_bytes(sizes: dict[str, int]) -> int:
    return sum(size for path, size in sizes.items() if LONG or "branches/1/log/" not in path)


def is_asserted(name: str) -> bool:
    if name.endswith("memory"):
        return LONG and not SANITIZED
    return not name.endswith("CPU time") and (LONG or not name.startswith(("open", "write: bytes")))


def find_peaks(samples: list[Sample]) -> Figures:
    peaks = {name: max(figures[name] for figures, _ in samples) for name in samples[0][0]}
    for place in samples[0][1]:
        peaks[f"{place}: files"] = max(len(places[place]) for _, places in samples)
        peaks[f"{place}: bytes"] = max(sum_bytes(places[place]) for _, places in samples)
    return peaks


def print_growth(early: Places, late: Places) -> None:
    for place, sizes in late.items():
        before = group_by_kind(early[place])
        for kind, (files, size) in sorted(group_by_kind(sizes).items()):
            old_files, old_size = before.get(kind, (0, 0))
            if files > old_files or size > old_size * LIMIT:
                print(f"{place}: {kind}: {old_files} -> {files} files, {old_size} -> {size} bytes")


def find_growth(work: Callable[[], None], take_sample: Callable[[], Sample]) -> list[str]:
    """Runs the load, prints all figures, and returns those that exceed the limit."""
    samples, grown = [], []
    for step in range(10 * SAMPLES):
        work()
        if step // SAMPLES in (0, 9):
            samples.append(take_sample())
    early, late = find_peaks(samples[:SAMPLES]), find_peaks(samples[SAMPLES:])
    print()
    for name, before in early.items():
        ratio = round(max(late[name], 1) / max(before, 1), 3)
        figure = {"measure": name, "unit": "×", "value": ratio, "from": round(before), "to": round(late[name])}
        print(json.dumps(figure, ensure_ascii=False))
        subject, unit = name.split(": ")
        slack = SLACK.get(unit, 0) if subject in samples[0][1] else 0
        if is_asserted(name) and late[name] > before * LIMIT + slack:
            grown.append(f"{name}: {before:.0f} -> {late[name]:.0f}")
    for name in samples[0][0]:
        print(f"{name}, by sample:", *(round(figures[name]) for figures, _ in samples))
    print_growth(samples[SAMPLES - 1][1], samples[-1][1])
    return grown


def drain_log(load: Load, pass_time: Callable[[int], None]) -> None:
    """Slows the load down until the log is at its low point. Commits must go on, because they carry the compaction of
    expired edits, and because a receipt's age counts up to the newest commit."""
    for seconds, commits in SLOW_LOAD:
        pass_time(seconds)
        for _ in range(commits):
            load.update()
    pass_time(EVERYTHING)


def check_receipt(test: unittest.TestCase, load: Load, pass_time: Callable[[int], None]) -> None:
    """Within its hour, a retry is recognized although gc has expired its commit."""
    change = [{"op": "update", "node": "P", "key": 0, "set": {"v": "once"}}]
    began = time.monotonic()
    first = load.graph.mutate(change, operation="once")
    load.load(range(1))
    load.run_cycle()
    pass_time(50 * MINUTE - int(time.monotonic() - began))
    with test.assertRaisesRegex(sluice.SluiceError, "NOT_FOUND"):
        load.graph.count("P", at=first.commit)
    retry = load.graph.mutate(change, operation="once")
    test.assertEqual((retry.repeated, retry.commit, read_rows(load.graph)), (True, first.commit, load.rows))


class Embedded(ProgramTest):
    """The program states its retention by calling gc, and calls no other maintenance."""

    def pass_time(self, seconds: int) -> None:
        CLOCK.skip(seconds)
        self.graph.gc(keep_seconds=HISTORY, drop_metadata=True)

    def work(self) -> None:
        for _ in range(CYCLES):
            self.writer.run_cycle()
        self.pass_time(2 * HISTORY)

    def take_sample(self) -> Sample:
        drain_log(self.writer, self.pass_time)
        places = {"graph": list_sizes(self.path("G"))}
        costs = self.writer.measure_costs(meter_own_process, self.path("G"), BATCHES)
        return {**costs, "process: memory": measure_memory([os.getpid()])}, places

    def test_steady_state(self) -> None:
        with sluice.Graph.create(self.path("G"), SCHEMA) as self.graph:
            self.writer = Load(self.graph, self.path("batch.csv"))
            grown = find_growth(self.work, self.take_sample)
            check_receipt(self, self.writer, self.pass_time)
        self.done("verify", "G")
        self.assertFalse(grown, "these figures have grown")


class Hosted(machines.MachinesTest):
    """The host has its defaults, and gets no call for maintenance."""

    def make_clock(self) -> Clock:
        return CLOCK  # which is not held

    def setUp(self) -> None:
        super().setUp()
        host = {"defaults": DEFAULTS, "keep_removed": "1h"}
        backup = {"lag_seconds": 0.5, "acknowledge": "local", "keep_seconds": KEEP_SECONDS}
        self.primary, self.standby = (self.machine(host, **backup) for _ in range(2))
        self.hosts = {"primary": self.primary, "standby": self.standby}
        for machine in self.hosts.values():
            machine.environment.update(self.server.environment)  # the proxy would only cost time
            del machine.environment["SLUICE_TEST_HEARTBEAT_MS"]
        self.primary.boot()
        self.primary.operator.create("t", SCHEMA)
        self.token = self.primary.operator.grant("t", "app", role="write")["token"]
        self.writer = Load(self.open_tenant(self.primary), self.path("batch.csv"))
        self.standby.boot("--standby")
        self.primary.tenant("visitor", 1)

    def open_tenant(self, machine: machines.Machine, name: str = "t") -> Any:
        graph = sluice.connect(machine.url(name), token=self.token)
        self.addCleanup(graph.close)
        return graph

    def poll(self, what: str, condition: Callable[[], bool]) -> None:
        self.primary.until(what, condition, pause=0.05)

    def is_at_rest(self) -> bool:
        status = self.primary.status()
        return status["lag_seconds"] == 0 and all("next_in_seconds" in one["maintenance"] for one in status["graphs"])

    def pass_time(self, seconds: int) -> None:
        """Skips at least one pause of maintenance, and waits for the round and its copy."""

        def count_rounds() -> int:
            return sum(self.primary.graph_status("t")["maintenance"]["gc"].values())

        self.poll("the host is at rest", self.is_at_rest)
        rounds = count_rounds()
        CLOCK.skip(seconds)
        self.poll("the round is copied", lambda: count_rounds() > rounds and self.is_at_rest())
        self.assertEqual(self.primary.graph_status("t")["maintenance"]["failures_in_a_row"], 0)

    def work(self) -> None:
        for _ in range(HOSTED_CYCLES):
            self.writer.run_cycle()
            if self.writer.cycles % 15 == 1:
                self.primary.operator.remove("visitor")
                self.primary.tenant("visitor", 1)
            if self.writer.cycles % 15 == 0:
                self.pass_time(2 * HISTORY)

    def list_places(self) -> Places:
        places = {"copy": self.server.sizes(self.bucket)}
        for name, machine in self.hosts.items():
            places[name] = list_sizes(machine.path("tenants"))
            places[name + "'s cache"] = list_sizes(machine.path("cache"))
        return places

    def settle(self) -> Places:
        """One expiry leads to the next, and a sweep reports no end, so time passes until no more files go."""
        counts: list[int] = []
        tombstones: list[str] = []
        while len(counts) < 3 or counts[-1] < counts[-3] or tombstones:
            self.assertLess(len(counts), 25, tombstones)
            self.pass_time(EVERYTHING)
            time.sleep(0.5)
            places = self.list_places()
            counts.append(sum(map(len, places.values())))
            tombstones = [path for name in self.hosts for path in places[name] if re.match(r"\.removed/.", path)]
        return places

    def meter_runners(self) -> Figures:
        values = prometheus.parse(self.primary.fetch("/metrics")[1])[1]
        status = self.primary.status(detail=True)
        [number] = (graph["number"] for graph in status["graphs"] if graph["name"] == "t")
        pids = [process["pid"] for process in status["processes"] if process["graph"] == number]
        self.metered.add(frozenset(pids))
        labels = (("graph", str(number)),)
        return {
            "bytes": values["sluice_read_bytes_total", labels] + values["sluice_written_bytes_total", labels],
            "CPU time": sum(int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) for pid in pids) / 1000,
        }

    def measure_idle_memory(self) -> Figures:
        """Of each host's largest process. A copier may be in a round, so the lowest of several readings counts."""
        readings: dict[str, list[int]] = {name: [] for name in self.hosts}
        for _ in range(20 if LONG else 1):
            time.sleep(0.1)
            for name, host in self.hosts.items():
                pids = [host.server.pid, *descendants(host.server.pid)]
                readings[name].append(max(measure_memory([pid]) for pid in pids))
        return {f"{name}: memory": min(values) for name, values in readings.items()}

    def take_sample(self) -> Sample:
        # A long skip ends idle processes, which would hide a leak. So keep_seconds first passes in short ones.
        for _ in range(KEEP_SECONDS // (2 * HISTORY) + 2 if LONG else 0):
            self.writer.update()
            self.pass_time(2 * HISTORY)
        memory = self.measure_idle_memory()
        directory = self.primary.path("tenants/" + self.primary.operator.show("t")["entry"])
        # A host replaces a runner after many jobs. That loses its CPU time and adds an open, so the sample is repeated.
        for _ in range(2 if LONG else 1):
            drain_log(self.writer, self.pass_time)
            places = self.settle()
            self.writer.read()
            self.metered: set[frozenset[int]] = set()
            costs = self.writer.measure_costs(self.meter_runners, directory, BATCHES)
            if len(self.metered) == 1:
                break
        return {**costs, **memory}, places

    def check_earlier_state(self) -> None:
        """The copy restores a state until keep_seconds after it was replaced, although the graph has expired it."""
        self.writer.update()
        self.poll("the host is at rest", self.is_at_rest)
        moment, rows = CLOCK.now(), dict(self.writer.rows)
        self.writer.run_cycle()
        for _ in range(2):
            self.pass_time(KEEP_SECONDS // 2 - 5 * MINUTE)
        self.primary.fails("NOT_FOUND", self.writer.graph.count, "P", at=moment)
        self.primary.run_host("restore", "--graph", "t", "--as", "earlier", "--at", moment)
        self.assertEqual(read_rows(self.open_tenant(self.primary, "earlier")), rows)

    def check_promotion(self) -> None:
        settings = self.primary.operator.show("t")["effective"]
        self.primary.end()
        self.standby.run_host("promote")
        self.primary = self.standby
        self.poll("it is the primary", lambda: self.primary.status()["role"] == "primary")
        self.pass_time(HOUR)
        self.assertEqual(self.primary.operator.show("t")["effective"], settings)
        self.assertEqual(read_rows(self.open_tenant(self.primary)), self.writer.rows)
        self.primary.end()
        self.primary.run_host("verify")

    def test_steady_state(self) -> None:
        grown = find_growth(self.work, self.take_sample)
        check_receipt(self, self.writer, self.pass_time)
        self.check_earlier_state()
        self.check_promotion()
        self.assertFalse(grown, "these figures have grown")


if __name__ == "__main__":
    main()
