#!/usr/bin/env python3
"""A host without a continuous copy finds the lost and damaged files of its backup, which is older than its graphs."""

import shutil

import test_scrub
from serving import SCHEMA, insert
from support.program import main
from test_scrub import ScrubTest, flip


class BackupTest(ScrubTest):
    def start_backups(self, **backup: object) -> None:
        self.start_host(lag_seconds=None, acknowledge=None, **{"every_seconds": 10**7, **backup})
        self.host.operator.backup()

    def health(self) -> str:
        return str(self.host.fetch("/healthz")[1])

    def await_health(self, text: str) -> None:
        self.host.until(text, lambda: text in self.health(), step=0.05, pause=0.05)

    def await_passes(self) -> None:
        for _ in range(6):
            self.await_metric("scrub_requests", self.metric("scrub_requests") + 1)

    def await_sound_copy(self, name: str, least: float) -> None:
        self.await_metric(name, least)
        self.host.await_rest()
        self.host.run_host("verify")

    def check_dropped_files(self) -> None:
        """The graph has expired all that the backup has."""
        (old,) = self.files("/fragments/.*arrow")
        self.act("branch delete t side")
        self.load()
        self.act("gc t --keep 1")
        self.assertFalse(self.original(old).exists())
        self.host.tenant("newer", 1)
        self.await_passes()
        self.assertNotRegex(self.host.read("log"), "copy-repaired|copy-not-repaired|scrub-failed")
        self.put(old, flip(self.get(old)))
        self.await_health("cannot be repaired")
        self.await_passes()
        self.assertIn("cannot be repaired", self.health())
        self.host.operator.backup()
        self.await_health("ok")
        self.assertIn("an earlier state cannot be restored", self.host.run_host("verify", code=6).err)


class OnS3(BackupTest):
    def test_each_kind_of_object_is_repaired(self) -> None:
        self.start_backups()
        self.commit()
        self.check_repairs(("/keys/", False), ("/fragments/", True), ("CLAIM", True))
        self.check_repairs(("records/", True), ("ROOT", False), ("ROOT", True))

    def test_files_that_the_graph_has_dropped_are_checked_too(self) -> None:
        self.start_backups(keep_seconds=10**7)
        self.act("branch create t side")
        self.host.operator.backup()
        self.check_dropped_files()

    def test_an_unreachable_destination_degrades_the_host(self) -> None:
        self.start_backups(every_seconds=0)
        self.host.cut()
        self.await_health("degraded: the backup is unreachable or gone")
        self.host.proxy.rule = lambda request: None
        self.await_health("ok")

    def test_a_listed_graph_on_the_store_repairs_the_backup_of_a_host_without_a_directory(self) -> None:
        self.host = host = self.machine(scrub_requests=10**9)
        graph = self.url("G")
        host.command("init", graph, "--schema", host.write("schema.json", SCHEMA))
        host.command("load", graph, "P=" + host.write("p.csv", "id\n" + "".join(f"{key}\n" for key in range(2000))))
        backup = {"destination": self.url("backup"), "every_seconds": 0, "scrub_requests": 10**9}
        host.configure({"path": graph, "name": "G"}, http=host.http_path, backup=backup)
        host.run_host("backup")
        host.boot()
        (key,) = self.files("backup/.*/fragments/")
        self.put(key, flip(self.get(key)))
        self.await_sound_copy("scrub_repairs", 1)


class InDirectory(BackupTest):
    files, get = test_scrub.InDirectory.files, test_scrub.InDirectory.get
    put, delete = test_scrub.InDirectory.put, test_scrub.InDirectory.delete

    def test_each_kind_of_file_is_repaired(self) -> None:
        self.start_backups(destination=self.path("backup"), keep_seconds=0)
        self.commit()
        self.check_repairs(("/keys/", False), ("/fragments/", True), ("records/", False), ("branches/.*seg", False))

    def test_files_that_the_graph_has_dropped_are_checked_too(self) -> None:
        self.start_backups(destination=self.path("backup"), keep_seconds=10**7)
        self.act("branch create t side")
        self.host.operator.backup()
        self.check_dropped_files()

    def test_a_damaged_cut_of_an_earlier_state_is_reported(self) -> None:
        self.start_backups(destination=self.path("backup"), keep_seconds=10**7)
        period = self.files("/past/")[0]
        intact = self.get(period)
        self.put(period, intact.replace(b'"main"', b'"mail"'))
        self.await_health("cannot be repaired")
        self.put(period, intact)
        self.await_health("ok")

    def test_no_repair_replaces_a_backup_that_runs_only_on_request(self) -> None:
        self.start_backups(destination=self.path("backup"), every_seconds=0)
        self.host.ok("POST", "mutate", insert(7), graph="t", token=self.token)
        self.check_repairs(("/fragments/", False))
        self.host.run_host("restore", "--graph", "t", "--as", "saved")
        self.assertNotIn(7, self.host.ids("saved", self.token))
        self.delete(self.files("records/")[0])
        self.await_health("cannot be repaired")
        self.assertEqual(self.files("records/"), [])
        self.host.operator.backup()
        self.await_health("ok")
        shutil.move(self.path("backup"), self.path("lost"))
        self.await_health("the backup is unreachable or gone")


if __name__ == "__main__":
    main()
