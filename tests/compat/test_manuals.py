#!/usr/bin/env python3
"""The examples of the manuals from 0.6.0 on still work, run by tests/docs/test_transcripts.py.

Wording is not compared. A command must succeed, or fail with the same code, and print:

    rows and other data   the same lines
    JSON                  at least the members shown, with their values
    text for people       at least the numbers shown

A page is skipped if a later manual, or today's, has a page that begins with the same examples.
"""

import collections
import json
import pathlib
import re
import sys
import tarfile
import tempfile
import unittest
from typing import Any

from compat.recording import releases
from docs import test_transcripts as manual
from support.program import SANITIZED, main

PRINTS_DATA = re.compile(r"\bsluice (count|get|neighbors|path|query|scan|search|sql)\b|^(cat|head|ls|wc) ")
MESSAGE = re.compile(r"(sluice|hint|warning|note): |.*\bcommit [0-9a-f]{8}-")
CODE = re.compile(r"^sluice: .*\(([A-Z_]+)\)$", re.MULTILINE)
VARYING = re.compile("|".join(form for form, _ in manual.FORMS) + r"|\d+ -> \d+ fragments")
UNCOMPARED = {"message", "text", "hint", "reason", "seconds", "time"}
# Examples that answer differently on purpose, each with a step in the changelog.
# (release, page, a line that it shows): the line that takes its place.
CHANGED = {
    (
        "0.6.0",
        "errors.md",
        "...warning: `Game.start` is a DateTime, so its comparison with a String never holds; use datetime(), "
        "or a parameter with a time zone",
    ): "...warning: `Game.start` is a DateTime, so its comparison with a String never holds; use datetime()",
    (
        "0.6.0",
        "sync.md",
        "...warning: --where compares v as int64, the type of its column, so its values of other kinds do not match; "
        "`scan --where` may show other rows than the sync covers",
    ): "new: 0, updated: 0, removed: 1",
}
# Examples that 0.7.0 refuses, by release, page and command, with the error that its changelog names for them.
REFUSED = {
    ("0.6.0", "merging.md", "sluice merge tags night --dry-run"): "MERGE_CONFLICT",
    ("0.6.0", "loading.md", "sluice load social Person=twice.csv --on-error skip"): "CONSTRAINT_CHECK",
}
# (release, a command): all lines that it shows now.
INSERT_CITY = """echo '{"op": "insert", "node": "%s", "set": {"name": "Paris"}}' | sluice mutate staff"""
ANSWERED_ANEW = {
    ("0.6.0", "sluice sql shop 'SELECT count(size) AS sizes FROM Item'"): ["sizes", "    2"],
    ("0.6.0", "sluice count firm Person"): ["3"],
    ("0.6.0", INSERT_CITY % "City"): ["inserted 1, updated 0, deleted 0", "..."],
    ("0.6.0", INSERT_CITY % ":City"): ["inserted 1, updated 0, deleted 0", "..."],
}


def documents(lines: list[str]) -> list[Any]:
    """Empty unless all lines are JSON."""
    try:
        return [json.loads(line) for line in lines]
    except ValueError:
        return []


def includes(old: Any, new: Any) -> bool:
    if isinstance(old, dict) and isinstance(new, dict):
        return all(key in new and (key in UNCOMPARED or includes(value, new[key])) for key, value in old.items())
    if isinstance(old, list) and isinstance(new, list):
        return len(old) == len(new) and all(map(includes, old, new))
    return bool(manual.matches([json.dumps(old)], [json.dumps(new)]))


def numbers(lines: list[str]) -> collections.Counter[str]:
    return collections.Counter(re.findall(r"\d+", VARYING.sub("", "\n".join(lines))))


def agrees(command: str, shown: list[str], output: str, status: str) -> bool:
    if (status != "0") != any(line.startswith("sluice: ") for line in shown):
        return False
    if not shown or manual.matches(shown, output.splitlines()):
        return True
    if status != "0":
        return set(CODE.findall("\n".join(shown))) <= set(CODE.findall(output))
    old, new = ([line for line in lines if not MESSAGE.match(line)] for lines in (shown, output.splitlines()))
    if documents(old):
        return includes(documents(old), documents(new))
    if old and PRINTS_DATA.search(command):
        return bool(manual.matches(old, new))
    return numbers(shown) <= numbers(output.splitlines())


def examples_of(page: str) -> list[Any]:
    return [step[1:] for step in manual.script_of(page)[0]]


class Manuals(unittest.TestCase):
    def test_released_examples_still_work(self) -> None:
        covered = [examples_of(page) for page in manual.DOCUMENTS]
        for release in reversed(releases("manual.tar.xz")):
            with tempfile.TemporaryDirectory() as root, tarfile.open(release / "manual.tar.xz") as archive:
                archive.extractall(root)
                pages = sorted(pathlib.Path(root).rglob("*.md"))
                self.assertGreater(len(pages), 5)
                for page in pages:
                    examples = examples_of(str(page))
                    if any(other[: len(examples)] == examples for other in covered):
                        continue
                    covered.append(examples)
                    for _, command, shown, output, status in manual.run(str(page), root):
                        shown = [CHANGED.get((release.name, page.name, line), line) for line in shown]
                        shown = ANSWERED_ANEW.get((release.name, command), shown)
                        with self.subTest(release=release.name, page=page.name):
                            report = "\n".join([f"\n$ {command}", *shown, f"now, with status {status}:", output])
                            if code := REFUSED.get((release.name, page.name, command)):
                                self.assertIn(f"({code})", output)
                            else:
                                self.assertTrue(agrees(command, shown, output, status), report)

    def test_only_wording_and_additions_pass(self) -> None:
        for command, status, shown, same, other in (
            ("sluice load", "0", "P: 3 rows", "3 rows of P in 1 file", "P: 4 rows"),
            ("sluice load", "4", "sluice: cut (IO)", "sluice: truncated (IO)", "sluice: cut (USAGE)"),
            ("sluice load --json", "0", '{"a": "x"}', '{"b": 1, "a": "x"}', '{"a": "y"}'),
            ("sluice scan", "0", "1,Ann", "warning: new\n1,Ann", "1,Bo"),
        ):
            self.assertTrue(agrees(command, [shown], same, status), same)
            self.assertFalse(agrees(command, [shown], other, status), other)
        self.assertFalse(agrees("sluice load", [], "", "4"))


if __name__ == "__main__":
    if SANITIZED:
        print("skipped: the commands themselves are tested under the sanitizers elsewhere")
        sys.exit(77)
    main()
