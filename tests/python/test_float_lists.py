"""The shortcuts for float32 and for lists of floats give the results of the general routes."""

import itertools
import math
import os
import tempfile
import unittest
from typing import Any
from unittest import mock

import numpy
import pyarrow
import support.package  # noqa: F401
from support.program import main

import sluice

VECTOR, NARROW, WIDE = (
    pyarrow.list_(pyarrow.float32(), 2),
    pyarrow.list_(pyarrow.float32()),
    pyarrow.list_(pyarrow.float64()),
)


class FloatLists(unittest.TestCase):
    def create(self, column: str, **members: list[str]) -> sluice.Graph:
        declared = {"key": "_id", "properties": {"_id": "int64", "n": "int64?", "v": column}, **members}
        return self.enterContext(sluice.Graph.temporary({"open": True, "nodes": {"D": declared}}))

    def test_float32_has_its_shortest_digits(self) -> None:
        bits = numpy.random.default_rng(1).integers(70 << 23, 150 << 23, 20000, "uint32")
        values = [*bits.view("float32"), *numpy.float32([0.1, 0.5, 1, 1e-14, 99999.99, 1e5])]
        shortest = [float(str(value)) for value in values]
        graph = self.create("list<float32>?")
        graph.load({"D": [{"v": shortest}]})
        self.assertTrue(graph.to_arrow("D")["v"].to_pylist() == [[float(value) for value in values]])
        self.assertTrue([row[0] for row in graph.query("MATCH (d:D) RETURN d.v")] == [shortest])

    def test_float32_is_rounded_once(self) -> None:
        graph = self.create("list<float32>?")  # as doubles, both numbers lie halfway between 1 and the next float32
        graph.mutate('{"op": "insert", "node": "D", "set": {"v": [1.000000059604644775, 1.000000059604644776]}}')
        self.assertEqual(graph.to_arrow("D")["v"].to_pylist(), [[1, 1 + 2**-23]])

    def test_frames_and_mutations_round_no_integer(self) -> None:
        odds = {"float64": 2**53 + 1, "float32": 2**24 + 1, "list<float32>": -(2**24) - 1, "vector<2>": 2**24 + 1}
        for column, odd in odds.items():
            graph = self.create(column + "?")
            rounded, exact, real = (n if column.startswith("float") else [3, n] for n in (odd, odd + 1, float(odd)))
            refusal = f"{odd}.* does not convert exactly"
            for name in "type:D", ":D":
                with self.subTest(column=column, name=name), self.assertRaisesRegex(sluice.SluiceError, str(odd)):
                    graph.load({name: pyarrow.table({"v": [rounded]})})
            with self.assertRaisesRegex(sluice.SluiceError, refusal):
                graph.load({"type:D": [{"v": str(rounded)}]})
            with self.assertRaisesRegex(sluice.SluiceError, refusal):
                graph.mutate([{"op": "insert", "node": "D", "set": {"v": rounded}}])
            for value in exact, real:
                graph.load({":D": pyarrow.table({"v": [value]})})
                graph.mutate([{"op": "insert", "node": "D", "set": {"v": value}}])
            stored = graph.to_arrow("D")["v"].to_pylist()
            self.assertEqual(len(stored), 4)
            self.assertIn(exact, stored)

    def test_a_later_import_rounds_no_integer(self) -> None:
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory(dir=".")), "G")
        sluice.import_graph(path, {"P": pyarrow.table({"id": [1], "f": [1.5]})}, workers=0)
        with self.assertRaisesRegex(sluice.SluiceError, "9007199254740993.* does not convert exactly to float64"):
            sluice.import_graph(path, {"P": pyarrow.table({"id": [2], "f": [2**53 + 1]})}, workers=0)

    def upsert_by_label(self, column: str, kind: pyarrow.DataType) -> list[Any]:
        """One type has a column for `v`, and the other has a string there. Neither has one for `w`."""
        graph, found = self.create(column), []
        graph.query("CREATE (:D {n: 0}), (:D {n: 1}), (:D:X {n: 2, v: 'text'})")
        ids = graph.to_arrow(":D").sort_by("n")["_id"]
        for odd in ([1, -0.0], None, [math.nan, 1], [None, 1], *([] if kind == VECTOR else [[]])):
            lists = pyarrow.array([[0.1, 2], odd, [0.3, 1e30]], kind)
            try:
                graph.load({":D": pyarrow.table({"_id": ids, "v": lists, "w": lists})}, mode="upsert")
                found.append(repr([tuple(row) for row in graph.query("MATCH (d:D) RETURN d.v, d.w ORDER BY d.n")]))
            except sluice.SluiceError as error:
                found.append(error.code)
        self.assertIn("([0.1, 2.0], [0.1, 2.0])", found[0])
        return [*found, graph.schema()]

    def test_loads_by_label_need_no_text(self) -> None:
        for case in (*itertools.product(["vector<2>?"], (VECTOR, NARROW)), ("list<float64>?", WIDE)):
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="float_lists"):
                expected = self.upsert_by_label(*case)
            self.assertEqual(self.upsert_by_label(*case), expected)

    def test_counts_and_tests_for_null(self) -> None:
        graph = self.create("vector<2>?", inferred=["v"])
        graph.load({"D": [{"n": n, "v": [n % 3, 0.5] if n % 3 else None} for n in range(3000)]})
        graph.query("MATCH (d:D {n: 0}) SET d.v = 'spilled'")
        for text, expected in (
            ("RETURN count(*), count(DISTINCT d.v), count(d.v), min(d.v)", [(3000, 3, 2001, [1, 0.5])]),
            ("RETURN d.v IS NULL AS missing, count(*) ORDER BY missing", [(False, 2001), (True, 999)]),
            ("RETURN d.v AS v, count(d.v) ORDER BY v LIMIT 1", [([1, 0.5], 1000)]),
            ("WHERE d.n = 1 REMOVE d.v WITH d MATCH (e:D) RETURN count(e.v)", [(2000,)]),
        ):
            self.assertEqual([tuple(row) for row in graph.query("MATCH (d:D) " + text)], expected, text)


if __name__ == "__main__":
    main()
