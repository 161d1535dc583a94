#!/usr/bin/env python3
"""Definitions of indexes: in schema files and statements, and through changes, merges, reverts, exports and backups."""

import json
from pathlib import Path
from typing import Any

from indexed import BY_YEAR, IndexTest, coverage, schema_with
from support.program import main

import sluice

BY_TITLE = {"by_title": {"kind": "sorted", "on": "title"}}
REFUSED: list[tuple[Any, str]] = [
    ([], "an object was expected"),
    ({"i": "year"}, "an object was expected"),
    ({"i": {"on": "year"}}, "sorted, text or vector"),
    ({"i": {"kind": "hash", "on": "year"}}, "sorted, text or vector"),
    ({"i": {"kind": "sorted"}}, '"on" is missing'),
    ({"i": {"kind": "sorted", "on": "yaer"}}, 'did you mean "year"'),
    ({"i": {"kind": "sorted", "on": []}}, "cannot have 0 properties"),
    ({"i": {"kind": "sorted", "on": ["year", "title"]}}, "one index for each property"),
    ({"i": {"kind": "sorted", "on": "v"}}, "which has type vector<2>"),
    ({"i": {"kind": "sorted", "on": "year", "metric": "l2"}}, "unknown name"),
    ({"i": {"kind": "text", "on": "year"}}, "string or list<string>"),
    ({"i": {"kind": "text", "on": ["title", "title"]}}, "appears twice"),
    ({"i": {"kind": "text", "on": "title", "language": "klingon"}}, "choose one of english, none, arabic"),
    ({"i": {"kind": "vector", "on": "tags"}}, "vector<N>"),
    ({"i": {"kind": "vector", "on": "v", "metric": "hamming"}}, "cosine, l2, dot"),
]


def indexes(graph: sluice.Graph, **place: Any) -> Any:
    return graph.schema(**place)["nodes"]["Doc"].get("indexes", {})


