"""PROFILE and LOAD CSV through a host."""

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
