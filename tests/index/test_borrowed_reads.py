#!/usr/bin/env python3
"""After updates by column, every reader answers as after a fresh load, and other index files stay."""

import os
import random
import shutil
import unittest.mock
from pathlib import Path
from typing import Any

import pyarrow as pa
from index.indexed import IndexTest, coverage
from support.program import main

ROWS = 1100  # enough for bounds
SCORES = [f"s{i}" for i in range(10)]
TYPES = {"id": "int64", "code": "string", "title": "string", "body": "string", "emb": "vector<4>"}
INDEXES = {
    "words": {"kind": "text", "on": ["title", "body"]},
    "near": {"kind": "vector", "on": "emb"},
    "by_s0": {"kind": "sorted", "on": "s0"},
}


def make_schema(indexes: dict[str, Any], without: str = "") -> dict[str, Any]:
    properties = TYPES | {name: "float64?" for name in SCORES if name != without}
    return {"nodes": {"Doc": {"key": "id", "properties": properties, "unique": [["code"]], "indexes": indexes}}}


def read_answers(graph: Any) -> list[Any]:
    def by_id(table: pa.Table) -> Any:
        return table.sort_by("id").to_pydict()

    return [
        by_id(graph.to_arrow("Doc")),
        *(
            by_id(graph.to_arrow("Doc", where=where))
            for where in ("s0 < 0.05", "s1 < 0.05", "id > 1090", "code = 'c7'")
        ),
        by_id(graph.search("Doc", "w3 w5", limit=ROWS, columns=["id"])),
        by_id(graph.search("Doc", vector=[1, 0.5, 0, 0.2])),
        graph.sql("SELECT max(s1), min(body), max(s9) FROM Doc WHERE s2 > 0.5").to_pydict(),
        list(graph.query("MATCH (d:Doc {id: 77}) RETURN d.s3, d.body")),
    ]


