#!/usr/bin/env python3
"""A promotion takes over the sound tenants. The others are pending until they are repaired, restored or removed."""

import datetime
import json
import os
import shutil
import threading
import unittest
from collections.abc import Callable

import support.package  # noqa: F401
from machines import Machine, MachinesTest
from serving import insert
from support import disk
from support.program import TIMEOUT, main
from support.s3_proxy import Request
from test_fencing import write
from test_lost_copy import write_until_copied

FIXTURE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fixtures", "pending")
PATIENT = {"SLUICE_TEST_COPY_WAIT": str(TIMEOUT * 1000)}
long_only = unittest.skipUnless(os.environ.get("SLUICE_LONG"), "a variant of a case that always runs")


class DegradedTenants(MachinesTest):
    def setUp(self) -> None:
        """The stopped standby b has row 1 of the tenant t. The primary a and the copy also have row 2."""
        super().setUp()
        self.a, self.b = a, b = self.host(), self.host()
        a.boot()
        self.token, self.sound = a.tenant("t", 1), a.tenant("sound", 7)
        self.reader = a.operator.grant("t", "reader")["token"]
        self.key = a.operator.show("t")["entry"]
        self.copy, self.record = f"backup/graphs/{self.key}/", f"backup/records/{self.key}.json"
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["sound", "t"])
        b.end()
        self.before = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        a.command("optimize", a.path("tenants/" + self.key))  # moves rows out of ROOT
        write_until_copied(a, self.token, 2)

    def host(self) -> Machine:
        return self.machine(lag_seconds=0.1, acknowledge="copied")

    def lose(self, key: str) -> bytes:
        content = self.server.get(self.bucket, key)
        self.server.delete(self.bucket, key)
        return content

    def data_file(self) -> str:
        return next(key for key in self.server.sizes(self.bucket, self.copy) if key.endswith(".arrow"))

    def hold(self, machine: Machine, matches: Callable[[Request], bool]) -> threading.Event:
        """Delays these requests until the event is set."""
        released = threading.Event()
        self.addCleanup(released.set)

        def rule(request: Request) -> None:
            if matches(request):
                released.wait(TIMEOUT)

        machine.proxy.rule = rule
        return released

    def hide_promotions(self) -> threading.Event:
        return self.hold(self.a, lambda request: request.key.endswith("host.json") and request.method != "HEAD")

    def deny_tenant(self, machine: Machine) -> None:
        machine.proxy.rule = lambda request: (403, "AccessDenied") if self.key in request.key else None

    def assert_degraded(self, cause: str) -> None:
        for reply in (
            self.b.ask("POST", "mutate", insert(9), graph="t", token=self.token),
            self.b.ask("GET", "scan", graph="t", token=self.token, type="P"),
        ):
            self.assertEqual(reply.status, 503, reply.body)
            self.assertEqual(json.loads(reply.body)["error"]["details"], {"taken_over": False, "cause": cause})

    def assert_refuses_direct_writes(self) -> None:
        """During an attempt to take the tenant over, the refusal is WRITER_BUSY instead, with exit code 3."""

        def is_refused_for_good() -> bool:
            result = self.b.finish(self.b.start("query", self.b.path("tenants/" + self.key), "CREATE (:P {id: 9})"))
            self.assertIn(result.code, (3, 5), result.err)
            return result.code == 5

        self.b.until("a write meets no attempt", is_refused_for_good)

    def assert_goes_on(self, *rows: int) -> None:
        """The tenant takes writes again, and its copy is complete."""
        write_until_copied(self.b, self.token, 5)
        self.b.kill()
        fresh = self.host()
        fresh.run_host("restore", "--take-over")
        fresh.boot()
        self.assertEqual((fresh.names(), fresh.ids("t", self.token)), (["sound", "t"], [*rows, 5]))

    def test_a_lost_file_degrades_one_tenant_until_it_returns(self) -> None:
        a, b, file = self.a, self.b, self.data_file()
        a.operator.update("sound", acknowledge="local")
        a.kill()
        content = self.lose(file)
        b.proxy.requests.clear()
        report = b.run_host("promote", "--dry-run").document
        self.assertEqual((report["graphs"], report["local"]), (2, ["sound"]))
        self.assertEqual([(each["graph"], each["code"]) for each in report["failures"]], [("t", "CORRUPT")])
        self.assertLessEqual({each.method for each in b.proxy.requests}, {"GET", "HEAD"})
        b.boot()
        b.until("it knows", lambda: "a promotion would not take over 1 graph" in b.fetch("/healthz")[1])
        said = b.command("host", "promote", "-c", "c.json", code=6)
        self.assertIn("cannot take over t: ", said.out)
        self.assertIn("the primary in term 2", said.err)
        self.assert_degraded("CORRUPT")
        b.kill()
        b.serve(env=PATIENT)
        self.assertEqual(write(b, self.sound, 8, "sound"), "ok")
        self.assert_degraded("CORRUPT")
        self.assertIn(os.path.basename(file), b.operator.show("t")["problem"])
        b.fails("WRITER_BUSY", b.operator.grant, "t", "other")
        self.assert_refuses_direct_writes()
        b.operator.revoke("t", "reader")
        self.assertNotIn(b"reader", self.server.get(self.bucket, self.record))
        self.server.put(self.bucket, file, content)
        write_until_copied(b, self.token, 5)
        self.assertFalse(b.accepts("t", self.reader))
        self.assert_goes_on(1, 2)

    def test_only_the_old_primary_acknowledges_until_the_term_is_raised(self) -> None:
        a, b = self.a, self.b
        b.proxy.rule = lambda request: (
            (403, "AccessDenied") if self.key in request.key and request.method == "PUT" else None
        )
        b.boot()
        thawed = self.hide_promotions()
        error = b.run_host("promote", code=2).error
        self.assertEqual((error["committed"], error["details"]), (True, {"promoted": True, "fenced": True}))
        self.assertEqual((write(a, self.token, 3), write(b, self.sound, 8, "sound")), ("ok", "ok"))
        self.assert_degraded("PERMISSION")
        self.assertEqual(b.run_host("restore", "--graph", "t", "--from", "tenants", code=2).error["code"], "PERMISSION")
        b.proxy.rule = lambda request: None
        b.run_host("promote")
        waiting = a.send("POST", "mutate", insert(4), graph="t", token=self.token)
        a.until("its round fails", lambda: f"copy-failed key={self.key} code=FENCED" in a.read("log"))
        thawed.set()
        self.assertEqual(waiting.getresponse().status, 503)
        self.assert_goes_on(1, 2, 3)

    def test_a_failed_takeover_leaves_an_entry_of_an_earlier_format_as_it_is(self) -> None:
        a, b, path = self.a, self.b, f"tenants/{self.key}.json"
        a.end()
        entry = a.read(path).replace("sluice-hosted-graph/4", "sluice-hosted-graph/1")
        a.write(path, entry)
        a.boot()
        b.boot()

        def has_entry() -> bool:
            try:
                return b.read(path) == entry
            except FileNotFoundError:  # a replacement deletes the old file first (host/disk/replace.h)
                return False

        b.until("it has the entry", has_entry)
        b.end()
        write_until_copied(a, self.token, 3)
        a.kill()
        b.proxy.rule = lambda request: (
            (403, "AccessDenied") if self.key in request.key and request.method == "PUT" else None
        )
        self.assertTrue(b.run_host("promote", code=2).error["details"]["promoted"])
        self.assertEqual((a.read(path), b.read(path)), (entry, entry))

    def test_a_failing_store_degrades_no_tenant_and_one_tenant_fails_no_claim(self) -> None:
        a, b = self.a, self.b
        a.end()
        self.deny_tenant(a)
        a.boot()
        self.assertEqual(write(a, self.sound, 8, "sound"), "ok")
        a.kill()
        for method, part, fenced in ("GET", "", False), ("PUT", "", None), ("PUT", "records/", True):
            b.proxy.rule = lambda request, method=method, part=part: (
                (403, "AccessDenied") if request.method == method and part in request.key else None
            )
            details = b.run_host("promote", code=2).error["details"]
            self.assertEqual((details["promoted"], details["fenced"]), (False, fenced))
        b.proxy.rule = lambda request: None
        self.assertEqual(b.run_host("promote").document["graphs"], 2)

    def test_a_lost_record_is_no_removal_and_the_old_directory_restores_the_tenant(self) -> None:
        a, b = self.a, self.b
        a.operator.revoke("t", "reader")
        a.end()
        self.lose(self.record)
        b.run_host("promote", env={"SLUICE_FAILPOINT": "host_pending.after_mark=kill"}, code=1)
        b.run_host("promote", code=8)
        self.assertIn("could not take", b.run_host("backup", code=3).error["message"])
        b.boot()
        self.assertEqual(write(b, self.sound, 8, "sound"), "ok")
        self.assert_degraded("NOT_FOUND")
        words = ("restore", "--graph", "t", "--from")
        b.run_host(*words, b.path("nowhere"), code=8)
        b.run_host(*words, a.path("tenants"), env={"SLUICE_FAILPOINT": "host_pending.after_mark=kill"}, code=-9)
        self.assert_degraded("NOT_FOUND")
        b.run_host(*words, a.path("tenants"))
        self.assertFalse(b.accepts("t", self.reader))
        self.assert_goes_on(1, 2)

    def test_a_removal_can_be_undone_and_an_earlier_state_restored(self) -> None:
        self.a.kill()
        self.lose(self.data_file())
        b = self.b
        b.boot()
        b.run_host("promote", code=6)
        b.operator.remove("t", keep="1h")
        self.assertEqual(json.loads(self.server.get(self.bucket, self.record))["state"], "removed")
        b.fails("WRITER_BUSY", b.operator.restore, "t")
        b.until("it is back", lambda: json.loads(self.server.get(self.bucket, self.record))["state"] == "copied")
        self.assert_degraded("CORRUPT")
        b.run_host("restore", "--graph", "t", "--at", self.before)
        b.until("it is replaced", lambda: json.loads(self.server.get(self.bucket, self.record))["state"] == "removed")
        self.assertIn("a removed or replaced graph", b.command("host", "verify", "-c", "c.json", code=6).err)
        self.assert_goes_on(1)

    def test_deferred_tenants_outlive_their_promotion(self) -> None:
        b = self.b
        self.a.kill()
        b.serve(env={"SLUICE_TEST_COPY_WAIT": "1500"})
        b.until("it follows", lambda: b.fetch("/healthz")[1].startswith("ok"))
        released = self.hold(b, lambda request: self.key in request.key and request.method == "PUT")
        promotion = b.start("host", "promote", "-c", "c.json", env={"SLUICE_TEST_EAGER_KEYS": "0"})
        b.until("the other is served", lambda: write(b, self.sound, 8, "sound") in ("ok", "KEY_CONFLICT"))
        self.assertEqual(write(b, self.token, 9), "WRITER_BUSY")
        promotion.kill()
        b.finish(promotion)
        b.kill()
        released.set()
        b.boot(failpoint="host_pending.after_clear=kill")
        self.assert_goes_on(1, 2)
        self.assertIn("continuous copy died", b.read("log"))

    def test_requests_wait_for_a_deferred_tenant_and_its_feeds_go_on(self) -> None:
        a, b = self.a, self.b
        b.serve(env=PATIENT)
        b.until("it follows", lambda: b.fetch("/healthz")[1].startswith("ok") and b.ids("t", self.token) == [1, 2])
        feed = b.send("GET", "changes", graph="t", token=self.token, follow="true").getresponse()
        self.hide_promotions()
        released = self.hold(b, lambda request: self.key in request.key and request.method == "PUT")
        promotion = b.start("host", "promote", "-c", "c.json", env={"SLUICE_TEST_EAGER_KEYS": "0"})
        b.await_role("primary")
        self.assertEqual(b.graph_status("t")["state"], "working")
        self.assertEqual(write(a, self.token, 3), "ok")
        a.operator.revoke("t", "reader")
        late = a.operator.grant("t", "late")["token"]
        waiting = [
            b.send("POST", "mutate", insert(4), graph="t", token=self.token),
            *(b.send("GET", "count", graph="t", token=token) for token in (late, self.reader)),
        ]
        operator, impatient = b.connect(), b.connect()
        for client in operator, impatient:
            self.addCleanup(client.close)
            client.send("update_graph", graph="t", settings={"weight": 2})
        b.until("the other is served", lambda: write(b, self.sound, 8, "sound") in ("ok", "KEY_CONFLICT"))
        impatient.close()
        released.set()
        self.assertEqual([each.getresponse().status for each in waiting], [200, 200, 401])
        self.assertIn("result", operator.receive())
        self.assertEqual(b.finish(promotion).code, 0)
        keys = iter(lambda: json.loads(feed.readline()).get("key"), 4)
        self.assertIn(3, list(keys))
        self.assertEqual(b.ids("t", self.token), [1, 2, 3, 4])

    def test_a_replacement_has_what_the_old_primary_acknowledged_last(self) -> None:
        a, b = self.a, self.b
        self.hide_promotions()
        self.deny_tenant(b)
        b.run_host("promote", code=2)
        self.assertEqual(write(a, self.token, 3), "ok")
        a.operator.revoke("t", "reader")
        late = a.operator.grant("t", "late")["token"]
        b.proxy.rule = lambda request: None
        b.run_host("restore", "--graph", "t", "--from", a.path("tenants"))
        a.send("POST", "mutate", insert(4), graph="t", token=self.token)
        a.until("its round fails", lambda: f"copy-failed key={self.key} code=FENCED" in a.read("log"))
        b.boot()
        self.assertEqual((b.accepts("t", self.reader), b.ids("t", late)), (False, [1, 2, 3]))

    def withdraw_unseen(self) -> None:
        """The tenant is pending on b, which has not seen that the token `reader` has expired."""
        self.b.serve(env={"SLUICE_TEST_COPY_WAIT": "300"})
        self.deny_tenant(self.b)
        self.b.until("it follows", lambda: self.b.accepts("t", self.reader))
        self.a.operator.expire("t", "reader", self.before)
        self.a.kill()
        self.b.run_host("promote", code=2)

    def test_a_replacement_has_the_withdrawals_of_both_primaries(self) -> None:
        b = self.b
        self.withdraw_unseen()
        b.fails("IO", b.operator.revoke, "t", "app")
        b.kill()
        b.proxy.rule = lambda request: None
        b.run_host("restore", "--graph", "t", "--at", self.before)
        b.boot()
        self.assertEqual(b.names(), ["sound", "t"])
        self.assertEqual((b.accepts("t", self.reader), b.accepts("t", self.token)), (False, False))

    def test_an_undone_removal_has_the_old_primarys_withdrawals(self) -> None:
        b = self.b
        self.withdraw_unseen()
        b.fails("IO", lambda: b.operator.remove("t", keep="1h"))
        b.kill()
        b.proxy.rule = lambda request: None
        b.serve(env=PATIENT)
        b.until("it is removed", lambda: json.loads(self.server.get(self.bucket, self.record))["state"] == "removed")
        b.fails("WRITER_BUSY", b.operator.restore, "t")
        write_until_copied(b, self.token, 5)
        self.assertFalse(b.accepts("t", self.reader))

    @long_only
    def test_long_revocations_of_both_primaries_outlast_kills(self) -> None:
        a, b = self.a, self.b
        other = a.operator.grant("t", "other")["token"]
        b.serve(env={"SLUICE_TEST_COPY_WAIT": "300"})
        b.until("it follows", lambda: b.accepts("t", other))
        self.hide_promotions()
        self.deny_tenant(b)
        b.run_host("promote", code=2)
        b.fails("IO", b.operator.revoke, "t", "reader")
        a.operator.revoke("t", "other")
        b.kill()
        b.proxy.rule = lambda request: None
        b.boot(failpoint="host_pending.after_mark=kill")
        write_until_copied(b, self.token, 3)
        self.assertIn("continuous copy died", b.read("log"))
        self.assertEqual((b.accepts("t", self.reader), b.accepts("t", other)), (False, False))

    @long_only
    def test_long_a_tenant_stays_pending_through_three_promotions(self) -> None:
        self.hide_promotions()
        for row, machine in enumerate((self.b, self.host(), self.b), 10):
            machine.proxy.rule = lambda request: (
                (403, "AccessDenied") if self.key in request.key and request.method == "PUT" else None
            )
            machine.run_host("restore", "--take-over", code=2)
            self.assertEqual(write(self.a, self.token, row), "ok")
        self.b.proxy.rule = lambda request: None
        self.b.boot()
        write_until_copied(self.b, self.token, 5)
        self.assertEqual(self.b.ids("t", self.token), [1, 2, 5, 10, 11, 12])

    @long_only
    def test_long_the_standbys_own_state_replaces_a_damaged_root(self) -> None:
        self.a.kill()
        self.server.put(self.bucket, self.copy + "ROOT", b"damaged")
        self.b.run_host("promote", code=6)
        self.b.run_host("restore", "--graph", "t", "--from", "tenants")
        self.b.boot()
        self.assert_goes_on(1)

    @long_only
    def test_long_a_new_machine_degrades_a_tenant_without_root(self) -> None:
        self.a.kill()
        content = self.lose(self.copy + "ROOT")
        self.b = self.host()
        self.b.run_host("restore", "--take-over", code=8)
        self.b.boot()
        self.assert_degraded("NOT_FOUND")
        self.server.put(self.bucket, self.copy + "ROOT", content)
        self.assert_goes_on(1, 2)

    @long_only
    def test_long_a_new_machine_removes_a_tenant_with_a_damaged_record(self) -> None:
        self.a.kill()
        self.server.put(self.bucket, self.record, b"{")
        b = self.machine(lag_seconds=0.1, keep_removed="0s")
        b.run_host("restore", "--take-over", code=6)
        b.boot()
        b.operator.remove(self.key)
        b.until("its copy expires", lambda: not self.server.sizes(self.bucket, self.record))
        b.until("it is healthy", lambda: b.fetch("/healthz")[1].startswith("ok"))
        self.assertEqual(self.server.sizes(self.bucket, self.copy), {})

    @long_only
    def test_long_a_new_machine_finds_a_copy_without_record(self) -> None:
        self.a.kill()
        self.lose(self.record)
        b = self.host()
        b.run_host("restore", "--take-over", code=8)
        b.run_host("restore", "--graph", self.key, "--as", "found")
        b.boot()
        self.assertEqual(b.ids("found", b.operator.grant("found", "app")["token"]), [1, 2])

    @long_only
    def test_long_a_tenant_that_does_not_fit_leaves_room_for_the_others(self) -> None:
        if reason := disk.possible():
            self.skipTest(reason)
        a, b = self.a, self.host()
        self.addCleanup(disk.SmallDisk(b.path("image"), b.path("tenants"), 16).unmount)
        a.operator.create("big", {"nodes": {}, "open": True})
        path = a.path("tenants/" + a.operator.show("big")["entry"])
        a.command("query", path, "UNWIND range(1, 100000) AS i CREATE (:P {text: randomUUID() + randomUUID()})")
        a.end()
        b.write("tenants/ballast", "x" * (10 << 20))
        b.boot("--standby")
        self.addCleanup(b.leave_nobody)
        b.until("it knows", lambda: "would not take over 1 graph" in b.fetch("/healthz")[1])
        self.assertGreater(b.run_host("promote", "--dry-run").document["missing_bytes"], 0)
        self.assertEqual(b.run_host("promote", code=10).error["code"], "NO_SPACE")
        self.assertEqual(write(b, self.token, 3), "ok")
        os.remove(b.path("tenants/ballast"))
        b.until("it is taken over", lambda: b.fetch("/healthz")[1].startswith("ok"))


