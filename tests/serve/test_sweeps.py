#!/usr/bin/env python3
"""Sweeps keep a host's copy and its caches small, and no round waits for them."""

import collections
import glob
import os
import re
import threading
from pathlib import Path

from copy_work import CopyTest
from support.program import TIMEOUT, main
from support.s3 import ON_CEPH
from support.s3_proxy import Request


class Plain(CopyTest):
    def table_files(self) -> set[str]:
        return {key for key in self.server.sizes(self.bucket) if "/tables/" in key}

    def make_garbage(self) -> set[str]:
        self.load()
        replaced = self.table_files()
        self.load()
        files = [Path(self.host.path(key.replace("backup/graphs", "tenants"))) for key in replaced]
        self.wait(
            "a gc that no round holds back", lambda: self.act("gc t --keep 1") or not any(map(Path.exists, files))
        )
        return replaced

    def test_rounds_and_a_promotion_do_not_wait_for_deletions(self) -> None:
        self.begin()
        held, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def hold_deletions(request: Request) -> None:
            if request.method == "DELETE" and "/tables/" in request.key:
                held.set()
                released.wait(2 * TIMEOUT)

        self.host.proxy.rule = hold_deletions
        garbage = self.make_garbage()
        self.wait("the sweep", held.is_set)
        self.commit()
        self.host.tenant("u")
        self.load("u")
        self.host.operator.remove("u")
        self.host.tenant("u", 1)
        successor = self.machine(**self.backup)
        successor.run_host("restore", "--take-over")
        self.assertLessEqual(garbage, self.table_files())
        released.set()
        self.wait("the deletions", lambda: not garbage & self.table_files())
        successor.boot()
        self.assertEqual(successor.ids("t", self.token), [*range(-2000, 0), 1])
        successor.run_host("verify")

    def test_verify_passes_over_a_copy_that_expires_meanwhile(self) -> None:
        self.begin(lag_seconds=None, acknowledge=None)
        for moment, deleted, code in ("/records/", "/", 0), ("/graphs/", "/", 0), ("/records/", "", 8):
            self.host.run_host("backup")
            keys = [key for key in self.server.sizes(self.bucket) if deleted in key.removeprefix("backup/")]

            def delete_copy(request: Request, moment: str = moment, keys: list[str] = keys) -> None:
                while keys and moment in request.key:
                    self.server.checked("DELETE", f"/{self.bucket}/{keys.pop()}")

            self.host.proxy.rule = delete_copy
            self.host.run_host("verify", code=code)  # it fails only if host.json has gone too
            self.assertEqual(keys, [])

    def test_a_refused_sweep_is_reported_once_and_repeated(self) -> None:
        self.begin()
        refusals: collections.Counter[str] = collections.Counter()

        def refuse_twice(request: Request) -> tuple[int, str] | None:
            if request.method != "DELETE" or "/fragments/" not in request.key:
                return None
            refusals[request.key] += 1
            return (403, "AccessDenied") if max(refusals.values()) <= 2 else None

        self.host.proxy.rule = refuse_twice
        garbage = self.make_garbage()
        self.wait("the deletions", lambda: not garbage & self.table_files())
        self.assertEqual(self.host.read("log").count("copy-not-tidied"), 1)

    def test_a_killed_sweep_of_a_directory_is_repeated(self) -> None:
        self.begin("host_backup.before_delete=kill", destination=self.path("backup"))
        self.host.operator.remove("t")
        self.wait("the kill", lambda: "copy-not-tidied" in self.host.read("log"))
        self.host.kill()
        self.host.boot()
        self.wait("the deletion", lambda: not glob.glob(self.path("backup/*/*"), include_hidden=True))

    def test_a_standby_does_not_take_a_removal_for_a_loss(self) -> None:
        self.begin(keep_removed="1h")
        standby = self.start_standby("catalog.after_delete=stop")  # so the copier cannot report the removal
        self.wait("the tenant", standby.names)
        self.host.operator.remove("t")
        self.wait("the check", lambda: any(event in standby.read("log") for event in ("graph-left", "graph-lost")))
        self.assertNotIn("graph-lost", standby.read("log"))

    def test_a_replaced_primary_stops_deleting_a_copy(self) -> None:
        self.begin()
        held, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def hold_listing(request: Request) -> None:
            if re.search(r"list-type=.*prefix=backup%2Fgraphs%2F[-0-9a-f]+%2F(&|$)", request.target):
                held.set()
                released.wait(TIMEOUT)

        self.host.proxy.rule = hold_listing
        self.host.operator.remove("t")
        self.wait("the sweep", held.is_set)
        self.machine(**self.backup).run_host("restore", "--take-over")
        objects = set(self.server.sizes(self.bucket))
        released.set()
        self.wait(
            "the end of the sweep",
            lambda: (
                re.search("copy-not-tidied|fenced", self.host.read("log")) or len(self.server.sizes(self.bucket)) == 1
            ),
        )
        self.assertEqual(set(self.server.sizes(self.bucket)), objects)


