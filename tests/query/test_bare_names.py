"""A bare name means its label in an open graph, and its type in a closed one. See also test_names_generated.py."""

import warnings
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

DOCS = """CREATE (a:Doc {n: 1, t: 'one fish'})-[:CITES {w: 1}]->(b:Doc:X {n: 2, t: 'two fish', x: 'only fish'}),
  (b)-[:CITES {w: 2}]->(a)"""
UNIQUE = "CREATE CONSTRAINT FOR (d:Doc) REQUIRE d.n IS UNIQUE"


def vectors(texts: list[str]) -> list[list[float]]:
    return [[len(text), 1.0] for text in texts]


class BareNames(ProgramTest):
    def create(self, *statements: str, schema: Any = None, name: str = "G") -> sluice.Graph:
        self.enterContext(warnings.catch_warnings())
        warnings.simplefilter("error", RuntimeWarning)
        graph = self.enterContext(sluice.Graph.create(self.path(name), schema))
        for text in statements:
            graph.query(text)
        return graph

    def numbers(self, table: Any) -> list[int]:
        return sorted(table["n"].to_pylist())

    def test_the_name_of_a_label_means_the_label(self) -> None:
        graph = self.create(DOCS)
        self.assertEqual(self.done("count", "G", "Doc", "--json").document, {"Doc": 2})
        printed = self.done("scan", "G", "Doc", "--columns", "n,x", "--order-by", "key", "--json")
        self.assertEqual((sorted(row["n"] for row in printed.lines), printed.err), ([1, 2], ""))
        for text in (
            "SELECT n FROM Doc WHERE x = 'only fish'",
            "SELECT n FROM scan('Doc', \"where\" := 'x != null')",
            "SELECT n FROM memory.main.Doc WHERE x IS NOT NULL",
            "WITH Doc AS (SELECT n, x FROM Doc WHERE n = 2) SELECT n FROM Doc",
            """FROM search('Doc', text := 'fish', "on" := 'x')""",
        ):
            self.assertEqual(self.numbers(graph.sql(text)), [2], text)

    def test_other_names_are_tables(self) -> None:
        graph = self.create(DOCS, "CREATE (:Doc:X {n: 3, t: 5})")
        self.assertEqual(self.numbers(graph.to_arrow("type:Doc")), [1])
        self.assertEqual(self.done("describe", "G", "type:Doc", "--json").document["rows"], 1)
        self.assertEqual(graph.to_arrow("Doc_X")["t"].to_pylist(), ["two fish", "5"])
        self.assertEqual(graph.to_arrow("type:Doc_X")["t"].to_pylist(), ["two fish", None])
        self.assertEqual(self.numbers(graph.sql("FROM Doc_X WHERE t = 5")), [3])

    def test_a_closed_graph_means_the_type_and_hints_at_the_label(self) -> None:
        graph = self.create(DOCS, UNIQUE)
        graph.apply_schema({**graph.schema(), "open": False})
        self.assertEqual((graph.count("Doc"), graph.count(":Doc")), (1, 2))
        for code, *words in (
            (2, "scan", "G", "Doc", "--columns", "x"),
            (2, "search", "G", "Doc", "--text", "fish", "--on", "x"),
            (2, "sql", "G", "SELECT x FROM Doc"),
            (8, "get", "G", "Doc", '{"n": 2}'),
            (8, "neighbors", "G", "Doc", '{"n": 2}'),
        ):
            self.assertIn("write :Doc for all rows", self.refused(code, *words).err)

    def test_show_tables_has_the_labels_of_an_open_graph(self) -> None:
        graph = self.create(DOCS, "CREATE (:Doc:doc:Y:y)")
        types = ["Doc", "Doc_CITES_Doc_X", "Doc_X", "Doc_X_CITES_Doc", "Doc_Y_doc_y"]
        self.assertEqual(sorted(graph.sql("SHOW TABLES")["name"].to_pylist()), sorted([*types[1:], "CITES", "X"]))
        graph.apply_schema({**graph.schema(), "open": False})
        self.assertEqual(sorted(graph.sql("SHOW TABLES")["name"].to_pylist()), types)

    def test_nodes(self) -> None:
        with self.create(DOCS, UNIQUE, "CREATE (:CITES)").snapshot() as snapshot:
            self.assertEqual(snapshot.get("Doc", 2), snapshot.get(":Doc", 2))
            self.assertEqual([each.type for each in snapshot.neighbors("Doc", 2, edge="CITES")], ["Doc"])
            self.assertEqual([hop.type for hop in snapshot.shortest_path("Doc", 1, "Doc", 2)], ["Doc", "Doc_X"])
            with self.assertRaisesRegex(sluice.SluiceError, "^:Doc 3: not found"):
                snapshot.neighbors("Doc", 3)

    def test_embed(self) -> None:
        graph = self.create(DOCS)
        options = {"source": "t", "using": vectors, "model": "m"}
        self.assertEqual(graph.embed("Doc", "v", **options), 2)
        self.assertEqual([row[0] for row in graph.query("MATCH (d:Doc) RETURN d.v")], [[8.0, 1.0]] * 2)
        graph.query("MATCH (d:Doc) SET d.u = [0.0, 0.0], d.u_source = ''")
        self.assertEqual(graph.embed("Doc", "u", where="x != null", **options), 1)
        graph.query("MATCH (d:Doc) SET d.t = 'new'")
        self.assertEqual(graph.embed("Doc", "u", **options), 2)
        found = graph.query("MATCH (d:Doc) RETURN d.u ORDER BY d.n")
        self.assertEqual([row[0] for row in found], [[3.0, 1.0]] * 2)
        with self.assertRaisesRegex(sluice.SluiceError, "^no row of :Doc has the property missing"):
            graph.embed("Doc", "w", source="missing", using=vectors, model="m")

    def test_embed_by_a_declared_key(self) -> None:
        nodes = {"Doc": {"key": "n", "properties": {"n": "int64", "t": "string?"}}}
        for single_commit in False, True:
            graph = self.create(DOCS, schema={"open": True, "nodes": nodes}, name=str(single_commit))
            options: dict[str, Any] = {"source": "t", "using": vectors, "model": "m", "single_commit": single_commit}
            self.assertEqual([graph.embed("Doc", "v", **options) for _ in range(2)], [2, 0])
            self.assertEqual([row[0] for row in graph.query("MATCH (d:Doc) RETURN d.v")], [[8.0, 1.0]] * 2)

    def test_optimize_and_index(self) -> None:
        graph = self.create(DOCS)
        self.assertEqual(list(graph.optimize("Doc")["tables"]), ["Doc"])
        self.assertEqual(list(graph.optimize(":Doc", "X")["tables"]), ["Doc", "Doc_X"])
        edges = ["Doc_CITES_Doc_X", "Doc_X_CITES_Doc"]
        purged = graph.optimize(":Doc", "X", purge=True)["tables"]  # key directories of edges hold the nodes' keys
        self.assertEqual(list(purged), ["Doc", "Doc_X", *edges])
        self.assertEqual(list(self.done("index", "G", "CITES", "--json").document["tables"]), edges)
        self.assertIn('no type "Y"', self.refused(2, "optimize", "G", "Y").err)

    def test_diff_counts_by_label_in_any_placement(self) -> None:
        placements = {"own": (None, []), "unique": (None, [UNIQUE]), "shared": ({"shared_types": True}, [])}
        for name, (schema, first) in placements.items():
            graph = self.create(*first, DOCS, "CREATE (:Doc {n: 3})", schema=schema, name=name)
            graph.create_branch("b")
            for text in (
                "MATCH (d:Doc {n: 1}) SET d:New",
                "MATCH (d:Doc {n: 2}) REMOVE d:X",
                "MATCH (d:Doc {n: 3}) DELETE d",
                "MATCH ()-[c:CITES {w: 1}]->() SET c.w = 5",
                "CREATE (:Doc:X {n: 4}), (:Tag)",
            ):
                graph.query(text, branch="b")
            labels = {":Doc": (1, 2, 1), ":New": (1, 0, 0), ":Tag": (1, 0, 0), ":X": (1, 0, 1), "[:CITES]": (0, 1, 0)}
            found = graph.diff_summary("main", "b", by="label")
            self.assertEqual({label: tuple(each)[:3] for label, each in found.items()}, labels)
            types = graph.diff_summary("main", "b")
            self.assertEqual(set(types) & set(labels), set())
            both = graph.diff_summary("main", "b", by="both")
            self.assertEqual({each: both[each] for each in types}, types)
            self.assertEqual((":New" in both, ":Tag" in both), (True, False))
            rows = self.done("diff", name, "main", "b").out.splitlines()[1:]
            self.assertEqual([row.split()[0] for row in rows], list(both))
        self.refused(2, "diff", "own", "main", "b", "--keys", "--by", "label")


if __name__ == "__main__":
    main()
