"""What packing and key directories cost readers and later writers, on the generated graph with integer or UUID keys.

The baseline is the command that SLUICE_BASELINE names, in the folder of its build or installation. Without that
variable it is this build with --no-compress.

- Cold: each command is a new process, and the graph's files are not in the page cache.
- Warm reads, and the proportional memory of 16 readers: see bench_packing.py.
"""

import functools
import itertools
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from harness import measure
from harness.bars import Bar
from harness.bench import ROOT, SCHEMA
from harness.parts import keys

PART = "packing"
SCRIPT = os.path.join(ROOT, "tests/bench/bench_packing.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
CASES = {"integer keys": "int64", "UUID keys": "string"}
GRAPH, KEY = "GRAPH", "KEY"  # in the words of a command
ONE_NODE = "MATCH (a:N {id: $id})"
COLD_READS = {
    "lookup": ("get", GRAPH, "N", KEY),
    "hop": ("neighbors", GRAPH, "N", KEY),
    "two hops": ("query", GRAPH, f"{ONE_NODE}-[:E]->()-[:E]->(c) RETURN max(c.name)", "--param", "id=KEY"),
    "aggregate": ("query", GRAPH, "MATCH (a:N) RETURN max(a.name), max(a.age)"),
}
COLD_WRITES = {  # on the branch "side", which the last one merges
    "small write": ("query", GRAPH, f"{ONE_NODE} SET a.age = 200", "--param", "id=KEY", "--branch", "side"),
    "sync": ("load", GRAPH, "E=next edges.csv", "--mode", "sync", "--branch", "side"),
    "merge": ("merge", GRAPH, "side"),
}
WARM_LIMITS = {"lookup": 1.25, "hop": 1.25, "SQL aggregate": 1.25, "Arrow scan": 1.5}


class Subject(NamedTuple):
    program: str
    library: str
    options: tuple[str, ...] = ()


def make_bars() -> Iterator[Bar]:
    def compare(case: str, work: str, what: str, limit: float) -> Bar:
        ours, theirs = ((PART, f"{case}, {work}", subject, what) for subject in ("sluice", "baseline"))
        return Bar(f"{case}, {work}: {what}", "baseline", ours, theirs, limit)

    for case in CASES:
        for work, what in itertools.product([*COLD_READS, *COLD_WRITES], ("wall", "read")):
            yield compare(case, f"cold {work}", what, 1.1)
        for work, limit in WARM_LIMITS.items():
            yield compare(case, "warm", work, limit)
        yield compare(case, "16 readers", "memory of lookups and hops", 1)


def find_subjects(bench: Any) -> dict[str, Subject]:
    ours = Subject(bench.program, os.path.join(bench.builds, "libsluice.so"))
    if not (named := os.environ.get("SLUICE_BASELINE")):
        return {"sluice": ours, "baseline": ours._replace(options=("--no-compress",))}
    program = Path(named).resolve()
    libraries = [*program.parent.glob("libsluice.so"), *program.parents[1].glob("lib*/libsluice.so")]
    if not libraries:
        raise measure.Failed(f"SLUICE_BASELINE: there is no libsluice.so beside {program}")
    return {"sluice": ours, "baseline": Subject(str(program), str(libraries[0]))}


def drop_from_page_cache(graph: str) -> None:
    for path in filter(Path.is_file, Path(graph).rglob("*")):
        with path.open("rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Comparison:
    """The subjects' graphs of one case."""

    def __init__(self, bench: Any, case: str) -> None:
        self.bench, self.case, self.subjects = bench, case, find_subjects(bench)
        self.nodes, self.edges = bench.files(f"{PART} {case}", *bench.sizes.graphs[0][1:], uuid=CASES[case] == "string")
        with open(self.edges) as file:
            self.key = next(itertools.islice(file, 1, None)).split(",")[0]

    def load(self, name: str) -> str:
        subject, graph, node = self.subjects[name], self.bench.path(f"{PART} {name}"), SCHEMA["nodes"]["N"]
        properties = {**node["properties"], "id": CASES[self.case]}
        schema = Path(self.bench.path(f"{PART}.json"))
        schema.write_text(json.dumps({**SCHEMA, "nodes": {"N": {**node, "properties": properties}}}))
        self.bench.remove(graph)
        self.bench.run(subject.program, "init", graph, "--schema", schema)
        self.bench.run(subject.program, "load", graph, f"N={self.nodes}", f"E={self.edges}", *subject.options)
        return graph

    def run_cold(self, name: str, graph: str, commands: dict[str, tuple[str, ...]], number: int) -> None:
        for work, words in commands.items():
            filled = [graph if word == GRAPH else word.replace(KEY, self.key) for word in words]
            drop_from_page_cache(graph)
            ran = self.bench.run(self.subjects[name].program, *filled)
            self.bench.keep(PART, f"{self.case}, cold {work}", name, number, ran)
            self.bench.results.add(PART, f"{self.case}, cold {work}", name, "read", "MB", number, ran.read / 1e6)

    def run_once(self, name: str, number: int) -> None:
        subject, graph = self.subjects[name], self.load(name)
        env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": subject.library}
        self.bench.results.add(PART, self.case, name, "disk", "MB", number, measure.size_of(graph) / 1e6)
        self.run_cold(name, graph, COLD_READS, number)
        for verb, work in ("warm", "warm"), ("memory", "16 readers"):
            ran = self.bench.run(PYTHON, SCRIPT, verb, graph, self.nodes, env=env)
            self.bench.results.add_printed(PART, f"{self.case}, {work}", name, number, ran)
        self.bench.run(subject.program, "branch", "create", graph, "side")
        diverge = "MATCH (a:N) WITH a LIMIT 1 SET a.score = -1.0"  # so that the merge is no fast-forward
        self.bench.run(subject.program, "query", graph, diverge)
        self.run_cold(name, graph, COLD_WRITES, number)
        self.bench.remove(graph)


def run(bench: Any) -> None:
    for case in CASES:
        comparison = Comparison(bench, case)
        keys.write_next_dump(comparison.edges, bench.path("next edges.csv"))
        turns = {name: functools.partial(comparison.run_once, name) for name in comparison.subjects}
        bench.in_turns(PART, case, turns, slow=list(turns))
        bench.remove("next edges.csv", f"files {PART} {case}")
