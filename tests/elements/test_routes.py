#!/usr/bin/env python3
"""Runs the cases of cases/*.txt through each route of a write, and compares their rows, counts and history.

It takes a sample of the cases, each in one random mode. The long form takes all.
selection.py describes the arguments.
"""

import os
import random
import sys
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from elements.case_text import Case
from elements.graphs import Graphs
from elements.modes import TINY_TASKS, Mode, modes_of
from elements.runner import Run, expect, expect_elements
from elements.selection import Selection
from elements.test_case_files import read_cases
from support.program import seed_of_run

SAMPLE = 24
IN_FILES = {"SLUICE_NO_ATTACH": "1"}
# The switches that force each route. docs/internals/testing.md says which choices they decide.
ROUTES = {
    "usual": {},
    "plain": {**IN_FILES, "SLUICE_TEST_WITHOUT": "all", "SLUICE_TEST_SEEK": "0", "SLUICE_TEST_STORED": "scan"},
    "thin": {**IN_FILES, "SLUICE_TEST_BORROW": "1", "SLUICE_TEST_SEEK": "1", "SLUICE_TEST_STORED": "probe"},
    "packed": {**IN_FILES, "SLUICE_TEST_PACK": "1"},
    "compacted": {**IN_FILES, "SLUICE_TEST_EAGER_COMPACTION": "1"},
    "bulk": {**TINY_TASKS, "SLUICE_TEST_RANGE": "2", "SLUICE_TEST_SPILL": "2"},
    "spooled": {"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_LARGE_WRITES": "1"},
    "large schema": {"SLUICE_TEST_LARGE_SCHEMAS": "1", "SLUICE_TEST_WIDE_TABLES": "99999"},
    "wide": {"SLUICE_TEST_LARGE_SCHEMAS": "1", "SLUICE_TEST_WIDE_TABLES": "1"},
}


def is_generated(value: Any) -> bool:
    """Each graph draws its own keys at random."""
    return isinstance(value, int) and abs(value) > 2**40


def without_ids(row: Any) -> list[tuple[str, str]]:
    values = {**(row or {}), "_twins": None}  # hashes of such keys
    return sorted((name, repr(value)) for name, value in values.items() if not is_generated(value))


def describe(change: sluice.Change) -> str:
    return f"{change.change} {change.type} {without_ids(change.before)} {without_ids(change.after)}"


def read_history(graph: sluice.Graph, branch: str, start: str) -> list[str]:
    """The commits after `start`, their changes in the feed, and the diff over all of them."""
    commits = graph.log(branch=branch)[::-1]
    numbers = {commit.commit: number for number, commit in enumerate(commits)}
    lines = [f"{n}: {each.kind} +{each.inserted} ~{each.updated} -{each.deleted}" for n, each in enumerate(commits)]
    with graph.changes(start, branch=branch) as feed:
        while changes := feed.read():
            lines += [f"{numbers[change.commit]}: {describe(change)}" for change in changes]
    return lines + [f"diff: {describe(change)}" for change in graph.diff(start, "head", branch=branch)]


def check_case(graphs: Graphs, case: Case, mode: Mode) -> int:
    """Prints the routes that differ from the usual one, and returns their number."""
    reference, failed = None, 0
    for route, switches in ROUTES.items():
        try:
            with mock.patch.dict(os.environ, switches), graphs.empty(case.schema, mode) as (graph, directory):
                run, start = Run(case, mode, graph, directory), graph.log(limit=1)[0].commit
                run.workers = 3 if route == "bulk" else None
                outcomes = [run.check_step(step) for step in case.steps]
                history = read_history(graph, run.branch, start)
            reference = reference or (outcomes, history)
            expect("outcomes", outcomes, reference[0])
            expect_elements("history", history, reference[1])
        except AssertionError as problem:
            print(f"{case.name} {mode}, on the route {route}\n    {problem}", flush=True)
            failed += 1
    return failed


def main() -> int:
    selection, rng = Selection("rows"), random.Random(seed_of_run())
    cases = read_cases(selection.names)
    if selection.is_usual and not os.environ.get("SLUICE_LONG"):
        cases = rng.sample(cases, SAMPLE)
    failed = 0
    with Graphs() as graphs:
        for case in cases:
            modes = [mode for mode in modes_of(case, [*selection.rows, "embedded"]) if mode.layout != "wide"]
            if modes:
                failed += check_case(graphs, case, rng.choice(modes))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
