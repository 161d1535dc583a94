#!/usr/bin/env python3
"""A primary finds the lost and damaged files of its copy, and writes them again."""

import json
import os
import re
import shutil
import threading
from pathlib import Path

from copy_work import CopyTest
from support.program import TIMEOUT, main, process_state, workers
from support.s3_proxy import Request


def flip(content: bytes, at: int = 200) -> bytes:
    return content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :]


class ScrubTest(CopyTest):
    """Its files are objects in the bucket."""

    def start_host(self, failpoint: str = "", **backup: object) -> None:
        self.begin(failpoint, **{"scrub_requests": 10**9, "keep_seconds": 3600, **backup})
        self.load()
        self.host.await_rest()
        if self.backup["scrub_requests"] and self.real_time:
            # A check that overlaps a change of tokens asks for a full round, which would restore a lost file before
            # the scrub misses it. The next check starts only after that round.
            for _ in range(2):
                self.await_metric("scrub_requests", self.metric("scrub_requests") + 1)

    def files(self, pattern: str) -> list[str]:
        return sorted(key for key in self.server.sizes(self.bucket) if re.search(pattern, key))

    def get(self, key: str) -> bytes:
        return bytes(self.server.checked("GET", f"/{self.bucket}/{key}"))

    def put(self, key: str, content: bytes) -> None:
        self.server.put(self.bucket, key, content)

    def delete(self, key: str) -> None:
        self.server.checked("DELETE", f"/{self.bucket}/{key}")

    def original(self, key: str) -> Path:
        return Path(self.host.path("tenants/" + key.partition("backup/graphs/")[2]))

    def metric(self, name: str) -> float:
        lines = self.host.fetch("/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("sluice_" + name))

    def await_metric(self, name: str, least: float) -> None:
        self.host.until(name, lambda: self.metric(name) >= least, step=0.05, pause=0.05)

    def await_sound_copy(self, name: str, least: float) -> None:
        self.await_metric(name, least)
        self.host.until("the round", lambda: self.metric("copy_lag_seconds") == 0, step=0.05, pause=0.05)
        self.host.run_host("verify")

    def check_repairs(self, *losses: tuple[str, bool]) -> None:
        """Each pair is the pattern of a file, and whether it is lost or else damaged."""
        for pattern, is_lost in losses:
            repairs, key = self.metric("scrub_repairs"), self.files(pattern)[0]
            if is_lost:
                self.delete(key)
            else:
                self.put(key, flip(self.get(key), min(200, len(self.get(key)) // 2)))
            with self.subTest(pattern, is_lost=is_lost):
                self.await_sound_copy("scrub_repairs", repairs + 1)
        self.commit()
        self.assertEqual(self.host.fetch("/healthz")[1][:3], "ok\n")

    def has_stopped_child(self) -> bool:
        return "T" in map(process_state, workers(self.host.server.pid))

    def stop_after_clearing(self, pattern: str, **backup: object) -> None:
        self.start_host("scrub.during_clear=stop", lag_seconds=3600, **backup)
        key = self.files(pattern)[0]
        self.put(key, flip(self.get(key), 40))
        self.wait("the clearing", self.has_stopped_child)

    def check_busy(self) -> None:
        for _ in range(20):
            self.merge_branch()
            self.act("optimize t")
            self.act("gc t --keep 1")
            self.load()
        self.assertNotRegex(self.host.read("log"), "copy-repaired|copy-not-repaired")


class OnS3(ScrubTest):
    def test_each_kind_of_object_is_repaired(self) -> None:
        self.start_host()
        self.act("checkpoint create t mark")
        self.check_repairs(("/fragments/", True), ("/log/", False), ("records/", False))
        self.assertNotIn("file=metadata", self.host.read("log"))
        for cached in self.cached(self.host):
            os.remove(cached)
        self.check_repairs(("/log/", True), ("ROOT", False))
        if os.environ.get("SLUICE_LONG"):
            standby = self.start_standby()
            self.check_repairs(("ROOT", True), ("CLAIM", True), ("records/", True), ("/keys/", False), ("ROOT", False))
            standby.run_host("promote")
            self.assertEqual(standby.ids("t", self.token), [*range(-2000, 0), 1, 2, 3])

    if os.environ.get("SLUICE_LONG"):

        def test_a_busy_sound_copy_needs_no_repair(self) -> None:
            self.start_host(keep_seconds=1)
            self.check_busy()

    def test_a_stopping_host_completes_its_repair(self) -> None:
        self.stop_after_clearing("ROOT")
        self.host.end()
        self.host.run_host("verify")

    def test_a_cleared_copy_is_not_restored_as_empty_and_a_start_completes_it(self) -> None:
        self.stop_after_clearing("ROOT")
        self.host.kill()
        other = self.machine(**self.backup)
        self.assertNotEqual(other.run_program("host", "restore", "--config", "c.json").code, 0)
        self.host.boot()
        self.commit()
        self.host.run_host("verify")

    def test_by_default_a_root_that_is_damaged_at_the_start_is_repaired(self) -> None:
        self.begin()
        self.host.kill()
        [key] = self.files("ROOT")
        self.put(key, flip(self.get(key), 0))
        del self.host.environment["SLUICE_TEST_SCRUB_REQUESTS"]
        self.host.serve()
        self.wait("the failed round", lambda: "event=copy-failed" in self.host.read("log"))
        self.clock.skip(121)
        self.await_sound_copy("scrub_repairs", 1)

    def test_a_damaged_original_does_not_replace_the_copy(self) -> None:
        self.start_host()
        key = self.files("/fragments/")[0]
        content = self.get(key)
        self.original(key).write_bytes(flip(content, len(content) // 2))
        self.await_metric('degraded{reason="scrub"}', 1)
        self.assertEqual((self.get(key), self.metric("graph_unrepaired_files")), (content, 1))
        self.assertEqual(self.host.read("log").count("level=error event=copy-not-repaired"), 1)
        self.original(key).write_bytes(content)
        self.wait("health", lambda: self.metric("degraded") == 0)

    def test_a_slow_repair_delays_no_round_and_revives_no_removed_tenant(self) -> None:
        self.start_host()
        key = self.files("/fragments/")[0]
        held, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def hold_repair(request: Request) -> None:
            if request.method == "PUT" and request.key.endswith(key):
                held.set()
                released.wait(TIMEOUT)

        self.host.proxy.rule = hold_repair
        self.delete(key)
        self.wait("the repair", held.is_set)
        self.commit()
        self.host.operator.remove("t")
        self.wait("the sweep", lambda: not self.files("graphs/|records/"))
        released.set()
        self.await_metric("scrub_repairs", 1)
        self.assertEqual(self.files("graphs/|records/"), [])

    def test_a_replaced_host_writes_nothing(self) -> None:
        self.start_host("scrub.before_rewrite=stop")
        key = self.files("/fragments/")[0]
        content = self.get(key)
        self.delete(key)
        self.wait("the repair", self.has_stopped_child)
        self.put(key, content)
        self.machine(**self.backup).run_host("restore", "--take-over")
        self.delete(key)
        self.host.wake()
        self.wait("the refusal", lambda: re.search("not-repaired.*FENCED|fenced", self.host.read("log")))
        self.assertEqual(self.files(key), [])

    def test_reading_resumes_after_a_restart_and_counts_its_requests(self) -> None:
        self.start_host(scrub_requests=0)
        self.host.kill()
        first, last = self.files("/tables/")
        _, _, key, path = last.split("/", 3)
        stored = json.loads((Path(__file__).parent / "fixtures/health/scrub.json").read_text())
        stored["reading"].update(key=key, path=path)
        self.host.write("tenants/scrub.json", json.dumps(stored))
        self.host.write("c.json", self.host.read("c.json").replace('"scrub_requests": 0', '"scrub_requests": 360000'))
        self.host.proxy.requests.clear()
        self.host.boot()
        self.await_metric("scrub_last_pass", 1)
        read = [request.key for request in self.host.proxy.requests if request.key.endswith((first, last))]
        self.assertEqual([name.endswith(last) for name in read], [True])
        self.assertEqual(self.metric("scrub_requests") % 4, 1)  # four for each check, and that one
        self.assertNotEqual(json.loads(self.host.read("tenants/scrub.json"))["reading"]["ended"], "0")


class InDirectory(ScrubTest):
    def files(self, pattern: str) -> list[str]:
        paths = [f"{folder}/{name}" for folder, _, names in os.walk(self.path("backup")) for name in names]
        return sorted(path for path in paths if re.search(pattern, path))

    def get(self, key: str) -> bytes:
        return Path(key).read_bytes()

    def put(self, key: str, content: bytes) -> None:
        with open(key, "r+b") as file:
            file.write(content)

    def delete(self, key: str) -> None:
        os.remove(key)

    def test_each_kind_of_file_is_repaired(self) -> None:
        self.start_host(destination=self.path("backup"))
        self.check_repairs(("/fragments/", False), ("branches/.*seg", False))
        if os.environ.get("SLUICE_LONG"):
            for pattern in (
                "/keys/",
                "/schema/",
                "/refs/",
                "control/.*seg",
                "FORMAT",
                "graph.json",
                "records/",
                "branches/.*seg",
            ):
                self.check_repairs((pattern, True), (pattern, False))
            repairs = self.metric("scrub_repairs")
            shutil.move(Path(self.files("FORMAT")[0]).parent, self.path("lost"))
            self.await_sound_copy("scrub_repairs", repairs + 1)

    if os.environ.get("SLUICE_LONG"):

        def test_a_busy_sound_copy_needs_no_repair(self) -> None:
            self.start_host(keep_seconds=1, destination=self.path("backup"))
            self.check_busy()

    def test_killed_repairs_are_completed(self) -> None:
        self.start_host("scrub.before_rewrite=kill@1,scrub.during_clear=kill@1", destination=self.path("backup"))
        self.check_repairs(("/fragments/", True))
        self.assertEqual(self.metric("scrub_failures"), 1)
        self.delete(self.files("/schema/")[0])
        self.await_sound_copy("scrub_failures", 2)


if __name__ == "__main__":
    main()
