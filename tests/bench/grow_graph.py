"""Makes the graphs of the part "growth": grow_graph.py GRAPH..., each named branches-COUNT or types-COUNT.

All have node types N0, N1, ... and edge types E0, E1, ..., each from its node type to N0, with an index on N0.name,
and a branch "side" that has a commit of its own.
"""

import os
import sys
from concurrent.futures import ProcessPoolExecutor

import sluice

ROWS = 200


def create(path: str, pairs: int) -> sluice.Graph:
    node = {"key": "id", "properties": {"id": "int64", "name": "string?"}}
    graph = sluice.Graph.create(path, {"nodes": {f"N{i}": node for i in range(pairs)},
                                       "edges": {f"E{i}": {"from": f"N{i}", "to": "N0"} for i in range(pairs)}})
    rows = {f"N{i}": [{"id": key, "name": f"name {key}"} for key in range(ROWS)] for i in range(pairs)}
    edges = {f"E{i}": [{"from": key, "to": (key + 1) % ROWS} for key in range(ROWS)] for i in range(pairs)}
    graph.load({**rows, **edges}, workers=0)
    graph.query("CREATE INDEX FOR (n:N0) ON (n.name)")
    graph.create_branch("side")
    insert(graph, -1, "side")
    return graph


def insert(graph: sluice.Graph, key: int, branch: str) -> None:
    graph.mutate([{"op": "insert", "node": "N0", "set": {"id": key}}], branch=branch)


def add_branches(graph: sluice.Graph, count: int) -> None:
    """Main gains a commit for each branch. Every tenth branch is written to and merged, and stays."""
    for number in range(count):
        name = f"b{number}"
        graph.create_branch(name)
        insert(graph, ROWS + 2 * number, "main")
        if number % 10 == 0:
            insert(graph, ROWS + 2 * number + 1, name)
            graph.merge(name)


def grow(path: str) -> None:
    dimension, digits = os.path.basename(path).split("-")
    count = int(digits)
    with create(path, count // 2 if dimension == "types" else 1) as graph:
        add_branches(graph, count if dimension == "branches" else 1)


if __name__ == "__main__":
    with ProcessPoolExecutor(len(sys.argv) - 1) as pool:  # they mostly wait for the disk
        list(pool.map(grow, sys.argv[1:]))
