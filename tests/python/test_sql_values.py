"""Values into and out of SQL: a parameter finds what its literal finds, and a result is the same in every format."""

import csv
import datetime
import decimal
import io
import json
import os
import pty

from support.program import ProgramTest, main

import support.package  # noqa: F401
import pyarrow.ipc
import pyarrow.parquet
import sluice

NUMBERS = ["0.7", "-0.1", "0.00001", "16777217", "0.30000000000000004", "9007199254740993", "9007199254740992.5",
           "12345678901234567.89", "7e-1"]
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {
    "id": "int64", "f": "float32", "d": "float64", "n": "int64", "m": "decimal(36,18)", "l": "list<float32>"}}}}
CONDITIONS = ["{c} = {x}", "{x} <= {c}", "{c}<{x}", "{c} BETWEEN {x} AND {x}", "{c} IN (5, {x})", "{c} IN {xs}",
              "{c} = ANY({xs})", "{c} IN (SELECT unnest({xs}))", "{c} IS NOT DISTINCT FROM {x}",
              "{c} = coalesce({x}, 0)", "CASE {c} WHEN {x} THEN true END", "list_contains(l, {x})",
              "nullif({c}, {x}) IS NULL", "{c} = {x} + 0"]


class SqlValues(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)
        exact = [decimal.Decimal(text) for text in (*NUMBERS, "12345678901234567.88")]
        self.graph.load({"P": [{"id": i, "f": float(x), "d": float(x), "n": int(x), "m": x, "l": [float(x)]}
                               for i, x in enumerate(exact)]})

    def output(self, query, form="jsonl", *parameters):
        with self.graph.snapshot() as snapshot:
            return snapshot._run("sql", query=query, format=form, param=parameters).output

    def row(self, query, *parameters):
        return json.loads(self.output(query, "jsonl", *parameters))

    def test_a_parameter_finds_what_its_literal_finds(self):
        for number in NUMBERS if os.environ.get("SLUICE_LONG") else ("0.7", "12345678901234567.89"):
            literals, named, parameters = [], [], []
            for i, (column, condition) in enumerate((c, each) for c in "fdnm" for each in CONDITIONS):
                item = f"list(id ORDER BY id) FILTER ({condition}) AS c{i}"  # each with a parameter of its own
                literals.append(item.format(c=column, x=f"({number})", xs=f"[{number}]"))
                named.append(item.format(c=column, x=f"$p{i}", xs=f"$p{i}"))
                parameters.append(f"p{i}=[{number}]" if "{xs}" in condition else f"p{i}={number}")
            expected = self.row(f"SELECT {', '.join(literals)} FROM P")
            self.assertEqual(self.row(f"SELECT {', '.join(named)} FROM P", *parameters), expected, number)

    def test_python_numbers_by_position(self):
        found = self.graph.sql("SELECT ? AS kept, '?' AS text, id /* ? */ FROM P WHERE f = ? OR f IN ? ORDER BY id",
                               [0.7, 1e-05, {-0.1}])
        self.assertEqual(found.to_pydict(), {"kept": [0.7] * 2, "text": ["?"] * 2, "id": [1, 2]})

    def test_arithmetic_keeps_floats_and_takes_small_integers(self):
        self.assertEqual(self.row("SELECT 300 * $a AS a, count(*) n FROM P WHERE id * 1000 * $b > 2900",
                                  f"a={1 / 3}", f"b={1 / 3}"), {"a": 100, "n": 1})
        self.assertEqual(self.row("SELECT id FROM P WHERE id * $a * $a * $a > 0.3", f"a={1 / 3}"), {"id": 9})
        self.assertEqual(self.row("SELECT $n * $n AS n", "n=100000"), {"n": 10**10})
        self.assertEqual(self.row("SELECT DATE '2024-02-28' + $n AS day, round(1.25::DOUBLE, $n) r", "n=1"),
                         {"day": "2024-02-29", "r": 1.3})

    def test_a_result_is_the_same_in_every_format(self):
        moment = "TIMESTAMPTZ '2024-06-01 12:00:00.5Z'"
        query = f"""SELECT sum(9007199254740993) AS "a ""sum", count_if(id = 1) AS n, [sum(9007199254740993)] AS sums,
            {moment} AS utc, {moment} AT TIME ZONE 'Europe/Berlin' AS here, [TIMESTAMP '1969-01-01'] AS heres,
            -INTERVAL 1 MICROSECOND AS gap, TIMETZ '10:00:00+02' AS clock, {2**128 - 1} AS huge, '101'::BIT AS bits,
            {{HUGEINT: [{{s: sum(9007199254740993)}}]}} AS nested, 1 AS n FROM P WHERE id = 1"""
        big = 9007199254740993
        text = {'a "sum': big, "n": 1, "sums": [big], "utc": "2024-06-01T12:00:00.500Z",
                "here": "2024-06-01T14:00:00.500", "heres": ["1969-01-01T00:00:00"],
                "gap": "-00:00:00.000001", "clock": "10:00:00+02",
                "huge": str(2**128 - 1), "bits": "101", "nested": {"HUGEINT": [{"s": big}]}, "n_1": 1}
        typed = {**text, "utc": datetime.datetime(2024, 6, 1, 12, 0, 0, 500000, datetime.UTC),
                 "here": datetime.datetime(2024, 6, 1, 14, 0, 0, 500000), "heres": [datetime.datetime(1969, 1, 1)]}
        self.assertEqual(self.row(query), text)
        cells, = csv.DictReader(io.StringIO(self.output(query, "csv").decode()))
        self.assertEqual({name: cell if isinstance(text[name], str) else json.loads(cell)
                          for name, cell in cells.items()}, text)
        self.assertEqual(pyarrow.ipc.open_stream(self.output(query, "arrow")).read_all().to_pylist(),
                         [{**typed, "nested": '{"HUGEINT":[{"s":%d}]}' % big}])
        self.assertEqual(pyarrow.parquet.read_table(io.BytesIO(self.output(query, "parquet"))).to_pylist(), [typed])
        for form in ("arrow", "parquet"):
            self.assertRaisesRegex(sluice.SluiceError, "range", self.output, f"SELECT {2**63} + $n", form, "n=1")
        self.assertRaisesRegex(sluice.SluiceError, "a plan cannot", self.output, "EXPLAIN FROM P", "parquet")

    def test_comments_and_semicolons_may_surround_a_query(self):
        query = """; -- it's ;
            SELECT INTERVAL 1 DAY AS "a;", $t$ ; $$ $t$ AS b, E'\\';' AS c /* /* ; */ ' */, ';''' AS d; ; -- ' end"""
        expected = {"a;": "1 day", "b": " ; $$ ", "c": "';", "d": ";'"}
        self.assertEqual(self.row(query), expected)
        self.assertEqual(pyarrow.parquet.read_table(io.BytesIO(self.output(query, "parquet"))).to_pylist(), [expected])

    def test_on_a_terminal_a_semicolon_ends_the_query(self):
        terminal, other = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, other)
        os.write(terminal, b"SELECT ';'\nAS a;\n")
        said = self.done("sql", "G", "--format", "csv", stdin=other)
        self.assertEqual(said.out, "a\n;\n")
        self.assertIn("semicolon", said.err)


if __name__ == "__main__":
    main()
