"""The driver's share of optimize and index on Dask, on MinIO with 25 ms added to each request and a worker killed.

The driver and the workers use separate proxies, which count their downloads. The driver's include the results of tasks.
The graph is a copy of a local one, which gets the same two commands and must end with the same rows.
"""

import contextlib
import os
import sys
import time
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.bench import ROOT, SOURCES
from harness.parts.jobs import PYTHON

sys.path.insert(0, os.path.join(ROOT, "tests"))
from support import s3, s3_proxy

PART = "cluster_upkeep"
VERBS = ("optimize", "index")
DELAY = 0.025


def count_edges(sizes: Any) -> int:
    return int(4 * sizes.graphs[0][2])


def case_of(verb: str, sizes: Any) -> str:
    return f"{verb} of {count_edges(sizes) / 1e6:g}M edges on Dask"


def bars_of(sizes: Any) -> list[Bar]:
    return [
        Bar(f"{case}, with a worker killed: the {share}", "", (PART, case, "sluice", share), None, 5, unit="%")
        for case in (case_of(verb, sizes) for verb in VERBS)
        for share in ("driver's CPU time", "driver's downloads")
    ]


def run_script(bench: Any, variables: dict[str, str], *words: Any) -> Any:
    paths = os.pathsep.join(os.path.join(ROOT, name) for name in ("python", "tests"))
    env = {**variables, "PYTHONPATH": paths, "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    return bench.run(PYTHON, os.path.join(SOURCES, "bench_cluster_upkeep.py"), *words, env=env)


def measure_verb(bench: Any, server: Any, graph: str, verb: str) -> None:
    def open_proxy() -> Any:
        return contextlib.closing(s3_proxy.FaultProxy(server, lambda request: time.sleep(DELAY)))

    case = case_of(verb, bench.sizes)
    spared = 1 + (count_edges(bench.sizes) // 4000000 if verb == "index" else 0)  # the kill follows the survey
    with open_proxy() as driver, open_proxy() as workers:
        ran = run_script(bench, workers.environment, "run", bench.path(PART), graph, verb, driver.endpoint, spared)
    own = sum(driver.reply_sizes) / 1e6 + ran.measures()["results received"][1]
    total = own + sum(workers.reply_sizes) / 1e6
    bench.results.add_printed(PART, case, "sluice", 0, ran)
    bench.results.add(PART, case, "sluice", "downloads", "MB", 0, total)
    bench.results.add(PART, case, "sluice", "driver's downloads", "%", 0, 100 * own / total)
    bench.results.add(PART, case, "sluice", "driver's requests", "requests", 0, len(driver.requests))


def compare(bench: Any, server: Any) -> None:
    local, graph = bench.path(PART + "/local"), f"s3://{server.make_bucket()}/g"
    direct = {**server.environment, "SLUICE_CACHE_DIR": bench.path(PART + "/cache")}
    bench.load_sluice((PART, bench.sizes.graphs[0][1], count_edges(bench.sizes)), local)
    bench.remove("files " + PART)
    # With deleted rows, the new fragments store their row ids, which the commit has to read.
    bench.run(bench.program, "query", local, "MATCH (n:N) WITH n LIMIT 100 DETACH DELETE n")
    bench.run(bench.program, "backup", local, graph, env=direct)
    for verb in VERBS:
        measure_verb(bench, server, graph, verb)
        bench.keep(PART, case_of(verb, bench.sizes), "sluice, in a directory", 0, bench.run(bench.program, verb, local))
    if run_script(bench, direct, "digest", graph).output != run_script(bench, direct, "digest", local).output:
        raise measure.Failed("the rows differ from those of a local run")


def run(bench: Any) -> None:
    if not s3.MINIO.exists():
        bench.results.leave_out("MinIO", "scripts/setup installs it")
        return
    for name in [name for name in os.environ if name.startswith("AWS_")]:  # no program may see the user's account
        del os.environ[name]
    os.mkdir(bench.path(PART))
    try:
        with contextlib.closing(s3.Minio(bench.path(PART))) as server:
            compare(bench, server)
    finally:
        bench.remove(PART)
