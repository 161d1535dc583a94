#!/usr/bin/env python3
"""An old primary rejoins by rewinding, and what it sets aside is listed, read and deleted."""

import contextlib
import glob
import json
import os
import random
import re
import shutil
from pathlib import Path
from typing import Any

import support.package  # noqa: F401
from machines import MachinesTest
from support import disk
from support.program import main

import sluice

FIXTURE = Path(__file__).parent / "fixtures" / "uncopied"
OPERATION = "0190a000-0000-7000-8000-00000000000a"


def add(path: str, first: int, commits: int = 1, rows: int = 1, size: int = 8) -> None:
    """The values cannot be compressed by more than half."""
    source = random.Random(first)
    with sluice.Graph.open(path) as graph:
        for start in range(first, first + commits * rows, rows):
            values = [{"id": key, "v": source.randbytes(size // 2).hex()} for key in range(start, start + rows)]
            graph.mutate([{"op": "insert", "node": "P", "set": value} for value in values])


def allocated(*directories: str) -> int:
    sizes = {}
    for directory in directories:
        for path in glob.glob(directory + "/**/*", recursive=True, include_hidden=True):
            with contextlib.suppress(FileNotFoundError):  # the host may be removing it
                stat = os.stat(path)
                sizes[stat.st_ino] = stat.st_blocks * 512
    return sum(sizes.values())


def listed(machine: Any) -> Any:
    return machine.run_host("uncopied").document["uncopied"]


def await_gauge(machine: Any, commits: int) -> None:
    machine.until("the gauge", lambda: f"\nsluice_uncopied_commits {commits}\n" in machine.fetch("/metrics")[1])


def negative_ids(machine: Any, path: str) -> Any:
    statement = "MATCH (p:P) WHERE p.id < 0 RETURN collect(p.id) AS ids"
    return sorted(machine.command("query", path, statement, "--json").document["ids"])


class Rewind(MachinesTest):  # type: ignore[misc]
    real_time = True  # the copy is tidied and checked meanwhile

    def begin(self, **backup: Any) -> None:
        """Two stopped machines. `old` and `new` are their paths of the tenant t, which only the first has."""
        backup = {"acknowledge": "local", **backup}  # so that a write can stay uncopied
        self.a, self.b = (self.machine(lag_seconds=0.1, **backup) for _ in range(2))
        self.a.boot()
        self.token = self.a.tenant("t")
        entry = self.a.operator.show("t")["entry"]
        self.a.end()
        self.old, self.new = self.a.path("tenants/" + entry), self.b.path("tenants/" + entry)

    def fork(self) -> None:
        self.a.run_host("backup")
        self.b.run_host("restore", "--take-over")
        self.a.command("query", self.old, "CREATE (:P {id: -1})", "--op-id", OPERATION)
        add(self.new, -2)

    def fork_small(self) -> None:
        self.begin(destination=self.path("backup"))
        add(self.old, 1000, rows=2000, size=200)
        add(self.old, 0, commits=70)
        self.fork()
        self.b.run_host("backup")

    def check_both(self) -> Any:
        (kept,) = listed(self.a)
        for path, ids in (self.old, [-2]), (kept["path"], [-1]):
            self.assertEqual(negative_ids(self.a, path), ids)
            self.a.command("verify", path)
        self.assertEqual(glob.glob(self.a.path("tenants/.*.rewind")), [])
        return kept

    def check_fetched(self) -> None:
        """Compares the replies of the store with the objects that hold the new primary's changes."""
        sent: dict[str, int] = {}
        self.b.proxy.rule = lambda request: sent.update({request.key: len(request.body)} if request.body else {})
        self.b.run_host("backup")
        shutil.rmtree(self.a.path("cache"))
        sizes, forward = [], self.a.proxy.forward

        def count_reply(request: Any) -> Any:
            reply = forward(request)
            sizes.append(0 if request.key.endswith("host.json") else len(reply[2]))  # which is polled
            return reply

        self.a.proxy.forward = count_reply
        self.a.boot("--standby")
        await_gauge(self.a, 1)
        fetched = sum(sizes)
        self.a.end()
        print(f"fetched {fetched} bytes for {sum(sent.values())} that differ")
        self.assertLessEqual(fetched, 1.2 * sum(sent.values()))
        self.assertGreater(self.check_both()["shared_bytes"], 5 * fetched)

    def test_data_and_index_files_are_kept(self) -> None:
        self.begin()
        add(self.old, 0, commits=2, rows=5000, size=2000)
        self.a.command("query", self.old, "CREATE INDEX FOR (p:P) ON (p.id, p.v)")
        indexes = {path: path.stat().st_ino for path in Path(self.old).glob("derived/*/*/*")}
        self.assertTrue(indexes)
        self.fork()
        add(self.new, 100000, rows=300, size=2000)
        before = allocated(self.a.path("tenants"))
        self.check_fetched()
        self.assertEqual({path: path.stat().st_ino for path in indexes}, indexes)
        self.assertLess(allocated(self.a.path("tenants")), before / 0.9)  # so a disk may be 90% full

    def test_a_long_log_is_kept(self) -> None:
        self.begin()
        add(self.old, 0, commits=10000 if os.environ.get("SLUICE_LONG") else 1000, size=600)
        self.fork()
        add(self.new, 100000, commits=130, size=600)
        self.check_fetched()

    def test_numbers_that_both_sides_have_used_are_not_shared(self) -> None:
        self.fork_small()
        for machine, path, name, first in (self.a, self.old, "ours", 10000), (self.b, self.new, "theirs", 20000):
            add(path, first, commits=130)  # into the next segment
            machine.command("branch", "create", path, name)
            machine.command("query", path, "CREATE (:P {id: 99})", "--branch", name)
            machine.command("checkpoint", "create", path, name + "-point")
            machine.command("query", path, f"CREATE INDEX {name} FOR (p:P) ON (p.v)")
        self.b.run_host("backup")
        self.a.run_host("restore", "--take-over")
        kept = self.check_both()
        segments = sorted(Path(self.old).glob("branches/1/log/*"))
        self.assertEqual([path.stat().st_nlink for path in segments], [2, 1, 1])
        branches = {branch["branch"]: branch for branch in kept["branches"]}
        self.assertEqual((sorted(branches), branches["main"]["commits"]), (["main", "ours"], 132))
        self.assertEqual(branches["main"]["log"][-1]["operation"], OPERATION)
        facts = [kept[name] for name in ("graph", "new_branches", "new_checkpoints", "uncertain", "expires")]
        self.assertEqual(facts, ["t", ["ours"], ["ours-point"], False, None])
        self.a.command("backup", kept["path"], "separate")
        self.a.command("query", "separate", "CREATE (:P {id: -3})")
        self.assertRegex(self.a.read("separate/FORMAT"), r"\d\n")

        self.a.command("query", self.old, "MATCH (p:P) WHERE p.id >= 0 DELETE p")
        self.a.command("optimize", self.old)
        self.a.command("gc", self.old, "--keep", "1")
        self.assertEqual(self.check_both()["branches"], kept["branches"])

    def test_every_step_may_be_killed(self) -> None:
        self.fork_small()
        for point in "host_rewind.after_draft", "host_standby.after_set_aside":
            killed = self.a.start(
                "host", "restore", "--take-over", "-c", "c.json", env={"SLUICE_FAILPOINT": point + "=kill"}
            )
            self.a.say(killed)
            self.assertEqual(len(glob.glob(self.a.path("tenants/.*.rewind"))), 1, point)
        self.assertEqual(self.a.run_host("restore", "--take-over").document["copied"]["bytes"], 0)
        kept = self.check_both()
        self.assertEqual(Path(self.old, "FORMAT").read_text(), "sluice-graph/5=")

        self.assertEqual(self.a.run_host("uncopied", "--remove", self.old, code=8).error["code"], "NOT_FOUND")
        killing = {"SLUICE_FAILPOINT": "host_uncopied.before_delete=kill"}
        self.a.run_host("uncopied", "--remove", kept["path"], env=killing, code=-9)
        self.assertEqual(listed(self.a), [])
        self.a.run_host("uncopied", "--remove", "all")
        self.assertEqual(glob.glob(self.a.path("tenants/.*.uncopied-*")), [])
        self.assertRegex(Path(self.old, "FORMAT").read_text(), r"\d\n")
        self.assertFalse(Path(self.old, "hard-links").exists())
        self.a.command("verify", self.old)

    def test_damaged_files_are_not_shared(self) -> None:
        self.fork_small()
        for pattern in "tables/*/fragments/*", "branches/1/log/1.seg":
            with max(Path(self.old).glob(pattern), key=os.path.getsize).open("r+b") as file:
                file.seek(20 * 4096 + 300)
                file.write(b"damage")
        self.a.run_host("restore", "--take-over")
        self.a.command("verify", self.old)
        self.assertEqual((negative_ids(self.a, self.old), listed(self.a)[0]["commits"]), ([-2], 1))

    def test_a_damaged_copy_leaves_the_graph_in_place(self) -> None:
        self.fork_small()
        max(Path(self.path("backup")).glob("graphs/*/tables/*/fragments/*"), key=os.path.getsize).unlink()
        self.a.boot("--standby")
        self.a.until("the failure", lambda: re.search("copy-failed.*CORRUPT", self.a.read("log")))
        self.a.end()
        self.a.run_host("uncopied", "--remove", "all")
        self.assertEqual(negative_ids(self.a, self.old), [-1])
        self.a.command("verify", self.old)

    def test_a_full_disk_leaves_the_graph_as_it_was(self) -> None:
        if disk.possible():
            self.skipTest(disk.possible())
        self.fork_small()
        add(self.new, 100000, rows=2000, size=4000)
        self.b.run_host("backup")
        os.rename(self.a.path("tenants"), self.a.path("moved"))
        try:
            small = disk.SmallDisk(self.a.path("image"), self.a.path("tenants"), 40)
        except OSError as error:
            self.skipTest(f"no small disk can be mounted: {error}")
        self.addCleanup(small.unmount)
        shutil.copytree(self.a.path("moved"), small.folder, dirs_exist_ok=True)
        small.fill(left=3 << 20)
        self.a.boot("--standby")
        self.a.until("the failure", lambda: re.search("copy-failed.*NO_SPACE", self.a.read("log")))
        self.a.until("the marks are gone", lambda: Path(self.old, "FORMAT").read_text().endswith("\n"))
        self.assertEqual(negative_ids(self.a, self.old), [-1])
        small.give_back()
        await_gauge(self.a, 1)
        self.a.end()
        self.check_both()

    def test_a_tenant_that_is_only_behind_costs_one_read_of_root(self) -> None:
        self.begin()
        self.b.run_host("restore", "--take-over")
        add(self.new, -2)
        self.b.run_host("backup")
        keys: list[str] = []
        self.a.proxy.rule = lambda request: keys.append(request.key)
        self.a.boot("--standby")
        self.a.until("the fetch", lambda: self.a.ids("t", self.token) == [-2])
        self.assertEqual(sum(key.endswith("/ROOT") for key in keys), 1)

    def test_a_deleted_branch_is_uncertain_and_expires_in_every_role(self) -> None:
        self.begin(destination=self.path("backup"))
        a, b = self.a, self.b
        a.command("branch", "create", self.old, "side")
        a.command("query", self.old, "CREATE (:P {id: 9})", "--branch", "side")
        self.fork()
        b.command("branch", "delete", self.new, "side")
        b.run_host("backup")
        config = json.loads(a.read("c.json"))
        config["backup"]["keep_uncopied"] = "1d"
        Path(a.path("c.json")).write_text(json.dumps(config))
        expired = Path(a.path(f"tenants/.{os.path.basename(self.old)}.uncopied-0"))
        for role, flags in ("fenced", []), ("standby", ["--standby"]):
            shutil.copytree(FIXTURE, expired)
            a.boot(*flags)
            a.until(role, lambda role=role: a.status()["role"] == role and not glob.glob(f"{expired}*"))
            if flags:
                a.until("the rewind", lambda: a.status().get("uncopied_directories") == 1)
            a.end()
        kept = self.check_both()
        self.assertEqual((kept["uncertain"], kept["new_branches"]), (True, ["side"]))

    def test_directories_are_listed_until_a_retention_expires_them(self) -> None:
        self.fork_small()
        a, stem = self.a, self.a.path("tenants/." + os.path.basename(self.old))
        shutil.copytree(self.old, stem + ".uncopied-1000")  # as release 0.4.0 leaves it, without a note
        shutil.copytree(FIXTURE, stem + ".uncopied-0")
        a.run_host("restore", "--take-over")
        frozen, plain, noted = listed(a)
        self.assertEqual((plain["branches"], plain["graph"], plain["shared_bytes"]), (noted["branches"], "t", 0))
        self.assertEqual((frozen.keys(), frozen["branches"][0]["log"][0]["operation"]), (noted.keys(), OPERATION))
        a.boot()
        await_gauge(a, 3)
        self.assertEqual((a.status()["uncopied_directories"], a.fetch("/healthz")[0]), (3, 200))
        config = json.loads(a.read("c.json"))
        config["backup"]["keep_uncopied"] = "1d"
        Path(a.path("c.json")).write_text(json.dumps(config))
        a.command("reload", "--socket", a.socket_path)
        await_gauge(a, 1)
        self.assertEqual(a.run_host("uncopied", "--remove", noted["path"]).document, {"removed": [noted["path"]]})
        await_gauge(a, 0)

    def test_a_listed_graph_and_a_tenant_that_was_never_copied(self) -> None:
        a, b = (self.machine(destination=self.path("backup")) for _ in range(2))
        for machine in a, b:
            config = {**json.loads(machine.read("c.json")), "graphs": [{"name": "G", "path": "G"}]}
            Path(machine.path("c.json")).write_text(json.dumps(config))
        a.graphs("G")
        self.a, self.b, self.old, self.new = a, b, a.path("G"), b.path("G")
        add(self.old, 0, commits=70)
        self.fork()
        b.run_host("backup")
        a.boot()
        a.tenant("late", 1)
        a.end()
        a.run_host("restore", "--take-over")
        found = [(kept["graph"], kept["commits"], kept["shared_bytes"] > 0) for kept in listed(a)]
        self.assertEqual(found, [("G", 1, True), ("late", 2, False)])


if __name__ == "__main__":
    main()
