#!/usr/bin/env python3
"""Many tenants: graphs that are created and removed at run time, and opened on demand.
SLUICE_LONG=1: 2,000 graphs with 50 active, within 500 MiB and 1,024 descriptors."""

import glob
import json
import os
import resource
import signal
import subprocess
import tarfile

from serve import prometheus
from serve.serving import SCHEMA, ServeTest, insert, workers
from support.program import SANITIZED, end_of_orphans, main

LONG = bool(os.environ.get("SLUICE_LONG"))
HOSTS_OWN_FILES = {"lock", "reserve", ".spare", ".revisions"}
MIB = 1 << 20


def disk_of(path):
    return sum(
        os.lstat(os.path.join(folder, name)).st_blocks * 512
        for folder, folders, files in os.walk(path)
        for name in folders + files
    )


def memory_of(pid):
    with open("/proc/%d/smaps_rollup" % pid) as file:
        return next(int(line.split()[1]) for line in file if line.startswith("Pss:")) * 1024


class Catalog(ServeTest):
    def host(self, *graphs, failpoint="", preexec_fn=None, **more):
        self.configure(*graphs, directory="graphs", http=self.http_path, **more)
        self.serve(env={"SLUICE_FAILPOINT": failpoint}, preexec_fn=preexec_fn)
        self.client = self.connect()
        self.addCleanup(self.client.close)

    def ask(self, method, **params):
        answer = self.client.ask(method, **params)
        return answer["error"]["data"]["code"] if "error" in answer else answer["result"]["state"]

    def create(self, name, **settings):
        return self.ask("create_graph", graph=name, schema=SCHEMA, settings=settings)

    def run_job(self, name, operation, **request):
        result = self.client.submit(name, operation, request).receive()["result"]
        self.assertEqual(result["exit"], 0, result)
        return json.loads(result["stdout"])

    def names(self):
        return sorted(graph["name"] for graph in self.status()["graphs"] if graph["state"] != "leaving")

    def entries(self):
        return sorted(name[36:] for name in set(os.listdir(self.path("graphs"))) - HOSTS_OWN_FILES)

    def only_directory(self):
        return "graphs/" + min(set(os.listdir(self.path("graphs"))) - HOSTS_OWN_FILES)

    def reload(self):
        before = self.read("log").count("event=reloaded")
        self.server.send_signal(signal.SIGHUP)
        self.until("it has reloaded", lambda: self.read("log").count("event=reloaded") > before)

    def test_a_created_graph_survives_a_restart_until_it_is_removed(self):
        self.graphs("G")
        self.host("G")
        name = ".. a\\b"
        self.assertEqual(self.create(name, quota="8M", weight=3), "done")
        directory = self.only_directory()
        self.assertLess(disk_of(self.path(directory)), 0.85 * MIB)
        self.run_job(name, "mutate", text=insert(1))
        before = self.graph_status(name)
        self.assertEqual("graphs/" + before["graph_id"], directory)
        self.reload()
        self.end(signal.SIGKILL, -9)
        self.clean(directory)
        self.host("G")
        after = self.graph_status(name)
        self.assertEqual((after["graph_id"], after["quota_bytes"], after["weight"]), (before["graph_id"], 8 * MIB, 3))
        self.assertEqual(self.run_job(name, "count"), {"P": 1})
        self.assertEqual(
            [self.ask("remove_graph", graph=graph) for graph in (name, name, "G")], ["done", "NOT_FOUND", "USAGE"]
        )
        self.assertEqual((self.names(), self.entries()), (["G"], []))
        self.assertEqual(self.create(name), "done")
        self.assertEqual(self.run_job(name, "count"), {"P": 0})
        self.end()

    def test_a_directory_of_format_1_opens(self):
        """The archive is what a host left after creating "frozen" and committing one row. It never changes."""
        with tarfile.open(os.path.join(os.path.dirname(__file__), "../golden/hosted-graph-1.tar.xz")) as archive:
            archive.extractall(self.folder)
        self.host()
        found = self.graph_status("frozen")
        self.assertEqual("graphs/" + found["graph_id"], self.only_directory())
        self.assertEqual((found["quota_bytes"], found["weight"]), (64 * MIB, 3))
        self.run_job("frozen", "mutate", text=insert(2))
        self.assertEqual(self.keys(self.only_directory()), [1, 2])
        self.assertEqual(self.ask("remove_graph", graph="frozen"), "done")
        self.assertEqual(self.entries(), [])
        self.end()

    def test_bad_requests_create_nothing(self):
        self.graphs("G")
        self.host("G")
        for code, params in [
            ("ALREADY_EXISTS", {"graph": "G"}),
            ("INPUT_SYNTAX", {"graph": "../x"}),
            ("USAGE", {"graph": 5}),
            ("INPUT_SYNTAX", {"settings": {"path": "elsewhere"}}),
            ("INPUT_SYNTAX", {"settings": {"quota": "1K"}}),
            ("INPUT_SYNTAX", {"settings": []}),
            ("USAGE", {"schema": "schema.json"}),
            ("INPUT_SYNTAX", {"schema": {"nodes": 1}}),
        ]:
            self.assertEqual(self.ask("create_graph", **{"graph": "new", "schema": SCHEMA, **params}), code, params)
        self.assertEqual((self.names(), self.entries()), (["G"], []))
        self.end()
        self.configure("G")
        self.serve()
        self.client = self.connect()
        self.addCleanup(self.client.close)
        self.assertEqual(self.create("new"), "USAGE")
        self.end()

    def test_entries_are_read_again_on_reload_and_a_damaged_one_loses_nothing(self):
        os.mkdir(self.path("graphs"), 0o700)
        directory = "graphs/0190a000-0000-7000-8000-000000000001"
        self.init(SCHEMA, directory)
        entry = '{"format":"sluice-hosted-graph/1","name":"a","settings":{"weight":%d}}\n'  # as version 0.2.0 writes it
        for text in (entry % 2, entry % 5, '{"tokens":[],' + (entry % 7)[1:], "{"):
            os.chmod(self.path(self.write(directory + ".json", text)), 0o600)
            self.reload() if self.server else self.host()
            self.assertEqual(self.graph_status("a")["weight"], 2 if text == entry % 2 else 5)
            valid = text in (entry % 2, entry % 5)
            self.assertEqual(self.fetch("/healthz")[1].startswith("degraded"), not valid)
            self.assertEqual(self.say(self.start("serve", "--config", "c.json", "--check")).code == 0, valid)
        self.end()
        self.write(directory + ".new", "an editor's copy")
        self.host()
        self.assertEqual([graph["state"] for graph in self.status()["graphs"]], ["failed"])
        self.end()
        self.clean(directory)

    def test_a_killed_host_leaves_the_graph_or_nothing(self):
        for point, removes, exists in [
            ("init.after_layout", False, False),
            ("catalog.after_revision", False, False),
            ("catalog.before_publish", False, False),
            ("catalog.after_publish", False, True),
            ("catalog.after_retire", True, False),
            ("volume.remove_folder", True, False),
            ("catalog.after_delete", True, False),
        ]:
            with self.subTest(point=point):
                self.host(failpoint=point + "=killpool")
                if removes and not self.names():
                    self.assertEqual(self.create("a"), "done")
                self.client.send("remove_graph" if removes else "create_graph", graph="a", schema=SCHEMA)
                self.assertIsNone(self.client.receive())
                self.finish(self.server)
                self.assertEqual(end_of_orphans(), [])
                self.host()
                self.assertEqual(self.names(), ["a"] * exists)
                self.until("the garbage is gone", lambda exists=exists: self.entries() == ["", ".json"] * exists)
                self.assertEqual(len(glob.glob(self.path("graphs/.revisions/*"))), exists)
                if exists:
                    self.run_job("a", "mutate", text=insert(1))
                self.end()

    def test_a_killed_runner_is_replaced_and_a_failure_tells_the_outcome(self):
        self.host(
            failpoint="catalog.before_publish=kill,catalog.after_publish=kill,catalog.after_retire=kill,catalog.after_delete=error@2"
        )
        self.assertEqual(self.create("a"), "done")
        self.assertEqual((self.jobs()[-1]["attempts"], self.entries()), (3, ["", ".json"]))
        error = self.client.ask("remove_graph", graph="a")["error"]["data"]
        self.assertEqual((error["code"], error["committed"], self.names(), self.entries()), ("IO", True, [], [".gone"]))
        self.until("the graph has left", lambda: not self.status()["graphs"])
        self.reload()
        self.until("the garbage is gone", lambda: not self.entries())
        self.end()
        self.host(failpoint="catalog.before_publish=error")
        error = self.client.ask("create_graph", graph="a", schema=SCHEMA)["error"]["data"]
        self.assertEqual((error["committed"], self.names(), self.entries()), (False, [], []))
        self.end()

    def test_a_creation_and_its_retry_report_the_given_operation_id(self):
        self.host()
        operation = "0190a000-0000-7000-8000-000000000001"
        for _ in range(2):
            job = self.client.ask("create_graph", graph="a", schema=SCHEMA, operation_id=operation)["result"]
            self.assertEqual(job["operation_id"], operation)
        self.end()

    def test_import_creates_no_graph_from_a_bare_name_while_the_host_is_down(self):
        self.write("t.csv", "id\n1\n")
        down = {"SLUICE_SOCKET": self.socket_path}
        said = self.run_program("import", "acme", "t.csv", env=down)
        self.assertEqual((said.code, os.path.exists(self.path("acme"))), (8, False))
        self.assertIn("write ./acme", said.err)
        self.done("import", "./acme", "t.csv", env=down)

    def test_removal_ends_the_graphs_jobs(self):
        self.host(failpoint="gates.after=stop")
        self.create("a", max_jobs=1)
        writers = [self.connect(), self.connect()]
        for key, writer in enumerate(writers):
            self.addCleanup(writer.close)
            writer.submit("a", "mutate", {"text": insert(key)})
        self.stopped()
        self.until("both are admitted", lambda: self.graph_status("a")["queued"] == 1)
        self.assertEqual(self.ask("remove_graph", graph="a"), "done")
        self.assertEqual([writer.receive()["error"]["data"]["code"] for writer in writers], ["CANCELLED"] * 2)
        self.assertEqual(self.entries(), [])
        self.end()

    def test_gc_borrows_the_shared_reserve(self):
        self.host(failpoint="gc.before_boundary=stop")
        self.create("a")
        places = [self.path("graphs/reserve"), self.path(self.only_directory() + "/reserve")]
        for key in (1, 2):
            self.run_job("a", "mutate", text=insert(key))
        self.assertEqual(list(map(os.path.exists, places)), [True, False])
        self.client.submit("a", "gc", {"keep": 1})
        runner = self.stopped()
        self.assertEqual(list(map(os.path.exists, places)), [False, True])
        os.kill(runner, signal.SIGCONT)
        self.assertEqual(self.client.receive()["result"]["exit"], 0)
        self.assertEqual(list(map(os.path.exists, places)), [True, False])
        self.end()

    def test_many_graphs_cost_only_what_the_active_ones_do(self):
        count, active, limit = (2000, 50, 1024) if LONG else (24, 3, 96)
        options = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))} if not LONG else {}
        self.host(**options)
        names = ["g%d" % number for number in range(count)]
        self.assertEqual(self.create(names[0]), "done")
        self.end()
        first = self.path(self.only_directory())
        for number in range(1, count):  # copies need no syncs
            copy = "graphs/ffffffff-0000-7000-8000-%012d" % number
            subprocess.run(["cp", "-a", first, self.path(copy)], check=True)
            entry = {"format": "sluice-hosted-graph/1", "name": names[number], "settings": {"memory": "64M"}}
            self.write(copy + ".json", entry)
            os.chmod(self.path(copy + ".json"), 0o600)
        self.host(**options)
        for name in names:
            self.run_job(name, "mutate", text=insert(0))
        clients = [self.connect() for _ in range(active)]
        for key in range(1, 6):
            for name, client in zip(names, clients):
                client.submit(name, "mutate", {"text": insert(key)})
            self.assertEqual([client.receive()["result"]["exit"] for client in clients], [0] * active)
        text = self.fetch("/metrics")[1]
        self.until("only idle runners are left", lambda: len(workers(self.server.pid)) <= (64 if LONG else active))
        descriptors = len(os.listdir("/proc/%d/fd" % self.server.pid))
        own, whole = memory_of(self.server.pid), sum(map(memory_of, [self.server.pid] + workers(self.server.pid)))
        print(
            "%d graphs, %d active: %d descriptors, %d MiB in the supervisor, %d MiB with runners, %d KiB of metrics"
            % (count, active, descriptors, own // MIB, whole // MIB, len(text) >> 10),
            flush=True,
        )
        self.assertLessEqual(descriptors, limit)
        self.assertTrue(SANITIZED or whole <= 500 * MIB)
        self.assertLess(len(text), 4 * MIB)
        values = prometheus.parse(text)[1]
        self.assertEqual(sum(value for (name, _), value in values.items() if name == "sluice_graph_up"), count)
        self.assertLessEqual(values["sluice_graphs_open", ()], 128 if LONG else 7)
        self.assertEqual([graph["commits"] for graph in self.status()["graphs"]], [6] * active + [1] * (count - active))
        self.assertEqual(self.run_job(names[active], "count"), {"P": 1})
        for client in clients:
            client.close()
        self.end()


if __name__ == "__main__":
    main()
