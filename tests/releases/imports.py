"""Runs the text cases of import and load (support/import_cases.py) on a release and on the build under test.

After each command, the two must have the same exit status, schema and rows in stored order. Wording is not compared.
The build runs each case twice: alone, and on the graph that the release has created.

A command is not compared if it has a flag that the release lacks, or if the graphs differed before it. Any other
difference needs an entry among the corrections in exceptions.py, and each of those must match.
"""

from __future__ import annotations

import difflib
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.import_cases import FLAG, Case, Lane, Outcome, play, read_cases

from releases.exceptions import IMPORT_CORRECTIONS

RELEASE = "0.5.0"  # the last one whose import read its inputs in one process


def lines_of(graph: dict[str, Any]) -> list[str]:
    if not graph:
        return ["no graph"]
    rows = [f"{name} {row}" for name, rows in graph["rows"].items() for row in rows]
    return [*json.dumps(json.loads(graph["schema"]), indent=1).splitlines(), *rows]


def describe_difference(old: Outcome, new: Outcome) -> str:
    """Empty if there is none."""
    old_lines, new_lines = ([f"status {one.status}", *lines_of(one.graph)] for one in (old, new))
    lines = list(difflib.unified_diff(old_lines, new_lines, RELEASE, "now", n=1, lineterm=""))
    return "\n".join([*lines[:30], f"{RELEASE} said:", old.messages, "now:", new.messages]) if lines else ""


def find_differences(case: Case, lanes: list[Lane], known_flags: set[str]) -> Iterator[tuple[str, str]]:
    """Yields each command that differs, and how. The last lane is the release."""
    for words, graphs_before, outcomes in play(case, lanes):
        if any(FLAG.fullmatch(word) and word not in known_flags for word in words):
            continue
        for lane, before, outcome in zip(lanes[:-1], graphs_before, outcomes):
            difference = describe_difference(outcomes[-1], outcome)
            if difference and lines_of(before) == lines_of(graphs_before[-1]):
                yield shlex.join(words), f"{lane.name}\n{difference}"
                break


def flags_of(program: str) -> set[str]:
    commands = "import", "load", "init", "query", "scan", "schema apply"
    texts = [subprocess.check_output([program, *command.split(), "--help"], text=True) for command in commands]
    return set(FLAG.findall("".join(texts)))


def compare_imports(release: Path, build: Path, selected: str = "") -> bool:
    """Takes the two commands, and a text that a case's file or title must contain. Returns whether the run failed."""
    old, new = str(release.absolute()), str(build.absolute())
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SLUICE_")}
    environment["SLUICE_WORKERS"] = "1"
    environment["SLUICE_DUCKDB"] = str(build.absolute().with_name("libduckdb.so"))  # a release build has no path to it
    cases = [case for case in read_cases() if selected in f"{case.source} {case.title}"]
    known_flags, unused, faults = flags_of(old), set(IMPORT_CORRECTIONS), []
    with tempfile.TemporaryDirectory(prefix="releases-", dir=os.environ.get("SLUICE_TEST_DIR")) as name:
        directory = Path(name).resolve()
        lanes = [Lane("the build alone", new, environment, directory / "new"),
                 Lane(f"the build, on a graph of {RELEASE}", new, environment, directory / "both", founder=old),
                 Lane(RELEASE, old, environment, directory / "old")]
        for case in cases:
            try:
                for command, difference in find_differences(case, lanes, known_flags):
                    matches = {one for one in IMPORT_CORRECTIONS
                               if one.title == case.title and re.search(one.command, command)}
                    unused -= matches
                    if not matches:
                        print(f"FAILED: {case.title}\n  sluice {command}\n  {difference}", flush=True)
                        faults.append(f"{case.source}: {case.title}: sluice {command}")
            except AssertionError as error:
                faults.append(f"{case.source}: {case.title}: {error}")
    if not cases:
        faults.append(f"no case has {selected!r} in its file or title")
    if not selected:
        faults += [f"the correction of {one.title!r} matches nothing; remove it from exceptions.py" for one in unused]
    print(f"{len(cases)} cases of import and load; {len(IMPORT_CORRECTIONS) - len(unused)} corrections")
    for fault in faults:
        print(f"FAILED: {fault}")
    return bool(faults)
