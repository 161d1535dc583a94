"""An export has each value in its column, and loads back with its kind."""

from __future__ import annotations

import csv
import json
import pathlib

import pyarrow.ipc
import pyarrow.parquet

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

KINDS = (
    "10", "9.99", "3.0", "9007199254740993", "'007'", "''", "'NULL'", "'a \"b\", c'", "true", "date('2026-01-31')",
    "datetime('2026-01-31T10:00:00Z')", "datetime('2026-01-31T10:00:00+02:00')", "duration('P1D')", "[1, 2]",
    "[1, 2.5]", "['a']", "[]", "point({x: 1, y: 2})", "0.0 / 0.0",
)  # fmt: skip
FORMATS = "csv", "jsonl", "arrow", "parquet"


class ExportKinds(ProgramTest):
    def setUp(self) -> None:
        """Each kind is the first value of one property, and so decides its column."""
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), {"open": True}))
        for n in range(len(KINDS)):
            values = ", ".join(f"p{i}: {KINDS[(i + n) % len(KINDS)]}" for i in range(len(KINDS)))
            numbers = f"price: {9.99 if n % 2 else 10}, size: {3 if n % 2 else 0.5}"
            self.graph.query(f"CREATE (a:Item {{n: {n}, {numbers}, {values}}})-[:R {{n: {n}, {numbers}}}]->(a)")
        self.expected = self.dump("G")

    def dump(self, graph: str, branch: str = "main") -> list[dict[str, str]]:
        text = "MATCH (a)-[r]->() RETURN properties(a), properties(r) ORDER BY a.n"
        with sluice.Graph.open(self.path(graph)) as opened:
            rows = opened.query(text, branch=branch)
            return [{name: repr(value) for name, value in each.items()} for row in rows for each in row]

    def test_columns_have_all_values(self) -> None:
        for format in "csv", "arrow", "parquet":
            self.assertNotIn("warning", self.done("export", "G", "out", "--format", format).err)
        with open(self.path("out/Item.csv"), newline="") as file:
            rows = list(csv.DictReader(file))
        self.assertEqual([(row["price"], row["p0"]) for row in rows[3:5]], [("9.99", KINDS[3]), ("10", "007")])
        arrow = pyarrow.ipc.open_file(self.path("out/Item.arrow")).read_all()
        for table in arrow, pyarrow.parquet.read_table(self.path("out/Item.parquet")):
            self.assertEqual(table["price"].to_pylist()[:2], [10.0, 9.99])
            self.assertEqual([name for name in table.column_names if table[name].null_count and name[0] != "_"], [])

    def test_imports_and_loads_restore_the_kinds(self) -> None:
        for format in FORMATS:
            with self.subTest(format):
                self.done("export", "G", format, "--format", format)
                self.done("import", f"{format}-copy", format)
                self.assertEqual(self.dump(f"{format}-copy"), self.expected)
            inputs = [f"{name}={format}/{name}.{format}" for name in ("Item", "Item_R_Item")]
            for mode, before in {
                "insert": "DETACH DELETE a",
                "upsert": "SET a.price = 1, a.p0 = 1, r.price = 1",
                "sync": "SET a.price = 'x', a.p4 = 1",
                "overwrite": "SET a.size = 1",
                "delete": "SET a.size = 1",
            }.items():
                with self.subTest(format=format, mode=mode):
                    self.graph.create_branch(branch := f"{format}-{mode}")
                    self.graph.query(f"MATCH (a)-[r]->() {before}", branch=branch)
                    self.done("load", "G", *inputs, "--mode", mode, "--branch", branch)
                    self.assertEqual(self.dump("G", branch), [] if mode == "delete" else self.expected)

    def test_an_edited_cell_replaces_the_value(self) -> None:
        self.done("export", "G", "out", "--format", "jsonl")
        file = pathlib.Path(self.path("out/Item.jsonl"))
        rows = [json.loads(line) for line in file.read_text().splitlines()]
        file.write_text("".join(json.dumps({**row, "price": 7}) + "\n" for row in rows))
        self.done("import", "copy", "out")
        self.assertEqual({row["price"] for row in self.dump("copy")[::2]}, {"7"})


if __name__ == "__main__":
    main()
