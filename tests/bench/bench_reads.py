"""Reads between commits, from Python: the engines of all openCypher parts of scripts/bench.

bench_reads.py ENGINE DATABASE WORK.json    runs the work's "setup" statements, and measures its "reads"

A read has a "text" and the "commits" that precede it, which change no answer. It may have a list of "parameters", and
then runs once with each. A measure "NAME; STATE" is that of the subject in another state than directly after a commit.
With "cpu", it is processor time.
"""

import functools
import importlib
import json
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from peers.python_peer import show


class Engine:
    """`run` and `write` take a text and optional parameters. Of the engines, only "sluice" gets transactions."""

    def __init__(self, name: str, database: str) -> None:
        self.name, module = name, importlib.import_module(name.partition(",")[0])
        self.run: Callable[..., list[Any]]
        if name.startswith("ladybug"):
            threads = int(name.endswith("1 thread"))  # 0 is its default
            self.handle = module.Database(database, max_num_threads=threads)
            connection = module.Connection(self.handle, num_threads=threads)
            self.run = lambda *statement: connection.execute(*statement).get_all()
        elif name == "duckdb":
            self.handle = module.connect(database)
            self.run = lambda *statement: self.handle.execute(*statement).fetchall()
        else:
            self.handle = graph = module.Graph.open(database)
            memory = name.partition("--memory ")[2] or None
            self.run = lambda *statement: graph.query(*statement, memory=memory).all()
        self.write = self.run
        if name == "sluice, SQL":
            self.run = lambda text, _=None: [list(row.values()) for row in graph.sql(text).to_pylist()]

    def commit(self, texts: Iterable[str]) -> None:
        for text in texts:
            self.write(text)

    def close(self) -> None:
        self.handle.close()


def timed(work: Callable[[], Any], clock: Callable[[], float] = time.perf_counter) -> tuple[float, Any]:
    began = clock()
    answer = work()
    return clock() - began, answer


def checksum(rows: Iterable[Any]) -> int:
    """Of the values of all rows, in any order. bench_statements.c computes the same."""
    lines = (json.dumps(list(row), separators=(",", ":"), default=int).encode() for row in rows)
    return sum(int.from_bytes(line, "big") % 1000000007 for line in lines)


def flush_other_file() -> None:
    """Waits for the disk as a commit does, which leaves the processor cold, but changes no graph."""
    with tempfile.TemporaryFile(dir=".", buffering=0) as file:
        file.write(b"x")
        os.fsync(file.fileno())


def measure(engine: Engine, name: str, text: str, commits: Sequence[str], parameters: Sequence[Any] = (),
            states: bool = False, cpu: bool = False) -> float:
    """Returns the median seconds after a commit. With `states`, Sluice also repeats the read, and runs it in a
    transaction with a pending write."""
    times: dict[str, list[float]] = {}
    answers: dict[str, int] = {}

    def once(state: str, run: Callable[..., list[Any]], values: Any) -> None:
        took, rows = timed(functools.partial(run, text, values), time.process_time if cpu else time.perf_counter)
        times.setdefault(state, []).append(took)
        if answers.setdefault(repr(values), checksum(rows)) != checksum(rows):
            sys.exit(f"the answer of {name}{state} has changed")

    if not parameters:
        once("; first", engine.run, None)
    for values in parameters or [None] * 7:
        if states and parameters:
            engine.run(text, values)  # so that each state reads a key that was read before
        engine.commit(commits)
        once("", engine.run, values)
        if states and engine.name == "sluice":
            once("; repeated", engine.run, values)
            if parameters:
                flush_other_file()
                once("; repeated after a flush", engine.run, values)
            with engine.handle.transaction() as transaction:
                transaction.query(commits[-1])
                once("; in a transaction", lambda *statement, inner=transaction: inner.query(*statement).all(), values)
                transaction.rollback()
        if not parameters and sum(times[""]) > 0.3:
            break
    for state, seconds in sorted(times.items()):
        show(name + state, "ms", statistics.median(seconds) * 1e3)
    show("answer of " + name, "", sum(answers.values()))
    return statistics.median(times[""])


def main(name: str, database: str, path: str) -> None:
    with open(path) as file:
        work = json.load(file)
    engine = Engine(name, database)
    for statement in work.get("setup", ()):
        engine.write(*statement)
    times = [measure(engine, title, **read) for title, read in work.get("reads", {}).items()]
    if len(times) > 1:
        show("geometric mean", "ms", statistics.geometric_mean(times) * 1e3)
    engine.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
