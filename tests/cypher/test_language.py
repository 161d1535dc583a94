#!/usr/bin/env python3
"""Clauses and expressions beyond the TCK, plans, error messages and limits."""

import os
import tempfile
import unittest
from collections.abc import Iterator

import support.package  # noqa: F401

import sluice
from notation import normal, parse

PEOPLE = """CREATE (a:Person {id: 1, name: 'Ann'})-[:KNOWS {since: 2001}]->(b:Person:Admin {id: 2, name: 'Bob'}),
                   (b)-[:KNOWS {since: 2002}]->(c:Person {id: 3, name: 'Cy'}), (a)-[:KNOWS {since: 2003}]->(c),
                   (c)-[:LIVES_IN]->(:City {id: 1, name: 'Oslo'})"""

# A statement on PEOPLE, and its rows in order.
ROWS = r"""
RETURN reduce(s = 0, x IN [1, 2, 3] | s * 10 + x), reduce(s = 1, x IN null | 2) => [[123, null]]
RETURN size(reduce(s = '', x IN range(1, 3000) | s + 'ab')) => [[6000]]
RETURN [1 IN [1], 2], [null IN [1]], [x IN [1, 2]], 1 < 2 < 2, '\uD83D\uDE00' = '😀', +1, 3--1 => [[[true, 2], [null], [1, 2], false, true, 1, 4]]
WITH 1 AS order, 2 AS `a``b` RETURN order + `a``b` /* sum */; => [[3]]
MATCH (n {name: 'Ann'}) WITH n, 5 AS k RETURN n {.name, .age, k, z: 1} AS x, n {.*, id: 9} AS y => [[{name: 'Ann', age: null, k: 5, z: 1}, {id: 9, name: 'Ann'}]]
MATCH (n:Admin|City) RETURN n.name ORDER BY n.name => [['Bob'], ['Oslo']]
MATCH (n:Person&!Admin WHERE n.id > 1) RETURN n.name, [x IN [n] WHERE x:Person | x.id] => [['Cy', [3]]]
MATCH (n:Person) RETURN COUNT { (n)--() }, COLLECT { MATCH (n)-->(m) RETURN m.name ORDER BY m.name } ORDER BY n.id => [[2, ['Bob', 'Cy']], [2, ['Cy']], [3, ['Oslo']]]
MATCH (n:Person) WHERE exists(n.name) AND NOT exists((n)<--()) RETURN n.name => [['Ann']]
MATCH (n:Person) CALL { WITH n MATCH (n)-[r:KNOWS]->() RETURN r.since AS s ORDER BY s DESC LIMIT 1 } RETURN n.id, s ORDER BY s => [[2, 2002], [1, 2003]]
UNWIND ['a', 'b'] AS x WITH x + x AS y UNWIND [1, 2] AS z CALL (y) { WITH y, count(*) AS c RETURN y + c AS w } RETURN y, w => [['aa', 'aa1'], ['aa', 'aa1'], ['bb', 'bb1'], ['bb', 'bb1']]
CALL { RETURN 1 AS a, 2 AS b UNION RETURN 1 AS b, 2 AS a UNION RETURN 1 AS a, 2 AS b } RETURN a, b => [[1, 2], [2, 1]]
MATCH (a {name: 'Ann'}), (b:City) RETURN length(shortestPath((a)-[*]->(b))), shortestPath((b)-[*]->(a)) => [[2, null]]
MATCH (a:Admin) MATCH (n) WHERE elementId(n) = elementId(a) RETURN n.name => [['Bob']]
MATCH (n:Person) WHERE n.id IN [3, 3.0, null, 1] RETURN n.name ORDER BY n.name => [['Ann'], ['Cy']]
UNWIND range(1, 9223372036854775807, 2) AS x RETURN x SKIP 1 LIMIT 2 => [[3], [5]]
CALL db.labels() => [['Admin'], ['City'], ['Person']]
CALL db.relationshipTypes() YIELD relationshipType AS t WHERE t < 'L' => [['KNOWS']]
MATCH (n:City) FOREACH (x IN [1, 2] | SET n.id = n.id + 1 SET n.name = n.name + n.id) RETURN n.name => [['Oslo23']]
UNWIND [1, 2, 3] AS x CALL { WITH x RETURN 2 * x AS y } IN TRANSACTIONS OF 2 ROWS RETURN sum(y) => [[12]]
MATCH (n:Person) CALL (n) { MATCH (m:Person) CREATE (:Person) } WITH count(*) AS c MATCH (n:Person) RETURN c, count(n) => [[3, 24]]
MATCH (n:City) SET n['a' + 'b'] = 1 REMOVE n['name'] RETURN properties(n) => [[{id: 1, ab: 1}]]
MATCH (n:Admin) CREATE (:X) RETURN COUNT { (:X) } AS x UNION ALL CREATE (:X) RETURN COUNT { (:X) } AS x => [[1], [2]]
"""  # noqa: E501 (one case a line)

