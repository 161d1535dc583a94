"""What a search accepts and refuses, from Python, SQL and openCypher."""

import math
import tempfile
import unittest
from pathlib import Path
from typing import Any

import numpy
import pyarrow
from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

WORDS = {"kind": "text", "on": ["title", "body"]}
DOC = {
    "key": "id",
    "properties": {"id": "int64", "title": "string", "body": "string?", "year": "int32", "v": "vector<2>?"},
    "indexes": {"words": WORDS, "near": {"kind": "vector", "on": "v"}, "years": {"kind": "sorted", "on": "year"}},
}
PAIR = {
    "key": ["a", "b"],
    "properties": {"a": "string", "b": "int32", "t": "string"},
    "indexes": {"en": {"kind": "text", "on": "t"}, "de": {"kind": "text", "on": "t", "language": "german"}},
}
CITES = {
    "from": "Doc",
    "to": "Doc",
    "properties": {"why": "string", "v": "vector<2>"},
    "indexes": {"reasons": {"kind": "text", "on": "why"}, "close": {"kind": "vector", "on": "v", "metric": "l2"}},
}
SCHEMA: dict[str, Any] = {
    "nodes": {"Doc": DOC, "Pair": PAIR, "Note": {"properties": {"t": "string"}}},
    "edges": {"CITES": CITES},
}
ROWS = [
    (1, "Wing flutter", "Flutter of swept wings", 1958, [1, 0]),
    (2, "Flutter", 'wing panels, 5" or 6" wide', 1962, [1, 1]),
    (3, "To be or not to be", None, 1603, [0, 1]),
    (4, "Heat AND mass", "東京都の熱", 1970, None),
]


