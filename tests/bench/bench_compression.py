"""bench_compression.py load|read SUBJECT CASE DIRECTORY NODES: the disk and the reads of a graph after `optimize`.

SUBJECT is "sluice", "plain" (Sluice with no_compress) or "ladybug", which is only loaded. CASE is "urls", with five
edges for each node, or "strings". Reads are timed in processor seconds, with the files in the page cache. A first
read includes opening the graph. Later reads follow a round of others of their kind.
"""

import importlib
import json
import os
import random
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

import pyarrow
import pyarrow.compute
import pyarrow.parquet

STRINGS = {"source": 40, "category": 200, "country": 25, "status": 5}  # distinct values
SCHEMAS = {
    "urls": {
        "nodes": {"P": {"key": "id", "properties": {"id": "string", "n": "int64"}}},
        "edges": {"K": {"from": "P", "to": "P"}},
    },
    "strings": {"nodes": {"P": {"key": "id", "properties": {"id": "int64", **dict.fromkeys(STRINGS, "string")}}}},
}
ROUNDS, LOOKUPS = 5, 2000


def make_url(number: int) -> str:
    return f"https://www.example.org/catalogue/section-{number % 97}/articles/{number:09d}"


def draw(values: pyarrow.Array, count: int, seed: int) -> pyarrow.Array:
    places = pyarrow.compute.multiply(pyarrow.compute.random(count, initializer=seed), len(values))
    return values.take(places.cast(pyarrow.int64(), safe=False))


def make_tables(case: str, nodes: int) -> dict[str, pyarrow.Table]:
    if case == "urls":
        keys = pyarrow.array(map(make_url, range(nodes)))
        edges = pyarrow.table({"from": draw(keys, 5 * nodes, 1), "to": draw(keys, 5 * nodes, 2)})
        return {"P": pyarrow.table({"id": keys, "n": range(nodes)}), "K": edges}
    columns = {
        name: draw(pyarrow.array(f"{name} of the collection {i}" for i in range(count)), nodes, count)
        for name, count in STRINGS.items()
    }
    return {"P": pyarrow.table({"id": range(nodes), **columns})}


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def report_disk(measure: str, path: str) -> None:
    sizes = (os.path.getsize(os.path.join(root, name)) for root, _, names in os.walk(path) for name in names)
    report(measure, "MB", sum(sizes) / 1e6)


def load_ladybug(path: str, tables: dict[str, pyarrow.Table]) -> None:
    ladybug = importlib.import_module("ladybug")
    os.mkdir(path)
    with ladybug.Database(os.path.join(path, "graph")) as database, ladybug.Connection(database) as connection:
        connection.execute("CREATE NODE TABLE P (id STRING PRIMARY KEY, n INT64)")
        connection.execute("CREATE REL TABLE K (FROM P TO P)")
        for name, table in tables.items():
            file = os.path.join(path, f"{name}.parquet")
            pyarrow.parquet.write_table(table, file)
            connection.execute(f"COPY {name} FROM '{file}'")
            os.remove(file)
        connection.execute("CHECKPOINT")


def load(subject: str, case: str, path: str, nodes: int) -> None:
    tables = make_tables(case, nodes)
    if subject == "ladybug":
        load_ladybug(path, tables)
    else:
        with importlib.import_module("sluice").Graph.create(path, SCHEMAS[case]) as graph:
            graph.load(tables, index=True, no_compress=subject == "plain")
            report("optimize", "s", graph.optimize()["seconds"])
            graph.gc(keep=1)
    report_disk("disk", path)


def make_reads(case: str, nodes: int) -> dict[str, tuple[Callable[[Any], object], int]]:
    """Each kind of read, and how many of it make a round."""
    dice = random.Random(3)
    column, calls = "id" if case == "urls" else "source", min(LOOKUPS, nodes // 100)

    def draw_key() -> str | int:
        return make_url(dice.randrange(nodes)) if case == "urls" else dice.randrange(nodes)

    def hop(graph: Any) -> object:
        return list(graph.query("MATCH (:P {id: $id})-[:K]->(b) RETURN b.id, b.n", {"id": draw_key()}))

    def scan(graph: Any) -> object:
        return list(graph.query(f"MATCH (p:P) WHERE p.{column} CONTAINS '17' RETURN count(*)"))

    def stream(graph: Any) -> object:
        """Looks at no value, so plain files cost little more than their checksums."""
        return sum(len(batch) for batch in pyarrow.RecordBatchReader.from_stream(graph.scan("P")))

    reads = {"lookup": (lambda graph: graph.get("P", draw_key()), calls), "scan": (scan, 1), "Arrow scan": (stream, 1)}
    return {**reads, "hop": (hop, calls)} if case == "urls" else reads


def read(case: str, path: str, nodes: int) -> None:
    sluice = importlib.import_module("sluice")
    for name, (once, calls) in make_reads(case, nodes).items():
        first, later = [], []
        for _ in range(ROUNDS):
            began = time.process_time()
            with sluice.Graph.open(path) as graph:
                once(graph)
                first.append(time.process_time() - began)
        with sluice.Graph.open(path) as graph:
            for _ in range(1 + ROUNDS):
                began = time.process_time()
                for _ in range(calls):
                    once(graph)
                later.append((time.process_time() - began) / calls)
        report(f"first {name}", "ms", statistics.median(first) * 1e3)
        report(f"later {name}", "ms", statistics.median(later[1:]) * 1e3)


def main(verb: str, subject: str, case: str, path: str, nodes: str) -> None:
    if verb == "load":
        load(subject, case, path, int(nodes))
    else:
        read(case, path, int(nodes))


if __name__ == "__main__":
    main(*sys.argv[1:])
