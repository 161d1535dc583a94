"""Frames of large results are built from columns, and equal those that are built from the rows."""

from collections.abc import Callable
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import numpy
import pandas
import pyarrow
import sluice
from sluice import _columns
from sluice._library import ffi, lib
from sluice.result import from_pieces

ROWS = 300
PLAIN = {
    "i": "int64",
    "[-9223372036854775808, null, 9223372036854775807][i % 3]": "int64",
    "CASE WHEN i > 290 THEN i END": "int64",
    "[i / 7.0, -0.0, 1e300, 5e-324, 0.0 / 0, -1.0 / 0, null][i % 7]": "double",
    "[true, false, null][i % 3]": "bool",
    r"""['', 'é😀', 'null', '"],\\', '}\n', null][i % 6]""": "string",
    "$wide": "string",  # so that few rows make several batches
    "datetime('1969-12-31T23:59+05:30') + duration({microseconds: i * 500000})": "timestamp[us, tz=UTC]",
    "[localdatetime('2020-02-29T01:02:03.000004'), null][i % 2]": "timestamp[us]",
}
OTHERS = {
    "null": "null",
    "date('1500-01-01') + duration({days: i})": "date32[day]",
    "date({year: 9800 + i})": "string",
    "datetime('2020-01-01T00:00[Europe/Paris]')": "timestamp[us, tz=UTC]",
    "CASE WHEN i > 290 THEN 0.5 ELSE i END": "double",
    "CASE WHEN i > 290 THEN 0.5 ELSE 9007199254740993 END": "string",
    "[1, 1.0, '1', true, 0.0 / 0, null][i % 6]": "string",
    r"""[['"]\\', '{'], [], null][i % 3]""": "list<item: string>",
    "[[i / 7.0, -0.0, 1e300], null, [0.5]][i % 3]": "list<item: double>",
    "[[0.5], [], [0.5, null], [1, 0.5], [0.5, 1]][i % 5]": "list<item: double>",
    "[[0.5, -1.0 / 0], 'a', [[0.5]]][i % 3]": "string",
    "{`$date`: i}": "struct<$date: int64>",
    "reduce(l = [1, 'a'], x IN range(1, 40) | [l])": "string",
    "$bytes": "binary",
    "duration({days: i})": "string",
    "n": "string",
}
PARAMETERS = {"wide": "w" * 4000, "bytes": b"\xff\n"}


def statement(columns: dict[str, str]) -> str:
    items = ", ".join(f"{text} AS c{i}" for i, text in enumerate(columns))
    return f"MATCH (n) UNWIND range(0, {ROWS - 1}) AS i RETURN {items}"


