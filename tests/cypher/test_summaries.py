#!/usr/bin/env python3
"""Aggregates across a hub list it a few times, and not once for each row. No digit of a result changes."""

import os
import random
import unittest
from unittest import mock

import support.package  # noqa: F401

import sluice
from test_access_paths import NOTE, ROUNDS, Case, rows_of
from test_patterns import ARROWS

BUYERS, SHOPS = 900, 3
PAIRS = BUYERS * BUYERS // SHOPS  # of payments to one shop
NUMBERS = {"n": "int64?", "amount": "float64?"}
SCHEMA = {
    "nodes": {
        "Buyer": {"key": "id", "properties": {"id": "int64", "name": "string", **NUMBERS}},
        "Shop": {"key": "id", "properties": {"id": "int64"}},
        "Note": NOTE,
    },
    "edges": {
        "PAID": {"from": "Buyer", "to": "Shop", "properties": NUMBERS},
        "RATED": {"from": "Buyer", "to": "Shop", "properties": NUMBERS},
    },
}
PAID = "MATCH (a:Buyer)-[p:PAID]->(s:Shop)<-[q:PAID]-(b:Buyer)"
RATED = "MATCH (a:Buyer)-[p:PAID]->(s:Shop)<-[q:RATED]-(b:Buyer)"
TEXTS = [
    f"{RATED} RETURN a.id, count(*), sum(b.n), avg(b.n), min(b.name), max(q.amount)",
    f"{PAID} WITH p, avg(q.amount) AS mean WHERE p.amount > mean RETURN p.amount, mean",
    f"{PAID} RETURN a.id, max(q.n), min(b.id), count(q.amount)",
    f"{RATED} WHERE a <> b AND b.n % 2 = 0 RETURN a.id, count(b)",
    f"{RATED} WHERE a.id <> b.id RETURN a.n % 4, sum(q.amount), sum(p.amount), count(DISTINCT a)",
    f"{RATED} RETURN b.id, sum(p.amount)",
    f"{PAID} RETURN a.id % 2, b.id % 3, stDev(q.amount)",
    f"{PAID} WITH a.id AS k, q.n * 2 AS twice RETURN k, sum(twice)",
    f"{RATED}-[r:PAID]->() RETURN a.id, sum(r.n)",
    "MATCH (a:Buyer)-[:PAID]->(s) OPTIONAL MATCH (s)<-[q:RATED]-(b) WHERE b <> a AND q.n > 3 RETURN a.id, sum(q.n)",
    f"UNWIND [1, 2] AS k WITH k SKIP 0 {RATED} RETURN k, a.id, sum(b.n * k)",
]


