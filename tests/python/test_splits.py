"""Splits hold each row of their commit once, whoever reads them and whatever happens to the graph meanwhile."""

import json
import os
import random
from collections import Counter
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.s3 import S3Test, without_aws
from support.seeds import has_fixed_seed

import support.package  # noqa: F401
import pyarrow
import sluice

PROPERTIES = {"id": "int64", "n": "int64?", "raw": "bytes?", "tags": "list<string>?"}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": PROPERTIES}, "Note": {"properties": {"text": "string?"}}}}
SEED = seed_of_run()


def people(first, count):
    ids = range(first, first + count)
    return {"P": pyarrow.table({"id": ids, "n": [each % 7 for each in ids]})}


class Splits:
    """Subclasses provide `location`."""

    def setUp(self):
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.location("g"), SCHEMA))

    def splits(self, count, type="P", **place):
        with self.graph.snapshot(**place) as snapshot:
            return snapshot.splits(type, count)

    def rows_of(self, split, type="P", **choice):
        with sluice.Graph.open(self.graph.path, write=False) as other:
            return other.scan(type, split=split, **choice).read_all().to_pylist()

    def fails(self, code, text, *arguments, **options):
        with self.assertRaisesRegex(sluice.SluiceError, text) as caught:
            self.rows_of(*arguments, **options)
        self.assertEqual(caught.exception.code, code)

    def test_splits_of_any_commit_hold_its_rows_once(self):
        chance, taken = random.Random(SEED), []
        for step in range(self.steps):
            key = chance.randrange(step * 100 + 1)
            if step % 8 == 0:
                self.graph.load(people(step * 100, chance.randrange(1, 100)))
            elif step % 23 == 22:
                self.graph.optimize()
            elif step % 3 == 0:
                keys = [{"id": key + each} for each in range(30)]
                self.graph.load({"P": keys}, mode="delete", on_error="skip", allow="file-empty")
            else:
                self.graph.mutate([{"op": "upsert", "node": "P", "key": key, "set": {"n": step}}])
            with self.graph.snapshot() as snapshot:  # whose fragment list is extended from the last one's
                count = chance.choice((None, 1, 2, 3, 1000))
                taken.append((snapshot.to_arrow("P").to_pylist(), snapshot.splits("P", count), snapshot.commit))
                self.assertLessEqual(len(taken[-1][1]), count or 1)
        if has_fixed_seed():
            self.assertGreater(max(len(splits) for _, splits, _ in taken), 2)
        for expected, splits, commit in taken:
            parts = [self.graph.to_arrow("P", split=split).to_pylist() for split in splits]
            self.assertEqual(sum(parts, []), expected)
            self.assertEqual([(json.loads(split)["rows"], json.loads(split)["commit"]) for split in splits],
                             [(len(part), commit) for part in parts])
            self.assertTrue(all(parts) or not expected)

    def test_columns_filters_and_limits_apply_to_a_split(self):
        for first in range(0, 4000, 1000):
            self.graph.load(people(first, 1000))
        splits = self.splits(2)
        self.graph.apply_schema({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}, allow_data_loss=True)
        self.assertEqual([json.loads(split)["rows"] for split in splits], [2000, 2000])
        found = [self.rows_of(split, columns=["n"], where="id in $ids", parameters={"ids": [8, 3000]})
                 for split in splits]
        self.assertEqual(found, [[{"n": 1}], [{"n": 4}]])
        self.assertEqual(self.rows_of(splits[1], columns=["id"], where="n = 0", limit=2), [{"id": 2002}, {"id": 2009}])
        self.assertIn("2,000", self.graph.table("P", split=splits[0])._repr_html_())

    def test_an_empty_type_has_one_empty_split(self):
        self.assertEqual([self.rows_of(split) for split in self.splits(4)], [[]])
        self.assertRaisesRegex(ValueError, "at least 1", self.splits, 0)

    def test_a_split_of_an_expired_commit_or_branch_is_refused(self):
        self.graph.load(people(0, 10))
        self.graph.create_branch("b")
        (forked,) = self.splits(1, branch="b")
        self.graph.load(people(10, 5), branch="b")
        self.graph.load(people(20, 1))
        (of_branch,), (old,) = self.splits(1, branch="b"), self.splits(1)
        self.graph.load(people(30, 1), mode="overwrite")
        self.assertEqual([len(self.rows_of(split)) for split in (forked, of_branch, old)], [10, 15, 11])
        self.graph.delete_branch("b")
        self.graph.gc(keep=1)
        for split in (of_branch, old):
            self.fails("READ_SET_CHANGED", json.loads(split)["commit"] + " has expired", split)

    def test_other_texts_are_refused(self):
        self.graph.load(people(0, 10))
        (split,) = self.splits(1)
        for text in ("", "{}", split[:-1], split.replace('"first":0', '"first":-1')):
            self.fails("USAGE", "not a split", text)
        for old, new in (('"end":1', '"end":2'), ('"first":0', '"first":5'), ('"rows":10', '"rows":9')):
            self.fails("USAGE", "does not match", split.replace(old, new))
        self.fails("USAGE", "another type", split, "Note")
        self.fails("UNSUPPORTED_FORMAT", "other than sluice-split/1", split.replace("split/1", "split/2"))
        with sluice.Graph.create(self.location("other"), SCHEMA) as other, other.snapshot() as snapshot:
            self.fails("USAGE", "another graph", snapshot.splits("P")[0])


