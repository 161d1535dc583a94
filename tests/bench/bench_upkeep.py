"""bench_upkeep.py sluice|pylance DIRECTORY LOADS ROWS TEXT_BYTES: small loads, with maintenance after every tenth.

Sluice checks and indexes the key, and syncs each commit. Lance has no key, and does not sync.
"""

import datetime
import importlib
import json
import os
import random
import sys
import time

import pyarrow

SCHEMA = {
    "nodes": {
        "N": {
            "key": "id",
            "properties": {"id": "int64", "text": "string", "age": "int32", "score": "float64", "seen": "int64"},
        }
    }
}


class Sluice:
    def __init__(self, path: str) -> None:
        self.graph = importlib.import_module("sluice").Graph.create(path, SCHEMA)

    def load(self, rows: pyarrow.Table) -> None:
        self.graph.load({"N": rows})

    def maintain(self) -> None:
        self.graph.optimize()
        self.graph.gc(keep=1)

    def count(self) -> int:
        return int(self.graph.count("N"))


class Lance:
    def __init__(self, path: str) -> None:
        self.lance, self.target = importlib.import_module("lance"), path

    def load(self, rows: pyarrow.Table) -> None:
        self.target = self.dataset = self.lance.write_dataset(rows, self.target, mode="append")

    def maintain(self) -> None:
        self.dataset.optimize.compact_files()
        self.dataset.cleanup_old_versions(datetime.timedelta(0), delete_unverified=True)

    def count(self) -> int:
        return int(self.dataset.count_rows())


def make_rows(first: int, count: int, text_bytes: int, dice: random.Random) -> pyarrow.Table:
    return pyarrow.table(
        {
            "id": range(first, first + count),
            "text": [dice.randbytes(text_bytes // 2).hex() for _ in range(count)],
            "age": pyarrow.array([dice.randrange(100) for _ in range(count)], pyarrow.int32()),
            "score": [dice.random() for _ in range(count)],
            "seen": [dice.getrandbits(50) for _ in range(count)],
        }
    )


def bytes_written() -> int:
    """By this process and the children that it has waited for."""
    with open("/proc/self/io") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("wchar"))


def disk(path: str) -> int:
    return sum(os.stat(os.path.join(at, name)).st_blocks * 512 for at, _, names in os.walk(path) for name in names)


def show(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}))


def main(subject: str, directory: str, loads: int, rows: int, text_bytes: int) -> None:
    kind = Sluice if subject == "sluice" else Lance
    dice = random.Random(1)
    tables = [make_rows(number * rows, rows, text_bytes, dice) for number in range(loads)]
    os.mkdir(directory)
    kept, fresh = (os.path.join(directory, name) for name in ("kept", "fresh"))
    kind(fresh).load(pyarrow.concat_tables(tables).combine_chunks())
    store = kind(kept)
    started, times, written = time.perf_counter(), os.times(), bytes_written()
    for number, table in enumerate(tables, 1):
        store.load(table)
        if number % 10 == 0:
            store.maintain()
    show("wall", "s", time.perf_counter() - started)
    show("cpu", "s", sum(os.times()[:4]) - sum(times[:4]))
    show("written", "MB", (bytes_written() - written) / 1e6)
    show("disk", "MB", disk(kept) / 1e6)
    show("disk of one load", "MB", disk(fresh) / 1e6)
    if store.count() != loads * rows:
        sys.exit(f"{subject} has {store.count()} rows instead of {loads * rows}")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:6]))
