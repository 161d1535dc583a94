"""bench_updates.py GRAPH TYPE ROWS RATE [PREFIX]: updates the age of a random row RATE times a second, until its input
ends. With PREFIX, it upserts the row whose name is that text and a number.

It prints "ready" after its first update, and at the end a JSON list of [began, ended, error code or null], with times
of the monotonic clock. An update that is late is not made up for.
"""

import json
import random
import select
import sys
import time

import sluice


def repeat(write, rate):
    updates, period = [], 1 / float(rate)
    while True:
        began, code = time.monotonic(), None
        try:
            write(len(updates))
        except sluice.SluiceError as error:
            code = error.code
        updates.append((began, time.monotonic(), code))
        if len(updates) == 1:
            print("ready", flush=True)
        if select.select([sys.stdin], [], [], max(began + period - time.monotonic(), 0))[0]:
            break
    print(json.dumps(updates))


def main(path, type, rows, rate, prefix=None):
    def write(number):
        key = chance.randrange(int(rows))
        change = {"op": "update", "node": type, "key": key, "set": {"age": 200 + number}}
        if prefix:
            change.update(op="upsert", key={"name": f"{prefix}{key}"})
        graph.mutate([change])

    chance = random.Random(1)
    with sluice.Graph.open(path) as graph:
        repeat(write, rate)


if __name__ == "__main__":
    main(*sys.argv[1:])
