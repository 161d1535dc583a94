#!/usr/bin/env python3
"""Runs the statements of cases/*.txt in each of the MODES. Arguments select files: clauses temporal.

    graph [SCHEMA]        starts an empty graph, which is open unless a schema in JSON follows
    STATEMENT             starts with a capital letter; the lines up to the next statement describe it
    given {name: 1}       its parameters
    => 1, 'a'             one of its rows, in order and in the TCK's notation; without such a line, it has no rows
    plan Scan Expand      instead of rows: the operators that EXPLAIN lists
    reads<=20             a read: its operators read at most so many rows, as PROFILE counts them on committed rows
    error KIND[: WORDS]   it fails with this code or detail, has the words in its text or hint, and commits nothing
    warning TEXT          one of its warnings; if any is listed, all must be. With `warning none`, it has none
    changes {name: 1}     some of its counts of changes; {} if it commits nothing
    undo                  its writes are discarded; otherwise the following statements see them
    commit                the following statements need it committed, also in a transaction

An indented line continues the line before it, and # starts a line of comment. In a statement that fails, ^ marks the
place that the error must show. The power operator has a space after it.
"""

import contextlib
import dataclasses
import json
import logging
import os
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import support.package  # noqa: F401

import sluice
from notation import normal, parse

MODES = (
    "alone",  # each statement is a commit
    "in a transaction",  # consecutive statements share one, and so read pending rows
    "after optimize",  # the rows are in compacted files, with adjacency and indexes
)
KEYWORDS = ("given", "=>", "plan", "reads<=", "error", "warning", "changes", "undo", "commit")
MARK = re.compile(r"\^(?! )")
os.environ.update(SLUICE_CHECK_READS="1", SLUICE_TEST_INDEX_PART="20000")  # even a small fragment gets index files


@dataclasses.dataclass
class Case:
    place: str
    text: str
    lines: dict[str, list[str]] = dataclasses.field(default_factory=dict)  # by keyword


def read(name: str, content: str) -> list[tuple[Any, list[Case]]]:
    """The schema and the cases of each graph."""
    graphs: list[tuple[Any, list[Case]]] = []
    for match in re.finditer(r"^[^#\n].*(?:\n .*)*", content, re.MULTILINE):
        line, number = re.sub(r"\n +", " ", match[0]), content.count("\n", 0, match.start()) + 1
        keyword, _, rest = re.sub("^reads<=", "reads<= ", line).partition(" ")
        if keyword == "graph":
            graphs.append((json.loads(rest or "null"), []))
        elif graphs and re.match(r"\^?[A-Z]", line):
            graphs[-1][1].append(Case(f"{name}:{number}", line))
        elif graphs and graphs[-1][1] and keyword in KEYWORDS:
            graphs[-1][1][-1].lines.setdefault(keyword, []).append(rest)
        else:
            raise ValueError(f"{name}:{number}: unexpected {keyword!r}")
    return graphs


def expect(what: str, actual: Any, expected: Any) -> None:
    assert actual == expected, f"{what}: got {actual}, expected {expected}"


def check_result(case: Case, result: sluice.Result) -> None:
    assert "error" not in case.lines, f"got {normal(result.all())}, expected an error"
    if "plan" in case.lines:
        expect("plan", [" ".join(row[0].split()[0].rstrip(":") for row in result.all())], case.lines["plan"])
    else:
        expect("rows", normal(result.all()), normal([parse(f"[{row}]") for row in case.lines.get("=>", [])]))
    expect("warnings", result.warnings or ["none"], case.lines.get("warning", result.warnings or ["none"]))
    for counts in map(parse, case.lines.get("changes", [])):
        expect("changes", result.changes, result.changes._replace(**counts) if counts else sluice.Changes())
        assert counts or not (result.receipt and result.receipt.commit), "it made a commit"


def check_error(case: Case, error: sluice.SluiceError) -> None:
    said = f"{error.code} {error.details.get('detail')}: {error} {error.hint}"
    assert "error" in case.lines, said
    for kind, _, words in (line.partition(": ") for line in case.lines["error"]):
        assert kind in (error.code, error.details.get("detail")) and words in f"{error} {error.hint}", said
    if mark := MARK.search(case.text):
        expect("column", error.details.get("column"), mark.start() + 1)
        assert f"(line 2, column {mark.start() + 1})" in str(error), said
        expect("excerpt", str(error).split("\n")[-2:], [f"  {MARK.sub('', case.text)}", f"  {' ' * mark.start()}^"])


