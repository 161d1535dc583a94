"""Queries from Python, for the part "queries" of scripts/bench.

  bench_queries.py ENGINE DATABASE KEY-PREFIX NODES                 measures, and prints its answers for comparison
  bench_queries.py ENGINE DATABASE KEY-PREFIX NODES.csv EDGES.csv   creates a peer's database

Sluice keeps no rows between queries, so DuckDB's scans are measured both ways: opening its file for each query, and
"cached". For the short queries it stays open, and its nodes have an index on their key.
"""

import importlib
import statistics
import sys
import time

from peers.python_peer import show, some_ids

QUERIES = {
    "aggregate": 'SELECT count(*) n, avg(weight) FROM E GROUP BY "from" ORDER BY n DESC LIMIT 10',
    "join": 'SELECT sum(a.age * b.age) FROM N a JOIN E ON a.id = "from" JOIN N b ON b.id = "to"',
}
PATHS = 20
CALLS = 200


def measure(name, work, *arguments, count=1):
    answer, times, cpu = work(*arguments), [], time.process_time()
    for _ in range(3):
        began = time.perf_counter()
        work(*arguments)
        times.append(time.perf_counter() - began)
    show(name, "ms", statistics.median(times) * 1e3 / count)
    show(name + ", CPU", "ms", (time.process_time() - cpu) / len(times) * 1e3 / count)
    show("answer of " + name, "", answer)


def measure_short(sql, keys):
    """`sql` returns an Arrow table."""
    measure("SELECT 1", lambda: sum(sql("SELECT 1", []).num_rows for _ in range(CALLS)), count=CALLS)
    measure("by key", lambda: sum(sql("SELECT * FROM N WHERE id = ?", [keys[i % len(keys)]]).num_rows
                                  for i in range(CALLS)), count=CALLS)


def create(engine, database, prefix, nodes, edges):
    if engine.__name__ == "duckdb":
        with engine.connect(database) as db:
            db.execute(f"""CREATE TABLE N AS FROM '{nodes}'; CREATE TABLE E AS FROM '{edges}' AS e("from", "to")""")
            db.execute("CREATE UNIQUE INDEX by_id ON N (id)")
        return
    key = "STRING" if prefix else "INT64"
    engine.Connection(engine.Database(database)).execute(f"""
        CREATE NODE TABLE N(id {key} PRIMARY KEY, name STRING, age INT64, score DOUBLE, created TIMESTAMP);
        CREATE REL TABLE E(FROM N TO N, weight DOUBLE, since INT64);
        COPY N FROM '{nodes}' (HEADER=true); COPY E FROM '{edges}' (HEADER=true); CHECKPOINT""")


def ask(engine, database, prefix, nodes):
    keys = [f"{prefix}{i}" if prefix else i for i in some_ids(PATHS * 2, int(nodes))]
    pairs = list(zip(keys[::2], keys[1::2]))
    if engine.__name__ == "sluice":
        graph = engine.Graph.open(database, write=False)
        for name, query in QUERIES.items():
            measure(name, lambda text: graph.sql(text)[0][0].as_py(), query)
        measure_short(graph.sql, keys)
        measure("path", lambda: sum(len(graph.shortest_path("N", a, "N", b, direction="both")[1:]) for a, b in pairs),
                count=PATHS)
    elif engine.__name__ == "duckdb":
        def run(text):
            with engine.connect(database, read_only=True) as db:
                return db.sql(text).fetchall()[0][0]

        for name, query in QUERIES.items():
            measure(name, run, query)
        with engine.connect(database, read_only=True) as kept:
            for name, query in QUERIES.items():
                measure(name + ", cached", run, query)
            measure_short(lambda text, parameters: kept.sql(text, params=parameters).to_arrow_table(), keys)
    else:
        db = engine.Connection(engine.Database(database, read_only=True))
        query = "MATCH (:N {id: $a})-[e:E* SHORTEST 1..30]-(:N {id: $b}) RETURN length(e)"
        measure("path", lambda: sum(row[0] for a, b in pairs for row in db.execute(query, {"a": a, "b": b})),
                count=PATHS)


if __name__ == "__main__":
    (ask if len(sys.argv) == 5 else create)(importlib.import_module(sys.argv[1]), *sys.argv[2:])
