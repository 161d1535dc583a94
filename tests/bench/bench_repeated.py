"""bench_repeated.py DIRECTORY insert|upsert LOADS: the mean processor time of 50 early loads, and of the last 50.

An insert has 2,000 nodes, and 10,000 edges between random nodes. An upsert writes 2,000 of 20,000 nodes.
"""

from __future__ import annotations

import json
import statistics
import sys
import time

import numpy
import pyarrow
import sluice

NODES = 2000


def main(path: str, mode: str, loads: int) -> None:
    nodes = {"N": {"key": "id", "properties": {"id": "int64", "load": "int64"}}}
    graph = sluice.Graph.create(path, {"nodes": nodes, "edges": {"E": {"from": "N", "to": "N", "properties": {}}}})
    dice, spent = numpy.random.default_rng(1), []
    for load in range(loads):
        top = (load + 1) * NODES
        keys = numpy.arange(top - NODES, top) if mode == "insert" else dice.choice(10 * NODES, NODES, replace=False)
        rows = {"N": pyarrow.table({"id": keys, "load": numpy.full(NODES, load)})}
        if mode == "insert":
            rows["E"] = pyarrow.table({end: dice.integers(0, top, 5 * NODES) for end in ("from", "to")})
        started = time.process_time()
        graph.load(rows, mode=mode, workers=0)
        spent.append(time.process_time() - started)
    for measure, times in (("early", spent[5:55]), ("late", spent[-50:])):
        print(json.dumps({"measure": measure, "unit": "ms", "value": 1000 * statistics.mean(times)}))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
