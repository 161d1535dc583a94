#!/usr/bin/env python3
"""Failovers in which several mechanisms meet: pending tenants, rewinds, scrubbing, bookmarks, gc and full disks."""

import functools
import glob
import json
import os
import re
from typing import Any

import support.package  # noqa: F401
from gateway import Reply
from machines import MachinesTest
from serving import insert
from support import disk
from support.program import TIMEOUT, main
from test_health import gauge, kept_full
from test_lost_copy import write_until_copied
from test_rewind import add, await_gauge, listed, negative_ids

HEADER = "Sluice-Bookmark"


class CombinedFaults(MachinesTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.a, self.b = (self.machine(lag_seconds=0.1, acknowledge="copied", scrub_requests=10**9) for _ in range(2))

    def begin(self) -> None:
        """The primary a and its standby b both run, and have row 1 of the tenant t, at `old` and `new`."""
        self.a.boot()
        self.token, self.sound = self.a.tenant("t", 1), self.a.tenant("sound", 7)
        self.key = self.a.operator.show("t")["entry"]
        self.old, self.new = (each.path("tenants/" + self.key) for each in (self.a, self.b))
        self.b.serve("--standby", env={"SLUICE_TEST_BOOKMARK_WAIT": str(1000 * int(TIMEOUT))})
        self.b.until("it follows", lambda: self.b.names() == ["sound", "t"])

    def add_data_file(self) -> str:
        """Adds row 2, and returns the key of an object that the tenant now needs."""
        self.a.command("optimize", self.old)
        write_until_copied(self.a, self.token, 2)
        return next(k for k in self.server.sizes(self.bucket, f"backup/graphs/{self.key}/") if k.endswith(".arrow"))

    def deny_tenant(self, machine: Any) -> None:
        machine.proxy.rule = lambda request: (403, "AccessDenied") if self.key in request.key else None

    def await_count(self, machine: Any, rows: int) -> None:
        def has_rows() -> bool:
            reply = machine.ask("GET", "count", graph="t", token=self.token)
            return bool(reply.status == 200 and reply.document["P"] == rows)

        machine.until(f"it has {rows} rows", has_rows, step=0.01)  # so that scrubs run

    def test_a_bookmark_gets_no_stale_read_from_a_tenant_that_becomes_pending(self) -> None:
        self.begin()
        a, b = self.a, self.b
        self.deny_tenant(b)
        headers = {HEADER: a.ok("POST", "mutate", insert(2), graph="t", token=self.token).headers[HEADER]}
        waiting = b.send("GET", "count", graph="t", token=self.token, headers=headers)
        b.until("it waits", lambda: b.graph_status("t")["queued"] > 0)
        b.run_host("promote", code=2)
        self.assertEqual(Reply(waiting.getresponse()).outcome, (503, "WRITER_BUSY"))
        b.end()
        b.proxy.rule = None
        b.serve("--standby", env={"SLUICE_TEST_BOOKMARK_WAIT": "500"})  # it is held, and fetches nothing
        self.assertEqual(b.ask("GET", "count", graph="t", token=self.token, headers=headers).status, 503)

    def test_a_rejoined_primary_supplies_the_file_that_the_copy_has_lost(self) -> None:
        self.begin()
        a, b = self.a, self.b
        b.end()
        file = self.add_data_file()
        a.end()
        self.a.command("host", "release", self.old)
        add(self.old, -1)
        self.server.delete(self.bucket, file)
        b.run_host("promote", code=6)
        b.boot()
        a.boot("--standby")
        a.until("its rewind fails", lambda: f"copy-failed key={self.key}" in a.read("log"))
        b.until("a pass", lambda: gauge(b, "scrub_last_pass_timestamp_seconds") > 0, step=0.01)
        self.assertEqual([gauge(b, f"scrub_{name}_total") for name in ("repairs", "failures")], [0, 0])
        b.run_host("restore", "--graph", "t", "--from", a.path("tenants"))
        write_until_copied(b, self.token, 5)
        self.assertEqual(b.ids("t", self.token), [-1, 1, 2, 5])
        self.await_count(a, 4)
        a.until("it is healthy", lambda: a.fetch("/healthz")[1].startswith("ok"))

    def test_scrubbing_lets_a_rewind_finish(self) -> None:
        self.begin()
        file = self.add_data_file()
        self.a.end()
        self.a.command("host", "release", self.old)
        add(self.old, -1)
        self.b.run_host("promote")
        self.b.end()
        self.server.delete(self.bucket, file)
        self.a.boot("--standby")
        self.a.until("its rewind fails", lambda: f"copy-failed key={self.key}" in self.a.read("log"))
        self.b.boot()
        self.b.until("the repair", lambda: self.server.sizes(self.bucket, file), step=0.05, pause=0.05)
        await_gauge(self.a, 1)
        self.await_count(self.a, 2)

    def test_the_rewind_of_a_pending_tenant_may_be_killed(self) -> None:
        self.begin()
        a = self.a
        a.end()
        self.a.command("host", "release", self.old)
        add(self.old, -1)
        self.b.run_host("promote")
        write_until_copied(self.b, self.token, -2)
        self.b.end()
        self.deny_tenant(a)
        a.run_host("restore", "--take-over", code=2)
        a.proxy.rule = None
        a.run_host("promote", env={"SLUICE_FAILPOINT": "host_standby.after_set_aside=kill"}, code=1)
        self.assertEqual((len(glob.glob(a.path("tenants/.*.rewind"))), os.path.exists(self.old)), (1, False))
        self.assertEqual(a.run_host("promote").document["copied"]["bytes"], 0)
        self.assertEqual([negative_ids(a, path) for path in (self.old, listed(a)[0]["path"])], [[-2], [-1]])
        a.boot()
        write_until_copied(a, self.token, 5)

    def drop_history(self, primary: Any, path: str, key: int) -> None:
        """Adds three rows, and drops the commit at which the other host ends. No round pins it meanwhile."""
        primary.end()
        primary.command("host", "release", path)
        tail = re.findall(r'"commit": ?"([^"]+)"', primary.command("log", path, "--json").out)[0]
        for each in key, key + 1:
            primary.command("query", path, f"CREATE (:P {{id: {each}}})")
            primary.command("optimize", path, "--purge")  # which starts a segment
            self.clock.skip(31 * 86400)
        primary.command("gc", path, "--keep", "1", "--drop-metadata")
        self.assertNotIn(tail, primary.command("log", path, "--json").out)
        primary.boot()
        write_until_copied(primary, self.token, key + 2)

    def test_hosts_lag_behind_dropped_metadata(self) -> None:
        a, b = self.a, self.b
        self.begin()
        self.deny_tenant(b)
        self.drop_history(a, self.old, 10)
        b.proxy.rule = None
        self.await_count(b, 4)
        a.end()
        b.run_host("promote")
        self.drop_history(b, self.new, 20)
        a.boot("--standby")
        self.await_count(a, 7)
        self.assertEqual((listed(a), listed(b)), ([], []))

        b.end()
        b.command("host", "release", self.new)
        b.command("query", self.new, "CREATE (:P {id: -1})")
        a.run_host("promote")
        self.drop_history(a, self.old, 30)
        b.boot("--standby")
        self.await_count(b, 10)
        (kept,) = listed(b)
        self.assertEqual((kept["commits"], negative_ids(b, kept["path"])), (1, [-1]))
        self.assertEqual(gauge(a, "scrub_repairs_total"), 0)
        b.command("verify", self.new)

    def mount_small_disk(self, machine: Any) -> Any:
        if disk.possible():
            self.skipTest(disk.possible())
        try:
            small = disk.SmallDisk(machine.path("image"), machine.path("tenants"), 24)
        except OSError as error:
            self.skipTest(f"no small disk can be mounted: {error}")
        self.addCleanup(small.unmount)
        self.addCleanup(machine.leave_nobody)
        return small

    def test_full_hosts_take_over_withdraw_tokens_and_rejoin(self) -> None:
        a, b = self.a, self.b
        disks = [self.mount_small_disk(each) for each in (a, b)]
        self.begin()
        tokens = [a.operator.grant("sound", name)["token"] for name in ("first", "second")]
        b.until("the tokens", lambda: b.accepts("sound", tokens[1]))
        disks[1].fill()
        self.add_data_file()
        disks[0].fill()
        self.assertEqual(b.run_host("promote", code=10).error["details"], {"promoted": True, "fenced": True})
        a.fails("FENCED", a.operator.update, "t", weight=2)
        b.operator.revoke("sound", "first")
        a.until("the withdrawal", lambda: not a.accepts("sound", tokens[0]))
        disks[1].give_back()
        a.end()
        a.boot("--standby")
        b.operator.revoke("sound", "second")
        a.until("the revocation", lambda: not a.accepts("sound", tokens[1]))
        disks[0].give_back()
        write_until_copied(b, self.token, 5)
        self.await_count(a, 3)

    def use_hosts_that_delete_at_once(self) -> None:
        self.a, self.b = (self.machine(lag_seconds=0.1, acknowledge="copied", keep_removed="0s") for _ in range(2))

    def delete_tenant(self) -> None:
        self.a.operator.remove("t")
        self.a.until("the deletion", lambda: self.key not in "".join(self.server.sizes(self.bucket, "backup/")))

    def begin_with_deleted_tenant(self) -> Any:
        """Returns the standby's disk."""
        self.use_hosts_that_delete_at_once()
        small = self.mount_small_disk(self.b)
        self.begin()
        self.delete_tenant()
        self.b.until("the removal", lambda: not os.path.exists(self.new))
        return small

    def test_a_full_standby_takes_over_a_copy_from_which_a_tenant_was_deleted(self) -> None:
        with kept_full(self.begin_with_deleted_tenant()):
            self.b.run_host("promote")
            self.b.await_role("primary")
            self.assertEqual(self.b.ids("sound", self.sound), [7])
            self.b.operator.revoke("sound", "app")

    def assert_promotion_fences_no_host(self) -> None:
        error = self.b.run_host("promote", code=10).error
        self.assertEqual((error["code"], error["details"]), ("NO_SPACE", {"promoted": False, "fenced": False}))
        write_until_copied(self.a, self.sound, 8, "sound")

    def test_a_standby_that_was_full_before_its_upgrade_fences_no_host(self) -> None:
        small = self.begin_with_deleted_tenant()
        self.b.kill()
        os.remove(self.b.path("tenants/.revisions/deleted.json"))
        with kept_full(small):
            self.b.boot("--standby")
            self.assert_promotion_fences_no_host()

    def test_a_standby_without_room_for_a_new_tenants_entry_fences_no_host(self) -> None:
        small = self.mount_small_disk(self.b)
        self.begin()
        with kept_full(small):
            late = self.a.tenant("late", 3)
            self.assert_promotion_fences_no_host()
        small.give_back()
        self.b.run_host("promote")
        self.assertEqual((self.b.ids("late", late), self.b.ids("sound", self.sound)), ([3], [7, 8]))

    def test_a_standby_without_room_for_a_restored_tenants_entry_fences_no_host(self) -> None:
        small = self.mount_small_disk(self.b)
        self.begin()
        self.a.operator.remove("t")
        self.b.until("the removal", lambda: glob.glob(self.b.path("tenants/.retired/*")))
        with kept_full(small):
            self.a.run_host("restore", "--graph", "t")
            write_until_copied(self.a, self.token, 2)
            self.assert_promotion_fences_no_host()

    def stop_standby_and_add_tenants(self) -> tuple[Any, dict[str, str]]:
        """Returns the standby's disk, and the tokens of the new tenants, which each have row 3."""
        small = self.mount_small_disk(self.b)
        self.begin()
        self.b.kill()
        return small, {name: self.a.tenant(name, 3) for name in ("first", "second", "third")}

    def promote_with_one_more_kilobyte(self) -> dict[str, bool]:
        ballast = self.b.path("tenants/ballast")
        os.truncate(ballast, os.path.getsize(ballast) - 1024)
        return dict(self.b.run_host("promote", code=10).error["details"])

    def test_with_any_amount_of_room_a_promotion_succeeds_or_fences_no_host(self) -> None:
        small, tokens = self.stop_standby_and_add_tenants()
        small.fill()
        refusals = 0
        while (outcome := self.promote_with_one_more_kilobyte()) == {"promoted": False, "fenced": False}:
            refusals += 1
        self.assertEqual((outcome, refusals > 0), ({"promoted": True, "fenced": True}, True))
        small.give_back()
        self.b.boot()
        for name, token in tokens.items():
            write_until_copied(self.b, token, 4, name)

    def test_a_standby_follows_again_after_a_promotion_has_created_only_some_entries(self) -> None:
        small, tokens = self.stop_standby_and_add_tenants()
        small.fill()
        while len(glob.glob(self.b.path("tenants/*-*.json"))) == 2:
            self.assertFalse(self.promote_with_one_more_kilobyte()["fenced"])
        self.b.boot("--standby")
        small.give_back()
        for name, token in tokens.items():
            scan = functools.partial(self.b.ask, "GET", "scan", token=token, graph=name, type="P")
            self.b.until(name, lambda scan=scan: scan().status == 200)
            self.assertEqual(self.b.ids(name, token), [3])

    def test_a_full_standby_makes_room_for_its_promotion_by_applying_a_removal(self) -> None:
        self.use_hosts_that_delete_at_once()
        small, tokens = self.stop_standby_and_add_tenants()
        self.delete_tenant()
        self.b.write(f"tenants/{self.key}/cache/data", "x" * 8_000_000)
        small.fill()
        self.b.run_host("promote")
        head = json.loads(self.server.get(self.bucket, "backup/host.json"))
        self.assertEqual(head["configuration"], self.b.read("c.json"))
        self.b.boot()
        self.assertEqual(self.b.names(), ["first", "second", "sound", "third"])
        self.assertEqual(self.b.ids("third", tokens["third"]), [3])

    def test_a_new_machine_reports_a_lost_record_although_its_first_attempt_has_left_an_entry(self) -> None:
        self.a.boot()
        for name in "lost", "first", "second":
            self.a.tenant(name, 1)
        lost = self.a.operator.show("lost")["entry"]
        self.a.kill()
        self.server.checked("DELETE", f"/{self.bucket}/backup/records/{lost}.json")
        small = self.mount_small_disk(self.b)
        small.fill()
        ballast = self.b.path("tenants/ballast")
        while not glob.glob(self.b.path("tenants/*-*.json")):
            os.truncate(ballast, os.path.getsize(ballast) - 1024)
            self.b.run_host("restore", "--take-over", code=10)
        small.give_back()
        self.assertIn(lost, self.b.run_host("restore", "--take-over", code=8).err)


if __name__ == "__main__":
    main()
