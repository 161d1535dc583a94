"""openCypher from Python, for the part "cypher" of scripts/bench.

bench_cypher.py read ENGINE DATABASE NODES            measures reads, and prints checksums of their answers
bench_cypher.py write HOW GRAPH WRITERS SECONDS ROWS  measures upserts by "sluice, query" or by "sluice, mutate"
"""

import contextlib
import functools
import importlib
import itertools
import multiprocessing
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from bench_reads import Engine, checksum, measure, timed
from peers.python_peer import show, some_ids

# One row of each type, as in bench_statements.c. They are updates because Ladybug 0.22 miscounts these patterns once it
# is reopened after inserts of edges.
COMMITS = (
    "MATCH (a:Person {id: 0}) SET a.age = 1 - a.age",
    "MATCH (:Person {id: 0})-[k:KNOWS]->() SET k.since = k.since + 1",
)
TURNS = 4  # of each lookup; the first warms up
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


def look_up(engine: Engine, nodes: int) -> None:
    """Each turn follows a commit. No key is used twice, so that neither a literal nor the first node is cached."""
    most = min(nodes // (6 * TURNS), 1000)
    keys = (7 * number + 3 for number in some_ids(6 * TURNS * most, nodes))
    for style, (name, text) in itertools.product(("parameters", "literals"), LOOKUPS.items()):
        times, answer, count = [], 0, most if style == "parameters" else most // 8
        for _ in range(TURNS):
            took = 0.0
            engine.commit(COMMITS)
            for key in itertools.islice(keys, count):
                statement = (text, {"k": key}) if style == "parameters" else (text.replace("$k", str(key)),)
                began = time.perf_counter()
                rows = engine.run(*statement)
                took += time.perf_counter() - began
                answer += checksum(rows)
            times.append(took)
        show(f"{name}, {style}", "µs", statistics.median(times[1:]) * 1e6 / count)
        show(f"answer of {name}, {style}", "", answer)
    for name, text in LOOKUPS.items():  # each of these follows a commit
        values = [{"k": key} for key in itertools.islice(keys, most // 20 + 1)]
        measure(engine, name + ", single", text, COMMITS, values, states=True)


def read(subject: str, database: str, nodes: str) -> None:
    is_sql = subject == "sluice, SQL"
    if not is_sql:
        with contextlib.closing(Engine(subject, database)) as engine:
            look_up(engine, int(nodes))
    for name, texts in SCANS.items():
        with contextlib.closing(Engine(subject, database)) as engine:
            measure(engine, name, texts[is_sql], COMMITS, states=True)


def upsert(graph: Any, how: str, ids: range) -> None:
    if how == "sluice, mutate":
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


def commit_for(how: str, path: str, start: float, seconds: float, writer: int) -> tuple[int, float]:
    """The number of commits, and the time at which the last one ended."""
    with importlib.import_module("sluice").Graph.open(path) as graph:
        first, count = (writer + 1) << 32, 0
        time.sleep(max(start - time.monotonic(), 0))
        while count == 0 or time.monotonic() < start + seconds:
            upsert(graph, how, range(first + count, first + count + 1))
            count += 1
        return count, time.monotonic()


def write(how: str, path: str, writers: str, seconds: str, rows: str) -> None:
    sluice, written = importlib.import_module("sluice"), int(rows)
    if written > 1:
        with sluice.Graph.open(path) as graph:
            show("batch", "s", timed(lambda: upsert(graph, how, range(written)))[0])
    else:
        with multiprocessing.get_context("fork").Pool(int(writers)) as pool:  # ready before the clock starts
            start = time.monotonic() + float(seconds) / 10  # for all writers
            commit = functools.partial(commit_for, how, path, start, float(seconds))
            counts, ends = zip(*pool.map(commit, range(int(writers)), chunksize=1))
        written = sum(counts)
        show("commits", "/s", written / (max(ends) - start))
    with sluice.Graph.open(path, write=False) as graph:
        found = graph.query("MATCH (p:Person) RETURN p.name, p.age, count(*)").all()
    if found != [("new", 1, written)]:
        sys.exit(f"{written} nodes were written, but the graph has {found}")


if __name__ == "__main__":
    commands: dict[str, Callable[..., None]] = {"read": read, "write": write}
    commands[sys.argv[1]](*sys.argv[2:])
