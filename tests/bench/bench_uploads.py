"""bench_uploads.py PROGRAM FOLDER ROWS: a Dask cluster loads Parquet partitions directly, and then through a host.

A fifth of the rows are nodes, and the rest are edges. CPU time is that of all processes during a load: the driver,
Dask's workers, and the host with its gateway and runners. Lookups run beside a third load, so that they
add nothing to that time.
"""

import concurrent.futures
import contextlib
import json
import multiprocessing
import os
import statistics
import sys
import time
from typing import Any

import dask
import distributed
import numpy
import psutil
import pyarrow
import pyarrow.parquet
import sluice
import sluice.dask
from bench_cluster import PARTS, SCHEMA, WORKERS
from harness.parts.api import TOKEN, hosting

LOOKUP_PAUSE_SECONDS = 0.005


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def write_partitions(rows: int) -> dict[str, list[Any]]:
    random, nodes = numpy.random.default_rng(42), rows // 5
    ids, pairs = numpy.arange(nodes), random.choice(nodes * nodes, rows - nodes, replace=False)
    columns = {
        "N": {"id": ids, "name": [f"person {each}" for each in ids], "age": ids % 90, "score": random.random(nodes)},
        "E": {"from": pairs // nodes, "to": pairs % nodes, "weight": random.random(len(pairs)), "since": pairs % 2**30},
    }
    data: dict[str, list[Any]] = {name: [] for name in columns}
    for name, partitions in data.items():
        table = pyarrow.table(columns[name])
        size = -(-len(table) // PARTS)
        for part in range(PARTS):
            path = os.path.abspath(f"{rows}-{name}-{part}.parquet")
            pyarrow.parquet.write_table(table.slice(part * size, size), path)
            partitions.append(dask.delayed(pyarrow.parquet.read_table)(path))
    return data


def measure_cpu_seconds() -> float:
    """Of this process and all its descendants, including those that have exited."""
    time.sleep(0.2)  # so that no runner is reaped during the sum
    seconds = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with contextlib.suppress(psutil.NoSuchProcess):
            seconds += sum(process.cpu_times()[:4])
    return seconds


def load(graph: sluice.Graph, data: dict[str, list[Any]], rows: int) -> None:
    with graph:
        if sluice.dask.load(graph, data).inserted != rows:
            sys.exit("the load lost rows")


def time_lookups(url: str, stop_file: str) -> float:
    """The median in microseconds, until the file exists."""
    times: list[float] = []
    with sluice.connect(url, token=TOKEN) as graph:
        while not times or not os.path.exists(stop_file):
            began = time.perf_counter()
            if graph.get("N", len(times) % 100) is None:
                raise LookupError("a node is missing")
            times.append(time.perf_counter() - began)
            time.sleep(LOOKUP_PAUSE_SECONDS)
    return statistics.median(times) * 1e6


def compare(url: str, rows: int) -> None:
    small, data = write_partitions(1000), write_partitions(rows)
    load(sluice.Graph.create("warm", SCHEMA), small, 1000)  # the workers import what either way needs
    load(sluice.connect(url + "other", token=TOKEN), small, 1000)
    graphs = {"direct": sluice.Graph.create("direct", SCHEMA), "hosted": sluice.connect(url + "G", token=TOKEN)}
    for way, graph in graphs.items():
        os.sync()
        cpu, began = measure_cpu_seconds(), time.monotonic()
        load(graph, data, rows)
        report("wall, " + way, "s", time.monotonic() - began)
        report("CPU time, " + way, "s", measure_cpu_seconds() - cpu)
    third = sluice.connect(url + "busy", token=TOKEN)
    works = {"quiet": lambda: time.sleep(2), "busy": lambda: load(third, data, rows)}
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as tenant:
        tenant.submit(time_lookups, url + "other", ".").result()  # starts the process
        for state, work in works.items():
            median = tenant.submit(time_lookups, url + "other", state + ".done")
            try:
                work()
            finally:
                os.mkdir(state + ".done")
            report("lookup, " + state, "us", median.result())


def main(program: str, folder: str, rows: str) -> None:
    os.chdir(folder)
    paths = [os.path.abspath(name) for name in ("G", "other", "busy")]
    for path in paths:
        sluice.Graph.create(path, SCHEMA).close()
    with (
        hosting(program, paths[0], WORKERS, tenants=[{"path": path} for path in paths[1:]]) as (_, port),
        dask.config.set({"temporary-directory": folder, "distributed.worker.profile.enabled": False}),
        distributed.LocalCluster(
            n_workers=WORKERS,
            threads_per_worker=1,
            host="127.0.0.1",
            dashboard_address=None,
            scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
        ) as cluster,
        distributed.Client(cluster),
    ):
        compare(f"http://127.0.0.1:{port}/v1/graphs/", int(rows))


if __name__ == "__main__":
    main(*sys.argv[1:])