# A statement with a caret before the fault, and words of its error or hint.
ERRORS = r"""
^MACTH (n) RETURN n => did you mean MATCH?
MATCH (name) RETURN ^nmae => did you mean `name`?
MATCH (a), (b) WITH a RETURN ^b => list `b` in the preceding WITH
MATCH (n) WHERE n.name = ^Ann RETURN n => a string needs quotes
MATCH (n) WHERE n.id =^= 1 RETURN n => a single =
MATCH (n) WHERE ^RETURN n => expected an expression
MATCH (n) RETURN n.id, count(*) ^GROUP BY n.id => leave out GROUP BY
MATCH (a)-^>(b) RETURN a => (a)-->(b)
MATCH (n)^ => add RETURN
RETURN ^'abc => add the closing '
RETURN ^“abc” => U+201C
RETURN ^toUper('a') => did you mean toUpper()?
RETURN 1; ^RETURN 2 => one statement at a time
RETURN ^012 => 0o
RETURN 1, ^$missing => $missing has no value
UNWIND [1, 0] AS x RETURN 2, ^1 / x => division by zero
MERGE (a)-[:T]->(b {x: ^a.x}) => is not supported
^MATCH (a), p = shortestPath((a)-[*]-(a)) RETURN p => a <> b
CREATE INDEX ^ON :Person(name) => write CREATE INDEX FOR
^LOAD CSV FROM 'x' AS row RETURN row => the command load
MATCH (a)-[:KNOWS]->^{1,3}(b) RETURN b => a quantified relationship is not supported
CALL { CREATE () } ^IN TRANSACTIONS ON ERROR CONTINUE => IN TRANSACTIONS with options is not supported
CALL ^apoc.meta.data() => unsupported procedure apoc.meta.data
CREATE CONSTRAINT FOR (n:Person) REQUIRE n.id ^IS NOT NULL => other than IS UNIQUE is not supported
"""

# A statement on a graph with keys, and the operators of its plan.
PLANS = """
MATCH (a:P)-[:K]->(b:P) WHERE b.id = 1 RETURN a => Seek Expand
MATCH (a:P)-[:K]->(b:P) WHERE a.id IN [1, 2] RETURN b => UnwindDistinct Seek Expand
MATCH (a:P) WHERE (a.id = 1 AND a.age = 2) OR a.id = 2 RETURN a => UnwindDistinct Seek
MATCH (a) WHERE elementId(a) = 'x' RETURN a => SeekElementId
MATCH (a:P), (b:P) WHERE a.age = b.age RETURN a, b => Scan Seek
MATCH (a:P)-->(b)-->(a) RETURN b => Scan Expand ExpandInto
MATCH (a:P) WHERE a.age > 1 RETURN count(*) => ScanCount Aggregate
MATCH (a:P {id: 1})-->(b) RETURN count(b) => Seek ExpandCount Aggregate
MATCH (a:P {id: 1})-[*]-(b) RETURN DISTINCT b => Seek ExpandReachable Distinct
MATCH (a:P) RETURN a.id ORDER BY a.age LIMIT 3 => Scan Sort Project
UNWIND $ids AS id MERGE (:P {id: id}) => Unwind Merge Seek
MATCH (a:P) CREATE (b) RETURN b => Scan Eager Update Eager
"""


def cases(table: str) -> Iterator[list[str]]:
    return (line.split(" => ") for line in table.strip().splitlines())


