"""Runs a case in its modes, and compares what each step did with the case's text and with the other modes."""

import contextlib
import dataclasses
import logging
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock
from warnings import catch_warnings, simplefilter

import support.package  # noqa: F401

import sluice
from cypher.notation import normal, parse
from elements import inputs
from elements.case_text import Case, Step
from elements.graphs import Graphs, identifying
from elements.modes import CODES_OF_OPEN_GRAPHS, NET_COUNT_ONLY, NOT_IN_PARTS, Mode

COUNTS = ("inserted", "updated", "deleted", "skipped")
OPTIONS_OF_STAGE = ("ignore_unknown", "decimal_comma")  # in a distributed load
OPTIONS_OF_BOTH = ("mode", "on_error", "max_errors", "compress", "strict")  # of its stages and its commit


@dataclasses.dataclass
class Outcome:
    """What a step did, in a form that does not depend on the mode."""

    error: str | None = None
    changes: dict[str, int] = dataclasses.field(default_factory=dict)
    emptied: list[str] = dataclasses.field(default_factory=list)
    rejects: list[str] = dataclasses.field(default_factory=list)
    nodes: list[str] = dataclasses.field(default_factory=list)
    relationships: list[str] = dataclasses.field(default_factory=list)


class Failure(NamedTuple):
    case: Case
    mode: Mode
    text: str

    def __str__(self) -> str:
        return f"{self.case.name} {self.mode}\n    {self.text}"


def expect(what: str, actual: Any, expected: Any) -> None:
    assert actual == expected, f"{what}: got {actual}, expected {expected}"


def expect_elements(what: str, actual: list[str], expected: list[str]) -> None:
    missing, surplus = list(expected), []
    for element in actual:
        (missing.remove if element in missing else surplus.append)(element)
    assert not missing and not surplus, f"{what}: got {', '.join(surplus) or '-'}; lacks {', '.join(missing) or '-'}"


@contextlib.contextmanager
def recorded_warnings() -> Iterator[list[str]]:
    """The logged ones. A Python warning fails the step, since a filter could turn it into an exception."""
    texts, handler = [], logging.Handler()
    handler.emit = lambda record: texts.append(record.getMessage())
    logging.getLogger("sluice").addHandler(handler)
    try:
        with catch_warnings():
            simplefilter("error", RuntimeWarning)
            yield texts
    finally:
        logging.getLogger("sluice").removeHandler(handler)


