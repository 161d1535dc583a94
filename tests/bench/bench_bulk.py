"""bench_bulk.py STEP ARGUMENT...: the inputs of the part "updates", and its work through Sluice's Python package.

It runs in the part's directory, and prints one JSON line for each measure.
"""

import json
import os
import statistics
import sys
import time
from typing import Any

import numpy
import pyarrow
import pyarrow.compute
import pyarrow.csv
import pyarrow.parquet
from harness.measure import descendants
from harness.parts.api import TOKEN

import sluice

DIMENSIONS, BLOCK, BATCH = 384, 16384, 256
dice = numpy.random.default_rng(1)


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def make_texts(count: int) -> list[str]:
    words = dice.zipf(1.3, (count, 20)) % 50000
    return [f"{number} " + " ".join(f"word{word}" for word in row) for number, row in enumerate(words.tolist())]


def to_column(vectors: Any) -> pyarrow.Array:
    return pyarrow.FixedSizeListArray.from_arrays(vectors.ravel(), DIMENSIONS)


def write_documents(rows: str, rounds: str) -> None:
    """One block of texts and vectors repeats. Each round has a file of scores, whose checksum is printed."""
    ids, size = numpy.arange(int(rows)), min(int(rows), BLOCK)
    vectors = to_column(dice.standard_normal((size, DIMENSIONS), dtype="float32"))
    block = pyarrow.table(
        {"id": ids[:size], "age": ids[:size], "score": dice.random(size), "text": make_texts(size), "v": vectors}
    )
    with pyarrow.ipc.new_file("documents.arrow", block.schema) as file:
        for first in range(0, len(ids), size):
            own = ids[first : first + size]
            file.write_table(block.slice(0, len(own)).set_column(0, "id", [own]))
    for number in range(int(rounds)):
        scores = dice.random(len(ids))
        pyarrow.parquet.write_table(
            pyarrow.table({"id": ids, "score": scores}), f"scores-{number}.parquet", use_dictionary=False
        )
        report(str(number), "", float(ids @ scores))


def write_records(rows: str, prefix: str) -> None:
    """Narrow nodes, as many edges, and the changes to them. It prints the checksum after each change."""
    ids = numpy.arange(int(rows))
    scores, ends = dice.integers(0, 10**6, len(ids)), dice.integers(0, len(ids), (2, len(ids)))
    names, merged = pyarrow.array(ids * 7919).cast("string"), ids + len(ids) // 2
    for name, columns in {
        "nodes": {"id": ids, "age": ids % 90, "score": scores.astype(float), "name": names},
        "edges": {"src": ends[0], "dst": ends[1]},
        "set": {"id": ids, "score": scores + 1.0},
        "delete": {"id": ids[::10]},
    }.items():
        pyarrow.parquet.write_table(pyarrow.table(columns), f"{prefix}{name}.parquet", use_dictionary=False)
    pyarrow.csv.write_csv(pyarrow.table({"id": merged, "score": scores}), f"{prefix}merge.csv")
    products = ids * scores.astype(float)
    report("set", "", float(products.sum() + ids.sum()))
    report("delete", "", float(products.sum() - products[::10].sum()))
    report("merge", "", float(products[: len(ids) // 2].sum() + merged @ scores.astype(float)))
    report("edges after delete", "", int((ends % 10 != 0).all(axis=0).sum()))


def measure_reads(path: str, rows: str, samples: str) -> None:
    """The branches `fresh` and `main` take turns. They differ only in their scores, on which no answer depends."""
    keys = dice.integers(0, int(rows), 500).tolist()

    def look_up(graph: sluice.Graph, branch: str) -> Any:
        text = "MATCH (n:N {id: $id}) RETURN n.text, n.score >= 0"
        return [tuple(row) for key in keys for row in graph.query(text, {"id": key}, branch=branch)]

    def count(condition: str) -> Any:
        text = f"MATCH (n:N) WHERE {condition} RETURN count(*)"
        return lambda graph, branch: [row[0] for row in graph.query(text, branch=branch)]

    def open_and_get(_graph: sluice.Graph, branch: str) -> Any:
        with sluice.Graph.open(path, write=False) as graph:
            return {**(graph.get("N", keys[0], branch=branch) or {}), "score": None}

    reads = {
        "scan of the score": count("n.score * 2 >= 0"),
        "scan of the text": count("n.text ENDS WITH 'word7'"),
        "500 lookups": look_up,
        "open and get": open_and_get,
    }
    with sluice.Graph.open(path) as fresh, sluice.Graph.open(path) as updated:
        for name, read in reads.items():
            answer = read(fresh, "fresh")
            read(updated, "main")  # both are warm
            times: dict[str, list[float]] = {"fresh": [], "main": []}
            for graph, branch in [(fresh, "fresh"), (updated, "main")] * int(samples):
                began = time.process_time()
                found = read(graph, branch)
                times[branch].append(time.process_time() - began)
                assert found == answer, name
            for branch, taken in times.items():
                report(f"{branch}/{name}", "ms", 1e3 * statistics.median(taken))


def count_cpu(harness: int) -> float:
    """Seconds of this process, and of the harness's other descendants, which are the host's."""
    ticks = 0
    for pid in set(descendants(harness)) - {harness, os.getpid()}:
        try:
            with open(f"/proc/{pid}/stat") as file:
                ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:15]))
        except (FileNotFoundError, ProcessLookupError):  # its time has moved to its parent
            return count_cpu(harness)
    return ticks / os.sysconf("SC_CLK_TCK") + time.process_time() + sum(os.times()[2:4])


def measure_embedding(address: str, name: str, rows: str, harness: str) -> None:
    """Each way has a branch. The stand-in model looks its vectors up."""
    vectors, key = dice.standard_normal((int(rows), DIMENSIONS), dtype="float32"), "_id" if name[0] == ":" else "id"
    with sluice.connect(address, token=TOKEN) if "://" in address else sluice.Graph.open(address) as graph:
        graph.load({name: pyarrow.table({"id": range(len(vectors)), "text": make_texts(len(vectors))})})
        keys = graph.to_arrow(name, columns=list({"id", key})).sort_by("id")[key]
        needs_admin = "://" in address and "v" not in graph.schema()["nodes"]["N"]["properties"]  # to add the column
        for way in ("upserts", "embed") if needs_admin else ("upserts", "embed", "single_commit"):
            graph.create_branch(way)
            began = count_cpu(int(harness))
            if way == "upserts":
                for first in range(0, len(vectors), BATCH):
                    batch = {key: keys[first : first + BATCH], "v": to_column(vectors[first : first + BATCH])}
                    graph.load({name: pyarrow.table(batch)}, mode="upsert", branch=way)
            else:
                graph.embed(
                    name,
                    "v",
                    source="text",
                    model="m",
                    branch=way,
                    batch_size=BATCH,
                    single_commit=way != "embed",
                    using=lambda texts: vectors[[int(text.partition(" ")[0]) for text in texts]],
                )
            report(way, "us/row", 1e6 * (count_cpu(int(harness)) - began) / len(vectors))
            stored = graph.to_arrow(name, columns=["id", "v"], branch=way).sort_by("id")["v"]
            assert numpy.array_equal(pyarrow.compute.list_flatten(stored).to_numpy(), vectors.ravel()), way


if __name__ == "__main__":
    steps: dict[str, Any] = {
        "documents": write_documents,
        "records": write_records,
        "reads": measure_reads,
        "embed": measure_embedding,
    }
    steps[sys.argv[1]](*sys.argv[2:])