class Language(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.addCleanup(directory.cleanup)
        self.directory = os.path.realpath(directory.name)
        self.graph = sluice.Graph.create(os.path.join(self.directory, "people"))
        self.addCleanup(self.graph.close)
        self.graph.query(PEOPLE)

    def failure(self, text: str, *, memory: int | None = None, timeout: float | None = None) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as caught:
            for _ in self.graph.query(text, memory=memory, timeout=timeout):
                pass
        return caught.exception

    def test_rows(self) -> None:
        for text, rows in cases(ROWS):
            with self.subTest(text), self.graph.transaction() as transaction:
                actual = [list(row) for row in transaction.query(text)]
                transaction.rollback()
                self.assertEqual(normal(actual), normal(parse(rows)))

    def test_errors_show_the_place_and_the_cure(self) -> None:
        for marked, words in cases(ERRORS):
            with self.subTest(marked):
                text, column = marked.replace("^", ""), marked.index("^")
                error = self.failure("\n" + text)
                self.assertIn(words, f"{error} {error.hint}")
                self.assertIn(f"(line 2, column {column + 1})", str(error))
                self.assertEqual(str(error).split("\n")[-2:], [f"  {text}", f"  {' ' * column}^"])

    def test_plans(self) -> None:
        schema = {"open": True, "nodes": {"P": {"key": "id", "properties": {"id": "int64", "age": "int64"}}}}
        with sluice.Graph.create(os.path.join(self.directory, "keys"), schema) as graph:
            graph.query("UNWIND range(1, 200) AS i CREATE (:P {id: i, age: i % 50})")
            graph.query("MATCH (a:P), (b:P {id: a.age}) CREATE (a)-[:K]->(b)")
            for text, operators in cases(PLANS):
                with self.subTest(text):
                    self.assertEqual(
                        [row[0].split()[0].rstrip(":") for row in graph.query("EXPLAIN " + text)], operators.split()
                    )

    def test_a_parameter_is_never_text_of_the_statement(self) -> None:
        name = "' OR true DETACH DELETE n //"
        self.assertEqual(self.graph.query("MATCH (n) WHERE n.name = $name RETURN n", {"name": name}).all(), [])
        self.assertEqual(self.graph.query("MATCH (n) RETURN count(n), $name", {"name": name}).single(), (4, name))

    def test_unknown_names_give_warnings(self) -> None:
        result = self.graph.query("MATCH (n:Persn)-[:KNOW]->(:Persn) RETURN n.name")
        self.assertEqual(result.all(), [])
        self.assertEqual(
            list(result.warnings), ["the graph has no label `Persn`", "the graph has no relationship type `KNOW`"]
        )

    def test_oversized_statements_are_refused(self) -> None:
        many = 20_000
        for text in (
            "RETURN " + "(" * many + "1",
            "RETURN " + "[" * many,
            "RETURN " + "{a: " * many,
            "RETURN " + "NOT " * many + "true",
            "RETURN " + "-" * many + "x",
            "RETURN 1" + " + 1" * many,
            "RETURN {}" + ".a" * many,
            "CALL { " * many,
            "RETURN " + "EXISTS { RETURN " * many,
            "FOREACH (x IN [] | " * many,
            "MATCH (n:" + "!" * many + "A) RETURN n",
            "MATCH (n:A" + "|A" * many + ") RETURN n",
            "MATCH ()" + "--()" * many + " RETURN 1",
            "WITH 1 AS x " * many + "RETURN x",
            "MATCH ()-[:T" + "|T" * many + "]-() RETURN 1",
            "MATCH (n) WHERE " + "n.a AND " * many + "true RETURN n",
            "RETURN " + ", ".join(map(str, range(many))),
            "RETURN 1" + " " * 2**22,
        ):
            with self.subTest(text[:30]):
                self.assertEqual(self.failure(text).code, "RESOURCE_LIMIT")

    def test_statements_within_the_limits_run(self) -> None:
        for text, value in (
            ("RETURN " + "abs(" * 390 + "-1" + ")" * 390, 1),
            ("WITH 0 AS x " + "WITH x + 1 AS x " * 3900 + "RETURN x", 3900),
            ("RETURN " + "false OR " * 20_000 + "true", True),
            ("CREATE () " * 5000 + "RETURN COUNT { () }", 5004),
        ):
            with self.subTest(text[:30]):
                self.assertEqual(self.graph.query(text).single()[0], value)

    def test_exploding_statements_end_at_their_limits(self) -> None:
        self.graph.query("MATCH (a), (b) CREATE (a)-[:T]->(b), (a)-[:T]->(b)")
        endless = "UNWIND range(1, 9223372036854775807) AS x "
        for text in (
            "MATCH p = ()-[*]-() RETURN collect(p)",
            endless + "RETURN x ORDER BY x",
            endless + "WITH DISTINCT x RETURN count(*)",
            endless + "RETURN x, count(*)",
            endless + "CREATE ()",
            "RETURN range(1, 100000000)",
            "RETURN COLLECT { " + endless + "RETURN x }",
            "RETURN reduce(s = 'a', x IN range(1, 40) | s + s)",
        ):
            with self.subTest(text):
                error = self.failure(text, memory=4 << 20)
                self.assertEqual((error.code, "add LIMIT" in error.hint), ("RESOURCE_LIMIT", True), error)
        for text in (
            "MATCH ()-[*]-(:Missing) RETURN 1 UNION MATCH ()-[*1000]-() RETURN 1",
            endless + "RETURN x ORDER BY -x LIMIT 1",
            "WITH range(1, 9999) AS l RETURN any(x IN l WHERE any(y IN l WHERE any(z IN l WHERE z < 0)))",
        ):
            with self.subTest(text):
                self.assertEqual(self.failure(text, memory=4 << 20, timeout=0.05).code, "TIMEOUT")

    def test_streaming_needs_no_memory_for_past_rows(self) -> None:
        text = "UNWIND range(1, 100000) AS x WITH [toString(x) + $padding] AS l "
        text += "WHERE size(l[0] + l[0]) > 0 RETURN count(l)"
        self.assertEqual(self.graph.query(text, {"padding": "x" * 200}, memory=1 << 20).single()[0], 100_000)


if __name__ == "__main__":
    unittest.main()
