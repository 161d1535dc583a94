"""bench_cluster.py files FOLDER NODES EDGES: the schema, and CSV parts for the modes insert and upsert.
bench_cluster.py load FOLDER GRAPH MODE RUNNER [ENDPOINT]: a distributed load of them with adjacency, on two processes.

The upsert changes every row. RUNNER is "workers" or "driver": where the commit's tasks run. Each process has a cache
of its own, and the workers reach S3 at ENDPOINT. CPU times are those of the calls, without Python's start.
"""

import concurrent.futures
import functools
import glob
import json
import multiprocessing
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from typing import Any

import sluice

WORKERS = 2
PARTS = 8  # of each type
NODE = {"id": "int64", "name": "string", "age": "int32", "score": "float64"}
EDGE = {"weight": "float64", "since": "int64"}
SCHEMA = {
    "nodes": {"N": {"key": "id", "properties": NODE}},
    "edges": {"E": {"from": "N", "to": "N", "key": [], "properties": EDGE}},
}


def write_files(folder: str, nodes: int, edges: int) -> None:
    import numpy
    import pyarrow
    import pyarrow.csv

    random = numpy.random.default_rng(42)
    with open(os.path.join(folder, "schema.json"), "w") as file:
        json.dump(SCHEMA, file)
    ids = numpy.arange(nodes)
    pairs = random.choice(nodes * nodes, edges, replace=False)
    for mode in ("insert", "upsert"):
        people = {"id": ids, "name": [f"person {each}" for each in ids], "age": ids % 90}
        tables = {
            "N": pyarrow.table({**people, "score": random.random(nodes)}),
            "E": pyarrow.table(
                {"from": pairs // nodes, "to": pairs % nodes, "weight": random.random(edges), "since": pairs % 2**30}
            ),
        }
        for name, table in tables.items():
            size = -(-len(table) // PARTS)
            for part in range(PARTS):
                pyarrow.csv.write_csv(table.slice(part * size, size), os.path.join(folder, f"{mode}-{name}-{part}.csv"))


def start_worker(caches: str, endpoint: str | None) -> None:
    os.environ["SLUICE_CACHE_DIR"] = tempfile.mkdtemp(dir=caches)
    if endpoint:
        os.environ["AWS_ENDPOINT_URL"] = os.environ["AWS_ENDPOINT_URL_S3"] = endpoint


def timed(function: Callable[[Any], str], argument: Any) -> tuple[str, float]:
    began = time.process_time()
    return function(argument), time.process_time() - began


def stage(graph: str, ticket: str, mode: str, part: tuple[int, str]) -> str:
    number, path = part
    return sluice.stage(graph, ticket, number, {os.path.basename(path).split("-")[1]: path}, mode=mode)


def load(folder: str, path: str, mode: str, runner: str, endpoint: str | None = None) -> None:
    parts = list(enumerate(sorted(glob.glob(os.path.join(glob.escape(folder), mode + "-*.csv")))))
    seconds, received = 0.0, 0

    def on_workers(function: Callable[[Any], str], tasks: Iterable[Any]) -> list[str]:
        nonlocal seconds, received
        results, times = zip(*pool.map(functools.partial(timed, function), tasks))
        seconds += sum(times)
        received += sum(map(len, results))
        return list(results)

    context = multiprocessing.get_context("spawn")
    with tempfile.TemporaryDirectory(dir=folder) as caches:
        start_worker(caches, None)
        with concurrent.futures.ProcessPoolExecutor(WORKERS, context, start_worker, (caches, endpoint)) as pool:
            list(pool.map(time.sleep, [0.1] * WORKERS))  # starts them
            began, cpu = time.monotonic(), time.process_time()
            with sluice.Graph.open(path) as graph, sluice.DistributedLoad(graph, len(parts)) as job:
                results = on_workers(functools.partial(stage, path, job.ticket, mode), parts)
                receipt = job.commit(results, mode=mode, index=True, map=on_workers if runner == "workers" else None)
            wall, cpu = time.monotonic() - began, time.process_time() - cpu
    for measure, unit, value in (
        ("wall", "s", wall),
        ("CPU time", "s", cpu + seconds),
        ("driver's CPU time", "%", 100 * cpu / (cpu + seconds)),
        ("results received", "MB", received / 1e6),
        ("rows written", "rows", receipt.inserted + receipt.updated),
    ):
        print(json.dumps({"measure": measure, "unit": unit, "value": value}))


if __name__ == "__main__":
    if sys.argv[1] == "files":
        write_files(sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
    else:
        load(*sys.argv[2:])
