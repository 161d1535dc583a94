#!/usr/bin/env python3
"""Lists, vectors, decimals and JSON keep their values through every format and operation, and are Arrow's own types."""

import json
import pathlib
import random
import tarfile
from decimal import Decimal
from uuid import UUID

import pyarrow as pa
import pyarrow.ipc
from support.program import ProgramTest, main

TYPES = {"tags": "list<string>?", "nums": "list<int32>?", "v": "vector<3>?", "price": "decimal(30,2)?", "doc": "json?"}
ARROW = {
    "id": pa.int64(),
    "tags": pa.list_(pa.string()),
    "nums": pa.list_(pa.int32()),
    "v": pa.list_(pa.float32(), 3),
    "price": pa.decimal128(30, 2),
    "doc": pa.json_(),
}
ROWS = [
    {
        "id": 1,
        "tags": ['a,"b"]', "", None, "é\n", "null", "x" * 200],
        "nums": [-1, None, 2**31 - 1],
        "v": [0.5, -1.0, 0.0],
        "price": "-1234567890123456789012345678.90",
        "doc": {"b": [2**70, None], "a": "é\n"},
    },
    {"id": 2, "tags": [], "nums": [], "v": [1.0, 2.0, 3.0], "price": "0.05", "doc": "[1]"},
    {"id": 3, **dict.fromkeys(TYPES)},
]
FIXTURE = pathlib.Path(__file__).resolve().parents[1] / "golden" / "schema-2.tar.xz"


def schema(properties=TYPES, **more):
    return {"nodes": {"T": {"key": "id", "properties": {"id": "int64", **properties}, **more}}}


def lines(records):
    return "".join(json.dumps(record) + "\n" for record in records)


