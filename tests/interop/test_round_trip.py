#!/usr/bin/env python3
"""Export, then import without flags, gives the same schema and rows in every format."""

import gzip
import json
import os
import random
import shutil
from collections.abc import Iterator
from pathlib import Path

import support.package  # noqa: F401

# isort: split
import sluice
from support.program import ProgramTest, main

FORMATS = "csv", "jsonl", "arrow", "parquet", "graphml"
TEXTS = [
    "",
    " ",
    "NULL",
    "NA",
    "\\N",
    "007",
    "a;b",
    "#x",
    "sep=;",
    '"',
    "\r\n\t",
    "\ufeffé😀",
    "=1",
    "[a]",
    "null",
    "{}",
    "A:1",
]
VALUES = {
    "bool": [True, False],
    "int32": [-(2**31)],
    "int64": [2**63 - 1, 0],
    "uint64": [2**64 - 1],
    "float32": [0.1, "NaN", 1e-45],
    "float64": ["-Infinity", -0.0, 1e300, 1.0],
    "string": TEXTS,
    "bytes": ["", "AP8=", "NULL"],
    "date": ["0001-01-01", "2020-02-29"],
    "timestamp": ["1969-12-31T23:59:59.999999Z"],
    "decimal(38,10)": ["-" + "9" * 28 + ".0000000001"],
    "vector<2>": [[1, 0.1]],
    "json": [{"a": [1.50, None]}, "", "1", "null", 1, [], False],
    "list<string>": [[], [None], TEXTS],
    "list<float64>": [["NaN", None, 1]],
    "list<bytes>": [["", "AP8="]],
    "list<timestamp>": [["2020-01-01T00:00:00Z"]],
    "list<decimal(5,2)>": [["1.50"]],
    "list<uint64>": [[2**64 - 1]],
}
SCHEMA = {
    "nodes": {
        "All": {
            "key": "pos",
            "labels": ["A", "B"],
            "other_labels": ["C"],
            "unique": [["id"]],
            "checks": {"pos": {"min": 0}},
            "properties": {
                "id": "int64",
                "pos": "int64",
                "from": "int64?",
                "to": "int64?",
                "_labels": "list<string>?",
                "d": {"type": "string?", "default": "x"},
                "n": {"type": "int32", "default": 5},
                **{kind: kind + "?" for kind in VALUES},
            },
        },
        "a.b c": {"key": "t", "properties": {"t": "string"}},
        "Pair": {"key": ["t", "on"], "properties": {"on": "date", "t": "string"}},
        "Free": {"properties": {"t": "string?"}},
        "Bare": {"properties": {}},
        "schema": {"key": "id", "properties": {"id": "int64"}},
        "README": {"key": "id", "properties": {"id": "uint64", "data": "json?"}},
    },
    "edges": {
        "Keyless": {"from": "All", "to": "a.b c", "label": "R"},
        "Keyed": {
            "from": "Pair",
            "to": "All",
            "key": ["k"],
            "cardinality": {"out": "0..1"},
            "properties": {"k": "int32", "source": "string?"},
        },
        "Loose": {"from": "Free", "to": "Bare", "label": "R"},
        "None": {"from": "schema", "to": "schema", "key": []},
    },
}
ROWS = {
    "All": [
        {
            "pos": i,
            "id": 99 - i,
            "d": [None, "", "y"][i % 3],
            "_labels": ["A", "C"] if i == 1 else None,
            **{kind: values[i] for kind, values in VALUES.items() if i < len(values)},
        }
        for i in range(len(TEXTS) + 1)
    ],
    "a.b c": [{"t": text} for text in TEXTS],
    "Pair": [{"t": text, "on": "2020-01-01"} for text in TEXTS],
    "Free": [{"_row_id": i, "t": text} for i, text in enumerate([None, "", "x"])],
    "Bare": [{"_row_id": 7}],
    "README": [{"id": 1, "data": {"a": 1}}],
    "Keyless": [{"from": 1, "to": text} for text in TEXTS * 2],
    "Keyed": [{"from": [text, "2020-01-01"], "to": 2, "k": 1} for text in TEXTS],
    "Loose": [{"from": 2, "to": 7}, {"from": 1, "to": 7}],
}

SEEDS = range(200 if os.environ.get("SLUICE_LONG") else 10)
NAMES = ["A", "a", "a b", "a.csv", ".h", "a/b", "é", "from", "_id", "labelV", "~id", "a:int", "n" * 200]
LITERALS = [
    *("1", "-0.0", "0.0 / 0.0", "9223372036854775807", "true", "''", "'007'", "'\\r\\n\"'"),
    *("[]", "[1, 0.5]", "['', 'a;b']", "date('0001-01-01')", "datetime('2020-01-01T00:00+02:00')", "duration('P1D')"),
    *(f"'{'x' * 2000}{number}'" for number in range(6)),
]


