#!/usr/bin/env python3
"""Values where the TCK is silent: more functions, limits, time zones, and every type of column."""

import datetime
import os
import random
import struct
import tempfile
import unittest
import zoneinfo
from typing import Any

import support.package  # noqa: F401

import sluice
from notation import normal, parse

VALUES = r"""
9007199254740993 > 9007199254740992.0, 9223372036854775807 < 9223372036854775808.0 => true, true
(-9223372036854775807 - 1) % -1, -7 / 2, -7 % 2, 7.5 % 2, 1 / 0.0 => 0, -3, -1, 1.5, Infinity
'a' + 1, 1.0 + 'a', 0 + [1], 'a' || 'b', [1] || [2] => 'a1', '1.0a', [0, 1], 'ab', [1, 2]
toString(100.0), toString(1e7), toString(0.001), toString(-0.00015), toString(-0.0)
    => '100.0', '1.0E7', '0.001', '-1.5E-4', '-0.0'
toInteger('9007199254740993'), toInteger('1e3'), toInteger('NaN'), toInteger(true), toBoolean(0)
    => 9007199254740993, 1000, null, 1, false
toIntegerOrNull([1]), toIntegerOrNull(1e30), toFloatList([1, '2.5', 'x', []]) => null, null, [1.0, 2.5, null, null]
round(2.5), round(-2.5), round(1.005, 2), round(-1.25, 1), round(2.5, 0, 'HALF_EVEN') => 3.0, -2.0, 1.01, -1.3, 2.0
round(1.21, 1, 'CEILING'), round(-1.21, 1, 'FLOOR'), round(1e300, 100), round(0.1, 9999) => 1.3, -1.3, 1e300, 0.1
size('añ😀'), reverse('añ😀'), substring('añ😀b', 1, 2), left('añ', 9), right('añ😀', 2)
    => 3, '😀ña', 'ñ😀', 'añ', 'ñ😀'
toUpper('añя'), toLower('AÑЯ'), trim('\u2003 a b\t'), ltrim('xxax', 'x'), btrim('ñaño', 'ño')
    => 'AÑЯ', 'añя', 'a b', 'ax', 'a'
split('a,,b,', ','), split('añ', ''), split('a-b_c', ['-', '_']) => ['a', '', 'b', ''], ['a', 'ñ'], ['a', 'b', 'c']
replace('aaa', 'aa', 'b'), replace('ab', '', '-'), replace('', '', '-') => 'ba', '-a-b-', '-'
'abc' =~ 'b', 'abc' =~ '(?i)A.*', 1 =~ '1', randomUUID() =~ '[0-9a-f-]{14}4[0-9a-f-]{21}' => false, true, null, true
nullIf(1, 1.0), isEmpty({}), isNaN(0.0 / 0.0), {a: 1, b: 2, a: 3} => null, true, true, {a: 3, b: 2}
range(9223372036854775806, 9223372036854775807) => [9223372036854775806, 9223372036854775807]
vector.similarity.cosine([1, 0], [0, 2]), vector.similarity.euclidean([1, 0], [0, 0.0]) => 0.5, 0.5
date('2020-01-31') + duration('P1M'), date('2020-Q2-2'), date('-0001-12-31') + duration('P1D')
    => '2020-02-29', '2020-04-02', '0000-01-01'
datetime('2021-03-28T02:30[Europe/Rome]') => '2021-03-28T03:30+02:00[Europe/Rome]'
datetime('2021-10-31T02:30[Europe/Rome]') => '2021-10-31T02:30+02:00[Europe/Rome]'
datetime('2021-10-31T02:30[Europe/Rome]') + duration('PT1H') => '2021-10-31T02:30+01:00[Europe/Rome]'
datetime('2021-03-27T12:00[Europe/Rome]') + duration('P1D') => '2021-03-28T12:00+02:00[Europe/Rome]'
datetime({epochMillis: -1}), datetime('2020-01-01T01:00+01:00') = datetime('2020-01-01T00:00Z')
    => '1969-12-31T23:59:59.999Z', false
toString(localtime('12:00')), toString(time('12:00:00.5')), stDev(null) => '12:00:00', '12:00:00.5Z', null
duration('P10D') * 0.3, -duration('P1DT1S'), duration('P1M') < duration('P2M') => 'P3D', 'P-1DT-1S', null
"""

ERRORS = r"""
9223372036854775807 + 1 => IntegerOverflow
(-9223372036854775807 - 1) / -1 => IntegerOverflow
abs(-9223372036854775807 - 1) => IntegerOverflow
toInteger(1e19) => IntegerOverflow
1 % 0 => DivisionByZero
duration('P1D') / 0 => DivisionByZero
substring('a', -1) => NumberOutOfRange
'a' =~ '(' => InvalidArgumentValue
round(1.5, 0, 'SIDEWAYS') => InvalidArgumentValue
date('2021-02-29') => NumberOutOfRange
date('2021-02-01x') => InvalidArgumentValue
date({year: 2020, month: 1, week: 2}) => InvalidArgumentValue
date({month: 1}) => InvalidArgumentValue
date({year: 2020, hour: 1}) => InvalidArgumentValue
date('2020-01-01').hour => InvalidArgumentValue
date('+999999999-12-31') + duration('P1D') => NumberOutOfRange
datetime('2020-01-01T00:00[Europe/Rome]') + duration({seconds: 9e18}) => NumberOutOfRange
datetime.fromEpoch(9223372036854775807, 0) => NumberOutOfRange
duration({years: 1e18}) => NumberOutOfRange
duration({days: 0.0 / 0.0}) => NumberOutOfRange
duration('P1S') => InvalidArgumentValue
datetime('2020-01-01T00:00+05:00[Europe/Rome]') => InvalidArgumentValue
datetime({timezone: 'Europe'}) => InvalidArgumentValue
datetime({timezone: 'Europe/../UTC'}) => InvalidArgumentValue
datetime('1500-01-01T00:00[Europe/Rome]') => LocalMeanTime
"""

