#!/usr/bin/env python3
"""A statement builds the index files of its rows, but neither after its timeout nor under a quota."""

from pathlib import Path

from stating import StatementTest
from support.program import main

INDEX = "CREATE INDEX FOR (p:P) ON (p.v)"
FILL = "UNWIND range(10, 5000) AS i CREATE (:P {id: i, v: toString(i)})"


class IndexLimits(StatementTest):
    def files(self, graph: str) -> int:
        return len(list(Path(self.path(graph)).glob("derived/*/*/*")))

    def test_under_a_quota_it_builds_none(self) -> None:
        self.begin(G={"quota": "64M"}, H={})
        for graph in "GH":
            self.ok("POST", "query", graph=graph, token=graph + "-admin", query=INDEX)
            self.ok("POST", "query", graph=graph, token=graph + "-write", query=FILL)
        self.assertEqual((self.files("G"), self.files("H")), (0, 1))
        self.end()

    def test_at_its_timeout_it_stops_building_and_stays_committed(self) -> None:
        self.done("init", "T", "--open")
        self.done("query", "T", INDEX)
        slow = {"SLUICE_FAILPOINT": "publish.after_mark=sleep:3000"}
        self.assertIn("index files may be missing", self.done("query", "T", FILL, "--timeout", "3", env=slow).err)
        self.assertEqual(self.files("T"), 0)
        self.done("index", "T")
        self.assertEqual(self.files("T"), 1)


if __name__ == "__main__":
    main()