def statements(dice: random.Random) -> Iterator[str]:
    """A few names recur, so a property gets values of several kinds, and rules come before and after their data."""
    labels, names = ([f"`{name}`" for name in dice.sample(NAMES, 3)] for _ in range(2))
    while True:
        a, b, p, q = *dice.sample(labels, 2), *dice.sample(names, 2)
        v, w = dice.choices(LITERALS, k=2)
        yield dice.choice(
            [
                f"CREATE (:{a} {{{p}: {v}, {q}: {w}}})",
                f"CREATE (:{a}:{b} {{{p}: {v}}})-[:{b} {{{q}: {w}}}]->()",
                f"MERGE (n:{a} {{{p}: 1}}) MERGE (n)-[r:{b}]->(n) SET r.{q} = {v}",
                f"MATCH (n:{a}) WITH n LIMIT 1 SET n:{b}, n.{p} = {v} REMOVE n:{a}, n.{q}",
                f"MATCH (n:{a}:{b}) DETACH DELETE n",
                f"CREATE CONSTRAINT IF NOT EXISTS FOR (n:{a}) REQUIRE n.{p} IS UNIQUE",
                f"CREATE CONSTRAINT IF NOT EXISTS FOR (n:{a}) REQUIRE (n.{p}, n.{q}) IS UNIQUE",
                f"CREATE INDEX IF NOT EXISTS FOR ()-[r:{b}]-() ON (r.{q})",
            ]
        )


def state(path):
    """The schema and the rows; an endpoint without a key stands as its node's properties."""
    with sluice.Graph.open(path) as graph, graph.snapshot() as snapshot:
        schema = snapshot.schema()
        rows = {
            name: snapshot.to_arrow(name).to_pylist() for kind in ("nodes", "edges") for name in schema.get(kind, {})
        }
    keyless = {
        name: {row.pop("_row_id"): row for row in rows[name]}
        for name, node in schema.get("nodes", {}).items()
        if "key" not in node
    }
    for name, edge in schema.get("edges", {}).items():
        for row in rows[name]:
            row.update({end: keyless[edge[end]][row[end]] for end in ("from", "to") if edge[end] in keyless})
    return json.dumps(schema), {name: sorted(map(repr, each)) for name, each in rows.items()}


