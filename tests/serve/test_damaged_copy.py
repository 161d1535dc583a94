#!/usr/bin/env python3
"""Only its owner repairs a damaged copy, before any reply. MinIO lets a swap create a missing ROOT."""

import os
import threading
import unittest
from collections.abc import Callable

import support.package  # noqa: F401
from machines import Machine, MachinesTest
from serving import insert
from support.program import TIMEOUT, main
from support.s3_proxy import Request
from test_fencing import path_of, write
from test_lost_copy import write_until_copied

long_only = unittest.skipUnless(os.environ.get("SLUICE_LONG"), "a variant of a case that always runs")


def changes_root(request: Request) -> bool:
    return request.method in ("PUT", "DELETE") and request.key.endswith("ROOT")


class DamagedCopy(MachinesTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def setUp(self) -> None:
        super().setUp()
        self.a, self.b = self.host(), self.host()
        self.a.boot()
        self.token = self.a.tenant("t", 1)
        self.graph_path = path_of(self.a)
        self.copy = f"graphs/{os.path.basename(self.graph_path)}/"
        self.a.command("optimize", self.graph_path)  # moves rows out of ROOT
        self.copied(self.a, 2)

    def host(self) -> Machine:
        return self.machine(lag_seconds=0.1, acknowledge="copied")

    def copied(self, machine: Machine, key: int) -> None:
        write_until_copied(machine, self.token, key)

    def lose(self, *prefixes: str) -> None:
        for prefix in prefixes:
            for key in self.server.sizes(self.bucket, "backup/" + prefix):
                self.server.delete(self.bucket, key)

    def hold(self, machine: Machine, when: Callable[[Request], bool]) -> tuple[threading.Event, threading.Event]:
        reached, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def rule(request: Request) -> None:
            if when(request):
                reached.set()
                released.wait(TIMEOUT)

        machine.proxy.rule = rule
        return reached, released

    def restored(self) -> list[int]:
        fresh = self.host()
        fresh.run_host("restore", "--take-over")
        fresh.boot()
        return fresh.ids("t", self.token)

    def test_lost_graphs_are_rewritten_before_a_reply(self) -> None:
        self.lose("graphs/")
        self.copied(self.a, 3)
        self.a.kill()
        self.assertEqual(self.restored(), [1, 2, 3])

    @long_only
    def test_long_an_intact_copy_keeps_its_past_and_idle_ones_are_rewritten(self) -> None:
        since = self.b.run_host("list").document["copies"][0]["kept_since"]
        self.lose(self.copy + "CLAIM")
        self.copied(self.a, 3)
        self.assertEqual(self.b.run_host("list").document["copies"][0]["kept_since"], since)
        self.a.tenant("idle", 7)
        self.a.until("all is copied", lambda: self.a.status()["lag_seconds"] == 0)
        self.lose("graphs/")
        self.copied(self.a, 4)
        self.a.until("both are back", lambda: str(self.b.run_host("list").document).count("kept_since") == 2)
        self.b.run_host("verify")

    @long_only
    def test_long_a_running_primary_waits_for_a_backup_into_an_emptied_prefix(self) -> None:
        a = self.a
        reached, released = self.hold(a, lambda request: request.method == "GET" and request.key.endswith("host.json"))
        a.send("POST", "mutate", insert(3), graph="t", token=self.token)
        a.until("it is committed", lambda: 3 in a.ids("t", self.token))
        self.assertTrue(reached.wait(TIMEOUT))  # so no swap of host.json is in flight
        self.lose("")
        released.set()
        self.assertEqual(write(a, self.token, 4), "IO")
        a.run_host("backup")
        self.copied(a, 5)
        a.kill()
        self.assertEqual(self.restored(), [1, 2, 3, 4, 5])

    def swap_late(self, loss: str, stops: bool) -> None:
        """A swap of host a arrives after host b has taken over and acknowledged row 3, and the copy is lost."""
        a, b = self.a, self.b
        reached, released = self.hold(a, changes_root)
        waiting = a.send("POST", "mutate", insert(9), graph="t", token=self.token)
        self.assertTrue(reached.wait(TIMEOUT))
        swaps = a.proxy.rule
        a.proxy.rule = lambda request: (  # so it does not learn of the takeover
            (403, "AccessDenied") if request.key.endswith("host.json") and request.method != "HEAD" else swaps(request)
        )
        b.run_host("restore", "--take-over")
        b.boot()
        self.copied(b, 3)
        if stops:
            b.end()
        self.lose(loss)
        released.set()
        failure = "copy-failed key=" + os.path.basename(self.graph_path)
        a.until("its round ends", lambda: failure in a.read("log") or a.status()["lag_seconds"] == 0)
        a.proxy.rule = lambda request: None
        self.assertEqual(waiting.getresponse().status, 503)

    def assert_successor_goes_on(self) -> None:
        self.copied(self.b, 4)
        self.b.kill()
        self.assertEqual(self.restored(), [1, 2, 3, 4])

    def test_a_root_that_a_replaced_host_brings_back_is_not_trusted(self) -> None:
        self.swap_late(self.copy + "ROOT", stops=True)
        for verb in "verify", "restore":
            self.assertIn("replaced host", self.host().run_host(verb, code=8).err)
        self.b.boot()
        self.assert_successor_goes_on()

    @long_only
    def test_long_a_running_successor_replaces_such_a_root(self) -> None:
        self.swap_late("graphs/", stops=False)
        self.assert_successor_goes_on()

    @long_only
    def test_long_no_standby_takes_such_a_root(self) -> None:
        self.swap_late(self.copy + "ROOT", stops=True)
        c = self.host()
        c.boot("--standby")
        c.until("it refuses", lambda: "replaced host" in c.read("log"))
        for _ in range(2):
            self.assertIn("replaced host", c.run_host("promote", code=8).err)

    @long_only
    def test_long_a_replaced_host_does_not_rewrite_an_emptied_prefix(self) -> None:
        self.swap_late("", stops=True)
        self.assertNotIn("backup/host.json", self.server.sizes(self.bucket))
        self.a.kill()
        self.b.run_host("backup")
        self.b.boot()
        self.assert_successor_goes_on()

    def test_a_late_repair_spares_the_successors(self) -> None:
        a, b = self.a, self.b
        a.end()
        a.image_to(b)
        self.lose("records/", self.copy + "tables/")
        reached, released = self.hold(a, changes_root)
        repair = a.start("host", "backup", "-c", "c.json")
        self.assertTrue(reached.wait(TIMEOUT))
        b.boot()
        self.copied(b, 3)
        b.kill()
        released.set()
        self.assertNotEqual(a.finish(repair).code, 0)
        self.assertEqual(self.restored(), [1, 2, 3])

    def test_the_backup_of_an_image_spares_the_uploads_of_its_original(self) -> None:
        a, b = self.a, self.b
        a.operator.update("t", acknowledge="local")
        a.image_to(b)
        a.wake()
        reached, released = self.hold(a, changes_root)
        a.command("optimize", self.graph_path)
        self.assertTrue(reached.wait(TIMEOUT))
        uploads = self.server.sizes(self.bucket, f"backup/{self.copy}tables/")
        b.run_host("backup")
        self.assertEqual(self.server.sizes(self.bucket, f"backup/{self.copy}tables/"), uploads)
        released.set()
        a.end()
        b.run_host("verify")

    def test_a_purge_names_the_copier_as_a_backup(self) -> None:
        self.a.operator.update("t", acknowledge="local")
        reached, _ = self.hold(self.a, lambda request: "/tables/" in request.key)
        self.a.command("optimize", self.graph_path)
        self.assertTrue(reached.wait(TIMEOUT))
        self.a.command("query", self.graph_path, "MATCH (p:P {id: 1}) DELETE p")
        self.assertIn("held by a backup", self.a.command("optimize", self.graph_path, "--purge").out)


if __name__ == "__main__":
    main()
