"""EXPLAIN, PROFILE and LOAD CSV through a host."""

import neo4j
from bolting import BoltTest
from gateway import ApiTest
from support.program import main


class Hosted(BoltTest):
    def test_profile_returns_the_rows(self) -> None:
        self.host("G")
        address = f"bolt://127.0.0.1:{self.port}"
        with neo4j.GraphDatabase.driver(address, auth=("neo4j", "G-admin"), telemetry_disabled=True) as driver:
            text = "CYPHER 5 profile UNWIND [1, 2] AS profile CREATE () RETURN profile"
            rows, summary, _ = driver.execute_query(text)
            self.assertEqual([row["profile"] for row in rows], [1, 2])
            self.assertRegex(str(summary.profile), "Unwind.*returned 2")

    def test_explain_has_the_columns_of_its_statement_and_no_rows(self) -> None:
        long_name = "n" * 200000  # the plan goes through a temporary file
        cases = {
            "MATCH (p:P {id: $missing}) RETURN p.id AS id, p.name": ["id", "p.name"],
            "CYPHER 5 UNWIND [1] AS b WITH b, 2 AS a RETURN *": ["a", "b"],
            'RETURN 1 AS `"é\\` UNION RETURN 2 AS `"é\\`': ['"é\\'],
            "CALL db.labels()": ["label"],
            "SHOW FUNCTIONS": ["name", "category", "description"],
            "CREATE (n:P) RETURN n": ["n"],
            "CREATE (:P)": [],
            "CREATE INDEX FOR (p:P) ON (p.id)": [],
            f"MATCH ({long_name}) RETURN {long_name}": [long_name],
        }
        self.host("G")
        address = f"bolt://127.0.0.1:{self.port}"
        with (neo4j.GraphDatabase.driver(address, auth=("neo4j", "G-read"), telemetry_disabled=True) as driver,
              driver.session(fetch_size=1, notifications_min_severity="OFF") as session):
            transaction = session.begin_transaction()
            for text, columns in cases.items():
                result = transaction.run("EXPLAIN " + text)
                keys, rows, plan = list(result.keys()), result.value(), result.consume().plan
                self.assertEqual((keys, rows, plan["identifiers"]), (columns, [], columns))
                if long_name not in text:  # which no command line holds
                    lines = self.command("query", "G", "EXPLAIN " + text)
                    self.assertEqual([child["operatorType"] for child in plan["children"]],
                                     [line["plan"] for line in lines])
                self.assertEqual(transaction.run("EXPLAIN " + text).consume().plan, plan)  # without a fetch
            self.assertIsNone(transaction.run("RETURN 'EXPLAIN'").consume().plan)
            transaction.commit()
            self.assertRaisesRegex(neo4j.exceptions.ClientError, "unbound", session.run, "EXPLAIN RETURN unbound")
        self.end()


class Files(ApiTest):  # type: ignore[misc]
    def test_a_host_reads_none_whatever_the_request_names(self) -> None:
        self.host("G")
        self.write("a.csv", "1")
        for ending in "RETURN r", "MATCH (n) DETACH DELETE n":
            text = "LOAD CSV FROM 'a.csv' AS r " + ending
            refused = self.say(self.start("query", self.url(), text, "--import-dir", self.path("."),
                                          env={"SLUICE_TOKEN": "G-admin"}))
            self.assertIn("A host has none", refused.err)
            self.assertEqual(self.say(self.start("query", "G", text)).code, 0)  # with the graph's files


if __name__ == "__main__":
    main()
