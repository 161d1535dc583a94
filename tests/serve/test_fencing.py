#!/usr/bin/env python3
"""Disk images, old backups, direct writers and replaced hosts change nothing that belongs to the primary."""

import json
import itertools
import os
import shutil
import socket
import threading
import time
import unittest
from typing import Any

import support.package  # noqa: F401
import sluice
from machines import Machine, MachinesTest
from serving import insert
from support.program import TIMEOUT, main
from support.seeds import noise_text


def write(machine: Machine, token: str, key: int, tenant: str = "t") -> str:
    reply = machine.ask("POST", "mutate", insert(key), graph=tenant, token=token)
    return "ok" if reply.status == 200 else reply.outcome[1]


def path_of(machine: Machine) -> str:
    return machine.path("tenants/" + machine.operator.show("t")["entry"])


class Fencing(MachinesTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def host(self, **backup: Any) -> Machine:
        return self.machine(**{"lag_seconds": 0.1, "acknowledge": "copied", "keep_removed": "0s", **backup})

    def image(self, original: Machine) -> Machine:
        twin = self.host()
        original.image_to(twin)
        original.wake()
        return twin

    def test_an_image_follows_or_replaces_its_original(self) -> None:
        a = self.host()
        a.boot()
        token, other = a.tenant("t", 1), a.tenant("u", 1)
        b = self.image(a)
        b.boot("--standby")
        self.assertEqual([write(b, token, 9), write(a, token, 2)], ["FENCED", "ok"])
        b.until("it follows", lambda: b.ids("t", token) == [1, 2])
        # Only the terms of the copies can stop it now.
        a.proxy.rule = lambda request: (403, "AccessDenied") if request.key.endswith("host.json") else None
        c = self.image(a)
        c.boot()
        self.assertEqual(write(c, token, 3), "ok")
        waiting = a.send("POST", "mutate", insert(9), graph="u", token=other)
        a.until("its round is refused", lambda: "code=FENCED" in a.read("log"))
        a.proxy.rule = lambda request: None
        self.assertEqual(waiting.getresponse().status, 503)

    def test_a_replaced_host_lets_no_write_wait_for_room(self) -> None:
        a = self.host()
        a.boot()
        retention = {"keep": 9, "fit_quota": True}
        token, other = a.tenant("t", mode="queued", quota="8M", retention=retention), a.tenant("u")
        row = {"op": "insert", "node": "P", "set": {"id": 1, "v": noise_text(2_000_000)}}
        a.ok("POST", "mutate", json.dumps(row), graph="t", token=token)
        source, feeder = (self.enterContext(end) for end in socket.socketpair())
        load = a.connect().submit("t", "load", {"inputs": ["P=-"]}, [source.fileno()], inputs=["-"], once=True)
        self.addCleanup(load.close)
        source.close()
        a.until("the load runs, so it cannot be cancelled", lambda: a.graph_status("t")["running"] == 1)
        twin = self.image(a)
        twin.boot()
        self.assertEqual(write(twin, other, 2, "u"), "ok")  # so it has taken over the copy
        self.assertNotEqual(write(a, other, 1, "u"), "ok")
        a.await_role("fenced")
        rows = "".join(f"{key},{noise_text(100_000)}\n" for key in range(2, 162))  # twice the quota
        feeder.sendall(("id,v\n" + rows).encode())
        feeder.close()
        self.assertIn("FENCED", json.dumps(load.receive()))

    def test_an_outdated_image_does_not_disturb_the_primary(self) -> None:
        a = self.host()
        a.boot()
        token, _ = a.tenant("t", 1), a.tenant("gone", 1)
        revoked = a.operator.grant("t", "reader")["token"]
        for change in (
            lambda: write(a, token, 2),
            lambda: a.tenant("new"),
            lambda: a.operator.remove("gone"),
            lambda: a.operator.revoke("t", "reader"),
        ):
            a.until("all is copied", lambda: a.status()["lag_seconds"] == 0)
            b = self.image(a)
            change()
            b.boot()
            self.assertEqual(write(b, token, 9), "FENCED")
            b.end()
        self.assertEqual(write(a, token, 3), "ok")
        b.run_host("restore", "--take-over")
        b.boot()
        self.assertEqual((b.ids("t", token), b.accepts("t", revoked)), ([1, 2, 3], False))

    def test_an_image_notices_a_write_during_its_claim(self) -> None:
        a = self.host()
        a.boot()
        token, replies = a.tenant("t", 1), []
        b = self.image(a)

        def write_first(request: Any) -> None:
            if request.method == "PUT" and not replies:
                replies.append(write(a, token, 2))

        b.proxy.rule = write_first
        b.boot()
        self.assertEqual((write(b, token, 9), replies), ("FENCED", ["ok"]))
        self.assertEqual((write(a, token, 3), a.ids("t", token)), ("ok", [1, 2, 3]))

    def test_an_unfinished_claim_does_not_fence_a_stopped_original(self) -> None:
        a = self.host()
        a.boot()
        token = a.tenant("t", 1)
        b = self.image(a)
        a.end()
        b.boot(failpoint="host_promote.after_raise=kill")
        b.until("it is killed", lambda: "died" in b.read("log"))
        b.kill()
        self.assertEqual(a.run_host("backup", code=3).error["code"], "WRITER_BUSY")
        a.boot()
        b.boot()
        self.assertEqual([write(a, token, 2), write(b, token, 9)], ["ok", "FENCED"])

    def test_a_claim_that_finishes_first_is_not_undone(self) -> None:
        a = self.host()
        a.boot()
        token, waiting = a.tenant("t", 1), []
        b = self.image(a)
        claiming, finished = threading.Event(), threading.Event()
        self.addCleanup(finished.set)

        def hold_original(request: Any) -> None:
            if request.key.endswith("host.json") and b'"previous"' in request.body:
                claiming.set()
                finished.wait(TIMEOUT)

        def hold_image(request: Any) -> None:
            raised = any(each.method == "PUT" and each.key.endswith("ROOT") for each in b.proxy.requests)
            if raised and request.key.endswith("host.json") and not waiting:
                a.proxy.rule = hold_original
                a.wake()
                waiting.append(a.send("POST", "mutate", insert(9), graph="t", token=token))
                claiming.wait(TIMEOUT)

        a.freeze()
        b.proxy.rule = hold_image
        b.boot()
        b.until("its claim ends", lambda: b.status()["lag_seconds"] == 0)
        finished.set()
        self.assertEqual((waiting[0].getresponse().status, write(b, token, 2)), (503, "ok"))

    def test_a_start_takes_four_requests_for_an_idle_tenant(self) -> None:
        a = self.host()
        a.boot()
        a.tenant("t", 1)
        key = os.path.basename(path_of(a))
        for _ in range(2):
            a.end()
            a.proxy.requests.clear()
            a.boot()
            a.until("its claim ends", lambda: a.status()["lag_seconds"] == 0)
        requests = list(a.proxy.requests)
        swaps = [at for at, each in enumerate(requests) if each.method == "PUT" and each.key.endswith("host.json")]
        self.assertEqual([each.method for each in requests[: swaps[1]] if key in each.key], ["GET", "PUT"] * 2)

    def test_a_lost_record_is_not_taken_for_a_deletion(self) -> None:
        a, b = (self.host(destination=self.path("backup")) for _ in range(2))
        a.boot()
        token, _ = a.tenant("t", 1), a.tenant("gone")
        record = self.path(f"backup/records/{os.path.basename(path_of(a))}.json")
        a.operator.remove("gone")
        a.end()
        for key, machine in enumerate((a, b), 2):
            if machine is b:
                b.run_host("restore", "--take-over")
            os.remove(record)
            machine.boot()
            self.assertEqual(write(machine, token, key), "ok")
            machine.end()

    def test_a_removed_copy_may_outlive_its_revision(self) -> None:
        a = self.host(destination=self.path("backup"), keep_removed="500d")
        a.boot()
        token, _ = a.tenant("u", 1), a.tenant("t")
        path = path_of(a)
        a.operator.remove("t")
        a.until("its files are gone", lambda: not os.path.exists(path))
        a.end()
        os.remove(a.path(f"tenants/.revisions/{os.path.basename(path)}.json"))  # as after 400 days
        a.boot()
        self.assertEqual(write(a, token, 2, "u"), "ok")

    @unittest.skipUnless(os.environ.get("SLUICE_LONG"), "waits for a minute")
    def test_an_idle_primary_detects_its_replacement(self) -> None:
        a, b = self.host(), self.host()
        a.boot()
        time.sleep(2)  # for its last publication
        b.run_host("restore", "--take-over")
        time.sleep(60)
        a.until("it is fenced", lambda: a.status()["role"] == "fenced")

    def test_a_killed_claim_keeps_uncopied_commits(self) -> None:
        a = self.host(destination=self.path("backup"))
        a.boot()
        token, path = a.tenant("t", 1), path_of(a)
        a.end()
        a.command("host", "release", path)
        a.command("query", path, "CREATE (:P {id: 2})")
        a.boot("--standby")
        a.run_host("promote", env={"SLUICE_FAILPOINT": "host_term.after_swap=kill"}, code=-9)
        self.assertEqual(write(a, token, 9), "FENCED")
        a.run_host("promote")
        self.assertEqual(write(a, token, 3), "ok")
        for point in (
            "host_term.before_swap",
            "host_term.after_swap",
            "host_promote.after_raise",
            "host_promote.before_admit",
        ):
            a.kill()
            a.boot(failpoint=point + "=kill")
            a.until("it is killed", lambda: "died" in a.read("log"))
        a.kill()
        a.boot()
        self.assertEqual((write(a, token, 4), a.ids("t", token)), ("ok", [1, 2, 3, 4]))

    def test_a_primary_is_not_fenced_by_its_earlier_backup(self) -> None:
        a = self.host(destination=self.path("backup"))
        a.run_host("backup")
        a.boot()
        a.tenant("t", 1)
        a.freeze()
        shutil.copytree(self.path("backup"), self.path("earlier"))
        a.wake()
        token = a.tenant("later", 1)
        a.end()
        shutil.rmtree(self.path("backup"))
        os.rename(self.path("earlier"), self.path("backup"))
        a.boot()
        self.assertEqual(write(a, token, 2, "later"), "ok")

    def test_direct_writers_are_refused_except_on_the_primary(self) -> None:
        a, b = self.host(acknowledge="local"), self.host(acknowledge="local")
        a.boot()
        token, released = a.tenant("t", 1), threading.Event()
        self.addCleanup(released.set)
        a.operator.backup()  # the copy is asynchronous
        b.proxy.rule = lambda request: None if "/graphs/" not in request.key or released.wait(TIMEOUT) else "late"
        b.boot("--standby")
        self.assertRegex(b.fetch("/healthz")[1], "^loading")
        released.set()
        b.until("it is healthy", lambda: b.fetch("/healthz")[1].startswith("ok"))
        self.assertEqual(b.ids("t", token), [1])
        path, keys = path_of(a), itertools.count(10)
        with sluice.Graph.open(path) as old, sluice.Graph.open(path_of(b)) as new:
            old.query("CREATE (:P {id: 2})")
            b.fails("FENCED", new.query, "CREATE (:P {id: 9})")
            b.run_host("promote")
            new.query("CREATE (:P {id: 3})")
            a.until("it is fenced", lambda: write(a, token, next(keys)) == "FENCED")
            a.until("it refuses direct writers", lambda: os.path.exists(path + "/cache/fenced"))
            a.fails("FENCED", old.query, "CREATE (:P {id: 9})")
        a.end()
        a.write("p.csv", "id,v\n9,x\n")
        for words in ("load", path, "P=p.csv"), ("branch", "create", path, "side"), ("gc", path, "--keep", "1"):
            self.assertEqual(a.command(*words, "--json", code=5).error["code"], "FENCED")
        a.command("backup", path, "free")
        a.command("load", "free", "P=p.csv")

    def test_a_replaced_host_does_not_recreate_a_copy(self) -> None:
        a, b = (self.host(destination=self.path("backup")) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        copy = self.path("backup/graphs/" + os.path.basename(path_of(a)))
        b.boot("--standby")
        b.until("it follows", lambda: b.accepts("t", token))
        b.run_host("promote")
        b.end()
        shutil.rmtree(copy)
        self.assertEqual((write(a, token, 9), os.path.exists(copy)), ("FENCED", False))

    def test_a_takeover_revives_no_token(self) -> None:
        for owned in False, True:
            backup = self.path(f"backup-{owned}")
            a, snapshot = (self.machine(destination=backup) for _ in range(2))
            a.run_host("backup")
            if owned:
                a.run_host("restore", "--take-over")
            a.boot()
            token, revoked = a.tenant("t", 1), a.operator.grant("t", "reader")["token"]
            a.run_host("backup")
            shutil.copytree(backup, backup + ".old")
            a.image_to(snapshot)
            a.wake()
            a.operator.revoke("t", "reader")
            a.end()
            a.run_host("backup")
            if owned:
                self.assertEqual(snapshot.run_host("backup", code=5).error["code"], "FENCED")
            snapshot.run_host("restore", "--take-over")
            a.run_host("restore", backup + ".old", "--take-over")
            for machine in a, snapshot:
                machine.boot()
                self.assertEqual([machine.accepts("t", each) for each in (token, revoked)], [True, False])

    def test_a_plain_backup_leaves_the_kept_states(self) -> None:
        a = self.machine(keep_seconds=3600, destination=self.path("backup"))
        a.boot()
        a.tenant("t", 1)
        path = path_of(a)
        a.end()
        a.run_host("backup")
        before = a.run_host("list").document["copies"][0]["kept_since"]
        a.command("backup", path, self.path("backup/graphs/" + os.path.basename(path)))
        self.assertEqual(a.run_host("list").document["copies"][0]["kept_since"], before or "a time")


if __name__ == "__main__":
    main()
