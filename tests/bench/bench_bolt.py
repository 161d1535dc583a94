"""Lookups by key through Neo4j's Python driver, on any Bolt server. Prints measures as JSON Lines.

bench_bolt.py fill URL TOKEN NODES       for a server that has not loaded the nodes
bench_bolt.py read URL TOKEN NODES COUNT
"""

import json
import random
import statistics
import sys
import time
from typing import Any

import neo4j

LOOKUP = "MATCH (p:Person {id: $id}) RETURN p.name, p.age"


def fill(driver: Any, nodes: int) -> None:
    driver.execute_query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
    for first in range(0, nodes, 10000):
        driver.execute_query(
            "UNWIND range($first, $last) AS i CREATE (:Person {id: i, name: 'name' + toString(i), age: i % 100})",
            first=first,
            last=min(first + 10000, nodes) - 1,
        )


def read(driver: Any, nodes: int, count: int) -> None:
    dice = random.Random(1)
    with driver.session(database="neo4j") as session:
        styles = {
            "session.run": lambda key: session.run(LOOKUP, id=key).single(),
            "execute_query": lambda key: driver.execute_query(LOOKUP, id=key, database_="neo4j").records[0],
        }
        for name, look_up in styles.items():
            times = []
            for key in dice.choices(range(nodes), k=count):
                began = time.perf_counter()
                row = look_up(key)
                times.append(time.perf_counter() - began)
                if tuple(row) != (f"name{key}", key % 100):
                    sys.exit(f"the row of {key} is {row}")
            print(json.dumps({"measure": name, "unit": "us", "value": statistics.median(times) * 1e6}))


if __name__ == "__main__":
    with neo4j.GraphDatabase.driver(sys.argv[2], auth=("neo4j", sys.argv[3]), telemetry_disabled=True) as opened:
        (fill if sys.argv[1] == "fill" else read)(opened, *map(int, sys.argv[4:]))