class InDirectory(Splits, ProgramTest):
    steps = 150  # enough for incremental compactions

    def location(self, name):
        return self.path(name)

    def test_an_open_snapshot_or_scan_keeps_its_splits_readable(self):
        self.graph.load(people(0, 10))
        with self.graph.snapshot() as snapshot:
            (split,) = snapshot.splits("P")
            self.graph.load(people(30, 1), mode="overwrite")
            self.graph.gc(keep=1)
            with self.graph.snapshot() as head:
                rows = head.scan("P", split=split)
        self.graph.gc(keep=1)
        self.assertEqual(rows.read_all()["id"].to_pylist(), list(range(10)))

    def test_dask_reads_a_label_if_its_type_lacks_a_column(self):
        from sluice.dask import read

        with sluice.Graph.create(self.path("open")) as graph:
            graph.query("CREATE (:Doc {n: 1}), (:Doc:X {n: 2, x: 5})")
            frame = read(graph, "Doc", columns=["n", "x"], partitions=2)
            self.assertEqual(frame["n"].sum().compute(), 3)

    def test_dask_reads_lazily_one_commit_and_only_the_columns_it_needs(self):
        from sluice.dask import read

        self.graph.load(people(0, 100))
        self.graph.load({"P": [{"id": 100, "raw": b"\xff", "tags": ["a", None]}], "Note": [{"text": "x"}]})
        expected = self.graph.to_pandas("P")
        frame, some = read(self.graph, "P", partitions=2), read(self.graph, "P", where="n = $n", parameters={"n": 6})
        notes = read(self.graph, "Note")
        self.graph.load(people(200, 1), mode="overwrite")
        self.assertEqual((frame.npartitions, len(frame), len(some)), (2, 101, 14))
        found = frame.compute()
        self.assertEqual(found.dtypes.to_dict(), expected.dtypes.to_dict())
        self.assertEqual(frame.dtypes.to_dict(), expected.dtypes.to_dict())
        self.assertEqual((list(found["id"]), found["raw"].iloc[-1], list(found["tags"].iloc[-1])),
                         (list(range(101)), b"\xff", ["a", None]))
        self.assertEqual(list(notes[["text", "_row_id"]].compute().columns), ["text", "_row_id"])
        with mock.patch.object(sluice.Snapshot, "scan", autospec=True, side_effect=sluice.Snapshot.scan) as scan:
            self.assertEqual(frame["n"].sum().compute(), expected["n"].sum())
        self.assertEqual([call.kwargs["columns"] for call in scan.call_args_list], [["n"], ["n"]])
        self.assertRaisesRegex(sluice.SluiceError, "no column", read, self.graph, "P", columns=["m"])
        self.graph.gc(keep=1)
        self.assertRaisesRegex(sluice.SluiceError, "READ_SET_CHANGED", frame.compute)


class OnS3(Splits, S3Test):
    steps = 25

    def location(self, name):
        self.enterContext(mock.patch.dict(os.environ, {**without_aws(os.environ), **self.environment}, clear=True))
        return self.url(name)

    def test_readers_on_separate_machines_download_each_fragment_once(self):
        for first in range(0, 120000, 20000):
            self.graph.load(people(first, 20000))
        self.graph.mutate([{"op": "delete", "node": "P", "key": key} for key in (5, 70000)])
        proxy = self.use_proxy()
        os.environ.update(self.environment, SLUICE_CACHE_DIR=self.path("driver"))
        with sluice.Graph.open(self.graph.path) as driver, driver.snapshot() as snapshot:
            splits = snapshot.splits("P", 3)
        self.assertEqual([request.key for request in proxy.requests if "/fragments/" in request.key], [])
        for number, split in enumerate(splits):
            os.environ["SLUICE_CACHE_DIR"] = self.path(f"machine-{number}")
            self.assertEqual(len(self.rows_of(split)), (39999, 39999, 40000)[number])
        downloads = Counter(request.key for request in proxy.requests if "/fragments/" in request.key)
        self.assertEqual(list(downloads.values()), [1] * 6)


if __name__ == "__main__":
    main()
