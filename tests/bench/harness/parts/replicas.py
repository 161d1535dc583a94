"""Replicas: the bytes and processor time of a clone, of pulls and of pushes, and the lag of a follower."""

import json
import os
import pathlib
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from harness import bars

PART = "replicas"
ORIGIN, REPLICA, COPY, CLONE = (f"{PART}/{name}" for name in ("origin", "replica", "copy", "clone"))
TEN_ROWS = "UNWIND range(1, 10) AS id MATCH (n:N {id: id}) SET n.age = n.age + 1"
RATE = 100  # commits a second


def graphs_of(sizes: Any) -> list[tuple[str, int, int]]:
    """A fifth of each graph's rows are nodes."""
    rows = sizes.graphs[0][1]
    return [(f"{count:,} rows", count // 5, count - count // 5) for count in (rows, 10 * rows)]


def bars_of(sizes: Any) -> Iterator[Any]:
    small, large = ((PART, graph[0]) for graph in graphs_of(sizes))
    yield bars.Bar("an idle pull: requests", "", (*small, "idle", "requests"), None, 1)
    yield bars.Bar("an idle pull: bytes", "", (*small, "idle", "bytes"), None, 2000)
    yield bars.Bar("pulling ten rows: bytes", "", (*large, "ten rows", "bytes"), None, 32000)
    yield bars.Bar(
        "pulling ten rows at ten times the size",
        small[1],
        (*large, "ten rows", "cpu"),
        (*small, "ten rows", "cpu"),
        1.5,
    )
    yield bars.Bar("pulling a load: bytes", "its files", (*small, "load", "bytes"), (*small, "load", "files"), 1.1)
    yield bars.Bar("pushing ten rows: bytes", "", (*large, "push of ten rows", "bytes"), None, 32000)
    yield bars.Bar(
        "pushing ten rows at ten times the size",
        small[1],
        (*large, "push of ten rows", "cpu"),
        (*small, "push of ten rows", "cpu"),
        1.5,
    )
    yield bars.Bar(
        "pushing a load", "the load", (*small, "push of a load", "cpu"), (*small, "load in a clone", "cpu"), 2
    )
    yield bars.Bar("clone --depth 1", "backup", (*small, "clone", "cpu"), (*small, "backup", "cpu"), 1.5)
    yield bars.Bar(
        f"a follower beside {RATE} commits a second", "", (*small, "follower", "longest lag"), None, 1, unit=" s"
    )


def keep_pull(bench: Any, case: str, subject: str, number: int) -> None:
    ran = bench.run(bench.program, "pull", REPLICA, "--json")
    report = json.loads(ran.output)
    for name, unit, value in (
        ("cpu", "s", ran.cpu),
        ("bytes", "B", report["bytes"]),
        ("requests", "", report["requests"]),
    ):
        bench.results.add(PART, case, subject, name, unit, number, value)


def keep_push(bench: Any, case: str, subject: str, number: int) -> None:
    """The origin is a directory, so the time includes its checks and its merge, and also the fetch of that commit."""
    ran = bench.run(bench.program, "push", CLONE, "--json")
    bench.results.add(PART, case, subject, "cpu", "s", number, ran.cpu)
    bench.results.add(PART, case, subject, "bytes", "B", number, json.loads(ran.output)["bytes"])


def keep_pushes(bench: Any, case: str, inputs: tuple[str, ...]) -> None:
    bench.remove(PART)
    os.mkdir(bench.path(PART))
    bench.new_graph(ORIGIN)
    bench.run(bench.program, "clone", ORIGIN, CLONE)
    bench.results.add(
        PART, case, "load in a clone", "cpu", "s", 0, bench.run(bench.program, "load", CLONE, *inputs).cpu
    )
    keep_push(bench, case, "push of a load", 0)
    for number in range(bench.runs):
        bench.run(bench.program, "query", CLONE, TEN_ROWS)
        keep_push(bench, case, "push of ten rows", number)


def keep_copies(bench: Any, case: str, number: int) -> None:
    for subject, words in ("backup", ()), ("clone", ("--replica", "--depth", "1")):
        bench.remove(COPY)
        bench.results.add(
            PART, case, subject, "cpu", "s", number, bench.run(bench.program, subject, ORIGIN, COPY, *words).cpu
        )


def keep_lag(bench: Any, case: str) -> None:
    """The lag is the age of the oldest commit that a pull brings, when that pull ends."""
    following = [bench.program, "pull", bench.path(REPLICA), "--follow", "--json"]
    with (
        subprocess.Popen(following, stdout=subprocess.PIPE) as follower,
        subprocess.Popen(
            [bench.program, "shell", bench.path(ORIGIN)],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            bufsize=0,
        ) as writer,
    ):
        assert follower.stdout and writer.stdin
        follower.stdout.readline()
        os.set_blocking(follower.stdout.fileno(), False)
        began, total = time.monotonic(), max(int(5 * bench.sizes.seconds * RATE), 2)
        pulls: list[tuple[int, float]] = []  # the number of its first commit, and its end
        sent, received, unread = 0, 0, b""
        while received < total and follower.poll() is None and writer.poll() is None:
            if sent < total and time.monotonic() >= began + sent / RATE:
                sent += 1
                writer.stdin.write(f"MATCH (n:N {{id: {sent % 20}}}) SET n.age = n.age + 1;\n".encode())
            *lines, unread = (unread + (follower.stdout.read() or b"")).split(b"\n")
            for line in lines:
                pulls.append((received, time.time()))
                received += json.loads(line)["commits"]
            time.sleep(0.001)
        follower.send_signal(signal.SIGINT)
    log = bench.run(bench.program, "log", ORIGIN, "-n", str(total), "--json").output.splitlines()
    times = [datetime.fromisoformat(json.loads(line)["time"]).timestamp() for line in reversed(log)]
    lags = [ended - times[first] for first, ended in pulls]
    for name, value in ("longest lag", max(lags)), ("median lag", statistics.median(lags)):
        bench.results.add(PART, case, "follower", name, "s", 0, value)
    bench.results.add(PART, case, "follower", "the origin's commits", "1/s", 0, (total - 1) / (times[-1] - times[0]))


def run(bench: Any) -> None:
    for graph in graphs_of(bench.sizes):
        case, is_small = graph[0], graph == graphs_of(bench.sizes)[0]
        nodes, edges = bench.files(*graph)
        bench.remove(PART)
        os.mkdir(bench.path(PART))
        bench.new_graph(ORIGIN)
        bench.run(bench.program, "clone", ORIGIN, REPLICA, "--replica")
        bench.run(bench.program, "load", ORIGIN, "N=" + nodes, "E=" + edges)
        keep_pull(bench, case, "load", 0)
        files = [path for path in pathlib.Path(bench.path(ORIGIN), "tables").rglob("*") if path.is_file()]
        bench.results.add(PART, case, "load", "files", "B", 0, sum(path.stat().st_size for path in files))
        for number in range(bench.runs):
            keep_pull(bench, case, "idle", number)
            bench.run(bench.program, "query", ORIGIN, TEN_ROWS)
            keep_pull(bench, case, "ten rows", number)
            if is_small:
                keep_copies(bench, case, number)
        if is_small:
            keep_lag(bench, case)
        keep_pushes(bench, case, ("N=" + nodes, "E=" + edges))
    bench.remove(PART)
