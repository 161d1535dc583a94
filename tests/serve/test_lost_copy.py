#!/usr/bin/env python3
"""Only `host backup` at the last owner rewrites a lost backup, and other hosts neither take nor hide changes."""

import os
import threading
import unittest

import support.package  # noqa: F401
from machines import Machine, MachinesTest
from serving import insert
from support.program import TIMEOUT, main
from test_fencing import path_of, write


def write_until_copied(machine: Machine, token: str, key: int, tenant: str = "t") -> None:
    """If a slow repair outlasts the reply, the refusal of a retry acknowledges the row."""
    machine.until("it is copied", lambda: write(machine, token, key, tenant) in ("ok", "KEY_CONFLICT"))


class LostCopy(MachinesTest):
    def pair(self, **backup: str) -> tuple[Machine, Machine, str]:
        a, b = (self.machine(lag_seconds=0.1, acknowledge="copied", **backup) for _ in range(2))
        a.boot()
        return a, b, a.tenant("t", 1)

    def lose(self, prefix: str, but: str = "") -> None:
        for key in self.server.sizes(self.bucket, "backup/" + prefix):
            if os.path.basename(key) != but:
                self.server.delete(self.bucket, key)

    def test_an_emptied_prefix(self) -> None:
        a, b, token = self.pair()
        idle = a.tenant("idle", 7)
        a.command("optimize", path_of(a))  # moves rows out of ROOT
        self.assertEqual(write(a, token, 2), "ok")
        for key, loss in enumerate((("",), ("", "ROOT"), ("", "host.json"), ("host.json",)), 3):
            a.end()
            self.lose(*loss)
            a.run_host("backup")
            a.boot()
            self.assertEqual(write(a, token, key), "ok", a.read("log"))
            self.assertIn("backup/host.json", self.server.sizes(self.bucket), loss)
            self.assertIn("t", [copy["graph"] for copy in b.run_host("verify").document["copies"]], loss)
            a.until("the idle tenant is copied", lambda: b.run_host("verify").document["graphs"] == 2)
        a.kill()
        b.run_host("restore", "--take-over")
        b.boot()
        self.assertEqual((b.ids("t", token), b.ids("idle", idle)), ([1, 2, 3, 4, 5, 6], [7]))

    def test_a_renamed_directory(self) -> None:
        a, b, token = self.pair(destination=self.path("backup"))
        a.tenant("idle", 7)
        os.rename(self.path("backup"), self.path("gone"))
        a.send("POST", "mutate", insert(3), graph="t", token=token)
        a.until("it reports the loss", lambda: "the backup is gone" in a.read("log"))
        self.assertFalse(os.path.exists(self.path("backup/host.json")))
        a.run_host("backup")
        write_until_copied(a, token, 2)
        a.end()
        self.assertEqual(b.run_host("verify").document["graphs"], 2)

    def test_a_schedule_rewrites_only_a_backup_that_had_no_owner(self) -> None:
        for name, settings in ("periodic", {}), ("continuous", {"lag_seconds": 0.1}):
            a, head = self.machine(destination=self.path(name), every_seconds=1, **settings), f"{name}/host.json"
            a.boot()
            a.until("it is backed up", lambda a=a: "backup-ended code=OK" in a.read("log"), step=0.005)
            os.rename(self.path(name), self.path(name + "-gone"))
            ended = a.read("log").count("backup-ended")  # the next may have begun before the loss
            a.until("it tries again", lambda a=a, n=ended: a.read("log").count("backup-ended") > n + 1, step=0.005)
            self.assertEqual(os.path.exists(self.path(head)), name == "periodic", a.read("log"))
            a.end()

    def test_a_rewritten_backup_still_fences_a_replaced_host(self) -> None:
        a, b, token = self.pair()
        a.end()
        b.run_host("restore", "--take-over")
        self.lose("")
        b.run_host("backup")
        a.boot()
        self.assertEqual(write(a, token, 2), "FENCED")

    def test_only_the_last_owner_repairs_remains_even_after_a_kill(self) -> None:
        a, b, _ = self.pair()
        a.command("optimize", path_of(a))
        a.end()
        b.run_host("restore", "--take-over")
        self.lose("host.json")
        self.assertEqual(a.run_host("backup", code=5).error["code"], "FENCED")
        self.assertEqual(self.machine().run_host("backup", code=8).error["code"], "ALREADY_EXISTS")
        self.lose("", "ROOT")
        b.run_host("backup", env={"SLUICE_FAILPOINT": "host_backup.after_delete=kill"}, code=-9)
        b.run_host("backup")
        self.assertEqual(self.machine().run_host("verify").document["graphs"], 1)

    def test_a_standby_refuses_a_backup_and_a_fenced_host_revokes(self) -> None:
        a, b, token = self.pair(destination=self.path("backup"))
        reader, *_ = (a.operator.grant("t", name)["token"] for name in ("reader", "by-command", "by-python"))
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["t"])
        for flags in (), ("--follow",):
            self.assertIn("belongs to a standby", a.command("backup", path_of(a), path_of(b), *flags, code=5).err)
        b.run_host("promote")
        self.assertEqual(write(a, token, 2), "FENCED")
        reply = a.ask("POST", "/v1/graphs/t/token_revoke", token="operator", name="reader")
        self.assertRegex(reply.headers["Sluice-Role"], "^fenced")
        remedy = "revoke it at the primary host"
        self.assertEqual(reply.document["error"]["code"], "FENCED")
        revoke = "tenant", "revoke", "t", "--socket", a.socket_path
        self.assertIn("refuses the token now; " + remedy, a.command(*revoke, "by-command", code=5).err)
        self.assertIn(remedy, a.command(*revoke, "reader", code=5).err)
        self.assertIn(remedy, a.fails("FENCED", a.operator.revoke, "t", "by-python").hint)
        self.assertEqual([each["name"] for each in a.operator.show("t")["tokens"]], ["app"])
        self.assertEqual([a.ask("GET", "count", graph="t", token=each).status for each in (reader, token)], [401, 200])
        self.assertTrue(b.accepts("t", reader))
        reply = b.ok("POST", "/v1/graphs/t/token_revoke", token="operator", name="reader")
        self.assertEqual(list(reply.document), ["tokens"])

    @unittest.skipUnless(os.environ.get("SLUICE_LONG"), "waits for ten seconds")
    def test_a_standby_of_a_frozen_store_is_degraded(self) -> None:
        _, b, _ = self.pair()
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["t"])
        thawed = threading.Event()
        self.addCleanup(thawed.set)
        b.proxy.rule = lambda request: None if thawed.wait(TIMEOUT) else "drop-reply"
        b.until("it is late", lambda: b.status()["lag_seconds"] > 10.5)
        self.assertIn("degraded", b.fetch("/healthz")[1])


if __name__ == "__main__":
    main()
