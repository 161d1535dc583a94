#!/usr/bin/env python3
"""The limits of a statement's size, memory and time."""

import os
import tempfile
import unittest

import support.package  # noqa: F401

import sluice

PEOPLE = """CREATE (a:Person {id: 1, name: 'Ann'})-[:KNOWS {since: 2001}]->(b:Person:Admin {id: 2, name: 'Bob'}),
                   (b)-[:KNOWS {since: 2002}]->(c:Person {id: 3, name: 'Cy'}), (a)-[:KNOWS {since: 2003}]->(c),
                   (c)-[:LIVES_IN]->(:City {id: 1, name: 'Oslo'})"""


class Limits(unittest.TestCase):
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
            "WITH 1 AS x RETURN *, " + ", ".join(map(str, range(2001))),
            "RETURN [" + ", ".join(f"sum({i})" for i in range(2001)) + "]",
            "CREATE CONSTRAINT FOR (n:A) REQUIRE (" + ", ".join(f"n.p{i}" for i in range(99)) + ") IS UNIQUE",
            "RETURN 1" + " " * 2**26,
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
                error = self.failure(text, memory=256 << 10)
                self.assertEqual((error.code, "add LIMIT" in error.hint), ("RESOURCE_LIMIT", True), error)
        for text in (
            "MATCH ()-[*]-(:Missing) RETURN 1 UNION MATCH ()-[*1000]-() RETURN 1",
            endless + "RETURN x ORDER BY -x LIMIT 1",
            "WITH range(1, 9999) AS l RETURN any(x IN l WHERE any(y IN l WHERE any(z IN l WHERE z < 0)))",
        ):
            with self.subTest(text):
                self.assertEqual(self.failure(text, memory=4 << 20, timeout=0.05).code, "TIMEOUT")

    def test_a_write_whose_rows_exceed_the_memory_commits_nothing(self) -> None:
        error = self.failure(
            f"CREATE (:X) WITH 1 AS one UNWIND range(1, 9999) AS i RETURN '{'x' * 999}'", memory=1 << 20
        )
        self.assertEqual((error.code, "held in memory" in error.hint), ("RESOURCE_LIMIT", True), error)
        self.assertEqual(self.graph.query("MATCH (n:X) RETURN n").all(), [])

    def test_streaming_needs_no_memory_for_past_rows(self) -> None:
        text = "UNWIND range(1, 100000) AS x WITH [toString(x) + $padding] AS l "
        text += "WHERE size(l[0] + l[0]) > 0 RETURN count(l)"
        self.assertEqual(self.graph.query(text, {"padding": "x" * 200}, memory=1 << 20).single()[0], 100_000)


if __name__ == "__main__":
    unittest.main()