class Run:
    """The steps of one case in one mode."""

    def __init__(self, case: Case, mode: Mode, graph: sluice.Graph, directory: Path) -> None:
        self.schema, self.mode, self.graph, self.directory = case.schema, mode, graph, directory
        self.branch = "main"
        self.writes_colons = mode.naming.endswith("label")
        self.workers = 3 if mode.route == "workers" else None

    def name_of(self, label: str) -> str:
        """What this mode calls the elements that a case names as :P."""
        if self.writes_colons or label.count(":") > 1:
            return label
        edge = self.schema["edges"].get(label[1:])
        if edge and self.mode.naming == "type" and self.mode.values != "new":
            return f"{edge['from']}_{label[1:]}_{edge['to']}"
        return label[1:]

    def code_of(self, code: str) -> str:
        return CODES_OF_OPEN_GRAPHS.get(code, code)

    def load_in_parts(self, step: Step, options: dict[str, Any]) -> sluice.Receipt:
        parts = [(each, slice(*rows)) for each in step.inputs for rows in inputs.halves(each)]
        of_stage = {name: options[name] for name in OPTIONS_OF_BOTH if name in options}
        of_stage |= {name: options.pop(name) for name in OPTIONS_OF_STAGE if name in options}
        with sluice.DistributedLoad(self.graph, len(parts), branch=self.branch) as load:
            results = []
            for number, (each, rows) in enumerate(parts):
                path = inputs.write(each, self.mode.format, self.directory / f"part{number}", rows)
                source = {self.name_of(each.name): path}
                results.append(sluice.stage(self.graph.path, load.ticket, number, source, **of_stage))
            return load.commit(reversed(results), map=map, **options)

    def load(self, step: Step, outcome: Outcome) -> sluice.Receipt:
        emptied, rejects = [], []
        options = {"strict": False, **step.options, "emptied": emptied, "rejects": rejects}  # a case lists its warnings
        if self.mode.route == "parts" and not NOT_IN_PARTS & options.keys():
            receipt = self.load_in_parts(step, options)
        else:
            sources = [
                (self.name_of(each.name), inputs.write(each, self.mode.format, self.directory / f"input{number}"))
                for number, each in enumerate(step.inputs)
            ]
            receipt = self.graph.load(sources, branch=self.branch, workers=self.workers, **options)
        outcome.emptied = sorted({name.partition(".")[2] for name in emptied})  # the types' names depend on the mode
        outcome.rejects = sorted(self.code_of(reject.code) for reject in rejects)
        return receipt

    def load_or_add_colons(self, step: Step, outcome: Outcome) -> sluice.Receipt:
        """open-graphs.md: without its colon, a label that lies in other tables too is not synced or overwritten."""
        try:
            return self.load(step, outcome)
        except sluice.SluiceError as error:
            if self.writes_colons or "which no input names" not in error.text:
                raise
            assert step.options["mode"] in ("sync", "overwrite") and self.mode.layout != "shared"
        with mock.patch.object(self, "writes_colons", True):
            return self.load(step, outcome)

    def mutate(self, step: Step) -> sluice.Receipt:
        text = re.sub(r'(?<=")(:\w+)+(?=")', lambda label: self.name_of(label[0]), "\n".join(step.records))
        if not self.mode.is_open:  # an object tells a number from an _id, but a key of one property takes none
            text = re.sub(r'("(?:from|to)": )\{"\w+": (\d+)\}', r"\1\2", text)
        return self.graph.mutate(text, branch=self.branch, workers=self.workers)

    def embed(self, label: str, vector: str, source: str) -> None:
        def using(texts: list[str]) -> list[list[float]]:
            return [[float(len(text)), 0.5] for text in texts]

        self.graph.embed(self.name_of(label), vector, source=source, using=using, model="m", branch=self.branch)

    def drop_or_rename(self, name: str, new_name: str | None = None) -> None:
        schema = self.graph.schema(branch=self.branch)
        for definition in [*schema["nodes"].values(), *schema.get("edges", {}).values()]:
            declared = definition.get("properties", {}).pop(name, None)
            if declared and new_name:
                definition["properties"][new_name] = {"type": declared, "renamed_from": name}
            if name in definition.get("inferred", ()):
                definition["inferred"].remove(name)
                definition["inferred"] += [new_name] if new_name else []
        self.graph.apply_schema(schema, allow_data_loss=not new_name, branch=self.branch, workers=self.workers)

    def execute(self, step: Step, outcome: Outcome) -> None:
        if step.kind in ("load", "mutate"):
            receipt = self.load_or_add_colons(step, outcome) if step.kind == "load" else self.mutate(step)
            outcome.changes = {name: getattr(receipt, name) for name in COUNTS if getattr(receipt, name)}
            if step.kind == "load" and step.options["mode"] in NET_COUNT_ONLY:
                outcome.changes = {"net": receipt.inserted - receipt.deleted, "skipped": receipt.skipped}
            if step.kind == "load" and step.options.get("dry_run"):
                outcome.changes = {}  # loading.md: its receipt counts the checked rows, not the changes
        elif step.kind == "statement":
            self.graph.query(step.text, branch=self.branch).all()
        elif step.kind == "embed":
            self.embed(*step.text.split())
        elif step.kind in ("drop", "rename"):
            self.drop_or_rename(*step.text.split())
        elif step.kind == "merge":
            self.graph.merge(step.text, into=self.branch)
        else:
            if step.text not in [branch.name for branch in self.graph.branches()]:
                self.graph.create_branch(step.text, start=self.branch)
            self.branch = step.text

    def read_graph(self, outcome: Outcome) -> None:
        names = [name for definition in self.schema["nodes"].values() for name in identifying(definition)]
        text = "MATCH (n) RETURN n AS element UNION ALL MATCH ()-[r]->() RETURN r AS element"
        elements = [row[0] for row in self.graph.query(text, branch=self.branch)]
        nodes = {each.id: each for each in elements if isinstance(each, sluice.Node)}

        def identity(node: str) -> Any:
            return next((nodes[node].properties[name] for name in names if name in nodes[node].properties), None)

        outcome.nodes = sorted(map(normal, nodes.values()))
        outcome.relationships = sorted(
            normal([identity(each.start), each, identity(each.end)])
            for each in elements
            if isinstance(each, sluice.Relationship)
        )

    def check_step(self, step: Step) -> Outcome:
        outcome, expected = Outcome(), step.expected
        commits_nothing = "error" in expected or expected.get("changes") == ["{}"]
        commits_nothing |= step.kind == "load" and step.options.get("dry_run", False)
        head = self.graph.log(branch=self.branch, limit=1) if commits_nothing else None
        may_add_columns = commits_nothing and self.mode.values == "new" and may_supersede_rows(step)
        schema = self.graph.schema(branch=self.branch) if may_add_columns else None
        try:
            with recorded_warnings() as warnings:
                self.execute(step, outcome)
        except sluice.SluiceError as error:
            outcome.error, said = self.code_of(error.code), f"{error.code}: {error.text}; {error.hint}"
            code, _, words = expected.get("error", [""])[0].partition(": ")
            assert outcome.error == self.code_of(code) and words in said, said
        else:
            assert "error" not in expected, f"it succeeded with {outcome.changes}, expected an error"
            check_warnings(step, warnings)
            # In an open graph, even a row that a later one supersedes gives its new properties their columns.
            commits_nothing &= not (may_add_columns and self.graph.schema(branch=self.branch) != schema)
        if commits_nothing:
            assert self.graph.log(branch=self.branch, limit=1) == head, f"it made a commit, with {outcome.changes}"
        self.read_graph(outcome)
        check_outcome(step, outcome)
        return outcome


