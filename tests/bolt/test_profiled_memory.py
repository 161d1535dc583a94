"""PROFILE reports the peaks of a statement's memory through a host."""

import json

import neo4j
from bolting import BoltTest
from gateway import ApiTest
from support.program import main

SORT = "PROFILE UNWIND range(1, 999) AS i RETURN i ORDER BY -i"


class Bolt(BoltTest):
    def test_the_root_operator_has_the_peaks(self) -> None:
        self.host("G")
        address = f"bolt://127.0.0.1:{self.port}"
        with neo4j.GraphDatabase.driver(address, auth=("neo4j", "G-admin"), telemetry_disabled=True) as driver:
            profile = driver.execute_query(SORT).summary.profile
        assert profile is not None
        self.assertEqual(profile["args"]["GlobalMemory"], profile["args"]["memory"]["peak"])
        self.assertGreater(profile["args"]["memory"]["consumers"]["sorts"]["peak"], 999 * 16)


class Http(ApiTest):  # type: ignore[misc]
    def test_the_summary_has_the_peaks_of_that_statement_alone(self) -> None:
        self.host("G")
        headers = {"Accept": "application/json", "Content-Type": "application/json"}
        for number, form in enumerate(("typed", "jsonl")):
            for text in SORT, f"PROFILE CREATE (:P {{id: {number}, v: ''}})":
                request = {"query": text, "format": form, "memory": "16M"}
                document = self.ok("POST", "query", json.dumps(request), headers).document
                memory = document["summary"]["memory"]
                self.assertEqual((memory["limit"], document["warnings"]), (16 << 20, []))
                self.assertEqual(memory["consumers"]["sorts"]["peak"] > 999 * 16, text == SORT)
                self.assertEqual(memory["consumers"]["writes"]["peak"] > 0, text != SORT)


if __name__ == "__main__":
    main()
