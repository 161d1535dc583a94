#!/usr/bin/env python3
"""Work for a node that repeats is done once: the rows and their order stay, and PROFILE counts few reads."""

import os
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from random_reads import Statement, parameters
from test_access_paths import NOTE, Case, rows_of
from test_optimizations import Writes

ACCOUNTS, PHONES = 1200, 3
PAIRS = ACCOUNTS * ACCOUNTS // PHONES  # of accounts that share a phone
SCHEMA = {
    "nodes": {
        "Account": {"key": "id", "properties": {"id": "int64", "frozen": "int64", "cents": "int64?"}},
        "Phone": {"key": "id", "properties": {"id": "int64"}},
        "Note": NOTE,
    },
    "edges": {
        "USES": {"from": "Account", "to": "Phone"},
        "PAID": {"from": "Account", "to": "Account"},
    },
}
# SKIP keeps the planner from starting at the other end.
ROWS = "MATCH (a:Account)-[:USES]->(p) WITH a, p SKIP 0 "
FROZEN = "(p)<-[:USES]-(b) WHERE b.frozen + 0 = 1"
CHAINS = [
    f"{ROWS}RETURN a.id, COUNT {{ {FROZEN} }}",
    f"{ROWS}RETURN a.id, EXISTS {{ {FROZEN} AND b.id + 0 > 1000 }}",
    f"{ROWS}RETURN a.id, COLLECT {{ MATCH {FROZEN} RETURN toString(b.id) }}",
    f"{ROWS}RETURN a.id, [{FROZEN} | b.id]",
    f"{ROWS}CALL (p) {{ MATCH (p)<-[:USES]-(b) RETURN avg(b.cents) AS mean }} RETURN a.id, mean",
    f"{ROWS}CALL (p) {{ MATCH (p)<-[:USES]-(b) RETURN b.id AS k ORDER BY b.cents, k LIMIT 2 }} RETURN a.id, k",
    f"{ROWS}CALL (p) {{ MATCH (p)<-[:USES]-(b) RETURN b.cents AS c }} WITH * WHERE c = a.cents RETURN a.id, c",
    f"{ROWS}OPTIONAL CALL (p) {{ MATCH {FROZEN} AND b.id % 3 = 0 RETURN b }} RETURN a.id, b.id",
    f"{ROWS}OPTIONAL MATCH (p)<-[:USES]-(b)-[:PAID]->(c) WHERE b.id + c.id = 1050 RETURN a.id, b.id, c.id",
]
HOPS = [
    f"{ROWS}MATCH {FROZEN} AND b <> a RETURN a.id, b.id",
    f"{ROWS}MATCH {FROZEN} AND b <> a RETURN a.id, b.id LIMIT 100000",
    f"{ROWS}OPTIONAL MATCH {FROZEN} AND b.id > a.id RETURN a.id, b.id",
    f"{ROWS}MATCH (p)<-[:USES]-(b) WHERE b.cents + 0.0 = a.cents RETURN a.id, b.id",
    f"{ROWS}RETURN a.id, COUNT {{ (p)<-[:USES]-(b)-[:PAID]->(c) WHERE c.id + b.id = 1050 AND c <> a }}",
    f"UNWIND [1, 2] AS n {ROWS.replace('WITH', 'WITH n,')}MATCH (p)<-[:USES]-(b) WHERE b.frozen * 1 = n AND b <> a "
    "RETURN n, a.id, b.id",
    "MATCH (a:Account) RETURN a.id, COUNT { (a)-[:USES]->()<-[:USES]-(b) WHERE b.frozen + 0 = 1 }",
]
TARGET = "MATCH (t:Account {id: 40}) MATCH (a:Account) WITH a, t SKIP 0 "
SEARCHES = [
    f"{TARGET}RETURN a.id, EXISTS {{ (a)-[:PAID*1..9]->(t) }}",
    f"{TARGET}RETURN a.id, EXISTS {{ (t)-[:PAID*1..6]-(a) }}",
    f"{TARGET}RETURN a.id, EXISTS {{ (t)<-[r:PAID*1..9]-(a) WHERE all(x IN r WHERE endNode(x).id <> 81) }}",
]


