"""The graph of social_graph.py from Python, for the part "social" of scripts/bench.

  bench_social.py ENGINE DATABASE FOLDER    a peer loads the files
  bench_social.py ENGINE DATABASE           measures the queries, and prints their answers for comparison
"""

import importlib
import os
import sys
import time
import uuid

from bench_queries import measure
from social_graph import EDGES, NODES

# name: (SQL, Cypher); each gives one number.
QUERIES = {
    "friends' posts": (
        """SELECT sum(p.length) FROM Person a JOIN knows k ON k."from" = a.id JOIN postBy b ON b."to" = k."to"
           JOIN Post p ON p.id = b."from" WHERE a.browser = 'Opera'""",
        "MATCH (a:Person)-[:knows]->(:Person)<-[:postBy]-(p:Post) WHERE a.browser = 'Opera' RETURN sum(p.length)",
    ),
    "most liked tag": (
        """SELECT count(*) n FROM likesPost l JOIN postTag t ON t."from" = l."to" GROUP BY t."to"
           ORDER BY n DESC LIMIT 1""",
        """MATCH (:Person)-[:likesPost]->(:Post)-[:postTag]->(t:Tag) WITH t.id AS tag, count(*) AS n
           RETURN n ORDER BY n DESC LIMIT 1""",
    ),
    "text search": (
        "SELECT count(*) FROM Comment WHERE contains(content, 'görkel')",
        "MATCH (c:Comment) WHERE c.content CONTAINS 'görkel' RETURN count(*)",
    ),
}


def load_ladybug(engine, database, folder):
    db = engine.Connection(engine.Database(database))

    def create(kind, name, first, properties):
        columns = "".join(f", `{column}` {type_name}" for column, type_name in properties.items())
        db.execute(f"CREATE {kind} TABLE `{name}`({first}{columns})")
        db.execute(f"""COPY `{name}` FROM '{folder}/{name}.csv' (HEADER=true, QUOTE='"', AUTO_DETECT=false)""")

    for name, (_, properties) in NODES.items():
        create("NODE", name, "id INT64 PRIMARY KEY", properties)
    for name, (source, target, _, properties) in EDGES.items():
        create("REL", name, f"FROM `{source}` TO `{target}`", properties)
    db.execute("CHECKPOINT")


def new_uuid7():
    bits = int(time.time() * 1000) << 80 | 7 << 76 | 2 << 62 | int.from_bytes(os.urandom(7), "big")
    return str(uuid.UUID(int=bits))


def load_graphforge(engine, database, folder):
    """It has no keys and reads no CSV: pyarrow parses the files and maps endpoints to the ids that it assigned."""
    import pyarrow.compute
    import pyarrow.csv

    def read(name, properties):
        texts = {column: pyarrow.string() for column, kind in properties.items() if kind != "int64"}
        options = pyarrow.csv.ConvertOptions(column_types=texts)
        return pyarrow.csv.read_csv(f"{folder}/{name}.csv", convert_options=options).combine_chunks()

    os.mkdir(database)
    db, ids = engine.GraphForge(database), {}
    for name, (_, properties) in NODES.items():
        table = read(name, properties)
        ids[name] = table["id"], db.add_nodes(name, table, operation_uuid=new_uuid7())["entity_uuid"]
    for name, (source, target, _, properties) in EDGES.items():
        table = read(name, properties)
        for i, (column, (keys, assigned)) in enumerate((("src", ids[source]), ("dst", ids[target]))):
            table = table.set_column(i, column + "_id", assigned.take(pyarrow.compute.index_in(table[column], keys)))
        db.add_edges(name, table, operation_uuid=new_uuid7())
    db.index_adjacency()
    db.close()


def ask(engine, database):
    if engine.__name__ == "sluice":
        graph = engine.Graph.open(database, write=False)
    elif engine.__name__ == "ladybug":
        graph = engine.Connection(engine.Database(database, read_only=True))
    else:
        graph = engine.GraphForge(database)

    def answer(sql, cypher):
        if engine.__name__ == "ladybug":
            return graph.execute(cypher).get_next()[0]
        return (graph.sql(sql) if engine.__name__ == "sluice" else graph.execute(cypher))[0][0].as_py()

    for name, texts in QUERIES.items():
        measure(name, lambda *both: int(answer(*both) or 0), *texts)


if __name__ == "__main__":
    module = importlib.import_module(sys.argv[1])
    if len(sys.argv) == 3:
        ask(module, sys.argv[2])
    else:
        {"ladybug": load_ladybug, "graphforge": load_graphforge}[sys.argv[1]](module, *sys.argv[2:])
