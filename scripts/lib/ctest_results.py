"""The outcome of every test and case in a build's last run of `ctest --output-junit results.xml`.

Both of ctest's reports are needed: its log calls a skipped test passed, and its XML truncates the output.
"""

import fnmatch
import os
import pathlib
import re
from typing import NamedTuple
from xml.etree import ElementTree

import capabilities

SKIPS = "tests/skips.txt"
WHOLE = "(all)"
NOT_RUN = "has not run"
UNNAMED = "(unnamed: run unittest with verbosity=2)"


class Rule(NamedTuple):
    pattern: str
    conditions: list[str]
    reason: str


def read_rules(path: pathlib.Path) -> list[Rule]:
    known = {"always", "sanitized", "short", *("no-" + name for name in capabilities.PROBES)}
    rules: list[Rule] = []
    conditions: list[str] = []
    reason = ""
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if line.startswith(" "):
            rules.append(Rule(line.strip(), conditions, reason.strip()))
        else:
            names, _, reason = line.partition(":")
            conditions = names.split(" or ")
        if not reason.strip() or not known.issuperset(conditions):
            raise ValueError(f"{path}:{number}: expected 'CONDITION: reason' with one of {', '.join(sorted(known))}")
    return rules


def cases_of(output: str) -> list[tuple[str, str]]:
    """(case, "ok" | "skipped" | "failed") from the output of cmocka, unittest and tests/cases/run-cases."""
    cmocka = re.findall(r"\[ +(OK|SKIPPED|FAILED) +\] (\S+)$", output, re.MULTILINE)
    cases = [(name, outcome.lower()) for outcome, name in cmocka]
    parts = re.split(r"(test\w*|setUp\w+) \((\w+(?:\.\w+)*)\)", output)
    named = 0
    for name, qualified, rest in zip(parts[1::3], parts[2::3], parts[3::3], strict=True):
        ends = re.findall(r"(?:^|\s)(ok$|FAIL$|ERROR$|skipped(?= ['\"]))", rest.split("\n-----")[0], re.MULTILINE)
        case = qualified.removesuffix("." + name).split(".")[-1] + "." + name
        named += ends.count("skipped")
        if ends:
            cases.append((case, "skipped" if "skipped" in ends else "ok" if ends[-1] == "ok" else "failed"))
    if named < sum(map(int, re.findall(r"^(?:OK|FAILED) \(.*skipped=(\d+)", output, re.MULTILINE))):
        cases.append((UNNAMED, "skipped"))
    cases += [(name, "skipped") for name in re.findall(r"^(?:SKIP|PASS(?=.*; not run: )) (\w+)", output, re.MULTILINE)]
    return list(dict.fromkeys(cases))


class Results:
    def __init__(self, root: str, build: str, part: bool = False) -> None:
        """With `part`, the run was a part of the suite, and test files that it did not run are not judged."""
        self.part = part
        self.root, self.build = pathlib.Path(root).resolve(), pathlib.Path(build).resolve()
        self.rules = read_rules(self.root / SKIPS)
        self.log, report = self.build / "Testing/Temporary/LastTest.log", self.build / "results.xml"
        parts = re.split(r"^\d+/\d+ Testing: (\S+)\n", self.log.read_text(errors="replace"), flags=re.MULTILINE)
        self.outputs = dict(zip(parts[1::2], parts[2::2], strict=True))
        self.status = {test.get("name"): test.get("status") for test in ElementTree.parse(report).iter("testcase")}
        if not self.outputs or set(self.status) != set(self.outputs):
            raise ValueError(f"{report} and {self.log} are empty, or are from different runs")
        self.cases = {test: cases_of(output) for test, output in self.outputs.items()}
        for test, cases in self.cases.items():
            if self.status[test] not in ("run", "fail"):
                cases.append((WHOLE, "skipped"))
        cache = (self.build / "CMakeCache.txt").read_text()
        self.conditions = {
            "always": True,
            "short": not os.environ.get("SLUICE_LONG"),
            "sanitized": "SLUICE_SANITIZE:BOOL=ON" in cache,
        }

    def holds(self, condition: str) -> bool:
        if condition not in self.conditions:
            self.conditions[condition] = not capabilities.available(condition.removeprefix("no-"), str(self.build))
        return self.conditions[condition]

    def excuse(self, test: str, case: str) -> str | None:
        """The listed reason why this case may be skipped here, if there is one."""
        names = (test, f"{test}:{case}", f"{test}:{case.split('.')[-1]}")
        for rule in self.rules:
            if any(fnmatch.fnmatchcase(name, rule.pattern) for name in names) and any(map(self.holds, rule.conditions)):
                return rule.reason
        return None

    def skips(self) -> list[tuple[str, str]]:
        return sorted((test, case) for test in self.cases for case, outcome in self.cases[test] if outcome == "skipped")

    def verdict(self, reference: str) -> str:
        """For "FILE" or "FILE:CASE": "ok", "excused" (a listed skip), or why this run is no evidence."""
        file, _, name = reference.partition(":")
        path = pathlib.Path(file)
        test = f"{path.parts[1]}.{path.stem}"
        if test not in self.outputs:
            return "ok" if self.part else NOT_RUN
        program = self.build / "tests" / path.stem if path.suffix == ".c" else self.root / path
        if not re.search(f'^Command: .*"{re.escape(str(program))}"', self.outputs[test], re.MULTILINE):
            return "ran in another build or checkout"
        if program.stat().st_mtime > self.log.stat().st_mtime:
            return "is newer than its results"
        cases = [(case, outcome) for case, outcome in self.cases[test] if case.split(".")[-1] in (name, WHOLE)]
        if self.status[test] == "fail" or any(outcome == "failed" for _, outcome in cases):
            return "failed"
        if skipped := [case for case, outcome in cases if outcome == "skipped"]:
            return "excused" if all(self.excuse(test, case) for case in skipped) else "was skipped"
        return "ok" if cases or not name else NOT_RUN
