"""Fairness: one tenant's reads on a quiet host, and while another tenant holds every place that it can get; and its
commits beside idle clients and status requests; and its lookups beside all tenants' idle Bolt connections."""

import functools
import json
import os
import sys

from harness.bench import SOURCES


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
        ("idle connections", "bench_idle.py", None, 10 * bench.sizes.types),
    ):
        bench.in_turns("tenants", case, {"sluice serve": functools.partial(once, script, unit, arguments)})
    bench.remove("tenants")
