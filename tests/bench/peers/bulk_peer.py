"""bulk_peer.py PEER STEP DIRECTORY INPUT: one step of the part "updates", whose inputs bench_bulk.py writes.

A change is timed from opening the database until it is durable and closed. Then the checksum sum(id * score) is read.
"""

import importlib
import json
import os
import sys
import time
from pathlib import Path
from typing import Any

import pyarrow.compute
import pyarrow.csv
import pyarrow.dataset  # which some peers would import while they are timed
import pyarrow.parquet

SQL = {
    "documents": """CREATE TABLE N(id BIGINT PRIMARY KEY, age BIGINT, score DOUBLE, text VARCHAR);
        INSERT INTO N FROM documents""",
    "records": """CREATE TABLE N(id BIGINT PRIMARY KEY, age BIGINT, score DOUBLE, name VARCHAR);
        INSERT INTO N FROM '@nodes.parquet'; CREATE TABLE E AS FROM '@edges.parquet'""",
    "upsert": "UPDATE N SET score = s.score FROM '@' s WHERE N.id = s.id",
    "set": "UPDATE N SET score = score + 1",
    "delete": """BEGIN; DELETE FROM E WHERE src IN (SELECT id FROM N WHERE id % 10 = 0)
        OR dst IN (SELECT id FROM N WHERE id % 10 = 0);
        DELETE FROM N WHERE id % 10 = 0; COMMIT""",
    "merge": """MERGE INTO N USING '@merge.csv' s ON N.id = s.id WHEN MATCHED THEN UPDATE SET score = s.score
        WHEN NOT MATCHED THEN INSERT (id, score) VALUES (s.id, s.score)""",
    "checksum": "SELECT sum(id * score) FROM N",
    "edges": "SELECT count(*) FROM E",
}
CYPHER = {
    "documents": """CREATE NODE TABLE N(id INT64 PRIMARY KEY, age INT64, score DOUBLE, text STRING);
        COPY N FROM $documents""",
    "records": """CREATE NODE TABLE N(id INT64 PRIMARY KEY, age INT64, score DOUBLE, name STRING);
        CREATE REL TABLE E(FROM N TO N); COPY N FROM '@nodes.parquet'; COPY E FROM '@edges.parquet'""",
    "upsert": "LOAD FROM '@' MATCH (n:N {id: id}) SET n.score = score",
    "set": "MATCH (n:N) SET n.score = n.score + 1",
    "delete": "MATCH (n:N) WHERE n.id % 10 = 0 DETACH DELETE n",
    "merge": """LOAD WITH HEADERS (id INT64, score DOUBLE) FROM '@merge.csv' (HEADER=true)
        MERGE (n:N {id: id}) SET n.score = score""",
    "checksum": "MATCH (n:N) RETURN sum(n.id * n.score)",
    "edges": "MATCH ()-[e:E]->() RETURN count(*)",
}


def map_table(path: str) -> pyarrow.Table:
    return pyarrow.ipc.open_file(pyarrow.memory_map(path)).read_all()


def map_texts(path: str) -> pyarrow.Table:
    """The documents without their vectors, which DuckDB and Ladybug would take minutes to load."""
    return map_table(path).drop_columns("v")


def run_duckdb(duckdb: Any, step: str, directory: str, given: str) -> Any:
    with duckdb.connect(directory + "/db", config={"autoinstall_known_extensions": False}) as connection:
        if step == "documents":
            connection.register("documents", map_texts(given))
        row = connection.execute(SQL[step].replace("@", given)).fetchone()
        return row and row[0]


def run_ladybug(ladybug: Any, step: str, directory: str, given: str) -> Any:
    with ladybug.Database(directory + "/db") as database, ladybug.Connection(database) as connection:
        for text in CYPHER[step].replace("@", given).split(";"):
            parameters = {"documents": map_texts(given)} if "$" in text else {}
            rows = connection.execute(text, parameters).get_all()
        return rows and rows[0][0]


def sync_tree(directory: str) -> None:
    for path in Path(directory).rglob("*"):
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


def run_lance(lance: Any, step: str, directory: str, given: str) -> Any:
    """Replacing a column takes several commits, and so does a delete from two tables. Lance itself syncs no file."""
    nodes, edges, read = directory + "/N", directory + "/E", pyarrow.parquet.read_table
    if step == "checksum":
        return pyarrow.compute.sum(lance.dataset(nodes).to_table(columns={"p": "id * score"})["p"]).as_py()
    if step == "edges":
        return lance.dataset(edges).count_rows()
    if step == "documents":
        lance.write_dataset(map_table(given), nodes)
    elif step == "records":
        lance.write_dataset(read(given + "nodes.parquet"), nodes)
        lance.write_dataset(read(given + "edges.parquet"), edges)
    elif step == "upsert":
        dataset = lance.dataset(nodes)
        dataset.drop_columns(["score"])
        dataset.merge(read(given), "id")
    elif step == "set":
        dataset = lance.dataset(nodes)
        dataset.add_columns({"next": "score + 1"})
        dataset.drop_columns(["score"])
        dataset.alter_columns({"path": "next", "name": "score"})
    elif step == "delete":
        lance.dataset(edges).delete("src % 10 = 0 OR dst % 10 = 0")
        lance.dataset(nodes).delete("id % 10 = 0")
    else:
        rows = pyarrow.csv.read_csv(
            given + "merge.csv", convert_options=pyarrow.csv.ConvertOptions(column_types={"score": "double"})
        )
        lance.dataset(nodes).merge_insert("id").when_matched_update_all().when_not_matched_insert_all().execute(rows)
    sync_tree(directory)
    return None


def main(peer: str, step: str, directory: str, given: str) -> None:
    run = {"duckdb": run_duckdb, "ladybug": run_ladybug, "pylance": run_lance}[peer]
    module = importlib.import_module(peer.removeprefix("py"))
    os.makedirs(directory, exist_ok=True)
    wall, cpu = time.monotonic(), time.process_time()
    run(module, step, directory, given)
    found = {"wall": time.monotonic() - wall, "cpu": time.process_time() - cpu}
    for question in ("checksum", "edges") if step == "delete" else ("checksum",):
        found[question] = run(module, question, directory, "")
    for measure, value in found.items():
        print(json.dumps({"measure": measure, "unit": "", "value": value}))


if __name__ == "__main__":
    main(*sys.argv[1:])
