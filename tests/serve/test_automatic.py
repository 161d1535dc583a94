#!/usr/bin/env python3
"""Hosts learn of each other by heartbeats, and an armed standby replaces a primary only if that is silent."""

import ctypes
import itertools
import json
import os
import re
import select
import shutil
import signal
import socket
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import support.package  # noqa: F401
from copy_work import CopyTest
from machines import Machine
from support.program import TIMEOUT, main
from support.s3_proxy import Request
from test_fencing import write

FIXTURE = Path(__file__).resolve().parent / "fixtures/heartbeats"
ARMED = ("--standby", "--promote-after", "1.5")
PATIENT = ("--standby", "--promote-after", "600")
PTRACE_ATTACH, PTRACE_DETACH = 16, 17
DENIED = (403, "AccessDenied")
LONG = bool(os.environ.get("SLUICE_LONG"))
slow = unittest.skipUnless(LONG, "waits for several silences")


def health(machine: Machine) -> str:
    return str(machine.fetch("/healthz")[1])


def deny_writes(request: Request) -> tuple[int, str] | None:
    return DENIED if request.method == "PUT" else None


def limit_terms(highest: int, *machines: Machine) -> None:
    """Keeps them from replacing a primary that other tests starve. The long form has the machine to itself."""

    def deny_higher(request: Request) -> tuple[int, str] | None:
        is_swap = (request.method, request.key) == ("PUT", "backup/host.json")
        return DENIED if is_swap and int(json.loads(request.body)["term"]) > highest else None

    for machine in () if LONG else machines:
        machine.proxy.rule = deny_higher


class Hosts(CopyTest):
    def make(self, **backup: Any) -> Machine:
        return self.machine(**{"lag_seconds": 0.3, "heartbeat_seconds": 0.2, "acknowledge": "copied", **backup})

    def primary(self, *flags: str, **backup: Any) -> Machine:
        self.host = self.make(**backup)
        self.host.boot(*flags)
        self.token = self.host.tenant("t", 1)
        return self.host

    def standby(self, flags: tuple[str, ...] = ARMED, failpoint: str = "", **backup: Any) -> Machine:
        machine = self.make(**backup)
        machine.boot(*flags, failpoint=failpoint)
        self.expect(machine, "failover=armed" if "--promote-after" in flags else "ok\n")
        return machine

    def poll(self, machine: Machine, what: str, condition: Callable[[], object]) -> None:
        try:
            machine.until(what, condition, pause=0.05)
        except AssertionError:
            self.fail(f"no {what}:\n{health(machine)}{machine.read('log')}")

    def expect(self, machine: Machine, text: str) -> None:
        self.poll(machine, text, lambda: text in health(machine))

    def stays_standby(self, machine: Machine, silence: float) -> None:
        self.poll(machine, "silence", lambda: machine.status().get("primary_silence_seconds", silence) >= silence)
        self.assertNotIn("promotion-started", machine.read("log"))

    def await_checks(self, machine: Machine, count: int) -> None:
        requests = machine.proxy.requests
        requests.clear()
        self.poll(machine, "checks", lambda: sum("hosts/term-" in each.key for each in requests) >= count)

    def reconfigure(self, machine: Machine, signals: bool = False, **backup: Any) -> None:
        config = json.loads(machine.read("c.json"))
        members = {name: value for name, value in {**config["backup"], **backup}.items() if value is not None}
        machine.write("c.json", {**config, "backup": members})
        if signals:  # the command fails on a degraded host
            machine.server.send_signal(signal.SIGHUP)
        elif machine.server.poll() is None:
            machine.command("reload", env={"SLUICE_SOCKET": machine.socket_path})

    def heartbeats(self) -> list[str]:
        return sorted(os.path.basename(key) for key in self.server.sizes(self.bucket, "backup/hosts/"))


