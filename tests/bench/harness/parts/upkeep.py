"""240 small loads with optimize and gc after every tenth, beside pylance: time, bytes written and disk."""

import functools
import os
from collections.abc import Iterator
from typing import Any

from harness import bars
from harness.bench import ROOT

SCRIPT = os.path.join(ROOT, "tests/bench/bench_upkeep.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
TEXT_BYTES = {"rows of 250 bytes": 218, "rows of 50 bytes": 18}  # a rewritten row gains 24 bytes, whatever its width
LOAD_BYTES = 250_000


def loads_of(sizes: Any) -> int:
    return 240 if sizes.graphs[0][1] >= 10_000 else 20


def bars_of(sizes: Any) -> Iterator[Any]:
    for case in TEXT_BYTES:
        work = f"{loads_of(sizes)} loads of {case}, with optimize and gc after every tenth"
        ours, theirs = ("upkeep", case, "sluice"), ("upkeep", case, "pylance")
        yield bars.Bar(work, "pylance", (*ours, "wall"), (*theirs, "wall"), 1)
        yield bars.Bar(work + ": bytes written", "a fresh load", (*ours, "written"), (*ours, "disk of one load"), 7)
        yield bars.Bar(work + ": disk", "a fresh load", (*ours, "disk"), (*ours, "disk of one load"), 1.2)


def run(bench: Any) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    pythons = {"sluice": PYTHON, **({"pylance": bench.python} if "pylance" in bench.peers else {})}
    loads = loads_of(bench.sizes)

    def once(case: str, subject: str, number: int) -> None:
        rows = LOAD_BYTES // (32 + TEXT_BYTES[case]) if loads == 240 else 10
        bench.remove("upkeep")
        ran = bench.run(pythons[subject], SCRIPT, subject, bench.path("upkeep"), loads, rows, TEXT_BYTES[case], env=env)
        bench.results.add_printed("upkeep", case, subject, number, ran)

    for case in TEXT_BYTES:
        subjects = {subject: functools.partial(once, case, subject) for subject in pythons}
        bench.in_turns("upkeep", case, subjects, close=tuple(pythons))
    bench.remove("upkeep")
