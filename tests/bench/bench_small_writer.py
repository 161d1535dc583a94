"""bench_small_writer.py GRAPH update|insert ROWS RATE: the small writers of the part "updates".

They print their times as bench_updates.py does, and use odd keys, which no job deletes.
At the end they check that the job has undone none of their writes.
"""

import random
import sys
import time

from bench_updates import repeat

import sluice


def main(path: str, kind: str, rows: str, rate: str) -> None:
    dice, ages = random.Random(1), {}

    def write(_number: int) -> None:
        age = time.monotonic_ns()
        key = (dice.randrange(int(rows)) if kind == "update" else -age) | 1
        graph.mutate([{"op": kind, "node": "N", "key": key, "set": {"age": age}}])
        ages[key] = age

    with sluice.Graph.open(path) as graph:
        repeat(write, rate)
        text = "UNWIND $keys AS key MATCH (n:N {id: key}) RETURN key, n.age"
        if {row[0]: row[1] for row in graph.query(text, {"keys": list(ages)})} != ages:
            sys.exit("a small write was lost")


if __name__ == "__main__":
    main(*sys.argv[1:])
