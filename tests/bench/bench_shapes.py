#!/usr/bin/env python3
"""The files of the part "shapes", and the peers' loads of them, timed from opening the database to its checkpoint.

    bench_shapes.py make NODES.csv EDGES.csv FILES DOCUMENTS
    bench_shapes.py duckdb|ladybug|pylance files|uuids|documents

Both work in the directory `shapes`.
"""

import importlib
import json
import os
import sys
import time
from typing import Any

ROWS_OF_FILE, WORDS, DIMENSIONS = 100, 150, 768
NODE = "name {text}, age INTEGER, score DOUBLE, created TIMESTAMP"
STATEMENTS = {
    "duckdb": {
        "files": ["CREATE TABLE n AS SELECT * FROM read_parquet('parquet/*.parquet')"],
        "uuids": [
            f"CREATE TABLE n(id VARCHAR PRIMARY KEY, {NODE.format(text='VARCHAR')})",
            "CREATE TABLE e(src VARCHAR, dst VARCHAR, weight DOUBLE, since BIGINT)",
            "COPY n FROM 'nodes.csv' (HEADER)",
            "COPY e FROM 'edges.csv' (HEADER)",
        ],
        "documents": [
            f"CREATE TABLE d(id BIGINT PRIMARY KEY, text VARCHAR, v FLOAT[{DIMENSIONS}])",
            "COPY d FROM 'documents.parquet'",
        ],
    },
    "ladybug": {
        "uuids": [
            f"CREATE NODE TABLE N(id STRING PRIMARY KEY, {NODE.format(text='STRING').replace('INTEGER', 'INT32')})",
            "CREATE REL TABLE E(FROM N TO N, weight DOUBLE, since INT64)",
            "COPY N FROM 'nodes.csv' (header=true)",
            "COPY E FROM 'edges.csv' (header=true)",
        ],
        "documents": [
            f"CREATE NODE TABLE D(id INT64 PRIMARY KEY, text STRING, v FLOAT[{DIMENSIONS}])",
            "COPY D FROM 'documents.parquet'",
        ],
    },
}


def make(nodes_path: str, edges_path: str, files: int, documents: int) -> None:
    import uuid

    import numpy
    import pyarrow
    import pyarrow.compute
    import pyarrow.csv
    import pyarrow.parquet

    dice = numpy.random.default_rng(42)
    nodes, edges = pyarrow.csv.read_csv(nodes_path), pyarrow.csv.read_csv(edges_path)
    os.mkdir("csv")
    os.mkdir("parquet")
    with open(nodes_path) as lines, open("one.csv", "w") as one:
        header = next(lines)
        one.write(header)
        for number in range(files):
            rows = "".join(next(lines) for _ in range(ROWS_OF_FILE))
            one.write(rows)
            with open(f"csv/{number:05}.csv", "w") as file:
                file.write(header + rows)
            pyarrow.parquet.write_table(
                nodes.slice(number * ROWS_OF_FILE, ROWS_OF_FILE), f"parquet/{number:05}.parquet"
            )

    keys = pyarrow.array([str(uuid.UUID(bytes=dice.bytes(16), version=4)) for _ in range(len(nodes))])
    for name, table, count in ("nodes.csv", nodes, 1), ("edges.csv", edges, 2):
        for at in range(count):
            table = table.set_column(
                at, table.column_names[at], keys.take(pyarrow.compute.index_in(table[at], nodes["id"].combine_chunks()))
            )
        pyarrow.csv.write_csv(table, name, pyarrow.csv.WriteOptions(quoting_style="none"))

    words = pyarrow.array([f"w{number}" for number in range(50000)]).take(dice.integers(0, 50000, documents * WORDS))
    texts = pyarrow.compute.binary_join(pyarrow.ListArray.from_arrays(numpy.arange(documents + 1) * WORDS, words), " ")
    vectors = pyarrow.FixedSizeListArray.from_arrays(dice.random(documents * DIMENSIONS, numpy.float32), DIMENSIONS)
    pyarrow.parquet.write_table(
        pyarrow.table({"id": numpy.arange(documents), "text": texts, "v": vectors}), "documents.parquet"
    )


def load(peer: str, work: str) -> None:
    engine: Any = importlib.import_module("lance" if peer == "pylance" else peer)
    reader: Any = importlib.import_module("pyarrow.parquet") if peer == "pylance" else None
    started, cpu = time.perf_counter(), time.process_time()
    if peer == "pylance":
        engine.write_dataset(reader.read_table("documents.parquet"), "database")
    else:
        connection = engine.connect("database") if peer == "duckdb" else engine.Connection(engine.Database("database"))
        for statement in (*STATEMENTS[peer][work], "CHECKPOINT"):
            connection.execute(statement)
    for measure, value in ("wall", time.perf_counter() - started), ("cpu", time.process_time() - cpu):
        print(json.dumps({"measure": measure, "unit": "s", "value": value}))


if __name__ == "__main__":
    os.chdir("shapes")
    if sys.argv[1] == "make":
        make(sys.argv[2], sys.argv[3], int(sys.argv[4]), int(sys.argv[5]))
    else:
        load(sys.argv[1], sys.argv[2])
