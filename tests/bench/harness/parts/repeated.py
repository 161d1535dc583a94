"""1,000 equal loads that keep their history: the last one's processor time against the 30th's, and their disk."""

import functools
import os
from collections.abc import Iterator
from typing import Any

from harness import bars, measure
from harness.bench import ROOT

SCRIPT = os.path.join(ROOT, "tests/bench/bench_repeated.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
CASES = {"new events": "append", "new nodes and edges": "insert", "updated nodes": "upsert"}


def loads_of(sizes: Any) -> int:
    return 1000 if sizes.graphs[0][1] >= 10_000 else 10


def bars_of(sizes: Any) -> Iterator[Any]:
    for case in CASES:
        key = ("repeated", case, "sluice")
        yield bars.Bar(f"the {loads_of(sizes):,}th load of {case}", "the 30th", (*key, "late"), (*key, "early"), 1.5)
        if CASES[case] != "upsert":
            work = f"bytes on disk after {loads_of(sizes):,} loads of {case}"
            yield bars.Bar(work, "one load", (*key, "disk"), (*key, "disk of one load"), 2.5)


def run(bench: Any) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}

    def once(case: str, number: int) -> None:
        bench.remove("repeated", "repeated-once")
        ran = bench.run(PYTHON, SCRIPT, bench.path("repeated"), CASES[case], loads_of(bench.sizes), env=env)
        bench.results.add_printed("repeated", case, "sluice", number, ran)
        if CASES[case] != "upsert":
            for name, graph in (("disk", "repeated"), ("disk of one load", "repeated-once")):
                size = measure.size_of(bench.path(graph))
                bench.results.add("repeated", case, "sluice", name, "MB", number, size / 1e6)

    for case in CASES:
        bench.in_turns("repeated", case, {"sluice": functools.partial(once, case)})
    bench.remove("repeated", "repeated-once")
