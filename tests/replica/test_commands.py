#!/usr/bin/env python3
"""clone, pull and remote, with an origin in a directory."""

import json
import os
import pathlib
import shutil
import signal

from replica.replicas import SCHEMA, ReplicaTest
from support.program import main

SECRET = "Xq7-forgotten-zebra"


class Commands(ReplicaTest):
    def setUp(self) -> None:
        super().setUp()
        self.make_origin()

    def clone(self, *words: str) -> None:
        self.done("clone", "G", "R", "--replica", *words)

    def code_of(self, *words: str) -> str:
        return str(self.run_program(*words, "--json").error["code"])

    def test_requests_that_cannot_be_met_leave_nothing(self) -> None:
        self.assertIn("only for a replica", self.refused(2, "clone", "G", "R", "--expiry", "local").err)
        self.assertIn(
            "set SLUICE_TOKEN", self.refused(2, "clone", "http://u:secret@127.0.0.1:1/G", "R", "--replica").err
        )
        for code, *words in (
            ("NOT_FOUND", "absent", "R"),
            ("NOT_FOUND", "G", "R", "--branch", "absent"),
            ("ALREADY_EXISTS", "G"),
            ("USAGE", "G", "s3://bucket/R"),
            ("USAGE", "G", "R", "--depth", "0"),
        ):
            self.assertEqual(self.code_of("clone", *words, "--replica"), code, words)
        self.assertEqual([name for name in os.listdir(self.folder) if "R" in name], [])
        for command in "pull", "remote":
            self.assertIn("not a clone", self.refused(2, command, "G").err)

    def test_the_directory_has_the_name_of_the_source_by_default(self) -> None:
        os.mkdir(self.path("far"))
        os.rename(self.path("G"), self.path("far/people"))
        self.done("clone", "far/people/", "--replica")
        self.check_equal("people", "far/people")

    def test_a_branch_and_a_depth(self) -> None:
        self.done("branch", "create", "G", "side")
        for key in range(1000, 1004):
            self.insert(key, "small", "--branch", "side")
        self.insert(2000)
        self.clone("--branch", "side", "--depth", "2")
        self.assertEqual(self.log("R")[:-1], self.log("G", "--branch", "side")[:2])
        self.insert(1004, "small", "--branch", "side")
        self.assertEqual(self.pull()["commits"], 1)
        self.check_equal("R", "G", "--branch", "side")
        self.done("clone", "G", "whole", "--replica", "--branch", "side")
        self.assertEqual(self.log("whole"), self.log("G", "--branch", "side"))

    def test_a_transfer_is_as_small_as_the_change(self) -> None:
        self.done("load", "G", self.people(range(300, 50000)))
        self.clone()
        idle = self.pull()
        self.assertEqual((idle["commits"], idle["requests"]), (0, 1))
        self.assertLessEqual(idle["bytes"], 1024)
        self.done("query", "G", "MATCH (p:P) WHERE p.id < 10 SET p.n = 1")
        self.assertLessEqual(self.pull()["bytes"], 4096)
        before = set(pathlib.Path(self.path("G/tables")).rglob("*"))
        self.done("load", "G", self.people(range(50000, 90000)))
        written = sum(path.stat().st_size for path in set(pathlib.Path(self.path("G/tables")).rglob("*")) - before)
        self.assertLessEqual(self.pull()["bytes"], 1.1 * written)

    def test_lenders_and_key_directories_arrive_and_indexes_are_built(self) -> None:
        schema = {
            "nodes": {
                "N": {
                    "key": "id",
                    "properties": {"id": "string", "a": "int64", "b": "string"},
                    "indexes": {"by_a": {"kind": "sorted", "on": ["a"]}},
                }
            },
            "edges": {"E": {"from": "N", "to": "N"}},
        }
        self.init(schema, "H")
        nodes = self.write("n.csv", "id,a,b\n" + "".join(f"node-{key},{key},text {key}\n" for key in range(9000)))
        edges = self.write(
            "e.csv", "from,to\n" + "".join(f"node-{key % 9000},node-{key * 7 % 9000}\n" for key in range(70000))
        )
        self.done("load", "H", "N=" + nodes, "E=" + edges)
        self.done("optimize", "H")
        self.done("query", "H", "MATCH (n:N) SET n.a = n.a + 1", env={"SLUICE_TEST_BORROW": "1"})
        self.done("clone", "H", "R", "--replica", "--depth", "1")
        root = pathlib.Path(self.path("R"))
        self.assertTrue(list(root.glob("tables/*/fragments/*.keys")))
        self.assertTrue(self.holders("R/tables", "sluice.thin"))
        self.assertTrue([path for path in root.glob("derived/**/*") if path.is_file()])
        self.check_equal("R", "H")
        self.clean("R")

    def test_every_write_is_refused_and_names_the_origin(self) -> None:
        self.clone()
        self.write("m.jsonl", json.dumps({"op": "insert", "node": "P", "set": {"id": 900, "name": "x"}}))
        self.write("next.json", {**SCHEMA, "nodes": {**SCHEMA["nodes"], "Q": {}}})
        people = self.people([900])
        for command in (
            f"load R {people}",
            f"load R {people} --create-branch --branch b",
            "import R p.csv",
            "mutate R m.jsonl",
            "query R CREATE(:Q)",
            "schema apply R next.json",
            "revert R --to 1",
            "undo R head",
            "optimize R",
            "optimize R --purge",
            "index R",
            "branch create R b",
            "branch delete R b",
            "checkpoint create R c",
            "checkpoint delete R c",
        ):
            refusal = self.run_program(*command.split())
            self.assertIn(f"read-only replica of {self.path('G')} (PERMISSION)", refusal.err, command)
        for command in (
            "gc R --keep 1",
            "recover R",
            "upgrade R",
            f"load R {people} --dry-run",
            "optimize R --if-edits 1",
        ):
            self.done(*command.split())
        self.assertEqual(self.log("R"), self.log("G"))

    def test_a_detached_replica_and_a_backup_give_no_id_twice(self) -> None:
        dropped = {**SCHEMA, "nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?"}}}}
        self.done("schema", "apply", "G", self.write("next.json", dropped), "--allow-data-loss")
        self.done("branch", "create", "G", "side")
        self.done("query", "G", "CREATE (:P {id: 500})", "--branch", "side")
        self.done("merge", "G", "side")
        self.clone("--depth", "1")
        self.done("backup", "R", "copy")
        self.assertIn("now writable", self.done("remote", "R", "--detach").out)
        for graph in "R", "copy":
            self.done(
                "schema",
                "apply",
                graph,
                self.write("next.json", json.dumps(dropped).replace('"n"', '"m": "string?", "n"')),
            )
            self.done("branch", "create", graph, "next")
            self.done("load", graph, "P=" + self.write("more.csv", "id\n600\n601\n"))
            self.done("query", graph, "CREATE (:P {id: 700})", "--branch", "next")
            self.done("merge", graph, "next")
            rows = self.rows("P", graph, "--columns", "_row_id,m")
            self.assertEqual((len({row["_row_id"] for row in rows}), {row["m"] for row in rows}), (304, {None}))
            self.done("log", graph, "--all")
            self.clean(graph)
            self.assertEqual(self.code_of("pull", graph), "USAGE")

    def test_remote_shows_the_lag_and_moves_the_link(self) -> None:
        self.clone()
        self.assertIn("up to date", self.done("remote", "R").out)
        self.insert(1000)
        self.insert(1001)
        shown = self.done("remote", "R", "--json").document
        self.assertEqual((shown["origin"], shown["branch"], shown["behind"]), (self.path("G"), "main", 2))
        self.assertGreater(shown["lag_seconds"], 0)
        os.rename(self.path("G"), self.path("moved"))
        self.assertIn("the lag is unknown", self.done("remote", "R").out)
        self.assertEqual(self.code_of("pull", "R"), "NOT_FOUND")
        self.make_origin("other")
        self.assertEqual(self.code_of("remote", "R", "--set-url", "other"), "NOT_FOUND")
        self.assertEqual(self.done("remote", "R", "--set-url", "moved", "--json").document["behind"], 2)
        self.pull()
        self.check_equal("R", "moved")

    def test_a_replica_keeps_commits_that_its_origin_has_lost(self) -> None:
        self.done("backup", "G", "earlier")
        self.insert(1000)
        self.clone()
        before = self.state("R")
        shutil.rmtree(self.path("G"))
        os.rename(self.path("earlier"), self.path("G"))
        self.insert(2000)
        self.assertIn("does not have the clone's last commit", self.run_program("pull", "R").err)
        self.assertEqual(self.state("R"), before)

    def test_a_damaged_file_of_the_origin_is_not_committed(self) -> None:
        self.clone()
        before = set(pathlib.Path(self.path("G")).glob("tables/*/fragments/*"))
        self.done("load", "G", self.people(range(300, 3000)))
        (file,) = set(pathlib.Path(self.path("G")).glob("tables/*/fragments/*")) - before
        intact = file.read_bytes()
        file.chmod(0o644)
        file.write_bytes(intact[:2000] + bytes([intact[2000] ^ 1]) + intact[2001:])
        self.assertEqual(self.code_of("pull", "R"), "CORRUPT")
        self.assertEqual(len(self.log("R")), 2)
        file.write_bytes(intact)
        self.pull()
        self.check_equal()

    def check_repeated_round(self, failpoint: str, *meanwhile: str) -> None:
        """The second load's files are opened only after the first one's have arrived."""
        self.clone()
        self.done("load", "G", self.people(range(1000, 90000)))
        self.done("load", "G", self.people(range(90000, 93000)))
        pull = self.start("pull", "R", "--json", env={"SLUICE_FAILPOINT": failpoint + "=stop@1"})
        stopped = self.stopped_process(pull)
        for command in meanwhile:
            self.done(*command.split())
        os.kill(stopped, signal.SIGCONT)
        result = self.finish(pull)
        self.assertEqual(result.code, 0, result.err)
        self.assertGreater(result.document["requests"], 2)
        self.assertEqual(self.log("R", "-n", "1"), self.log("G", "-n", "1"))
        self.clean("R")

    def test_gc_of_the_replica_only_repeats_a_round(self) -> None:
        self.check_repeated_round("receive.after_place", "gc R")

    def test_gc_of_the_origin_only_repeats_a_round(self) -> None:
        self.check_repeated_round(
            "receive.after_download", "query G MATCH(p:P)DELETE(p)", "optimize G", "gc G --keep 1"
        )

    def test_a_purge_erases_the_replicas_data_too(self) -> None:
        self.insert(1000, SECRET)
        self.done("load", "G", self.people([1001], SECRET))
        replicas = {"R": "G", "late": "G", "chained": "late"}
        for name, source in replicas.items():
            self.done("clone", source, name, "--replica")
            self.assertTrue(self.holders(name, SECRET))
        self.done("clone", "G", "archive", "--replica", "--expiry", "local")
        self.done("query", "G", "MATCH (p:P) WHERE p.id >= 1000 DELETE p")
        self.done("optimize", "G", "--purge")
        self.pull()
        self.insert(1002)
        self.done("gc", "G", "--keep", "1")
        for name in replicas:
            self.assertEqual(self.pull(name)["skipped_history"], name != "R", name)
            self.assertEqual(self.holders(name, SECRET), [], name)
        self.assertEqual(self.pull("archive")["expired"], 0)
        self.assertIn(SECRET, self.done("get", "archive", "P", "1000", "--at", "3").out)
        self.done("remote", "archive", "--expiry", "origin")
        self.pull("archive")
        self.assertEqual(self.holders("archive", SECRET), [])

    def test_a_large_schema_and_commits_that_share_a_generation(self) -> None:
        self.clone()
        self.done("query", "G", "CREATE " + ", ".join(f"(:L{label} {{v: {label}}})" for label in range(300)))
        writers = []
        for label in range(4):
            with open(self.path(self.write(f"{label}.cypher", f"CREATE (:L{label} {{v: 1}});\n" * 280))) as script:
                writers.append(self.start("shell", "G", stdin=script))
        self.assertEqual([self.finish(writer).code for writer in writers], [0] * 4)
        self.assertEqual(self.pull()["commits"], 1121)  # more than one response has
        self.done("clone", "G", "shallow", "--replica", "--depth", "1")
        self.assertEqual(self.log("R", "-n", "2000"), self.log("G", "-n", "2000"))
        nodes = "MATCH (n) RETURN elementId(n) AS id, labels(n), n.v ORDER BY id"
        for replica in "R", "shallow":
            self.assertEqual(self.done("query", replica, nodes).out, self.done("query", "G", nodes).out)
            self.clean(replica)

    def test_a_follower_keeps_up_until_it_is_interrupted(self) -> None:
        self.clone()
        follower = self.start("pull", "R", "--follow", "--lag", "0.02", "--json")
        self.assertEqual(json.loads(follower.stdout.readline())["commits"], 0)
        self.insert(1000)
        self.assertEqual(json.loads(follower.stdout.readline())["commits"], 1)
        self.assertEqual(self.done("pull", "R").out, "up to date\n")
        follower.send_signal(signal.SIGINT)
        self.assertEqual(self.finish(follower).code, 0)
        self.check_equal()


if __name__ == "__main__":
    main()
