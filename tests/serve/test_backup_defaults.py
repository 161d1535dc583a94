#!/usr/bin/env python3
"""A destination alone gives daily backups with earlier states, and one that is no usable place is refused."""

import json
import os
import re
import shutil
from datetime import datetime

from machines import Machine, MachinesTest
from serving import insert
from support.program import main

DAY = 86400


def read_gauge(host: Machine, name: str) -> int:
    found = re.search(rf"^sluice_backup_{name} (\d+)$", host.fetch("/metrics")[1], re.MULTILINE)
    assert found, name
    return int(found[1])


def parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def change_backup(host: Machine, **members: object) -> None:
    config = json.loads(host.read("c.json"))
    host.write("c.json", {**config, "backup": members})


class Schedule(MachinesTest):
    def skip(self, host: Machine, seconds: int) -> None:
        host.await_rest()
        self.clock.skip(seconds)
        host.await_rest()

    def test_a_destination_alone_is_backed_up_daily_and_keeps_two_days(self) -> None:
        for destination in self.path("copy"), self.url("copy"):
            with self.subTest(destination):
                host = self.machine(destination=destination, every_seconds=None)
                host.boot()
                host.await_rest()
                self.assertEqual(host.run_host("list").document["copies"], [])
                self.assertEqual(read_gauge(host, "interval_seconds"), DAY)
                token = host.tenant("t", 1)
                self.skip(host, 61)
                first = host.run_host("list").document["copies"]
                self.assertEqual(len(first), 1)
                self.skip(host, DAY - 600)
                self.assertEqual(host.run_host("list").document["copies"], first)
                self.skip(host, 660)
                self.assertNotEqual(host.run_host("list").document["copies"], first)
                before = self.clock.now()
                host.ok("POST", "mutate", insert(2), graph="t", token=token)
                host.command("gc", "t", "--keep", "1", env={"SLUICE_SOCKET": host.socket_path})
                for _ in range(2):
                    self.skip(host, DAY + 60)
                host.run_host("restore", "--graph", "t", "--as", "earlier", "--at", before)
                host.run_host("restore", "--graph", "t", "--as", "latest")
                self.assertEqual((host.ids("earlier", token), host.ids("latest", token)), ([1], [1, 2]))
                host.end()
                host.boot()  # the backup is of this release, so the start accepts it
                host.end()

    def test_a_graph_that_the_backup_lacks_is_copied_after_a_restart(self) -> None:
        host = self.machine(destination="copy", every_seconds=None)
        host.boot()
        host.await_rest()
        host.tenant("t", 1)
        host.end()
        host.boot()
        host.await_rest()
        self.assertEqual(host.run_host("verify").document["graphs"], 1)
        host.tenant("u", 1)
        host.run_host("backup")
        done = host.operator.backup_status()
        self.skip(host, 61)
        self.assertEqual(host.operator.backup_status(), done)
        host.end()

    def test_a_new_graph_that_cannot_be_copied_is_retried_at_growing_intervals(self) -> None:
        host = self.machine(destination="copy", every_seconds=None)
        host.boot()
        host.await_rest()
        host.tenant("t", 1)
        host.write(f"tenants/{host.operator.show('t')['entry']}/graph.json", "{")
        failures = []
        for _ in range(4):
            self.skip(host, 61)
            failures.append(host.read("log").count("event=graph-not-backed-up"))
        self.assertEqual(failures, [1, 2, 2, 3])
        host.end()

    def test_a_restore_states_the_time_that_the_backup_reaches(self) -> None:
        host = self.machine(destination="copy")
        host.boot()
        token = host.tenant("t", 1)

        def restore(name: str, moment: str) -> tuple[datetime, list[int]]:
            reply = host.run_host("restore", "--graph", "t", "--as", name, "--at", moment).document
            return parse_time(reply["time"]), host.ids(name, token)

        host.run_host("backup")
        copied = parse_time(self.clock.now())
        host.ok("POST", "mutate", insert(2), graph="t", token=token)
        moment = self.clock.now()
        time, ids = restore("behind", moment)
        self.assertEqual(ids, [1])
        self.assertLess(time, copied)
        host.run_host("backup")
        self.assertEqual(restore("reached", moment), (parse_time(moment), [1, 2]))
        # A new branch ends the period, which then never gets this commit.
        copied = parse_time(self.clock.now())
        host.ok("POST", "mutate", insert(3), graph="t", token=token)
        moment = self.clock.now()
        host.command("branch", "create", "t", "side", env={"SLUICE_SOCKET": host.socket_path})
        host.run_host("backup", env={"SLUICE_FAILPOINT": "past.after_note=kill"}, code=-9)
        killed = self.clock.now()
        replies = [restore("interrupted", killed)]
        host.run_host("backup")
        replies += [restore("between", moment), restore("later", killed)]
        for number, (time, ids) in enumerate(replies):
            self.assertEqual(ids, [1, 2])
            self.assertLess(time, copied)
            self.assertEqual(restore(f"again{number}", time.isoformat())[1], ids)
        host.end()

    def test_earlier_states_outlast_two_long_intervals(self) -> None:
        host = self.machine(destination="copy", every_seconds=7 * DAY)
        host.boot()
        token = host.tenant("t", 1)
        host.operator.backup()
        before = self.clock.now()
        host.command("branch", "create", "t", "side", env={"SLUICE_SOCKET": host.socket_path})
        for _ in range(2):
            self.skip(host, 7 * DAY + 60)
        host.run_host("restore", "--graph", "t", "--as", "earlier", "--at", before)
        self.assertEqual(host.ids("earlier", token), [1])
        host.end()

    def test_zero_or_a_continuous_copy_schedules_none(self) -> None:
        for backup in {"every_seconds": 0}, {"every_seconds": None, "lag_seconds": 1}:
            host = self.machine(destination="copy", **backup)
            host.boot()
            host.tenant("t", 1)
            self.skip(host, 2 * DAY)
            self.assertEqual(read_gauge(host, "interval_seconds"), 0)
            self.assertNotIn("backup-ended", host.read("log"))
            self.assertEqual(os.path.exists(host.path("copy")), "lag_seconds" in backup)
            host.end()


