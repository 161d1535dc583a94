#!/usr/bin/env python3
"""Stored marks, fingerprints and forgotten branches keep their meaning.

objects.tar.xz has a graph on S3 with a merged fragment, and the lease of a load that was killed.
graphs.tar.xz has a copy of that, and a graph with fingerprints and forgotten branches beside two old backups.
"""

import os
import pathlib

from compat.recording import RELEASES, Session
from s3.graphs import GraphTest
from support.program import main
from support.trees import extract

RELEASE = RELEASES / "format-marks-1"
ROWS = 300


class InDirectories(Session):  # type: ignore[misc]
    def test_a_marked_fragment_does_not_count_for_a_quota(self) -> None:
        self.unpack(RELEASE, "marks")
        self.assertEqual(len(self.rows("P", "marks")), 9 * ROWS)
        self.done("verify", "marks")
        root = pathlib.Path(self.path("marks"))
        [merged] = root.glob("tables/*/fragments/*.*.arrow")
        self.configure({"name": "marks", "path": str(root), "quota": "1G"})
        self.serve()
        self.until("it is measured", lambda: self.graph_status("marks").get("disk_bytes"))
        status = self.graph_status("marks")
        self.assertLessEqual(status["disk_bytes"], status["directory_bytes"] - merged.stat().st_size)
        self.end()

    def test_fingerprints_tell_copies_apart_and_branches_stay_forgotten(self) -> None:
        self.unpack(RELEASE, "staged", "lagging", "forked")
        self.assertEqual(self.run_program("backup", "staged", "forked", "--json").error["code"], "ALREADY_EXISTS")
        self.done("backup", "staged", "lagging")
        for graph in ("staged", "lagging"):
            self.assertEqual(sorted(os.listdir(self.path(graph + "/branches"))), ["1", "2"])
            self.done("merge", graph, "staging")
            self.assertEqual([row["id"] for row in self.rows("P", graph)], [3])
            self.done("verify", graph)


class OnS3(GraphTest):  # type: ignore[misc]
    def test_a_marked_lease_lets_loads_merge_fragments(self) -> None:
        os.mkdir(self.path("old"))
        extract(RELEASE / "objects.tar.xz", self.path("old"), "")
        for path in pathlib.Path(self.path("old")).rglob("*"):
            if path.is_file():
                self.server.put(self.bucket, str(path.relative_to(self.folder)), path.read_bytes())
        old = self.url("old")
        for number in range(9, 18):
            self.load(self.people(number * ROWS, ROWS), graph=old)
        keys = self.server.sizes(self.bucket, "old/tables/")
        self.assertGreater(sum(key.endswith(".arrow") and key.count(".") == 2 for key in keys), 1)
        self.assertEqual(self.done("gc", old, "--json", env={"SLUICE_LEASE_SECONDS": "0"}).document["attempts"], 1)
        self.assertEqual(self.ids(graph=old), list(range(18 * ROWS)))


if __name__ == "__main__":
    main()
