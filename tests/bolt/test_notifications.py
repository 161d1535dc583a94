"""Neo4j's forms of notifications, of the names of its two databases, and the setting that chose one for EXPLAIN."""

import logging
from typing import Any

import neo4j
from bolting import BoltTest
from support.program import main

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
WRONG = "EXPLAIN MATCH (n:Nope)-[:NO]->(m {a: $x}) RETURN n.zip, $y, $given"


class Forms(BoltTest):
    def driver(self, user: str, token: str) -> Any:
        url = f"neo4j://127.0.0.1:{self.port}"
        return neo4j.GraphDatabase.driver(url, auth=(user, token), telemetry_disabled=True)

    def test_codes_and_categories(self) -> None:
        self.host("G")
        with self.driver("G", "G-admin") as driver:

            def notify(text: str, **options: Any) -> dict[str, Any]:
                with driver.session(**options) as session:
                    notes = session.run(text, given=None).consume().metadata.get("notifications", [])
                return {note["code"].rpartition(".")[2]: note for note in notes}

            driver.execute_query("CREATE (:P {a: 1})-[:R]->(:P)")
            notes = notify(WRONG)
            self.assertEqual({code: note["category"] for code, note in notes.items()},
                             {"ParameterNotProvided": "GENERIC", "UnknownLabelWarning": "UNRECOGNIZED",
                              "UnknownRelationshipTypeWarning": "UNRECOGNIZED",
                              "UnknownPropertyKeyWarning": "UNRECOGNIZED"})
            self.assertIn("(Missing parameters: x, y)", notes["ParameterNotProvided"]["description"])
            self.assertEqual(notes["UnknownLabelWarning"]["title"], "The provided label is not in the database.")
            self.assertEqual(notify("EXPLAIN SHOW CURRENT USER"), {})
            self.assertEqual(list(notify("MATCH (n:Nope) SET n.a = 2")), ["UnknownLabelWarning"])
            self.assertEqual(list(notify(WRONG, notifications_disabled_classifications=["UNRECOGNIZED"])),
                             ["ParameterNotProvided"])
            self.assertEqual(notify("CREATE USER u SET PASSWORD 'p'")["Warning"]["category"], "GENERIC")
            drop = "DROP CONSTRAINT gone IF EXISTS"
            self.assertEqual(notify(drop)["IndexOrConstraintDoesNotExist"]["severity"], "INFORMATION")
            self.assertEqual(notify(drop, notifications_min_severity="WARNING"), {})
        self.end()

    def test_a_configuration_cannot_ask_for_the_plan_as_rows(self) -> None:
        self.command("init", "G", "--open")
        for form, code in ("neo4j", 0), ("rows", 4):
            self.configure_bolt("G", explain=form)
            result = self.say(self.start("serve", "--config", "c.json", "--check"))
            self.assertEqual((result.code, "summary.plan" in result.err), (code, code != 0), result.err)

    def test_the_case_of_a_database_matters_only_if_a_graph_has_that_name(self) -> None:
        self.host("G", "NEO4J")
        with self.driver("G", "G-admin") as driver:
            self.assertEqual(driver.execute_query("CREATE (:P)", database_="Neo4j").summary.database, "G")
            self.assertEqual(len(driver.execute_query("MATCH (p:P) RETURN p", database_="neo4J/main").records), 1)
            shown = driver.execute_query("SHOW DATABASE Neo4j YIELD name", database_="SYSTEM")
            self.assertEqual((shown.summary.database, shown.records[0][0]), ("system", "neo4j"))
            for other in "NEO4J", "g":
                with self.assertRaises(neo4j.exceptions.ClientError) as raised:
                    driver.execute_query("CREATE (:P)", database_=other)
                self.assertEqual(raised.exception.code, "Neo.ClientError.Database.DatabaseNotFound")
        with self.driver("NEO4J", "NEO4J-admin") as driver:
            self.assertEqual(driver.execute_query("MATCH (p) RETURN p", database_="NEO4J").records, [])
        self.end()


if __name__ == "__main__":
    main()