class Versioned(CopyTest):
    def version_deletions(self) -> list[str]:
        return [request.target for request in self.host.proxy.requests if "versionId=" in request.target]

    def test_removed_tenants_leave_nothing_in_the_bucket_or_the_caches(self) -> None:
        self.set_versioning("Enabled")
        self.begin()
        foreign = ["backup/records/notes", "backup2/host.json"]
        for key in foreign * 2:
            self.server.put(self.bucket, key, b"x")
        standby = self.start_standby()
        self.load()
        self.wait("the rows", lambda: glob.glob(standby.path("tenants/*/tables/*/fragments/*")))
        self.wait("an empty cache", lambda: not self.cached(standby))
        self.wait("the sweep", lambda: self.old_versions() == foreign)
        self.host.operator.grant("t", "other")  # changes only the record
        self.wait("the sweep of the record", lambda: self.old_versions() == foreign)
        for _ in range(10 if os.environ.get("SLUICE_LONG") else 1):
            self.merge_branch()
            self.load()
        self.host.operator.remove("t")
        self.wait("the deletion", lambda: sorted(self.server.sizes(self.bucket)) == ["backup/host.json", *foreign])
        self.wait("the last sweep", lambda: self.old_versions() == foreign)
        self.wait("empty caches", lambda: not self.cached(self.host) + self.cached(standby))

    def test_a_killed_sweep_brings_no_deleted_object_back(self) -> None:
        self.set_versioning("Enabled")
        self.begin(lag_seconds=None, acknowledge=None)
        self.host.run_host("backup")
        self.host.operator.remove("t")
        self.host.run_host("backup", env={"SLUICE_FAILPOINT": "bucket.after_versions=kill"}, code=-9)
        self.assertEqual(list(self.server.sizes(self.bucket)), ["backup/host.json"])
        self.assertTrue(self.old_versions())
        self.host.run_host("backup")
        self.assertEqual((list(self.server.sizes(self.bucket)), self.old_versions()), (["backup/host.json"], []))

    def test_refusals_pause_the_sweeps_until_they_end(self) -> None:
        self.set_versioning("Enabled")
        self.begin()
        self.host.proxy.rule = lambda request: (403, "AccessDenied") if "versionId=" in request.target else None
        self.commit()
        self.wait("the warning", lambda: "copy-versions-kept" in self.host.read("log"))
        self.host.proxy.rule = None
        self.host.proxy.requests.clear()
        self.commit()
        self.wait("the next sweep", lambda: not self.old_versions())
        listings = [request.target for request in self.host.proxy.requests if "&versions=" in request.target]
        self.assertIn("prefix=backup%2F&", listings[0])  # no tenant's sweep has tried meanwhile
        self.assertEqual(self.host.read("log").count("copy-versions-kept"), 1)

    def test_a_sweep_of_a_suspended_bucket_spares_a_file_that_is_uploaded_again(self) -> None:
        self.set_versioning("Enabled")
        self.set_versioning("Suspended")
        self.begin(lag_seconds=None, acknowledge=None)
        self.load()
        self.host.run_host("backup")
        file = min(key for key in self.server.sizes(self.bucket) if "/tables/" in key)
        self.host.operator.remove("t")
        self.host.run_host("backup")
        self.assertNotIn(file, self.server.sizes(self.bucket))
        self.server.put(self.bucket, file, b"of the restored tenant")
        for target in self.version_deletions():  # as if they arrived only now
            self.server.checked("DELETE", target)
        self.assertIn(file, self.server.sizes(self.bucket))

    def test_most_locked_versions_are_not_tried(self) -> None:
        self.lock_objects()
        self.begin(lag_seconds=None, acknowledge=None)
        self.host.run_host("backup")
        (claim,) = (key for key in self.server.sizes(self.bucket) if key.endswith("/CLAIM"))
        for number in range(50):
            for _ in range(2):
                self.server.put(self.bucket, claim.replace("CLAIM", f"log/1-{number:016x}"), b"x")
        self.host.operator.remove("t")
        self.host.proxy.requests.clear()
        self.assertIn("lifecycle rule", self.host.run_host("backup").err)
        self.assertIn(len(self.version_deletions()), range(32, 65))
        self.assertEqual(list(self.server.sizes(self.bucket)), ["backup/host.json"])

    def test_heartbeats_go_on_under_a_lock_and_their_versions_are_rarely_tried(self) -> None:
        self.lock_objects()
        self.begin(heartbeat_seconds=0.1)
        self.wait("the refusal", lambda: "copy-versions-kept" in self.host.read("log"))
        self.host.proxy.requests.clear()
        versions = len(self.old_versions())
        self.host.until("more heartbeats", lambda: len(self.old_versions()) > versions + 25, step=0.2, pause=0.2)
        self.assertLessEqual(len(self.version_deletions()), 64)
        self.assertRegex(self.host.fetch("/healthz")[1], "^ok\n")

    def test_gc_skips_the_versions_within_the_default_retention(self) -> None:
        self.lock_objects()
        self.host = self.machine()
        self.host.command("init", self.url("g"), "--open")
        for number in range(70):
            for _ in range(2):
                self.server.put(self.bucket, f"g/log/1-{number:016x}", b"x")
        for denied, deletions in (False, range(32, 65)), (True, range(140, 150)):
            denial = (403, "AccessDenied") if denied else None
            self.host.proxy.rule = lambda request, denial=denial: denial if "object-lock" in request.target else None
            self.host.proxy.requests.clear()
            report = self.host.command("gc", self.url("g"), "--json").lines[-1]
            self.assertIn(len(self.version_deletions()), deletions)
            self.assertGreaterEqual(report["versions_kept"], 140)


if __name__ == "__main__":
    if ON_CEPH:  # which cannot commit in a versioned bucket
        del Versioned
    main()
