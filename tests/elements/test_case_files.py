#!/usr/bin/env python3
"""Runs the loads and mutations of cases/*.txt. case_text.py describes their format, and selection.py the arguments,
which may also be paths of other files.

Each case runs in a few modes that have every row of modes.AXES, and all cases together have every pair of rows.
The long form runs each case in all modes.
"""

import os
import sys
from pathlib import Path

import support.package  # noqa: F401

from elements.case_text import Case, read
from elements.graphs import Graphs
from elements.modes import MODES, Mode, combinations
from elements.runner import Run, expect, failures
from elements.selection import Selection
from support.program import SAMPLED, some
from support.seeds import has_fixed_seed

SCHEMA = 'graph {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "v": "int64?"}}}}'
INSERT = "load insert\ninput :P id, v\n| 1, 2"


def check_runner(graphs: Graphs) -> None:
    """Each wrong expectation must be reported, and so must a difference between modes that no line mentions."""
    wrong = {
        f"{INSERT}\n=> (:P {{id: 1, v: 2.0}})": "nodes",
        f"{INSERT}\n=> no nodes": "nodes",
        f"{INSERT}\n=> 1, [:K], 1": "relationships",
        f"{INSERT}\nchanges {{updated: 1}}": "changes",
        f"{INSERT}\nchanges {{}}": "it made a commit",
        f"{INSERT}\nerror KEY_CONFLICT": "expected an error",
        f"{INSERT}\n| 1, 3": "KEY_CONFLICT",
        f"{INSERT}\n| 1, 3\nerror NOT_FOUND": "KEY_CONFLICT",
        f"{INSERT}\n| 1, 3\nerror KEY_CONFLICT: other words": "KEY_CONFLICT",
        f"{INSERT}\nwarning words": "expected one warning",
        f"{INSERT}\nload sync\ninput :P id\n| 1": "emptied",
        f"{INSERT}\nload insert {{on_error: 'skip'}}\ninput :P id\n| 1\n| 2": "rejects",
        "load insert {on_error: 'skip'}\ninput :P id\n| 'x'\nrejects CONSTRAINT_TYPE": "other warnings",
        "load insert\ninput :P id, v\n| 1, '7'": "unlike in declared",
    }
    modes = [Mode(naming, "columns", "small", "embedded", "jsonl") for naming in ("declared", "label")]
    for steps, words in wrong.items():
        (case,) = read("wrong", f"{SCHEMA}\ncase wrong\n{steps}")
        failure = next(failures(graphs, case, modes), None)
        assert failure and words in failure.text, f"{steps}\n{failure}"


def check_modes(graphs: Graphs) -> None:
    """The modes must store a value where they claim to."""
    (case,) = read("modes", f"{SCHEMA}\ncase modes\n{INSERT}")
    for values, layout, table, in_extra in (
        ("columns", "small", "P", False),
        ("extra", "apart", "P", True),
        ("columns", "shared", "shared", False),
        ("no-columns", "shared", "shared", True),
    ):
        mode = Mode("label", values, layout, "embedded", "jsonl")
        with graphs.empty(case.schema, mode) as (graph, directory):
            Run(case, mode, graph, directory).check_step(case.steps[0])
            expect(f"{mode}: types", list(graph.schema()["nodes"]), [table])
            graph.export(directory / "export", format="jsonl")
            (stored,) = (directory / "export").rglob(f"{table}*.jsonl")
            expect(f"{mode}: v is in _extra", '"_extra":{"v":2' in stored.read_text().replace(" ", ""), in_extra)


def read_cases(names: list[str]) -> list[Case]:
    files = sorted(Path(__file__).with_name("cases").glob("*.txt")) + [Path(name) for name in names if "." in name]
    cases = [(file, case) for file in files for case in read(str(file), file.read_text(encoding="utf-8"))]
    assert len({case.name for _, case in cases}) == len(cases), "two cases have the same name"
    unknown = set(names) - {name for file, case in cases for name in (str(file), file.stem, case.name)}
    assert not unknown, f"there is no such case, file or mode: {unknown}"
    return [case for file, case in cases if not names or {str(file), file.stem, case.name} & set(names)]


def main() -> int:
    selection = Selection("all" if os.environ.get("SLUICE_LONG") else "rows")
    cases = read_cases(selection.names)
    with Graphs() as graphs:
        if selection.is_usual:
            check_runner(graphs)
            check_modes(graphs)
        failed = selection.run(graphs, some(cases, 12) if selection.is_usual else cases)
    if selection.is_usual and has_fixed_seed() and not SAMPLED:
        expect("pairs of rows that no case ran in", combinations(MODES, 2) - combinations(selection.used, 2), set())
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
