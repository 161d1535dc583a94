"""The lines of the product that each test ran in the coverage build.

A run is a test in one form, "full" or "sampled" (tests/support/sample.h). It leaves its profiles in
build/coverage/FORM/TEST/, and build/coverage/FORM/times.tsv has its cost. A set of lines is an integer with one bit for
each executable line, because a thousand sets of 175,000 lines are compared many times.
"""

import functools
import math
import os
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/coverage"
FORMS = ("full", "sampled")
POSITIVE = r"[1-9]\d{0,17}"  # a count is a difference, which a fork can make negative: it then has 19 or 20 digits


class Run(NamedTuple):
    test: str
    form: str
    seconds: float  # of processor time
    lines: int


def export(profiles: list[Path], merged: Path, count: str) -> Iterator[tuple[str, int]]:
    """The file and number of each line whose count matches the pattern."""
    subprocess.run(["llvm-profdata", "merge", "--sparse", "-o", merged, *profiles], check=True)
    programs = [str(BUILD / "sluice"), f"--object={BUILD}/libsluice.so"]  # together they contain the product
    options = ["--format=lcov", "--skip-functions", "--num-threads=1", f"--instr-profile={merged}"]
    # It omits, with a warning, a function that a test program defines differently, such as main.
    done = subprocess.run(["llvm-cov", "export", *options, *programs], capture_output=True, text=True, check=False)
    merged.unlink()
    if done.returncode != 0:
        raise RuntimeError(f"llvm-cov failed on {merged}: {done.stderr}")
    for record in done.stdout.split("SF:")[1:]:
        file = record[: record.index("\n")]
        yield from ((file, int(number)) for number in re.findall(rf"\nDA:(\d+),{count}\b", record))


@functools.cache
def executable_lines() -> dict[tuple[str, int], int]:
    """The bit for each file, as llvm-cov names it, and line number."""
    nothing = BUILD / "nothing.proftext"
    nothing.write_text("")
    return {line: bit for bit, line in enumerate(export([nothing], BUILD / "nothing.profdata", r"\d+"))}


def lines_of(directory: Path) -> int:
    """What the profiles in a run's directory count. The answer is kept there, as the export takes half a second."""
    kept, profiles, bits = directory / "lines", list(directory.glob("*.profraw")), executable_lines()
    if not profiles:
        return 0
    if not kept.exists():
        found = bytearray(len(bits) // 8 + 1)
        for line in export(profiles, directory / "merged.profdata", POSITIVE):
            found[bits[line] // 8] |= 1 << bits[line] % 8
        kept.write_bytes(found)
    return int.from_bytes(kept.read_bytes(), "little")


def read_runs() -> list[Run]:
    executable_lines()  # before the threads
    rows = [
        (test, form, float(seconds))
        for form in FORMS
        if (BUILD / form / "times.tsv").exists()
        for _, seconds, test in map(str.split, (BUILD / form / "times.tsv").read_text().splitlines())
    ]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        sets = pool.map(lines_of, (BUILD / form / test for test, form, _ in rows))
        return [Run(*row, lines) for row, lines in zip(rows, sets, strict=True) if not math.isnan(row[2])]


def union(runs: list[Run]) -> int:
    return functools.reduce(int.__or__, (run.lines for run in runs), 0)
