#!/usr/bin/env python3
"""A host as the origin, with what each token receives; and a host that serves a replica."""

import json
import os
import pathlib
import re
import signal
import subprocess

import neo4j

from replica.replicas import LIMITED, READER, SCHEMA, SIDE_ONLY, ReplicaTest
from support.ports import free_port
from support.program import main

DELETED, FOREIGN, DROPPED = "Xq7-deleted-before", "Zk3-of-another-branch", "Wm5-dropped-column"


class Origins(ReplicaTest):
    def test_a_limited_token_receives_only_the_rows_of_its_branch(self) -> None:
        with_column = json.loads(json.dumps(SCHEMA).replace('"n"', '"hidden": "string?", "n"'))
        self.init(with_column)
        self.done("load", "G", "P=" + self.write("p.csv", f"id,name,hidden\n1,{DELETED},\n2,kept,{DROPPED}\n3,kept,\n"))
        self.insert(4, DELETED)
        self.done("query", "G", "MATCH (p:P) WHERE p.id IN [1, 4] DELETE p")
        self.done("schema", "apply", "G", self.write("next.json", SCHEMA), "--allow-data-loss")
        self.done("branch", "create", "G", "side")
        self.insert(5, FOREIGN)
        self.insert(6, "own", "--branch", "side")
        url = self.serve_graph()
        self.done("clone", url, "R", "--replica", "--branch", "side", env=SIDE_ONLY)
        self.done("query", "G", "MATCH (p:P {id: 5}) DELETE p")
        self.done("merge", "G", "main", "--into", "side")
        self.assertEqual(self.pull(env=SIDE_ONLY)["files"], 0)
        self.check_equal("R", "G", "--branch", "side")

        first = self.log("G")[-1][0]
        responses = [
            self.ok("GET", "commits", token="side-only", branch="side", **query).body
            for query in ({}, {"since": first}, {"depth": 100})
        ]
        for secret in DELETED, FOREIGN, DROPPED:
            self.assertEqual(self.holders("R", secret), [])
            self.assertFalse([body for body in responses if secret.encode() in body], secret)
        self.assertTrue(all(b"kept" in body for body in responses))

        root = pathlib.Path(self.path("G"))
        name = str(next(root.glob("tables/*/fragments/*")).relative_to(root))
        self.assertEqual(self.ask("GET", "files", token="side-only", names=name).outcome, (403, "PERMISSION"))
        self.assertEqual(self.ask("GET", "commits", token="side-only").outcome, (403, "PERMISSION"))
        self.assertIn((root / name).read_bytes(), self.ok("GET", "files", token="reader", names=name).body)
        for path in (
            "graph.json",
            "tables/64/fragments/../../../graph.json",
            "tables/64/lists/a",
            "tables/64/keys/",
            "/FORMAT",
        ):
            self.assertEqual(self.ask("GET", "files", token="reader", names=path).outcome, (400, "USAGE"), path)

    def test_no_token_is_stored_and_a_purge_reaches_a_replica_of_rows(self) -> None:
        self.make_origin()
        self.insert(1000, DELETED)
        url = self.serve_graph()
        self.done("clone", url, "R", "--replica", env=LIMITED)
        self.assertEqual(self.holders("R", LIMITED["SLUICE_TOKEN"]), [])
        self.assertEqual(self.run_program("pull", "R", "--json").error["code"], "PERMISSION")
        idle = self.pull(env=LIMITED)
        self.assertEqual((idle["commits"], idle["requests"]), (0, 1))
        self.done("query", "G", "MATCH (p:P {id: 1000}) DELETE p")
        self.done("optimize", "G", "--purge")
        self.pull(env=LIMITED)
        self.assertTrue(self.holders("R", DELETED))
        self.done("gc", "G", "--keep", "1")
        self.pull(env=LIMITED)
        self.assertEqual(self.holders("R", DELETED), [])

    def test_a_follower_outlasts_a_restart_of_its_origin(self) -> None:
        self.make_origin()
        page = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"], "docs/guides/replicas.md").read_text()
        (example,) = re.findall(r"```sh\n(.*?)```", page, re.S)
        path = os.path.dirname(self.program) + os.pathsep + os.environ["PATH"]
        follower = subprocess.Popen(
            ["sh", "-ec", example],
            cwd=self.folder,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env={**self.environment, **READER, "ORIGIN": self.serve_graph(), "PATH": path},
        )
        self.addCleanup(follower.kill)
        assert follower.stdout and follower.stderr
        self.assertIn(b"cloned", follower.stdout.readline())
        self.assertEqual(follower.stdout.readline(), b"up to date\n")
        self.server.terminate()
        self.server.wait()
        self.assertTrue(any(b"falling behind" in line for line in follower.stderr))
        self.insert(1000)
        self.serve()
        self.assertIn(b"pulled 1 commit", follower.stdout.readline())
        follower.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(follower).code, 0)


class Served(ReplicaTest):
    def test_a_served_replica_is_fresh_and_refuses_writes(self) -> None:
        self.make_origin("origin")
        self.done("clone", "origin", "G", "--replica")
        bolt = free_port()
        self.configure_api("G", host={"bolt": {"listen": f"127.0.0.1:{bolt}"}})
        self.serve()
        self.assertEqual(self.count(), 300)
        self.insert(1000, graph="origin")
        self.pull("G")
        self.assertEqual(self.count(), 301)
        record = json.dumps({"op": "insert", "node": "P", "set": {"id": 900, "name": "x"}})
        for route, body in (
            ("mutate", record),
            ("load?type=P&format=csv", "id,name\n900,x\n"),
            ("query", "CREATE (:Q)"),
            ("branch_create?name=b", None),
            ("checkpoint_create?name=c", None),
            ("optimize", None),
            ("parts_begin", None),
            ("revert?to=1", None),
        ):
            reply = self.ask("POST", route, body)
            self.assertEqual(reply.outcome, (403, "PERMISSION"), (route, reply.body))
            self.assertIn(self.path("origin"), reply.body.decode(), route)
        with neo4j.GraphDatabase.driver(
            f"bolt://127.0.0.1:{bolt}", auth=("G", "G-admin"), telemetry_disabled=True
        ) as driver:
            with self.assertRaisesRegex(neo4j.exceptions.ClientError, self.path("origin")):
                driver.execute_query("CREATE (:Q)", database_="G")
        self.assertIsNone(self.ok("POST", "optimize?if_edits=1").document["commit"])
        self.assertEqual(self.log("G"), self.log("origin"))


if __name__ == "__main__":
    main()
