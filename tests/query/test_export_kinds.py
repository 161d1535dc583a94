"""An export has each value in its column, and loads back with its kind."""

import csv
import itertools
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

    def test_a_negative_zero_beside_a_large_integer_keeps_its_sign(self) -> None:
        self.graph.query("MATCH (a:Item {n: 0}) SET a.mixed = -0.0")
        self.graph.query("MATCH (a:Item {n: 1}) SET a.mixed = 9007199254740993")
        self.done("export", "G", "out", "--format", "parquet")
        self.done("import", "copy", "out")
        self.assertEqual([node["mixed"] for node in self.dump("copy")[0:4:2]], ["-0.0", "9007199254740993"])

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

    def test_a_typed_file_keeps_every_kind_under_its_label(self) -> None:
        text = "MATCH (a:Item) RETURN properties(a) ORDER BY a.n"
        for format in "arrow", "parquet":
            self.done("export", "G", format, "--format", format)
            self.done("load", "G", f":Item={format}/Item.{format}", "--mode", "upsert")
            self.assertEqual(self.dump("G"), self.expected)
            with sluice.Graph.create(self.path(f"fresh-{format}"), {"open": True}) as fresh:
                self.done("schema", "open", f"fresh-{format}", "--points")
                self.done("load", f"fresh-{format}", f":Item={format}/Item.{format}")
                rows = [{name: repr(value) for name, value in row[0].items()} for row in fresh.query(text)]
                self.assertEqual(rows, self.expected[::2])

    def test_the_dicts_of_a_typed_file_keep_every_kind(self) -> None:
        self.done("export", "G", "out", "--format", "arrow")
        texts = pyarrow.ipc.open_file(self.path("out/Item.arrow")).read_all().to_pylist()
        parsed = [{**row, "_extra": json.loads(row["_extra"])} for row in texts]
        for number, (name, rows) in enumerate(itertools.product((":Item", "type:Item"), (texts, parsed))):
            with self.subTest(name=name, is_parsed=rows is parsed):
                self.graph.create_branch(branch := f"b{number}")
                self.graph.query("MATCH (a:Item) SET a.price = 'x', a.p0 = 1", branch=branch)
                self.graph.load({name: rows}, mode="upsert", branch=branch)
                self.assertEqual(self.dump("G", branch), self.expected)

    def test_an_edited_cell_replaces_the_value(self) -> None:
        self.done("export", "G", "out", "--format", "jsonl")
        file = pathlib.Path(self.path("out/Item.jsonl"))
        rows = [json.loads(line) for line in file.read_text().splitlines()]
        file.write_text("".join(json.dumps({**row, "price": 7}) + "\n" for row in rows))
        self.done("import", "copy", "out")
        self.assertEqual({row["price"] for row in self.dump("copy")[::2]}, {"7"})