class BorrowedReads(IndexTest):
    def begin(self, indexes: dict[str, Any], **options: Any) -> None:
        self.enterContext(unittest.mock.patch.dict(os.environ, SLUICE_TEST_BORROW="1"))
        self.random = random.Random(1)
        self.columns: dict[str, list[Any]] = {"id": list(range(ROWS)), "code": [f"c{i}" for i in range(ROWS)]}
        self.columns |= {name: self.draw(name, ROWS) for name in ("title", "body", "emb", *SCORES)}
        self.graph = self.create(make_schema(indexes))
        self.graph.load({"Doc": pa.table(self.columns)}, **options)

    def draw(self, name: str, count: int) -> list[Any]:
        if name == "emb":
            return [[self.random.randrange(1, 256) / 256 for _ in range(4)] for _ in range(count)]
        if name in SCORES:
            return [self.random.random() for _ in range(count)]
        return [" ".join(f"w{self.random.randrange(90)}" for _ in range(5)) for _ in range(count)]

    def update(self, name: str, count: int = ROWS) -> int:
        """Returns the number of new index files."""
        before = set(self.files())
        self.columns[name][:count] = values = self.draw(name, count)
        self.graph.load({"Doc": pa.table({"id": range(count), name: values})}, mode="upsert")
        newest = max(Path(self.path("G")).glob("tables/*/fragments/*"))
        self.assertIn(b"fragment/2", newest.read_bytes())
        if name in SCORES:
            self.assertLess(newest.stat().st_size, 40 * ROWS)
        return len(set(self.files()) - before)

    def compare(self) -> None:
        fresh = self.create(make_schema(INDEXES), "fresh")
        fresh.load({"Doc": pa.table(self.columns)})
        for number, (ours, theirs) in enumerate(zip(read_answers(self.graph), read_answers(fresh), strict=True)):
            self.assertTrue(ours == theirs, f"answer {number} differs")
        self.clean()

    def test_more_updates_than_lenders_rebuild_only_their_own_indexes(self) -> None:
        self.begin(INDEXES)
        runs = sorted(Path(self.path("G")).glob("tables/*/keys/*"))
        self.assertEqual([self.update(name) for name in ("title", *SCORES)], [1, 1] + [0] * 9)
        self.assertEqual(coverage(self.graph.status()), dict.fromkeys(INDEXES, (1, 1)))
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(sorted(Path(self.path("G")).glob("tables/*/keys/*")), runs)
        self.compare()

    def test_compressed_lenders_get_their_indexes_later(self) -> None:
        self.begin({}, compress=True)
        self.graph.query("MATCH (d:Doc) WHERE d.id >= $n DELETE d", {"n": ROWS - 5})
        self.columns = {name: values[:-5] for name, values in self.columns.items()}
        for name in ("s1", "title", "emb", "s1", "s2", "s2"):
            self.update(name, ROWS - 20)
        self.done("gc", "G", "--keep", "1")  # takes a file from which the lender of `title` has borrowed
        self.done("schema", "apply", "G", self.write("schema.json", make_schema(INDEXES)))
        built = {path: path.read_bytes() for path in self.files()}
        self.assertEqual((len(built), self.update("s3", ROWS - 5)), (3, 0))
        shutil.rmtree(self.path("G/derived"))
        self.done("index", "G")
        self.assertTrue({path: path.read_bytes() for path in self.files()} == built)
        self.compare()

    def test_each_type_is_borrowed_across_batches_and_after_a_widening(self) -> None:
        self.environment["SLUICE_TEST_BORROW"] = "1"
        rows = range(9000)  # two compressed batches
        kinds = {"id": "int64", "n": "int32", "d": "decimal(9,2)", "b": "bool", "j": "json", "l": "list<int64>"}
        self.init({"nodes": {"T": {"key": "id", "properties": kinds}}})
        self.write("t.csv", "id,n,d,b,j,l\n" + "".join(f"{i},{i},{i}.5,true,[{i}],[{i}]\n" for i in rows))
        self.load("T=t.csv", "--compress", "--workers", "1")
        expected = self.rows("T")
        self.write("schema.json", {"nodes": {"T": {"key": "id", "properties": kinds | {"n": "int64"}}}})
        self.done("schema", "apply", "G", "schema.json")
        self.load("T=" + self.write("t.csv", "id,b\n" + "".join(f"{i},false\n" for i in rows[9:])), "--mode", "upsert")
        fragments = Path(self.path("G")).glob("tables/*/fragments/*")
        self.assertTrue(any(b"sluice.thin" in path.read_bytes() for path in fragments))
        self.assertTrue(self.rows("T") == [row | {"b": row["id"] < 9} for row in expected])
        self.assertEqual([row["id"] for row in self.rows("T", "G", "--where", "n > 8997")], [8998, 8999])
        self.clean()

    def test_long_texts_keep_an_index_file_when_their_titles_change(self) -> None:
        self.environment.pop("SLUICE_TEST_INDEX_PART", None)
        self.environment["SLUICE_TEST_BORROW"] = "1"
        kinds = {"id": "int64", "title": "string?", "body": "string", "n": "int64?"}
        self.init({"nodes": {"Doc": {"key": "id", "properties": kinds, "indexes": {"words": INDEXES["words"]}}}})
        self.load("Doc=" + self.write("d.csv", "id,body\n" + "".join(f"{i},{'word ' * 99}\n" for i in range(ROWS))))
        for name in "title", "n":
            self.write("d.csv", f"id,{name}\n" + "".join(f"{i},{i}\n" for i in range(ROWS)))
            self.load("Doc=d.csv", "--mode", "upsert")
            self.assertEqual(len(self.files()), 2)

    def test_scans_skip_the_replaced_fragments(self) -> None:
        self.begin({})
        self.update("s1")
        self.assertIn(f"read {ROWS},", self.done("query", "G", "PROFILE MATCH (d:Doc) RETURN sum(d.s0)").out)

    def test_diff_and_feed_have_only_the_changed_rows(self) -> None:
        self.begin({})
        self.done("schema", "apply", "G", self.write("schema.json", make_schema({}, "s9")), "--allow-data-loss")
        self.update("s1")
        self.done("checkpoint", "create", "G", "before")
        self.update("s2", ROWS - 20)
        diff = self.done("diff", "G", "before", "main", "--keys", "--json").lines
        self.assertEqual([(row["key"], row["properties"]) for row in diff], [(i, ["s2"]) for i in range(ROWS - 20)])
        *feed, _ = self.done("changes", "G", "--since", "before").lines
        self.assertEqual([row["after"] for row in feed], [{"s2": value} for value in self.columns["s2"][:-20]])


if __name__ == "__main__":
    main()