class Requests(unittest.TestCase):
    def setUp(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        self.graph = self.enterContext(sluice.Graph.create(path, SCHEMA))
        self.graph.load(
            {
                "Doc": [dict(zip(("id", "title", "body", "year", "v"), row)) for row in ROWS],
                "Pair": [{"a": "x, y", "b": 1, "t": "Häuser"}, {"a": "x", "b": 2, "t": "Haus"}],
                "Note": [{"t": "a note"}],
                "CITES": [
                    {"from": 2, "to": 1, "why": "measured flutter", "v": [3, 4]},
                    {"from": 4, "to": 2, "why": "heated panels", "v": [0, 0]},
                ],
            }
        )

    def ids(self, text: str | None = None, **options: Any) -> Any:
        return self.graph.search("Doc", text, **options)["id"].to_pylist()

    def rows(self, query: str, **parameters: Any) -> list[tuple[Any, ...]]:
        return [tuple(row) for row in self.graph.query(query, parameters)]

    def test_only_a_quoted_phrase_is_syntax(self) -> None:
        cases = {
            "wings": [1, 2],
            '"wing flutters"': [1],
            '"flutter wing"': [],
            '"flutter of swept" heat': [1],
            '"flutter at swept"': [],
            '"wing flutter" "swept wing"': [1],
            '"wing flutter" "wing panel"': [],
            '"heat" wing': [4],
            '"heat wing': [4, 1, 2],
            'heat 5" or 6"': [2, 4],
            'x="flutter wing"': [1, 2],
            'heat ""': [4],
            "heat AND NOT -wing* title:(x) ~2 \\ '; \0": [4, 1, 2],
            "to be or not": [3, 2],
            '"not to be"': [3],
            "to be heated": [4],
            "京都": [4],
            '"東京都"': [4],
            "unknown": [],
        }
        for text, want in cases.items():
            self.assertEqual(self.ids(text), want, text)
        self.assertEqual(self.ids('"flutter wing"', literal=True), [1, 2])

    def test_options_choose_rows_columns_and_indexes(self) -> None:
        graph = self.graph
        self.assertEqual(graph.search("Doc", "wing").column_names, ["id", "title", "body", "year", "v", "_score"])
        self.assertEqual(graph.search("Doc", "wing", columns=[]).column_names, ["_score"])
        self.assertEqual(graph.search("Note", "notes", on="t").column_names, ["_row_id", "t", "_score"])
        self.assertEqual(self.ids("wing", where="year > $y", parameters={"y": 1960}, limit=1), [2])
        self.assertEqual(self.ids("wing", keys=pyarrow.array([2, 3, 99])), [2])
        self.assertEqual(self.ids("wing", keys=[]), [])
        self.assertEqual(self.ids("wing", limit=0), [])
        self.assertEqual(self.ids("wing", on="title"), [1])
        self.assertEqual(self.ids("wings", on=["title", "body"], language="none"), [1])
        for vector in ((0, 2), numpy.array([0, 2]), numpy.array([0, 9, 2], "float32")[::2], pyarrow.array([0.0, 2.0])):
            self.assertEqual(self.ids(vector=vector), [3, 2, 1])
        self.assertEqual(graph.search("Doc", vector=[3, 1], on="v", metric="dot")["_score"].to_pylist(), [4, 3, 1])
        self.assertEqual(graph.search("Pair", "haus", using="en")["b"].to_pylist(), [2])
        self.assertEqual(graph.search("Pair", "haus", language="german", keys=[("x, y", 1)])["b"].to_pylist(), [1])
        self.assertEqual(
            graph.search("CITES", vector=[0, 0], columns=["from", "to"]).to_pylist(),
            [{"from": 4, "to": 2, "_score": 0}, {"from": 2, "to": 1, "_score": -5}],
        )
        self.assertEqual(graph.search("CITES", '"heat panel"', where="to = 2")["from"].to_pylist(), [4])
        with graph.snapshot() as before:
            graph.mutate([{"op": "update", "node": "Doc", "key": 3, "set": {"title": "wing wing wing"}}])
            self.assertEqual(self.ids("wing"), [3, 1, 2])
            self.assertEqual(before.search("Doc", "wing")["id"].to_pylist(), [1, 2])

    def test_rows_have_the_initial_values_of_added_properties(self) -> None:
        added = {"tag": {"type": "string", "default": "old stock"}, "w": {"type": "vector<2>", "default": [3, 4]}}
        doc = {**DOC, "properties": {**SCHEMA["nodes"]["Doc"]["properties"], **added}}
        self.graph.apply_schema({**SCHEMA, "nodes": {**SCHEMA["nodes"], "Doc": doc}})
        self.assertEqual(self.ids('"old stock"', vector=[1, 1], on=["tag", "w"]), [1, 2, 3, 4])

    def test_a_text_without_words_leaves_the_order_to_the_vector(self) -> None:
        by_vector = self.ids(vector=[1, 2])
        self.assertGreater(len(by_vector), 1)
        for text in (":=", ""):
            self.assertEqual(self.ids(text, vector=[1, 2]), by_vector)

    def test_bad_requests_are_explained(self) -> None:
        cases: list[tuple[dict[str, Any], str]] = [
            ({}, "needs .*text.*vector"),
            ({"text": ""}, "has no words"),
            ({"text": ' "?" '}, "has no words"),
            ({"text": "a " * 40000}, "longer than 65536 bytes"),
            ({"text": " ".join(map(str, range(1025)))}, "more than 1024 distinct words"),
            ({"vector": [1, 2, 3]}, "has 3 dimensions, but Doc.v has 2"),
            ({"vector": []}, "is empty"),
            ({"vector": [1, math.nan]}, "item 2 of the query vector is NaN"),
            ({"vector": [1e39, 1]}, "item 1 .* infinite"),
            ({"vector": [0, 0]}, "all zeros"),
            ({"vector": [1, 2], "metric": "l2"}, "near has the metric cosine, not l2"),
            ({"vector": [1, 2], "on": "v", "metric": "manhattan"}, "manhattan"),
            ({"vector": [1, 2], "on": "title"}, "title"),
            ({"text": "a", "language": "klingon"}, "klingon"),
            ({"text": "a", "on": "year"}, "year"),
            ({"text": "a", "on": "titel"}, 'no property "titel".*did you mean title'),
            ({"text": "a", "using": "word"}, 'no index "word".*did you mean words'),
            ({"text": "a", "using": "years"}, "sorted index"),
            ({"text": "a", "using": "near"}, "vector.* is missing"),
            ({"text": "a", "using": "words", "on": "title"}, "give one"),
            ({"text": "a", "metric": "l2"}, "is missing"),
            ({"text": "a", "columns": ["yaer"]}, "did you mean year"),
            ({"text": "a", "columns": ["id", "id"]}, "twice"),
            ({"text": "a", "where": "yeer > 1"}, "yeer"),
            ({"text": "a", "keys": ["one"]}, "one"),
            ({"text": "a", "limit": -1}, "limit"),
            ({"type": "Pair", "text": "a"}, "several text indexes"),
            ({"type": "Note", "text": "a"}, "Note has no text index"),
            ({"type": "CITES", "text": "a", "keys": [1]}, "edge type"),
        ]
        for options, message in cases:
            with self.subTest(message), self.assertRaisesRegex(sluice.SluiceError, "(?s)" + message) as raised:
                self.graph.search(**{"type": "Doc", **options})
            self.assertIn(raised.exception.code, ("USAGE", "RESOURCE_LIMIT"))
        for options in (
            {"text": [1, 2]},
            {"vector": "wing"},
            {"vector": [[1, 2]]},
            {"vector": numpy.ones((1, 2), "float32")},
            {"vector": [1, None]},
            {"text": "a", "keys": "12"},
        ):
            with self.assertRaises(TypeError):
                self.graph.search("Doc", **options)

    def test_sql(self) -> None:
        want = self.graph.search("Doc", "wing", vector=[0.5, 1], where="year > 1900")
        query = """SELECT
            (SELECT list(id + _score) FROM search('Doc', text := $q, vector := $v, "where" := 'year > 1900')),
            (SELECT list(id) FROM search('Doc', vector := [0, 1]::FLOAT[2], keys := [1, 2],
                                         "limit" := 1, exact := true)),
            (SELECT list(b) FROM search('Pair', text := 'haus', "using" := 'de', keys := [['x, y', '1']])),
            (SELECT list(id) FROM search('Doc', text := 'wing', keys := NULL)),
            (SELECT list(title) FROM search('CITES', text := 'flutter') c JOIN Doc ON id = c."to"),
            (SELECT count(_row_id) FROM search('Note', text := 'note', "on" := 't'))"""
        hybrid, *others = (column[0].as_py() for column in self.graph.sql(query, {"q": "wing", "v": [0.5, 1]}).columns)
        self.assertEqual(hybrid, [row["id"] + row["_score"] for row in want.to_pylist()])
        self.assertEqual(others, [[2], [1], None, ["Wing flutter"], 1])
        for arguments, message in (
            ("'Doc', vector := [1, 'NaN'::FLOAT]", "NaN|nan"),
            ("'Doc', vector := ['a', 'b']", "numbers"),
            ("NULL, text := 'a'", "name of a type"),
            ("'Doc', text := 'a', exact := 3", "true or false"),
        ):
            with self.assertRaisesRegex(sluice.SluiceError, message):
                self.graph.sql(f"FROM search({arguments})")

    def test_procedures(self) -> None:
        want = self.graph.search("Doc", "flutter", vector=[0, 1]).to_pylist()
        self.assertEqual(
            self.rows(
                "CALL sluice.search('Doc', {text: 'flutter', vector: $v}) YIELD node, score RETURN node.id, score",
                v=[0, 1],
            ),
            [(row["id"], row["_score"]) for row in want],
        )
        cases = {
            "CALL sluice.search('Doc', {text: 'swept', limit: 1}) YIELD node MATCH (node)<-[:CITES]-(n) RETURN n.id": [
                (2,)
            ],
            "MATCH (:Doc {id: 4})-->(n) WITH collect(n) AS near "
            "CALL sluice.search('Doc', {text: 'wing', keys: near}) YIELD node RETURN node.id": [(2,)],
            "CALL sluice.search('Doc', {text: 'wing', keys: [1, 2], where: 'year < 1960'}) YIELD node RETURN node.id": [
                (1,)
            ],
            "CALL sluice.search('Doc', {text: 'wing', keys: []}) YIELD node RETURN node.id": [],
            "CALL sluice.search('CITES', {text: 'heat'}) YIELD node, relationship "
            "RETURN node, startNode(relationship).id": [(None, 4)],
            "CALL db.index.fulltext.queryNodes('words', 'wings') YIELD node RETURN node.id": [(1,), (2,)],
            "CALL db.index.fulltext.queryRelationships('reasons', 'panel') YIELD relationship "
            "RETURN relationship.why": [("heated panels",)],
            "CALL db.index.vector.queryNodes('near', 1, [-1, 0]) YIELD node, score RETURN node.id, score": [(3, 0.5)],
            "CALL db.index.vector.queryRelationships('close', 2, [0, 0]) YIELD score RETURN score": [(1,), (1 / 26,)],
            "UNWIND ['swept', 'heat'] AS word CALL sluice.search('Doc', {text: word}) YIELD node "
            "SET node.year = 2000 RETURN node.id": [(1,), (4,)],
        }
        for query, rows in cases.items():
            self.assertEqual(self.rows(query), rows, query)
        for call, message in (
            ("sluice.search('Doc', {txt: 'a'})", 'no option "txt"'),
            ("sluice.search('Dog', {})", "Dog"),
            ("sluice.search('Doc', {text: 1})", "text must be a String"),
            ("sluice.search('Doc', null)", "needs"),
            ("sluice.search('Doc', {vector: [1, 0.0 / 0]})", "NaN"),
            ("db.index.vector.queryNodes('near', -1, [1, 2])", "at least 0"),
            ("db.index.vector.queryNodes('words', 1, [1, 2])", "no node type has a vector index"),
        ):
            with self.assertRaisesRegex(sluice.SluiceError, message):
                self.graph.query(f"CALL {call}")

    def test_a_transaction_never_acts_on_a_stale_search(self) -> None:
        search = "CALL sluice.search('Doc', {text: 'wing', where: 'year > 0'}) YIELD node "
        with self.assertRaisesRegex(sluice.SluiceError, "cannot see the uncommitted changes to Doc"):
            self.graph.query("CREATE (:Doc {id: 5, title: 'wing', year: 1}) WITH 1 AS one " + search + "RETURN node")
        with self.assertRaises(sluice.SluiceError) as raised, self.graph.transaction() as transaction:
            transaction.query(search + "CREATE (:Note {t: 'found'})")
            self.graph.mutate([{"op": "insert", "node": "Doc", "set": {"id": 6, "title": "wing", "year": 1}}])
        self.assertIn("CONFLICT", raised.exception.code)


if __name__ == "__main__":
    main()
