#!/usr/bin/env python3
"""An import does not depend on how its work is divided, or on how it finds the graph's keys.

Each command of a case (support/import_cases.py) gives the same exit status, messages, plan, record and rows in stored
order with one process and with many chunks, and whether it probes or scans the stored keys. After an upsert or a sync,
the order is not compared: those store their new rows before or among the updated ones, depending on the slices.
Nor is it for RDF, whose triples are a set.

The long form runs every case in all four combinations. Other runs take a sample, which SLUICE_SEED chooses, and two
opposite combinations for each case. SLUICE_CASES=TEXT selects the cases whose file or title contains TEXT.
"""

import os
import re
import shlex
from pathlib import Path

from support.import_cases import PASSES, Case, Lane, Outcome, play, read_cases
from support.program import ProgramTest, main, seed_of_run, some

SELECTED = os.environ.get("SLUICE_CASES")
IS_COMPLETE = bool(os.environ.get("SLUICE_LONG") or SELECTED)
STRIDE_OF_PASSES, STRIDE_OF_HINTS = 3, 32
UNORDERED = re.compile(r"--mode (upsert|sync)|\.(nt|nq|ttl|trig)\b")
ONE_PIECE = {"SLUICE_WORKERS": "1"}
CHUNKS = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_CHUNK": "24", "SLUICE_WORKERS": "2"}
OTHER_CHUNKS = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_CHUNK": "101", "SLUICE_WORKERS": "3"}
PAIRS = (
    {"one piece, scan": ONE_PIECE | {"SLUICE_TEST_STORED": "scan"},
     "chunks, probe": CHUNKS | {"SLUICE_TEST_STORED": "probe"}},
    {"one piece, probe": ONE_PIECE | {"SLUICE_TEST_STORED": "probe"},
     "chunks, scan": OTHER_CHUNKS | {"SLUICE_TEST_STORED": "scan"}},
)


def choose_cases() -> list[Case]:
    cases = read_cases()
    if IS_COMPLETE:
        return [case for case in cases if (SELECTED or "") in f"{case.source} {case.title}"]
    sample = []
    for number, case in enumerate(cases, seed_of_run()):
        if number % (STRIDE_OF_PASSES if case.source == PASSES else STRIDE_OF_HINTS) == 0:
            sample.append(case)
    return list(some(sample, 6))


def without_order(outcome: Outcome) -> Outcome:
    if not outcome.graph:
        return outcome
    rows = {name: sorted(rows) for name, rows in outcome.graph["rows"].items()}
    return outcome._replace(graph=outcome.graph | {"rows": rows})


class ImportChunks(ProgramTest):
    leaks = False  # the tests of each feature look for them

    def compare(self, case: Case, settings: dict[str, dict[str, str]]) -> None:
        lanes = [Lane(name, self.program, self.environment | more, Path(self.path(f"lane{number}")), with_plans=True)
                 for number, (name, more) in enumerate(settings.items())]
        is_unordered = False
        for words, graphs_before, outcomes in play(case, lanes):
            is_unordered = bool((is_unordered and graphs_before[0]) or UNORDERED.search(" ".join(words)))
            expected, *others = map(without_order, outcomes) if is_unordered else outcomes
            for lane, outcome in zip(lanes[1:], others):
                where = f"`sluice {shlex.join(words)}`, as {lanes[0].name} (-) and as {lane.name} (+)"
                self.assertEqual(expected.messages, outcome.messages, where)
                self.assertEqual(expected._asdict(), outcome._asdict(), where)

    def test_the_division_of_work_changes_nothing(self) -> None:
        cases = choose_cases()
        self.assertTrue(cases, "SLUICE_CASES selects no case")
        for number, case in enumerate(cases):
            with self.subTest(f"{case.source}: {case.title}"):
                self.compare(case, PAIRS[0] | PAIRS[1] if IS_COMPLETE else PAIRS[number % 2])


if __name__ == "__main__":
    main()
