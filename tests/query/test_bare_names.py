"""A bare name keeps its type's rows wherever the type can answer, and otherwise means the label."""

from __future__ import annotations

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

    def as_type(self) -> Any:
        return self.assertWarnsRegex(RuntimeWarning, "Doc is a type here")

    def numbers(self, table: Any) -> list[int]:
        return sorted(table["n"].to_pylist())

    def test_scans(self) -> None:
        graph = self.create(DOCS)
        with self.as_type():
            self.assertEqual(self.numbers(graph.to_arrow("Doc", columns=["n"], where="n > 0")), [1])
        self.assertEqual(self.numbers(graph.to_arrow("Doc", columns=["n", "x"])), [1, 2])
        self.assertEqual(self.numbers(graph.to_arrow("Doc", where="x = $x", parameters={"x": "only fish"})), [2])
        self.assertEqual(graph.to_arrow("X", columns=["_labels"]).to_pylist(), [{"_labels": ["Doc", "X"]}])
        printed = self.done("scan", "G", "Doc", "--columns", "n,x", "--order-by", "key", "--json")
        self.assertEqual(sorted(row["n"] for row in printed.lines), [1, 2])
        self.assertIn("Doc means the label here", printed.err)
        with self.assertRaisesRegex(sluice.SluiceError, '^Doc has no column "y"'):
            graph.to_arrow("Doc", columns=["y"])

    def test_splits(self) -> None:
        with self.create(DOCS).snapshot() as snapshot:
            found = [snapshot.to_arrow("Doc", split=split, columns=["n", "x"]) for split in snapshot.splits(":Doc", 2)]
            self.assertEqual(sorted(n for table in found for n in self.numbers(table)), [1, 2])
            with self.as_type():
                (own,) = snapshot.splits("Doc", 1)
            with self.assertRaisesRegex(sluice.SluiceError, "no column"):  # a type's split never has other rows
                snapshot.to_arrow("Doc", split=own, columns=["x"])

    def test_searches(self) -> None:
        graph = self.create(DOCS)
        with self.as_type():
            self.assertEqual(self.numbers(graph.search("Doc", "fish", on="t")), [1])
        self.assertEqual(self.numbers(graph.search("Doc", "fish", on="x")), [2])
        self.assertEqual(self.numbers(graph.search("Doc", "fish", on="t", columns=["n", "x"])), [1, 2])
        self.assertEqual(self.numbers(graph.sql("""FROM search('Doc', text := 'fish', "on" := 'x')""")), [2])
        self.assertIn("_score", graph.sql("DESCRIBE FROM search('Doc')")["column_name"].to_pylist())
        call = "CALL sluice.search('Doc', {text: 'fish', on: $on}) YIELD node RETURN node.n"
        for on, expected, warned in (("t", 1, 1), ("x", 2, 0)):
            result = graph.query(call, {"on": on})
            self.assertEqual(([row[0] for row in result], len(result.warnings)), ([expected], warned))

    def test_sql(self) -> None:
        graph = self.create(DOCS)
        for _ in range(2):  # a kept database forgets the last query's meaning
            with self.as_type():
                self.assertEqual(self.numbers(graph.sql("SELECT n, 1 AS x FROM Doc")), [1])
            self.assertEqual(self.numbers(graph.sql("SELECT n, x FROM doc")), [1, 2])
        for text in (
            "SELECT n FROM Doc WHERE x = 'only fish'",
            "SELECT n FROM scan('Doc', \"where\" := 'x != null')",
            "SELECT n FROM memory.main.Doc WHERE x IS NOT NULL",
            "WITH Doc AS (SELECT n, x FROM Doc WHERE n = 2) SELECT n FROM Doc",
        ):
            self.assertEqual(self.numbers(graph.sql(text)), [2], text)
        with self.assertRaisesRegex(sluice.SluiceError, '(?s)"y" not found.*"n"'):
            graph.sql("SELECT y FROM Doc")
        with self.assertRaisesRegex(sluice.SluiceError, 'no column "y"'):
            graph.sql("FROM scan('Doc', \"where\" := 'y = 1')")

    def test_show_tables_has_the_labels_of_an_open_graph(self) -> None:
        graph = self.create(DOCS, "CREATE (:Doc:doc:Y:y)")
        types = ["Doc", "Doc_CITES_Doc_X", "Doc_X", "Doc_X_CITES_Doc", "Doc_Y_doc_y"]
        self.assertEqual(sorted(graph.sql("SHOW TABLES")["name"].to_pylist()), sorted([*types, "CITES", "X"]))
        graph.apply_schema({**graph.schema(), "open": False})
        self.assertEqual(sorted(graph.sql("SHOW TABLES")["name"].to_pylist()), types)

    def test_nodes(self) -> None:
        with self.create(DOCS, UNIQUE, "CREATE (:CITES)").snapshot() as snapshot:
            self.assertIsNone(snapshot.get("Doc", 2))
            self.assertEqual([each.type for each in snapshot.neighbors("Doc", 2, edge="CITES")], ["Doc"])
            self.assertEqual([hop.type for hop in snapshot.shortest_path("Doc", 1, "Doc", 2)], ["Doc", "Doc_X"])
            with self.assertRaisesRegex(sluice.SluiceError, "^Doc 3: not found"):
                snapshot.neighbors("Doc", 3)

    def test_get_takes_a_key_that_only_the_label_has(self) -> None:
        nodes = {
            "A": {"key": "id", "properties": {"id": "int64"}},
            "B": {"labels": ["A", "B"], "key": "code", "properties": {"code": "string"}},
        }
        graph = self.create("CREATE (:A:B {code: 'b'})", schema={"nodes": nodes})
        self.assertEqual(graph.get("A", "b"), graph.get(":A", "b"))
        self.assertEqual(graph.get("A", "b")["code"], "b")
        with self.assertRaisesRegex(sluice.SluiceError, "USAGE"):
            graph.get("A", "c")

    def test_embed(self) -> None:
        graph = self.create(DOCS)
        options = {"source": "t", "using": vectors, "model": "m"}
        self.assertEqual(graph.embed("Doc", "v", **options), 2)
        self.assertEqual([row[0] for row in graph.query("MATCH (d:Doc) RETURN d.v")], [[8.0, 1.0]] * 2)
        graph.query("MATCH (d:Doc) SET d.u = [0.0, 0.0], d.u_source = ''")  # so the type can serve
        self.assertEqual(graph.embed("Doc", "u", where="x != null", **options), 1)
        graph.query("MATCH (d:Doc) SET d.t = 'new'")
        with self.as_type():
            self.assertEqual(graph.embed("Doc", "u", **options), 1)
        found = graph.query("MATCH (d:Doc) RETURN d.u ORDER BY d.n")
        self.assertEqual([row[0] for row in found], [[3.0, 1.0], [8.0, 1.0]])
        with self.assertRaisesRegex(sluice.SluiceError, "^no row of :Doc has the property missing"):
            graph.embed("Doc", "w", source="missing", using=vectors, model="m")

    def test_optimize_and_index(self) -> None:
        graph = self.create(DOCS)
        self.assertEqual(list(graph.optimize("Doc")["tables"]), ["Doc"])
        self.assertEqual(list(graph.optimize(":Doc", "X", purge=True)["tables"]), ["Doc", "Doc_X"])
        indexed = self.done("index", "G", "CITES", "--json").document["tables"]
        self.assertEqual(list(indexed), ["Doc_CITES_Doc_X", "Doc_X_CITES_Doc"])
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
