#!/usr/bin/env python3
"""Bounds, memos and indexes find the rows that a plain comparison does, and read few others."""

import datetime
import decimal
import math
import operator
import os
import re
from pathlib import Path
from typing import Any

import pyarrow
from indexed import BY_YEAR, SMALL_PARTS, IndexTest, coverage, schema_with
from support.program import main

import sluice

ROWS = 1027  # of a fragment: enough for bounds, and no multiple of 8
NOON = datetime.datetime(1970, 1, 1, 12, tzinfo=datetime.UTC)
COLUMNS: dict[str, tuple[str, Any]] = {
    "small": ("int32?", lambda n: n),
    "falling": ("int64?", lambda n: -n << 40),
    "natural": ("uint64?", lambda n: n + ROWS),
    "single": ("float32?", lambda n: n / 4),
    "wide": ("float64?", lambda n: math.nan if n == -5 else n / 10),
    "cents": ("decimal(12,2)?", lambda n: decimal.Decimal(n) / 4),
    "word": ("string?", lambda n: f"{n + ROWS:04}"),
    "address": ("string?", lambda n: f"https://é.org{n + ROWS:04}/page"),  # its rank ends within the number
    "born": ("date?", lambda n: NOON.date() + datetime.timedelta(n)),
    "seen": ("timestamp?", lambda n: NOON + datetime.timedelta(hours=n)),
}
SIGNS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def reads(graph: sluice.Graph, text: str, parameters: dict[str, Any] | None = None) -> int:
    plan = " ".join(row[0] for row in graph.query("PROFILE " + text, parameters))
    return sum(map(int, re.findall(r"read (\d+)", plan)))


