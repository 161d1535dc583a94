#!/usr/bin/env python3
"""A subquery costs about as much as a rewording that does without it: the rows stay, and PROFILE counts few reads."""

import os
import unittest
from unittest import mock

import support.package  # noqa: F401

from test_access_paths import NOTE, Case, rows_of

READERS, BOOKS = 1500, 300
SCHEMA = {
    "nodes": {
        "Reader": {"key": "id", "properties": {"id": "int64", "age": "int64?", "motto": "string"}},
        "Book": {"key": "id", "properties": {"id": "int64", "n": "int64"}},
        "Note": NOTE,
    },
    "edges": {
        "READ": {"from": "Reader", "to": "Book", "properties": {"day": "int64"}},
        "CITES": {"from": "Book", "to": "Book"},
        "KNOWS": {"from": "Reader", "to": "Reader"},
    },
}


class Library(Case):
    """Each reader has read book 0 and one other."""

    def setUp(self) -> None:
        graph = self.create(SCHEMA)
        for text in (
            "UNWIND range(0, $books - 1) AS i CREATE (:Book {id: i, n: i})",
            "UNWIND range(0, $readers - 1) AS i "
            "CREATE (:Reader {id: i, age: CASE WHEN i % 9 > 0 THEN i % 7 END, motto: toString(i % 3) + $long})",
            "MATCH (r:Reader) UNWIND [0, 1 + r.id % ($books - 1)] AS k MATCH (b:Book {id: k}) "
            "CREATE (r)-[:READ {day: r.id * 601 % $readers}]->(b)",
            "MATCH (a:Book) UNWIND range(1, 8) AS i MATCH (b:Book {id: (a.id + i) % $books}) CREATE (a)-[:CITES]->(b)",
            "MATCH (a:Reader) UNWIND [7, 7, 11] AS i MATCH (b:Reader {id: a.id * i % $readers}) "
            "CREATE (a)-[:KNOWS]->(b)",
        ):
            graph.query(text, {"books": BOOKS, "readers": READERS, "long": "x" * 1000})


class PropertyKeys(Library):
    switch = "property_keys"

    def test_a_subquery_runs_twice_for_each_value(self) -> None:
        older = "MATCH (o:Reader) WHERE o.age > r.age"
        texts = [
            f"MATCH (r:Reader) RETURN r.id, COUNT {{ {older} }}",
            f"MATCH (r:Reader) RETURN r.id, COUNT {{ {older} AND EXISTS {{ MATCH (:Book {{id: r.age}}) }} }}",
            f"MATCH (r:Reader) CALL (r) {{ {older} RETURN avg(o.id) AS mean }} RETURN r.id, mean",
            "MATCH (r:Reader) OPTIONAL MATCH (o:Reader) WHERE o.id * o.id < r.age RETURN r.id, o.id",
        ]
        self.check_reads(100 * READERS, texts)

    def test_any_other_read_keeps_the_element(self) -> None:
        rests = ["AND o <> r", "AND o.id < r['id']", "AND (o)-->(r)", "AND o.motto = r.motto", "WITH * WHERE o <> r",
                 "AND o.id < r{.id}.id", "AND o.id < r.id"]
        rows = "MATCH (r:Reader) WHERE r.id < 100 RETURN r.id"
        self.compare([f"{rows}, COUNT {{ MATCH (o:Reader) WHERE o.age = r.age {rest} }}" for rest in rests])


class CorrelatedJoins(Library):
    switch = "correlated_joins"

    def test_a_predicate_leads_from_one_node_to_the_other(self) -> None:
        texts = [
            "MATCH (a:Book), (b:Book) WHERE (a)-[:CITES]->(b) RETURN a.id, b.id",
            "MATCH (a:Reader) MATCH (b:Book) WHERE a.id < 400 AND (a)-[:KNOWS]->()-[:READ]->(b) RETURN a.id, b.id",
            "MATCH (a:Reader)-[:READ]->(:Book)<-[:READ]-(b:Reader) "
            "WHERE EXISTS { (a)-[:KNOWS]->(b) WHERE b.id % 2 = 0 } RETURN a.id, count(*)",
        ]
        self.check_reads(70_000, texts)

    def test_an_error_needs_a_complete_match(self) -> None:
        text = "MATCH (a:Book), (b:Book) WHERE EXISTS { (a)-[:CITES]->(b) WHERE 1 / (b.n - 5) < 2 } AND "
        self.assertEqual(rows_of(self.graph, text + "a.n + b.n > 20 RETURN count(*) > 0", None), ["CONSTRAINT_TYPE"])
        self.assertEqual(rows_of(self.graph, text + "b.n + 0 * a.n > 5 RETURN count(*) > 0", None), ["(True,)"])


