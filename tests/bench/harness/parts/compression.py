"""URL keys and repeated strings after optimize: disk beside Ladybug, and reads beside plain files."""

import functools
import os
from collections.abc import Iterator
from typing import Any

from harness import bars
from harness.bench import ROOT

PART = "compression"
SCRIPT = os.path.join(ROOT, "tests/bench/bench_compression.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
CASES = {"urls": "URL keys", "strings": "repeated strings"}


def make_bar(case: str, measure: str, peer: str, limit: float) -> Any:
    ours, theirs = (PART, CASES[case], "sluice", measure), (PART, CASES[case], peer, measure)
    return bars.Bar(f"{CASES[case]} after optimize: {measure}", peer, ours, theirs, limit)


def make_bars() -> Iterator[Any]:
    yield make_bar("urls", "disk", "ladybug", 1.2)
    yield make_bar("strings", "disk", "plain", 0.25)
    yield make_bar("urls", "later hop", "plain", 1.2)
    for case in CASES:
        for kind in ("lookup", "scan", "Arrow scan"):
            yield make_bar(case, f"first {kind}", "plain", 3)
            yield make_bar(case, f"later {kind}", "plain", 1.2)


def run(bench: Any) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}

    def once(verb: str, subject: str, case: str, number: int) -> None:
        python, path = bench.python if subject == "ladybug" else PYTHON, bench.path(f"{PART}-{subject}")
        ran = bench.run(python, SCRIPT, verb, subject, case, path, bench.sizes.graphs[0][1], env=env)
        bench.results.add_printed(PART, CASES[case], subject, number, ran)

    for case, name in CASES.items():
        ours = ["sluice", "plain"]
        loaded = [*ours, "ladybug"] if case == "urls" and "ladybug" in bench.peers else ours
        bench.in_turns(PART, name, {each: functools.partial(once, "load", each, case) for each in loaded}, runs=1)
        bench.in_turns(PART, name, {each: functools.partial(once, "read", each, case) for each in ours}, slow=ours)
        bench.remove(*(f"{PART}-{each}" for each in loaded))
