"""A large statement beside other writers: which of them wait, and that no write is lost over several plans."""

from statements.redo_cases import DECLARED, ROWS, RedoCases

import support.package  # noqa: F401

import sluice  # noqa: E402

# Its result depends on every row, so it is not row-local.
TOTAL = "MATCH (a:P) WITH sum(a.n) AS total MATCH (p:P) SET p.u = p.id + '/' + total"
SUM = ROWS // 8 * sum(range(8))


class UsageCases(RedoCases):
    def expect_total(self, total: int) -> None:
        found = self.graph.query("MATCH (p:P) WHERE p.u = p.id + '/' + $total RETURN p.id", {"total": total})
        self.assertEqual(len(list(found)), ROWS)

    def must_wait(self, statement: str) -> None:
        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.query(statement, timeout=0.3)
        self.assertIn(caught.exception.code, ("LIVE_WRITER_CONTENTION", "TIMEOUT"))

    def check_only_conflicting_writers_wait(self, path: str) -> None:
        def during_the_second_run() -> None:
            self.must_wait("MATCH (p:P {id: 8}) SET p.n = 100")
            self.must_wait("CREATE (:P {id: -1, n: 100})")
            self.graph.query("MATCH (p:P {id: 8}) SET p.m = -1 CREATE (p)-[:E]->(p)", timeout=60)

        self.fill(DECLARED, path)
        rivals = [
            lambda: self.graph.query("MATCH (p:P {id: 0}) SET p.n = 5"),
            during_the_second_run,
            lambda: self.must_wait("MATCH (p:P {id: 9}) SET p.m = -1"),
        ]
        result = self.race(TOTAL, rivals, SLUICE_NO_RESERVATIONS="0")
        self.assertEqual(result.code, 0, result.err)
        self.expect_total(SUM + 5)
        self.assertEqual(len(list(self.graph.query("MATCH (p:P {m: -1}) RETURN p.id"))), 1)
        self.clean(path)
