"""Graph.query and Graph.transaction: rows, values, frames, streaming, threads and bad input."""

import concurrent.futures
import datetime
import decimal
import math
import pickle
import signal
import tracemalloc
import uuid
import zoneinfo
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import numpy
import pandas
import pyarrow
import sluice

MANY = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b "
ENDLESS = MANY + "WITH a WHERE a + b < 0 RETURN a"


class Case(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.made = self.graph.query("CREATE (:P {name: 'Ann', n: 1})-[:KNOWS {since: 2020}]->(:P {name: 'Bo'})")

    def value(self, text: str, /, **parameters: Any) -> Any:
        return self.graph.query(text, parameters).single()[0]

    def code(self, function: Any, *arguments: Any, **options: Any) -> str:
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        return caught.exception.code


class Statements(Case):
    def test_rows_are_tuples_with_names(self) -> None:
        result = self.graph.query("MATCH (p:P) RETURN p.name, count(*) AS count ORDER BY p.name")
        self.assertEqual((result.columns, list(result), len(result)), (["p.name", "count"], [("Ann", 1), ("Bo", 1)], 2))
        row = result[0]
        self.assertEqual((row["p.name"], row.count, row[-1], row[:1]), ("Ann", 1, 1, ("Ann",)))
        self.assertEqual(dict(pickle.loads(pickle.dumps(row))), {"p.name": "Ann", "count": 1})
        self.assertRaises(KeyError, lambda: row["name"])
        self.assertRaises(ValueError, result.single)
        self.assertEqual((result.receipt, result.changes, result.warnings), (None, sluice.Changes(), []))
        unknown = self.graph.query("MATCH (p:Persn) RETURN p")
        self.assertFalse(unknown)
        self.assertIn("Persn", unknown.warnings[0])

    def test_writes_have_counts_and_a_receipt(self) -> None:
        self.assertEqual(self.made.changes[:5], (2, 0, 1, 0, 4))
        newest = self.graph.log()[0]
        self.assertEqual(
            (self.made.receipt.commit, self.made.receipt.time, newest.actor), (newest.commit, newest.time, "python")
        )
        self.assertIsNone(self.graph.query("CREATE (:Q)", dry_run=True).receipt.commit)
        key = str(uuid.uuid4())
        receipts = [self.graph.query("CREATE (:Q)", operation=key, message="once").receipt for _ in range(2)]
        self.assertEqual([(each.repeated, each.operation) for each in receipts], [(False, key), (True, key)])
        self.assertEqual((self.graph.count("Q"), self.graph.log()[0].message), (1, "once"))

    def test_nodes_relationships_and_paths(self) -> None:
        ann, knows, bo, path = self.graph.query("MATCH p = (a)-[r]->(b) RETURN a, r, b, p").single()
        self.assertEqual(
            (ann.labels, ann.properties, bo["name"], bo.get("n")), (["P"], {"name": "Ann", "n": 1}, "Bo", None)
        )
        self.assertEqual((knows.type, knows.start, knows.end, knows["since"]), ("KNOWS", ann.id, bo.id, 2020))
        self.assertEqual(path, sluice.Path((ann, bo), (knows,)))
        self.assertEqual({self.value("MATCH (n) WHERE elementId(n) = $id RETURN n", id=bo.id)}, {bo})
        self.assertRaisesRegex(TypeError, "elementId", self.value, "RETURN $n", n=ann)

    def test_values_come_back_as_they_went(self) -> None:
        zone = zoneinfo.ZoneInfo("Europe/Rome")
        for value in (
            None,
            True,
            -(2**63),
            1.0,
            1e300,
            math.inf,
            "a\nü😀",
            '{"$date"',
            b"\0\xff",
            [1, [2.5, None]],
            {"$date": "no"},
            {"a": {"$map": {"$node": 1}}},
            datetime.date(1, 1, 1),
            datetime.time(1, 2, 3, 4),
            datetime.time(1, tzinfo=datetime.timezone(-datetime.timedelta(minutes=90))),
            datetime.datetime(2020, 1, 2, 3, 4),
            datetime.datetime(2020, 7, 2, 3, 4, 5, 6, zone),
        ):
            back = self.value("RETURN $x", x=value)
            self.assertEqual(back, value)
            self.assertIsInstance(back, type(value))
        for value, wanted in (
            (numpy.arange(2), [0, 1]),
            (numpy.float32(0.5), 0.5),
            (pandas.NA, None),
            ((1, 2), [1, 2]),
            (decimal.Decimal("2.50"), 2.5),
            (numpy.datetime64(10**9, "ns"), datetime.datetime(1970, 1, 1, 0, 0, 1)),
        ):
            self.assertEqual(self.value("RETURN $x", x=value), wanted)
        self.assertTrue(math.isnan(self.value("RETURN $x", x=math.nan)))
        for delta in (datetime.timedelta(1, 2, 3), datetime.timedelta(microseconds=-1)):
            self.assertEqual(self.value("RETURN $x", x=delta).to_timedelta(), delta)

    def test_temporal_values_keep_what_python_cannot(self) -> None:
        for kind, text in (
            ("datetime", "2020-07-02T03:04:05.000000007+02:00[Europe/Rome]"),
            ("date", "+10000-01-01"),
            ("localtime", "01:02:03.123456789"),
            ("duration", "P1Y2M-3DT4H5.000000006S"),
        ):
            value = pickle.loads(pickle.dumps(self.value(f"RETURN {kind}($text)", text=text)))
            self.assertEqual((value.kind, str(value)), (kind, text))
            self.assertTrue(self.value(f"RETURN $x = {kind}($text)", x=value, text=text))
        self.assertEqual((value.months, value.days, value.nanoseconds), (14, -3, 14405 * 10**9 + 6))
        later = self.value("RETURN date('2020-01-31')") + datetime.timedelta(1)
        self.assertEqual((str(later), self.value("RETURN $x.month", x=later)), ("2020-02-01", 2))

    def test_frames(self) -> None:
        result = self.graph.query(
            "MATCH (p:P) RETURN p.name AS name, p.n AS n, p, coalesce(p.n, 'x') AS mixed, "
            "datetime('2020-01-01T01:00+01:00') AS at, duration('P1D') AS long ORDER BY name"
        )
        table, frame = result.to_arrow(), result.to_pandas()
        self.assertEqual(
            [str(kind) for kind in table.schema.types],
            ["string", "int64", "string", "string", "timestamp[us, tz=UTC]", "string"],
        )
        self.assertEqual((table["mixed"].to_pylist(), table["at"][0].as_py().hour), (["1", '"x"'], 0))
        self.assertEqual((str(frame["n"].dtype), frame["p"][0]["name"], frame["at"][0].hour), ("Int64", "Ann", 0))
        self.assertEqual(result.to_polars().select("name", "n").rows(), [("Ann", 1), ("Bo", None)])
        empty = self.graph.query("MATCH (p:P) WHERE false RETURN p.name AS a")
        self.assertEqual(
            [each.shape for each in (empty.to_arrow(), empty.to_pandas(), empty.to_polars())], [(0, 1)] * 3
        )

    def test_large_results_stream_from_their_snapshot(self) -> None:
        with self.graph.query(MANY + "MATCH (p:P {name: 'Ann'}) RETURN b, p.n") as result:
            for b, n in result:
                self.assertEqual(n, 1)
                if b == 1:
                    self.graph.query("MATCH (p:P) SET p.n = 2")
                if b == 30000:
                    break
            self.assertRaisesRegex(ValueError, "consumed", list, result)
        kept = self.graph.query("UNWIND range(1, 30000) AS a RETURN a")
        self.graph.close()
        self.assertEqual((len(list(kept)), list(kept)[-1]), (30000, (30000,)))
        self.assertRaisesRegex(ValueError, "closed", self.graph.query, "RETURN 1")

    def test_streaming_holds_no_past_rows(self) -> None:
        text = "UNWIND range(1, 4000) AS a RETURN a, $text AS text"  # 16 MB
        for read, count in ((iter, 4000), (lambda result: result.batches(100), 40)):
            self.graph.query("RETURN 1").to_arrow()  # imports
            tracemalloc.start()
            try:
                self.assertEqual(sum(1 for _ in read(self.graph.query(text, {"text": "x" * 4000}))), count)
                self.assertLess(tracemalloc.get_traced_memory()[1], 2 << 20)
            finally:
                tracemalloc.stop()
        with self.graph.query(MANY + "RETURN b") as endless:
            self.assertEqual(next(endless.batches(3)).to_pydict(), {"b": [1, 2, 3]})

    def test_batches_share_the_types_of_the_first(self) -> None:
        def column(values: list[Any], **types: pyarrow.DataType) -> list[Any]:
            batches = self.graph.query("UNWIND $values AS v RETURN v", {"values": values}).batches(2, types)
            return list(pyarrow.Table.from_batches(batches)["v"].to_pylist())

        for values in ([0.5, 1, 2], [1, 2, None], [[1], [], []], [{"a": 1}, {"b": 2}, {"b": 3}]):
            whole = self.graph.query("UNWIND $values AS v RETURN v", {"values": values}).to_arrow()
            self.assertEqual(column(values), whole["v"].to_pylist())
        self.assertEqual(column([1, "x", "y"]), ["1", '"x"', '"y"'])
        self.assertEqual(column([None, None, 1, 2, 0.5], v=pyarrow.float64()), [None, None, 1, 2, 0.5])
        for late in (0.5, "3", True):
            self.assertRaisesRegex(ValueError, "'v' has values that do not fit", column, [1, 2, late])
        self.assertRaisesRegex(ValueError, "do not fit", column, [{"a": 1}, {"a": 2}, {"b": 3}])
        self.assertRaisesRegex(ValueError, "do not fit", column, [0.5, 0.5, 2**53 + 1])
        self.assertRaisesRegex(ValueError, "only the columns", column, [1], w=pyarrow.int64())
        self.assertEqual(list(self.graph.query("UNWIND [] AS v RETURN v").batches()), [])

    def test_a_late_failure_is_not_a_short_result(self) -> None:
        result = self.graph.query("UNWIND range(50000, 0, -1) AS a RETURN 50000 / a")
        self.assertEqual(self.code(result.all), "CONSTRAINT_TYPE")
        self.assertRaisesRegex(ValueError, "failed", result.all)

    def test_snapshots_and_read_handles_cannot_write(self) -> None:
        count = "MATCH (n) RETURN count(*)"
        self.graph.create_branch("side")
        with self.graph.snapshot("side") as before, sluice.Graph.open(self.path("G"), write=False) as reader:
            self.graph.query("CREATE (:Q)", branch="side")
            self.assertEqual(
                [each.single()[0] for each in (before.query(count), reader.query(count, branch="side"))], [2, 3]
            )
            for refusing in (before, reader):
                self.assertIn(self.code(refusing.query, "CREATE (:Q)"), ("USAGE", "PERMISSION"))
            self.graph.close()
            self.assertEqual(before.query(count).single()[0], 2)
            self.assertIn(self.code(before.query, "CREATE (:Q)"), ("USAGE", "PERMISSION"))

    def test_bad_input_and_limits(self) -> None:
        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.query("MATCH (n) RETURN m")
        self.assertEqual((caught.exception.details["class"], caught.exception.details["column"]), ("SyntaxError", 18))
        self.assertTrue(str(caught.exception).endswith("\n  MATCH (n) RETURN m\n" + " " * 19 + "^"), caught.exception)
        self.assertEqual(self.code(self.graph.query, ENDLESS, timeout=0.05), "TIMEOUT")
        self.assertEqual(self.code(self.graph.query, MANY + "RETURN collect(b)", memory="8M"), "RESOURCE_LIMIT")
        self.assertEqual(self.code(self.graph.query, "RETURN 1", branch="none"), "NOT_FOUND")
        self.code(self.value, "RETURN $x", x=2**63)
        self.assertEqual(self.code(self.value, "RETURN $x", x="\0"), "USAGE")
        for kind, arguments, options in (
            (ValueError, ["RETURN 1\0 + 1"], {}),
            (TypeError, ["RETURN $x", [1]], {}),
            (TypeError, ["RETURN $x", {"x": object()}], {}),
            (TypeError, [b"RETURN 1"], {}),
            (ValueError, ["RETURN $x", {"x": decimal.Decimal("0.1234567890123456789")}], {}),
            (ValueError, ["RETURN 1"], {"memory": "much"}),
            (ValueError, ["RETURN 1"], {"timeout": 0}),
        ):
            self.assertRaises(kind, self.graph.query, *arguments, **options)
        self.assertEqual(self.value("RETURN 1"), 1)

    def test_ctrl_c_cancels_a_statement(self) -> None:
        self.addCleanup(signal.signal, signal.SIGVTALRM, signal.signal(signal.SIGVTALRM, signal.default_int_handler))
        for text in (ENDLESS, "CREATE (:Q) WITH 1 AS one " + ENDLESS):
            signal.setitimer(signal.ITIMER_VIRTUAL, 0.05)
            self.assertRaises(KeyboardInterrupt, self.graph.query, text)
        self.assertEqual(self.value("MATCH (n) RETURN count(*)"), 2)

    def test_threads_share_a_graph(self) -> None:
        def add(_: int) -> Any:
            return self.value("MATCH (p {name: 'Ann'}) SET p.n = p.n + 1 RETURN p.n")

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(sorted(pool.map(add, range(40))), list(range(2, 42)))


class Transactions(Case):
    def test_statements_commit_together(self) -> None:
        with self.graph.transaction(message="both") as tx:
            self.assertEqual(tx.query("CREATE (:Q {a: $a})", {"a": 1}).changes.nodes_created, 1)
            seen = tx.query("MATCH (q:Q) SET q.a = q.a + 1 RETURN q.a")
            self.assertEqual(self.value("MATCH (n) RETURN count(*)"), 2)
            self.graph.query("CREATE (:Other)")
        self.assertEqual((list(seen), seen.receipt, self.value("MATCH (q:Q) RETURN q.a")), ([(2,)], None, 2))
        self.assertEqual(
            [(each.commit, each.message) for each in self.graph.log(limit=1)], [(tx.receipt.commit, "both")]
        )
        self.assertRaisesRegex(ValueError, "closed", tx.query, "RETURN 1")

    def test_an_exception_or_a_failed_statement_rolls_back(self) -> None:
        with self.assertRaises(ZeroDivisionError), self.graph.transaction() as tx:
            tx.query("CREATE (:Q)")
            raise ZeroDivisionError
        with self.assertRaises(sluice.SluiceError), self.graph.transaction() as tx:
            tx.query("CREATE (:Q)")
            self.code(tx.query, "CREATE (:Q) RETURN 1 / 0")
        with self.graph.transaction() as tx:
            tx.query("CREATE (:Q)")
            tx.rollback()
        self.assertEqual((tx.receipt, self.value("MATCH (n) RETURN count(*)")), (None, 2))

    def test_a_changed_result_is_a_conflict(self) -> None:
        tx = self.graph.transaction()
        seen = tx.query("MATCH (p {name: 'Ann'}) RETURN p.n").single()[0]
        tx.query("MATCH (p {name: 'Ann'}) SET p.n = $n", {"n": seen + 1})
        self.graph.query("MATCH (p {name: 'Ann'}) SET p.n = 10")
        self.assertEqual(self.code(tx.commit), "WRITE_CONFLICT")
        self.assertEqual(self.value("MATCH (p {name: 'Ann'}) RETURN p.n"), 10)


if __name__ == "__main__":
    main()
