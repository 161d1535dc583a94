"""Writes the graphs of the part "cold": rows of 80 words and a vector<384>.

    bench_cold.py load|update|optimize URL TARGET ROWS

TARGET is the type Doc, or the label :Doc of an open graph. Row n has the name "doc n", and the rows are in no order.
"""

import sys
from collections.abc import Iterator

import numpy
import pyarrow
import pyarrow.compute

import sluice

DIMENSIONS, WORDS, VOCABULARY, BATCH = 384, 80, 20000, 10000
PROPERTIES = {"name": "string", "rank": "int64", "text": "string", "emb": f"vector<{DIMENSIONS}>"}


def make_batches(numbers: numpy.ndarray) -> Iterator[pyarrow.RecordBatch]:
    dice = numpy.random.default_rng(2)
    letters = dice.integers(ord("a"), ord("z") + 1, (VOCABULARY, 8), dtype="uint8")
    vocabulary = pyarrow.array([row[: 3 + i % 6].tobytes().decode() for i, row in enumerate(letters)])
    for first in range(0, len(numbers), BATCH):
        some = numbers[first : first + BATCH]
        words = vocabulary.take(dice.integers(0, VOCABULARY, len(some) * WORDS))
        texts = pyarrow.ListArray.from_arrays(numpy.arange(len(some) + 1, dtype="int32") * WORDS, words)
        floats = dice.random(len(some) * DIMENSIONS, dtype="float32") - 0.5
        yield pyarrow.record_batch({
            "name": [f"doc {number}" for number in some], "rank": some, "text": pyarrow.compute.binary_join(texts, " "),
            "emb": pyarrow.FixedSizeListArray.from_arrays(floats, DIMENSIONS)})


def main(step: str, url: str, target: str, rows: str) -> None:
    numbers, by_label = numpy.random.default_rng(1).permutation(int(rows)), target.startswith(":")
    schema = None if by_label else {"nodes": {target: {"key": "name", "properties": PROPERTIES}}}
    with sluice.Graph.open_or_create(url, schema) as graph:
        if step == "load":
            if by_label:
                graph.query(f"CREATE CONSTRAINT FOR (d{target}) REQUIRE d.name IS UNIQUE")
            columns = next(make_batches(numbers[:1])).schema
            graph.load({target: pyarrow.RecordBatchReader.from_batches(columns, make_batches(numbers))})
        elif step == "update":
            ranks = pyarrow.table({"name": [f"doc {number}" for number in numbers], "rank": numbers + 1})
            graph.load({target: ranks}, mode="upsert")
        else:
            graph.optimize()


if __name__ == "__main__":
    main(*sys.argv[1:])