class Summaries(Case):
    switch = "summaries"

    def setUp(self) -> None:
        graph = self.create(SCHEMA)
        numbers = "n: CASE WHEN i % 50 > 0 THEN i * 7 % 901 END, amount: CASE WHEN i % 31 > 0 THEN i % 97 / 7.0 END"
        graph.query(f"UNWIND range(0, {SHOPS - 1}) AS i CREATE (:Shop {{id: i}})")
        graph.query(
            f"UNWIND range(0, {BUYERS - 1}) AS i MATCH (s:Shop {{id: i % {SHOPS}}}) "
            f"CREATE (s)<-[:PAID {{{numbers}}}]-(:Buyer {{id: i, name: toString(i), {numbers}}})"
            f"-[:RATED {{{numbers}}}]->(s)"
        )

    def test_a_hub_is_listed_a_few_times(self) -> None:
        self.check_reads(PAIRS // 5, TEXTS)

    def test_the_keys_are_bound_first(self) -> None:
        """Either side may have them. Otherwise each row would still update a group for each relationship of its hub."""
        texts = [f"{RATED} RETURN {key}.id, sum({other}.n), max({other}.name)" for key, other in ("ab", "ba")]
        self.switch = "keys_first summaries"
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"))
        self.compare(texts)
        for text, other in zip(texts, "ba"):
            plan = [line for (line,) in self.graph.query(f"PROFILE {text}")]
            self.assertRegex(plan[-2], rf"\({other}:Buyer\).*summarized")

    def test_an_aggregate_that_depends_on_the_order_keeps_its_plan(self) -> None:
        self.switch = "keys_first summaries"
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"))
        texts = [f"{RATED} RETURN {key}.n % 3, {aggregate}" for key, other in ("ab", "ba")
                 for aggregate in (f"sum({other}.amount)", f"avg({other}.n + 1700000000000000)",
                                   f"max(CASE {other}.n % 2 WHEN 0 THEN 1 ELSE 1.0 END)")]
        self.compare(texts, in_order=True)

    def test_errors_stay(self) -> None:
        for text in (
            f"{RATED} RETURN sum(b.id * 100000000000)",
            f"{RATED} RETURN 1 / (a.id - 800), sum(b.n)",
            f"{RATED} WHERE b.id <> 5 / (a.id - 800) RETURN a.id, sum(b.n)",
            f"{RATED} RETURN a.id, sum(CASE a.id WHEN 800 THEN a.name END), sum(b.n)",
        ):
            with self.subTest(text):
                self.assertEqual(rows_of(self.graph, text, None), ["CONSTRAINT_TYPE"])

    def test_an_error_stays_in_a_row_that_a_later_clause_rejects(self) -> None:
        with sluice.Graph.temporary() as graph:
            graph.query("CREATE (h:H), (z:P {z: 0, k: 0}) WITH h, z UNWIND range(1, 60) AS i CREATE (z)-[:R]->(h)")
            graph.query("MATCH (h:H) UNWIND range(2, 300) AS i CREATE (:P {z: 1, k: 5})-[:R]->(h)")
            text = ("MATCH (a:P)-[:R]->(h)<-[:R]-(b) WHERE b <> a AND 1 / b.z <> a.k "
                    "WITH b, b.z + 1 AS i WHERE i > 1 RETURN sum(b.z)")
            self.assertEqual(rows_of(graph, text, None), ["CONSTRAINT_TYPE"])

    def test_a_transaction_depends_on_a_summary(self) -> None:
        self.check_conflict(TEXTS[0], None, "MATCH (b:Buyer {id: 801}) SET b.n = 5000")

    def test_a_memory_limit_changes_no_row(self) -> None:
        text = f"{RATED} RETURN a.id, sum(q.amount), max(b.name + '{'x' * 500}')"
        expected = self.graph.query(text).all()
        for limit in 1 << 19, 1 << 21:
            with self.subTest(limit=limit), sluice.Graph.open(self.path) as graph:
                result = graph.query(f"ANALYZE {text}", memory=limit)
                self.assertEqual(result.all(), expected)
                assert result.memory is not None
                self.assertLessEqual(result.memory["consumers"]["subquery_joins"]["peak"], limit // 4)


def random_statement(chance: random.Random) -> str:
    """It may fail, and its result depends on the order of its rows."""

    def pick(*choices: str) -> str:
        return chance.choice(choices)

    def hop(name: str) -> str:
        return pick(*ARROWS).format(f"[{name}:{pick('S', 'S', 'T', 'S|T')}]")

    def value(*names: str) -> str:
        return f"{pick(*names)}.{pick('i', 'i', 'f', 'f', 'm', 'big')}"

    def where() -> str:
        forms = ("a <> b", "b.k <> a.k", "b.i <> a.i", "b.f <> a.i", "h <> b", "b.i > 1", "q.i < x", "b IS NULL",
                 "6 / b.i > 1", "(b)-[:T]->()")
        return pick("", f" WHERE {' AND '.join(chance.sample(forms, chance.randint(1, 2)))}")

    far = ["b", "q"]
    text = f"MATCH (a){hop('p')}(h)" + pick("", "", " WITH * MATCH (h)", " OPTIONAL MATCH (h)") + f"{hop('q')}(b)"
    if chance.random() < 0.4:
        text += pick("", f"{where()} MATCH (b)", f"{where()} OPTIONAL MATCH (b)") + hop("r") + pick("(c)", "(c)", "(h)")
        far.append("r")
    text += where()
    if chance.random() < 0.3:
        text += f" WITH *, {{i: a.i, f: p.f}} AS y, {{i: b.i + 1, f: q.f}} AS z{where()}"
        far.append("z")
    keys = chance.sample(["a.k", "p.k", "a.i", "h.k", "b.k", "q.i", "x"], chance.randint(0, 2))
    forms = ("count({})", "sum({})", "sum({})", "avg({})", "min({})", "max({})", "collect({})", "count(*)")
    totals = [pick(*forms).format(pick(value(*far), value(*far), value("a", "p"))) for _ in range(chance.randint(1, 3))]
    totals += pick("", "", "", "count(b)", "count(DISTINCT(a.i))", "stDev(b.f)").split()
    text += " RETURN " + ", ".join(f"{item} AS c{i}" for i, item in enumerate(keys + totals))
    return "UNWIND [2, 4] AS x " + pick(text, f"CALL (x) {{ {text} }} RETURN *")


class EagerSummaries(Case):
    """With a switch that summarizes each node that returns. Both sides keep their first plan."""

    switch = "summaries met_degrees"

    def test_random_statements(self) -> None:
        graph = self.create()
        chance = self.chance

        def properties(key: int) -> dict[str, object]:
            return {"k": key, "i": chance.choice((None, 1, 2, 3, 4, 5)),
                    "f": chance.choice((None, -0.0, chance.random())),
                    "m": chance.choice((None, 1, 1.0, 0.1, 7)), "big": chance.randrange(-(1 << 52), 1 << 53)}

        graph.query("UNWIND $rows AS r CREATE (n:N) SET n = r", {"rows": [properties(k) for k in range(50)]})
        for kind in "ST":
            rows = [[chance.randrange(50), chance.randrange(chance.choice((3, 50))), properties(k)] for k in range(70)]
            text = f"MATCH (a:N {{k: r[0]}}), (b:N {{k: r[1]}}) CREATE (a)-[e:{kind}]->(b) SET e = r[2]"
            graph.query(f"UNWIND $rows AS r {text}", {"rows": rows})
        for width in "1024", "3":
            switches = {"SLUICE_TEST_WITHOUT": "met_degrees", "SLUICE_TEST_VECTOR_ROWS": width}
            with mock.patch.dict(os.environ, switches, SLUICE_TEST_EAGER_MEMOS="1"):
                texts = [random_statement(chance) for _ in range(100 * ROUNDS)]
                self.compare(texts, in_order=True)
                plans = [str(rows_of(graph, f"PROFILE {text}", None)) for text in texts]
                self.assertGreater(sum("summarized" in plan for plan in plans), len(texts) / 5)


if __name__ == "__main__":
    unittest.main()
