#!/usr/bin/env python3
"""The openCypher TCK, unchanged, through the Python package. Arguments select features or directories: Match1 temporal.

Each scenario runs on a branch of an open graph. Its columns, rows and side effects are checked, and the class,
phase and detail of its error. Side effects are the difference between two reads of the entire graph. The scenarios in
refused.txt must fail as unsupported.
"""

import itertools
import json
import os
import pathlib
import re
import sys
import tempfile
import zipfile
from typing import Any

import support.package  # noqa: F401

import sluice
from gherkin import Scenario, Step, scenarios
from notation import normal, parse

SOURCE, BUILD = os.environ["SLUICE_SOURCE_DIR"], os.environ["SLUICE_BUILD_DIR"]
SCENARIOS = 3897
PROCEDURES = "SLUICE_TEST_PROCEDURES"  # read by test builds at a handle's first statement
SETUP = re.compile(r"(any|an empty|the \S+) graph|having executed:")


class Mismatch(Exception):
    pass


def expect(what: str, actual: Any, expected: Any) -> None:
    if actual != expected:
        raise Mismatch(f"{what}: got {actual}, expected {expected}")


def contents(graph: sluice.Graph, branch: str) -> dict[str, set[Any]]:
    nodes = [row[0] for row in graph.query("MATCH (n) RETURN n", branch=branch)]
    relationships = [row[0] for row in graph.query("MATCH ()-[r]->() RETURN r", branch=branch)]
    return {
        "nodes": {node.id for node in nodes},
        "relationships": {each.id for each in relationships},
        "labels": {label for node in nodes for label in node.labels},
        "properties": {
            (each.id, name, normal(value)) for each in nodes + relationships for name, value in each.properties.items()
        },
    }


def procedure(step: Step) -> dict[str, Any]:
    name, inputs, outputs = re.findall(r"procedure (\S+)\((.*)\) :: \((.*)\)", step.text)[0]
    return {
        "name": name,
        "inputs": re.findall(r"(\w+) :: (\w+)", inputs),
        "outputs": re.findall(r"(\w+) :: (\w+)", outputs),
        "rows": [[parse(cell) for cell in row] for row in step.table[1:]],
    }


class Run:
    """The steps of one scenario."""

    def __init__(self, graph: sluice.Graph, branch: str, tck: zipfile.ZipFile) -> None:
        self.graph, self.branch, self.tck = graph, branch, tck
        self.parameters: dict[str, Any] = {}
        self.columns: list[str] = []
        self.rows: list[Any] = []
        self.effects: dict[str, int] = {}
        self.error: sluice.SluiceError | None = None
        self.is_set_up = False
        self.has_written = False  # since the setup

    def execute(self, text: str) -> None:
        result = self.graph.query(text, self.parameters, branch=self.branch)
        self.columns, self.rows = result.columns, result.all()
        self.has_written |= result.receipt is not None

    def observe(self, text: str) -> None:
        before = contents(self.graph, self.branch) if self.is_set_up or self.has_written else {}
        try:
            self.execute(text)
        except sluice.SluiceError as error:
            self.error = error
        self.effects = {}
        for kind, after in contents(self.graph, self.branch).items():
            known = before.get(kind, set())
            self.effects.update(
                {
                    sign + kind: len(difference)
                    for sign, difference in (("+", after - known), ("-", known - after))
                    if difference
                }
            )
        self.has_written |= bool(self.effects)

    def check_error(self, name: str, phase: str, detail: str) -> None:
        if not self.error:
            raise Mismatch(f"got {normal(self.rows)}, expected {name} {detail}")
        got = [self.error.details.get(key) for key in ("class", "phase", "detail")]
        expect(
            f"error ({self.error})",
            got,
            [name, got[1] if phase == "any" else phase, got[2] if detail == "*" else detail],
        )
        expect("side effects", self.effects, {})

    def check_rows(self, step: Step) -> None:
        if step.table:
            expect("columns", self.columns, step.table[0])
        actual, expected = (
            [", ".join(normal(value, "ignoring element order" in step.text) for value in row) for row in rows]
            for rows in (self.rows, [map(parse, row) for row in step.table[1:]])
        )
        expect("rows", *((actual, expected) if ", in order" in step.text else (sorted(actual), sorted(expected))))

    def step(self, step: Step) -> None:
        if error := re.fullmatch(r"an? (\w+) should be raised at (\w+?)(?: time)?: (\S+)", step.text):
            self.check_error(*error.groups())
        elif self.error:
            raise self.error
        elif named := re.fullmatch(r"the (\S+) graph", step.text):
            self.execute(self.tck.read(f"graphs/{named[1]}/{named[1]}.cypher").decode())
        elif step.text in ("having executed:", "executing control query:"):
            self.execute(step.document)
        elif step.text == "parameters are:":
            self.parameters = {name: parse(value) for name, value in step.table}
        elif step.text == "executing query:":
            self.observe(step.document)
        elif step.text.startswith("the result should be"):
            self.check_rows(step)
        elif step.text in ("no side effects", "the side effects should be:"):
            expect("side effects", self.effects, {name: int(count) for name, count in step.table if int(count)})
        elif not step.text.startswith(("any graph", "an empty graph", "there exists a procedure")):
            raise ValueError(f"unknown step {step.text!r}")


