"""Fairness: one tenant's reads on a quiet host, and while another tenant holds every place that it can get; and its
commits beside idle clients and status requests."""

import functools
import json
import os
import sys

from harness.bench import SOURCES


def run(bench):
    def once(script, unit, number):
        bench.remove("tenants")
        os.mkdir(bench.path("tenants"))
        ran = bench.run(
            sys.executable,
            os.path.join(SOURCES, script),
            bench.program,
            bench.path("tenants"),
            bench.sizes.seconds,
        )
        for row in map(json.loads, ran.output.splitlines()):
            bench.results.add(
                "tenants", row["read"], "sluice serve, " + row["host"], row["measure"], unit, number, row["value"]
            )

    for case, script, unit in (("reads", "bench_tenants.py", "us"), ("commits", "bench_status.py", "/s")):
        bench.in_turns("tenants", case, {"sluice serve": functools.partial(once, script, unit)})
    bench.remove("tenants")
