#!/usr/bin/env python3
"""Parquet that pyarrow writes loads, and pyarrow reads what export writes."""

import os
import time

import pyarrow
import pyarrow.parquet

from support.program import ProgramTest, descendants, main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?", "age": "int32?"}}}}
ROWS = [{"id": i, "name": "n%d" % (i % 50) if i % 7 else None, "age": i % 90} for i in range(9000)]


class Parquet(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.environment["SLUICE_TEST_CHUNK"] = "20000"  # several row groups in each of several chunks

    def file(self, rows, name="p.parquet"):
        pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), self.path(name), row_group_size=1100)
        return name

    def test_row_groups_load_in_order_and_export_again(self):
        self.file(ROWS[:1], "it's p.parquet")  # would match the next name as a pattern
        indexed = [{**row, "__index_level_0__": 1} for row in ROWS]
        self.load("P=" + self.file(indexed, "it's [p].parquet"), "--workers", "2")
        self.done("export", "G", "out", "--format", "parquet")
        self.assertTrue(pyarrow.parquet.read_table(self.path("out/P.parquet")).to_pylist() == ROWS)

    def test_parts_keep_their_own_rows_and_columns(self):
        os.mkdir(self.path("P"))
        self.file(ROWS[:10], "P/part-0.parquet")
        self.file([dict(reversed(row.items())) for row in ROWS[10:20]], "P/part-1.parquet")
        self.done("import", "H", "P=P")
        self.assertEqual(self.rows("P", "H"), ROWS[:20])

    def test_partitions_become_columns_of_the_directory_type(self):
        rows = [{"id": 1, "name": "it's a/b", "age": 7}, {"id": 2, "name": None, "age": 7}]
        pyarrow.parquet.write_to_dataset(pyarrow.Table.from_pylist(rows), self.path("P"), ["age", "name"])
        self.load("P=P")
        self.assertCountEqual(self.rows("P"), rows)
        self.done("import", "H", "P")
        self.assertCountEqual(self.rows("P", "H"), [{**row, "age": "7"} for row in rows])
        os.mkdir(self.path("age=9"))
        self.load("P=" + self.file(ROWS[3:4], "age=9/no-extension"))
        self.assertIn(ROWS[3], self.rows("P"))

    def test_a_low_memory_limit_starts_fewer_workers(self):
        if self.done("version", "--json").document["build"]["sanitizers"]:
            self.skipTest("the sanitizers' own memory is far beyond any bound")
        self.environment.pop("SLUICE_WORKERS", None)
        process, most = self.start("load", "G", "P=" + self.file(ROWS), "--memory", "190M"), 0
        while process.poll() is None:
            most = max(most, len(descendants(process.pid)))
            time.sleep(0.002)
        self.assertEqual(self.finish(process).code, 0)
        self.assertLess(most, 2)

    def test_a_column_cannot_stand_in_for_the_row_number(self):
        self.load("P=" + self.file([{**row, "file_row_number": 0} for row in ROWS]), "--ignore-unknown")
        self.assertTrue(self.rows("P") == ROWS)

    def test_a_bad_value_is_named_by_its_row(self):
        self.file([{**row, "age": 2**40} if row["id"] == 7000 else row for row in ROWS])
        self.assertIn("p.parquet:7001: column age", self.refused(4, "load", "G", "P=p.parquet").err)
        self.load("P=p.parquet", "--on-error", "skip")
        self.assertEqual(len(self.rows("P")), len(ROWS) - 1)

    def test_a_damaged_or_truncated_file_loads_nothing(self):
        path = self.path(self.file(ROWS))
        with open(path, "r+b") as file:
            file.seek(pyarrow.parquet.read_metadata(path).row_group(5).column(0).data_page_offset)
            file.write(b"\xff" * 64)
        for size in (os.path.getsize(path), 5000):
            os.truncate(path, size)
            self.assertIn("not a valid Parquet file", self.refused(4, "load", "G", "P=p.parquet", "--on-error", "skip").err)
        self.assertEqual(self.rows("P"), [])


if __name__ == "__main__":
    main()