class EditedExports(ProgramTest):
    def create(self, *nodes: str) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), {"open": True}))
        for k, properties in enumerate(nodes):
            self.graph.query(f"CREATE (:P {{k: {k}, {properties}}})")

    def dump(self, graph: str, branch: str = "main") -> list[dict[str, str]]:
        with sluice.Graph.open(self.path(graph)) as opened:
            rows = opened.query("MATCH (a) RETURN properties(a) ORDER BY a.k", branch=branch)
            return [{name: repr(value) for name, value in row[0].items()} for row in rows]

    def test_no_edit_is_lost(self) -> None:
        self.create("price: 5, n: 1, zip: 10115", "price: 9.99, n: '5', zip: '01581'")
        first, second = self.dump("G")
        edits = [  # the format, the old and the new text, and the changed properties
            ("csv", ",9.99,", ",10.99,", {"price": "10.99"}),
            ("csv", ",9.99,", ",,", {"price": None}),
            ("csv", ",01581,", ",01582,", {"zip": "'01582'"}),
            ("csv", ",01581,", ",none yet,", {"zip": "'none yet'"}),
            ("csv", ",01581,", ",10117,", {"zip": "10117"}),
            ("jsonl", '"price":9.99,', '"price":10.99,', {"price": "10.99"}),
            ("jsonl", '"price":9.99,', '"price":null,', {"price": None}),
            ("jsonl", '"n":"5"', '"n":5', {"n": "5"}),
            ("jsonl", '"n":"5"', '"n":"6"', {"n": "'6'"}),
            ("jsonl", '"zip":"01581"', '"zip":"01582"', {"zip": "'01582'"}),
        ]
        for number, (format, old, new, changed) in enumerate(edits):
            self.done("export", "G", out := f"out{number}", "--format", format)
            file = pathlib.Path(self.path(f"{out}/P.{format}"))
            self.assertIn(old, file.read_text())
            file.write_text(file.read_text().replace(old, new, 1))
            expected = [first, {name: value for name, value in {**second, **changed}.items() if value}]
            for count, (name, mode) in enumerate(itertools.product(("type:P", ":P"), ("upsert", "sync", "overwrite"))):
                with self.subTest(new=new, name=name, mode=mode):
                    self.graph.create_branch(branch := f"b{number}-{count}")
                    self.done("load", "G", f"{name}={file}", "--mode", mode, "--branch", branch)
                    self.assertEqual(self.dump("G", branch), expected)
            with self.subTest(new=new):
                self.done("import", f"copy{number}", out)
                self.assertEqual(self.dump(f"copy{number}"), expected)

    def test_the_text_of_a_scan_does_not_replace_the_value_that_it_spells(self) -> None:
        self.create("a: 30", "a: [35, 1]", "a: true")
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        expected = self.dump("G")
        for columns, mode in itertools.product((None, ["k", "a"]), ("upsert", "sync", "overwrite")):
            with self.subTest(columns=columns, mode=mode):
                rows = self.graph.to_arrow("P", columns=columns).to_pylist()
                with self.assertRaisesRegex(sluice.SluiceError, 'the string "30" replaces the value of P.a'):
                    self.graph.load({"P": rows}, mode=mode)
                self.graph.load({"P": [{**row, "a": json.loads(row["a"])} for row in rows]}, mode=mode)
                self.assertEqual(self.dump("G"), expected)
        self.graph.load({"P": [{"k": 0, "a": "30"}]}, mode="upsert", allow=["value-unfit"])
        self.graph.load({"P": [{"k": 1, "a": "31"}]}, mode="upsert")
        self.assertEqual([row["a"] for row in self.dump("G")], ["'30'", "'31'", "True"])

    def test_the_dicts_of_a_scan_of_a_type_keep_every_kind(self) -> None:
        self.create("a: 'x', b: 5, c: [1]", "a: 30, b: '7', c: true", "a: 'y', b: 6, c: [2]")
        self.graph.query("MATCH (p:P) CREATE (q:P:Staff) SET q = properties(p) DELETE p")
        expected = self.dump("G")
        texts = self.graph.to_arrow("P_Staff").to_pylist()
        self.assertEqual(sorted(row["b"] for row in texts), ["5", "6", "7"])
        parsed = [{**row, "_extra": json.loads(row["_extra"])} for row in texts]
        for rows, mode in itertools.product((texts, parsed), ("upsert", "sync", "overwrite")):
            with self.subTest(mode=mode, is_parsed=rows is parsed):
                self.graph.load({"P_Staff": rows}, mode=mode)
                self.assertEqual(self.dump("G"), expected)
        repeated = self.graph.to_arrow("P_Staff", columns=["b", "b", "_extra"])
        self.assertEqual(max(text.count('"int64"') for text in repeated["_extra"].to_pylist()), 1)
        with self.assertRaisesRegex(sluice.SluiceError, "_extra has the member _stored"):
            self.graph.mutate([{"op": "upsert", "node": "P_Staff", "set": row} for row in parsed])
        self.graph.load({"P_Staff": [{**row, "b": "007"} for row in parsed]}, mode="upsert")
        self.assertEqual([row["b"] for row in self.dump("G")], ["'007'"] * 3)

    def test_a_repeated_sync_of_a_scan_keeps_the_integers_that_it_has_widened(self) -> None:
        self.create("a: 0", "a: 2.5")
        rows = [{**row, "a": 26} if row["k"] else row for row in self.graph.to_arrow("P").to_pylist()]
        self.graph.load({"P": rows}, mode="sync")
        self.assertIsNone(self.graph.load({"P": rows}, mode="sync").commit)
        self.assertEqual([row["a"] for row in self.dump("G")], ["0", "26"])
        self.graph.query("MATCH (p:P {k: 0}) SET p.a = 9007199254740993")
        self.graph.load({"P": [{**row, "a": 2.0**53} for row in rows if not row["k"]]}, mode="upsert")
        self.assertEqual(self.dump("G")[0]["a"], "9007199254740992.0")

    def test_an_edited_cell_is_read_like_its_neighbours(self) -> None:
        self.create("d: date('2020-01-01'), z: 1", "d: 'soon', z: 'abc'")
        self.done("export", "G", "out")
        file = pathlib.Path(self.path("out/P.csv"))
        text = file.read_text().replace("2020-01-01", "02.01.2020").replace(",soon,", ",31.01.2026,")
        file.write_text(text.replace(",abc,", ",NULL,"))
        self.done("load", "G", f"P={file}", "--mode", "upsert", "--date-format", "%d.%m.%Y")
        self.assertEqual(self.dump("G")[1], {"k": "1", "d": "Date(2026, 1, 31)"})

    def test_a_computed_nan_is_no_change_for_a_sync(self) -> None:
        self.create("f: 0.0 / 0.0", "f: -(0.0 / 0.0)")
        self.done("export", "G", "out")
        synced = self.done("load", "G", "P=out/P.csv", "--mode", "sync", "--json")
        self.assertEqual(synced.document["updated"], 0, synced.document)

    def test_a_code_stays_text_in_a_table_of_numbers(self) -> None:
        self.create("zip: 10115")
        self.done("load", "G", "type:P=" + self.write("a.csv", "k,zip\n1,01582\n"), "--allow", "value-unfit")
        self.done("load", "G", "type:P=" + self.write("b.jsonl", {"k": 2, "zip": "12"}))
        self.assertEqual([row["zip"] for row in self.dump("G")], ["10115", "'01582'", "'12'"])

    def test_an_import_that_infers_types_keeps_a_value_that_was_spilled(self) -> None:
        self.create("price: 5", "price: 9.99")
        self.done("export", "G", "out")
        self.done("import", "I", "out", "--key", "P=k", "--allow", "export-mismatch")
        with sluice.Graph.open(self.path("I")) as graph:
            self.assertEqual([row[0] for row in graph.query("MATCH (p) RETURN p.price ORDER BY p.k")], [5, 9.99])

    def test_a_property_may_have_the_name_of_the_mark(self) -> None:
        self.create("price: 5", "price: 9.99, _stored: 'yes'")
        self.done("export", "G", "out")
        self.done("import", "I", "out")
        self.assertEqual(self.dump("I"), self.dump("G"))

    def test_a_label_is_not_synced_in_place_of_a_table(self) -> None:
        self.done("init", "S", "--shared-types")
        self.done("query", "S", "CREATE (:P {k: 1}), (:P:Staff {k: 2})")
        self.done("query", "S", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        file = self.write("p.csv", "k\n1\n")
        for words in (f"type:P={file}",), (f"P={file}", "--tables"):
            self.assertIn("no table", self.refused(2, "load", "S", *words, "--mode", "sync").err)
        self.assertEqual(self.dump("S"), [{"k": "1"}, {"k": "2"}])

    def test_without_a_mark_a_cell_replaces_its_member_unless_it_is_empty(self) -> None:
        self.create("price: 5")
        rows = 'k,price,_extra\n1,,"{""price"":9.99}"\n2,10.99,"{""price"":9.99}"\n3,3.0,"{""price"":3.0}"\n'
        self.done("load", "G", "P=" + self.write("rows.csv", rows))
        self.assertEqual([row["price"] for row in self.dump("G")], ["5", "9.99", "10.99", "3.0"])

    def test_one_odd_value_leaves_the_other_rows_their_kinds(self) -> None:
        self.create(
            "d: date('2020-01-01'), t: datetime('2020-01-01T10:00:00Z'), n: 1, b: true, l: [1], w: 1, f: 2.0",
            "d: 'unknown', t: 1, n: 'n/a', b: 'x', l: 'x', w: 2.5, f: 3",
        )
        expected = self.dump("G")
        for format in "arrow", "parquet":
            with self.subTest(format):
                self.done("export", "G", format, "--format", format)
                file = pathlib.Path(self.path(f"{format}/P.{format}")).rename(self.path(f"moved.{format}"))
                for name in "P", ":P", "type:P":
                    self.done("load", "G", f"{name}={file}", "--mode", "upsert")
                    self.assertEqual(self.dump("G"), expected)
                self.done("init", fresh := f"fresh-{format}", "--open")
                self.done("load", fresh, f"P={file}")
                self.assertEqual(self.dump(fresh), expected)

    def test_describe_and_sql_take_the_names_of_other_readers(self) -> None:
        self.create("price: 5")
        self.graph.query("CREATE (:P:Staff)")
        for name, rows in ("P", 2), ("type:P", 1):
            self.assertEqual(self.done("describe", "G", name, "--json").document["rows"], rows)
            counted = self.done("sql", "G", f'SELECT count(*) AS n FROM "{name}"', "--format", "jsonl")
            self.assertEqual(counted.document, {"n": rows})


if __name__ == "__main__":
    main()
