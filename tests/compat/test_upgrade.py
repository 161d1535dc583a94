#!/usr/bin/env python3
"""A host of 0.6.0 starts with its own configuration, and the changed defaults delete nothing that it has kept.

freeze_upgrade.py describes the recorded hosts.
"""

import json
import pathlib
import shutil
import tarfile
from typing import Any

from compat.copies import Copies, rows, set_destination
from compat.recording import RELEASES
from serve.documents import read_document
from serve.gateway import entry
from serve.serving import insert
from support.program import main
from support.trees import extract

RECORDING = RELEASES / "0.6.0/upgrade"
FACTS = json.loads((RECORDING / "upgrade.json").read_text())
MONTH = 31 * 86400


def read_files(directory: str) -> dict[pathlib.Path, bytes]:
    return {path: path.read_bytes() for path in pathlib.Path(directory).rglob("*") if path.is_file()}


class Upgrade(Copies):  # type: ignore[misc]
    def unpack(self, kind: str) -> None:
        self.kind, self.token, self.copy = kind, FACTS[kind]["token"], self.path(kind + "/copy")
        with tarfile.open(RECORDING / "upgrade.tar.xz") as archive:  # extract() refuses hard links
            archive.extractall(self.folder, [each for each in archive if each.name.startswith(kind)])

    def adopt(self, directory: str) -> Any:
        host = self.machine(destination=self.copy, **{"every_seconds": None, **FACTS[self.kind]["backup"]})
        del host.environment["SLUICE_TEST_SCRUB_REQUESTS"]
        shutil.move(self.path(f"{self.kind}/{directory}"), host.path("tenants"))
        if self.kind == "continuous":
            set_destination(host.path("tenants"), self.copy)
        return host

    def set_backup(self, host: Any, **members: Any) -> None:
        config = json.loads(host.read("c.json"))
        host.write("c.json", {**config, "backup": {**config["backup"], **members}})

    def pass_month(self, *hosts: Any) -> None:
        """In two steps, since a time limit may count from the first one."""
        for _ in range(2):
            for host in hosts:
                host.await_rest()
            self.clock.skip(MONTH)
        for host in hosts:
            host.await_rest()

    def check_history(self, host: Any, tenant: str = "t") -> None:
        commits = FACTS[self.kind]["commits"]
        log = host.ok("GET", "log", graph=tenant, token=self.token).lines
        self.assertEqual([each["commit"] for each in log][-len(commits) :], commits)
        for count, commit in zip((3, 2, 1), commits):
            found = host.ok("GET", "scan", graph=tenant, token=self.token, type="P", at=commit).lines
            self.assertEqual(len(found), count)

    def check_primary(self, host: Any) -> None:
        """It has kept everything, and so has its destination."""
        self.assertEqual(host.fetch("/healthz")[1][:3], "ok\n")
        self.assertNotRegex(host.read("log"), "copy-repaired|copy-not-repaired|scrub-failed")
        self.check_history(host)
        host.operator.restore("gone")
        host.run_host("restore", "--graph", "t", "--as", "restored")
        self.check_history(host, "restored")
        self.assertEqual(host.names(), ["gone", "restored", "t"])
        host.end()
        host.run_host("verify")

    def test_scheduled_backups_continue(self) -> None:
        self.unpack("scheduled")
        host = self.adopt("primary")
        host.boot()
        host.ok("POST", "mutate", insert(4), graph="t", token=self.token)
        self.pass_month(host)
        self.check_primary(host)

    def test_a_continuous_copy_and_uncopied_commits_stay(self) -> None:
        self.unpack("continuous")
        primary, standby = self.adopt("primary"), self.adopt("rejoined")
        primary.boot()
        standby.boot("--standby")
        primary.ok("POST", "mutate", insert(4), graph="t", token=self.token)
        self.pass_month(primary, standby)
        self.check_history(standby)
        standby.end()
        self.check_primary(primary)
        (uncopied,) = standby.run_host("uncopied").document["uncopied"]
        self.assertEqual(sorted(row["id"] for row in self.rows("P", uncopied["path"])), [1, 2, 3, 99])

    def check_refusal(self, host: Any, *flags: str) -> None:
        refusal = host.say(host.start("serve", "--config", "c.json", *flags))
        self.assertEqual(refusal.code, 2)
        self.assertRegex(refusal.err, 'backup of an earlier release.*\n.*"every_seconds": 0.*"every_seconds": 86400')

    def test_an_unscheduled_destination_is_refused_and_each_step_works(self) -> None:
        self.unpack("unscheduled")
        host, way_back = self.adopt("primary"), read_files(self.copy)
        self.check_refusal(host, "--check")
        self.check_refusal(host)
        for step in {"destination": self.path("new")}, {"destination": self.copy, "every_seconds": 0}:
            self.set_backup(host, **step)
            host.boot()
            host.ok("POST", "mutate", insert(3 + len(step)), graph="t", token=self.token)
            self.pass_month(host)
            host.end()
            self.assertTrue(read_files(self.copy) == way_back, step)
        self.set_backup(host, every_seconds=86400)
        host.boot()
        host.await_rest()
        self.check_primary(host)
        self.assertIn("release", json.loads(pathlib.Path(self.copy, "host.json").read_text()))

    def test_a_withdrawn_token_does_not_end_the_protection_of_a_way_back(self) -> None:
        self.unpack("unscheduled")
        host = self.adopt("primary")
        unscheduled = json.loads(host.read("c.json"))
        host.write("c.json", {**unscheduled, "api": {**unscheduled["api"], "tokens": [entry("next", "operator")]}})
        self.set_backup(host, every_seconds=0)
        host.boot()
        host.until("the withdrawal is recorded", lambda: "next" in read_document(self.copy + "/host.json"))
        host.end()
        host.write("c.json", unscheduled)
        self.check_refusal(host, "--check")

    def test_a_way_back_that_was_unreachable_at_the_start_stays_too(self) -> None:
        extract(RELEASES / "0.6.0/copies.tar.xz", self.folder, "s3/copy")
        for path, content in read_files(self.path("s3")).items():
            self.server.put(self.bucket, str(path.relative_to(self.path("s3"))), content)
        way_back = self.server.get(self.bucket, "copy/host.json")
        host = self.machine(destination=self.url("copy"), every_seconds=None)
        self.check_refusal(host)
        host.cut()
        host.boot()
        self.assertEqual(rows(host, "t", host.tenant("t", 1)), [1])
        host.await_rest()
        host.proxy.rule = lambda request: None
        self.pass_month(host)
        self.assertIn("earlier release", host.operator.backup_status()["failure"]["message"])
        self.assertEqual(self.server.get(self.bucket, "copy/host.json"), way_back)
        host.end()


if __name__ == "__main__":
    main()