class Memos(Case):
    switch = "memos"

    def setUp(self) -> None:
        graph = self.create(SCHEMA)
        values = {"accounts": ACCOUNTS, "phones": PHONES}
        for text in (
            "UNWIND range(0, $phones - 1) AS i CREATE (:Phone {id: i})",
            "UNWIND range(0, $accounts - 1) AS i MATCH (p:Phone {id: i % $phones}) CREATE (:Account {id: i, "
            "frozen: toInteger(i % 100 = 7), cents: CASE WHEN i % 50 > 0 THEN i * 7 % 900 END})-[:USES]->(p)",
            "MATCH (a:Account) UNWIND [a.id / 2, a.id * 7 % $accounts, (a.id * 11 + 5) % $accounts] AS k "
            "MATCH (b:Account {id: k}) CREATE (a)-[:PAID]->(b)",
        ):
            graph.query(text, values)

    def profile(self, text: str, **options: Any) -> str:
        return "\n".join(row[0] for row in self.graph.query(f"PROFILE {text}", **options))

    def check(self, most: int, texts: list[str]) -> None:
        self.compare(texts, in_order=True)
        for text in texts:
            with self.subTest(text):
                self.assertIn("remembered", self.profile(text))
                self.assertLess(self.reads(self.graph, text), most)

    def test_a_chain_runs_twice_for_each_key(self) -> None:
        self.check(PAIRS // 10, CHAINS)

    def test_a_hub_is_filtered_once(self) -> None:
        self.check(PAIRS // 3, HOPS)

    def test_listings_that_end_at_their_first_match_add_up(self) -> None:
        exists = "EXISTS { (a)-[:USES]->()<-[:USES]-(b) WHERE b.id + 0 > 900 AND b.frozen + 0 = 1 }"
        self.check(PAIRS // 10, [f"MATCH (a:Account) RETURN a.id, {exists}"])

    def test_one_search_serves_an_end_that_repeats(self) -> None:
        self.check_reads(60_000, SEARCHES)

    def test_keys_that_never_repeat_keep_nothing(self) -> None:
        text = "MATCH (a:Account) RETURN sum(COUNT { (a)-[:PAID*1..3]->(b) WHERE b.frozen = 1 })"
        self.assertNotIn("remembered", self.profile(text))

    def test_volatile_work_is_repeated(self) -> None:
        rows = "MATCH (p:Phone {id: 0}) UNWIND range(1, 40) AS i "
        for value in (
            "COLLECT { MATCH (p)<--(b) WITH count(b.id) AS n RETURN rand() }",
            "COLLECT { MATCH (p)<--(b) WHERE rand() < 0.5 RETURN b.id }",
            "COLLECT { MATCH (p)<--(b) WHERE EXISTS { WITH b WHERE rand() < 0.5 } RETURN b.id }",
            "COLLECT { MATCH (p)<--(b) WITH count(b.id) AS n "
            "RETURN apoc.cypher.runFirstColumnSingle('RETURN rand()', {}) }",
            "COLLECT { MATCH (p)<--(b) WITH count(b.id) AS n "
            "CALL apoc.cypher.run('RETURN rand()', {}) YIELD value RETURN value }",
            "COLLECT { MATCH (p)<--(b) WITH count(b.id) AS n CALL apoc.create.uuids(1) YIELD uuid RETURN uuid }",
        ):
            with self.subTest(value):
                self.assertEqual(self.graph.query(f"{rows}WITH {value} AS v RETURN count(DISTINCT v)").all(), [(40,)])

    def test_a_volatile_condition_is_tested_for_each_match(self) -> None:
        for condition in (
            "EXISTS { WITH 1 AS x WHERE rand() < 0.5 }",
            "EXISTS { MATCH (p) WHERE rand() < 0.5 }",
            "COUNT { CALL () { RETURN rand() AS x } WITH x WHERE x < 0.5 } = 1",
            "b.id + COLLECT { RETURN toInteger(2 * rand()) }[0] = b.id",
            "apoc.cypher.runFirstColumnSingle('RETURN rand() < 0.5', {})",
        ):
            for clauses in f"WHERE {condition}", f"WITH p, b WHERE {condition}":
                with self.subTest(clauses):
                    [(count,)] = self.graph.query(f"MATCH (p:Phone {{id: 0}})<--(b) {clauses} RETURN count(*)")
                    self.assertTrue(100 < count < 300, count)

    def test_an_aggregate_accepts_a_volatile_subquery(self) -> None:
        text = "MATCH (a:Account) RETURN count(DISTINCT COLLECT { RETURN randomUUID() })"
        self.assertEqual(self.graph.query(text).all(), [(ACCOUNTS,)])

    def test_a_join_skips_no_error_of_an_earlier_clause(self) -> None:
        correlated = f"{ROWS}CALL (p) {{ MATCH (p)<-[:USES]-(b) RETURN b }} "
        independent = f"{ROWS}CALL () {{ MATCH (b:Account) WHERE b.id < 9 RETURN b }} "
        guard = "CALL apoc.util.validate(a.id = 900 AND b.id = 3, 'refused', [])"
        quotient = "1 / (a.id * 10000 + b.id - 9000003)"
        for start in (
            correlated + guard,
            independent + guard,
            f"{correlated}WITH a, b, {quotient} AS q",
            f"{correlated}WITH a, b WHERE {quotient} < 2",
        ):
            with self.subTest(start):
                text = f"{start} WITH * WHERE b.id = a.id RETURN count(*)"
                self.assertEqual(rows_of(self.graph, text, None), ["CONSTRAINT_TYPE"])

    def test_a_join_rejects_a_row_before_any_condition_fails_on_it(self) -> None:
        """That holds for the first rows too, which no memo has."""
        for call in "CALL (p) { MATCH (p)<-[:USES]-(b) RETURN b }", "CALL () { MATCH (b:Account) RETURN b }":
            for a, b, expected in (0, 3, f"({ACCOUNTS},)"), (900, 3, f"({ACCOUNTS},)"), (900, 900, "CONSTRAINT_TYPE"):
                with self.subTest(call, a=a, b=b):
                    fails = f"1 / (a.id * 10000 + b.id - {a * 10000 + b}) < 2"
                    text = f"{ROWS}{call} WITH * WHERE {fails} AND b.id = a.id RETURN count(*)"
                    self.assertEqual(rows_of(self.graph, text, None), [expected])

    def test_writes_between_rows_are_seen(self) -> None:
        text = (
            "MATCH (a:Account)-[:USES]->(p:Phone {id: 0}) WHERE a.id < 150 "
            "CALL (a, p) { SET a.frozen = 2 RETURN COUNT { (p)<-[:USES]-(b) WHERE b.frozen = 2 } AS n } RETURN n"
        )
        self.assertEqual([n for (n,) in self.graph.query(text)], list(range(1, 51)))

    def test_a_statement_that_writes_remembers_its_reads(self) -> None:
        self.assertIn("remembered", self.profile(f"{ROWS}WITH a, COUNT {{ {FROZEN} }} AS n SET a.frozen = n"))
        self.assertEqual(self.graph.query("MATCH (a:Account) RETURN DISTINCT a.frozen").all(), [(4,)])

    def test_a_transaction_depends_on_what_it_has_remembered(self) -> None:
        for number, read in enumerate((CHAINS[0], HOPS[0], HOPS[3])):
            with self.subTest(read):
                key = 1101 + number
                write = f"MATCH (b:Account {{id: {key}}}) SET b.frozen = 1, b.cents = {(key - 30) * 7 % 900}"
                self.check_conflict(read, None, write)

    def test_a_memory_limit_changes_no_row(self) -> None:
        wide = "MATCH (a:Account) RETURN a.id, size(COLLECT { UNWIND range(0, 99) AS i RETURN toString(i * k) })"
        wide = wide.replace("RETURN a.id,", "WITH a, a.id / 4 AS k RETURN a.id,")
        for text in wide, CHAINS[2], CHAINS[6], HOPS[3], SEARCHES[0]:
            expected = self.graph.query(text).all()
            for limit, environment in (1 << 18, {}), (1 << 20, {"TMPDIR": self.path + "/missing"}):
                with (
                    self.subTest(text, limit=limit),
                    mock.patch.dict(os.environ, environment),
                    sluice.Graph.open(self.path) as graph,
                ):
                    result = graph.query(f"ANALYZE {text}", memory=limit)
                    self.assertEqual(result.all(), expected)
                    assert result.memory is not None
                    self.assertLessEqual(result.memory["consumers"]["subquery_joins"]["peak"], limit // 4)


class EagerMemos(Case):
    """With a switch that remembers all work at once, however cheap."""

    switch = "memos"

    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_EAGER_MEMOS="1"))

    def test_random_statements(self) -> None:
        graph = self.create()
        for write in Writes(self.chance, True).first():
            graph.query(*write)
        texts = [Statement(self.chance).text for _ in range(60)] + [Statement(self.chance).repeats() for _ in range(40)]
        self.compare(texts, parameters(self.chance))

    def test_distinct_ends_keep_their_order(self) -> None:
        """A search and a listing take turns by their work, which includes the rechecks of trails."""
        graph = self.create()
        graph.query("UNWIND range(0, 59) AS i CREATE (:N {id: i})")
        graph.query(
            "MATCH (a:N) UNWIND [(a.id * 7 + 1) % 60, (a.id * a.id + 11) % 60] AS k "
            "MATCH (b:N {id: k}) CREATE (a)-[:K]->(b)"
        )
        texts = [
            f"MATCH (a:N)-[r:K{lengths}]->(b)-[:K]-(c) WHERE a.id < 4 {condition} RETURN DISTINCT a.id, b.id, c.id"
            for lengths in ("*", "*2..")
            for condition in ("", "AND all(x IN r WHERE COUNT { UNWIND range(1, 50) AS i RETURN x } > 0)")
        ]
        for text in texts:
            self.assertIn("RecheckTrail", str(graph.query(f"EXPLAIN {text}").all()))
        self.compare(texts, in_order=True)

    def test_errors_stay_deferred(self) -> None:
        self.create().query(
            "CREATE (h:Hub) WITH h UNWIND range(0, 9) AS i CREATE (h)<-[:T]-(:N {i: i})-[:U {i: i}]->(h)"
        )
        rows = "MATCH (a:N)-[:T]->(h) WITH a, h ORDER BY a.i "
        guarded = [
            f"{rows}MATCH (h)<-[:T]-(b) WHERE b.i - a.i > 0 AND 6 / b.i > 1 RETURN a.i, b.i",
            f"{rows}MATCH (h)<-[:T]-(b) WHERE b.i - a.i > 0 AND 6 / b.i = a.i RETURN a.i, b.i",
            f"{rows}MATCH (h)<-[:T]-(b)-[u:U]->() WHERE b.i - a.i > 0 AND 6 / u.i > 1 RETURN a.i, b.i",
        ]
        late = [text.replace("b.i - a.i > 0", "(b.i > 0 OR a.i = 9)") for text in guarded]
        late.append(f"{rows}MATCH (h)<-[:T]-(b) WHERE b.i = 6 / (9 - a.i) RETURN a.i, b.i")
        self.compare(guarded + late, in_order=True)
        for text in guarded + late:
            self.assertEqual(rows_of(self.graph, text, None) == ["CONSTRAINT_TYPE"], text in late, text)


if __name__ == "__main__":
    unittest.main()
