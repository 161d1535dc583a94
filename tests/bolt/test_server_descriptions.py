"""What frameworks ask first: the server's name, the user, the databases, and bookmarks."""

from typing import Any

import neo4j
from bolting import BoltTest, entry
from support.program import main


class Descriptions(BoltTest):
    def driver(self, user: str, token: str, scheme: str = "bolt") -> Any:
        driver = neo4j.GraphDatabase.driver(f"{scheme}://127.0.0.1:{self.port}", auth=(user, token))
        self.addCleanup(driver.close)
        return driver

    def rows(self, driver: Any, text: str, database: Any = None) -> Any:
        return [list(record) for record in driver.execute_query(text, database_=database).records]

    def test_a_tenant_sees_only_its_own(self) -> None:
        self.host("G", "other", as_neo4j=True)
        for scheme in "bolt", "neo4j":
            driver = self.driver("neo4j", "G-read", scheme)
            for database in None, "system":
                self.assertEqual(self.rows(driver, "SHOW DATABASES YIELD name, home", database),
                                 [["G", True], ["neo4j", False], ["system", False]])
                self.assertEqual(self.rows(driver, "SHOW CURRENT USER YIELD user, roles, home", database),
                                 [["neo4j", ["read"], "G"]])
                self.assertEqual(self.rows(driver, "CALL dbms.components() YIELD name", database), [["Neo4j Kernel"]])
                self.assertEqual(self.rows(driver, "CALL db.info() YIELD name", database), [[database or "G"]])
        self.assertEqual(self.rows(driver, "SHOW DATABASE other", "system"), [])
        self.assertEqual(driver.execute_query("RETURN 1", database_="system").summary.database, "system")
        driver = self.driver("G", "G-admin")
        for text in "MATCH (n) RETURN n", "CREATE ()", "RETURN COUNT { () }", "CALL db.labels()", "SHOW INDEXES":
            with self.assertRaisesRegex(neo4j.exceptions.ClientError, "system has no graph"):
                self.rows(driver, text, "system")
        with self.assertRaisesRegex(neo4j.exceptions.ClientError, "CREATE DATABASE is not supported"):
            self.rows(driver, "CREATE DATABASE d", "system")
        with driver.session() as session, session.begin_transaction() as transaction:  # the commit repeats both
            transaction.run("CALL dbms.showCurrentUser() YIELD username CREATE (:A {by: username})").consume()
            self.command("query", "G", "CREATE (:A {by: 'another'})")
            self.assertEqual(transaction.run("SHOW CURRENT USER YIELD user").value(), ["G"])
        self.assertEqual(self.rows(driver, "MATCH (a) RETURN a.by ORDER BY a.by"), [["G"], ["another"]])

    def test_a_graph_may_be_named_system(self) -> None:
        self.host("G", "system", more=[entry("shared", "write")], server_agent="Neo4j/5.26.0")
        self.rows(self.driver("G", "shared"), "CREATE (:A)", "system")
        owner = self.driver("system", "system-read")
        self.assertEqual(self.rows(owner, "MATCH (a:A) RETURN count(a)", "system"), [[1]])
        self.assertEqual(self.rows(owner, "CALL dbms.components() YIELD name"), [["Sluice"]])
        with self.assertRaisesRegex(neo4j.exceptions.ClientError, "system has no graph"):
            self.rows(self.driver("G", "G-read"), "MATCH (a:A) RETURN count(a)", "system")

    def test_a_write_that_changes_nothing_has_a_bookmark(self) -> None:
        self.host("G", "H", more=[entry("shared", "admin")])
        driver = self.driver("G", "shared")

        def bookmarks(text: str, managed: bool, **settings: Any) -> Any:
            with driver.session(**settings) as session:
                run = (lambda text: session.execute_write(lambda t: t.run(text).consume())) if managed else session.run
                run(text)
                return session.last_bookmarks()

        head = bookmarks("MERGE (:A)", False)
        later = bookmarks("CREATE ()", False, database="H")
        self.assertEqual(len(head.raw_values | later.raw_values), 2)
        for managed in False, True:
            for text in "MERGE (:A)", "MATCH (b:B) DELETE b", "DROP INDEX missing IF EXISTS":
                self.assertEqual(bookmarks(text, managed).raw_values, head.raw_values, text)
            self.assertEqual(bookmarks("MERGE (:A)", managed, bookmarks=later).raw_values, later.raw_values)


if __name__ == "__main__":
    main()
