"""Fairness: one tenant's reads on a quiet host, and while another tenant holds every place that it can get."""

import json
import os
import sys

from harness.bench import SOURCES


def run(bench):
    def once(number):
        bench.remove("tenants")
        os.mkdir(bench.path("tenants"))
        ran = bench.run(
            sys.executable,
            os.path.join(SOURCES, "bench_tenants.py"),
            bench.program,
            bench.path("tenants"),
            bench.sizes.seconds,
        )
        for row in map(json.loads, ran.output.splitlines()):
            bench.results.add(
                "tenants", row["read"], "sluice serve, " + row["host"], row["measure"], "us", number, row["value"]
            )

    bench.in_turns("tenants", "reads", {"sluice serve": once})
    bench.remove("tenants")
