"""A load that leaves the same rows after every cycle, and the figures by which test_steady.py judges a graph."""

import collections
import contextlib
import os
import re
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from managed import sluice
from support.seeds import noise

Figures = dict[str, float]
Meter = Callable[[], Figures]

ROWS, BATCH, COMMITS = 2000, 100, 10
SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "v": "string?"}},
        "Rare": {"key": "id", "properties": {"id": "int64", "cycle": "int64?"}},
    },
    "edges": {"E": {"from": "P", "to": "P"}},
}
UPDATE = "MATCH (p:P {id: $id}) SET p.v = $v"
READ = "MATCH (:P {id: $id})-[:E]->(p) RETURN p.v AS v"
LINK = "UNWIND $ids AS id MATCH (a:P {id: id}), (b:P {id: (id + 1) % $rows}) CREATE (a)-[:E]->(b)"


class Load:
    """Writes to an embedded or hosted graph, and keeps a model of its rows."""

    def __init__(self, graph: Any, scratch: str) -> None:
        self.graph, self.scratch = graph, Path(scratch)
        self.rows: dict[int, str] = {}
        self.cycles = self.updates = 0
        self.load(range(ROWS))
        graph.query(LINK, {"ids": list(range(ROWS)), "rows": ROWS})

    def load(self, keys: range) -> None:
        self.rows.update((key, noise(24).hex()) for key in keys)
        self.scratch.write_text("id,v\n" + "".join(f"{key},{self.rows[key]}\n" for key in keys))
        self.graph.load({"P": str(self.scratch)}, mode="upsert")

    def update(self, branch: str = "main") -> None:
        self.updates += 1
        key = self.updates * 37 % ROWS
        self.rows[key] = noise(24).hex()
        self.graph.query(UPDATE, {"id": key, "v": self.rows[key]}, branch=branch)

    def read(self, graph: Any = None) -> None:
        key = self.updates * 41 % (ROWS - 1)
        assert [row["v"] for row in (graph or self.graph).query(READ, {"id": key})] == [self.rows[key + 1]]

    def run_cycle(self) -> None:
        name, first = f"job-{self.cycles:06}", self.cycles * BATCH % ROWS
        self.graph.create_checkpoint("before-" + name)
        for _ in range(COMMITS):
            self.update()
        self.graph.query("MATCH (a:P {id: $id})-[e:E]->(b) DELETE e CREATE (a)-[:E]->(b)", {"id": first})
        if self.cycles % 30 == 0:
            self.graph.query("MERGE (r:Rare {id: 0}) SET r.cycle = $cycle", {"cycle": self.cycles})
        self.load(range(first, first + BATCH))
        self.graph.create_branch(name)
        self.update(name)
        if self.cycles % 2:  # the others are fast-forwards
            self.update()
        self.graph.merge(name, delete_source=True)
        self.graph.delete_checkpoint("before-" + name)
        self.cycles += 1

    def measure_costs(self, meter: Meter, directory: str, batches: int) -> Figures:
        """The mean cost of each operation. They alternate, so that each meets all stages of incremental compaction."""

        def open_graph() -> None:
            with sluice.Graph.open(directory) as graph:
                self.read(graph)

        costs: Figures = collections.defaultdict(float)
        operations = (("write", self.update, meter, 13), ("read", self.read, meter, 13))
        for _ in range(batches):
            for name, operation, read_meter, times in (*operations, ("open", open_graph, meter_own_process, 1)):
                before = read_meter()
                for _ in range(times):
                    operation()
                for unit, value in read_meter().items():
                    costs[f"{name}: {unit}"] += (value - before[unit]) / times / batches
        return costs


def read_rows(graph: Any) -> dict[int, str]:
    return {row["id"]: row["v"] for row in graph.query("MATCH (p:P)-[:E]->() RETURN p.id AS id, p.v AS v")}


def meter_own_process() -> Figures:
    counts = {name: int(value) for name, value in re.findall(r"(\w+): (\d+)", Path("/proc/self/io").read_text())}
    calls = counts["syscr"] + counts["syscw"]
    return {"bytes": counts["rchar"] + counts["wchar"], "calls": calls, "CPU time": time.process_time() * 1e6}


def measure_memory(pids: Iterable[int]) -> int:
    """Anonymous bytes. A process that has exited has none."""
    total = 0
    for pid in pids:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total += sum(map(int, re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text()))) << 10
    return total


def list_sizes(directory: str) -> dict[str, int]:
    """The allocated bytes of each file. A directory counts as an empty file."""
    sizes = {}
    for folder, _, names in os.walk(directory):
        sizes[os.path.relpath(folder, directory) + "/"] = 0
        for path in (os.path.join(folder, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                sizes[os.path.relpath(path, directory)] = os.lstat(path).st_blocks * 512
    return sizes


def group_by_kind(sizes: dict[str, int]) -> dict[str, tuple[int, int]]:
    """Files and bytes for each pattern of paths."""
    kinds = collections.defaultdict(list)
    for path, size in sizes.items():
        kinds[re.sub(r"[0-9a-f-]{16,}[^/.]*(?:\.[0-9a-v]{10})?|\d+", "*", path)].append(size)
    return {kind: (len(found), sum(found)) for kind, found in kinds.items()}
