"""Fairness: one tenant's reads on a quiet host, and while another tenant holds every place that it can get; and its
commits beside idle clients and status requests; and its lookups beside all tenants' idle Bolt connections."""

import functools
import json
import os
import sys

from bench_idle import IDLE, POOL, QUIET
from harness.bars import Bar
from harness.bench import SOURCES


def count_tenants(sizes):
    return 10 * sizes.types


def bars_of(sizes):
    idle, quiet = (("tenants", "Bolt lookup", "sluice serve, " + host) for host in (IDLE, QUIET))
    pools = f"{POOL} idle Bolt connections for each of {count_tenants(sizes):,} tenants"
    return [
        Bar(f"{pools}: connections served", "", (*idle, "connections served"), None, POOL * count_tenants(sizes),
            least=True),
        Bar(f"{pools}: memory of one", "", (*idle, "memory of a connection"), None, 100, unit=" KiB"),
        Bar(f"{pools}: lookups", "the host without them", (*idle, "p50"), (*quiet, "p50"), 1.2),
    ]


def run(bench):
    def once(script, unit, arguments, number):
        bench.remove("tenants")
        os.mkdir(bench.path("tenants"))
        ran = bench.run(
            sys.executable,
            os.path.join(SOURCES, script),
            bench.program,
            bench.path("tenants"),
            bench.sizes.seconds,
            *arguments,
        )
        for row in map(json.loads, ran.output.splitlines()):
            subject, own_unit = "sluice serve, " + row["host"], row.get("unit", unit)
            bench.results.add("tenants", row["read"], subject, row["measure"], own_unit, number, row["value"])

    for case, script, unit, *arguments in (
        ("reads", "bench_tenants.py", "us"),
        ("commits", "bench_status.py", "/s"),
        ("idle connections", "bench_idle.py", None, count_tenants(bench.sizes)),
    ):
        bench.in_turns("tenants", case, {"sluice serve": functools.partial(once, script, unit, arguments)})
    bench.remove("tenants")