class RoundTrip(ProgramTest):
    def export(self, form="csv", graph="G"):
        with sluice.Graph.open(self.path(graph)) as opened:
            opened.export(self.path(f"{graph}-{form}"), format=form)
        return self.path(f"{graph}-{form}")

    def copy(self, name, *inputs, **flags):
        sluice.import_graph(self.path(name), *inputs, workers=0, **flags)
        return state(self.path(name))

    def assert_round_trips(self, forms=FORMATS, graph="G"):
        self.maxDiff = None
        for form in forms:
            with self.subTest(form, graph=graph):
                copy = form if graph == "G" else f"{graph}-copy-{form}"
                self.assertEqual(self.copy(copy, self.export(form, graph)), state(self.path(graph)))

    def declare(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            graph.load(
                {
                    name: self.path(self.write(name + ".jsonl", "\n".join(map(json.dumps, rows))))
                    for name, rows in ROWS.items()
                },
                workers=0,
                allow="keys-padded",
            )

    def test_declared(self):
        self.declare()
        self.assert_round_trips()

    def test_imported(self):
        self.copy(
            "G",
            self.path(self.write("n.csv", ":ID,:LABEL\n1,A;B\n2,A\n3,C\n")),
            self.path(self.write("e.csv", ":START_ID,:END_ID,:TYPE\n1,2,R\n1,3,R\n")),
        )
        self.assert_round_trips()

    def test_open(self):
        with sluice.Graph.create(self.path("G"), {"open": True}) as graph:
            graph.query("CREATE (a:A:B {x: 1, d: duration('P1D')})-[:R {w: [1]}]->(), (a)-[:R]->(:A:B {x: 'one'})")
            graph.query("MATCH (a {x: 1}) SET a:C")
        self.assert_round_trips()
        with sluice.Graph.open(self.path("csv")) as graph:
            graph.query("CREATE (:A:B)")
            self.assertEqual(len(list(graph.query("MATCH (a:A) RETURN a"))), 3)

    def test_seeded_statements_and_merges(self) -> None:
        sizes = []
        for seed in SEEDS:
            dice = random.Random(seed)
            with sluice.Graph.create(self.path(f"G{seed}")) as graph:
                graph.create_branch("side")
                for number, statement in zip(range(20), statements(dice)):
                    try:
                        graph.query(statement, branch=dice.choice(["main", "side"]))
                        if number % 10 == 9:
                            graph.merge("side", on_conflict="theirs")
                    except sluice.SluiceError as error:
                        self.assertIn(error.code, ("CONSTRAINT_UNIQUE", "MERGE_CONFLICT"), statement)
                graph.verify()
                sizes.append(len(list(graph.query("MATCH (n) RETURN 1"))))
            self.assert_round_trips([FORMATS[seed % len(FORMATS)]], f"G{seed}")
        self.assertLess(sum(size <= 2 for size in sizes), len(sizes) / 10, "too many graphs are nearly empty")

    def test_long_values_under_later_or_partly_null_constraints(self) -> None:
        with sluice.Graph.create(self.path("G")) as graph:
            graph.query("CREATE (:A {t: $t}), (:B {t: $t, u: $t})", {"t": "x" * 2000})
            graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE n.t IS UNIQUE")
            graph.query("CREATE CONSTRAINT FOR (n:B) REQUIRE (n.t, n.u) IS UNIQUE")
            graph.query("CREATE (:B {t: $t})", {"t": "x" * 2000})
        self.assert_round_trips()

    def test_nul_in_strings_keys_and_lists(self) -> None:
        nodes = {
            "A": {"key": ["k", "j"], "properties": {"k": "string", "j": "int64", "l": "list<string>"}},
            "B": {"key": "k", "properties": {"k": "string"}},
        }
        with sluice.Graph.create(self.path("G"), {"nodes": nodes, "edges": {"R": {"from": "A", "to": "B"}}}) as graph:
            graph.query(r"CREATE (:A {k: 'a\u0000', j: 1, l: ['\u0000', '', '\\u0000']})-[:R]->(:B {k: '\u0000b'})")
        self.assert_round_trips(FORMATS[:-1])  # XML has no U+0000, so that export fails
        for form in FORMATS[:-1]:  # only an export may have it
            self.assertRegex(self.run_program("load", form, f"B=G-{form}/B.{form}").err, r"NUL byte|U\+0000")

    def test_a_default_that_fails_its_check_is_omitted(self) -> None:
        shutil.unpack_archive(Path(__file__).parents[1] / "cli/invalid-default.tar.xz", self.folder)  # merged by 0.2.0
        self.done("query", "G", "CREATE (:T {id: 1, x: 10})")
        for form in ("csv", "graphml"):
            self.assertIn("the default of T.x", self.done("export", "G", f"G-{form}", "--format", form).err)
            schema, rows = self.copy(form, self.path(f"G-{form}"))
            self.assertEqual(rows, state(self.path("G"))[1])
            self.assertIn('"min"', schema)

    def test_graphml_warns_of_more_names_than_import_reads(self) -> None:
        for count, imports in (8188, True), (8189, False):
            nodes = {f"T{t}": {"properties": {f"p{i}": "int64?" for i in range(t, count, 3)}} for t in range(3)}
            with sluice.Graph.create(self.path(f"G{count}"), {"nodes": nodes}) as graph:
                for name, node in nodes.items():
                    graph.mutate([{"op": "insert", "node": name, "set": dict.fromkeys(node["properties"], 1)}])
            said = self.done("export", f"G{count}", f"G{count}-xml", "--format", "graphml").err
            self.assertEqual("--format parquet" in said, not imports, said)
            self.assertEqual(self.run_program("import", f"copy{count}", f"G{count}-xml").code == 0, imports)
        self.assert_round_trips(["parquet"], "G8189")

    def test_graphml_warns_of_a_larger_node_than_import_reads(self) -> None:
        with sluice.Graph.create(self.path("G")) as graph:
            graph.query("CREATE (:A {t: $t})", {"t": "\\" * (32 << 20)})  # the reader doubles each backslash
        self.assertRegex(self.done("export", "G", "G-xml", "--format", "graphml").err, "row of A .*--format parquet")
        self.assertIn("more than 64 MiB", self.run_program("import", "copy", "G-xml").err)
        self.assert_round_trips(["parquet"])

    def test_without_types(self):
        sluice.Graph.create(self.path("G"), {"open": True}).close()
        self.assert_round_trips()

    def test_compressed_planned_and_partial(self):
        self.declare()
        out, whole = self.export(), state(self.path("G"))
        with open(out + "/All.csv", "rb") as file:
            self.write("G-csv/All.csv.gz", gzip.compress(file.read()))
        os.remove(out + "/All.csv")
        self.done("import", "unused", out + "/*", "--plan-out", "plan")
        self.assertEqual(self.copy("planned", plan=self.path("plan"), allow="keys-padded"), whole)
        schema, rows = self.copy("part", out + "/Pair.csv")
        self.assertEqual(
            (json.loads(schema)["nodes"], rows), ({"Pair": SCHEMA["nodes"]["Pair"]}, {"Pair": whole[1]["Pair"]})
        )
        said = self.done("import", "mixed", out + "/README.csv", self.write("other.csv", "id\n1\n"),
                         "--allow", "export-mismatch").err
        self.assertIn("not taken from the export's", said)


if __name__ == "__main__":
    main()
