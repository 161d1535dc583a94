#!/usr/bin/env python3
"""Tenants that share a host: places, idle runners, quotas, health, and commands without access to the files."""

import json
import os
import signal
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from serve import prometheus
from serve.serving import ServeTest, insert
from support.program import SANITIZED, main, process_state
from support.seeds import noise_text

MIB = 1 << 20
TENANT = 65531


class Sharing(ServeTest):
    def client(self):
        client = self.connect()
        self.addCleanup(client.close)
        return client

    def submit(self, graph, operation, **request):
        """The error's code, or "OK"."""
        result = self.client().submit(graph, operation, request).receive()["result"]
        return result.get("code", "OK")

    def idle_upload(self, graph):
        ends = os.pipe()
        self.addCleanup(os.close, ends[1])
        self.client().submit(graph, "load", {"inputs": ["P=-"]}, ends[:1], inputs=["-"], once=True)
        os.close(ends[0])

    def test_idle_uploads_hold_up_no_other_graph(self):
        self.graphs("G", "H", "I")
        self.configure("G", "H", "I")
        self.serve()
        for graph in "GGGH":
            self.idle_upload(graph)
        self.until("both graphs upload", lambda: sum(self.graph_status(name)["running"] > 0 for name in "GH") == 2)
        self.clock.advance(0.1)
        self.assertEqual(
            [self.submit("I", "count"), self.submit("I", "scan", type="P"), self.submit("G", "count")], ["OK"] * 3
        )
        self.assertLessEqual(sum(graph["running"] for graph in self.status()["graphs"]), 3)
        self.end(signal.SIGKILL, -9)

    def test_paused_scans_hold_up_no_other_graph_and_resume(self):
        self.graphs("G", "H")
        rows = "id,v\n" + "".join("%d,%s\n" % (row, "x" * 1000) for row in range(4000))
        self.load("P=" + self.write("p.csv", rows), "--workers", "1")
        self.configure({"path": "G", "name": "b"}, "H")
        self.serve()
        scans = [
            self.start("scan", "b", "P", "--format", "csv", env={"SLUICE_SOCKET": self.socket_path}) for _ in range(2)
        ]
        self.until("they have every place", lambda: self.graph_status("b")["running"] == 2)
        self.assertEqual(
            [self.submit("H", "count"), self.submit("H", "scan", type="P"), self.submit("H", "log")], ["OK"] * 3
        )
        self.assertEqual(self.graph_status("b")["running"], 2)
        with ThreadPoolExecutor() as readers:
            self.assertEqual(
                [(result.code, result.out == rows) for result in readers.map(self.say, scans)], [(0, True)] * 2
            )
        self.end()

    def test_more_graphs_than_workers_keep_their_runners(self):
        self.graphs("G", "H", "I")
        self.configure("G", "H", "I")
        self.serve()
        for key in range(4):
            for graph in "GHI":
                self.assertEqual(
                    [
                        self.submit(graph, "mutate", text=insert(key)),
                        self.submit(graph, "get", type="P", keys=[str(key)]),
                    ],
                    ["OK"] * 2,
                )
        self.assertEqual([process["jobs"] for process in self.status(detail=True)["processes"]], [8] * 3)
        self.end()

    def test_followers_take_no_place_and_end_with_the_host(self):
        self.graphs("G")
        self.configure({"path": "G", "max_jobs": 1})
        self.serve()
        followers = [self.client(), self.client()]
        for follower in followers:
            follower.submit("G", "changes", {"follow": True}, stream=True)
        self.until("they follow", lambda: self.graph_status("G")["running"] == 2)
        self.assertEqual(self.say(self.start("load", "G", "P=" + self.write("p.csv", "id,v\n4711,a\n"))).code, 0)
        for follower in followers:
            while "4711" not in follower.receive()["params"]["text"]:
                pass
        self.end()
        while "id" not in (answer := followers[0].receive()):
            pass
        self.assertEqual(answer["error"]["data"]["code"], "CANCELLED")

    def test_a_query_is_held_to_its_memory_and_yields_when_it_runs_long(self):
        self.graphs("G", "H")
        self.configure({"path": "G", "memory": "64M"}, "H", workers=1)
        self.serve()
        self.assertEqual(self.submit("G", "sql", query="SELECT count(*) FROM P"), "OK")
        for query in (
            ()
            if SANITIZED
            else (
                "SELECT length(repeat('x', 600000000 + range)) FROM range(1)",
                "SELECT len(range(range + 100000000)) FROM range(1)",
            )
        ):
            self.assertEqual(self.submit("G", "sql", query=query), "RESOURCE_LIMIT", query)
        for graph in "GH":
            self.client().submit(graph, "sql", {"query": "SELECT sum(hash(range)) FROM range(1000000000000)"})
        self.until(
            "it yields",
            lambda: any(
                process["command"] == "sql" and process_state(process["pid"]) == "T"
                for process in self.status(detail=True)["processes"]
            ),
            step=0.1,
        )
        self.end(signal.SIGKILL, -9)

    def test_branches_count_against_the_quota(self):
        self.graphs("G")
        self.configure({"path": "G", "quota": "8M"}, http=self.http_path)
        self.serve()
        made = 0
        while self.submit("G", "branch_create", name="b%d" % made) == "OK":
            made += 1
            self.assertLess(made, 8 * MIB // 16384)  # the room of a new branch's log
        self.assertEqual((self.jobs()[-1]["code"], self.submit("G", "mutate", text=insert(1))), ("QUOTA", "QUOTA"))
        self.until("the use is measured", lambda: self.graph_status("G").get("disk_bytes", 0) >= 8 * MIB)
        graph = self.graph_status("G")
        self.assertLess(graph["disk_bytes"], 9 * MIB)
        values, labels = (
            prometheus.parse(self.fetch("/metrics")[1])[1],
            (("graph", "1"), ("graph_id", graph["graph_id"])),
        )
        self.assertEqual(
            (values["sluice_graph_quota_bytes", labels], values["sluice_graph_info", labels]), (8 * MIB, 1)
        )
        self.assertGreaterEqual(values["sluice_graph_disk_bytes", labels], 8 * MIB)
        for number in range(made):
            self.assertEqual(self.submit("G", "branch_delete", name="b%d" % number), "OK")
        self.assertEqual([self.submit("G", "gc"), self.submit("G", "mutate", text=insert(1))], ["OK"] * 2)
        self.end()

    def test_work_that_frees_space_is_admitted_beyond_the_quota(self):
        self.graphs("G")
        self.write("wide.csv", "id,v\n" + "".join("%d,%s\n" % (row, noise_text(100000)) for row in range(60)))
        operation = self.load("P=wide.csv")["operation_id"]
        self.configure({"path": "G", "quota": "8M"})
        self.serve()
        delete = '{"op": "delete", "node": "P", "key": %d}\n'
        self.assertEqual(self.submit("G", "mutate", text=delete % 1 + insert(100)), "QUOTA")
        self.assertEqual(
            self.say(self.start("load", "G", "P=wide.csv", "--mode", "overwrite", "--json")).error["code"], "QUOTA"
        )
        self.assertTrue(
            self.say(self.start("load", "G", "P=wide.csv", "--op-id", operation, "--json")).document["repeated"]
        )
        self.assertEqual(self.submit("G", "mutate", text="".join(delete % key for key in range(50))), "OK")
        self.assertEqual(self.submit("G", "optimize"), "OK")
        self.assertEqual(self.keys(), list(range(50, 60)))
        emptying = ["P=" + self.write("none.csv", "id,v\n"), "--mode", "overwrite", "--max-deleted", "100%"]
        self.assertEqual(self.say(self.start("load", "G", *emptying)).code, 0)
        self.assertEqual(
            [
                self.submit("G", "mutate", text=insert(1)),
                self.submit("G", "gc", keep=1),
                self.submit("G", "mutate", text=insert(1)),
            ],
            ["QUOTA", "OK", "OK"],
        )
        self.end()
        self.clean()

    def test_optimize_may_pass_the_quota_and_a_tenant_sees_it(self):
        self.graphs("G")
        self.load("P=" + self.write("p.csv", "id,v\n" + "".join("%d,name %d\n" % (row, row) for row in range(50000))))
        self.configure({"path": "G", "name": "q", "quota": "8M"})
        self.serve()
        self.assertEqual(self.submit("q", "mutate", text='{"op": "delete", "node": "P", "key": 1}'), "OK")
        self.assertEqual(self.submit("q", "optimize"), "OK")
        status = self.say(self.start("status", "q", env={"SLUICE_SOCKET": self.socket_path}))
        self.assertRegex(status.out, r"uses [\d.]+ MiB of its quota of 8(.0)? MiB")
        self.end()

    def test_optimize_crosses_the_quota_only_to_reclaim_space(self):
        self.graphs("G")
        for first in (0, 20):
            lines = "".join("%d,%s\n" % (key, "x" * 70000) for key in range(first, first + 20))
            self.load("P=" + self.write("p.csv", "id,v\n" + lines), "--no-compress")
        self.configure({"path": "G", "quota": "8M"})
        self.serve()
        self.assertEqual([self.submit("G", "optimize"), self.submit("G", "mutate", text=insert(40))], ["QUOTA", "OK"])
        deletes = "".join('{"op": "delete", "node": "P", "key": %d}\n' % key for key in range(0, 40, 4))
        self.assertEqual(self.submit("G", "mutate", text=deletes), "OK")
        self.assertIn("above its quota until", self.say(self.start("optimize", "G")).err)
        self.assertEqual([self.submit("G", "gc", keep=1), self.submit("G", "mutate", text=insert(41))], ["OK", "OK"])
        self.end()

    def test_a_read_that_loses_its_host_says_that_the_output_is_incomplete(self):
        self.graphs("G")
        self.configure({"path": "G", "name": "q"})
        self.serve()
        endless = ("sql", "q", "from range(1000000000000)", "--format", "csv")
        reader = self.start(*endless, env={"SLUICE_SOCKET": self.socket_path})
        self.assertEqual(reader.stdout.readline(), b"range\n")
        self.server.kill()
        result = self.say(reader)
        self.assertEqual(result.code, 1)
        self.assertIn("the output is incomplete", result.err)
        self.assertNotIn("--op-id", result.err)
        self.finish(self.server)

    def test_a_read_whose_client_hangs_up_is_cancelled_not_failed(self):
        self.graphs("G")
        self.configure("G")
        self.serve()
        ends = os.pipe()
        os.close(ends[0])
        job = self.client().submit("G", "scan", {"type": "P", "format": "csv"}, ends[1:], output=True).receive()
        os.close(ends[1])
        self.assertEqual((job["result"]["state"], self.graph_status("G")["failed"]), ("cancelled", 0))
        self.assertRegex(self.read("log"), r"level=info event=job-cancelled graph=1 exit=130 ")
        self.end()

    def test_the_id_stays_with_a_graph_whose_number_changes(self):
        self.graphs("G")
        self.done("init", "H", "--schema", "schema.json")
        ids = []
        for order in ("GH", "HG"):
            self.configure(*order, http=self.http_path, http_graph_ids=True)
            self.serve()
            labels = [dict(labels) for _, labels in prometheus.parse(self.fetch("/metrics")[1])[1]]
            ids.append(sorted({(label["graph"], label["graph_id"]) for label in labels if "graph" in label}))
            self.end()
        (_, first), (_, second) = ids[0]
        self.assertEqual(ids[1], [("1", second), ("2", first)])
        self.assertNotEqual(first, second)

    def test_health_fails_while_jobs_are_stuck(self):
        self.graphs("G", "H")
        self.configure({"path": "G", "memory": "1000G"}, "H", http=self.http_path, stuck_seconds=1)
        self.serve(env={"SLUICE_FAILPOINT": "gates.after=stop"})
        clients = [self.mutate(insert(1))]
        runner = self.stopped()
        clients.append(self.mutate(insert(1), "H"))  # waits for memory
        self.until("it is noticed", lambda: self.fetch("/healthz") == (503, "stuck: 2 jobs made no progress for 1 s\n"))
        os.kill(runner, signal.SIGCONT)
        self.assertEqual([self.say(client).code for client in clients], [0, 0])
        self.assertEqual(self.fetch("/healthz"), (200, "ok\n"))
        self.end()

    def as_tenant(self, *words, socket=True):
        """In a directory of the tenant's own. The program is opened for it, since the build may be out of its reach."""
        with open(self.program, "rb") as program:
            environment = {
                **self.environment,
                **self.no_leaks,
                **({"SLUICE_SOCKET": self.socket_path} if socket else {}),
            }
            return self.say(
                subprocess.Popen(
                    ["/proc/self/fd/%d" % program.fileno(), *words],
                    pass_fds=[program.fileno()],
                    env=environment,
                    cwd=self.home,
                    user=TENANT,
                    group=TENANT,
                    extra_groups=[],
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                )
            )

    @unittest.skipUnless(os.getuid() == 0, "needs root, to be somebody else")
    def test_another_user_exports_backs_up_and_gets_rejects(self):
        self.graphs("G")
        self.home = self.path("home")
        os.mkdir(self.home)
        os.chown(self.home, TENANT, TENANT)
        for path in (self.sockets, self.folder):
            os.chmod(path, 0o755)
        self.configure({"path": "G", "uids": [TENANT]}, socket_mode="0666", directory="graphs")
        self.serve()
        self.write("home/p.csv", "id,v\n1,a\nx,b\n2,c\n")
        load = (
            "load",
            "G",
            "P=p.csv",
            "--on-error",
            "skip",
            "--op-id",
            "0190a000-0000-7000-8000-000000000001",
            "--rejects",
        )
        self.assertIn("also an input", self.as_tenant(*load, "p.csv").err)
        for _ in range(2):  # the repetition leaves the file as it is
            result = self.as_tenant(*load, "bad.jsonl")
            self.assertEqual(result.code, 0, result.err)
            self.assertEqual(json.loads(self.read("home/bad.jsonl"))["line"], 3)
        self.assertEqual(self.as_tenant("log", "G", "--json").lines[0]["actor"], "uid:%d" % TENANT)
        self.assertIn('"v":"c"', self.as_tenant("changes", "G").out)
        self.assertEqual(self.as_tenant("export", "G", "out").code, 0)
        self.assertEqual(self.read("home/out/P.csv"), "id,v\n1,a\n2,c\n")
        self.assertIn("--force", self.as_tenant("export", "G", "out").err)
        self.assertIn("set SLUICE_SOCKET", self.as_tenant("count", "../G", socket=False).err)
        self.assertIn("not hosted here", self.as_tenant("export", "H", "other").err)
        self.assertEqual(sorted(os.listdir(self.home)), ["bad.jsonl", "out", "p.csv"])
        self.write("home/towns.csv", "id,size\n1,5\n")
        self.assertIn('"towns.csv"', self.as_tenant("import", "G", "towns.csv", "--plan-out", "-").out)
        self.assertEqual(self.as_tenant("import", "G", "towns.csv", "--plan-out", "plan").code, 0)
        self.assertEqual(self.as_tenant("import", "G", "--plan", "plan").code, 0)
        self.assertEqual(self.as_tenant("count", "G", "towns").out, "1\n")
        self.assertIn("write ./H", self.as_tenant("import", "H", "towns.csv").err)
        self.assertFalse(os.path.exists(self.path("home/H")))
        self.write("home/q.csv", "id,v\n3,a\nx,b\n")
        said = self.as_tenant("load", "G", "P=q.csv", "--on-error", "skip", "--rejects", "/dev/full").err
        self.assertRegex(said, r"(?s)--op-id (\S+) reports the skipped rows again.*operation \1: committed: yes")
        self.end()

    def test_a_backup_through_the_host_is_incremental_and_intact(self):
        self.graphs("G")
        self.load("P=" + self.write("p.csv", "id,v\n1,a\n"))
        self.configure({"path": "G", "name": "people"})
        self.serve()
        for key, first in ((2, True), (3, False)):
            self.assertEqual(
                [
                    self.submit("people", "mutate", text=insert(key)),
                    self.submit("people", "branch_create", name="b%d" % key),
                ],
                ["OK"] * 2,
            )
            result = self.say(self.start("backup", "people", "copy", "--json", env={"SLUICE_SOCKET": self.socket_path}))
            self.assertEqual((result.code, result.err if result.code else result.document["first"]), (0, first))
        self.end()
        self.clean("copy")
        self.assertEqual(self.content("copy"), self.content("G"))
        self.assertEqual(self.done("branch", "list", "copy").out, self.done("branch", "list", "G").out)
        self.assertFalse(os.path.exists(self.path(".copy.draft")))
        self.done("backup", "G", "copy")


if __name__ == "__main__":
    main()