COLUMNS = {  # type: a value that it holds, and one that it does not
    "bool": ("true", "1"),
    "int32": ("-2147483648", "2147483648"),
    "int64": ("9223372036854775807", "0.5"),
    "uint64": ("9223372036854775807", "-1"),
    "float32": ("0.1", "1e300"),
    "float64": ("1e-300", "'1'"),
    "string": ("'ñ'", "1"),
    "date": ("date('1969-12-31')", "localtime('12:00')"),
    "timestamp": ("datetime('1969-12-31T23:59:59.999999Z')", "datetime('+999999-01-01')"),
    "decimal(10,2)": ("-12.34", "0.001"),
    "decimal(30,0)": ("9007199254740993", "0.5"),
    "list<int32>": ("[1, null, 3]", "[1, 'a']"),
    "vector<2>": ("[0.1, -2.0]", "[0.1]"),
    "json": ("{a: [1, 2.0, null], b: {}}", "{a: date('2020-01-01')}"),
}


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

    def error(self, expression: str) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as caught:
            self.value(expression)
        return caught.exception

    def test_expressions(self) -> None:
        for expressions, expected in (line.split(" => ") for line in VALUES.replace("\n    ", " ").strip().split("\n")):
            with self.subTest(expressions):
                self.assertEqual(normal(self.value(f"[{expressions}]")), normal(parse(f"[{expected}]")))

    def test_errors(self) -> None:
        for expression, detail in (line.split(" => ") for line in ERRORS.strip().split("\n")):
            with self.subTest(expression):
                self.assertEqual(self.error(expression).details["detail"], detail)

    def test_huge_values_are_refused_before_they_are_walked(self) -> None:
        for expression in (
            "reduce(x = [], i IN range(1, 200) | [x])",
            "reduce(x = [], i IN range(1, 60) | [x, x])",
            "range(0, 9223372036854775807)",
        ):
            with self.subTest(expression):
                self.assertEqual(self.error(f"size({expression})").code, "RESOURCE_LIMIT")

    def test_equivalent_values_form_one_group(self) -> None:
        groups = self.graph.query("""
            UNWIND [1, 1.0, 0.0, -0.0, 0.0 / 0.0, -(0.0 / 0.0), [1, null], [1.0, null], {a: 2}, {a: 2.0},
                    duration('PT60S'), duration('PT1M'), null, null] AS x
            RETURN x, count(*)""")
        self.assertEqual([count for _, count in groups], [2] * 7)

    def test_aggregates(self) -> None:
        row = self.graph.query("""
            UNWIND [2, 4, 4, 4, 5, 5, 7, 9, null] AS x
            RETURN stDevP(x), percentileCont(x, 0.5), percentileDisc(x, 0.5), avg(duration('P1D') * x),
                   avg(x * 1000000000000000000)""").single()
        self.assertEqual(normal(row), normal([2.0, 4.5, 4, "P5D", 5e18]))

    def test_floats_survive_as_text(self) -> None:
        generator = random.Random(1)
        floats = [struct.unpack("d", generator.randbytes(8))[0] for _ in range(500)]
        floats += [generator.random() * 10 ** generator.randint(-5, 9) for _ in range(500)]
        self.assertEqual(normal(self.value("[x IN $floats | toFloat(toString(x))]", floats=floats)), normal(floats))

    def test_the_calendar_and_zones_agree_with_python(self) -> None:
        generator = random.Random(2)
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

    def test_columns_hold_a_value_exactly_or_refuse_it(self) -> None:
        properties = {f"p{number}": name + "?" for number, name in enumerate(COLUMNS)}
        graph = self.create({"nodes": {"N": {"key": "id", "properties": {"id": "int64", **properties}}}})
        graph.query("CREATE (:N {id: 1})")
        for name, (fitting, other) in zip(properties, COLUMNS.values()):
            with self.subTest(properties[name]):
                graph.query(f"MATCH (n:N) SET n.{name} = {fitting}")
                with self.assertRaises(sluice.SluiceError) as caught:
                    graph.query(f"MATCH (n:N) SET n.{name} = {other}")
                self.assertEqual(caught.exception.code, "CONSTRAINT_TYPE")
                self.assertEqual(
                    normal(graph.query(f"MATCH (n:N) RETURN n.{name}").single()[0]), normal(self.value(fitting))
                )

    def test_stored_numbers_that_no_value_holds_are_refused(self) -> None:
        graph = self.create(
            {"nodes": {"N": {"key": "id", "properties": {"id": "int64", "u": "uint64", "d": "decimal(30,2)"}}}}
        )
        graph.mutate([{"op": "insert", "node": "N", "set": {"id": 1, "u": 2**63, "d": "12345678901234567890.12"}}])
        for name in "ud":
            with self.assertRaisesRegex(sluice.SluiceError, "fits neither Integer nor Float"):
                graph.query(f"MATCH (n:N) RETURN n.{name}").all()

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
