"""Bulk jobs on the generated graph with UUID keys, which every subject stores as text.

- `load --index` beside the peers.
- The serial share of each job, as the part "imports" defines it.
- A load, `optimize` and `verify` under --memory 1G, at the first size and at ten times that size.
"""

import functools
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.bench import SCHEMA
from harness.parts import cores, imports

PART, GRAPH = "keys", "keys graph"
INDEXED = "sluice --index"
PEER_LIMITS = {"ladybug": 0.15, "duckdb": 0.4}
GROWTH_LIMITS = {"load --index": 1.3, "optimize": 1.5, "verify": 1.5}
SHARED_JOBS = ("load --index", "sync", "optimize", "verify", "export")


def sizes_of(sizes: Any) -> list[tuple[str, int, int]]:
    _, nodes, edges = sizes.graphs[0]
    return [(f"{factor * edges:,} edges", factor * nodes, factor * edges) for factor in (1, 10)]


def bars_of(sizes: Any) -> Iterator[Bar]:
    small, large = (name for name, _, _ in sizes_of(sizes))
    for peer, limit in PEER_LIMITS.items():
        ours, theirs = ((PART, small, subject, "wall") for subject in (INDEXED, peer))
        yield Bar(f"load --index of {small} with UUID keys", peer, ours, theirs, limit)
    for job in SHARED_JOBS:
        yield Bar(f"{job}: serial share", "", (PART, f"{small}, jobs", job, "serial share"), None, 15, unit=" %")
    for job, limit in GROWTH_LIMITS.items():
        above, below = ((PART, f"{name}, --memory 1G", job, "cpu per edge") for name in (large, small))
        yield Bar(f"{job} of {large}, --memory 1G: CPU time per edge", small, above, below, limit)
        peak = PART, f"{large}, --memory 1G", job, "anonymous memory"
        yield Bar(f"{job} of {large}, --memory 1G: peak memory", "", peak, None, 1024, unit=" MiB")


def create_graph(bench: Any) -> None:
    node = SCHEMA["nodes"]["N"]
    schema = {**SCHEMA, "nodes": {"N": {**node, "properties": {**node["properties"], "id": "string"}}}}
    Path(bench.path("keys.json")).write_text(json.dumps(schema))
    bench.new_graph(GRAPH, "keys.json")


def compare_loads(bench: Any, case: str, nodes: str, edges: str) -> None:
    def once(subject: str, number: int) -> None:
        if subject == INDEXED:
            create_graph(bench)
            ran = bench.run(bench.program, "load", GRAPH, f"N={nodes}", f"E={edges}", "--index", "--workers", 2)
        else:
            ran = bench.run(*bench.peers[subject].words, "load", nodes, edges, bench.path(GRAPH), "string")
        bench.keep(PART, case, subject, number, ran)
        bench.results.add(PART, case, subject, "disk", "MB", number, measure.size_of(bench.path(GRAPH)) / 1e6)
        bench.remove(GRAPH)

    subjects = [INDEXED, *(peer for peer in PEER_LIMITS if peer in bench.peers)]
    bench.in_turns(PART, case, {subject: functools.partial(once, subject) for subject in subjects}, slow=["ladybug"])


def write_next_dump(source: str, target: str) -> None:
    """One edge in 100 has another value in its last column."""
    with open(source) as lines, open(target, "w") as file:
        file.writelines(line[:-1] + "0\n" if row % 100 == 1 else line for row, line in enumerate(lines))


def measure_serial_shares(bench: Any, case: str, nodes: str, edges: str) -> None:
    trace = Path(bench.path("keys.trace"))
    write_next_dump(edges, bench.path("keys next.csv"))
    arguments = {
        "load --index": ("load", GRAPH, f"N={nodes}", f"E={edges}", "--index"),
        "sync": ("load", GRAPH, f"N={nodes}", "E=keys next.csv", "--mode", "sync"),
        "optimize": ("optimize", GRAPH),
        "verify": ("verify", GRAPH),
        "export": ("export", GRAPH, "keys export"),
    }
    create_graph(bench)
    for job in SHARED_JOBS:
        trace.write_text("")
        words = [bench.program, *arguments[job], "--workers", str(imports.WORKERS), "--memory", cores.MEMORY]
        total, supervisor = cores.processor_seconds(words, bench.folder, {"SLUICE_TASK_TRACE": str(trace)})
        serial = cores.Trace.read(trace.read_text().splitlines()).serial(supervisor)
        bench.results.add(PART, case, job, f"cpu, {imports.WORKERS} workers", "s", 0, total)
        bench.results.add(PART, case, job, "serial share", "%", 0, 100 * serial / total)
    bench.remove("keys.trace", "keys next.csv", "keys export")


def measure_growth(bench: Any, name: str, node_count: int, edge_count: int) -> None:
    """Removes the input once it is loaded, to leave the disk and the page cache to the later jobs."""
    case = f"{name}, --memory 1G"

    def step(job: str, verb: str, *words: str) -> None:
        ran = bench.run(bench.program, verb, GRAPH, *words, "--memory", "1G")
        bench.keep(PART, case, job, 0, ran)
        bench.results.add(PART, case, job, "cpu per edge", "ns", 0, ran.cpu / edge_count * 1e9)
        for what, size in ("read", ran.read), ("written", ran.written), ("disk", measure.size_of(bench.path(GRAPH))):
            bench.results.add(PART, case, job, what, "MB", 0, size / 1e6)

    nodes, edges = bench.files(PART, node_count, edge_count, uuid=True)
    create_graph(bench)
    step("load --index", "load", f"N={nodes}", f"E={edges}", "--index")
    bench.remove(f"files {PART}")
    step("optimize", "optimize")
    step("verify", "verify")
    counts = json.loads(bench.run(bench.program, "count", GRAPH, "--json").output)
    if counts != {"N": node_count, "E": edge_count}:
        raise measure.Failed(f"the graph of {name} ends with {counts}")
    bench.remove(GRAPH)


def run(bench: Any) -> None:
    small, large = sizes_of(bench.sizes)
    files = bench.files(PART, *small[1:], uuid=True)
    compare_loads(bench, small[0], *files)
    measure_serial_shares(bench, f"{small[0]}, jobs", *files)
    for graph in small, large:
        measure_growth(bench, *graph)