class Heartbeats(Hosts):
    def test_each_side_reports_the_loss_of_the_other(self) -> None:
        a, b = self.primary(), self.standby(PATIENT)
        self.expect(a, "standbys=1")
        self.assertRegex(a.fetch("/metrics")[1], r"\nsluice_standbys [01]\b")
        b.proxy.rule = lambda request: DENIED if "/graphs/" in request.key else None
        self.assertEqual(write(a, self.token, 2), "ok")
        self.expect(a, "degraded: no standby follows")
        self.poll(a, "status 200", lambda: (a.status()["standbys"], a.fetch("/healthz")[0]) == (0, 200))
        self.reconfigure(a)  # another host's trouble does not fail a reload
        b.proxy.rule = None
        self.poll(b, "rows", lambda: b.ids("t", self.token) == [1, 2])
        self.reconfigure(a, acknowledge="local")
        self.expect(b, "backup.accept_loss")
        self.reconfigure(a, acknowledge="copied")
        self.expect(b, "ok\n")
        a.proxy.rule = lambda request: DENIED
        self.expect(b, "degraded: the primary is silent")
        self.poll(b, "gauge", lambda: re.search(r"\nsluice_primary_silence_seconds [1-9]", b.fetch("/metrics")[1]))
        self.assertEqual((b.ids("t", self.token), b.fetch("/healthz?role=standby")[0]), ([1, 2], 200))

    def test_without_automatic_failover_the_loss_of_the_other_side_is_no_fault(self) -> None:
        a, b = self.primary(), self.standby(("--standby",))
        self.expect(a, "standbys=1")
        b.proxy.rule = deny_writes
        self.expect(a, "standbys=0")
        self.await_checks(a, 6)
        self.assertRegex(health(a), "^ok\nrole=primary")
        a.kill()
        self.stays_standby(b, 1.7)
        self.assertRegex(health(b), "^ok\nrole=standby")

    def test_the_primary_beats_as_fast_as_its_standbys_need(self) -> None:
        settings = {"destination": self.path("copy"), "heartbeat_seconds": 2}
        a, b = self.primary(**settings), self.standby(("--standby", "--promote-after", "5"), **settings)
        self.expect(b, "promote_after_seconds=5.000")
        b.end()
        self.poll(a, "slower beat", lambda: '"interval_ms":"2000"' in self.read("copy/hosts/term-1.json"))

    def test_stored_heartbeats_are_read_and_swept(self) -> None:
        shutil.copytree(FIXTURE, self.path("copy"))
        b = self.make(destination=self.path("copy"))
        b.boot(*ARMED, failpoint="host_heartbeat.before_delete=kill@1")
        self.expect(b, "failover=armed promote_after_seconds=61.500")
        b.run_host("promote")
        self.poll(b, "sweep", lambda: os.listdir(self.path("copy/hosts")) == ["term-2.json"])
        self.assertIn("sentinel-died", b.read("log"))
        stored = json.loads((FIXTURE / "hosts/term-1.json").read_text())
        b.end()
        self.assertEqual(
            {**json.loads(self.read("copy/hosts/term-2.json")), "nonce": 0, "time": 0, "wait_ms": "0"},
            {**stored, "nonce": 0, "time": 0},
        )

    def test_invalid_settings_are_refused(self) -> None:
        check = ("serve", "--config", "c.json", "--check")
        machine = self.make(heartbeat_seconds=0)
        for value in "0", "nan", "3x", "1e9":
            self.assertIn("from 0.1 to 86400", machine.command(*check, "--promote-after", value, code=2).err)
        self.assertIn("with heartbeats", machine.command(*check, *ARMED, code=2).err)

    @slow
    def test_long_an_idle_host_sweeps_versions_and_vanished_standbys(self) -> None:
        self.set_versioning("Enabled")
        a, b = self.primary(keep_seconds=1), self.standby(PATIENT)
        self.expect(a, "standbys=1")
        b.kill()
        self.expect(a, "no standby follows")
        self.wait("the deletion", lambda: self.heartbeats() == ["term-1.json"])
        self.await_checks(a, 15)
        self.wait("the sweep", lambda: len(old := self.old_versions()) < 10 and "standby" not in str(old))

    @slow
    def test_long_a_host_that_ends_its_heartbeats_disarms_the_standby(self) -> None:
        a, b = self.primary(), self.standby()
        for change in {"heartbeat_seconds": 0}, {"heartbeat_seconds": None, "lag_seconds": None, "acknowledge": None}:
            self.reconfigure(a, **change)
            self.expect(b, "announces no heartbeat")
            self.reconfigure(a, heartbeat_seconds=0.2, lag_seconds=0.3, acknowledge="copied")
            self.expect(b, "failover=armed")
        a.end()
        self.reconfigure(a, **change)
        a.boot()
        self.expect(b, "announces no heartbeat")


