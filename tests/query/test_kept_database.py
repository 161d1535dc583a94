"""A handle keeps its DuckDB between calls, and nothing else of them."""

import os
import tempfile
import unittest
from pathlib import Path
from typing import Any

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

NODE = {"key": "id", "properties": {"id": "int64"}}


class Kept(unittest.TestCase):
    def setUp(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        self.graph = self.enterContext(sluice.Graph.create(path, {"nodes": {"P": NODE}}))

    def value(self, text: str, **options: Any) -> Any:
        return self.graph.sql(text, **options)[0][0].as_py()

    def test_a_kept_database_has_no_thread_and_shows_each_snapshot(self) -> None:
        first = self.value("SELECT current_connection_id()")
        before = self.graph.load({"P": [{"id": 1}]}).commit
        threads = len(os.listdir("/proc/self/task"))

        def is_kept() -> bool:
            self.assertIsNone(self.value("SELECT sleep_ms(50)"))  # long enough to get more threads
            return self.value("SELECT current_connection_id()") > first

        self.assertTrue(any(is_kept() for _ in range(50)))  # a call that takes a second keeps nothing
        self.assertLessEqual(len(os.listdir("/proc/self/task")), threads)
        self.assertEqual(self.value("SELECT current_setting('TimeZone')"), "UTC")
        self.graph.load({"P": [{"id": 2}]})
        self.assertEqual([self.value("SELECT sum(id) FROM P", at=at) for at in (None, before, None)], [3, 1, 3])
        self.graph.apply_schema({"nodes": {"P": NODE, "Q": NODE}})
        self.assertEqual(self.value("SELECT count(*) FROM Q"), 0)
        self.assertRaisesRegex(sluice.SluiceError, "Q does not exist", self.value, "FROM Q", at=before)

    def test_no_statement_changes_what_the_next_one_sees(self) -> None:
        state = """SELECT [(SELECT count(*) FROM duckdb_tables()),
                           (SELECT count(*) FROM duckdb_views() WHERE NOT internal),
                           (SELECT count(*) FROM duckdb_variables()), (SELECT count(*) FROM duckdb_logs), abs(-1),
                           current_setting('enable_logging')::INT]"""
        for text in (
            "EXPLAIN ANALYZE CREATE TABLE t AS SELECT 1",
            "EXPLAIN ANALYZE DROP VIEW P",
            "SET VARIABLE v = 1",
            "EXPLAIN ANALYZE CREATE MACRO abs(x) AS 7",
            "CREATE TEMP TABLE t (x INT); SELECT 1",
            "FROM enable_logging()",
            "FROM query('FROM enable' || '_logging()')",
        ):
            try:
                self.graph.sql(text)
            except sluice.SluiceError as error:
                self.assertEqual(error.code, "USAGE", text)
            self.assertEqual(self.value(state), [0, 1, 0, 0, 1, 0], text)
        self.value("SELECT setseed(0.5)")
        drawn = self.value("SELECT random()")
        self.value("SELECT setseed(0.5)")
        self.assertNotEqual(self.value("SELECT random()"), drawn)
        usual = self.value("SELECT current_setting('memory_limit')")
        self.assertEqual(self.value("SELECT current_setting('memory_limit')", memory="64M"), "48.0 MiB")
        self.assertEqual(self.value("SELECT current_setting('memory_limit')"), usual)


if __name__ == "__main__":
    main()