class Columns(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.query("CREATE (:P {name: 'Ann'})")

    def ways(self, text: str) -> list[Callable[[], sluice.Result]]:
        """Streamed, held by a transaction, and in pieces as from a host."""
        transaction = self.enterContext(self.graph.transaction())
        sent = self.graph._run("query", **sluice.snapshot.query_request(text, PARAMETERS)).output
        return [lambda: self.graph.query(text, PARAMETERS), lambda: transaction.query(text, PARAMETERS),
                lambda: from_pieces(sent[at:at + 300000] for at in range(0, len(sent), 300000))]

    def same(self, found: Any, expected: Any) -> None:
        self.assertEqual(found.schema, expected.schema)
        for name in expected.schema.names:  # as text, for NaN and the sign of zero
            self.assertTrue(found[name].equals(expected[name]) and found[name].type != "double"
                            or repr(found[name].to_pylist()) == repr(expected[name].to_pylist()), name)

    def test_columns_equal_rows(self) -> None:
        columns = {**PLAIN, **OTHERS}
        by_rows = self.graph.query(statement(columns), PARAMETERS)
        rows, table, frame = repr(by_rows.all()), by_rows.to_arrow(), by_rows.to_pandas()
        self.assertEqual(list(map(str, table.schema.types)), list(columns.values()))
        for run in self.ways(statement(columns)):
            result = run()
            self.same(result.to_arrow(), table)
            found = result.to_pandas()
            pandas.testing.assert_frame_equal(found, frame, check_exact=True)
            found.iloc[0, 0] = found.iloc[0, 3] = 7  # the frame is the caller's own
            self.assertEqual((len(result), result.warnings), (ROWS, []))
            self.assertTrue(repr(list(result)) == rows)

    def test_plain_columns_make_no_rows(self) -> None:
        refuse = mock.Mock(side_effect=AssertionError("values became objects"))
        self.enterContext(mock.patch.object(sluice.Result, "_rows_of", refuse))
        self.enterContext(mock.patch.object(_columns.Chunks, "values", refuse))
        for run in self.ways(statement({text: type for text, type in PLAIN.items() if "CASE" not in text})):
            result, batches = run(), list(run().batches(130))
            self.assertTrue(result)
            self.assertEqual((len(result.to_pandas()), list(map(len, batches))), (ROWS, [130, 130, 40]))
            self.same(pyarrow.Table.from_batches(batches), result.to_arrow())

    def test_vectors_keep_their_digits_and_are_not_parsed_in_python(self) -> None:
        draw = numpy.random.default_rng(1)
        vectors = (draw.normal(size=(ROWS, 64)) * 10.0 ** draw.integers(-14, 6, (ROWS, 64))).astype("float32")
        schema = {"nodes": {"T": {"key": "id", "properties": {"id": "int64", "v": "vector<64>"}}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path("V"), schema))
        self.graph.load({"T": [{"id": i, "v": vector} for i, vector in enumerate(vectors)]})
        expected = [[float(str(item)) for item in vector] for vector in vectors]
        self.enterContext(mock.patch.object(_columns, "parse_lines", side_effect=AssertionError("parsed")))
        for run in self.ways("MATCH (n:T) RETURN n.v AS v ORDER BY n.id"):
            self.assertTrue(run().to_arrow()["v"].to_pylist() == run().to_pandas()["v"].tolist() == expected)

    def test_a_caller_in_c_gets_lists_only_if_it_asks(self) -> None:
        line, stream = b'[[0.5,{"$float":"NaN"}]]\n', ffi.new("struct ArrowArrayStream *")
        self.assertEqual(lib.sluice_lines_to_columns(line, len(line), 1, stream, ffi.NULL), 0)
        self.assertEqual(_columns.take_batches(stream)[0][0].to_pylist(), [line[1:-2]])
        self.assertEqual(next(_columns.batches_of([line], 1))[0].type, pyarrow.list_(pyarrow.float64()))

    def test_a_late_failure_gives_no_frame(self) -> None:
        result = self.graph.query("UNWIND range(300, 0, -1) AS i RETURN 1 / i, $wide", PARAMETERS)
        self.assertRaises(sluice.SluiceError, result.to_arrow)
        for read in (result.to_pandas, result.all):
            self.assertRaisesRegex(ValueError, "has failed", read)

    def test_nanoseconds_are_kept(self) -> None:
        late, clock = "2500-01-01T00:00:00.123456789Z", "00:00:00.123456789"
        for count in (1, 50):
            result = self.graph.query(
                f"UNWIND range(1, {count}) AS i RETURN datetime('1970-01-01T{clock}+01:00') AS a, "
                f"localdatetime('1970-01-01T{clock}'), localtime('{clock}'), datetime('{late}'), "
                f"[localtime('{clock}')]")
            table, row = result.to_arrow(), result.to_pandas().iloc[0].tolist()
            counts = [123456789 - 3600 * 10**9, 123456789, 123456789]
            self.assertEqual([str(table[i].type) for i in range(3)],
                             ["timestamp[ns, tz=UTC]", "timestamp[ns]", "time64[ns]"])
            self.assertEqual([table[i][0].value for i in range(3)], counts)
            self.assertEqual([table[i][0].as_py() for i in (3, 4)], [late, f'["{clock}"]'])
            self.assertEqual([row[0].value, row[1].value, str(row[2]), str(row[3])], [*counts[:2], clock, late])
            [batch] = result.batches(types={"a": pyarrow.timestamp("us", "UTC")})
            self.assertEqual(batch["a"][0].value, counts[0] // 1000)

    def test_invalid_lines_are_refused(self) -> None:
        line = b'["a\\"",{"b":[1]}]\n'
        self.assertEqual([each.values() for each in _columns.chunks_of(_columns.batches_of([line], 2))],
                         [['a"'], [{"b": [1]}]])
        truncated = [line[:end] + tail for end in range(1, len(line) - 1) for tail in (b"", b"\n")]
        for bad in (*truncated, b"\n", b"[1]\n", b"[1,]\n", b"[,1]\n", b"[1,2,3]\n", b"[1,2]]\n", b"[1,[0.5\n",
                    b"[1,[0.5,\n", b"{}\n"):
            with self.assertRaisesRegex(sluice.SluiceError, "line 2 is not a row of 2 values"):
                list(_columns.batches_of([line + bad], 2))

    def test_the_library_reads_columns_before_lines(self) -> None:
        graph, result, err = ffi.new("sluice_graph **"), ffi.new("sluice_result **"), ffi.new("sluice_error *")
        stream, lines, length = ffi.new("struct ArrowArrayStream *"), ffi.new("char **"), ffi.new("size_t *")
        self.assertEqual(lib.sluice_open(self.path("G").encode(), lib.SLUICE_WRITE, graph, err), 0)
        self.addCleanup(lib.sluice_close, graph[0])
        for text, rows in ((b"RETURN 7", [[7]]), (b"CREATE () RETURN 7", [[7]]), (b"CREATE ()", [])):
            self.assertEqual(lib.sluice_query(graph[0], text, ffi.NULL, ffi.NULL, result, err), 0)
            self.addCleanup(lib.sluice_result_close, result[0])
            for expected in (rows, []):
                self.assertEqual(lib.sluice_result_read_columns(result[0], stream, err), 0)
                self.assertEqual([batch[0].to_pylist() for batch in _columns.take_batches(stream)], expected)
            self.assertEqual(lib.sluice_result_read(result[0], lines, length, err), 0)
            self.assertRegex(ffi.unpack(lines[0], length[0]), rb'^\[("7")?\]\n\{.*\}\n$')


if __name__ == "__main__":
    main()
