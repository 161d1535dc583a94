"""Writes by label and unique value, against the same writes by key or by type.

- An insert, an upsert of all rows and a sync of 1% changed rows, in an open graph and in a declared one.
- That upsert beside a writer of its label and a writer of another, whose writes add nodes too.
- One large mutation by label, and by type in the same open graph.
- 32 sets of labels and 6 relationship types, with the constraint after the nodes and before them, and in a
  graph that shares types from the start (bench_labels.py).

Utilization is CPU time as a share of what the workers could have used.
"""

import contextlib
import functools
import json
import os
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from harness.bars import Bar
from harness.bench import SOURCES
from harness.parts import jobs
from harness.statements import PYTHON, Case

PART = "elements"
GRAPH = f"{PART}/graph"
WORKERS, MEMORY_MIB, DEGREE, WRITES_PER_SECOND = 2, 256, 5, 100
LABEL, DECLARED, LIVE, TYPE = "by label", "declared", "by label, beside writers", "by type"
LAST, FIRST, SHARED = "constraint last", "constraint first", "constraint last, shared types"
MODES = ("insert", "upsert", "sync")
MUTATIONS = ("insert nodes", "update nodes", "insert relationships")
CHANGED_EVERY = {"insert": 0, "upsert": 1, "sync": 100}
PREFIX = "node "
NODE = {"key": "name", "properties": {"name": "string", "age": "int64", "score": "float64"}}
EDGE = {"from": "N", "to": "N", "properties": {"weight": "float64", "since": "int64"}}


def node_count(sizes: Any) -> int:
    return int(2 * sizes.graphs[0][1])


def load_case(mode: str, sizes: Any) -> str:
    return f"{mode} of {node_count(sizes):,} nodes and {DEGREE * node_count(sizes):,} relationships"


def record_count(sizes: Any) -> int:
    return node_count(sizes) // 20


def mutation_case(work: str, sizes: Any) -> str:
    return f"mutation of {record_count(sizes):,} records that {work}"


def sets_case(sizes: Any) -> str:
    return f"32 label sets and 6 relationship types, {record_count(sizes):,} nodes"


def bars_of(sizes: Any) -> Iterator[Bar]:
    def ratio(case: str, measure: str, ours: str, theirs: str, limit: float) -> Bar:
        above, below = ((PART, case, subject, measure) for subject in (ours, theirs))
        return Bar(f"{case}, {ours}: {measure}", theirs, above, below, limit)

    def bound(case: str, measure: str, subject: str, limit: float, **more: Any) -> Bar:
        return Bar(f"{case}, {subject}: {measure}", "", (PART, case, subject, measure), None, limit, **more)

    for case in (load_case(mode, sizes) for mode in MODES):
        yield ratio(case, "cpu", LABEL, DECLARED, 2)
        yield bound(case, "utilization", LABEL, 0.8, least=True)
        yield bound(case, "anonymous memory", LABEL, MEMORY_MIB, unit=" MiB")
    yield bound(load_case("upsert", sizes), "failed writes", LIVE, 0)
    for label in ("same", "another"):
        yield bound(load_case("upsert", sizes), f"longest wait, {label} label", LIVE, 0.1, unit=" of the job's time")
    for work in MUTATIONS:
        yield ratio(mutation_case(work, sizes), "cpu", LABEL, TYPE, 1.5)
    for measure in ("load", "hops", "files"):
        for subject in (LAST, SHARED):
            yield ratio(sets_case(sizes), measure, subject, FIRST, 1.5)


