"""bench_packing.py warm|memory GRAPH NODES.csv: reads of the part "packing", with the files in the page cache.

warm    the processor time of a round of each kind of read, after two rounds that fill the caches
memory  the proportional memory (PSS) that 16 processes have gained together by their reads, with mapped pages
"""

import json
import multiprocessing
import random
import statistics
import sys
import time
from collections.abc import Callable
from multiprocessing.synchronize import Barrier
from pathlib import Path
from typing import Any

import pyarrow
import pyarrow.compute

import sluice

READERS, KEYS, WARM_UP, ROUNDS = 16, 2000, 2, 3
Key = str | int


def draw_keys(nodes: str) -> list[Key]:
    with open(nodes) as file:
        keys = [line[: line.index(",")] for line in file][1:]
    return [int(key) if key.isdigit() else key for key in random.Random(5).choices(keys, k=min(KEYS, len(keys) // 100))]


def look_up(graph: sluice.Graph, keys: list[Key]) -> None:
    for key in keys:
        graph.get("N", key)


def hop(graph: sluice.Graph, keys: list[Key]) -> None:
    for key in keys:
        list(graph.query("MATCH (:N {id: $id})-[e:E]->(b) RETURN b.name, e.weight", {"id": key}))


def aggregate(graph: sluice.Graph, _: list[Key]) -> None:
    graph.sql("SELECT sum(weight), max(since) FROM E")


def scan(graph: sluice.Graph, _: list[Key]) -> None:
    """Reads every value."""
    for batch in pyarrow.RecordBatchReader.from_stream(graph.scan("E")):
        for column in batch.columns:
            pyarrow.compute.min_max(column)


Read = Callable[[sluice.Graph, list[Key]], None]
READS: dict[str, Read] = {"lookup": look_up, "hop": hop, "SQL aggregate": aggregate, "Arrow scan": scan}
MIXES: dict[str, tuple[Read, ...]] = {"lookups and hops": (look_up, hop), "scans": (scan,)}


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def time_warm_reads(path: str, keys: list[Key]) -> None:
    for name, read in READS.items():
        seconds = []
        with sluice.Graph.open(path) as graph:
            for _ in range(WARM_UP + ROUNDS):
                began = time.process_time()
                read(graph, keys)
                seconds.append(time.process_time() - began)
        report(name, "ms", statistics.median(seconds[WARM_UP:]) * 1e3)


def read_pss() -> int:
    [line] = [line for line in Path("/proc/self/smaps_rollup").read_text().splitlines() if line.startswith("Pss:")]
    return int(line.split()[1]) * 1024


def run_reader(path: str, keys: list[Key], mix: str, barrier: Barrier, gained: Any) -> None:
    """A process's share of a page depends on the others, so all measure at the same two points."""
    pyarrow.compute.min_max(pyarrow.array([1]))
    barrier.wait()
    before = read_pss()
    barrier.wait()
    with sluice.Graph.open(path) as graph:
        for read in MIXES[mix]:
            read(graph, keys)
        barrier.wait()
        with gained.get_lock():
            gained.value += read_pss() - before
        barrier.wait()


def measure_memory(path: str, keys: list[Key]) -> None:
    context = multiprocessing.get_context("spawn")
    count = READERS if len(keys) > READERS else 1  # a tiny run only tries the plumbing
    for mix in MIXES:
        barrier, gained = context.Barrier(count, timeout=600), context.Value("q", 0)
        readers = [context.Process(target=run_reader, args=(path, keys, mix, barrier, gained)) for _ in range(count)]
        for reader in readers:
            reader.start()
        for reader in readers:
            reader.join()
        if any(reader.exitcode for reader in readers):
            sys.exit("a reader failed")
        report(f"memory of {mix}", "MB", gained.value / 1e6)


if __name__ == "__main__":
    verb, graph_path, nodes_path = sys.argv[1:]
    {"warm": time_warm_reads, "memory": measure_memory}[verb](graph_path, draw_keys(nodes_path))
