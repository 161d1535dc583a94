"""Several constraints and indexes in one Bolt transaction."""

from typing import Any

import neo4j
from bolting import BoltTest
from neo4j.exceptions import ClientError, ConstraintError
from support.program import main

INDEX = "CREATE INDEX FOR (n:A) ON (n.x)"
UNIQUE = "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE"


class SchemaTransactions(BoltTest):
    def session(self, token: str) -> Any:
        address = f"bolt://127.0.0.1:{self.port}"
        driver = neo4j.GraphDatabase.driver(address, auth=("neo4j", token), telemetry_disabled=True)
        self.addCleanup(driver.close)
        return driver.session()

    def test_they_commit_together(self) -> None:
        self.host("G")
        with self.session("G-write") as session, self.assertRaisesRegex(ClientError, "Security.Forbidden"):
            session.begin_transaction().run(INDEX)
        with self.session("G-admin") as session:
            session.run("CREATE (:A {k: 1, x: 1}), (:A {k: 2, x: 1})").consume()
            with session.begin_transaction() as tx:
                tx.run(INDEX)
                self.assertRaises(ConstraintError, tx.run, UNIQUE.replace("n.k", "n.x"))
                tx.close()
            with session.begin_transaction() as tx:
                tx.run("CREATE (:A)")
                self.assertRaisesRegex(ClientError, "ForbiddenDueToTransactionType", tx.run, INDEX)
                tx.close()
            with session.begin_transaction() as tx:
                self.assertEqual(tx.run("SHOW INDEXES").value("name"), [])
                self.assertEqual(tx.run(INDEX).consume().counters.indexes_added, 1)
                self.assertEqual(tx.run(UNIQUE).consume().query_type, "s")
                self.assertEqual(tx.run("SHOW INDEXES").value("name"), ["A_x"])
            self.assertEqual(session.run("SHOW INDEXES").value("name"), ["A_x"])
            self.assertEqual(session.run("SHOW CONSTRAINTS").value("name"), ["A_k"])
        with self.session("G-write") as session:
            again = UNIQUE.replace("FOR", "IF NOT EXISTS FOR")
            self.assertEqual(session.run(again).consume().counters.constraints_added, 0)
            with session.begin_transaction() as tx:
                tx.run(again)
                tx.run(INDEX.replace("FOR", "IF NOT EXISTS FOR"))
        self.end()

    def test_a_commit_of_a_constraint_is_no_failed_job(self) -> None:
        self.host("G")
        with self.session("G-admin") as session:
            session.execute_write(lambda tx: tx.run(UNIQUE).consume())  # as execute_query does
            self.assertEqual(session.run("SHOW CONSTRAINTS").value("name"), ["A_k"])
        self.end()
        self.assertNotIn("NOT_FOUND", self.read("log"))
        self.assertNotIn("job-failed", self.read("log"))


if __name__ == "__main__":
    main()