class OneHost(MachinesTest):
    def test_a_killed_backup_leaves_an_owner(self) -> None:
        """Kills at each passage of a failpoint while a lost archive is rewritten; in CI, at those of the host."""
        a = self.machine(lag_seconds=0.1, acknowledge="local")
        a.boot()
        a.tenant("t", 1)
        a.end()

        def back_up_anew(code: int, **env: str) -> None:
            for key in self.server.sizes(self.bucket):
                self.server.delete(self.bucket, key)
            a.run_host("backup", env=env, code=code)

        a.write("trace", "")
        back_up_anew(0, SLUICE_FAILPOINT_TRACE=a.path("trace"))
        passages = [line.split() for line in a.read("trace").splitlines() if not line.startswith("volume.")]
        self.assertIn(["host_term.before_swap", "1"], passages)
        for point, number in passages:
            if os.environ.get("SLUICE_LONG") or point.startswith("host_"):
                back_up_anew(-9, SLUICE_FAILPOINT=f"{point}=kill@{number}")
                if self.server.sizes(self.bucket):
                    self.assertIn("owner", json.loads(self.server.get(self.bucket, "backup/host.json")), point)
                a.run_host("backup")

    def test_a_restore_passes_over_a_record_that_is_deleted_meanwhile(self) -> None:
        a = self.machine()
        a.boot()
        a.tenant("t", 1)
        a.run_host("backup")
        swept = "backup/records/01900000-0000-7000-8000-000000000003.json"
        for words in (), ("--graph", "t"):
            b = self.machine()
            self.server.put(self.bucket, swept, b"{}")
            b.proxy.rule = lambda request: self.server.delete(self.bucket, swept) if swept in request.key else None
            self.assertEqual(b.run_host("restore", *words).document["graphs"], 1)
            if not words:  # only the search for a removed graph depends on every record
                a.operator.remove("t")
                a.run_host("backup")

    def test_a_starting_primary_repairs_a_damaged_root_or_record(self) -> None:
        a = self.machine(lag_seconds=0.1, acknowledge="copied", scrub_requests=10**9)
        a.boot()
        token = a.tenant("t", 1)
        key = a.operator.show("t")["entry"]
        root, record = f"backup/graphs/{key}/ROOT", f"backup/records/{key}.json"
        cases = [(root, record), (root,), (record,)]
        for row, files in enumerate(cases if os.environ.get("SLUICE_LONG") else cases[:1], 2):
            a.end()
            for file in files:
                self.server.put(self.bucket, file, b"damaged")
            a.boot()
            a.until("it is copied", lambda: a.status()["lag_seconds"] == 0, step=0.005)
            write_until_copied(a, token, row)
            self.assertEqual(a.run_host("verify").document["graphs"], 1)

    def test_a_dry_run_says_when_the_primary_was_last_heard(self) -> None:
        a, b = (self.machine(lag_seconds=0.1, heartbeat_seconds=0.2) for _ in range(2))
        a.boot()
        a.tenant("t")
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["t"])
        heard = {None}

        def count_beats() -> int:
            heard.add(b.run_host("promote", "--dry-run").document["last_heard"])
            return len(heard) - 1

        b.until("the time advances", lambda: count_beats() == 2)

    @long_only
    def test_long_a_pending_listed_graph_is_restored_beside_it_or_continues(self) -> None:
        a, b = (self.machine({"graphs": [{"path": "G"}]}, lag_seconds=0.1, acknowledge="copied") for _ in range(2))
        a.graphs("G")
        a.boot()
        a.command("query", "G", "CREATE (:P {id: 1})")
        b.boot("--standby")
        b.until("it follows", lambda: b.fetch("/healthz")[1].startswith("ok"))
        b.end()
        a.command("query", "G", "CREATE (:P {id: 2})")
        a.end()
        (root,) = (key for key in self.server.sizes(self.bucket) if key.endswith("/ROOT"))
        self.server.put(self.bucket, root, b"damaged")
        b.run_host("promote", code=6)
        b.command("query", "G", "CREATE (:P {id: 9})", code=5)
        b.run_host("restore", "--graph", "G", "--as", "found", "--from", a.path("G"))
        for key in self.server.sizes(self.bucket):
            if root.split("/")[2] in key:
                self.server.delete(self.bucket, key)
        b.boot()
        self.assertEqual(b.ids("found", b.operator.grant("found", "app")["token"]), [1, 2])
        b.until("it is taken over", lambda: b.fetch("/healthz")[1].startswith("ok"))
        b.command("query", "G", "CREATE (:P {id: 3})")
        self.assertEqual(b.run_host("verify").document["graphs"], 2)

    def test_the_stored_marks(self) -> None:
        a = self.machine()
        shutil.copytree(FIXTURE, a.path("tenants"))
        for folder, _, files in os.walk(a.path("tenants")):
            for name in ".", *files:
                os.chmod(os.path.join(folder, name), 0o700)
        a.boot()
        self.assertEqual(a.operator.show("t")["problem"], "the host could not take this graph over: a file is missing")


if __name__ == "__main__":
    main()
