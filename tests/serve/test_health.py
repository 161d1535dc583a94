#!/usr/bin/env python3
"""A host reports a full disk and its true lag, stays manageable, and gives advice that is safe to follow."""

import contextlib
import glob
import json
import os
import re
import shutil
import threading
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from copy_work import CopyTest
from documents import list_documents, read_document
from machines import Machine
from managed import sluice
from serving import insert
from support import disk
from support.program import main


def gauge(host: Machine, name: str) -> float:
    return max(map(float, re.findall(rf"^sluice_{name}\S* (.*)", host.fetch("/metrics")[1], re.MULTILINE)))


@contextlib.contextmanager
def kept_full(small: disk.SmallDisk) -> Iterator[None]:
    done = threading.Event()

    def take_each_block() -> None:
        with open(small.folder + "/ballast", "ab", buffering=0) as file:
            while not done.wait(0.002):
                with contextlib.suppress(OSError):
                    while file.write(bytes(1024)):
                        pass

    small.fill()
    filler = threading.Thread(target=take_each_block)
    filler.start()
    try:
        yield
    finally:
        done.set()
        filler.join()


class FullDisk(CopyTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def small_machine(
        self, folder: str = "tenants", acknowledge: str = "copied", megabytes: int = 16, **backup: str
    ) -> tuple[Machine, disk.SmallDisk]:
        if disk.possible():
            self.skipTest(disk.possible())
        machine = self.machine(lag_seconds=0.1, acknowledge=acknowledge, **backup)
        try:
            small = disk.SmallDisk(machine.path("image"), machine.path(folder), megabytes)
        except OSError as error:
            self.skipTest(f"no small disk can be mounted: {error}")
        self.addCleanup(small.unmount)
        self.addCleanup(machine.leave_nobody)
        return machine, small

    def test_full_hosts_revoke_tokens_restart_and_fence_themselves(self) -> None:
        (self.host, own), (standby, other) = self.small_machine(), self.small_machine()
        host = self.host
        host.boot()
        host.tenant("t", 1)
        tokens = {name: host.operator.grant("t", name)["token"] for name in "ab"}
        standby.boot("--standby")
        self.wait("the standby", lambda: standby.fetch("/healthz")[0] == 200 and standby.accepts("t", tokens["b"]))
        with kept_full(own), kept_full(other):
            self.wait("the report", lambda: "degraded: a disk is full" in host.fetch("/healthz")[1])
            self.assertLess(gauge(host, "disk_free_bytes"), gauge(host, "disk_size_bytes") / 10)
            self.assertIn("level=error event=disk-full", host.read("log"))
            self.act("reload")
            for quota in range(100, 126):  # more often than there are spares
                host.operator.update("t", quota=f"{quota}M")
            for name, token in tokens.items():
                host.operator.revoke("t", name)
                self.assertFalse(host.accepts("t", token))
                self.wait("the revocation", lambda token=token: not standby.accepts("t", token))
                host.kill()
                host.boot()
            self.machine(lag_seconds=0.1).run_host("restore", "--take-over")
            host.fails("FENCED", host.operator.update, "t", quota="1G")
            self.assertEqual(json.loads(host.read("tenants/term.json"))["role"], "fenced")
            self.wait("the fence", lambda: glob.glob(host.path("tenants/*/cache/fenced")))
        own.give_back()
        self.wait("the recovery", lambda: gauge(host, 'degraded{reason="disk"}') == 0)

    def test_tenants_that_were_never_copied_revoke_tokens_on_a_full_disk(self) -> None:
        backup, away = Path(self.path("backup")), Path(self.path("away"))
        host, small = self.small_machine(acknowledge="local", megabytes=64, destination=str(backup))
        self.host = host
        host.boot()
        self.wait("the copy", (backup / "host.json").exists)
        backup.rename(away)
        backup.touch()
        names = [f"t{number}" for number in range(26)]  # more than there are spares
        for name in names:
            host.tenant(name, 1)
            host.operator.grant(name, "leaked")
        host.tenant("unused")  # its first use needs room, so it cannot be copied
        with kept_full(small):
            backup.unlink()
            self.assertEqual(list(away.glob("records/*")), [])
            away.rename(backup)
            for name in names:
                host.operator.revoke(name, "leaked")
                record = json.loads(read_document(backup / f"records/{host.operator.show(name)['entry']}.json"))
                self.assertIn(name, str(record))
                self.assertNotIn("leaked", str(record))
            host.operator.revoke("unused", "app")
            self.assertNotIn("unused", "".join(map(read_document, list_documents(backup / "records"))))

    def test_a_revocation_is_copied_although_a_full_cache_stops_the_rounds(self) -> None:
        host, small = self.small_machine("cache", "local")
        self.host = host
        host.boot()
        host.tenant("t", 1)
        host.operator.grant("t", "leaked")
        record = f"/{self.bucket}/backup/records/{host.operator.show('t')['entry']}.json"
        self.wait("the copy", lambda: gauge(host, "copy_lag_seconds") == 0)
        self.assertIn(b"leaked", self.server.checked("GET", record))
        small.fill()
        self.load()
        self.wait("the failure", lambda: "code=NO_SPACE" in host.read("log"))
        host.operator.revoke("t", "leaked")
        self.assertNotIn(b"leaked", self.server.checked("GET", record))

    def test_after_a_reboot_a_full_host_acknowledges_only_the_revocations_that_the_copy_has(self) -> None:
        host, small = self.small_machine()
        self.host = host
        host.boot()
        records = {}
        for name in "t", "lost", "both":
            host.tenant(name, 1)
            host.operator.grant(name, "leaked")
            records[name] = f"/{self.bucket}/backup/records/{host.operator.show(name)['entry']}.json"
        host.kill()
        evidence = glob.glob(host.path("tenants/*/cache/preflight-*"))  # it is valid for one boot
        self.assertEqual(len(evidence), 3)
        for path in evidence:
            os.remove(path)
        with kept_full(small):
            host.boot()
            host.operator.revoke("t", "leaked")
            self.assertNotIn(b"leaked", self.server.checked("GET", records["t"]))
            for name in "lost", "both":  # a standby would keep its own entry
                self.server.checked("DELETE", records[name])
            os.remove(host.path("tenants/.revisions/" + os.path.basename(records["both"])))
            with ThreadPoolExecutor() as pool:  # each waits for seconds
                replies = [pool.submit(host.operator.revoke, name, "leaked") for name in ("lost", "both")]
                for reply in [*replies, pool.submit(host.operator.update, "t", quota="1G")]:
                    host.fails("IO", reply.result)

    def test_a_killed_exchange_leaves_the_old_or_the_new_entry(self) -> None:
        self.begin(lag_seconds=None, acknowledge=None)
        host = self.host
        token = host.operator.grant("t", "leaked")["token"]
        host.kill()
        host.environment["SLUICE_TEST_TIGHT_BYTES"] = "-1"
        for point, accepted in ("catalog.before_exchange", True), ("catalog.after_exchange", False):
            host.boot(failpoint=point + "=killpool")
            self.assertRaises(sluice.SluiceError, host.operator.revoke, "t", "leaked")
            host.reap(-9)
            host.boot()
            self.assertEqual(host.accepts("t", token), accepted)
            host.kill()

    def test_hard_links_to_the_spares_stop_no_change_and_keep_their_content(self) -> None:
        host = self.host = self.machine()
        host.serve(env={"SLUICE_TEST_TIGHT_BYTES": "-1"})
        host.tenant("t", 1)
        last = Path(host.path("tenants/.spare/23"))
        self.wait("the spares", last.exists)
        host.operator.grant("t", "leaked")
        snapshot = Path(shutil.copytree(last.parent, self.path("snapshot"), copy_function=os.link))
        before = {path: path.read_bytes() for path in snapshot.iterdir()}
        host.operator.revoke("t", "leaked")
        self.assertEqual({path: path.read_bytes() for path in before}, before)


class Advice(unittest.TestCase):
    def test_python_gives_the_advice_of_the_library(self) -> None:
        source = Path(__file__).with_name("test_error_documents.c").read_text()
        rows = re.findall(r"^ +ADVICE\((.*)\),$", source, re.MULTILINE)
        self.assertGreater(len(rows), 10)
        for row in rows:
            code, reason, details, committed, *actions = row.split(", ")
            document = {"code": code, "message": "", "reason": reason.lower()}
            document["details"] = json.loads(json.loads(details))
            document["committed"] = {"FALSE": False, "TRUE": True, "UNKNOWN": None}[committed]
            for idempotent, action in enumerate(actions):
                error = sluice.SluiceError(document)
                sluice.errors.advise(error, bool(idempotent))
                self.assertEqual((error.retryable, error.action), (action == "RETRY", action.lower()), row)


class Unreachable(CopyTest):
    real_time = True  # the copy is tidied and checked meanwhile

    def cut_off(self) -> None:
        os.rename(self.path("backup"), self.path("away"))
        self.write("backup", "")

    def test_the_lag_after_a_restart_is_the_age_of_the_oldest_uncopied_commit(self) -> None:
        self.begin(destination=self.path("backup"))
        graph = "tenants/" + self.host.operator.show("t")["entry"]
        self.host.kill()
        self.cut_off()
        self.host.command("host", "release", graph)
        before = time.time()
        self.host.command("query", graph, "CREATE (:P {id: 1})")
        after = time.time()
        self.host.command("query", graph, "CREATE (:P {id: 2})")
        self.host.boot()
        for name in "copy_lag_seconds", "graph_copy_lag_seconds":
            self.wait(name, lambda name=name: time.time() - after <= gauge(self.host, name))
            self.assertLessEqual(gauge(self.host, name), time.time() - before + 0.002)

    def test_a_stored_note_of_a_round_dates_the_lag(self) -> None:
        self.begin(destination=self.path("backup"))
        note = self.host.path(f"tenants/{self.host.operator.show('t')['entry']}/cache/round")
        committed = time.time()
        self.host.kill()
        self.cut_off()
        shutil.copy(Path(__file__).parent / "fixtures/health/round", note)  # it precedes all commits
        self.host.boot()
        self.wait("the lag", lambda: time.time() - committed <= gauge(self.host, "copy_lag_seconds"))

    def advice(self, host: Machine, keyed: bool) -> list[tuple[str, bool, str]]:
        """What each front end says about a write."""

        def write(id_name: str) -> tuple[str, dict[str, str]]:
            self.key += 1
            return f"CREATE (:P {{id: {self.key}}})", {id_name: f"write {self.key}"} if keyed else {}

        text, named = write("Idempotency-Key")
        errors = [host.ask("POST", "mutate", insert(self.key), named, self.token, "t").document["error"]]
        text, named = write("op_id")
        with contextlib.closing(host.connect()) as connection:
            connection.submit("t", "query", {"query": text, **named})
            errors.append(connection.receive()["error"]["data"])
        for graph, env in ("t", {"SLUICE_SOCKET": host.socket_path}), (host.url("t"), {"SLUICE_TOKEN": self.token}):
            text, named = write("--op-id")
            code = 1 if host is self.host else 5
            error = host.command("query", graph, text, *sum(named.items(), ()), "--json", env=env, code=code).error
            self.assertEqual(error["hint"].startswith("retry"), error["retryable"])
            errors.append(error)
        with sluice.connect(host.url("t"), token=self.token) as remote:
            text, named = write("operation")
            with self.assertRaises(sluice.SluiceError) as single:
                remote.query(text, **named)
            text, named = write("operation")
            with self.assertRaises(sluice.SluiceError) as several, remote.transaction(**named) as transaction:
                transaction.query(text)
        errors += vars(single.exception), vars(several.exception)
        return [(error["code"], error["retryable"], error["action"]) for error in errors]

    def test_a_write_is_retryable_only_if_that_cannot_double_it(self) -> None:
        self.begin(destination=self.path("backup"))
        standby = self.start_standby()
        self.wait("the tenant", standby.names)
        self.assertEqual(self.advice(standby, False), [("FENCED", True, "retry")] * 6)
        self.host.kill()
        self.cut_off()
        self.host.serve(env={"SLUICE_TEST_COPY_WAIT": "0"})
        self.assertEqual(self.advice(self.host, True), [("IO", True, "retry")] * 6)
        self.assertEqual(self.advice(self.host, False), [("IO", False, "fix")] * 6)


if __name__ == "__main__":
    disk.possible()  # a process with threads cannot enter a mount namespace
    main()