def is_committing_load(step: Step) -> bool:
    return step.kind == "load" and not step.options.get("dry_run", False)


def may_supersede_rows(step: Step) -> bool:
    """Is it an upsert in which two rows begin with the same key or endpoint?"""
    keys = [(each.name, repr(row[0])) for each in step.inputs if not each.format for row in each.rows]
    return is_committing_load(step) and step.options["mode"] == "upsert" and len(set(keys)) < len(keys)


def check_warnings(step: Step, warnings: list[str]) -> None:
    for words in step.expected.get("warning", []):
        matches = [text for text in warnings if words in text]
        assert len(matches) == 1, f"expected one warning with {words!r}, got {warnings}"
        warnings.remove(matches[0])
    expect("other warnings", warnings, [])


def check_outcome(step: Step, outcome: Outcome) -> None:
    lines = step.expected.get("=>", [])
    nodes = [normal(parse(line)) for line in lines if line.startswith("(")]
    relationships = [normal(parse(f"[{line}]")) for line in lines if not line.startswith(("(", "no "))]
    if nodes or "no nodes" in lines:
        expect_elements("nodes", outcome.nodes, nodes)
    if relationships or "no relationships" in lines:
        expect_elements("relationships", outcome.relationships, relationships)
    for counts in step.expected.get("changes", []):
        expect("changes", outcome.changes, parse(counts))
    for keyword in ("emptied", "rejects"):
        names = [name for line in step.expected.get(keyword, []) for name in line.split(", ")]
        expect(keyword, getattr(outcome, keyword), sorted(names))


def failures(graphs: Graphs, case: Case, modes: Iterable[Mode]) -> Iterator[Failure]:
    """The first failing step of each mode. The first mode that passes is the reference for the later ones."""
    reference: tuple[Mode, list[Outcome]] | None = None
    for mode in modes:
        outcomes, place = [], "preparing the graph"
        try:
            with graphs.empty(case.schema, mode) as (graph, directory):
                run = Run(case, mode, graph, directory)
                for number, step in enumerate(case.steps):
                    place = f"{step.place}: {step.kind}"
                    outcomes.append(run.check_step(step))
                    for name, value in vars(reference[1][number]).items() if reference else ():
                        expect(f"{name}, unlike in {reference[0]}", getattr(outcomes[-1], name), value)
                expect("verify", graph.verify()["problems"], [])
        except Exception as problem:  # also a fault in the case's notation
            kind = "" if isinstance(problem, AssertionError) else f"{type(problem).__name__}: "
            yield Failure(case, mode, f"{place}: {kind}{problem}")
        else:
            reference = reference or (mode, outcomes)
