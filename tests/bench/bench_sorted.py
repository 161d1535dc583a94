#!/usr/bin/env python3
"""An index on random integers, through Python: building it, and finding one row by its value or by its key.

    bench_sorted.py sluice|lancedb|sqlite FOLDER ROWS
"""

import json
import os
import random
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

import pyarrow

Finder = Callable[[int], list[int]]
Subject = tuple[Callable[[], Any], dict[str, Finder]]


def of_sluice(folder: str, table: pyarrow.Table) -> Subject:
    import sluice

    index = {"by_v": {"kind": "sorted", "on": "v"}}
    rows = {"key": "id", "properties": {"id": "int64", "v": "int64"}, "indexes": index}
    graph = sluice.Graph.create(os.path.join(folder, "graph"), {"nodes": {"T": rows}})
    graph.load({"T": table}, no_index=True)

    def finder(column: str) -> Finder:
        return lambda value: graph.to_arrow("T", where=f"{column} = {value}", columns=["id"])["id"].to_pylist()

    return lambda: graph.index(workers=0), {"v": finder("v"), "id": finder("id")}


def of_lancedb(folder: str, table: pyarrow.Table) -> Subject:
    import lancedb

    rows = lancedb.connect(folder).create_table("t", table)
    return lambda: rows.create_scalar_index("v"), {
        "v": lambda value: rows.search().where(f"v = {value}").select(["id"]).to_arrow()["id"].to_pylist()
    }


def of_sqlite(folder: str, table: pyarrow.Table) -> Subject:
    import sqlite3

    database = sqlite3.connect(os.path.join(folder, "db"))
    with database:
        database.execute("CREATE TABLE t (id INTEGER PRIMARY KEY, v INTEGER)")
        database.executemany("INSERT INTO t VALUES (?, ?)", zip(table["id"].to_pylist(), table["v"].to_pylist()))
    return lambda: database.execute("CREATE INDEX by_v ON t (v)"), {
        "v": lambda value: [row[0] for row in database.execute("SELECT id FROM t WHERE v = ?", (value,))]
    }


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def main(subject: str, folder: str, rows: int) -> None:
    dice = random.Random(1)
    columns = {"id": list(range(rows)), "v": dice.sample(range(1 << 40), rows)}
    os.mkdir(folder)
    make = {"sluice": of_sluice, "lancedb": of_lancedb, "sqlite": of_sqlite}[subject]
    build, finders = make(folder, pyarrow.table(columns))
    began, cpu = time.perf_counter(), time.process_time()
    build()
    report("build", "s", time.perf_counter() - began)
    report("build, cpu", "s", time.process_time() - cpu)
    keys = dice.choices(range(rows), k=min(rows // 20, 500))
    times: dict[str, list[float]] = {column: [] for column in finders}
    for key in keys * 2:  # the first round warms up
        for column, find in finders.items():
            began = time.perf_counter()
            found = find(columns[column][key])
            times[column].append(time.perf_counter() - began)
            if found != [key]:
                sys.exit(f"{subject} found {found} instead of the row {key}")
    for column, seconds in times.items():
        report("by key" if column == "id" else "equality", "ms", 1e3 * statistics.median(seconds[len(keys) :]))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
