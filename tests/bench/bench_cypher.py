"""openCypher from Python, for the part "cypher" of scripts/bench.

bench_cypher.py create DATABASE NODES.csv EDGES.csv   makes Ladybug's database
bench_cypher.py read ENGINE DATABASE NODES            measures reads, and prints their answers for comparison
bench_cypher.py write HOW GRAPH WRITERS SECONDS ROWS  measures upserts into Sluice by "query" or by "mutate"
"""

from __future__ import annotations

import functools
import importlib
import multiprocessing
import statistics
import sys
import time
from typing import Any, Callable

from peers.python_peer import show, some_ids

LOOKUPS = {  # bench_statements.c has the same
    "by key": "MATCH (a:Person {id: $k}) RETURN a.name, a.age",
    "1 hop": "MATCH (a:Person {id: $k})-[:KNOWS]->(b) RETURN b.name",
    "2 hops": "MATCH (a:Person {id: $k})-[:KNOWS]->()-[:KNOWS]->(c) RETURN c.name",
}
TWO = 'FROM KNOWS k JOIN KNOWS l ON l."from" = k."to"'
SCANS = {  # the graph has no loops, so the rule that a pattern uses an edge once changes no answer
    "filtered count": (
        "MATCH (a:Person) WHERE a.age > 50 RETURN count(*)",
        "SELECT count(*) FROM Person WHERE age > 50",
    ),
    "grouped edges": (
        "MATCH (a:Person)-[:KNOWS]->(b) WHERE a.age > 50 RETURN b.age, count(*)",
        'SELECT b.age, count(*) FROM Person a JOIN KNOWS k ON a.id = k."from" '
        'JOIN Person b ON b.id = k."to" WHERE a.age > 50 GROUP BY 1',
    ),
    "two-hop count": ("MATCH (:Person)-[:KNOWS]->()-[:KNOWS]->() RETURN count(*)", f"SELECT count(*) {TWO}"),
    "triangles": (
        "MATCH (a:Person)-[:KNOWS]->()-[:KNOWS]->()-[:KNOWS]->(a) RETURN count(*)",
        f'SELECT count(*) {TWO} JOIN KNOWS m ON m."from" = l."to" AND m."to" = k."from"',
    ),
}


def timed(work: Callable[[], Any]) -> tuple[float, Any]:
    began = time.perf_counter()
    answer = work()
    return time.perf_counter() - began, answer


def create(database: str, nodes: str, edges: str) -> None:
    ladybug = importlib.import_module("ladybug")
    ladybug.Connection(ladybug.Database(database)).execute(f"""
        CREATE NODE TABLE Person(id INT64 PRIMARY KEY, name STRING, age INT64);
        CREATE REL TABLE KNOWS(FROM Person TO Person, since INT64);
        COPY Person FROM '{nodes}' (HEADER=true); COPY KNOWS FROM '{edges}' (HEADER=true); CHECKPOINT""")


def runner(engine: str, database: str) -> Callable[..., list[Any]]:
    module = importlib.import_module("ladybug" if engine == "ladybug" else "sluice")
    if engine == "ladybug":
        connection = module.Connection(module.Database(database, read_only=True))
        return lambda *statement: list(connection.execute(*statement).get_all())
    graph = module.Graph.open(database, write=False)
    if engine == "sql":
        return lambda text: [list(row.values()) for row in graph.sql(text).to_pylist()]
    return lambda *statement: list(graph.query(*statement).all())


def read(engine: str, database: str, nodes: str) -> None:
    run, count = runner(engine, database), min(int(nodes) // 10, 1000)
    keys = [7 * number + 3 for number in some_ids(4 * count, int(nodes))]

    def look_up(text: str, literal: bool, turn: int) -> int:  # each turn has other keys, so that no literal is cached
        return sum(
            len(run(text.replace("$k", str(key))) if literal else run(text, {"k": key}))
            for key in keys[turn * count : (turn + 1) * count]
        )

    for name, text in LOOKUPS.items() if engine != "sql" else ():
        for style in ("parameters", "literals"):
            turns = [timed(functools.partial(look_up, text, style == "literals", turn)) for turn in range(4)][1:]
            show(f"{name}, {style}", "µs", statistics.median(took for took, _ in turns) * 1e6 / count)
            show(f"answer of {name}, {style}", "", sum(rows for _, rows in turns))
    for name, texts in SCANS.items():
        took, rows = [timed(functools.partial(run, texts[engine == "sql"])) for _ in range(2)][1]
        show(name, "ms", took * 1e3)
        show("answer of " + name, "", sum(row[-1] for row in rows))


def upsert(graph: Any, how: str, ids: range) -> None:
    if how == "mutate":
        graph.mutate([{"op": "upsert", "node": "Person", "key": key, "set": {"name": "new", "age": 1}} for key in ids])
    elif len(ids) == 1:
        graph.query(
            "MERGE (p:Person {id: $id}) SET p.name = $name, p.age = $age", {"id": ids[0], "name": "new", "age": 1}
        )
    else:
        graph.query(
            "UNWIND $rows AS row MERGE (p:Person {id: row.id}) SET p.name = row.name, p.age = row.age",
            {"rows": [{"id": key, "name": "new", "age": 1} for key in ids]},
        )


def commit_for(how: str, path: str, seconds: float, writer: int) -> float:
    with importlib.import_module("sluice").Graph.open(path) as graph:
        began, first, count = time.perf_counter(), (writer + 1) << 32, 0
        while time.perf_counter() - began < seconds:
            upsert(graph, how, range(first + count, first + count + 1))
            count += 1
        return count / (time.perf_counter() - began)


def write(how: str, path: str, writers: str, seconds: str, rows: str) -> None:
    if int(rows) > 1:
        with importlib.import_module("sluice").Graph.open(path) as graph:
            show("batch", "s", timed(lambda: upsert(graph, how, range(int(rows))))[0])
        return
    with multiprocessing.Pool(int(writers)) as pool:
        rates = pool.map(functools.partial(commit_for, how, path, float(seconds)), range(int(writers)), chunksize=1)
    show("commits", "/s", sum(rates))


if __name__ == "__main__":
    commands: dict[str, Callable[..., None]] = {"create": create, "read": read, "write": write}
    commands[sys.argv[1]](*sys.argv[2:])
