"""Chooses the tests of tests/plan.txt from the lines that each one runs (line_coverage.py).

Under ASan, CI runs the cheapest tests that reach every line that any test reaches. `scripts/test` runs the cheapest
that reach a fixed share of the product. Both choices are a weighted set cover, which is solved greedily.
"""

import fnmatch
import functools
import re

from ctest_results import SKIPS, read_rules
from line_coverage import ROOT, Run, union
from test_plan import SAMPLES, SENSES_SANITIZER, Row, checksum, mentions

ORDINARY_SHARE = 0.96  # of the product's lines
# Line coverage of C says nothing about tests of other things, so scripts/test runs those that take less than this.
UNMEASURED_AREAS, UNMEASURED_SECONDS = ("compat", "docs", "python"), 4.0
NOT_BUILT_WITH_SANITIZERS = re.compile(r"(tree|contracts|model|sabotage)\.")  # see tests/CMakeLists.txt


def add_cheapest(chosen: list[Run], candidates: list[Run], count: int) -> list[Run]:
    """Adds the candidate with the most new lines per second, until `count` lines are reached or none adds one."""
    chosen, reached = list(chosen), union(chosen)
    while reached.bit_count() < count:
        gains = {run: gain for run in candidates if (gain := (run.lines | reached).bit_count() - reached.bit_count())}
        if not gains:
            break
        best = max(gains, key=lambda run: gains[run] / (run.seconds + 0.01))
        chosen.append(best)
        reached |= best.lines
        candidates = list(gains)
    return chosen


def cover(wanted: int, candidates: list[Run]) -> list[Run]:
    """Runs that reach the wanted lines, as far as the candidates do. None of them is redundant."""
    candidates = [run._replace(lines=run.lines & wanted) for run in candidates]
    once = twice = 0
    for run in candidates:
        twice |= once & run.lines
        once |= run.lines
    chosen = add_cheapest([run for run in candidates if run.lines & ~twice], candidates, once.bit_count())
    for run in sorted(chosen, key=lambda run: -run.seconds):
        others = [other for other in chosen if other is not run]
        if union(others) == once:
            chosen = others
    return chosen


@functools.cache
def skipped_under_sanitizers() -> list[tuple[str, str]]:
    """The patterns of tests and of their cases; "*" for all cases."""
    rules = [rule.pattern for rule in read_rules(ROOT / SKIPS) if "sanitized" in rule.conditions]
    return [(test, case or "*") for test, _, case in (rule.partition(":") for rule in rules)]


def skipped_cases(test: str) -> list[str]:
    return [case for pattern, case in skipped_under_sanitizers() if fnmatch.fnmatchcase(test, pattern)]


def choose_sanitized(runs: list[Run]) -> list[Run]:
    """A test that does less under ASan may miss some of its lines there, so it counts only if no other has them."""
    able = [run for run in runs if not NOT_BUILT_WITH_SANITIZERS.match(run.test) and "*" not in skipped_cases(run.test)]
    sure = [run for run in able if not skipped_cases(run.test) and not mentions(run.test, SENSES_SANITIZER)]
    last_resort = cover(union(able) & ~union(sure), able)
    return cover(union(sure), sure) + last_resort


def choose_ordinary(runs: list[Run], line_count: int) -> list[Run]:
    full = [run for run in runs if run.form == "full"]
    unmeasured = [run for run in full if not run.lines or run.test.split(".")[0] in UNMEASURED_AREAS]
    always = [run for run in unmeasured if run.seconds < UNMEASURED_SECONDS]
    return add_cheapest(always, full, round(line_count * ORDINARY_SHARE))


def make_plan(runs: list[Run], line_count: int) -> dict[str, Row]:
    """Also prints what each choice reaches."""
    ordinary = {run.test for run in choose_ordinary(runs, line_count)}
    sanitized = {(run.test, run.form) for run in choose_sanitized(runs)}
    for name, chosen in {
        "all tests": [run for run in runs if run.form == "full"],
        "scripts/test": [run for run in runs if run.form == "full" and run.test in ordinary],
        "under ASan": [run for run in runs if (run.test, run.form) in sanitized],
    }.items():
        lines, seconds = union(chosen).bit_count(), sum(run.seconds for run in chosen)
        print(f"{name}: {len(chosen)} runs, {lines} of {line_count} lines, {seconds:.0f} processor seconds here")

    def sanitized_form(test: str) -> str:
        if (test, "full") in sanitized:
            return "full" if mentions(test, SAMPLES) else "yes"
        return "sampled" if (test, "sampled") in sanitized else "-"

    return {run.test: Row(checksum(run.test), run.test in ordinary, sanitized_form(run.test)) for run in runs}