class Files(IndexTest):
    def test_invalid_definitions_are_refused_with_their_place(self) -> None:
        graph = self.create(schema_with({}))
        for definition, text in REFUSED:
            with self.subTest(definition):
                self.fails("INPUT_SYNTAX", text, graph.apply_schema, schema_with(definition, v="vector<2>?"))
        self.fails("INVALID_NAME", "Doc.indexes", graph.apply_schema, schema_with({"a/b": BY_YEAR["by_year"]}))
        many = {f"i{n}": BY_YEAR["by_year"] for n in range(65)}
        self.fails("RESOURCE_LIMIT", "more than 64 indexes", graph.apply_schema, schema_with(many))

    def test_only_a_schema_with_indexes_has_version_4(self) -> None:
        graph = self.create(schema_with({}))
        (before,) = Path(self.path("G/schema")).iterdir()
        self.assertEqual(json.loads(before.read_text())["format"], "sluice-schema/2")
        self.assertNotIn("indexes", before.read_text())
        graph.apply_schema(schema_with(BY_YEAR))
        self.fill(graph, 0)
        graph.apply_schema(schema_with({}))
        (after,) = set(Path(self.path("G/schema")).iterdir()) - {before}
        self.assertEqual(json.loads(after.read_text())["format"], "sluice-schema/4")
        (fragment,) = Path(self.path("G/tables")).glob("*/fragments/*")
        self.assertNotIn(b"by_year", fragment.read_bytes())

    def test_changes_of_the_schema(self) -> None:
        graph = self.create(schema_with({}))
        self.fill(graph, 0)
        plan = self.done("schema", "plan", "G", self.write("s.json", schema_with(BY_YEAR)), "--json").document
        self.assertEqual([(step["step"], step["cost"]) for step in plan["steps"]], [("add-index", "metadata")])
        graph.apply_schema(schema_with(BY_YEAR))
        built = self.files()
        self.assertEqual(len(built), 1)

        renamed = {"other": {"kind": "sorted", "on": "when"}}
        graph.apply_schema(schema_with(renamed, year=None, when={"type": "int32?", "renamed_from": "year"}))
        self.assertEqual((indexes(graph), self.files()), (renamed, built))
        graph.apply_schema(schema_with(renamed, year=None, when="int64?"))
        self.assertEqual((coverage(graph.status()), len(self.files())), ({"other": (1, 1)}, 2))
        self.assertEqual(graph.to_arrow("Doc", where="when = 1907")["id"].to_pylist(), [7, 57, 107, 157])
        self.fails("INPUT_SYNTAX", '"when" is not a property', graph.apply_schema, schema_with(renamed, year=None))

        added = {"by_rank": {"kind": "sorted", "on": "rank"}}
        graph.apply_schema(schema_with(added, year=None, rank={"type": "int64", "default": 3}), allow_data_loss=True)
        self.assertEqual([graph.to_arrow("Doc", where=f"rank = {n}").num_rows for n in (3, 4)], [200, 0])
        graph.gc()
        self.assertEqual((coverage(graph.status()), len(self.files())), ({"by_rank": (1, 1)}, 1))
        graph.verify()

    def test_merges(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0)
        by_tags = {"by_tags": {"kind": "sorted", "on": "tags"}}
        on_title = {"by_year": BY_TITLE["by_title"]}
        cases: list[tuple[Any, Any, Any]] = [
            (schema_with(BY_YEAR | BY_TITLE), schema_with(by_tags), BY_TITLE | by_tags),
            (schema_with(BY_YEAR | BY_TITLE), schema_with(BY_YEAR | BY_TITLE), BY_YEAR | BY_TITLE),
            (schema_with(BY_YEAR, more="bool?"), schema_with(on_title), on_title),
            (schema_with(BY_YEAR, title=None), schema_with(BY_YEAR | by_tags), BY_YEAR | by_tags),
            (schema_with({}), schema_with(on_title), "both branches changed its indexes"),
            (schema_with(BY_YEAR, title=None), schema_with(BY_YEAR | BY_TITLE), "an index needs a property"),
        ]
        for number, (one, two, expected) in enumerate(cases * 2):
            ours, theirs = f"ours{number}", f"theirs{number}"
            for branch, schema in zip((ours, theirs), (one, two) if number < len(cases) else (two, one)):
                graph.create_branch(branch)
                graph.apply_schema(schema, branch=branch, allow_data_loss=True)
            if isinstance(expected, str):
                with self.assertRaises(sluice.MergeConflict) as caught:
                    graph.merge(theirs, into=ours)
                self.assertIn(expected, caught.exception.conflicts[0].text)
            else:
                graph.merge(theirs, into=ours)
                self.assertEqual(indexes(graph, branch=ours), expected)
                self.assertEqual(coverage(graph.status(), ours), dict.fromkeys(expected, (1, 1)))

    def test_reverts_exports_and_backups_keep_the_definitions(self) -> None:
        graph = self.create(schema_with(BY_YEAR))
        self.fill(graph, 0)
        graph.apply_schema(schema_with(BY_TITLE))
        self.assertEqual(indexes(graph, at=2), BY_YEAR)
        graph.revert(2)
        self.assertEqual((indexes(graph), coverage(graph.status())), (BY_YEAR, {"by_year": (1, 1)}))

        graph.export(self.path("out"))
        self.done("import", "I", "out")
        with sluice.Graph.open(self.path("I")) as imported:
            self.assertEqual((indexes(imported), coverage(imported.status())), (BY_YEAR, {"by_year": (1, 1)}))
        graph.backup(self.path("B"))
        with sluice.Graph.open(self.path("B")) as copy:
            self.assertEqual(coverage(copy.status()), {"by_year": (0, 1)})
            self.assertEqual(copy.index()["index_files"], 1)
        self.assertIn(self.files("B")[0].read_bytes(), [path.read_bytes() for path in self.files()])