class Runner:
    """Runs scenarios on branches of one graph. Those with the same setup share a branch until one writes to it."""

    def __init__(self, tck: zipfile.ZipFile, path: str) -> None:
        os.environ[PROCEDURES] = "[]"
        self.tck, self.graph, self.count = tck, sluice.Graph.create(path), 0
        self.branches: dict[tuple[str, ...], str] = {}  # by setup

    def problem(self, scenario: Scenario, refused: bool = False) -> str:
        """Empty if the scenario behaves as it should."""
        procedures = json.dumps([procedure(step) for step in scenario.steps if step.text.startswith("there exists")])
        if procedures != os.environ[PROCEDURES]:
            os.environ[PROCEDURES] = procedures
            self.graph.close()
            self.graph = sluice.Graph.open(self.graph.path)
        setup = list(itertools.takewhile(lambda step: SETUP.fullmatch(step.text), scenario.steps))
        key = tuple(step.document or step.text for step in setup if step.text not in ("any graph", "an empty graph"))
        self.count += 1
        run = Run(self.graph, self.branches.get(key, f"b{self.count}"), self.tck)
        try:
            if key not in self.branches:
                self.graph.create_branch(run.branch)
                for step in setup:
                    run.step(step)
                self.branches[key] = run.branch
            run.is_set_up, run.has_written = bool(key), False
            for step in scenario.steps[len(setup) :]:
                run.step(step)
            return "it passes: remove it from refused.txt" if refused else ""
        except Mismatch as mismatch:
            return str(mismatch)
        except sluice.SluiceError as error:
            return "" if refused and error.details.get("class") == "Unsupported" else str(error)
        finally:
            if run.has_written:
                self.branches.pop(key, None)


def check_harness(runner: Runner) -> None:
    """Each planted change to a passing scenario must be reported."""
    text = """
        Scenario: [1]
          When executing query:
            '''
            CREATE p = (:A)-[:T {k: 1}]->() WITH p UNWIND [1, 2] AS x RETURN p, [x, 3] AS y ORDER BY x
            '''
          Then the result should be, in order:
            | p                      | y      |
            | <(:A)-[:T {k: 1}]->()> | [1, 3] |
            | <(:A)-[:T {k: 1}]->()> | [2, 3] |
          And the side effects should be:
            | +nodes | 2 |
            | +relationships | 1 |
            | +labels | 1 |
            | +properties | 1 |
          When executing query:
            '''
            RETURN z
            '''
          Then a SyntaxError should be raised at compile time: UndefinedVariable
        """.replace("'''", '"""')
    for old, new in (
        ("", ""),
        ("AS y", "AS w"),
        ("BY x", "BY -x"),
        ("[1, 3]", "[3, 1]"),
        ("[1, 3]", "[1.0, 3]"),
        ("-[:T {k: 1}]->()>", "<-[:T {k: 1}]-()>"),
        ("<(:A)", "<(:B)"),
        ("+nodes | 2", "+nodes | 1"),
        ("RETURN z", "RETURN 1"),
        ("Syntax", "Type"),
        ("compile time", "runtime"),
        ("Undefined", "Unknown"),
    ):
        problem = runner.problem(*scenarios("Planted", text.replace(old, new)))
        assert bool(problem) == bool(old), (old, new, problem)


def main(names: list[str]) -> int:
    tck = zipfile.ZipFile(os.path.join(SOURCE, "build/tck/tck.jar"))  # from scripts/setup
    features = [pathlib.PurePosixPath(name) for name in sorted(tck.namelist()) if name.endswith(".feature")]
    selected = [
        scenario
        for feature in features
        if not names or {feature.stem, *feature.parts} & set(names)
        for scenario in scenarios(feature.stem, tck.read(str(feature)).decode())
    ]
    assert selected if names else len(selected) == SCENARIOS, f"{len(selected)} scenarios"
    lines = pathlib.Path(__file__).with_name("refused.txt").read_text(encoding="utf-8").splitlines()
    refused = {line for line in lines if not line.startswith("#")} & {scenario.name for scenario in selected}
    with tempfile.TemporaryDirectory(prefix="sluice-tck-", dir=os.environ.get("SLUICE_TEST_DIR") or BUILD) as directory:
        runner, failures = Runner(tck, os.path.join(os.path.realpath(directory), "graph")), 0
        check_harness(runner)
        for scenario in selected:
            if problem := runner.problem(scenario, scenario.name in refused):
                failures += 1
                query = next(step.document for step in scenario.steps if step.text == "executing query:")
                print(f"FAILED {scenario.name}: {problem}\n    {' '.join(query.split())}", flush=True)
        runner.graph.close()
    print(f"{len(selected)} scenarios: {failures} failed, {len(refused)} are listed as refused")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
