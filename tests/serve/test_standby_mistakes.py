#!/usr/bin/env python3
"""A damaged backup, a wrong flag, a reload or a removal costs no data and gives no false acknowledgement."""

import os
import shutil
import signal

import support.package  # noqa: F401
from machines import MachinesTest
from serving import SCHEMA
from support.program import main


def create(machine, graph):
    return machine.start("query", graph, "CREATE (:P {id: 5})", "--json")


class Mistakes(MachinesTest):
    def test_a_standby_keeps_a_graph_that_the_backup_has_lost(self):
        a, b = (self.machine(lag_seconds=0.1, acknowledge="local", destination=self.path("backup")) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        key = a.operator.show("t")["entry"]
        a.end()
        b.boot("--standby")
        b.until("it has the tenant", lambda: b.names() == ["t"])
        shutil.rmtree(self.path(f"backup/graphs/{key}"))
        os.remove(self.path(f"backup/records/{key}.json"))
        self.assertIn("tenant restore", b.run_host("promote").err)
        self.assertEqual(b.names(), [])
        b.operator.restore("t")
        self.assertEqual(b.ids("t", token), [1])
        b.end()
        self.assertEqual(b.run_host("verify").document["graphs"], 1)

    def test_a_host_does_not_follow_its_own_plain_backup(self):
        a = self.machine(destination=self.path("backup"))
        a.boot()
        a.tenant("t", 1)
        revoked = a.operator.grant("t", "reader")["token"]
        a.run_host("backup")
        a.operator.revoke("t", "reader")
        token = a.tenant("later", 2)
        a.end()
        a.boot("--standby")
        self.assertIn("may be newer", a.read("log"))
        a.end()
        a.boot()
        self.assertEqual((a.status()["state"], a.accepts("t", revoked), a.ids("later", token)), ("serving", False, [2]))

    def test_a_name_that_gets_another_path_is_not_copied_from_the_old_one(self):
        a = self.machine({"graphs": [{"path": "G", "name": "g"}]}, lag_seconds=0.1, acknowledge="copied")
        a.init(SCHEMA)
        a.boot()
        a.command("query", "G", "CREATE (:P {id: 1})")
        a.command("backup", "G", "H")
        a.write("c.json", a.read("c.json").replace('"G"', '"H"'))
        a.server.send_signal(signal.SIGHUP)
        a.until("the old graph has left", lambda: "graph-left" in a.read("log"))
        self.assertEqual(a.say(create(a, "H")).code, 0)
        a.kill()
        shutil.rmtree(a.path("H"))
        a.run_host("restore")
        self.assertEqual(a.command("query", "H", "MATCH (n) RETURN count(n) AS n", "--json").document, {"n": 2})

    def test_a_removal_does_not_acknowledge_the_writes_that_wait(self):
        a = self.machine(lag_seconds=0.1, acknowledge="copied")
        a.boot()
        a.tenant("t", 1)
        path = a.path("tenants/" + a.operator.show("t")["entry"])
        a.proxy.rule = lambda request: (403, "AccessDenied") if os.path.exists(path) else None
        write = create(a, path)
        a.until("the write waits", lambda: a.graph_status("t")["copying"])
        a.operator.remove("t")
        self.assertEqual(a.say(write).error["code"], "IO")
        a.fails("NOT_FOUND", a.operator.remove, "t")

    def test_a_repeated_removal_says_that_the_copy_lacks_it(self):
        a = self.machine(lag_seconds=0.1, acknowledge="local")
        a.serve(env={"SLUICE_TEST_COPY_WAIT": "100"})
        a.tenant("t")
        a.proxy.rule = lambda request: (403, "AccessDenied")

        def remove():
            return a.say(a.start("tenant", "remove", "t", "--socket", a.socket_path, "--json")).error["code"]

        self.assertEqual([remove(), remove()], ["IO", "IO"])
        a.proxy.rule = lambda request: None
        a.until("the removal is copied", lambda: remove() == "NOT_FOUND")

    def test_a_file_copy_of_the_primary_is_not_the_owner(self):
        backup = {"destination": self.path("backup"), "lag_seconds": 0.1, "acknowledge": "local"}
        a, b, c = (self.machine(**backup) for _ in range(3))
        a.boot()
        token = a.tenant("t", 1)
        a.end()
        for clone in (b, c):
            shutil.copytree(a.path("tenants"), clone.path("tenants"))
        a.boot()
        b.boot("--standby")
        c.boot()
        self.assertEqual([each.status()["role"] for each in (a, b, c)], ["primary", "standby", "fenced"])
        self.assertEqual((b.run_host("promote").document["term"], b.ids("t", token)), (3, [1]))

    def test_a_takeover_brings_the_owner_up_to_its_copy(self):
        a = self.machine(lag_seconds=0.1, acknowledge="local", destination=self.path("backup"))
        a.boot()
        a.tenant("t", 1)
        entry = a.path("tenants/" + a.operator.show("t")["entry"])
        a.end()
        shutil.rmtree(entry)  # as in an earlier snapshot
        os.remove(entry + ".json")
        self.assertEqual(a.run_host("restore", "--take-over").document["term"], 2)
        self.assertEqual(a.files(), ["", ".json"])

    def test_a_host_that_starts_without_its_copy_makes_no_other(self):
        backup = {"destination": self.path("backup"), "lag_seconds": 0.1, "acknowledge": "local"}
        a, b, c = (self.machine(**backup) for _ in range(3))
        a.boot()
        a.end()
        b.boot()  # without the flag
        self.assertEqual(b.status()["role"], "fenced")
        b.end()
        b.boot("--standby")
        b.run_host("backup", code=5)
        b.run_host("promote")
        self.assertRegex(b.fetch("/healthz")[1], "^ok")
        b.end()
        c.boot("--standby")
        c.until("it is current", lambda: c.status()["lag_seconds"] == 0)
        os.rename(self.path("backup"), self.path("unmounted"))
        a.boot()
        self.assertIn("the backup is gone", a.read("log"))
        c.until("it reports a lag", lambda: c.status()["lag_seconds"] > 0)
        a.run_host("backup")
        a.until("it copies again", lambda: a.fetch("/healthz")[1].startswith("ok"))
        lag = c.status()["lag_seconds"]
        c.until("it does not follow the earlier term", lambda: c.status()["lag_seconds"] > lag + 1)

    def test_a_refused_time_leaves_no_directory(self):
        a = self.machine(keep_seconds=60, destination=self.path("backup"))
        a.boot()
        a.tenant("t")
        a.run_host("backup")
        before = a.files()
        a.run_host("restore", "--graph", "t", "--as", "old", "--at", "2020-01-01T00:00:00Z", code=8)
        self.assertEqual(a.files(), before)


if __name__ == "__main__":
    main()
