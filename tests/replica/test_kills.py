#!/usr/bin/env python3
"""A real kill at each failpoint of a clone, a pull and a change of the link, over a directory, S3 and a host."""

import os
import shutil
import signal

from replica.replicas import LIMITED, READER, ReplicaTest
from support.program import main

IS_LONG = bool(os.environ.get("SLUICE_LONG"))
OWN = (
    "receive.after_download@1",
    "receive.after_place@1",
    "receive.after_segment@1",
    "receive.after_commit@2",
    "receive.after_gc@1",
)
OF_THE_PROTOCOL = ("prepare.after_plan@1", "publish.after_mark@2", "gc.after_boundary@1")
ROWS = ("--columns", "_row_id,id,name,n", "--json")


class Kills(ReplicaTest):
    leaks = False

    def kill(self, failpoint: str, *words: str, env: dict[str, str] = READER) -> None:
        killed = self.run_program(*words, env={**env, "SLUICE_FAILPOINT": failpoint.replace("@", "=kill@")})
        self.assertEqual(killed.code, -signal.SIGKILL, (failpoint, killed.err))

    def read_rows(self, graph: str, *words: str) -> list[str]:
        return sorted(self.done("scan", graph, "P", *ROWS, *words).out.splitlines())

    def advance(self, origin: str) -> None:
        """Makes files, an increment, a purge and an expiry that the replica lacks. Its own head stays."""
        self.done("load", origin, self.people(range(300, 3000)))
        self.done("query", origin, "MATCH (p:P {id: 1}) SET p.n = coalesce(p.n, 0) + 1")
        self.done("query", origin, "MATCH (p:P {id: 2}) DELETE p")
        self.done("optimize", origin, "--purge")
        self.insert(5000, graph=origin)
        ahead = len(self.log(origin)) - 3
        self.done("gc", origin, "--keep", str(ahead + 1))

    def check_pulls(self, origin: str, source: str, env: dict[str, str], failpoints: tuple[str, ...]) -> None:
        self.insert(4000, graph=origin)
        self.done("clone", source, "before", "--replica", env=env)
        self.advance(origin)
        commits, rows = self.log(origin), self.read_rows(origin)
        for failpoint in failpoints + (OF_THE_PROTOCOL if IS_LONG or source == "G" else ()):
            with self.subTest(failpoint=failpoint):
                shutil.rmtree(self.path("R"), ignore_errors=True)
                shutil.copytree(self.path("before"), self.path("R"))
                self.kill(failpoint, "pull", "R", env=env)
                received = self.log("R")
                self.assertEqual(received, commits[-len(received) :])
                self.assertEqual(self.read_rows("R"), self.read_rows(origin, "--at", received[0][0]))
                self.assertEqual(self.done("recover", "R", "--json").lines, [])
                self.assertEqual(self.pull(env=env)["commits"], len(commits) - len(received))
                self.assertEqual((self.log("R"), self.read_rows("R")), (commits, rows))
                self.assertEqual(self.run_program("count", "R", "--at", "2", "--json").error["code"], "NOT_FOUND")
                self.assertEqual(os.listdir(self.path("R/attempts")), [])
                self.clean("R")

    def test_a_killed_pull_loses_and_doubles_nothing(self) -> None:
        self.make_origin()
        self.check_pulls("G", "G", READER, OWN)

    def test_a_killed_pull_from_s3_does_not_either(self) -> None:
        origin = self.use_bucket()
        self.make_origin(origin)
        self.check_pulls(origin, origin, READER, OWN)

    def test_nor_does_one_from_a_host(self) -> None:
        self.make_origin()
        self.check_pulls("G", self.serve_graph(), READER, OWN)

    def test_nor_one_that_receives_rows(self) -> None:
        self.make_origin()
        self.check_pulls("G", self.serve_graph(), LIMITED, OWN[2:])

    def test_files_that_a_killed_pull_has_placed_are_used_again(self) -> None:
        self.make_origin()
        self.done("clone", "G", "R", "--replica")
        self.done("load", "G", self.people(range(300, 3000)))
        self.kill("receive.after_place@1", "pull", "R")
        pulled = self.pull()
        self.assertEqual((pulled["commits"], pulled["files"]), (1, 0))
        self.check_equal()

    def test_a_killed_clone_leaves_no_graph(self) -> None:
        bucket = self.use_bucket()
        self.make_origin()
        self.done("backup", "G", bucket)
        for source in "G", bucket, self.serve_graph():
            for failpoint in "init.after_publish@1", "remote.after_remove@1", *OWN[:2], "clone.before_publish@1":
                self.kill(failpoint, "clone", source, "R", "--replica")
                self.assertFalse(os.path.exists(self.path("R")), failpoint)
            self.done("clone", source, "R", "--replica", env=READER)
            self.assertEqual((self.log("R"), self.read_rows("R")), (self.log("G"), self.read_rows("G")))
            self.assertFalse(os.path.exists(self.path(".R.draft")))
            shutil.rmtree(self.path("R"))

    def test_a_killed_change_of_the_link_leaves_one_link(self) -> None:
        self.make_origin()
        self.done("clone", "G", "R", "--replica")
        self.done("backup", "G", "moved")
        for failpoint, origin in ("remote.before_remove@1", "G"), ("remote.after_remove@1", "moved"):
            self.kill(failpoint, "remote", "R", "--set-url", "moved")
            self.assertEqual(self.done("remote", "R", "--json").document["origin"], self.path(origin))
            self.assertEqual(self.run_program("query", "R", "CREATE (:Q)", "--json").error["code"], "PERMISSION")
        self.kill("remote.before_remove@1", "remote", "R", "--detach")
        self.assertEqual(self.pull()["commits"], 0)
        self.kill("remote.after_remove@1", "remote", "R", "--detach")
        self.insert(1000, graph="R")
        self.clean("R")


if __name__ == "__main__":
    main()
