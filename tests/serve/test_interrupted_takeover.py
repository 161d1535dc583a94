#!/usr/bin/env python3
"""A revocation kills the copier that is taking its tenant over, and then finds the tenant's lock free."""

import contextlib
import glob
import os
import pathlib
import threading

import support.package  # noqa: F401
from machines import Machine, MachinesTest
from support.program import TIMEOUT, descendants, main
from support.s3_proxy import Request
from test_lost_copy import write_until_copied


def holds_a_tenants_lock(pid: int) -> bool:
    for link in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(OSError):  # the file was closed meanwhile, or the process has exited
            facts = pathlib.Path(link.replace("/fd/", "/fdinfo/"))
            if os.readlink(link).endswith("/backup.lock") and "WRITE" in facts.read_text():
                return True
    return False


def page_faults_of_reaped_children(pid: int) -> int:
    return int(pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[8])


def lists_records(request: Request) -> bool:
    return not request.key and "records" in request.target and "versions" not in request.target


def publishes_changes(request: Request) -> bool:
    return (request.method, request.key) == ("PUT", "backup/host.json")


class InterruptedTakeover(MachinesTest):
    def setUp(self) -> None:
        """The primary b retries the takeover of t, and waits for one of its files."""
        super().setUp()
        a, self.b = a, b = self.host(), self.host()
        a.boot()
        self.token, self.sound = a.tenant("t", 1), a.tenant("sound", 7)
        self.reader = a.operator.grant("t", "reader")["token"]
        key = a.operator.show("t")["entry"]
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["sound", "t"])
        b.end()
        a.command("optimize", a.path("tenants/" + key))  # moves rows out of ROOT
        write_until_copied(a, self.token, 2)
        a.kill()
        file = next(name for name in self.server.sizes(self.bucket, f"backup/graphs/{key}/") if name.endswith(".arrow"))
        content = self.server.get(self.bucket, file)
        self.server.delete(self.bucket, file)
        b.run_host("promote", code=6)
        b.serve(env={"SLUICE_TEST_COPY_WAIT": str(TIMEOUT * 1000)})
        b.until("its first attempt fails", lambda: f"copy-failed key={key}" in b.read("log"))
        fetches, self.released = threading.Event(), threading.Event()
        self.addCleanup(self.released.set)

        def hold(request: Request) -> None:
            if request.key == file:
                fetches.set()
                self.released.wait(TIMEOUT)

        b.proxy.rule = hold
        self.assertTrue(fetches.wait(TIMEOUT))
        self.server.put(self.bucket, file, content)

    def host(self) -> Machine:
        return self.machine(lag_seconds=0.1, acknowledge="copied")

    def assert_revocation_succeeds(self) -> None:
        b = self.b
        b.proxy.rule = lambda request: None  # only the running attempt still waits
        b.operator.revoke("t", "reader")
        self.released.set()
        write_until_copied(b, self.token, 3)
        self.assertEqual((b.ids("t", self.token), b.accepts("t", self.reader)), ([1, 2, 3], False))
        b.end()

    def test_the_copier_has_no_child_that_could_keep_its_lock(self) -> None:
        holders = [pid for pid in descendants(self.b.server.pid) if holds_a_tenants_lock(pid)]
        self.assertEqual(set(map(page_faults_of_reaped_children, holders)), {0})
        self.assert_revocation_succeeds()

    def test_the_copier_is_found_after_the_repair_of_another_tenant(self) -> None:
        """The repair makes the host list its copy, after which no tenant returns to the copier of its last task."""
        b = self.b
        key = b.operator.show("sound")["entry"]
        write_until_copied(b, self.sound, 8, "sound")
        b.proxy.requests.clear()
        for name in self.server.sizes(self.bucket, f"backup/graphs/{key}/"):
            self.server.delete(self.bucket, name)
        write_until_copied(b, self.sound, 9, "sound")
        b.until("it lists", lambda: any(map(lists_records, b.proxy.requests)))
        b.proxy.requests.clear()
        write_until_copied(b, self.sound, 10, "sound")
        b.until("the listing has ended", lambda: any(map(publishes_changes, b.proxy.requests)))
        self.assert_revocation_succeeds()


if __name__ == "__main__":
    main()