class Run(contextlib.ExitStack):
    """The cases of one graph in one mode. Closing it commits the open transaction."""

    def __init__(self, graph: sluice.Graph, mode: str) -> None:
        super().__init__()
        self.graph, self.mode = graph, mode
        self.transaction: sluice.Transaction | None = None

    def execute(self, case: Case) -> sluice.Result:
        text = "\n" + (MARK.sub("", case.text) if "error" in case.lines else case.text)
        parameters, undo = parse(*case.lines.get("given", ["{}"])), "undo" in case.lines
        for most in case.lines.get("reads<=", []) if self.mode != "in a transaction" else []:
            plan = "\n".join(row[0] for row in self.graph.query("PROFILE" + text, parameters))
            assert sum(map(int, re.findall(r"; read (\d+), returned", plan))) <= int(most), f"it reads more:\n{plan}"
        if self.mode != "in a transaction":
            result = self.graph.query(text, parameters, dry_run=undo)
            if self.mode == "after optimize" and result.receipt and result.receipt.commit:
                self.graph.optimize()
                self.graph.index()
            return result
        if not self.transaction:
            self.transaction = self.enter_context(self.graph.transaction())
            self.callback(setattr, self, "transaction", None)
        result = self.transaction.query(text, parameters)
        if undo:
            self.transaction.rollback()
        return result

    def check(self, case: Case) -> None:
        separate = case.lines.keys() & {"error", "undo", "plan", "commit"}  # these need a transaction of their own
        if separate:
            self.close()
        head = self.graph.log(limit=1) if "error" in case.lines else None
        try:
            with self if separate else contextlib.nullcontext():
                result = self.execute(case)
                result.all()
        except sluice.SluiceError as error:
            check_error(case, error)
            expect("the last commit", self.graph.log(limit=1), head)
        else:
            check_result(case, result)

    def failures(self, cases: list[Case]) -> Iterator[str]:
        for case in cases:
            try:
                self.check(case)
                if case is cases[-1]:
                    self.close()
                    expect("verify", self.graph.verify()["problems"], [])
            except Exception as problem:  # also a fault in the case's notation
                yield f"{case.place}: {self.mode}: {case.text}\n    {type(problem).__name__}: {problem}"


def failures(name: str, content: str) -> Iterator[str]:
    parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
    for schema, cases in read(name, content):
        for mode in MODES:
            os.environ["SLUICE_NO_ATTACH"] = str(int(mode == "after optimize"))
            with tempfile.TemporaryDirectory(dir=parent) as path, sluice.Graph.create(f"{path}/g", schema) as graph:
                found = list(Run(graph, mode).failures(cases))
                yield from found
                if found or len(graph.log(limit=2)) == 1:  # without stored rows, the modes do not differ
                    break


def check_runner() -> None:
    """Each wrong expectation must be reported, with its line."""
    wrong = (
        "RETURN 1\n=> 1.0",
        "RETURN 1\n",
        "UNWIND [1, 1] AS x RETURN x\n=> 1",
        "UNWIND [] AS x RETURN x\nerror USAGE",
        "RETURN x\n",
        "RETURN x\nerror USAGE",
        "RETURN x\nerror INPUT_SYNTAX: other words",
        "^RETURN x\nerror INPUT_SYNTAX",
        "EXPLAIN MATCH (n) RETURN n\nplan Seek",
        "MATCH (n:A) RETURN n\nwarning another",
        "MATCH (n:A) RETURN n\nwarning none",
        "CREATE ()\nchanges {nodes_created: 2}",
        "CREATE ()\nchanges {}",
        "MATCH (n) WHERE id(n) < 0 RETURN n\nreads<=1",
    )
    places = [each.split(": ")[0] for each in failures("wrong", "\n".join(("graph", *wrong)))]
    expect("reported", places, [f"wrong:{2 + 2 * i}" for i in range(len(wrong))])


def main(names: list[str]) -> int:
    logging.getLogger("sluice.query").disabled = True
    directory = pathlib.Path(__file__).with_name("cases")
    files = [directory / f"{name}.txt" for name in names] or sorted(directory.glob("*.txt"))
    assert files
    check_runner()
    found = [each for file in files for each in failures(str(file), file.read_text(encoding="utf-8"))]
    print(*found, f"{len(files)} files: {len(found)} cases failed", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
