"""Open graphs with many labels, relationship types and indexes, against the same work with few (bench_labels.py)."""

import functools
import os
from typing import Any

from harness.bars import Bar
from harness.bench import SOURCES
from harness.statements import PYTHON, Case

ONE, MANY, SHARED = "1 label and 1 type", "50 labels and 300 types", "50 labels and 300 types, with a shared node type"
FACTS = {ONE: (1, 1), MANY: (50, 300), SHARED: (50, 300, "shared")}
MODEL, SMALL = "model", "3 labels"


def cases_of(sizes: Any) -> dict[str, tuple[int, int]]:
    count = sizes.graphs[0][1] // 10 if sizes.calls > 1 else 10
    return {f"{count} facts, {each} per commit": (count, each) for each in (1, min(count, 1000))}


def load_of(sizes: Any) -> tuple[str, int]:
    count = max(count for count, _ in cases_of(sizes).values())
    return f"{count} facts in one load", count


def model_of(sizes: Any) -> tuple[str, int]:
    labels = max(sizes.graphs[0][1] // 1000, 4)
    return f"{labels} labels, {3 * labels} combinations and {4 * labels} indexes", labels


def bars_of(sizes: Any) -> list[Bar]:
    large = model_of(sizes)[0]
    pairs = [(case, subject) for case in cases_of(sizes) for subject in (MANY, SHARED)] + [(load_of(sizes)[0], MANY)]
    facts = [Bar(f"{case}, over {subject}: {measure}", ONE,
                 *(("labels", case, name, measure) for name in (subject, ONE)), 3)
             for case, subject in pairs for measure in ("time", "disk", "disk after gc")]
    return facts + [Bar(f"a {measure} of {large}", SMALL,
                        *(("labels", MODEL, name, measure) for name in (large, SMALL)), 2)
                    for measure in ("write to the first label", "write to the last label")]


def compare(bench: Any, case: str, work: str, subjects: dict[str, tuple[Any, ...]]) -> None:
    def once(subject: str, number: int) -> None:
        command = (PYTHON, os.path.join(SOURCES, "bench_labels.py"), work, "labels/graph", *map(str, subjects[subject]))
        Case(bench, "labels", case).keep(subject, command, number)

    bench.in_turns("labels", case, {subject: functools.partial(once, subject) for subject in subjects}, runs=1)


def run(bench: Any) -> None:
    for case, counts in cases_of(bench.sizes).items():
        compare(bench, case, "facts", {subject: (*counts, *shape) for subject, shape in FACTS.items()})
    case, count = load_of(bench.sizes)
    compare(bench, case, "load", {subject: (count, *FACTS[subject]) for subject in (ONE, MANY)})
    (large, labels), writes = model_of(bench.sizes), 5 * bench.sizes.calls ** 2
    compare(bench, MODEL, "model", {SMALL: (3, writes), large: (labels, writes)})
    bench.remove("labels")
