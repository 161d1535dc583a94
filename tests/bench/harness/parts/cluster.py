"""The driver's share of a distributed load and upsert with adjacency, beside a commit that the driver runs alone.

On S3 the driver and the workers use separate proxies, which count their downloads. The driver's include the results
that the workers return. Inputs are local files, and count for nobody.
"""

import contextlib
import functools
import os
import shutil
import sys
import uuid
from typing import Any

from harness import measure
from harness.bench import ROOT, SOURCES
from harness.parts.jobs import PYTHON

sys.path.insert(0, os.path.join(ROOT, "tests"))
from support import s3, s3_proxy

MODES = ("insert", "upsert")
SUBJECTS = {"sluice": "workers", "sluice, commit in the driver": "driver"}


def case_of(mode: str, graph: str, place: str) -> str:
    return f"{mode} of {graph} {place}"


def script(bench: Any, *words: Any, **variables: str) -> Any:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    return bench.run(PYTHON, os.path.join(SOURCES, "bench_cluster.py"), *words, env={**env, **variables})


def once(bench: Any, server: Any, subject: str, number: int) -> None:
    (name, nodes, edges), folder = bench.sizes.graphs[0], bench.path("cluster")
    with contextlib.ExitStack() as stack:
        proxies = [
            stack.enter_context(contextlib.closing(s3_proxy.FaultProxy(server))) for _ in range(2 if server else 0)
        ]
        graph = f"s3://{server.make_bucket()}/g" if server else os.path.join(folder, uuid.uuid4().hex)
        env = {**proxies[0].environment, "SLUICE_CACHE_DIR": os.path.join(folder, "cache")} if server else {}
        bench.run(bench.program, "init", graph, "--schema", os.path.join(folder, "schema.json"), env=env)
        for mode in MODES:
            case = case_of(mode, name, "on S3" if server else "in a directory")
            for proxy in proxies:
                proxy.reply_sizes.clear()
            ran = script(
                bench, "load", folder, graph, mode, SUBJECTS[subject], *(each.endpoint for each in proxies[1:]), **env
            )
            measures = {each: value for each, (_, value) in ran.measures().items()}
            if measures["rows written"] != nodes + edges:
                raise measure.Failed(f"the {mode} wrote {measures['rows written']} rows of {nodes + edges}")
            bench.results.add_printed("cluster", case, subject, number, ran)
            if server:
                driver, workers = (sum(proxy.reply_sizes) / 1e6 for proxy in proxies)
                driver += measures["results received"]
                bench.results.add("cluster", case, subject, "downloads", "MB", number, driver + workers)
                bench.results.add(
                    "cluster", case, subject, "driver's downloads", "%", number, 100 * driver / (driver + workers)
                )
        if not server:
            shutil.rmtree(graph)


def compare(bench: Any, server: Any) -> None:
    subjects = {subject: functools.partial(once, bench, server, subject) for subject in SUBJECTS}
    bench.in_turns("cluster", bench.sizes.graphs[0][0], subjects, runs=1)


def run(bench: Any) -> None:
    os.mkdir(bench.path("cluster"))
    try:
        script(bench, "files", bench.path("cluster"), *bench.sizes.graphs[0][1:])
        compare(bench, None)
        if not s3.MINIO.exists() and not shutil.which("radosgw"):
            bench.results.leave_out("an S3 server", "scripts/setup installs one")
            return
        for name in [name for name in os.environ if name.startswith("AWS_")]:  # no program may see the user's account
            del os.environ[name]
        with contextlib.closing((s3.Minio if s3.MINIO.exists() else s3.Ceph)(bench.folder)) as server:
            compare(bench, server)
    finally:
        bench.remove("cluster")
