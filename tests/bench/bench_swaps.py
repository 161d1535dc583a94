"""bench_swaps.py GRAPH THREADS SECONDS: threads that share one Graph insert a row at a time, without pauses."""

import concurrent.futures
import itertools
import json
import sys
import time

import sluice


def main(path: str, threads: int, seconds: float) -> None:
    keys = itertools.count()

    def write(deadline: float) -> int:
        commits = 0
        while not commits or time.monotonic() < deadline:
            graph.mutate(json.dumps({"op": "insert", "node": "P", "set": {"id": next(keys), "v": "x"}}))
            commits += 1
        return commits

    with sluice.Graph.open(path) as graph, concurrent.futures.ThreadPoolExecutor(threads) as pool:
        first = sum(pool.map(write, [0] * threads))  # opens the threads' handles
        began = time.monotonic()
        commits = sum(pool.map(write, [began + seconds] * threads))
        print(json.dumps({"measure": "commits", "unit": "/s", "value": commits / (time.monotonic() - began)}))
        if graph.count("P") != first + commits:
            sys.exit("the rows are not those that were acknowledged")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
