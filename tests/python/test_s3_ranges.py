"""Lookups, hops, searches and small writes fetch ranges, verify them, and turn to whole files when that is cheaper."""

import itertools
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import numpy
import pyarrow
from support.program import main
from support.s3 import S3Test
from support.s3_proxy import in_turn

import support.package  # noqa: F401

import sluice  # noqa: E402

ROWS, DIMENSIONS, MB = 4000, 384, 1000000
PROPERTIES = {"id": "int64", "name": "string", "rank": "int64", "text": "string?", "emb": f"vector<{DIMENSIONS}>"}
DOC = {"key": "id", "properties": PROPERTIES, "unique": [["name"]]}
DICE = numpy.random.default_rng(1)
TEXTS = [" ".join(f"w{word}x" for word in row) for row in DICE.integers(0, 3000, (ROWS, 80))]
TEXTS[5::100] = [None] * (ROWS // 100)
VECTORS = DICE.integers(1, 256, (ROWS, DIMENSIONS)).astype("float32")
DOCS = pyarrow.table({"id": range(ROWS), "name": [f"doc {i}" for i in range(ROWS)], "rank": range(ROWS), "text": TEXTS,
                      "emb": pyarrow.FixedSizeListArray.from_arrays(VECTORS.ravel(), DIMENSIONS)})
LOOKUP = "MATCH (d:Doc {name: 'doc %d'}) RETURN d.text AS text, d.emb AS emb"


def expect(row):
    return {"text": TEXTS[row], "emb": VECTORS[row].tolist()}


def is_range(request):
    return "range" in request.headers


class Ranges(S3Test):
    def setUp(self):
        super().setUp()
        self.graph, self.machines = self.url("g"), itertools.count()
        self.writer = dict(self.environment)
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        self.proxy = self.use_proxy()

    def create(self, schema):
        """A handle with a cache of its own, whose requests are not counted."""
        os.environ.update(self.writer)
        return self.enterContext(sluice.Graph.create(self.graph, schema))

    def load_docs(self, **more):
        graph = self.create({"nodes": {"Doc": {**DOC, **more}}})
        graph.load({"Doc": DOCS})
        graph.optimize(no_compress=True)
        graph.gc(keep=1)  # leaves one fragment
        self.go_cold()
        return graph

    def go_cold(self, **variables):
        self.cache = Path(self.path(f"machine-{next(self.machines)}"))
        self.environment.update(SLUICE_CACHE_DIR=str(self.cache), **variables)
        os.environ.update(self.environment)
        self.proxy.requests.clear()
        self.proxy.reply_sizes.clear()

    def sizes(self, part):
        return {key: size for key, size in self.server.sizes(self.bucket, "g/").items() if part in key}

    def requests(self, part):
        return [request for request in self.proxy.requests if part in request.key]

    def assert_traffic(self, size, requests):
        seen = [(request.key[-16:], request.headers.get("range")) for request in self.proxy.requests]
        self.assertLessEqual(sum(self.proxy.reply_sizes), size, seen)
        self.assertLessEqual(len(seen), requests, seen)

    def cold(self, verb, *words, size=MB, requests=20):
        self.go_cold()
        lines = self.done(verb, self.graph, *words, "--json").lines
        self.assert_traffic(size, requests)
        return lines

    def look_up(self, row, **options):
        self.assertEqual(self.done("query", self.graph, LOOKUP % row, "--json", **options).lines, [expect(row)])

    def check_get(self, source, row):
        found = source.get("Doc", row)
        self.assertEqual({"text": found["text"], "emb": found["emb"]}, expect(row))

    # ---- what is fetched ----

    def check_each_state(self, graph, target, more=lambda row: None):
        os.environ["SLUICE_TEST_BORROW"] = "1"
        update = DOCS.select(["id", "name"]).append_column("rank", pyarrow.array(range(1, ROWS + 1)))
        for row, change in (
            (700, lambda: graph.load({target: DOCS})),
            (1400, lambda: graph.load({target: update}, mode="upsert")),
            (2100, lambda: (graph.query("MATCH (d:Doc {name: 'doc 9'}) DELETE d"), graph.optimize(no_compress=True))),
            (2800, lambda: graph.optimize(compress=True)),
        ):
            change()
            self.assertEqual(self.cold("query", LOOKUP % row), [expect(row)])
            more(row)
            self.cold("query", f"MATCH (d:Doc {{name: 'doc {row}'}}) SET d.rank = -1", requests=26)
            self.assertEqual(self.cold("query", LOOKUP % row), [expect(row)])

    def test_one_row_by_type(self):
        def read_in_other_ways(row):
            self.assertEqual(self.cold("get", "Doc", str(row), requests=10)[0]["emb"], expect(row)["emb"])
            self.assertEqual(self.cold("scan", "Doc", "--where", f"id = {row}", "--columns", "text,emb"), [expect(row)])
            self.assertEqual(self.cold("sql", f"SELECT text, emb FROM Doc WHERE name = 'doc {row}'"), [expect(row)])

        self.check_each_state(self.create({"nodes": {"Doc": DOC}}), "Doc", read_in_other_ways)

    def test_one_row_by_label(self):
        graph = self.create(None)
        graph.query("CREATE CONSTRAINT FOR (d:Doc) REQUIRE d.name IS UNIQUE")
        self.check_each_state(graph, ":Doc")
        self.assertEqual(self.cold("sql", "SELECT text, emb FROM Doc WHERE name = 'doc 3500'"), [expect(3500)])
        self.cold("load", ":Doc=" + self.write("one.csv", "name,rank\ndoc 3500,1\n"), "--mode", "upsert", requests=60)
        self.assertEqual(self.cold("query", LOOKUP % 3500), [expect(3500)])

    def test_a_fragment_without_checksums_of_blocks_gives_whole_buffers(self):
        os.environ["SLUICE_TEST_WITHOUT"] = "block-sums"
        self.load_docs()
        self.assertNotIn(b"sluice.blocks", self.server.get(self.bucket, *self.sizes("/fragments/")))
        self.assertEqual(self.cold("query", "MATCH (d:Doc {id: 7}) RETURN d.name AS name"), [{"name": "doc 7"}])
        self.look_up(777)

    def test_a_row_of_many_columns_takes_few_rounds(self):
        columns = {f"c{i}": numpy.arange(2000) + i for i in range(60)}
        properties = {**PROPERTIES, **dict.fromkeys(columns, "int64")}
        graph = self.create({"nodes": {"Doc": {**DOC, "properties": properties}}})
        graph.load({"Doc": pyarrow.table({**dict(zip(DOCS.column_names, DOCS.slice(0, 2000).columns)), **columns})})
        (found,) = self.cold("get", "Doc", "77", size=1.5 * MB)
        self.assertEqual([found[name] for name in columns], list(range(77, 137)))

    def test_a_narrow_row_comes_with_its_batch(self):
        columns = {f"c{i}": numpy.arange(200000) + i for i in range(8)}
        graph = self.create({"nodes": {"N": {"key": "c0", "properties": dict.fromkeys(columns, "int64")}}})
        graph.load({"N": pyarrow.table(columns)})
        (found,) = self.cold("get", "N", "70000", size=5 * MB, requests=10)
        self.assertEqual([found[name] for name in columns], list(range(70000, 70008)))

    def test_tiers_serve_unique_values_and_shared_runs(self):
        properties = {"id": "int64", "other": "int64", "rank": "int64", "text": "string?"}
        graph = self.create({"nodes": {"Doc": {"key": "id", "properties": properties, "unique": [["other"]]}}})
        rows = DOCS.select(["id", "rank", "text"]).append_column("other", pyarrow.array(range(ROWS, 0, -1)))
        for first in range(0, ROWS, 500):
            graph.load({"Doc": rows.slice(first, 500)})
        os.environ["SLUICE_TEST_BORROW"] = "1"
        graph.load({"Doc": [{"id": i, "rank": -i} for i in range(ROWS) if i % 100]}, mode="upsert")
        for row, rank in ((1200, 1200), (1201, -1201)):  # in a lender, and in its thin fragment
            for condition in (f"id = {row}", f"other = {ROWS - row}"):  # each value is another row's key too
                for words in (("query", f"MATCH (d:Doc) WHERE d.{condition} RETURN d.rank AS rank"),
                              ("scan", "Doc", "--where", condition, "--columns", "rank")):
                    self.assertEqual(self.cold(*words), [{"rank": rank}])
                    self.assertLessEqual(len(self.requests("/keys/")), 3)

    def test_hops_and_lookups_in_large_runs_and_indexes(self):
        count, ids = 150000, numpy.arange(150000)
        values = numpy.random.default_rng(1).permutation(count) * 1000003  # packing would shrink a line to nothing
        node = {"key": "id", "properties": {"id": "int64", "v": "int64"},
                "indexes": {"v": {"kind": "sorted", "on": "v"}}}
        graph = self.create({"nodes": {"N": node}, "edges": {"E": {"from": "N", "to": "N"}}})
        graph.load({"N": pyarrow.table({"id": ids, "v": values}),
                    "E": pyarrow.table({"from": ids, "to": ids * 7 % count})}, index=True)
        hops = "UNWIND range(1, %d) AS i MATCH (:N {id: 400 * i})-[:E]->(n) RETURN sum(n.v) AS v"
        self.assertEqual(self.cold("query", hops % 1), [{"v": values[2800]}])
        for part in ("/keys/", "/indexes/", "/fragments/"):
            self.assertEqual({is_range(request) for request in self.requests(part)}, {True}, part)
        self.assertEqual(self.cold("query", f"MATCH (n:N {{v: {values[99]}}}) RETURN n.id AS id"), [{"id": 99}])
        self.assertEqual({is_range(request) for request in self.requests("derived/")}, {True})

        total = [{"v": sum(values[2800 * i % count] for i in range(1, 301))}]
        self.assertEqual(self.cold("query", hops % 300, size=sum(self.sizes("/tables/").values()), requests=60), total)
        for turn in range(12):  # a damaged range moves the reader to the whole file in the middle of its work
            self.proxy.rule = in_turn(*[None] * turn, "flip-reply", when=is_range)
            self.go_cold()
            self.assertEqual(self.done("query", self.graph, hops % 300, "--json").lines, total)
        self.go_cold(SLUICE_TEST_MAPPINGS="1", SLUICE_CACHE_SIZE="1")  # runs are mapped again for each probe
        self.assertEqual(self.done("query", self.graph, hops % 300, "--json").lines, total)

    def test_searches(self):
        self.load_docs(indexes={"t": {"kind": "text", "on": "text"}, "v": {"kind": "vector", "on": "emb"}})
        for size, query in ((0.8 * MB, ("--text", "w7x")), (2.5 * MB, ("--vector", str(VECTORS[77].tolist())))):
            words = ("Doc", *query, "--limit", "2", "--columns", "id,text")
            expected = self.done("search", self.graph, *words, "--json", env=self.writer).lines
            self.assertEqual(len(expected), 2)
            self.assertEqual(self.cold("search", *words, size=size), expected)
            self.assertTrue(any(map(is_range, self.requests("derived/"))))
            for faults in (["flip-reply"], [(404, "NoSuchKey")] * 9):  # after the footer
                self.proxy.rule = in_turn(None, *faults, when=lambda request: "derived/" in request.key)
                self.assertEqual(self.cold("search", *words, size=12 * MB, requests=40), expected)
            self.proxy.rule = None

    def test_many_lookups_and_scans_cost_little_more_than_the_files(self):
        self.load_docs()
        stored = sum(self.sizes("/tables/").values())
        sums = " RETURN sum(size(d.text)) AS a, sum(d.emb[383]) AS b"
        expected = [{"a": sum(len(text or "") for text in TEXTS), "b": float(VECTORS[:, 383].sum())}]
        for match in ("MATCH (d:Doc)", f"UNWIND range(1, {ROWS}) AS i MATCH (d:Doc {{id: i * 1237 % {ROWS}}})"):
            self.assertEqual(self.cold("query", match + sums, size=1.15 * stored, requests=36), expected)
        self.cold("query", "MATCH (d:Doc) RETURN sum(d.rank)", size=0.02 * stored, requests=8)
        self.go_cold()
        for row in range(5, ROWS, 97):  # misses add up across handles
            with sluice.Graph.open(self.graph) as graph:
                self.check_get(graph, row)
        self.assertLessEqual(len(self.requests("/fragments/")), 32)
        self.assertLessEqual(sum(self.proxy.reply_sizes), 1.2 * stored)

    def test_a_statement_over_many_fragments_soon_takes_one_request_for_each(self):
        graph = self.create({"nodes": {"Doc": DOC}})
        for first in range(0, ROWS, 200):
            graph.load({"Doc": DOCS.slice(first, 200)})
        graph.gc(keep=1)
        files, stored = len(self.sizes("/fragments/")), sum(self.sizes("/tables/").values())
        self.assertGreater(files, 5)
        lookups = f"UNWIND range(1, {ROWS}) AS i MATCH (d:Doc {{id: i * 1237 % {ROWS}}})"
        for match, more in (("MATCH (d:Doc)", 12), (lookups, 60)):
            found = self.cold("query", match + " RETURN sum(d.emb[0]) AS s", size=1.2 * stored, requests=files + more)
            self.assertEqual(found, [{"s": float(VECTORS[:, 0].sum())}])

    # ---- faults ----

    def count_ranges(self):
        self.look_up(777)
        count = sum(map(is_range, self.proxy.requests))
        self.assertGreater(count, 4)
        return count

    def test_damaged_and_failed_requests(self):
        self.load_docs()
        for turn in range(self.count_ranges()):
            self.proxy.rule = in_turn(*[None] * turn, "flip-reply", when=is_range)
            self.assertEqual(self.cold("query", LOOKUP % 777, size=10 * MB), [expect(777)])
            self.assertFalse(is_range(self.requests("/fragments/")[-1]))
            self.proxy.rule = in_turn(*[None] * turn, "cut-reply", (403, "AccessDenied"), when=is_range)
            self.go_cold()
            with sluice.Graph.open(self.graph) as graph:
                with self.assertRaises(sluice.SluiceError) as raised:
                    list(graph.query(LOOKUP % 777))
                self.assertEqual(raised.exception.code, "PERMISSION")
                self.check_get(graph, 777)
            self.assert_traffic(MB, 22)

    def test_damage_in_the_store_is_reported(self):
        self.load_docs()
        (key,) = self.sizes("/fragments/")
        content = self.server.get(self.bucket, key)
        self.server.put(self.bucket, key, content.replace(VECTORS[777].tobytes(), VECTORS[778].tobytes()))
        self.look_up(3900)
        self.assertIn("is not what was written", self.refused(6, "query", self.graph, LOOKUP % 777).err)

    def test_a_hole_that_is_marked_as_present_is_not_read(self):
        """A power loss may keep a mark and lose its page."""
        self.load_docs()
        self.look_up(777)
        (size,) = self.sizes("/fragments/").values()
        copy = max(self.cache.glob("*/objects/*"), key=lambda path: path.stat().st_size)
        at = self.server.get(self.bucket, *self.sizes("/fragments/")).index(VECTORS[300].tobytes())
        with open(copy, "r+b") as file:
            file.seek(size + at // 4096 - 20)
            file.write(b"\1" * 40)
        self.look_up(300)
        self.assertFalse(copy.exists())

    def test_kills_while_a_copy_is_filled(self):
        self.load_docs()
        for hit in range(1, self.count_ranges() + 1):
            self.go_cold()
            failpoint = {"SLUICE_FAILPOINT": f"cache.before_admit=kill@{hit}"}
            self.assertEqual(self.run_program("query", self.graph, LOOKUP % 777, env=failpoint).code, -9)
            self.look_up(777)
            self.assert_traffic(MB / 2, 16)

    def test_a_tiny_or_deleted_cache(self):
        self.load_docs()
        for bound in (1, 150000):
            self.go_cold(SLUICE_CACHE_SIZE=str(bound))
            self.look_up(777)
            self.assert_traffic(MB / 2, 16)
            self.assertLessEqual(sum(path.stat().st_blocks * 512 for path in self.cache.glob("*/objects/*")), bound)
        self.go_cold(SLUICE_CACHE_SIZE="1G")
        with sluice.Graph.open(self.graph) as graph:
            self.check_get(graph, 777)
            shutil.rmtree(self.cache)
            self.look_up(100)  # another copy now has the name of the one that the handle has mapped
            for row in (100, 777, 3900):
                self.check_get(graph, row)

    def test_processes_and_threads_share_a_cache(self):
        self.load_docs()
        readers = [self.start("query", self.graph, LOOKUP % 777, "--json") for _ in range(4)]
        self.assertEqual([self.finish(reader).lines for reader in readers], [[expect(777)]] * 4)
        self.assert_traffic(MB / 2, 20)

        def read(first):
            with sluice.Graph.open(self.graph) as graph:
                for row in range(first, ROWS, 211):
                    self.check_get(graph, row)

        with ThreadPoolExecutor(4) as threads:
            list(threads.map(read, (0, 5, 70, 140)))
        self.assertLessEqual(sum(self.proxy.reply_sizes), 1.3 * sum(self.sizes("/tables/").values()))

    def test_gc_between_two_ranges(self):
        writer = self.load_docs()
        with sluice.Graph.open(self.graph) as graph:
            with graph.snapshot() as snapshot:
                self.check_get(snapshot, 777)
                writer.load({"Doc": DOCS.slice(300, 1)}, mode="overwrite")
                writer.gc(keep=1)
                with self.assertRaises(sluice.SluiceError) as raised:
                    snapshot.get("Doc", 300)
                self.assertEqual(raised.exception.code, "READ_SET_CHANGED")
                self.check_get(snapshot, 777)
            self.check_get(graph, 300)

    def check_gc_of_replaced_files(self, loads, directory):
        count, total = 1 << 16, 1 << 18  # enough edges for adjacency to serve as runs
        node = {"key": "id", "properties": {"id": "int64"}}
        writer = self.create({"nodes": {"N": node}, "edges": {"E": {"from": "N", "to": "N"}}})
        writer.load({"N": pyarrow.table({"id": range(count)})})
        for first in range(0, total, total // loads):
            lines = "".join(f"{i // 4},{i % count}\n" for i in range(first, first + total // loads))
            writer.load({"E": self.path(self.write("e.csv", "from,to\n" + lines))}, workers=0)
        self.go_cold()
        with sluice.Graph.open(self.graph) as graph:
            for key in range(8):
                found = pyarrow.table(graph.scan("E", where=f"from = {key}"))
                self.assertEqual(found["to"].to_pylist(), list(range(4 * key, 4 * key + 4)))
                graph.mutate([{"op": "delete", "node": "N", "key": 1000 + key, "detach": True}])
                if key == 0:
                    files = {request.key for request in self.requests(directory) if is_range(request)}
                    writer.index()
                    writer.gc(keep=1)
                    self.assertTrue(files - set(self.sizes(directory)))

    def test_gc_of_a_run_that_an_index_has_replaced(self):
        self.check_gc_of_replaced_files(2, "/keys/")  # each load is small enough to write runs

    def test_gc_of_adjacency_that_an_index_has_replaced(self):
        self.check_gc_of_replaced_files(1, "/indexes/")


if __name__ == "__main__":
    main()
