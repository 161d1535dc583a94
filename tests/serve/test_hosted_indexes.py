#!/usr/bin/env python3
"""Indexes on a host: who may declare them, the quota, and building by maintenance."""

from pathlib import Path
from typing import Any

from gateway import ApiTest
from support.program import main

CREATE = "CREATE RANGE INDEX by_v FOR (p:P) ON (p.v)"


class HostedIndexes(ApiTest):
    real_time = True  # it observes maintenance as the host schedules it

    def setUp(self) -> None:
        super().setUp()
        self.graphs("G")
        self.load("P=" + self.write("p.csv", "id,v\n" + "".join(f"{i},{i:<200}\n" for i in range(5000))))

    def coverage(self) -> Any:
        (index,) = self.say(self.start("status", "G", "--json")).document["branches"][0]["types"][0]["indexes"]
        return index["built"], index["wanted"]

    def test_declaring_needs_admin_and_builds(self) -> None:
        self.configure_api("G")
        self.serve()
        for text in (CREATE, "create /* x */ index for (p:P) on (p.v)"):
            self.assertEqual(self.ask("POST", "query", text, token="G-write").outcome, (403, "PERMISSION"), text)
        self.ok("POST", "query", "CREATE index = (:P {id: -1})", token="G-write")
        self.ok("POST", "query", "CREATE (text:P {id: -2}) SET text.v = 'x'", token="G-write")
        made = self.ok("POST", "query", CREATE, token="G-admin").document
        self.assertEqual((made["index_changes"]["indexes_added"], self.coverage()), (1, (1, 1)))
        dropped = self.ask("POST", "query", "DROP INDEX by_v IF EXISTS", token="G-write")
        self.assertEqual((dropped.outcome, self.coverage()), ((403, "PERMISSION"), (1, 1)))
        self.end()

    def test_files_count_towards_the_quota_and_maintenance_builds_them(self) -> None:
        self.done("query", "G", CREATE, env={"SLUICE_FAILPOINT": "index.before_publish=error"})
        self.write("G/padding", bytes(8 << 20))  # the least quota
        used = sum(path.stat().st_blocks * 512 for path in Path(self.path("G")).rglob("*"))
        self.configure({"path": "G", "quota": used + (500 << 10)})
        self.serve()
        self.assertEqual(self.say(self.start("index", "G", "--json")).error["code"], "QUOTA")
        result = self.say(self.start("optimize", "G"))
        self.assertEqual((result.code, "quota" in result.err, self.coverage()), (0, True, (0, 1)))
        self.end()

        self.configure({"path": "G", "maintenance": {"every_seconds": 1, "optimize": {"fragments": 100}}})
        self.serve()
        self.until("the file is built", lambda: self.coverage() == (1, 1))
        self.end()


if __name__ == "__main__":
    main()