FAR = "(r)-[:READ]->()-[:CITES]->()-[:CITES]->(b) WHERE b.n = 150"


class Prefilters(Library):
    switch = "prefilters"

    def test_a_pattern_starts_at_its_selective_end(self) -> None:
        texts = [
            f"MATCH (r:Reader) WHERE NOT EXISTS {{ {FAR} }} RETURN r.id",
            f"MATCH (r:Reader) RETURN r.id, COUNT {{ {FAR} }}",
            f"MATCH (r:Reader) RETURN r.id, [{FAR} | b.id]",
            f"MATCH (r:Reader) OPTIONAL MATCH {FAR} RETURN r.id, count(b)",
            f"MATCH (r:Reader) WITH r, r.id % 2 AS k RETURN r.id, COUNT {{ {FAR} AND b.id % 2 = k }}",
        ]
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"))
        self.check_reads(14_000, texts)

    def test_eager_prefilters_change_no_row(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_EAGER_MEMOS="1", SLUICE_TEST_OVERRUN="1"))
        rows = "MATCH (x:Reader) WHERE x.id < 200 OPTIONAL MATCH (r:Reader {id: x.age * 21}) RETURN x.id,"
        conditions = ["", "AND 1 / (r.id - 900) < 1", "AND 1 / (r.id - 21) < 1", "OR b.n < x.id", "AND (b)<--(x)"]
        texts = [f"{rows} {kind} {{ {FAR.replace('150', '30')} {condition} }} ORDER BY x.id"
                 for kind in ("COUNT", "EXISTS") for condition in conditions]
        self.compare(texts, in_order=True)
        self.assertRegex(str(self.graph.query(f"PROFILE {texts[0]}").all()), "Prefilter[^']*remembered")

    def test_a_transaction_depends_on_the_nodes_that_it_has_skipped(self) -> None:
        read = f"MATCH (r:Reader) WHERE NOT EXISTS {{ {FAR} }} RETURN count(*)"
        write = "MATCH (r:Reader {id: 1400}), (b:Book {id: 148}) CREATE (r)-[:READ {day: 0}]->(b)"
        self.check_conflict(read, None, write)


class Counts(Library):
    def test_a_count_stops_once_its_comparison_is_decided(self) -> None:
        self.switch = "enough_rows"
        later = "COUNT { (b)<-[y:READ]-() WHERE y.day > x.day }"
        tests = f"{later} < 3", f"{later} = 2", f"2 >= {later}", f"NOT {later} <> 0"
        self.check_reads(READERS * 400, [f"MATCH (r)-[x:READ]->(b) WHERE {test} RETURN r.id, b.id" for test in tests])

    def test_a_count_that_may_stop_keeps_its_vectors(self) -> None:
        """Its condition may reject all rows, whatever the estimate says."""
        text = "MATCH (r)-[x:READ]->(b) WHERE COUNT { (b)<-[y:READ]-() WHERE y.day > x.day } < 3 RETURN count(*)"
        self.graph.query(text).all()
        *_, (expansion,) = self.graph.query(f"PROFILE {text}")
        self.assertIn("[vectors]", expansion)

    def test_a_count_hides_no_error(self) -> None:
        text = "MATCH (b:Book {id: 0}) RETURN COUNT { (b)<-[:READ]-(r) WHERE 1 / (r.id - 700) < 2 } > 1"
        self.assertEqual(rows_of(self.graph, text, None), ["CONSTRAINT_TYPE"])

    def test_a_count_across_a_hub_lists_it_a_few_times(self) -> None:
        self.switch = "counted_subqueries"
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OVERRUN="1"))
        across = "(r)-[:READ]->()<-[:READ]-(o)"
        conditions = "", "WHERE o.age > 1", "WHERE o <> r"
        self.check_reads(READERS * 40, [f"MATCH (r:Reader) RETURN r.id, COUNT {{ {across} {x} }}" for x in conditions])


if __name__ == "__main__":
    unittest.main()
