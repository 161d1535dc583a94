"""Loads whose input has another shape than one file of short rows: thousands of small files, UUIDs for keys, and
documents with vectors in one Parquet row group. Sluice is timed as a command, and the peers from opening their
database."""

import functools
import json
import os
from typing import Any

from harness.bench import ROOT, SCHEMA

SCRIPT = os.path.join(ROOT, "tests/bench/bench_shapes.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
UUIDS: dict[str, Any] = json.loads(json.dumps(SCHEMA))
UUIDS["nodes"]["N"]["properties"]["id"] = "string"
DOCUMENTS = {"nodes": {"D": {"key": "id", "properties": {"id": "int64", "text": "string", "v": "vector<768>"}}}}
# work: the schema, Sluice's subjects with their arguments, the peers
WORKS: dict[str, tuple[Any, dict[str, list[str]], tuple[str, ...]]] = {
    "files": (
        SCHEMA,
        {
            "sluice, one CSV file": ["N=shapes/one.csv"],
            "sluice, CSV": ["N=shapes/csv"],
            "sluice, Parquet": ["N=shapes/parquet"],
        },
        ("duckdb",),
    ),
    "uuids": (UUIDS, {"sluice": ["N=shapes/nodes.csv", "E=shapes/edges.csv"]}, ("duckdb", "ladybug")),
    "documents": (
        DOCUMENTS,
        {
            "sluice": ["D=shapes/documents.parquet"],
            "sluice, 1 worker": ["D=shapes/documents.parquet", "--workers", "1"],
        },
        ("duckdb", "ladybug", "pylance"),
    ),
}


def counts_of(sizes: Any) -> tuple[int, int]:
    """Small files, and documents."""
    nodes = sizes.graphs[0][1]
    return nodes * 3 // 1000, nodes // 25


def cases_of(sizes: Any) -> dict[str, str]:
    files, documents = counts_of(sizes)
    return {
        "files": f"{files:,} files of 100 rows",
        "uuids": f"{sizes.graphs[0][0]} with UUID keys",
        "documents": f"{documents:,} documents with vectors",
    }


def run(bench: Any) -> None:
    cases = cases_of(bench.sizes)

    def by_sluice(work: str, subject: str, number: int) -> None:
        bench.new_graph("shapes/database", "shapes/schema.json")
        bench.keep(
            "shapes",
            cases[work],
            subject,
            number,
            bench.run(bench.program, "load", "shapes/database", *WORKS[work][1][subject]),
        )

    def by_peer(work: str, peer: str, number: int) -> None:
        bench.remove("shapes/database")
        bench.results.add_printed("shapes", cases[work], peer, number, bench.run(bench.python, SCRIPT, peer, work))

    bench.remove("shapes")
    os.mkdir(bench.path("shapes"))
    bench.run(PYTHON, SCRIPT, "make", *bench.files(*bench.sizes.graphs[0]), *counts_of(bench.sizes))
    os.sync()
    for work, (schema, ours, peers) in WORKS.items():
        with open(bench.path("shapes/schema.json"), "w") as file:
            json.dump(schema, file)
        subjects = {subject: functools.partial(by_sluice, work, subject) for subject in ours}
        subjects.update({peer: functools.partial(by_peer, work, peer) for peer in peers if peer in bench.peers})
        bench.in_turns("shapes", cases[work], subjects, slow=("duckdb", "ladybug") if work == "uuids" else ())
    bench.remove("shapes")