class Types(ProgramTest):
    def fill(self):
        self.init(schema(unique=[["price"]]))
        self.load("T=" + self.write("t.jsonl", lines(ROWS)))

    def table(self, *flags, graph="G"):
        return self.rows("T", graph, "--order-by", "key", *flags)

    def mutate(self, op, key, values, *flags):
        self.done(
            "mutate", "G", self.write("m.jsonl", lines([{"op": op, "node": "T", "key": key, "set": values}])), *flags
        )

    def save(self, table, **options):
        with pa.ipc.new_file(self.path("t.arrow"), table.schema, options=pa.ipc.IpcWriteOptions(**options)) as writer:
            writer.write_table(table)
        return "T=t.arrow"

    def exported(self):
        self.done("export", "G", "out", "--format", "arrow", "--force")
        table = pa.ipc.open_file(self.path("out/T.arrow")).read_all()
        table.validate(full=True)
        return table

    def test_every_export_reloads_to_the_same_rows(self):
        self.fill()
        self.assertEqual({field.name: field.type for field in self.exported().schema}, ARROW)
        for form in ("csv", "jsonl", "arrow"):
            self.done("export", "G", form, "--format", form)
            self.load(f"T={form}/T.{form}", "--mode", "overwrite", "--compress")
            self.assertEqual(self.table(), ROWS, form)

    def test_text_as_other_programs_write_it(self):
        self.init(schema())
        self.write(
            "a.tsv",
            'id\ttags\tv\tprice\tdoc\n1\t[5\'-UTR (cap), b]\t[ 1.  2e0 3]\t1.500\t{ "a" : 1 }\n'
            '2\t[\'it\\\'s\', "b", None]\t{1,2,3}\t-.5e2\tnull\n3\t{None,"b,c",NULL}\t[1,2,3]\t0e999\t7\n',
        )
        self.load("T=a.tsv", "T=" + self.write("b.csv", "id,tags:string[],v:float[],price\n4,[a]; b;,1;2;3,7\n"))
        rows = self.table("--where", "v = [1,2,3]")
        self.assertEqual(
            [(row["tags"], row["price"], row["doc"]) for row in rows],
            [
                (["5'-UTR (cap)", "b"], "1.50", {"a": 1}),
                (["it's", "b", None], "-50.00", None),
                (["None", "b,c", None], "0.00", 7),
                (["[a]", " b", ""], "7.00", None),
            ],
        )

    def test_bad_values_and_limits_name_line_and_cause(self):
        bad = [
            ("tags", "a;b", "brackets"),
            ("tags", "[a,]", "empty"),
            ("tags", "[[a]]", "nested"),
            ("tags", "['a]", "quote"),
            ("tags", "['a', 'b' 'c']", "comma"),
            ("tags", "[a,b,c]", "3 items"),
            ("nums", "[1.5]", "int32"),
            ("v", "[1,2]", "length 2"),
            ("v", "[1,null,3]", "null"),
            ("price", "1.005", "digits"),
            ("price", "1e28", "range"),
            ("price", "-0.01", "minimum"),
            ("doc", "{a}", "JSON"),
            ("doc", "[" * 25 + "]" * 25, "limit of 24"),
            ("nums", "[" + "1," * 10**6 + "1]", "limit"),
        ]
        self.init(schema(checks={"tags": {"max_length": 2}, "price": {"min": 0}}))
        rows = [["id", *TYPES]] + [["1", *(text * (name == column) for name in TYPES)] for column, text, _ in bad]
        self.write("t.tsv", "".join("\t".join(row) + "\n" for row in rows))
        self.load("T=t.tsv", "--on-error", "skip", "--rejects", "bad.jsonl", "--allow", "file-empty")
        rejects = {entry["line"]: entry["message"] for entry in map(json.loads, self.read("bad.jsonl").splitlines())}
        for line, (column, _, cause) in enumerate(bad, 2):
            self.assertRegex(rejects[line], f"column {column}: .*{cause}")
        for wrong in (
            {"x": "vector<0>"},
            {"x": "vector<16385>"},
            {"x": "decimal(39,0)"},
            {"x": "decimal(2,3)"},
            {"id": "json"},
            {"id": "decimal(5,0)"},
        ):
            self.refused(4, "init", "H", "--schema", self.write("wrong.json", schema(wrong)))

    def test_filters_get_describe_and_unique(self):
        self.fill()
        for where, ids in (
            ("tags contains 'null'", [1]),
            ("nums = []", [2]),
            ("price > -1 and price < 1e30", [2]),
            ("doc != '\"[1]\"'", [1]),
        ):
            self.assertEqual([row["id"] for row in self.table("--where", where)], ids, where)
        self.refused(2, "scan", "G", "T", "--where", "doc < 1")
        self.assertEqual(self.done("get", "G", "T", "1", "--json").document, ROWS[0])
        self.assertRegex(self.done("describe", "G", "T").out, r"decimal\(30,2\).* -12345.* 0\.05")
        self.assertIn(
            "CONSTRAINT_UNIQUE", self.run_program("load", "G", "T=" + self.write("t.csv", "id,price\n9,5e-2\n")).err
        )

    def test_writes_history_and_maintenance(self):
        self.fill()
        self.done("branch", "create", "G", "side")
        self.mutate("update", 1, {**ROWS[0], "tags": ["new"]}, "--branch", "side")
        self.assertEqual(self.done("diff", "G", "main", "side", "--keys", "--json").lines[0]["properties"], ["tags"])
        self.load("T=" + self.write("u.csv", "id,v\n1,[7 8 9]\n"), "--mode", "upsert")
        self.mutate("insert", 4, {"doc": True, "price": 12.5})
        self.done("merge", "G", "side")
        added = {"l": {"type": "list<decimal(3,1)>", "default": ["1.5"]}, "j": {"type": "json", "default": {"a": []}}}
        wider = schema({**TYPES, "price": "decimal(38,2)?", **added}, unique=[["price"]])
        self.done("schema", "apply", "G", self.write("wider.json", wider))
        self.assertEqual(self.done("schema", "show", "G").document["nodes"], wider["nodes"])
        rows = [
            {**ROWS[0], "tags": ["new"], "v": [7, 8, 9]},
            *ROWS[1:],
            {**ROWS[2], "id": 4, "doc": True, "price": "12.50"},
        ]
        rows = [{**row, "l": ["1.5"], "j": {"a": []}} for row in rows]
        self.assertEqual(self.table(), rows)
        self.assertIn(ROWS[0], [event.get("after") for event in self.done("changes", "G", "--json").lines])
        self.done("salvage", "G", "T", "--into", "saved")
        self.assertEqual(self.table(graph="saved"), rows)
        self.done("optimize", "G")
        self.assertEqual(self.table(), rows)
        self.clean()

    def test_arrow_layouts_of_lists(self):
        dice = random.Random(1)

        def lists(item):
            return [
                dice.choice([None, [dice.choice([None, item(i)]) for i in range(dice.randrange(5))]])
                for _ in range(9000)
            ]

        texts = lists(lambda i: "long enough for a view" * i)
        texts[77] = ["x" * 2**20] * 9  # more than one slice of text
        table = pa.table(
            {
                "id": range(9000),
                "a": pa.array(texts, pa.large_list(pa.string_view())),
                "b": pa.array(lists(bool), pa.list_(pa.bool_())),
                "c": pa.array(lists(lambda i: Decimal(i) / 4), pa.list_(pa.decimal128(5, 2))),
                "d": pa.array([[i, -i] for i in range(9000)], pa.list_(pa.float32(), 2)),
                "e": pa.array([[i, 1] if i % 3 else None for i in range(9000)], pa.list_(pa.int16(), 2)),
                "f": pa.array([Decimal("1234567890123456.78")] * 9000, pa.decimal128(20, 2)),
            }
        )
        self.done("init", "G", "--infer", self.save(table, compression="zstd"))
        self.load("T=t.arrow")
        self.assertEqual(
            list(self.done("schema", "show", "G").document["nodes"]["T"]["properties"].values()),
            [
                "int64",
                "list<string>?",
                "list<bool>?",
                "list<decimal(5,2)>?",
                "vector<2>",
                "list<int64>?",
                "decimal(20,2)",
            ],
        )
        self.assertTrue(self.exported().sort_by("id").to_pydict() == table.to_pydict())

    def test_null_vectors_leave_in_bounded_batches(self):
        self.init(schema({"s": "string?", "v": "vector<16384>?"}))
        rows = [{"id": i, "s": str(i) if i % 3 else None, "v": [0.5] * 16384 if i == 150 else None} for i in range(200)]
        self.load("T=" + self.write("t.jsonl", lines(rows)))
        table = self.exported()
        self.assertEqual(len(table.to_batches()), 2)
        self.assertTrue(table.to_pylist() == rows)

    def test_arrow_extensions_and_conversions(self):
        self.init(schema({"b": "bool", "u": "string", "v": "vector<2>", "d": "decimal(4,2)"}))
        self.load(
            self.save(
                pa.table(
                    {
                        "id": [1.0],
                        "b": pa.array([-3], pa.bool8()),
                        "u": pa.array([UUID(int=7).bytes], pa.uuid()),
                        "v": [[0.1, 2]],
                        "d": [19.99],
                    }
                )
            )
        )
        self.assertEqual(self.table(), [{"id": 1, "b": True, "u": str(UUID(int=7)), "v": [0.1, 2], "d": "19.99"}])

    def test_the_stored_fixture_reads_and_takes_writes(self):
        with tarfile.open(FIXTURE) as archive:
            archive.extractall(self.folder)
        self.assertEqual(self.table(), ROWS)
        self.mutate("update", 3, {"nums": [3]})
        self.assertEqual(self.table()[2]["nums"], [3])
        self.clean()

    def test_only_these_types_need_version_2_of_the_schema(self):
        for version, properties in ((1, {}), (2, TYPES)):
            self.init(schema(properties), f"G{version}")
            (stored,) = pathlib.Path(self.folder, f"G{version}", "schema").iterdir()
            self.assertEqual(json.loads(stored.read_text())["format"], f"sluice-schema/{version}")


if __name__ == "__main__":
    main()
