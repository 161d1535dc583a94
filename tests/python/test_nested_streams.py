#!/usr/bin/env python3
"""Lists, vectors, decimals and JSON cross the Arrow C stream interface in both directions, sliced and in parts."""

from decimal import Decimal
from uuid import UUID

from support.program import ProgramTest, main

import support.package  # noqa: F401

import polars
import pyarrow as pa
import sluice


class Streams(ProgramTest):
    def graph(self, **properties):
        self.init({"nodes": {"T": {"key": "id", "properties": {"id": "int64", **properties}}}})
        graph = sluice.Graph.open(self.path("G"))
        self.addCleanup(graph.close)
        return graph

    def test_a_slice_comes_back_with_its_types(self):
        graph = self.graph(tags="list<string>?", v="vector<2>?", d="decimal(20,2)?", j="json?", wide="vector<16384>?")
        ids = range(200)
        table = pa.table(
            {
                "id": ids,
                "tags": [[str(i), None][: i % 3] if i % 5 else None for i in ids],
                "v": pa.array([[i, 0.5] if i % 7 else None for i in ids], pa.list_(pa.float32(), 2)),
                "d": pa.array([Decimal("1234567890123456.78") + i for i in ids], pa.decimal128(20, 2)),
                "j": pa.array([f'{{"a":{i}}}' for i in ids], pa.json_()),
            }
        ).slice(11)
        for source in (
            table,
            polars.from_arrow(table.set_column(4, "j", table["j"].cast("string")).take(list(range(189)))),
        ):
            graph.load({"T": source}, mode="overwrite")
            found = pa.table(graph.scan("T"))
            found.validate(full=True)
            self.assertEqual(len(found.to_batches()), 2)
            self.assertEqual(found.drop_columns("wide").columns, table.columns)

    def test_extensions_convert_and_decimals_are_not_rounded(self):
        graph = self.graph(b="bool?", u="string?", f="float64?", s="string?")
        exact = [Decimal("1234567890123456.78")]
        with self.assertRaisesRegex(sluice.SluiceError, "rounded"):
            graph.load({"T": pa.table({"id": [1], "f": exact})})
        extensions = {"b": pa.array([2], pa.bool8()), "u": pa.array([bytes(16)], pa.uuid())}
        graph.load({"T": pa.table({"id": [1], "f": [Decimal("0.10")], "s": exact, **extensions})})
        self.assertEqual(graph.get("T", 1), {"id": 1, "b": True, "u": str(UUID(int=0)), "f": 0.1, "s": str(exact[0])})


if __name__ == "__main__":
    main()
