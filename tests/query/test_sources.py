"""Readers take labels, relationship types and unique values, and see one value per property, in any placement."""

import datetime
import decimal
import itertools
import operator
import os
import warnings
from collections.abc import Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

PEOPLE = """CREATE (a:Person {name: 'Ada', price: 10, born: date('1815-12-10')}),
  (b:Person:Staff {name: 'Bo', price: 2.5}), (c:Person {name: 'Cy', price: 9.99}), (o:City {name: 7, size: 1}), (),
  (a)-[:KNOWS {w: 1}]->(b), (a)-[:KNOWS {w: 0.5}]->(c), (c)-[:KNOWS]->(o), (b)-[:LIVES_IN {from: 1990}]->(o)"""


class Sources(ProgramTest):
    def graphs(self, *statements: str, budgets: tuple[int, ...] = (0, 2, 100)) -> Iterator[sluice.Graph]:
        for budget in budgets:
            with mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(budget)), warnings.catch_warnings():
                warnings.simplefilter("error", RuntimeWarning)
                with sluice.Graph.create(self.path(f"G{budget}")) as graph:
                    for text in statements:
                        graph.query(text)
                    self.assertEqual("shared" in str(graph.schema()), budget < 100)
                    yield graph

    def column(self, graph: sluice.Graph, text: str) -> list[Any]:
        return list(graph.sql(text)[0].to_pylist())

    def test_names(self) -> None:
        counts = {":Person": 3, ":Staff:Person": 1, "Staff": 1, ":City:Staff": 0, "Person_Staff": 1, "unlabeled": 1}
        counts |= {"KNOWS": 3, "[:KNOWS]": 3, "Person_KNOWS_Person": 1, "Person_Staff_LIVES_IN_City": 1}
        for graph in self.graphs(PEOPLE):
            with graph.snapshot() as snapshot:
                for name, count in counts.items():
                    parts = [snapshot.to_arrow(name, split=split).num_rows for split in snapshot.splits(name, 2)]
                    found = [graph.count(name), sum(parts), graph.sql(f'FROM "{name}"').num_rows]
                    self.assertEqual(found + self.column(graph, f'SELECT count(*) FROM "{name}"'), [count] * 4, name)
            self.assertEqual(self.column(graph, "SELECT person_knows_person.w FROM person_knows_person"), [0.5])
            self.assertEqual(self.column(graph, 'SELECT "_extra.from" FROM lives_in'), [1990])
            self.assertEqual(graph.to_arrow("City").column_names, ["_id", "name", "size", "_labels"])
            joined = """SELECT b.price FROM ":Person" a JOIN KNOWS ON a._id = "from" JOIN ":Person" b ON b._id = "to"
                        WHERE a.name = 'Ada' ORDER BY w"""
            self.assertEqual(self.column(graph, joined), [9.99, 2.5])
            drawn = graph.to_networkx()
            self.assertEqual({key[0]: name for key, name in drawn.nodes("name")}["City"], 7)
            self.assertIn(("Person_KNOWS_Person_Staff", 0), [key for _, _, key in drawn.edges])
            with self.assertRaises(sluice.SluiceError) as caught:
                graph.sql('FROM ":Persen"')
            self.assertEqual(caught.exception.hint, 'did you mean ":Person"?')

    def test_the_name_of_a_type_means_its_label(self) -> None:
        for graph in self.graphs(PEOPLE, budgets=(100,)):
            self.assertEqual(self.column(graph, "SELECT price FROM Person WHERE price > 0 ORDER BY 1"), [2.5, 9.99, 10])
            lines = graph._run("scan", type="Person", where="price > 9.5").lines
            self.assertEqual(sorted(line["price"] for line in lines), [9.99, 10])
            self.assertIn("City", self.column(graph, "SHOW TABLES"))
            for text in ("SELECT main.City.size FROM main.City", "SELECT size FROM main.City"):
                self.assertEqual(self.column(graph, text), [1])

    def test_get_by_unique_value(self) -> None:
        for graph in self.graphs(PEOPLE, "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE"):
            self.assertEqual((graph.get("Person", "Cy") or {})["price"], 9.99)
            self.assertEqual((graph.get(":Person", {"name": "Bo"}) or {})["_labels"], ["Person", "Staff"])
            self.assertEqual((graph.get(":Person", "Ada", typed=True) or {})["born"], datetime.date(1815, 12, 10))
            self.assertIsNone(graph.get("Person_Staff", "Ada"))
            self.assertRaisesRegex(sluice.SluiceError, "not nodes", graph.get, "KNOWS", 1)

    def test_no_digit_is_lost(self) -> None:
        first = "CREATE (:P {i: 1, big: 9007199254740993, huge: 9007199254740993, list: [1], any: true})"
        second = "CREATE (:P {i: 2, big: 0.25, huge: 1e300, list: [0.5, 2], any: duration('P1D')})"
        for graph in self.graphs(first, second, budgets=(0, 100)):
            found = graph.to_arrow(":P").sort_by("i").to_pydict()
            self.assertEqual(found["big"], [9007199254740993, decimal.Decimal("0.25")])
            self.assertEqual(list(map(decimal.Decimal, found["huge"])), [9007199254740993, 10**300])
            self.assertEqual((found["list"], found["any"]), ([[1], [0.5, 2]], ["true", '"P1D"']))
            graph.query("MATCH (p:P {i: 2}) SET p.i = 2.5")
            self.assertEqual(sorted(graph.to_arrow(":P")["i"].to_pylist()), [1, 2.5])

    def test_filters_with_an_index(self) -> None:
        odd = [2.5, -2.5, 3.0, "x", None]
        values: list[Any] = [*range(-5, 4200), *odd, *odd]
        for graph in self.graphs("CREATE (:Other {i: 0, v: 3, n: 3})", "CREATE INDEX FOR (p:P) ON (p.v)",
                                 "CREATE INDEX FOR (p:P) ON (p.n)", budgets=(0, 100)):
            rows = [{"i": i, "v": v, "n": None if v == "x" else v} for i, v in enumerate(values)]
            for labels, part in ((":P", rows[: -len(odd)]), (":P:Q", rows[-len(odd) :])):
                graph.query(f"UNWIND $rows AS row CREATE (p{labels}) SET p = row", {"rows": part})
            graph.optimize()
            signs = {"=": operator.eq, "<": operator.lt, ">": operator.gt, "<=": operator.le}
            for (sign, test), bound in itertools.product(signs.items(), (3, 2.5, -2.5)):
                wanted = [row["i"] for row in rows if row["n"] is not None and test(row["n"], bound) and row["n"] < 9]
                found = graph.to_arrow(":P", where=f"v {sign} {bound} and v < 9")["i"].to_pylist()
                self.assertEqual(sorted(found), wanted, (sign, bound))
                text = f'SELECT i FROM ":P" WHERE n {sign} {bound} AND n < 9 ORDER BY i'
                self.assertEqual(self.column(graph, text), wanted, text)
            others = {"v = null": 2, "v in (x, 3, null)": 7, "v starts_with x": 2, "v != 3": len(rows) - 5}
            self.assertEqual({where: graph.to_arrow(":P", where=where).num_rows for where in others}, others)


if __name__ == "__main__":
    main()
