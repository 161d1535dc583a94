#!/usr/bin/env python3
"""Random floats and times against Python's, and values that no literal can express."""

import datetime
import os
import random
import struct
import tempfile
import unittest
import zoneinfo
from typing import Any

import support.package  # noqa: F401
from support.program import seed_of_run

import sluice
from notation import normal

SEED = seed_of_run()
zoneinfo.reset_tzpath(["/usr/share/zoneinfo"])  # which Sluice reads; a Python may bring other rules


class Values(unittest.TestCase):
    def create(self, *schema: Any) -> sluice.Graph:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.addCleanup(directory.cleanup)
        graph = sluice.Graph.create(os.path.join(os.path.realpath(directory.name), "graph"), *schema)
        self.addCleanup(graph.close)
        return graph

    def setUp(self) -> None:
        self.graph = self.create()

    def value(self, expression: str, **parameters: Any) -> Any:
        return self.graph.query(f"RETURN {expression}", parameters).single()[0]

    def test_a_byte_array_is_not_iterated_as_one_item(self) -> None:
        for expression in ("[x IN $b | x]", "any(x IN $b WHERE x = 97)", "reduce(n = 0, x IN $b | n + 1)"):
            with self.assertRaisesRegex(sluice.SluiceError, "expected a list, but found ByteArray"):
                self.value(expression, b=b"abc")

    def test_floats_survive_as_text(self) -> None:
        generator = random.Random(SEED)
        floats = [struct.unpack("d", generator.randbytes(8))[0] for _ in range(500)]
        floats += [generator.random() * 10 ** generator.randint(-5, 9) for _ in range(500)]
        self.assertEqual(normal(self.value("[x IN $floats | toFloat(toString(x))]", floats=floats)), normal(floats))

    def test_the_calendar_and_zones_agree_with_python(self) -> None:
        generator = random.Random(SEED)
        parts = """[t IN [s IN $seconds | datetime({epochSeconds: s, timezone: $zone})] |
                    [t.year, t.month, t.day, t.hour, t.minute, t.second, t.weekYear, t.week, t.dayOfWeek]]"""
        for zone in (
            "Europe/Dublin",
            "America/Nuuk",
            "Australia/Lord_Howe",
            "Africa/Casablanca",
            "Asia/Kolkata",
            "UTC",
        ):
            seconds = [generator.randrange(-(10**9), 10**10) for _ in range(300)]
            expected = [datetime.datetime.fromtimestamp(each, zoneinfo.ZoneInfo(zone)) for each in seconds]
            actual = self.value(parts, seconds=seconds, zone=zone)
            self.assertEqual(actual, [[*each.timetuple()[:6], *each.isocalendar()] for each in expected], zone)

    def test_parameters_come_back_unchanged(self) -> None:
        value = [
            b"\0\xff",
            float("inf"),
            {"$date": "no date"},
            {"$map": {"$float": 1}},
            {"$date": 1, "b": datetime.date.min},
        ]
        self.assertEqual(self.value("$value", value=value), value)

    def test_stored_numbers_that_no_value_holds_are_refused(self) -> None:
        graph = self.create(
            {"nodes": {"N": {"key": "id", "properties": {"id": "int64", "u": "uint64", "d": "decimal(30,2)"}}}}
        )
        graph.mutate([{"op": "insert", "node": "N", "set": {"id": 1, "u": 2**63, "d": "12345678901234567890.12"}}])
        for name in "ud":
            with self.assertRaisesRegex(sluice.SluiceError, "fits neither Integer nor Float"):
                graph.query(f"MATCH (n:N) RETURN n.{name}").all()

    def test_a_whole_decimal_that_no_float_holds_is_an_integer(self) -> None:
        graph = self.create({"nodes": {"N": {"key": "id", "properties": {"id": "int64", "d": "decimal(30,2)"}}}})
        numbers = [2**53 + 1, -(2**63) + 1]
        graph.mutate([{"op": "insert", "node": "N", "set": {"id": n, "d": f"{n}.00"}} for n in numbers])
        graph.query("MATCH (n:N) SET n.d = n.d")
        self.assertEqual([row[0] for row in graph.query("MATCH (n:N) RETURN n.d ORDER BY n.d DESC")], numbers)
        self.assertEqual(graph.query("MATCH (n:N {d: $d}) RETURN n.id", {"d": numbers[0]}).single()[0], numbers[0])
        graph.mutate([{"op": "insert", "node": "N", "set": {"id": 0, "d": f"{2**64 + 1}.00"}}])
        with self.assertRaisesRegex(sluice.SluiceError, "fits neither Integer nor Float"):
            graph.query("MATCH (n:N) RETURN n.d").all()

    def test_a_returned_element_has_the_digits_of_such_numbers(self) -> None:
        wide, decimal = 2**64 - 1, "12345678901234567890.12"
        properties = {"id": "uint64", "d": "decimal(30,2)", "l": "list<uint64>", "j": "json", "s": "string"}
        edge = {"from": "N", "to": "N", "properties": {"u": "uint64"}}
        graph = self.create({"nodes": {"N": {"key": "id", "properties": properties}}, "edges": {"E": edge}})
        row = {"id": wide, "d": decimal, "l": [1, wide], "j": {"$date": wide}, "s": "text"}
        graph.mutate([{"op": "insert", "node": "N", "set": row}])
        graph.mutate([{"op": "insert", "edge": "E", "from": wide, "to": wide, "set": {"u": wide}}])
        node, edge, keys, strings = graph.query(
            "MATCH (n)-[r]->() WHERE elementId(n) = $id RETURN n, r, keys(n), sluice.strings(n)", {"id": f"N:{wide}"}
        ).single()
        self.assertEqual(node.properties, {**row, "id": str(wide), "l": [1, str(wide)], "j": {"$date": str(wide)}})
        self.assertEqual((edge["u"], sorted(keys), strings), (str(wide), sorted(row), ["text"]))
        self.assertEqual(graph.query("MATCH (n) WHERE elementId(n) = $id RETURN n", {"id": f"N:{wide - 1}"}).all(), [])
        with self.assertRaisesRegex(sluice.SluiceError, "fits neither"):  # a copy would turn numbers into strings
            graph.query("MATCH (n:N) RETURN properties(n)").all()


if __name__ == "__main__":
    unittest.main()
