"""Makes the graphs of the part "growth" through the library.

grow_graph.py PLAN..., each a JSON object with the arguments of `grow`.
"""

import json
import os
import sys
from concurrent.futures import ProcessPoolExecutor

import sluice

FIRST_KEY = 1_000_000  # beyond those of all loads


def insert(graph: sluice.Graph, key: int, branch: str) -> None:
    graph.mutate([{"op": "insert", "node": "N0", "key": key}], branch=branch)


def grow(folder: str, inputs: list[str], sides: int, branches: int) -> None:
    """Makes the graph G in `folder`, which has its schema and inputs.

    The oldest branches, side0, side1, ..., each have a commit. Main gains a commit for each further branch.
    Every tenth of these is written to, and every fiftieth merged. All stay.
    """
    os.chdir(folder)
    with open("schema.json") as file, sluice.Graph.create("G", json.load(file)) as graph:
        graph.load(dict(words.split("=") for words in inputs), workers=0)
        for number in range(sides):
            graph.create_branch(f"side{number}")
            insert(graph, -1 - number, f"side{number}")
        for number in range(branches):
            name = f"b{number}"
            graph.create_branch(name)
            insert(graph, FIRST_KEY + 2 * number, "main")
            if number % 10 == 0:
                insert(graph, FIRST_KEY + 2 * number + 1, name)
            if number % 50 == 0:
                graph.merge(name)


if __name__ == "__main__":
    with ProcessPoolExecutor(len(sys.argv) - 1) as pool:  # they often wait for the disk
        for made in [pool.submit(grow, **json.loads(plan)) for plan in sys.argv[1:]]:
            made.result()
