"""A cold read downloads only its columns, into partial copies that survive kills and damage."""

import itertools
import os
import random
import threading
from pathlib import Path
from unittest import mock

import pyarrow
from support.program import TIMEOUT, main
from support.s3 import S3Test

import support.package  # noqa: F401

import sluice  # noqa: E402

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "a": "int64", "b": "int64", "text": "string?"}}}}
ROWS = 70000  # two batches
LOADS = (ROWS, 8000, 8000, 8000)
TOTAL = sum(LOADS)
STORED = 8 * TOTAL  # of one integer column


class Columns(S3Test):
    def setUp(self):
        super().setUp()
        self.graph, self.machines = self.url("g"), itertools.count()
        self.init(SCHEMA, self.graph)
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        chance = random.Random(1)
        ids = list(range(TOTAL))
        self.table = pyarrow.table(
            {
                "id": ids,
                "a": [chance.getrandbits(40) for _ in ids],
                "b": [n % 10 for n in ids],
                "text": [f"{n:020}" if n % 7 else None for n in ids],
            }
        )
        with sluice.Graph.open(self.graph) as graph:
            for first, count in zip(itertools.accumulate(LOADS, initial=0), LOADS):
                graph.load({"P": self.table.slice(first, count)})
        self.proxy = self.use_proxy()
        self.go_cold()

    def go_cold(self, **variables):
        self.cache = Path(self.path(f"machine-{next(self.machines)}"))
        self.environment.update(SLUICE_CACHE_DIR=str(self.cache), **variables)
        os.environ.update(self.environment)
        self.traffic()

    def traffic(self):
        """The bytes received and the requests for fragments since the last call."""
        received = sum(self.proxy.reply_sizes)
        requests = [request for request in self.proxy.requests if "/fragments/" in request.key]
        self.proxy.requests.clear()
        self.proxy.reply_sizes.clear()
        return received, requests

    def check_scan(self, *columns):
        with sluice.Graph.open(self.graph) as graph:
            found = pyarrow.table(graph.scan("P", columns=list(columns)))
        for column in columns:
            self.assertEqual(found[column].to_pylist(), self.table[column].to_pylist())

    def copies(self):
        return list(self.cache.glob("*/objects/*"))

    def pack_value(self):
        """The stored bytes of one value of `a`."""
        first_batch = self.table["a"][:8192].to_pylist()
        return (first_batch[100] - min(first_batch)).to_bytes(5, "little")

    def test_each_reader_transfers_little_more_than_its_columns(self):
        self.check_scan("a")
        self.assertLessEqual(self.traffic()[0], 1.25 * STORED)
        self.check_scan("a")
        self.assertEqual(self.traffic()[1], [])
        self.check_scan("b", "a")
        self.assertLessEqual(self.traffic()[0], 1.25 * STORED)
        self.check_scan("text")
        self.go_cold()
        self.check_scan("id", "a", "b", "text")
        self.assertEqual([request.headers.get("range") for request in self.traffic()[1]], [None] * len(LOADS))
        self.check_scan("a")
        self.assertEqual(self.traffic()[1], [])

        values = self.table["a"].to_pylist()
        for compacted in (False, True):  # which adds row ids and commits to the fragments
            for words, columns, expected in (
                (("sql", self.graph, "select sum(a)::bigint a from P"), 1, [sum(values)]),
                (("sql", self.graph, "select count(*) as a from P"), 0, [TOTAL]),
                (("scan", self.graph, "P", "--columns", "a", "--where", "b = 3"), 2, values[3::10]),
            ):
                self.go_cold()
                self.assertEqual([row["a"] for row in self.done(*words, "--json").lines], expected)
                received, requests = self.traffic()
                self.assertLessEqual(received if columns else len(requests), 1.25 * STORED * columns, words)
            self.go_cold()
            for words in (("verify",), ("backup", "copy"), ("optimize", "--no-compress")) if not compacted else ():
                self.done(words[0], self.graph, *words[1:])
                self.assertEqual([request for request in self.traffic()[1] if "range" in request.headers], [], words)

    def test_compressed_batches_share_requests(self):
        self.done("optimize", self.graph, "--compress")
        self.go_cold()
        self.check_scan("a")
        received, requests = self.traffic()
        self.assertLessEqual(received, 1.5 * STORED)
        self.assertLessEqual(len(requests), 3)  # the tail, the rest of the footer, and all batches

    def load_packed(self, more_columns):
        """Turns to a packed graph, and returns its fragments by key. Each column packs to 5 bytes a row."""
        names, chance = ["a", *(f"c{i}" for i in range(more_columns))], random.Random(1)
        columns = {name: [chance.getrandbits(40) for _ in range(ROWS)] for name in names}
        self.graph, self.table = self.url(f"packed{more_columns}"), pyarrow.table({"id": range(ROWS), **columns})
        properties = dict.fromkeys(self.table.column_names, "int64")
        self.init({"nodes": {"P": {"key": "id", "properties": properties}}}, self.graph)
        with sluice.Graph.open(self.graph) as graph:
            graph.load({"P": self.table})
        keys = [key for key in self.server.sizes(self.bucket, f"packed{more_columns}/tables/") if "/fragments/" in key]
        fragments = {key: self.server.get(self.bucket, key) for key in keys}
        self.assertEqual({content[:6] for content in fragments.values()}, {b"SLUICE"})
        self.go_cold()
        return fragments

    def test_a_packed_column_takes_one_request_for_each_group(self):
        for more_columns in 2, 12:
            fragments = self.load_packed(more_columns)
            self.assertLess(max(map(len, fragments.values())), 4 << 20)  # so each has one group
            for column, requests_per_fragment in ("a", 2), ("c1", 1):  # the first also fetches the footer
                self.check_scan(column)
                received, requests = self.traffic()
                self.assertLessEqual(received, 1.25 * 5 * ROWS)
                self.assertEqual(len(requests), requests_per_fragment * len(fragments))

    def test_messages_of_fixed_width_rows_are_computed(self):
        rows = 4 * 65536 + 5000
        self.graph = self.url("narrow")
        properties = {"id": "int64", "a": "int64", "b": "bool?"}
        self.init({"nodes": {"P": {"key": "id", "properties": properties}}}, self.graph)
        self.table = pyarrow.table({"id": range(rows), "a": range(rows, 0, -1), "b": [True] * rows})
        with sluice.Graph.open(self.graph) as graph:
            graph.load({"P": self.table})
            graph.optimize(no_compress=True)
        self.go_cold()
        self.check_scan("a")
        self.assertEqual(len(self.traffic()[1]), 1 + 5)  # the footer, and the column of each batch

    def test_ranges_are_fetched_in_parallel_and_survive_faults(self):
        """After the first fragment, the store answers no request for a footer until three are waiting."""
        together, keys = threading.Barrier(3, timeout=TIMEOUT / 5), []

        def rule(request):
            if "/fragments/" in request.key and request.key not in keys:
                keys.append(request.key)
                if len(keys) > 1:
                    together.wait()
                return "cut-reply"

        self.proxy.rule = rule
        self.check_scan("a")
        self.assertFalse(together.broken)
        self.assertTrue(all("range" in request.headers for request in self.traffic()[1]))

    def test_a_killed_download_or_a_damaged_copy_changes_no_result(self):
        words = ("scan", self.graph, "P", "--columns", "a", "--limit", "1")
        for hit in (1, 2):  # the footer, the column
            self.go_cold()
            killed = self.run_program(*words, env={"SLUICE_FAILPOINT": f"cache.before_admit=kill@{hit}"})
            self.assertEqual(killed.code, -9)
            self.traffic()
            self.check_scan("a")
            self.assertLessEqual(self.traffic()[0], 1.25 * STORED)
        value = self.pack_value()
        for lost, words in itertools.product((value, b"SLUICE"), ((), ("select sum(a)::bigint s from P",))):
            self.go_cold()
            self.check_scan("a")
            largest = max(self.copies(), key=lambda path: path.stat().st_size)
            with open(largest, "r+b") as file:
                file.seek(largest.read_bytes().rindex(lost))
                file.write(bytes(len(lost)))
            self.traffic()
            if words:
                total = self.done("sql", self.graph, *words, "--json").lines
                self.assertEqual(total, [{"s": sum(self.table["a"].to_pylist())}])
            else:
                self.check_scan("a")
            self.assertEqual([request.headers.get("range") for request in self.traffic()[1]], [None])
            self.assertFalse(largest.exists())

    def test_damage_in_the_store_is_found_only_where_it_is_read(self):
        sizes = self.server.sizes(self.bucket, "g/tables/")
        key = max(sizes, key=sizes.get)
        content = self.server.get(self.bucket, key)
        self.server.put(self.bucket, key, content.replace(self.pack_value(), bytes(5)))
        self.check_scan("b")
        words = ("scan", self.graph, "P", "--columns", "a")
        self.assertIn("is not what was written", self.refused(6, *words).err)
        self.server.put(self.bucket, key, content[:-100])
        self.go_cold()
        self.assertIn("bytes instead of", self.refused(6, *words).err)
        self.server.delete(self.bucket, key)
        self.go_cold()
        self.assertIn("it is missing", self.refused(6, *words).err)

    def test_partial_copies_keep_to_the_bound_and_go_with_their_objects(self):
        for bound in (1, STORED * 3 // 2):
            self.go_cold(SLUICE_CACHE_SIZE=str(bound))
            for column in ("a", "b", "id"):
                self.check_scan(column)
                self.assertLessEqual(self.traffic()[0], 1.25 * STORED)
                self.assertLessEqual(sum(path.stat().st_blocks * 512 for path in self.copies()), bound)
        self.go_cold(SLUICE_CACHE_SIZE="1G")
        self.check_scan("a")
        partial = [path for path in self.copies() if path.stat().st_size > 256 << 10]
        self.assertEqual(len(partial), len(LOADS))
        one = "P=" + self.write("one.csv", "id,a,b\n1,1,1\n")
        self.done("load", self.graph, one, "--mode", "overwrite", env={"SLUICE_CACHE_DIR": self.path("cache")})
        self.done("gc", self.graph, "--keep", "1")
        self.assertEqual([path for path in partial if path.exists()], [])


if __name__ == "__main__":
    main()