class Promotion(Hosts):
    def test_one_of_two_standbys_replaces_a_frozen_supervisor_which_then_rejoins(self) -> None:
        flags = ("--promote-after", "4")
        a, pair = self.primary(*flags), [self.make(), self.make()]
        limit_terms(1, *pair)
        for machine, role in zip(pair, ((), ("--standby",))):
            machine.boot(*role, *flags)
            self.expect(machine, "failover=armed")
        limit_terms(2, a, *pair)
        a.server.send_signal(signal.SIGSTOP)
        self.poll(pair[0], "primary", lambda: any("role=primary" in health(each) for each in pair))
        winner, loser = sorted(pair, key=lambda each: each.status()["role"])
        self.assertEqual(write(winner, self.token, 2), "ok")
        a.wake()
        self.expect(a, "failover=armed")
        self.expect(winner, "standbys=2")
        self.poll(a, "rows", lambda: a.ids("t", self.token) == [1, 2])
        self.assertEqual((winner.status()["term"], write(loser, self.token, 3)), (2, "FENCED"))
        winner.end()
        limit_terms(3, winner)
        winner.boot(*ARMED)
        self.expect(winner, "role=primary term=3")
        self.assertEqual(write(winner, self.token, 3), "ok")

    def test_a_standby_is_unarmed_while_its_checks_lag_but_takes_over_despite_retries(self) -> None:
        a, b, numbers = self.primary(), self.make(), itertools.count()
        limit_terms(1, b)
        b.boot("--standby", "--promote-after", "2")
        self.expect(b, "failover=armed")
        # Each request is within its limit, but a check has at least two.
        b.proxy.rule = lambda request: self.clock.skip(0.6) if request.key.startswith("backup/host") else None
        a.kill()
        self.expect(b, "fail or lag too often")
        b.proxy.rule = lambda request: (503, "SlowDown") if "hosts/" in request.key and next(numbers) % 5 == 0 else None
        self.expect(b, "role=primary")

    def test_a_new_host_does_not_pass_for_the_primary_before_it_has_reached_the_copy(self) -> None:
        a, b = self.make(), self.make()
        for machine, role in (a, "primary"), (b, "standby"):
            machine.cut()
            machine.boot("--promote-after", "600")
            self.expect(machine, "role=primary term=0")
            self.assertEqual(machine.fetch("/healthz?role=primary")[0], 503)
            machine.proxy.rule = None
            self.poll(machine, role, lambda host=machine, role=role: host.fetch(f"/healthz?role={role}")[0] == 200)

    def test_a_store_that_refuses_writes_starts_no_promotion(self) -> None:
        a, b = self.primary(), self.make()
        b.proxy.rule = None if LONG else deny_writes  # while it is armed, it may replace a starved primary
        b.boot(*ARMED)
        self.expect(b, "failover=armed" if LONG else "cannot write to the copy")
        a.proxy.rule = b.proxy.rule = deny_writes
        self.expect(b, "cannot write to the copy")
        self.stays_standby(b, 3.5)
        a.proxy.rule = b.proxy.rule = None
        self.expect(b, "ok\n")
        if LONG:
            self.assertNotIn("promotion-started", b.read("log"))

    @slow
    def test_long_a_last_heartbeat_that_hangs_is_repeated(self) -> None:
        a, b = self.primary(restart_seconds=100), self.standby(PATIENT)
        self.expect(a, "standbys=1")
        delays = iter([2])

        def lose_the_first(request: Request) -> str | None:
            if b'"stopped"' in request.body and (seconds := next(delays, 0)):
                time.sleep(seconds)
                return "drop-request"
            return None

        a.proxy.rule = lose_the_first
        a.end()
        self.expect(b, "promote_after_seconds=700.000")

    def crash_repeatedly(self, *flags: str) -> None:
        a, b = self.primary(destination=self.path("copy")), self.standby(PATIENT, destination=self.path("copy"))
        for crashes in 1, 2:
            a.kill()
            a.boot(*flags)
            beat, text = Path(self.path(f"copy/hosts/term-{crashes + 1}.json")), f'"crashes":"{crashes}"'
            self.poll(a, text, lambda beat=beat, text=text: beat.exists() and text in beat.read_text())
        self.assertNotIn("promotion-started", b.read("log"))
        a.kill()
        a.boot(*flags)
        self.expect(b, "role=primary")
        self.assertEqual((write(b, self.token, 2), b.ids("t", self.token)), ("ok", [1, 2]))

    @slow
    def test_long_a_primary_in_a_crash_loop_is_replaced(self) -> None:
        self.crash_repeatedly()

    def test_a_primary_whose_starts_fail_gets_no_grace_period(self) -> None:
        a, b = self.primary(), self.standby(PATIENT)
        a.kill()

        def is_replaced_after_start() -> bool:
            self.assertIn("cannot listen", a.finish(a.start("serve", "--config", "c.json")).err)
            time.sleep(0.5)  # as a service manager pauses
            return "role=primary" in health(b)

        with socket.create_server(("127.0.0.1", a.port)):
            self.poll(b, "promotion", is_replaced_after_start)

    @slow
    def test_long_a_primary_that_resumes_in_a_crash_loop_is_replaced(self) -> None:
        self.crash_repeatedly(*PATIENT)

    @slow
    def test_long_a_primary_whose_supervisor_hangs_is_replaced(self) -> None:
        a, b = self.primary(), self.standby()
        ptrace = ctypes.CDLL(None).ptrace  # a traced process does not count as stopped
        self.assertEqual(ptrace(PTRACE_ATTACH, a.server.pid, None, None), 0)
        self.addCleanup(ptrace, PTRACE_DETACH, a.server.pid, None, None)
        os.waitpid(a.server.pid, 0)
        self.expect(b, "role=primary term=2")

    @slow
    def test_long_uncopied_local_commits_disarm_the_standby_across_a_restart_and_a_reload(self) -> None:
        a, b = self.primary(acknowledge="local"), self.make()
        b.boot(*PATIENT)
        self.expect(b, "backup.accept_loss")
        a.kill()
        beats: list[bytes] = []
        a.proxy.rule = lambda request: beats.append(request.body) if "hosts/term-" in request.key else None
        a.boot()
        self.poll(a, "claim", lambda: "term=2 lag_seconds=0.000" in health(a) and any(beats))
        self.assertEqual({json.loads(beat)["local_graphs"] for beat in beats if beat}, {"1"})
        a.proxy.rule = lambda request: DENIED if "/graphs/" in request.key else None
        self.assertEqual(write(a, self.token, 2), "ok")
        self.reconfigure(a, signals=True, acknowledge="copied")
        self.await_checks(b, 5)
        self.assertNotIn("failover-armed", b.read("log"))
        a.proxy.rule = None
        self.expect(b, "failover=armed")

    def test_a_local_tenant_disarms_the_standby_unless_the_loss_is_accepted(self) -> None:
        a = self.primary(destination=self.path("copy"), acknowledge="local")
        b = self.make(destination=self.path("copy"))
        b.boot(*ARMED)  # its own file says "copied"
        self.expect(b, "backup.accept_loss")
        a.kill()
        self.stays_standby(b, 3.2)
        self.assertRegex(b.read("log"), "failover-unarmed.*accept_loss")
        self.reconfigure(b, accept_loss=True)
        self.expect(b, "role=primary term=2")

    @slow
    def test_long_a_store_that_hangs_or_is_down_starts_no_promotion(self) -> None:
        a, b = self.primary(), self.standby()
        ended = threading.Event()
        self.addCleanup(ended.set)
        hangs = lambda request: ended.wait(TIMEOUT) and "drop-request" if "hosts/" in request.key else None  # noqa: E731
        for rule in hangs, lambda request: "drop-request":
            a.proxy.rule = b.proxy.rule = rule
            self.stays_standby(b, 5)
            a.proxy.rule = b.proxy.rule = None
            self.await_checks(b, 25)
        self.assertNotIn("promotion-started", b.read("log"))

    def test_a_primary_that_hands_over_is_replaced_without_a_wait(self) -> None:
        a, b = self.primary(hand_over=True), self.standby(PATIENT, hand_over=True)
        a.end()
        self.expect(b, "role=primary term=2")
        self.assertEqual(b.ids("t", self.token), [1])
        self.reconfigure(a, restart_seconds=5)
        self.assertIn("no standby waits", a.say(a.start("serve", "--config", "c.json", "--check")).err)

    def test_the_last_heartbeat_does_not_wait_for_a_slow_client(self) -> None:
        a, is_connected = self.primary(hand_over=True), []
        client = self.enterContext(socket.create_connection(("127.0.0.1", a.port), TIMEOUT))
        client.sendall(b"POST /v1/graphs/t/token_create HTTP/1.1\r\nHost: 127.0.0.1\r\nExpect: 100-continue\r\n"
                       b"Authorization: Bearer operator\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n")
        self.assertIn(b" 100 ", client.recv(100))

        def observe(request: Request) -> None:
            if "hosts/term-" in request.key and b'"stopped"' in request.body:
                is_connected.append(not select.select([client], [], [], 0)[0])

        a.proxy.rule = observe
        a.end()
        self.assertEqual(is_connected[:1], [True])

    def test_a_stopping_primary_starts_no_takeover(self) -> None:
        a, b = self.primary(), self.make(acknowledge="local", accept_loss=True)
        a.tenant("idle")
        idle, attempts, beats = a.operator.show("idle")["entry"], [], threading.Semaphore(0)
        holds_round = threading.Event()

        def prolong_exit(request: Request) -> tuple[int, str] | None:
            """The takeover fails once the exit has begun, and the last round outlasts the pause before a retry."""
            if request.method == "PUT" and "hosts/term-" in request.key and "event=draining" in b.read("log"):
                beats.release()
            elif request.method == "PUT" and f"records/{idle}" in request.key:
                attempts.append(request)
                b.until("it drains", lambda: "event=draining" in b.read("log"))
                return DENIED
            elif request.method == "PUT" and request.key.endswith("/ROOT") and holds_round.is_set():
                holds_round.clear()
                for _ in range(6):
                    beats.acquire(timeout=TIMEOUT)
            return None

        b.environment["SLUICE_TEST_EAGER_KEYS"] = "0"
        b.proxy.rule = prolong_exit
        b.boot(*ARMED)
        self.expect(b, "failover=armed")
        a.kill()
        self.poll(b, "takeover", lambda: attempts and write(b, self.token, 2) == "ok")
        holds_round.set()
        self.assertEqual(write(b, self.token, 3), "ok")
        b.end()
        self.assertEqual((len(attempts), holds_round.is_set()), (1, False))

    @slow
    def test_long_a_stopped_primary_is_replaced_after_its_grace_period(self) -> None:
        a, b = self.primary(restart_seconds=5), self.standby()
        a.end()
        self.stays_standby(b, 4)
        self.expect(b, "role=primary term=2")
        b.kill()
        b.boot(*ARMED)
        self.expect(b, "role=primary term=3")

    @slow
    def test_long_another_standby_follows_a_promotion_that_died(self) -> None:
        a, b = self.primary(), self.standby(failpoint="host_term.after_swap=kill")
        c = self.standby(("--standby", "--promote-after", "3"))
        a.kill()
        self.expect(c, "role=primary term=3")
        self.assertIn("promotion-failed", b.read("log"))
        self.assertEqual(c.ids("t", self.token), [1])

    @slow
    def test_long_a_standby_that_lacks_a_tenant_yields(self) -> None:
        a, b, c = self.primary(), self.standby(), self.standby(("--standby", "--promote-after", "4"))
        b.proxy.rule = lambda request: DENIED if "/graphs/" in request.key else None
        self.assertEqual(write(a, self.token, 2), "ok")
        self.expect(b, "yields")
        a.kill()
        self.expect(c, "role=primary term=2")
        self.assertNotIn("promotion-started", b.read("log"))

    @slow
    def test_long_a_slow_claim_or_takeover_is_not_interrupted(self) -> None:
        a, b, c = self.primary(restart_seconds=2), self.standby(), self.make()
        delays = lambda request: time.sleep(5) if request.method == "PUT" and "records/" in request.key else None  # noqa: E731
        a.end()
        a.proxy.rule = c.proxy.rule = delays
        a.boot()
        self.expect(a, "term=2")
        c.run_host("restore", "--take-over")
        self.expect(a, "fenced")
        self.stays_standby(b, 3)

    @slow
    def test_long_a_deferred_tenant_does_not_make_the_copy_late(self) -> None:
        a, b, ended = self.primary(), self.make(), threading.Event()
        self.addCleanup(ended.set)
        b.environment["SLUICE_TEST_EAGER_KEYS"] = "0"

        def hold_takeovers(request: Request) -> None:
            if request.method == "PUT" and "records/" in request.key:
                ended.wait(TIMEOUT)

        b.proxy.rule = hold_takeovers
        b.boot(*ARMED)
        self.expect(b, "failover=armed")
        a.kill()
        self.expect(b, "role=primary")
        self.poll(b, "lag", lambda: b.status()["lag_seconds"] > 11)
        self.assertNotIn("is late", health(b))

    @slow
    def test_long_a_frozen_fetch_does_not_block_the_promotion(self) -> None:
        a, b = self.primary(), self.standby()
        began, ended = threading.Event(), threading.Event()
        self.addCleanup(ended.set)

        def hang_once(request: Request) -> None:
            if request.key.endswith("/ROOT") and not began.is_set():
                began.set()
                ended.wait(TIMEOUT)

        b.proxy.rule = hang_once
        self.assertEqual(write(a, self.token, 2), "ok")
        self.assertTrue(began.wait(TIMEOUT))
        a.kill()
        self.expect(b, "role=primary term=2")
        self.assertIn("a process of the continuous copy died", b.read("log"))
        self.assertEqual(b.ids("t", self.token), [1, 2])

    @slow
    def test_long_an_armed_image_leaves_its_original_alone(self) -> None:
        a, b = self.primary(), self.make()
        a.image_to(b)
        a.wake()
        b.boot(*ARMED)
        self.await_checks(b, 20)
        a.end()
        self.stays_standby(b, 3)

    @slow
    def test_long_a_cut_off_primary_rejoins_and_takes_over_again(self) -> None:
        settings = {"acknowledge": "local", "accept_loss": True}
        a = self.primary(*ARMED[1:], **settings)
        b = self.standby(**settings)
        self.poll(b, "tenant", lambda: a.status()["lag_seconds"] == 0)
        a.proxy.rule = lambda request: DENIED
        self.assertEqual(write(a, self.token, 2), "ok")
        self.expect(b, "role=primary")
        self.assertEqual(write(b, self.token, 3), "ok")
        a.proxy.rule = None
        self.expect(b, "standbys=1")
        self.poll(b, "copy", lambda: b.status()["lag_seconds"] == 0)
        b.kill()
        self.expect(a, "role=primary term=3")
        self.assertEqual((write(a, self.token, 4), a.ids("t", self.token)), ("ok", [1, 3, 4]))


if __name__ == "__main__":
    main()