def write_rows(case: Case, name: str, nodes: int, changed_every: int) -> None:
    """No two relationships have the same endpoints, so that an upsert can name each."""

    def version(row: int) -> int:
        return int(changed_every > 0 and row % changed_every == 0)

    def relationship(row: int) -> str:
        start = row * 7919 % nodes
        end = (start * 104729 + row // nodes * (nodes // DEGREE)) % nodes
        return f"{PREFIX}{start},{PREFIX}{end},{row % 1000 + version(row)}.5,{row}"

    lines = (f"{PREFIX}{row},{row % 90},{row % 997 + version(row)}.25" for row in range(nodes))
    case.write_table(f"{name} nodes", "name,age,score", lines)
    case.write_table(f"{name} edges", "from,to,weight,since", map(relationship, range(DEGREE * nodes)))


def sluice(bench: Any, command: str, *words: Any) -> Any:
    return bench.run(bench.program, command, GRAPH, *words)


def create_open_graph(bench: Any, *labels: str) -> None:
    bench.remove(GRAPH)
    sluice(bench, "init", "--open")
    for label in labels:
        sluice(bench, "query", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.name IS UNIQUE")


class Loads(Case):
    """The loads of one mode."""

    def __init__(self, bench: Any, mode: str) -> None:
        super().__init__(bench, PART, load_case(mode, bench.sizes))
        self.mode, self.nodes, self.failed_writes = mode, node_count(bench.sizes), 0
        write_rows(self, "new", self.nodes, CHANGED_EVERY[mode])
        if mode != "insert":
            write_rows(self, "old", self.nodes, 0)
        edge = {**EDGE, "key": []} if mode == "upsert" else EDGE  # only an upsert needs that key, which has a cost
        self.schema = self.write_json("schema", {"nodes": {"N": NODE}, "edges": {"E": edge}})

    def load_files(self, subject: str, files: str, *options: Any) -> Any:
        mark = "" if subject == DECLARED else ":"
        inputs = (f"{mark}N={PART}/{files} nodes.csv", f"{mark}E={PART}/{files} edges.csv")
        return sluice(self.bench, "load", *inputs, "--workers", WORKERS, *options)

    def prepare(self, subject: str) -> None:
        if subject == DECLARED:
            self.bench.new_graph(GRAPH, self.schema)
        else:
            create_open_graph(self.bench, "N", *(["Other"] if subject == LIVE else []))
        if self.mode != "insert":
            self.load_files(subject, "old")

    def add(self, subject: str, measure: str, number: int, value: float) -> None:
        self.bench.results.add(PART, self.name, subject, measure, "", number, value)

    def job(self, subject: str, number: int) -> None:
        ran = self.load_files(subject, "new", "--mode", self.mode, "--memory", f"{MEMORY_MIB}M")
        self.bench.keep(PART, self.name, subject, number, ran)
        self.add(subject, "utilization", number, ran.cpu / (WORKERS * ran.wall))

    def alone(self, subject: str, number: int) -> None:
        self.prepare(subject)
        self.job(subject, number)

    def start_writer(self, running: contextlib.ExitStack, label: str, prefix: str) -> subprocess.Popen[bytes]:
        """It ends with its input."""
        script = os.path.join(SOURCES, "bench_updates.py")
        words = [PYTHON, script, self.bench.path(GRAPH), label, str(2 * self.nodes), str(WRITES_PER_SECOND), prefix]
        pipe, variables = subprocess.PIPE, {**os.environ, **jobs.library(self.bench)}
        writer = running.enter_context(subprocess.Popen(words, env=variables, stdin=pipe, stdout=pipe, stderr=pipe))
        assert writer.stdout
        os.read(writer.stdout.fileno(), len("ready\n"))
        return writer

    def live(self, number: int) -> None:
        self.prepare(LIVE)
        sluice(self.bench, "query", "CREATE (:Other {name: 'first', age: 1})")
        with contextlib.ExitStack() as running:
            writers = {
                "same": self.start_writer(running, ":N", PREFIX),
                "another": self.start_writer(running, ":Other", "other "),  # so that no endpoint matches two nodes
            }
            began = time.monotonic()
            self.job(LIVE, number)
            ended = time.monotonic()
            for label, writer in writers.items():
                writes = json.loads(jobs.finish(writer))
                self.failed_writes += sum(code is not None for _, _, code in writes)
                share = jobs.longest(writes, began, ended) / (ended - began)
                self.add(LIVE, f"longest wait, {label} label", number, share)

    def measure(self) -> None:
        subjects: dict[str, Any] = {subject: functools.partial(self.alone, subject) for subject in (LABEL, DECLARED)}
        if self.mode == "upsert":
            subjects[LIVE] = self.live
        self.bench.in_turns(PART, self.name, subjects, slow=tuple(subjects))
        if LIVE in subjects:  # over all runs, since a median would hide a failure
            self.add(LIVE, "failed writes", 0, self.failed_writes)


def records_of(work: str, count: int, node: str, edge: str) -> Iterator[dict[str, Any]]:
    for row in range(count):
        name = f"{PREFIX}{row}"
        if work == "insert nodes":
            yield {"op": "insert", "node": node, "set": {"name": name, "age": row % 90}}
        elif work == "update nodes":
            yield {"op": "update", "node": node, "key": name, "set": {"age": 100}}
        else:
            other = f"{PREFIX}{row * 7919 % count}"
            yield {"op": "insert", "edge": edge, "from": name, "to": other, "set": {"since": row}}


def measure_mutation(bench: Any, work: str) -> None:
    case, count = Case(bench, PART, mutation_case(work, bench.sizes)), record_count(bench.sizes)
    case.write_table("nodes", "name,age", (f"{PREFIX}{row},1" for row in range(count)))

    def once(subject: str, number: int) -> None:
        names = (":N", ":E") if subject == LABEL else ("N", "N_E_N")
        with open(bench.path(f"{PART}/records.jsonl"), "w", encoding="utf-8") as file:
            file.writelines(json.dumps(record) + "\n" for record in records_of(work, count, *names))
        create_open_graph(bench, "N")
        sluice(bench, "query", "CREATE (n:N {name: 'first', age: 1})-[:E {since: 1}]->(n)")
        if work != "insert nodes":
            sluice(bench, "load", f":N={PART}/nodes.csv")
        ran = sluice(bench, "mutate", f"{PART}/records.jsonl", "--workers", WORKERS)
        bench.keep(PART, case.name, subject, number, ran)

    bench.in_turns(PART, case.name, {subject: functools.partial(once, subject) for subject in (LABEL, TYPE)})


def measure_label_sets(bench: Any) -> None:
    def once(subject: str, number: int) -> None:
        count, is_last = record_count(bench.sizes), int(subject != FIRST)
        program = os.path.join(SOURCES, "bench_labels.py")
        command = (PYTHON, program, "sets", GRAPH, count, is_last, int(subject == SHARED))
        bench.remove(GRAPH)
        case.keep(subject, command, number)

    case = Case(bench, PART, sets_case(bench.sizes))
    bench.in_turns(PART, case.name, {subject: functools.partial(once, subject) for subject in (LAST, SHARED, FIRST)})


def run(bench: Any) -> None:
    for mode in MODES:
        Loads(bench, mode).measure()
    for work in MUTATIONS:
        measure_mutation(bench, work)
    measure_label_sets(bench)
    bench.remove(PART)
