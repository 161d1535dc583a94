"""bench_blame.py GRAPH ROWS COMMITS KEY: updates one Person in each commit, and the one with KEY in every hundredth."""

import sys

import sluice


def main(path: str, rows: int, commits: int, key: int) -> None:
    with sluice.Graph.open(path) as graph:
        for number in range(commits):
            chosen = key if number % 100 == 0 else number * 7919 % rows
            graph.mutate([{"op": "update", "node": "Person", "key": chosen, "set": {"age": 100 + number}}])


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
