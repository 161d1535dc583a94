"""Lookups by key through Neo4j's Python driver, on any Bolt server. Prints measures as JSON Lines.

bench_bolt.py fill URL TOKEN NODES       for a server that has not loaded the nodes
bench_bolt.py read URL TOKEN NODES COUNT
bench_bolt.py warm URL TOKEN NODES COUNT the same lookups, shared by two processes
"""

import concurrent.futures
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
            driver.execute_query("MATCH (p:Person {id: 0}) SET p.age = p.age + 1")  # no lookup reads this node
            for key in dice.choices(range(1, nodes), k=count):
                began = time.perf_counter()
                row = look_up(key)
                times.append(time.perf_counter() - began)
                if tuple(row) != (f"name{key}", key % 100):
                    sys.exit(f"the row of {key} is {row}")
            print(json.dumps({"measure": name, "unit": "us", "value": statistics.median(times) * 1e6}))


def main(action: str, url: str, token: str, *numbers: int) -> None:
    if action == "warm":
        with concurrent.futures.ProcessPoolExecutor(2) as pool:
            for half in [pool.submit(main, "read", url, token, numbers[0], numbers[1] // 2) for _ in range(2)]:
                half.result()
        return
    with neo4j.GraphDatabase.driver(url, auth=("G", token), telemetry_disabled=True) as driver:
        (fill if action == "fill" else read)(driver, *numbers)


if __name__ == "__main__":
    main(*sys.argv[1:4], *map(int, sys.argv[4:]))
