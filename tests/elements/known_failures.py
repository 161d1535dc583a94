"""Excuses the failures that known_failures.txt lists. SLUICE_KNOWN_FAILURES=0 excuses none."""

import fnmatch
import os
from pathlib import Path

from elements.case_text import Case
from elements.modes import Mode
from elements.runner import Failure

LINES = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines()
ROWS = [line.split() for line in LINES if line and not line.startswith("#")]


def covers(row: list[str], case: Case, mode: Mode) -> bool:
    return fnmatch.fnmatch(case.name, row[0]) and all(set(word.split("|")) & set(mode) for word in row[1:])


def remove_crashing(case: Case, modes: list[Mode]) -> list[Mode]:
    crashing = [row[1:] for row in ROWS if row[0] == "crashes" and os.environ.get("SLUICE_KNOWN_FAILURES") != "0"]
    return [mode for mode in modes if not any(covers(row, case, mode) for row in crashing)]


def remove_known(case: Case, modes: list[Mode], failed: list[Failure]) -> list[Failure]:
    if os.environ.get("SLUICE_KNOWN_FAILURES") == "0":
        return failed
    for row in ROWS:
        listed = {mode for mode in modes if covers(row, case, mode)}
        if listed and not listed & {failure.mode for failure in failed}:
            print(f"{case.name} passes in {len(listed)} modes that are listed as failing: {' '.join(row)}")
    return [failure for failure in failed if not any(covers(row, case, failure.mode) for row in ROWS)]
