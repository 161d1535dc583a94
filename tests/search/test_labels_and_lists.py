"""Searches by label across types, filters' parameters, and embeddings that are stored as lists."""

import json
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

WORDS = "CALL db.index.fulltext.queryNodes('words', 'wing') YIELD node, score RETURN node.id, score ORDER BY node.id"
NEAR = "CALL db.index.vector.queryNodes('near', $k, [1, 0]) YIELD node RETURN node.id"
VECTOR_INDEX = "CREATE VECTOR INDEX near FOR (d:Doc) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}"


class Searches(unittest.TestCase):
    def create(self, schema: Any = None) -> sluice.Graph:
        path = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve() / "g"
        self.graph: sluice.Graph = self.enterContext(sluice.Graph.create(path, schema or {"open": True}))
        return self.graph

    def column(self, query: str, **parameters: Any) -> list[Any]:
        return [row[0] for row in self.graph.query(query, parameters)]

    def check_scores(self, pattern: str) -> None:
        """Against BM25 over the nodes that MATCH finds."""
        rows = self.graph.query(f"MATCH (n) WHERE ({pattern}) AND n.t IS NOT NULL RETURN n.id, n.t ORDER BY n.id")
        texts = {key: text.split() for key, text in rows}
        mean = sum(map(len, texts.values())) / len(texts)
        hits = {key: words for key, words in texts.items() if "wing" in words}
        weight = math.log(1 + (len(texts) - len(hits) + 0.5) / (len(hits) + 0.5))
        found = self.graph.query(WORDS).all()
        self.assertEqual([row[0] for row in found], list(hits))
        for (_, score), words in zip(found, hits.values()):
            count = words.count("wing")
            self.assertAlmostEqual(score, weight * count / (count + 1.2 * (0.25 + 0.75 * len(words) / mean)), 12)

    def test_an_index_on_a_label_is_shown_once_with_that_label(self) -> None:
        graph = self.create()
        graph.query("CREATE (:Doc {id: 1, t: 'wing'}), (:A:Doc {id: 2, t: 'wing'})")
        graph.query("CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.t]")
        graph.query("CREATE (:Doc:Draft {id: 3, t: 'wing'})")
        self.assertEqual(self.column("SHOW INDEXES YIELD labelsOrTypes"), [["Doc"]])

    def test_an_index_covers_the_nodes_that_have_its_label_now(self) -> None:
        graph = self.create()
        graph.query("CREATE (:Old {id: 5, t: 'wing tip', v: [5.0, 4.0]}), (:Old {id: 6, t: 'wing', v: [1.0, 0.0]})")
        graph.query("CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.t]")
        graph.query(VECTOR_INDEX)
        for statement in (
            "CREATE (:Doc {id: 1, t: 'wing', v: [5, 1]}), (:Doc {id: 2, t: 'wing wing', v: [5, 0]})",
            "CREATE (:Doc:Draft {id: 3, t: 'wing a b c', v: [5, 2]}), (:Doc:Draft {id: 4, t: 'tail', v: [5, 3]})",
            "MATCH (n {id: 2}) REMOVE n:Doc",
            "MATCH (n {id: 5}) SET n:Doc",
            "MATCH (n {id: 3}) REMOVE n:Draft",
            "MATCH (n {id: 4}) REMOVE n:Doc",
            "MATCH (n {id: 4}) DELETE n",
        ):
            with self.subTest(statement):
                graph.query(statement)
                self.check_scores("n:Doc")
                want = self.column("MATCH (n:Doc) RETURN n.id ORDER BY n.v[1] LIMIT 3")
                self.assertEqual(self.column(NEAR, k=len(want)), want)
        schema = graph.schema()
        declared = {name: sorted(each["indexes"]) for name, each in schema["nodes"].items()}
        self.assertEqual(declared, {"Doc": ["near", "words"], "Doc_Draft": ["near", "words"], "Old": ["words"]})
        self.assertEqual(schema["nodes"]["Old"]["indexes"]["words"]["labels"], ["Doc"])
        del schema["nodes"]["Doc_Draft"]["indexes"]
        graph.apply_schema(schema)
        graph.optimize()
        self.assertEqual(graph.schema(), schema)
        self.check_scores("n:Doc")
        self.assertEqual(self.column(NEAR, k=9), [1, 3, 5])

    def test_indexes_for_other_labels_of_one_type_stay_apart(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A:B {id: 1, t: 'wing'}), (:B {id: 2, t: 'wing tip'}), (:C {id: 3, t: 'wing'})")
        graph.query("CREATE FULLTEXT INDEX other FOR (d:B) ON EACH [d.t]")
        graph.query("CREATE FULLTEXT INDEX words FOR (d:A|C) ON EACH [d.t]")
        graph.query("CREATE (:C:D {id: 4, t: 'a wing'})")
        self.check_scores("n:A OR n:C")
        self.assertEqual(graph.search("A_B", "wing")["id"].to_pylist(), [1])

    def test_an_index_covers_a_relationship_type_between_any_nodes(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A)-[:R {t: 'wing tip'}]->(:A)-[:S {t: 'wing'}]->(:A)")
        graph.query("CREATE FULLTEXT INDEX words FOR ()-[r:R]-() ON EACH [r.t]")
        graph.query("CREATE (:A)-[:R {t: 'wing'}]->(:B)")
        query = "CALL db.index.fulltext.queryRelationships('words', 'wing') YIELD relationship AS r RETURN r.t"
        self.assertEqual(self.column(query), ["wing", "wing tip"])
        self.assertIn("words", graph.schema()["edges"]["A_R_B"]["indexes"])

    def test_skipped_values_get_a_warning(self) -> None:
        graph = self.create()
        graph.query(VECTOR_INDEX)
        graph.query("CREATE (:Doc {id: 1, v: [1, 0]})")
        self.assertFalse(graph.query(NEAR, {"k": 5}).warnings)
        graph.query("CREATE (:Doc {id: 2, v: [1, 0, 0]})")
        result = graph.query(NEAR, {"k": 5})
        self.assertEqual(result.all(), [(1,)])
        self.assertIn("skipped values of Doc.v", result.warnings[0])

    def test_filters_take_parameters_and_options_take_lists(self) -> None:
        properties = {"id": "int64", "t": "string", "c": "string"}
        graph = self.create({"nodes": {"D": {"key": "id", "properties": properties}}})
        graph.load({"D": [{"id": 1, "t": "wing flutter", "c": "en"}, {"id": 2, "t": "flutter wing", "c": "$c"}]})
        call = "CALL sluice.search('D', {text: 'wing', on: ['t', 'c'], where: 'c = $c'%s}) YIELD node RETURN node.id"
        self.assertEqual(self.column(call % "", c="en", other=math.nan), [1])
        self.assertEqual(self.column(call % ", params: {c: '$c'}", c="en"), [2])
        search = """search('D', text := 'wing', "on" := ['t', 'c'], columns := ['id'], "where" := %s)"""
        scan = """scan('D', "where" := %s)"""
        both = f"""SELECT id FROM {search % "'c = $c'"} UNION ALL SELECT id FROM {scan % "$filter"}"""
        self.assertEqual(graph.sql(both, {"c": "en", "filter": "id in $i", "i": [2]})["id"].to_pylist(), [1, 2])
        for unbound in (
            lambda: graph.query(call % ""),
            lambda: graph.search("D", "wing", on="t", where="c = $c"),
            lambda: graph.sql("FROM " + search % "'c = $c'"),
            lambda: graph.sql("FROM " + scan % "'c = $c'"),
        ):
            with self.assertRaisesRegex(sluice.SluiceError, r"parameter \$c is missing"):
                unbound()
        with self.assertRaisesRegex(sluice.SluiceError, r"no parameter \$c"):
            graph.sql("SELECT '$c'", {"c": 1})
        self.assertEqual(graph.to_arrow("D", where="c = '$c'")["id"].to_pylist(), [2])
        for ids in ({1}, range(2), pyarrow.array([1])):
            hits = graph.search("D", "wing", on="t", where="id in $i", parameters={"i": ids})
            self.assertEqual(hits["id"].to_pylist(), [1])
        for text, count in (('"flutter wing"?', 1), ('("flutter wing"), please', 1), ('f("flutter wing")', 2)):
            self.assertEqual(graph.search("D", text, on="t").num_rows, count, text)

    def test_lists_of_numbers_are_scanned_and_become_vectors(self) -> None:
        graph = self.create()
        vectors = numpy.random.default_rng(1).random((5, 2))
        graph.query("UNWIND range(0, 4) AS i CREATE (:Doc {id: i, v: $v[i]})", {"v": vectors.tolist()})
        scanned = graph.search("Doc", vector=[1, 0], on="v", columns=["id"])
        order = numpy.argsort(vectors[:, 1] / vectors[:, 0]).tolist()
        self.assertEqual(scanned["id"].to_pylist(), order)
        with self.assertRaisesRegex(sluice.SluiceError, "3 dimensions, but a list in :Doc.v has 2"):
            graph.search("Doc", vector=[1, 0, 0], on="v")
        schema = json.dumps(graph.schema())
        for inexact in ("list<float32>", "vector<3>"):
            with self.assertRaises(sluice.SluiceError):
                graph.apply_schema(json.loads(schema.replace("list<float64>", inexact)))
        graph.apply_schema(json.loads(schema.replace("list<float64>", "vector<2>")))
        graph.query(VECTOR_INDEX)
        self.assertEqual(graph.to_arrow("Doc").sort_by("id")["v"].to_pylist(), vectors.astype("float32").tolist())
        self.assertEqual(graph.search("Doc", vector=[1, 0], columns=["id"]).to_pylist(), scanned.to_pylist())

    def test_embed_names_the_row_of_a_vector_that_is_not_finite(self) -> None:
        properties = {"id": "int64", "t": "string", "v": "vector<2>?", "v_source": "string?"}
        graph = self.create({"nodes": {"D": {"key": "id", "properties": properties}}})
        graph.load({"D": [{"id": 7, "t": "a"}]})
        with self.assertRaisesRegex(ValueError, 'nan as item 2 .*"id": 7'):
            graph.embed("D", "v", source="t", using=lambda _: [[1, math.nan]], model="m")


if __name__ == "__main__":
    main()
