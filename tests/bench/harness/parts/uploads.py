"""A Dask load through a host beside a direct one, and another tenant's lookups meanwhile."""

import os
from collections.abc import Iterator
from typing import Any

from harness import bars
from harness.bench import ROOT, SOURCES
from harness.parts.jobs import PYTHON

PART = "uploads"
SUBJECT = "sluice"


def rows_of(sizes: Any) -> int:
    return int(10 * sizes.graphs[0][1])


def case_of(sizes: Any) -> str:
    return f"Dask load of {rows_of(sizes):,} rows"


def bars_of(sizes: Any) -> Iterator[Any]:
    key, work = (PART, case_of(sizes), SUBJECT), case_of(sizes) + " through a host"
    yield bars.Bar(f"{work}: CPU time", "a direct one", (*key, "CPU time, hosted"), (*key, "CPU time, direct"), 1.5)
    yield bars.Bar(f"{work}: another tenant's lookup", "when quiet", (*key, "lookup, busy"), (*key, "lookup, quiet"), 3)


def run(bench: Any) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}

    def run_once(number: int) -> None:
        os.mkdir(bench.path(PART))
        try:
            script = os.path.join(SOURCES, "bench_uploads.py")
            ran = bench.run(PYTHON, script, bench.program, bench.path(PART), rows_of(bench.sizes), env=env)
            bench.results.add_printed(PART, case_of(bench.sizes), SUBJECT, number, ran)
        finally:
            bench.remove(PART)

    bench.in_turns(PART, case_of(bench.sizes), {SUBJECT: run_once}, runs=min(bench.runs, 3))
