#!/usr/bin/env python3
"""Runs the seeded cases of generator.py, each in a few modes that have every row of modes.AXES.

The arguments are those of selection.py, where a case is called history-SEED or writers-SEED. A failing case is printed
as text, which test_case_files.py runs from a file.
"""

import os
import sys

import support.package  # noqa: F401

from elements import generator
from elements.case_text import Case, read
from elements.graphs import Graphs
from elements.selection import Selection
from support.program import some
from support.seeds import has_fixed_seed, seeds_of

GENERATORS = {"history": generator.history, "writers": generator.writers}
COUNTS = {"history": 400, "writers": 100} if os.environ.get("SLUICE_LONG") else {"history": 12, "writers": 2}
MODES = {"insert", "upsert", "overwrite", "delete", "sync"}
OPTIONS = set("mode keep where detach max_deleted on_error dry_run evolve ignore_unknown index compress".split())


def text_of(name: str) -> str:
    kind, _, seed = name.partition("-")
    return GENERATORS[kind](int(seed))


def check_coverage(cases: list[Case]) -> None:
    loads = [step for case in cases for step in case.steps if step.kind == "load" and "error" not in step.expected]
    assert {step.options["mode"] for step in loads} == MODES
    assert {name for step in loads for name in step.options} == OPTIONS
    keywords = {keyword for case in cases for step in case.steps for keyword in step.expected}
    assert keywords >= {"error", "rejects"}


def main() -> int:
    selection = Selection("rows")
    usual = [f"{kind}-{seed}" for kind, count in COUNTS.items() for seed in seeds_of("elements.test_generated", count)]
    cases = [case for name in selection.names or usual for case in read(name, text_of(name))]
    if selection.is_usual and has_fixed_seed():
        check_coverage(cases)
    with Graphs() as graphs:
        failed = selection.run(graphs, some(cases, 5) if selection.is_usual else cases)
    for name in list(dict.fromkeys(failure.case.name for failure in failed))[:3]:
        print(f"\n---- {name}, whose lines count from here ----\n{text_of(name)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
