#!/usr/bin/env python3
"""Records two archives in releases/NAME, for test_marks.py. It is run like freeze.py.

objects.tar.xz has a graph on S3 with a merged fragment, and the lease of a load that was killed.
graphs.tar.xz has a copy of that, and a graph with fingerprints and forgotten branches beside two old backups.
"""

from __future__ import annotations

import os
import pathlib
import shutil
import signal
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, pack
from s3.graphs import SCHEMA, GraphTest
from support.clock import Clock

ROWS = 300


class Freezer(GraphTest):  # type: ignore[misc]
    def record_marks(self) -> None:
        for number in range(9):
            self.load(self.people(number * ROWS, ROWS), graph=self.graph)
        killed = self.run_program(
            "load", self.graph, self.people(-ROWS, ROWS), env={"SLUICE_FAILPOINT": "lease.after_take=killpool"}
        )
        self.assertEqual(killed.code, -signal.SIGKILL)
        for key in self.objects(""):
            path = pathlib.Path(self.path(key))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(self.server.get(self.bucket, key))
        self.done("backup", self.graph, "graphs/marks")

    def record_staging(self) -> None:
        clock, graph = Clock(self.path("clock")), "graphs/staged"
        self.environment: dict[str, str] = {**self.environment, **clock.environment}
        self.init(SCHEMA, graph)
        self.done("branch", "create", graph, "staging")
        shutil.copytree(self.path(graph), self.path("fork"))
        self.done("branch", "create", "fork", "own")
        self.done("backup", "fork", "graphs/forked")
        for number in range(4):
            clock.skip(31 * 86400)
            self.done("branch", "create", graph, "job", "--from", "staging")
            self.done("query", graph, f"OPTIONAL MATCH (p) DELETE p CREATE (:P {{id: {number}}})", "--branch", "job")
            self.done("merge", graph, "job", "--into", "staging")
            if number == 0:
                self.done("backup", graph, "graphs/lagging")
            self.done("branch", "delete", graph, "job")
            self.done("optimize", graph, "--purge", "--branch", "staging")
        self.done("gc", graph, "--keep", "1", "--drop-metadata")
        for note in pathlib.Path(self.path(graph)).glob("cache/copied-*"):
            note.unlink()

    def freeze(self, release: pathlib.Path) -> None:
        os.mkdir(self.path("graphs"))
        self.record_marks()
        self.record_staging()
        release.mkdir()
        pack(self.path("g"), release / "objects.tar.xz")
        pack(self.path("graphs"), release / "graphs.tar.xz")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
