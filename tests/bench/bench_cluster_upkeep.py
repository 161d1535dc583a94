"""bench_cluster_upkeep.py run FOLDER GRAPH VERB ENDPOINT SPARED: optimize or index on two Dask workers.
bench_cluster_upkeep.py digest GRAPH: a checksum of all rows in their order.

One worker is killed after more than SPARED tasks. The driver is a process of its own, which reaches S3 at
ENDPOINT. Its CPU time is that of the call, with Dask's client. That of the workers counts only while they run tasks.
"""

import concurrent.futures
import json
import multiprocessing
import os
import sys
import tempfile
import time
import zlib
from pathlib import Path
from typing import Any

import distributed
from support.dask_cluster import KillOnce, local_cluster

import sluice
import sluice.dask


class TaskLog(distributed.WorkerPlugin):
    """Appends the CPU time and the result's size of each task to a file."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def setup(self, worker: Any) -> None:
        sluice.version()  # so that no task pays for the import
        self.results = worker.data

    def transition(self, key: Any, start: str, finish: str, **_: Any) -> None:
        if finish == "executing":
            self.began = time.process_time()
        elif (start, finish) == ("executing", "memory"):
            with self.path.open("a") as file:
                print(time.process_time() - self.began, len(self.results[key]), file=file)


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def drive(scheduler: str, path: str, verb: str, endpoint: str, cache: str) -> tuple[float, float]:
    os.environ.update(AWS_ENDPOINT_URL=endpoint, AWS_ENDPOINT_URL_S3=endpoint, SLUICE_CACHE_DIR=cache)
    with distributed.Client(scheduler) as client:
        began, cpu = time.monotonic(), time.process_time()
        with sluice.Graph.open(path) as graph:
            if not getattr(sluice.dask, verb)(graph, client=client)["commit"]:
                raise RuntimeError(f"{verb} had nothing to do")
        return time.monotonic() - began, time.process_time() - cpu


def run(folder: str, path: str, verb: str, endpoint: str, spared: str) -> None:
    with tempfile.TemporaryDirectory(dir=folder) as scratch, local_cluster(scratch, 2) as client:
        log, marker = Path(scratch, "tasks"), Path(scratch, "killed")
        client.register_plugin(KillOnce(str(marker), int(spared)))  # first, so that the lost task does not count
        client.register_plugin(TaskLog(log))
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as driver:
            cache = tempfile.mkdtemp(dir=scratch)
            wall, cpu = driver.submit(drive, client.scheduler.address, path, verb, endpoint, cache).result()
        if not marker.exists():
            raise RuntimeError("no worker was killed")
        tasks = [line.split() for line in log.read_text().splitlines()]
    total = cpu + sum(float(seconds) for seconds, _ in tasks)
    report("wall", "s", wall)
    report("CPU time", "s", total)
    report("driver's CPU time", "%", 100 * cpu / total)
    report("results received", "MB", sum(int(size) for _, size in tasks) / 1e6)


def digest(path: str) -> None:
    """Each column has its own checksum, which does not depend on where batches end."""
    sums: dict[tuple[str, str], int] = {}
    with sluice.Graph.open(path, write=False) as graph, graph.snapshot() as snapshot:
        for type in "NE":
            for batch in snapshot.scan(type):
                for name in batch.schema.names:
                    values = batch[name].to_numpy(zero_copy_only=False)
                    data = "\n".join([*values, ""]).encode() if values.dtype == object else values.tobytes()
                    sums[type, name] = zlib.crc32(data, sums.get((type, name), 0))
    print(sums)


if __name__ == "__main__":
    if sys.argv[1] == "digest":
        digest(sys.argv[2])
    else:
        run(*sys.argv[2:])
