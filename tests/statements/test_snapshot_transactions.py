"""A transaction keeps the results of an algorithm with `snapshot`, although others commit before it."""

import os
import unittest
from unittest import mock

import support.package  # noqa: F401
from support.program import main

import sluice

ROWS = 1200
RANK = "CALL algo.pageRank({snapshot: true}) YIELD node, score SET node.s = score"
RIVAL = "MATCH (p:P {id: 1}) SET p.m = 7 CREATE (:P {id: 0})"
ROUTES = ({}, {"SLUICE_TEST_SPOOL": "1"}, {"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_BORROW": "1"})


class SnapshotTransactions(unittest.TestCase):
    def create(self) -> None:
        self.graph = self.enterContext(sluice.Graph.temporary())
        self.graph.query(f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i, m: 0}})")

    def count(self) -> tuple[int, ...]:
        self.assertEqual(self.graph.verify()["problems"], [])
        return tuple(self.graph.query("MATCH (p:P) RETURN count(p), count(p.s), sum(p.m)").single())

    def test_both_writes_last_and_a_retry_has_the_same_rows(self) -> None:
        for route in ROUTES:
            self.create()
            for is_retry in (False, True):
                with mock.patch.dict(os.environ, route), self.graph.transaction(operation="rank") as transaction:
                    self.assertEqual(transaction.query(RANK + " RETURN count(*)").single()[0], ROWS)
                    if not is_retry:
                        self.graph.query(RIVAL)
                        self.graph.optimize(workers=0)
                        self.graph.gc(keep=1)
            self.graph.gc(keep=1)
            self.assertEqual(self.count(), (ROWS + 1, ROWS, 7))

    def test_what_a_filter_reads_is_exempt(self) -> None:
        self.create()
        condition = "CASE n.id WHEN 1 THEN EXISTS { CALL algo.components() YIELD node RETURN node } ELSE n.m = 0 END"
        with self.graph.transaction() as transaction:
            transaction.query(RANK.replace("{", "{nodeFilter: '" + condition + "', "))
            self.graph.query(RIVAL)
        self.assertEqual(self.count(), (ROWS + 1, ROWS, 7))

    def test_its_other_reads_still_conflict(self) -> None:
        for route in ROUTES[:2]:
            for read in ("(p:P {id: 1}) RETURN p.m", "(p:P {id: 0}) RETURN 1", "(p:P) RETURN count(*)"):
                self.create()
                with mock.patch.dict(os.environ, route), self.assertRaisesRegex(sluice.SluiceError, "WRITE_CONFLICT"):
                    with self.graph.transaction() as transaction:
                        transaction.query(RANK)
                        transaction.query("MATCH " + read)
                        self.graph.query(RIVAL)
                self.assertEqual(self.count(), (ROWS + 1, 0, 7))

    def test_a_plan_is_validated_before_it_is_kept(self) -> None:
        """The duplicate is in another type and older than the transaction, so the redo does not look at it."""
        self.create()
        self.graph.query("CREATE (q:Q {id: -1})")
        self.graph.query("MATCH (q:Q) SET q:P")
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        with mock.patch.dict(os.environ, ROUTES[1]), self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
            with self.graph.transaction(defer_unique=True) as transaction:
                transaction.query("CALL algo.pageRank({snapshot: true}) YIELD score RETURN count(*)")
                transaction.query(f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: -i}})")
                self.graph.query(RIVAL)
        self.assertEqual(self.count(), (ROWS + 2, 0, 7))


if __name__ == "__main__":
    main()
