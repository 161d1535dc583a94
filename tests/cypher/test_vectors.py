#!/usr/bin/env python3
"""Vectors give the rows of the row interpreter, in its order, and its errors, on random graphs."""

import datetime
import math
import os
import random
import re
import tempfile
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from test_patterns import ARROWS, SEED

NODES, STATEMENTS = 24, 1500 if os.environ.get("SLUICE_LONG") else 200
VALUES: dict[str, list[Any]] = {
    "i": [0, 1, 2, 3, -1, 2**53 + 1, None] * 3 + [2**63 - 1],
    "f": [0.0, -0.0, 0.1, 2.0, 2.0**53, math.nan, math.inf, None],
    "s": ["", "a", "ab", "é", None],
    "b": [True, False, None],
    "d": [datetime.date(1969, 12, 31), datetime.date(1970, 1, 1), datetime.date(2024, 2, 29), None],
    "t": [*(datetime.datetime.fromtimestamp(at, datetime.UTC) for at in (-1, -0.25, 0, 0.25, 1e9)), None],
    "m": [1, 1.0, 2, 2.5, None] * 4 + ["a", True, [1]],  # partly in _extra
}
CHANGES = (
    "MATCH (n) WHERE n.k % 7 = $n SET n.i = n.k, n.f = null",
    "MATCH ()-[e]->() WHERE e.k % 9 = $n DELETE e",
    "MATCH ()-[e]->() WHERE e.k % 5 = $n SET e.i = 7",
    "MATCH (n:A {k: $n}) DETACH DELETE n",
)


class Statement:
    def __init__(self, chance: random.Random) -> None:
        self.chance, self.nodes, self.edges = chance, ["n0"], list[str]()
        text = f"{self.pick('', '', '', 'UNWIND [1, 2] AS u ')}MATCH (n0{self.pick(':A', ':A', '', ':A {i: 1}')})"
        for i in range(1, chance.randint(1, 5)):
            clause = self.pick(*[", "] * 4, self.where() + " MATCH ", " OPTIONAL MATCH ")
            far = self.pick(*[f"n{i}"] * 4, self.pick(*self.nodes))
            text += clause + self.hop(f"e{i}", far + self.pick("", "", "", ":A", ":X"))
            self.nodes.append(far)
            self.edges.append(f"e{i}")
        a, b, element = self.value(), self.value(), self.pick(*self.nodes, *self.edges)
        function = self.pick("sum", "avg", "min", "max", "count", "collect")
        self.text = (text + self.where()) + self.pick(
            *[" RETURN count(*)"] * 2,
            f" RETURN count(*), count({element})",
            f" RETURN {a} AS a, count({element}), count(DISTINCT {b})",
            f" RETURN {a} AS a, {function}({b})",
            f" RETURN {function}({a}) AS a, max({b})",
            f" WITH {a} AS a, {b} AS b WHERE a <> 1 RETURN b, count(a)",
            f" RETURN {a} AS a, {self.condition()} AS b",
            f" RETURN {a} AS a ORDER BY {b}{self.pick('', ' DESC')} LIMIT 5",
        )

    def pick(self, *choices: str) -> str:
        return self.chance.choice(choices)

    def hop(self, name: str, far: str) -> str:
        step = f"[{name}:{self.pick('T', 'T', 'U', 'V', 'T|U')}]"
        return f"({self.pick(*self.nodes, self.nodes[-1])}){self.pick(*ARROWS).format(step)}({far})"

    def value(self) -> str:
        a, b = (f"{self.pick(*self.nodes, *self.edges)}.{self.pick(*'iiiffmmks')}" for _ in range(2))
        count = f"COUNT {{ {self.hop('', '')} }}"
        return self.pick(a, a, a, a, f"{a} {self.pick(*'+-*/%')} {b}", f"coalesce({a}, {b})", f"[{a}][0]", count)

    def condition(self, depth: int = 1) -> str:
        if depth and self.chance.random() < 0.4:
            form = self.pick("({} OR {})", "{} AND {}", "NOT ({} AND {})")
            return form.format(self.condition(0), self.condition(0))
        a, sign = self.value(), self.pick("=", "<>", "<", "<=", ">", ">=")
        return self.pick(
            f"{a} {sign} {self.value()}",
            f"{a} {sign} {self.pick('1', '2.0', '9007199254740992.0', repr('a'))}",
            f"0 < {a} <= {self.value()}",
            f"({a}) IN [0, 2.0, 'a', 7, 8, {self.pick('9', 'null')}]",
            f"({a}) IS NULL",
            f"{self.pick(*self.nodes)} <> {self.pick(*self.nodes)}",
            f"{self.pick('', 'NOT ')}EXISTS {{ {self.hop('', self.pick('', *self.nodes))} }}",
        )

    def where(self) -> str:
        return self.pick("", f" WHERE {self.condition()}")