class Statements(IndexTest):
    def shown(self, graph: sluice.Graph) -> list[Any]:
        return [tuple(row) for row in graph.query("SHOW INDEXES").all()]

    def test_each_kind_is_created_shown_and_dropped(self) -> None:
        schema = schema_with({}, v="vector<2>?")
        schema["edges"] = {"CITES": {"from": "Doc", "to": "Doc", "properties": {"page": "int64?"}}}
        graph = self.create(schema)
        self.fill(graph, 0)
        for text in (
            "CREATE INDEX FOR (d:Doc) ON (d.year)",
            "CREATE RANGE INDEX again IF NOT EXISTS FOR (d:Doc) ON d.year",
            "create text index `the page` for ()-[c:CITES]->() on (c.page)",
            "CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.title, d.tags] "
            "OPTIONS {indexConfig: {`fulltext.analyzer`: 'German'}}",
            "CREATE VECTOR INDEX FOR (d:Doc) ON d.v OPTIONS $options",
        ):
            settings = {"vector.dimensions": 2, "vector.similarity_function": "euclidean", "vector.hnsw.m": 16}
            graph.query(text, {"options": {"indexConfig": settings}})
        vector = {"vector.dimensions": 2, "vector.similarity_function": "l2"}
        self.assertEqual(
            [(*row[:5], row[5]["indexConfig"]) for row in self.shown(graph)],
            [
                ("Doc_v_vector", "VECTOR", "NODE", ["Doc"], ["v"], vector),
                ("Doc_year", "RANGE", "NODE", ["Doc"], ["year"], {}),
                ("words", "FULLTEXT", "NODE", ["Doc"], ["title", "tags"], {"fulltext.analyzer": "german"}),
                ("the page", "TEXT", "RELATIONSHIP", ["CITES"], ["page"], {}),
            ],
        )
        self.assertEqual(len(self.files()), 3)
        self.assertIn("indexes removed: 1; commit", self.done("query", "G", "DROP INDEX words").out)
        commits = len(graph.log())
        graph.query("DROP INDEX words IF EXISTS")
        self.assertEqual((len(graph.log()), sorted(indexes(graph))), (commits, ["Doc_v_vector", "Doc_year"]))

    def test_refusals_change_nothing(self) -> None:
        graph = self.create(schema_with(BY_YEAR, v="vector<2>?"))
        vector = "CREATE VECTOR INDEX FOR (d:Doc) ON d.v OPTIONS "
        for code, text, statement in (
            ("ALREADY_EXISTS", "by_year exists", "CREATE INDEX FOR (d:Doc) ON (d.year)"),
            ("ALREADY_EXISTS", "by_year exists", "CREATE INDEX by_year FOR (d:Doc) ON (d.title)"),
            ("NOT_FOUND", "SHOW INDEXES", "DROP INDEX other"),
            ("INPUT_SYNTAX", "did you mean Doc", "CREATE INDEX FOR (d:Dok) ON (d.year)"),
            ("INPUT_SYNTAX", "did you mean title", "CREATE INDEX FOR (d:Doc) ON (d.titel)"),
            ("INPUT_SYNTAX", "no relationship R", "CREATE INDEX FOR ()-[r:R]-() ON (r.a)"),
            ("INPUT_SYNTAX", "the variable d", "CREATE INDEX FOR (d:Doc) ON (e.title)"),
            ("INPUT_SYNTAX", "must start a statement", "MATCH (n) CREATE INDEX FOR (d:Doc) ON (d.title)"),
            ("INPUT_SYNTAX", "", "CREATE INDEX"),
            ("INPUT_SYNTAX", "", "CREATE INDEX FOR (d:Doc) ON"),
            ("USAGE", "string or list<string>", "CREATE FULLTEXT INDEX FOR (d:Doc) ON EACH [d.year]"),
            ("USAGE", "cosine, l2", vector + "{indexConfig: {`vector.similarity_function`: 'x'}}"),
            ("CONSTRAINT_TYPE", "not 3 dimensions", vector + "{indexConfig: {`vector.dimensions`: 3}}"),
            ("CONSTRAINT_TYPE", "`size` is unknown", vector + "{indexConfig: {size: 2}}"),
        ):
            with self.subTest(statement):
                self.fails(code, text, graph.query, statement)
        graph.query("EXPLAIN CREATE INDEX FOR (d:Doc) ON (d.title)").all()
        self.assertEqual(len(graph.log()), 1)

    def test_an_open_graph_gains_the_label_and_the_property(self) -> None:
        graph = self.create(None)
        graph.query("CREATE (:Doc:Draft {year: 1}), (:Other {year: 2})")
        graph.query("CREATE INDEX by_year FOR (d:Doc) ON (d.year)")
        graph.query("CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.title]")
        graph.query("CREATE VECTOR INDEX v FOR (d:Doc) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        graph.query("CREATE index = (:Doc {year: 1962, title: 7, v: [0.1, 2]})")
        properties = graph.schema()["nodes"]["Doc"]["properties"]
        self.assertEqual([properties[name] for name in ("year", "title", "v")], ["int64?", "string?", "list<float64>?"])
        self.assertEqual(graph.query("MATCH (d:Doc {year: 1962}) RETURN d.title").all(), [(7,)])
        self.assertEqual(graph.to_arrow("Doc")["v"].to_pylist(), [None, [0.1, 2.0]])
        labels = sorted(row[3] for row in self.shown(graph) if row[0] == "by_year")
        self.assertEqual(labels, [["Doc"]])
        graph.query("DROP INDEX by_year")
        self.assertEqual({row[0] for row in self.shown(graph)}, {"words", "v"})


if __name__ == "__main__":
    main()