class Selection(IndexTest):
    def setUp(self) -> None:
        super().setUp()
        del os.environ[next(iter(SMALL_PARTS))]

    def ordered(self) -> tuple[sluice.Graph, list[dict[str, Any]]]:
        properties = {"id": "int64"} | {name: kind for name, (kind, _) in COLUMNS.items()}
        graph = self.create({"nodes": {"P": {"key": "id", "properties": properties}}})
        rows = [
            {"id": n} | {name: None if n == ROWS + 9 else make(n) for name, (_, make) in COLUMNS.items()}
            for n in range(-ROWS, 2 * ROWS)
        ]
        for first in range(0, len(rows), ROWS):
            graph.load({"P": pyarrow.Table.from_pylist(rows[first : first + ROWS])})
        return graph, rows

    def test_values_at_the_bounds_are_found(self) -> None:
        graph, rows = self.ordered()
        for name, (_, make) in COLUMNS.items():
            for value in map(make, (-1, ROWS)):
                given = {"v": float(value) if name == "cents" else value}
                for sign, holds in SIGNS.items():
                    test = f"{name} {sign} $v"
                    count = sum(row[name] is not None and holds(row[name], value) for row in rows)
                    nans = name == "wide" and ">" in sign  # in SQL, NaN is the greatest float
                    found = (
                        len(graph.to_arrow("P", columns=["id"], where=test, parameters=given)),
                        graph.sql(f"SELECT count(id) FROM P WHERE P.{test}", {"v": value})[0][0].as_py() - nans,
                        graph.query(f"MATCH (p:P) WHERE p.{test} RETURN count(*)", given).all()[0][0],
                    )
                    self.assertEqual(found, (count,) * 3, (test, value))
            low, high = sorted(float(each) if name == "cents" else each for each in map(make, (500, 505)))
            text = f"MATCH (p:P) WHERE p.{name} >= $a AND p.{name} < $b RETURN count(*)"
            self.assertLessEqual(reads(graph, text, {"a": low, "b": high}), ROWS, name)
            text = f"MATCH (p:P {{{name}: $v}}) RETURN p.id"
            for _ in range(3):  # the last through a hash table
                self.assertEqual([row[0] for row in graph.query(text, given)], [ROWS], name)
        for test, count in {
            "wide > 150 AND wide < 150.25": 2,
            "wide > 205.25 AND id < 9999": 2,
            "seen >= DATE '1970-01-02' AND seen < TIMESTAMP '1970-01-02 03:00:00'": 3,
            "small IN (-1027, 5000) OR small IN (1, 2 + 2000)": 3,
        }.items():
            self.assertEqual(len(graph.sql(f"FROM P WHERE {test}")), count, test)
        self.assertEqual(graph.verify()["problems"], [])

    def test_a_value_of_another_kind_compares_as_in_the_language(self) -> None:
        graph, _ = self.ordered()
        for test in (
            "p.small > -0.5 AND p.small < 1.5",
            "p.single > 0.2499999999 AND p.single < 0.5000000001",
            "p.cents > -0.001 AND p.cents < 0.251",
            "p.natural > -3 AND p.natural < 2 AND p.small < 1e30 AND p.small <> 0.5 AND p.word <> 1",
            "p.small IN [1.0, 2.5, 'a', null, 2053] OR p.word > 1 OR p.wide < 0.0 / 0.0",
            "p.word STARTS WITH '102' AND p.small > 0",
        ):
            self.assertEqual(len(graph.query(f"MATCH (p:P) WHERE {test} RETURN p.id").all()), 2, test)

    def test_the_footer_has_bounds_of_version_1(self) -> None:
        self.fill(self.create(schema_with({})), 1000, 1024)
        (path,) = Path(self.path("G")).rglob("*.arrow")
        self.assertIn(b"sluice.bounds/1\0", path.read_bytes())
        self.assertIn(b"80000000000003e8-80000000000007e7,", path.read_bytes())
        self.assertIn(f"{b'title 1000'.hex()[:-1]}-{b'title 2023'.hex()},".encode(), path.read_bytes())

    def test_lookups_of_written_rows_stay_cheap(self) -> None:
        graph = self.create(None)
        graph.query("UNWIND range(0, 4999) AS i CREATE (:P {uid: i, n: i})")
        graph.query("UNWIND range(1, 100) AS i CREATE (:P {uid: -i, n: 'uid'})")
        graph.query("CREATE (:P {uid: 7.0, n: -1})")
        text = "MATCH (p:P {uid: 7}) RETURN p.n"
        for commits in range(12):
            self.assertEqual([row[0] for row in graph.query(text)], [7, -1, *range(commits)])
            graph.query("CREATE (:P {uid: 7, n: $n})", {"n": commits})
        self.assertLess(reads(graph, text), 20)
        merged = graph.query(
            "UNWIND [8, 7, 7.0, 'x', 'x'] AS u MERGE (p:P {uid: u}) RETURN count(*), count(DISTINCT p)"
        )
        self.assertEqual(tuple(merged.all()[0]), (31, 16))

    def test_statements_build_files_that_serve_beside_other_rows(self) -> None:
        graph = self.create(None)
        graph.query("CREATE INDEX by_n FOR (p:P) ON (p.n)")
        graph.create_branch("side")
        fill = "UNWIND range(0, 4999) AS i CREATE (:P {n: i * 7919 % 5000})"
        graph.query(fill)
        with graph.transaction(branch="side") as transaction:
            transaction.query(fill)
        self.assertEqual([coverage(graph.status(), name) for name in ("main", "side")], [{"by_n": (1, 1)}] * 2)
        graph.query("CREATE (:P {n: 1.5})")
        text = "MATCH (p:P) WHERE p.n < 3 OR p.n = 4999 RETURN p.n ORDER BY p.n"
        self.assertLess(reads(graph, text), 10)
        with graph.transaction() as transaction:
            transaction.query("MATCH (a:P {n: 0}), (b:P {n: 1}), (c:P {n: 9}) DELETE a SET b.n = 9, c.n = -1")
            transaction.query("CREATE (:P {n: -2})")
            self.assertEqual([row[0] for row in transaction.query(text)], [-2, -1, 1.5, 2, 4999])

    def test_a_statement_builds_only_its_own_files(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0, 4500, no_index=True)
        self.done("query", "G", "UNWIND range(5000, 9999) AS i CREATE (:Doc {id: i})")
        self.assertEqual(coverage(graph.status()), {"by_year": (1, 2)})

    def test_a_large_decimal_equals_the_float_that_it_reads_as(self) -> None:
        graph = self.create({"nodes": {"P": {"properties": {"z": "decimal(30,0)"}}}})
        graph.query("CREATE (:P {z: 1152921504606846976})")
        merged = graph.query("UNWIND [2.0^60, 2.0^60] AS z MATCH (p:P {z: z}) MERGE (:P {z: z}) RETURN count(*)")
        self.assertEqual((merged.all(), graph.count("P")), ([(2,)], 1))

    def test_what_a_search_decompresses_is_not_its_memory(self) -> None:
        graph = self.create({"nodes": {"P": {"properties": {"s": "string"}}}})
        for _ in range(8):
            graph.load({"P": {"s": [f"{i:0500}" for i in range(2000)]}}, compress=True, workers=0)
        found = graph.query("MATCH (p:P {s: $s}) RETURN count(*)", {"s": "0" * 500}, memory="2M")
        self.assertEqual(found.all(), [(8,)])

    def test_an_index_that_is_often_missed_gets_built(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0, 500)
        self.fill(graph, 500, 4500, no_index=True)
        counts = [reads(graph, "MATCH (d:Doc) WHERE d.year > 1948 RETURN d.id") for _ in range(40)]
        self.assertEqual((counts[0], counts[-1], len(self.files())), (5000, 100, 1))


if __name__ == "__main__":
    main()
