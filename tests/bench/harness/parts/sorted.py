"""A sorted index on random integers, through Python: its build and an equality, beside LanceDB and SQLite."""

import functools
import os
from typing import Any

from harness.bench import ROOT

SCRIPT = os.path.join(ROOT, "tests/bench/bench_sorted.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")


def run(bench: Any) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    pythons = {"sluice": PYTHON, "sqlite": PYTHON, **({"lancedb": bench.python} if "lancedb" in bench.peers else {})}

    def once(subject: str, number: int) -> None:
        bench.remove("sorted")
        ran = bench.run(pythons[subject], SCRIPT, subject, bench.path("sorted"), bench.sizes.graphs[0][1], env=env)
        bench.results.add_printed("sorted", "integers", subject, number, ran)

    bench.in_turns("sorted", "integers", {subject: functools.partial(once, subject) for subject in pythons})
    bench.remove("sorted")
