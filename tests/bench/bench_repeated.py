"""bench_repeated.py DIRECTORY append|insert|upsert LOADS: the mean processor time of 50 early loads and the last 50.

An append has 1,000 nodes with 100 random bytes each. An insert has 2,000 nodes, and 10,000 edges between random nodes.
An upsert writes 2,000 of 20,000 nodes. Except for upserts, DIRECTORY-once then gets the same rows in one load.
"""

import json
import statistics
import sys
import time

import numpy
import pyarrow
import sluice

EVENTS, NODES = 1000, 2000
SCHEMA = {
    "nodes": {
        "Event": {"key": "id", "properties": {"id": "int64", "data": "bytes"}},
        "N": {"key": "id", "properties": {"id": "int64", "load": "int64"}},
    },
    "edges": {"E": {"from": "N", "to": "N", "properties": {}}},
}


def make_rows(mode: str, load: int, dice: numpy.random.Generator) -> dict[str, pyarrow.Table]:
    if mode == "append":
        data = [dice.bytes(100) for _ in range(EVENTS)]
        return {"Event": pyarrow.table({"id": numpy.arange(load * EVENTS, (load + 1) * EVENTS), "data": data})}
    top = (load + 1) * NODES
    keys = numpy.arange(top - NODES, top) if mode == "insert" else dice.choice(10 * NODES, NODES, replace=False)
    rows = {"N": pyarrow.table({"id": keys, "load": numpy.full(NODES, load)})}
    if mode == "insert":
        rows["E"] = pyarrow.table({end: dice.integers(0, top, 5 * NODES) for end in ("from", "to")})
    return rows


def main(path: str, mode: str, loads: int) -> None:
    dice, spent, inputs = numpy.random.default_rng(1), [], []
    with sluice.Graph.create(path, SCHEMA) as graph:
        for load in range(loads):
            inputs.append(make_rows(mode, load, dice))
            started = time.process_time()
            graph.load(inputs[-1], mode="upsert" if mode == "upsert" else "insert", workers=0)
            spent.append(time.process_time() - started)
    for measure, times in (("early", spent[5:55]), ("late", spent[-50:])):
        print(json.dumps({"measure": measure, "unit": "ms", "value": 1000 * statistics.mean(times)}))
    if mode != "upsert":
        with sluice.Graph.create(path + "-once", SCHEMA) as graph:
            graph.load({name: pyarrow.concat_tables(rows[name] for rows in inputs) for name in inputs[0]}, workers=0)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
