"""Values that do not fit their column are found as selectively as others, and readers do not depend on columns."""

import itertools
import re
import warnings
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


class SpilledValues(ProgramTest):
    def graph_of(self, name: str, first: Any, rest: list[Any]) -> sluice.Graph:
        graph = sluice.Graph.create(self.path(name))
        self.addCleanup(graph.close)
        for values in ([first], rest):
            graph.query("UNWIND $values AS v CREATE (:P {v: v, w: v})", {"values": values})
        graph.query("CREATE INDEX FOR (p:P) ON (p.v)")
        return graph

    def test_ranges_read_only_their_rows(self) -> None:
        for first in (-10, "n/a"):
            graph = self.graph_of(type(first).__name__, first, [i + 0.5 for i in range(4200)] + list("abc"))
            graph.optimize()
            graph.query("MATCH (p:P {v: 101.5}) DELETE p")
            counts = {"v > 4197": 3, "v > 100 and v < 104": 3, "v in [1.5, 7, 'b']": 2, "v > 4199 or v = 0.5": 2}
            for where, count in (counts | {"v >= 'b' and v < 'd'": 2}).items():
                text = f"MATCH (p:P) WHERE {where.replace('v', 'p.v')} RETURN p.v"
                self.assertEqual(len(graph.query(text).all()), count, text)
                reads = sum(map(int, re.findall(r"read (\d+)", str(graph.query("PROFILE " + text).all()))))
                self.assertIn(reads, range(count, 20), (first, text))
                self.assertEqual(graph.to_arrow(":P", where=where.replace("[", "(").replace("]", ")")).num_rows, count)

    def test_selections_agree_with_expressions(self) -> None:
        values = [0, -0.0, -2.5, 3, 2**53 + 1, 2.0**53, 2**63 - 1, 1e300, float("-inf"), float("nan"), None, True, [1]]
        values += ["", "3", "é", "x" * 30 + "a", "x" * 30 + "b"]
        tests = [f"p.v {sign} $x" for sign in ("=", "<>", "<", "<=", ">", ">=", "STARTS WITH")]
        tests += ["p.v IN [$x, 3]", "p.v >= $x AND (p.w < 1 OR p.v > 'a')", "p.v > -3 AND p.v <= $x"]
        for first in (1, 1.5, "s"):
            graph = self.graph_of(type(first).__name__, first, values)
            for test, x in itertools.product(tests, values):
                wanted = sum(row[0] is True for row in graph.query(f"MATCH (p:P) RETURN {test}", {"x": x}))
                found = graph.query(f"MATCH (p:P) WHERE {test} RETURN 1", {"x": x}).all()
                self.assertEqual(len(found), wanted, (first, test, x))

    def test_sql_names_the_casts_for_a_mixed_column(self) -> None:
        graph = self.graph_of("G", 10, [9.99, 100, "n/a"])
        number, string = 'TRY_CAST("v" AS DOUBLE)', "(\"v\"->>'$')"
        with self.assertRaisesRegex(sluice.SluiceError, re.escape(number)):
            graph.sql('SELECT p.V FROM ":P" p ORDER BY greatest(v)')
        for cast, test, count in ((number, "> 9", 3), (string, "= 'n/a'", 1)):
            with self.assertRaises(sluice.SluiceError) as caught:
                graph.sql('FROM ":P" WHERE v > current_date')
            self.assertIn(cast, caught.exception.hint or "")
            with warnings.catch_warnings():
                warnings.simplefilter("error")
                self.assertEqual(graph.sql(f'FROM ":P" WHERE {cast} {test}').num_rows, count)

    def test_neighbors_and_get(self) -> None:
        graph = self.graph_of("G", "a", [])
        graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.v IS UNIQUE")
        graph.query("MATCH (p:P) CREATE (p)-[:K]->(:Q:R {name: 'b'})")
        found = self.run_program("neighbors", "G", ":P", "a", "--where", "w = null", "--columns", "_labels")
        self.assertEqual(found.out.count('["Q","R"]'), 1)
        self.assertRaisesRegex(sluice.SluiceError, "no unique constraint", graph.get, ":Q", "b")


if __name__ == "__main__":
    main()
