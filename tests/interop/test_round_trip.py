#!/usr/bin/env python3
"""Export, then import without flags, gives the same schema and rows in every format."""

import gzip
import json
import os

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

    def assert_round_trips(self):
        self.maxDiff = None
        for form in FORMATS:
            with self.subTest(form):
                self.assertEqual(self.copy(form, self.export(form)), state(self.path("G")))

    def declare(self):
        with sluice.Graph.create(self.path("G"), SCHEMA) as graph:
            graph.load(
                {
                    name: self.path(self.write(name + ".jsonl", "\n".join(map(json.dumps, rows))))
                    for name, rows in ROWS.items()
                },
                workers=0,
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
        self.assertEqual(self.copy("planned", plan=self.path("plan")), whole)
        schema, rows = self.copy("part", out + "/Pair.csv")
        self.assertEqual(
            (json.loads(schema)["nodes"], rows), ({"Pair": SCHEMA["nodes"]["Pair"]}, {"Pair": whole[1]["Pair"]})
        )
        said = self.done("import", "mixed", out + "/README.csv", self.write("other.csv", "id\n1\n")).err
        self.assertIn("not taken from the export's", said)


if __name__ == "__main__":
    main()