def outcome(target: Any, text: str, without: str, width: int = 1024) -> list[str]:
    """The comment keeps the plans of different settings apart."""
    with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT=without, SLUICE_TEST_VECTOR_ROWS=str(width)):
        try:
            return [repr(tuple(row)) for row in target.query(f"{text}\n// {without} {width}")]
        except sluice.SluiceError as error:
            if error.code != "CONSTRAINT_TYPE":
                raise
            return ["error", str(error)]


class Vectors(unittest.TestCase):
    def setUp(self) -> None:
        self.chance = random.Random(SEED)
        path = self.enterContext(tempfile.TemporaryDirectory())
        self.graph: sluice.Graph = self.enterContext(sluice.Graph.create(f"{path}/g"))

    def write(self, target: Any, part: int) -> None:
        chance, keys = self.chance, range(part * NODES // 3, (part + 1) * NODES // 3)
        rows = [{"k": k, **{name: chance.choice(values) for name, values in VALUES.items()}} for k in [*keys] * 3]
        target.query("UNWIND $rows[..6] AS r CREATE (n:A) SET n = r", {"rows": rows})
        target.query("UNWIND $rows[6..8] AS r CREATE (n:B) SET n = r", {"rows": rows})
        for kind in "TUV":
            edges = [[chance.randrange(keys.stop), chance.randrange(keys.stop), row] for row in rows[8:]]
            edges += [edges[0], [keys[0], keys[0], rows[0]]]  # a parallel one and a loop
            text = f"UNWIND $l AS r MATCH (a {{k: r[0]}}), (b {{k: r[1]}}) CREATE (a)-[e:{kind}]->(b) SET e = r[2]"
            target.query(text, {"l": edges})
        for change in CHANGES:
            target.query(change, {"n": part + 1})

    def compare_relationship_scans(self, target: Any) -> None:
        for pattern in ("(:A)-[e:T]->()", "(:B)<-[e]-(:A)", "()-[e:U|V]->(:X)", "(:X)-[e]->()"):
            for result in ("count(e)", "e.i, count(*), max(e.s)"):
                text = f"MATCH {pattern} RETURN {result}"
                self.assertCountEqual(outcome(target, text, "", 3), outcome(target, text, "vectors"), text)

    def compare_relationship_filters(self, target: Any) -> None:
        conditions = ("e.b", "e.s = 'a'", "e.i < a.i", "e.d >= date('1970-01-01')", "e.t <= a.t", "e.d <> b.d")
        forms = (
            "MATCH (a:A)<-[e:T]-(b) WHERE {} RETURN e.b, e.d, e.t, count(*)",
            "MATCH (a:X)-[e]->(b:A) WHERE {} AND e.i = 1 RETURN count(*)",
            "MATCH (a:B)<-[e]-(b:A) WHERE {} AND e.i = 7 RETURN count(*)",
            "MATCH (a) OPTIONAL MATCH (a)-[e]-(b) WHERE {} RETURN a.k, e.k, b.k",
            "MATCH (a)-[:T]->(b) OPTIONAL MATCH (a)-[e]-(b) WHERE {} RETURN count(e), count(*)",
        )
        for text in (form.format(condition) for form in forms for condition in conditions):
            width = self.chance.choice((1, 2, 5, 1023))
            self.assertCountEqual(outcome(target, text, "", width), outcome(target, text, "all"), text)
        self.assertRegex(str(outcome(target, "EXPLAIN " + forms[3].format("e.b"), "", 5)), r"Optional \[vectors\]")

    def test_random_statements(self) -> None:
        for part in range(2):
            self.write(self.graph, part)
        self.compare_relationship_scans(self.graph)
        self.compare_relationship_filters(self.graph)
        self.graph.query("MATCH (n:A) WHERE n.k % 2 = 0 SET n:X")
        tx = self.graph.transaction()
        self.write(tx, 2)
        self.compare_relationship_scans(tx)
        self.compare_relationship_filters(tx)
        for number in range(STATEMENTS):
            text, width = f"{Statement(self.chance).text} // {number}", self.chance.choice((1, 3, 16, 1023))
            may_fail = re.search(r" [-+*/%] |sum|avg", text)  # which would end the transaction
            target = tx if number % 3 and not may_fail else self.graph
            expected = outcome(target, text, "vectors")
            self.assertEqual(outcome(target, text, "edges_alone", width), expected, f"{text}, {width} rows")
        tx.rollback()

    def reads(self, text: str) -> int:
        return sum(int(n) for row in self.graph.query("PROFILE " + text) for n in re.findall(r"read (\d+)", row[0]))

    def test_counts_read_each_relationship_at_most_a_few_times(self) -> None:
        self.graph.query("UNWIND range(1, 30) AS k CREATE (:A {k: k})")
        self.graph.query("MATCH (a:A), (b:A) CREATE (a)-[:T {k: b.k}]->(b), (a)-[:U]->(b), (a)-[:V]->(b)")
        for text, value, most in (
            ("MATCH ()-[e:T]->() RETURN count(e)", 900, 0),
            ("MATCH (:A)-[e:T]->(:A) RETURN sum(e.k)", 30 * 465, 900),
            ("MATCH ()-[:T]->()-[:U]->()-[:V]->() RETURN count(*)", 30**4, 3000),
            ("MATCH ()-[:T]->()-[:T]->() RETURN count(*)", 30**3 - 30, 1000),
            ("MATCH (a:A) OPTIONAL MATCH (a)-[:T]->(b) RETURN count(b)", 900, 30),
        ):
            with self.subTest(text):
                self.assertEqual(self.graph.query(text).single()[0], value)
                self.assertLessEqual(self.reads(text), most)
        plan = "".join(row[0] for row in self.graph.query("EXPLAIN MATCH ()-[e:T]->() RETURN sum(e.k)"))
        self.assertEqual(re.findall(r" \[(.*?)]", plan), ["skipped", "vectors, scanning the relationships", "vectors"])
        with self.assertRaisesRegex(sluice.SluiceError, "the count does not fit"):
            self.graph.query("MATCH (a:A) " + "OPTIONAL MATCH (a)-->() " * 10 + "RETURN count(*)").all()

    def test_a_transaction_conflicts_with_changes_to_what_vectors_read(self) -> None:
        self.graph.query("UNWIND range(1, 600) AS k CREATE (a:A)-[:T]->(b:B {k: k})<-[:T]-(a)")
        self.graph.query("UNWIND range(601, 1500) AS k CREATE (:B {k: k})")
        self.graph.query("CREATE (:Total {n: 0})")
        for read, change in (
            ("MATCH (:A)-[e:T]->() RETURN count(e)", "CREATE (:A)-[:T]->(:B {k: 0})"),
            ("MATCH (:A)-[e:T]->() RETURN count(e)", "MATCH (b:B {k: 0}) DETACH DELETE b"),
            ("MATCH (:A)-[:T]->(b) RETURN sum(b.k)", "MATCH (b:B {k: 500}) SET b.k = 0"),
        ):
            with self.subTest(change):
                tx = self.graph.transaction()
                tx.query("MATCH (t:Total) SET t.n = $n", {"n": tx.query(read).single()[0]})
                self.graph.query(change)
                self.assertRaisesRegex(sluice.SluiceError, "WRITE_CONFLICT", tx.commit)

    def test_weights_are_not_kept_across_writes(self) -> None:
        self.graph.query("CREATE (b:B) WITH b UNWIND range(1, 40) AS k CREATE (b)-[:T]->(:A)-[:U]->(b)")
        text = """MATCH (b:B) UNWIND [1, 2, 3] AS i CALL (b) {
            MATCH (b)-[:T]->()-[:U]->() WITH count(*) AS n
            MATCH (a:A) CREATE (a)-[:U]->(a) RETURN max(n) AS n } RETURN collect(n)"""
        self.assertEqual(self.graph.query(text).single()[0], [40, 80, 120])

    def test_a_count_ends_at_its_timeout(self) -> None:
        self.graph.query("CREATE (a:A) WITH a UNWIND range(1, 99) AS k CREATE (a)-[:T]->(a)")
        with self.assertRaisesRegex(sluice.SluiceError, "TIMEOUT"):
            self.graph.query("MATCH (:A)" + "-->()" * 9 + " RETURN count(*)", timeout=0.05).all()

    def test_large_values_are_computed_row_by_row(self) -> None:
        self.graph.query("UNWIND range(1, 300) AS k CREATE (:A {k: k})")
        text = "MATCH (a:A) WITH range(1, 2000 + a.k) AS l RETURN sum(size(l))"
        self.assertEqual(self.graph.query(text, memory="1M").single()[0], 300 * 2000 + 150 * 301)


if __name__ == "__main__":
    unittest.main()
