"""One-row commits to a graph on S3, where each request takes 25 ms longer, from a host's clients and from threads.

Each subject writes a new graph, for long enough to include incremental compaction. One client shares nothing: each of
its commits reads and replaces the root object.
"""

import json
import os
from pathlib import Path
from typing import Any

from bench_tenants import SCHEMA
from harness import measure
from harness.bars import Bar
from harness.bench import ROOT, SOURCES
from harness.parts import failover

HOSTED, THREADS = "clients of a host", "threads of one process"
BARS = [
    Bar(f"commits of {clients} clients of a hosted graph on S3", "one client",
        ("swaps", HOSTED, str(clients), "commits"), ("swaps", HOSTED, "1", "commits"), factor, least=True)
    for clients, factor in ((16, 8), (64, 25))
]


def create_graph(part: failover.Part, name: str) -> str:
    schema = Path(part.bench.path("failover/schema.json"))
    schema.write_text(json.dumps(SCHEMA))
    part.bench.run(part.bench.program, "init", part.url + name, "--schema", schema, env=part.variables)
    return part.url + name


def measure_host(part: failover.Part, clients: int, seconds: float) -> None:
    name, results = f"hosted{clients}", part.bench.results
    with failover.Host(part, name, graphs=[{"path": create_graph(part, name)}]).running() as host:
        host.write([name], 0)
        before = part.relay.requests.value
        results.add("swaps", HOSTED, str(clients), "commits", "/s", 0, host.write([name] * clients, seconds)[0])
        requests, commits = part.relay.requests.value - before, len(host.acknowledged[name])
        results.add("swaps", HOSTED, str(clients), "requests for each commit", "", 0, requests / (commits - 1))
        if host.count(name) != commits:
            raise measure.Failed(f"the rows of {name} are not those that were acknowledged")


def measure_threads(part: failover.Part, threads: int, seconds: float) -> None:
    bench, program = part.bench, os.path.join(SOURCES, "bench_swaps.py")
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    graph = create_graph(part, f"own{threads}")
    ran = bench.run(bench.python, program, graph, threads, seconds, env=part.variables | env)
    bench.results.add("swaps", THREADS, str(threads), "commits", "/s", 0, ran.measures()["commits"][1])


def run(bench: Any) -> None:
    def work(part: failover.Part) -> None:
        part.relay.seconds.value = failover.DELAY
        for writers in bench.sizes.writers:
            measure_host(part, writers, 9 * bench.sizes.seconds)
            measure_threads(part, writers, 4 * bench.sizes.seconds)

    failover.run_on_store(bench, work)
