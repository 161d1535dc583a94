#!/usr/bin/env python3
"""A real kill at each failpoint of a push and of a writable clone's pull, over a directory, S3 and a host.

Each round increments a counter under the rule `sum` and adds an edge without a key, so a commit that is lost or
merged twice shows.
"""

import os
import signal

from replica.replicas import WRITER, ReplicaTest
from support.program import main

IS_LONG = bool(os.environ.get("SLUICE_LONG"))
WRITE = "MATCH (p:P {id: 1}) SET p.n = p.n + 1 CREATE (p)-[:K {w: %d}]->(p)"
COUNTS = "MATCH (p:P {id: 1}) RETURN p.n AS n, COUNT { (p)-[:K]->() } AS edges"
AT_THE_CLONE = ("push.after_checkpoint", "push.after_response", "receive.before_settle", "pull.before_merge")
AT_THE_ORIGIN = ("push.after_branch", "push.after_merge")
OF_THE_PROTOCOL = ("new_branch.after_folder", "new_branch.after_confirm", "new_branch.before_ref")


class Kills(ReplicaTest):
    leaks = False

    def setUp(self) -> None:
        super().setUp()
        self.writes = 0

    def prepare(self, origin: str) -> None:
        self.make_origin(origin, 10)
        self.done("query", origin, "MATCH (p:P {id: 1}) SET p.n = 0")
        self.done("schema", "apply", origin, "--merge-rule", "n=sum")

    def increment(self, graph: str) -> None:
        self.writes += 1
        self.done("query", graph, WRITE % self.writes)

    def check_recovery(self, origin: str) -> None:
        """Both sides go on writing before the clone tries again."""
        self.increment("A")
        self.increment(origin)
        self.push("A", "--merge", env=WRITER)
        for graph in "A", origin:
            self.assertEqual(
                self.done("query", graph, COUNTS, "--json").document, {"n": self.writes, "edges": self.writes}
            )
        self.assertEqual((self.branches(origin), self.done("checkpoint", "list", "A", "--json").lines), (["main"], []))

    def check_kills(self, origin: str, source: str, failpoints: tuple[str, ...]) -> None:
        self.done("clone", source, "A", env=WRITER)
        for failpoint in failpoints:
            with self.subTest(failpoint=failpoint):
                self.increment("A")
                command = "pull" if failpoint.startswith("pull") else "push"
                killed = self.run_program(command, "A", env={**WRITER, "SLUICE_FAILPOINT": failpoint + "=kill@1"})
                self.assertEqual(killed.code, -signal.SIGKILL, killed.err)
                self.check_recovery(origin)
        self.clean("A")
        self.clean(origin)

    def test_a_killed_push_loses_and_doubles_nothing(self) -> None:
        self.prepare("G")
        self.check_kills("G", "G", AT_THE_CLONE + AT_THE_ORIGIN + OF_THE_PROTOCOL)

    def test_nor_does_one_to_s3(self) -> None:
        origin = self.use_bucket()
        self.prepare(origin)
        self.check_kills(origin, origin, AT_THE_CLONE + AT_THE_ORIGIN + (OF_THE_PROTOCOL if IS_LONG else ()))

    def test_nor_does_one_to_a_host(self) -> None:
        self.prepare("G")
        self.check_kills("G", self.serve_graph(), AT_THE_CLONE)

    def test_nor_does_the_death_of_the_runner_that_accepts_it(self) -> None:
        self.prepare("G")
        self.done("clone", self.serve_graph(), "A", env=WRITER)
        for failpoint in AT_THE_ORIGIN:
            self.end()
            self.serve(env={"SLUICE_FAILPOINT": failpoint + "=kill"})
            self.increment("A")
            self.push(env=WRITER)
            self.assertIn(2, [job["attempts"] for job in self.jobs()])  # the host has run it again
            self.check_recovery("G")


if __name__ == "__main__":
    main()
