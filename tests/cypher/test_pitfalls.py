"""Errors and warnings about comparisons that programs for Neo4j mean otherwise (query/graph/pitfalls.h)."""

import decimal
import unittest

import support.package  # noqa: F401

from test_subgraphs import Case

import sluice

SCHEMA = {"open": True, "nodes": {"K": {"key": "key", "properties": {"key": "string"}}}}
COLLIDING_KEYS = ["hedmpfokfjjica", "eiehlkohmoapib"]
SHARED_ID = 8923026498446703  # of both, in 53 bits
LOOKUPS = [
    "MATCH (n) WHERE id(n) = $id RETURN count(n)",
    "MATCH (n:K) WHERE id(n) IN [1, $id] RETURN count(n)",
    "UNWIND $rows AS row MATCH (n) WITH row, id(n) AS own WHERE own = row.id RETURN count(own)",
    "CALL apoc.cypher.run('MATCH (n) WHERE id(n) = $id RETURN n', {id: $id}) YIELD value RETURN count(value)",
]


class Pitfalls(Case):
    def setUp(self):
        self.graph = self.create(SCHEMA)
        self.graph.query("UNWIND $keys AS key CREATE (:K {key: key})", {"keys": COLLIDING_KEYS})

    def check(self, text, parameters, value, words=None):
        result = self.graph.query(text, parameters)
        self.assertEqual([row[0] for row in result], [value], text)
        self.assertEqual(len(result.warnings), 1 if words else 0, text)
        if words:
            self.assertIn(words, result.warnings[0])

    def check_lookups(self, given, count, words=None, neo4j_ids=False):
        for text in LOOKUPS:
            parameters = {"id": given} if "$id" in text else {"rows": [{"id": 2**62}, {"id": given}, {"id": 2**40}]}
            self.check(text, {**parameters, "sluice.neo4jIds": neo4j_ids}, count, words)

    def test_a_rounded_id(self):
        [(exact,)] = self.graph.query("MATCH (n) RETURN min(id(n))")
        printed = int(decimal.Decimal(repr(float(exact))))  # as JavaScript writes it in JSON
        update = "MATCH (n) WHERE id(n) = %s SET n.seen = true"
        for rounded in float(exact), int(float(exact)), printed:
            parameters = {"a": list(range(2**40, 2**40 + 2000)), "id": rounded, "rows": [{"id": rounded}]}
            cases = [(text, parameters) for text in (*LOOKUPS, update % "$id")]
            for text, given in (*cases, (update % rounded, {}), (update % "toInteger($id)", {"id": str(rounded)})):
                with self.assertRaisesRegex(sluice.SluiceError, "rounded to a float"):
                    list(self.graph.query(text, given))
        self.check("MATCH (n) WHERE id(n) = $id RETURN count(n)", {"id": exact, "beside": float(exact)}, 1)
        self.check("MATCH (n) WHERE id(n) >= $next RETURN count(n)", {"next": exact + 1}, 1)
        self.check_lookups(exact, 1)
        self.check_lookups(1e18, 0)

    def test_a_rounded_id_fails_however_it_meets_the_exact_one(self):
        [(exact,)] = self.graph.query("MATCH (n) RETURN min(id(n))")
        for text in (
            "MATCH (n) WHERE id(n) = toFloat($id) RETURN n",
            "MATCH (n) WHERE id(n) > $id RETURN n",
            "MATCH (n) WHERE toString(id(n)) = toString(toInteger($id)) RETURN n",
            "MATCH (n) WITH collect({own: id(n)}) AS all UNWIND all AS each RETURN each.own = $id",
            "MATCH (n) WITH id(n) AS own, count(*) AS c WHERE id(n) = $id RETURN c",
            "MATCH (n) RETURN id(n), count(*) ORDER BY id(n) = $id",
            "MATCH (n) RETURN CASE id(n) WHEN $id THEN 1 END",
            "MATCH (n) RETURN CASE id(n) WHEN $id THEN 1.0 ELSE 0.0 END",
            "MATCH (n) WHERE EXISTS { WITH id(n) AS own WHERE own = $id } RETURN n",
            "RETURN $id IN COLLECT { MATCH (n) RETURN id(n) }",
            "MATCH (n) CALL apoc.cypher.run('RETURN $a = $b', {a: id(n), b: $id}) YIELD value RETURN value",
        ):
            with self.subTest(text), self.assertRaisesRegex(sluice.SluiceError, "rounded to a float"):
                list(self.graph.query(text, {"id": float(exact)}))

    def test_a_rounded_id_that_meets_no_exact_one(self):
        [(exact,)] = self.graph.query("MATCH (n) RETURN min(id(n))")
        for text, value in (
            ("MATCH (n) WHERE toFloat(id(n)) = $id WITH count(n) AS found RETURN found + 1", 2),
            ("MATCH (n) WHERE 1.0 * id(n) IN [$id] RETURN id(n)", exact),
            ("MATCH (n) WITH id(n) AS own WHERE toFloat(own) = $id RETURN own", exact),
            ("MATCH (n) WHERE toFloat(id(n)) = $id SET n.rounded = $id, n.exact = id(n) RETURN n.exact", exact),
            ("MATCH (n) WHERE n.rounded = $id RETURN {id: id(n)}", {"id": exact}),
        ):
            with self.subTest(text):
                self.check(text, {"id": float(exact)}, value)

    def test_an_id_of_two_nodes(self):
        self.check_lookups(float(SHARED_ID), 2, "two different elements", neo4j_ids=True)
        self.graph.query("MATCH (n) WITH n LIMIT 1 DELETE n")
        self.check_lookups(float(SHARED_ID), 1, neo4j_ids=True)

    def test_bytes_and_a_list(self):
        for text in "RETURN $v = [6]", "RETURN [6] IN [$v]":
            self.check(text, {"v": bytes([6])}, False, "byte array")
        self.check("RETURN $v = $v", {"v": bytes([6])}, True)
        self.graph.query("CREATE (:L {v: [6]})")
        for match in "(n) WHERE n[$name] = $v", "(n:L) WHERE n.v = $v":
            with self.subTest(match):
                self.check(f"MATCH {match} RETURN count(n)", {"name": "v", "v": bytes([6])}, 0, "byte array")


if __name__ == "__main__":
    unittest.main()