class Destination(MachinesTest):
    def test_an_unusable_place_is_refused_by_the_check_and_the_start(self) -> None:
        host = self.machine()
        host.graphs("G")
        host.configure("G", directory="tenants")
        os.symlink("photos", host.path("link"))
        os.mkdir(host.path("photos"))
        host.write("photos/cat.jpg", "")
        addresses = "gs://bucket/h", "s3a://bucket/h", "S3://bucket/h", "s3:/bucket/h", "file:///backups"
        cases = {
            **dict.fromkeys(addresses, "not supported"),
            **dict.fromkeys(("~", "~/backups"), "not expanded"),
            **dict.fromkeys(("missing/copy", "missing/copy/", "c.json/copy"), "does not exist"),
            **dict.fromkeys(("tenants/copy", "G/copy"), "inside"),
            **dict.fromkeys(("photos", "."), "not empty"),
            "s3://": "s3://BUCKET/PATH",
            "c.json": "is a file",
            "link": "symbolic link",
        }
        for destination, cause in cases.items():
            change_backup(host, destination=destination, lag_seconds=1)
            for flags in ("--check",), ():
                with self.subTest(destination, flags=flags):
                    refusal = host.say(host.start("serve", "--config", "c.json", *flags))
                    self.assertIn(refusal.code, (2, 4))
                    self.assertIn(cause, refusal.err)
        self.assertFalse(os.path.exists(host.path("tenants")))

    def test_a_disk_that_is_no_longer_mounted_only_degrades_the_host(self) -> None:
        for backup in {"every_seconds": None}, {"lag_seconds": 0.1}:
            with self.subTest(backup):
                host = self.machine(destination="disk/copy", **backup)
                os.mkdir(host.path("disk"))
                host.boot()
                token = host.tenant("t", 1)
                host.await_rest()
                host.end()
                shutil.move(host.path("disk"), host.path("unmounted"))
                host.command("serve", "--config", "c.json", "--check")
                host.boot()
                host.until("it is degraded", lambda host=host: "degraded" in host.fetch("/healthz")[1])
                self.assertEqual(host.ids("t", token), [1])
                host.kill()

    def test_an_unreachable_store_only_degrades_the_host(self) -> None:
        host = self.machine(every_seconds=None)
        host.cut()
        host.boot()
        host.await_rest()
        self.assertEqual(host.fetch("/healthz")[1], "degraded: the last backup failed\n")
        self.assertEqual(host.ids("t", host.tenant("t", 1)), [1])
        host.end()


if __name__ == "__main__":
    main()
