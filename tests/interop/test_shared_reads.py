#!/usr/bin/env python3
"""Tasks share a large row group or compressed batch, and one query reads several small Parquet files. Rows and errors
are those of reading each file alone."""

import datetime
import glob
import gzip
import json
import os
import random
import resource

import numpy
import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet as pq

from support.program import ProgramTest, main, seed_of_run

PROPERTIES = {
    "id": "int64",
    "n": "int32?",
    "text": "string?",
    "v": "vector<64>?",
    "at": "timestamp?",
    "doc": "json?",
    "part": "string?",
    "file_index": "int64?",
}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": PROPERTIES}}}


def wide_rows(count):
    """About 300 bytes a row, which do not compress."""
    dice = numpy.random.default_rng(1)
    vectors = pa.FixedSizeListArray.from_arrays(pa.array(dice.random(count * 64, numpy.float32)), 64)
    texts = pa.array(dice.integers(0, 2**62, count), mask=numpy.arange(count) % 7 == 0).cast(pa.string())
    return pa.table({"id": numpy.arange(count), "n": numpy.arange(count) % 100, "text": texts, "v": vectors})


class Reads(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.environment["SLUICE_TEST_TASK_INPUTS"] = "512"  # also in loads of a few

    def fragments(self, graph):
        return sum(
            len(names) for folder, _, names in os.walk(self.path(graph + "/tables")) if folder.endswith("fragments")
        )

    def damage(self, name, offset, length):
        with open(self.path(name), "r+b") as file:
            file.seek(offset)
            file.write(b"\xff" * length)


class LargeGroups(Reads):
    def loads_in_pieces(self, name, table, least, workers=("1", "3")):
        for count in workers:
            graph = f"{name}-{count}"
            self.init(SCHEMA, graph)
            self.load("P=" + name, "--workers", count, graph=graph)
            self.assertGreaterEqual(self.fragments(graph), least, graph)
            self.done("export", graph, graph + ".out", "--format", "arrow")
            found = pyarrow.feather.read_table(self.path(graph + ".out/P.arrow"))
            for column in table.column_names:
                self.assertTrue(found[column].equals(table[column].cast(found[column].type)), (graph, column))

    def test_a_row_group_is_split(self):
        self.environment["SLUICE_TEST_CHUNK"] = "200000"
        table = wide_rows(9000)
        for name, part in ("lists", table), ("hidden", table.append_column("file_row_number", table["n"])):
            pq.write_table(part, self.path(name), data_page_size=20000, use_dictionary=False)
        self.loads_in_pieces("lists", table, 10)
        self.load("P=hidden", "--ignore-unknown", "--workers", "2")
        self.assertEqual([row["id"] for row in self.rows("P", "G", "--columns", "id")], list(range(9000)))

    def test_row_groups_are_spread_over_the_chunks(self):
        self.environment["SLUICE_TEST_CHUNK"] = "200000"
        pq.write_table(wide_rows(9000), self.path("groups"), row_group_size=1000)
        self.load("P=groups")
        paths = glob.glob(self.path("G/tables/*/fragments/*.arrow"))
        sizes = [pyarrow.feather.read_table(path).num_rows for path in paths]
        self.assertEqual(sum(sizes), 9000)
        self.assertLessEqual(max(sizes), 1000, sizes)

    def test_a_row_group_of_one_page_is_not(self):
        self.environment["SLUICE_TEST_CHUNK"] = "200000"
        pq.write_table(wide_rows(3000), self.path("p"), data_page_size=1 << 30, use_dictionary=False)
        self.load("P=p")
        self.assertEqual(self.fragments("G"), 1)

    def test_a_compressed_batch_is_split(self):
        table = wide_rows(40000)
        views = table.set_column(2, "text", table["text"].cast(pa.string_view()).combine_chunks())
        for codec, part, workers in ("lz4", table, ("1", "3")), ("zstd", views, ("2",)):
            pyarrow.feather.write_feather(part, self.path(codec), compression=codec)
            self.loads_in_pieces(codec, table, 3, workers)

    def test_faults_do_not_depend_on_the_workers(self):
        self.environment["SLUICE_TEST_CHUNK"] = "200000"
        table = wide_rows(9000)
        table = table.set_column(1, "n", pa.array([2**40 if i == 8000 else 0 for i in range(9000)]))
        pq.write_table(table, self.path("p"), data_page_size=20000, use_dictionary=False)
        self.assertIn("p:8001: column n", self.refused(4, "load", "G", "P=p").err)
        self.damage("p", os.path.getsize(self.path("p")) // 2, 300000)
        said = {self.refused(4, "load", "G", "P=p", "--workers", count).err.splitlines()[0] for count in "124"}
        self.assertEqual(len(said), 1, said)
        self.assertIn("not a valid Parquet file", said.pop())

    def test_damage_late_in_a_compressed_buffer_is_found(self):
        pyarrow.feather.write_feather(wide_rows(40000), self.path("p"), compression="zstd")
        self.damage("p", os.path.getsize(self.path("p")) * 3 // 4, 300000)
        said = {self.refused(4, "load", "G", "P=p", "--workers", count).err.splitlines()[0] for count in "13"}
        self.assertEqual(len(said), 1, said)
        self.assertIn("column v: a buffer does not decompress", said.pop())


class SmallFiles(Reads):
    def files(self, tables, folder=lambda number: "p", **options):
        for number, table in enumerate(tables):
            os.makedirs(self.path(folder(number)), exist_ok=True)
            pq.write_table(table, self.path(f"{folder(number)}/{number:02}.parquet"), **options)

    def test_files_keep_their_own_metadata(self):
        def indexed(start, count):
            index = {"kind": "range", "name": "id", "start": start, "stop": start + count, "step": 1}
            return pa.table(
                {"n": pa.array(range(count), pa.int64())}, metadata={"pandas": json.dumps({"index_columns": [index]})}
            )

        self.files([indexed(10 * i, i % 4) for i in range(40)])
        self.load("P=p")
        self.assertEqual(
            [(row["id"], row["n"]) for row in self.rows("P")],
            [(10 * i + k, k) for i in range(40) for k in range(i % 4)],
        )

    def test_more_files_than_descriptors(self):
        self.files([pa.table({"id": [i]}) for i in range(180)])
        for name in sorted(os.listdir(self.path("p")))[::2]:  # DuckDB reads these from copies
            with open(self.path("p/" + name), "rb") as file:
                packed = gzip.compress(file.read())
            self.write("p/" + name, packed)
        self.done(
            "load",
            "G",
            "P=p",
            "--workers",
            "1",
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (80, 80)),
        )
        self.assertEqual(sorted(row["id"] for row in self.rows("P")), list(range(180)))

    def test_only_the_arrow_schema_differs(self):
        self.files(
            [pa.table({"id": [i], "n": pa.array([1], kind)}) for i, kind in enumerate((pa.int64(), pa.duration("s")))]
        )
        self.assertRegex(self.refused(4, "load", "G", "P=p").err, "01.parquet:1: column n: .*[dD]uration")

    def test_names_that_differ_by_case(self):
        self.files([pa.table({"id": [i], "doc": [{"a": i, "A": -i}]}) for i in range(1, 4)])
        self.load("P=p")
        self.assertEqual([row["doc"] for row in self.rows("P")], [{"a": i, "A": -i} for i in range(1, 4)])

    def test_a_column_named_like_the_number_of_the_file(self):
        self.files([pa.table({"id": [i], "file_index": [0]}) for i in range(3)], lambda number: f"p/part={number}")
        self.load("P=p")
        self.assertEqual([(row["part"], row["file_index"]) for row in self.rows("P")], [(str(i), 0) for i in range(3)])

    def test_an_inexact_int96_names_its_file(self):
        times = [[0, 1000], [2000, 3000], [4000, 5001], [6000, 7000]]
        self.files(
            [
                pa.table({"id": [2 * i, 2 * i + 1], "at": pa.array(at, pa.timestamp("ns"))})
                for i, at in enumerate(times)
            ],
            use_deprecated_int96_timestamps=True,
        )
        self.assertIn("p/02.parquet:2: column at: the timestamp", self.refused(4, "load", "G", "P=p").err)
        os.remove(self.path("p/02.parquet"))
        self.load("P=p")
        self.assertEqual(
            [datetime.datetime.fromisoformat(row["at"]).microsecond for row in self.rows("P")], [0, 1, 2, 3, 6, 7]
        )

    def test_a_footer_that_lost_its_row_groups_is_not_an_empty_file(self):
        self.files([pa.table({"id": [i]}) for i in range(3)], store_schema=False)
        with open(self.path("p/01.parquet"), "rb") as file:
            data = file.read()
        rows_then_groups = b"\x16\x02\x19\x1c"  # in Thrift: one row; a list of one struct
        self.assertEqual(data.count(rows_then_groups), 1)
        self.write("p/01.parquet", data.replace(rows_then_groups, b"\x16\x02\x00\x1c"))
        self.assertIn("01.parquet:1: not a valid Parquet file", self.refused(4, "load", "G", "P=p").err)

    def test_a_damaged_file_fails_as_it_does_alone(self):
        dice = random.Random(seed_of_run())
        tables = [pa.table({"id": [2 * i, 2 * i + 1], "text": ["a", "b"]}) for i in range(4)]
        for round_number in range(200 if os.environ.get("SLUICE_LONG") == "1" else 4):
            self.files(tables)
            size = os.path.getsize(self.path("p/02.parquet"))
            self.damage("p/02.parquet", *((4, 20) if round_number == 0 else (dice.randrange(4, size - 4), 1)))
            alone, among = (self.run_program("load", "G", "P=" + path, "--dry-run") for path in ("p/02.parquet", "p"))
            self.assertIn(alone.code, (4,) if round_number == 0 else (0, 4), alone.err)
            if "KEY_CONFLICT" not in among.err:  # the damage may have changed an id
                self.assertEqual((among.code, among.err.split("\n")[0]), (alone.code, alone.err.split("\n")[0]))


if __name__ == "__main__":
    main()
