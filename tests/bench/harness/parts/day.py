"""A day in the life (tests/day): every kind of work at once on one graph, with kills, checked against a model."""

import functools
import json
import os

from harness.parts.jobs import PYTHON, library, s3_server


def days_of(sizes):
    """For each case, the flags of its plan."""
    accounts = sizes.graphs[0][1]
    rounds, kills = (20, 4) if accounts >= 100000 else (1, 0)
    local = {"accounts": accounts, "rounds": rounds, "kills": kills, "small-pause": 0.02, "job-pause": rounds / 10}
    remote = {**local, "accounts": accounts // 10, "small-pause": rounds / 20, "job-pause": rounds / 4, "history": 30}
    return {f"{accounts:,} rows in a directory": local, f"{accounts // 10:,} rows on S3": remote}


def live(bench, case, plan, server, number):
    """The program fails if any result differs from the model."""
    bench.remove("day")
    os.mkdir(bench.path("day"))
    path = f"s3://{server.make_bucket()}/day" if server else bench.path("day/graph")
    variables = {**library(bench), **(server.environment if server else {})}
    variables["SLUICE_CACHE_DIR"] = bench.path("day/cache")
    flags = [f"--{name}={value}" for name, value in {**plan, "seed": number}.items()]
    ran = bench.run(PYTHON, "-m", "day.life", path, bench.path("day"), *flags, env=variables)
    actors = json.loads(ran.output)["actors"]
    for actor, its in actors.items():
        for name, unit, value in (("steps", "/s", its["rate"]), ("rows", "/s", its["rows"]),
                                  ("longest wait", "ms", 1e3 * its["longest wait"]), ("restarts", "", its["restarts"]),
                                  ("kills", "", its["kills"]), ("failures", "", sum(its["failures"].values()))):
            bench.results.add("day", case, actor, name, unit, number, value)
    bench.results.add("day", case, "all", "failures", "", number,
                      sum(sum(its["failures"].values()) for its in actors.values()))


def run(bench):
    local, remote = days_of(bench.sizes).items()
    with s3_server(bench) as server:
        for (case, plan), store in [(local, None)] + [(remote, server)] * bool(server):
            bench.in_turns("day", case, {"sluice": functools.partial(live, bench, case, plan, store)}, runs=1)
    bench.remove("day")
