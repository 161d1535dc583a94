#!/usr/bin/env python3
"""What a release has stored opens whole, and stays whole when the first write converts it to the current format.

Every recorded graph, backup and copy, in a directory or on S3, goes through three stages:

    1. Its branches, logs, checkpoints and oldest retained commits are read. No byte may change.
    2. One branch gets one write. All of stage 1 must read the same, and `verify` must pass.
    3. It is merged, optimized, collected, and backed up into its recorded destination. All must read the same again.

Only a host may write a guarded copy or a standby's graph, so the class Hosts takes those through stages 2 and 3.

The conversion is killed at each of its steps on a sample of the graphs, and with SLUICE_LONG=1 on all of them.
"""

import bisect
import json
import os
import pathlib
import random
import shutil
import signal
import tarfile
from collections.abc import Iterator
from typing import Any, NamedTuple

from compat.copies import PLACES, Copies, set_destination
from compat.receipts import Receipts
from compat.recording import FORMAT, RELEASES, name_of, newest_release, read_steps, releases
from support.program import main, seed_of_run
from support.trees import extract, head_of, members_of

ARCHIVES = sorted(path for path in RELEASES.rglob("*.tar.xz") if path.name != "manual.tar.xz")
COPIES = [path for path in ARCHIVES if path.name == "copies.tar.xz"]
DESTINATIONS = {"G": "backup", "staged": "lagging"}  # graphs, and their backups in the same archive
ELEMENTS = "MATCH (n) OPTIONAL MATCH (n)-[r]->() RETURN n, r"
SCRATCH = ("cache/", "claims", ".sluice-probe-")  # a writer may change these without committing
STEPS = {
    "upgrade.after_format",
    "upgrade.after_log",
    "segment.after_opening_sync",
    "segment.after_current_write",
    "segment.after_current_sync",
}


class Stored(NamedTuple):
    archive: pathlib.Path
    name: str  # its directory in the archive
    format_text: bytes  # the content of FORMAT; empty for the objects of a graph on S3

    @property
    def is_on_s3(self) -> bool:
        return not self.format_text

    @property
    def needs_host(self) -> bool:
        is_fenced = any(part in self.name for part in ("/copy/graphs/", "/standby/", "/rejoined/"))
        return is_fenced or self.archive.name == "failover.tar.xz"


class Contents(NamedTuple):
    logs: dict[str, list[Any]]  # by branch, newest first
    rows: dict[tuple[str, str], list[str]]  # by branch and commit
    checkpoints: list[Any]

    def head(self, branch: str) -> list[str]:
        return self.rows[branch, self.logs[branch][0]["commit"]]


def find_graphs(archive: pathlib.Path) -> list[Stored]:
    found = []
    for member, content in members_of(archive):
        directory, name = os.path.split(member.name)
        if name == "FORMAT":
            found.append(Stored(archive, directory, content))
        elif name == "ROOT":
            found.append(Stored(archive, directory, b""))
    return found


def choose_sample() -> list[Stored]:
    """Of the graphs in older formats, one of each version, one on S3 and an armed one; all with SLUICE_LONG=1."""
    graphs = []
    for found in map(find_graphs, ARCHIVES):
        if not any(stored.format_text.startswith(b"sluice-graph/%d" % FORMAT) for stored in found):
            graphs += [stored for stored in found if not stored.needs_host]
    if os.environ.get("SLUICE_LONG"):
        return graphs
    random.Random(seed_of_run()).shuffle(graphs)
    armed = find_graphs(RELEASES / "0.6.0/intents/graphs.tar.xz")
    return [*{stored.format_text: stored for stored in graphs}.values(), *armed]


class Stages(Copies):  # type: ignore[misc]
    """The commands go through a host if one serves the graph."""

    def call(self, *words: str) -> Any:
        result = self.finish(self.start(*words, "--json"))
        self.assertEqual(result.code, 0, (words, result.out[-2000:], result.err))
        return result

    def cases(self, items: list[Any]) -> Iterator[Any]:
        """Gives each item a new directory and bucket, and releases those of the one before."""
        for item in items:
            self.doCleanups()
            self.setUp()
            self.write("Probe.csv", "probe\n1\n")
            yield item

    def unpack(self, archive: pathlib.Path, prefix: str = "") -> None:
        """Extracts at least the members with this prefix into the directory "stored"."""
        if any(member.islnk() for member, _ in members_of(archive)):
            with tarfile.open(archive) as opened:
                opened.extractall(self.path("stored"))
        else:
            os.mkdir(self.path("stored"))
            extract(archive, self.path("stored"), prefix)
        for lost in pathlib.Path(self.path("stored/lost")).rglob("*.arrow"):  # see freeze_failover.py
            lost.rename(str(lost).replace("/stored/lost/", "/stored/directory/copy/"))

    def upload(self, directory: str, prefix: str) -> str:
        for path in pathlib.Path(directory).rglob("*"):
            if path.is_file():
                self.server.put(self.bucket, f"{prefix}/{path.relative_to(directory)}", path.read_bytes())
        return str(self.url(prefix))

    def locate(self, stored: Stored) -> str:
        """The path or URL of an unpacked graph."""
        directory = self.path("stored/" + stored.name)
        return self.upload(directory, os.path.normpath("g/" + stored.name)) if stored.is_on_s3 else str(directory)

    def read_bytes(self, graph: str) -> dict[str, Any]:
        if graph.startswith("s3:"):
            keys = self.server.sizes(self.bucket, graph.removeprefix(self.url("")) + "/")
            return {key: self.server.get(self.bucket, key) for key in keys}
        paths = (os.path.join(directory, name) for directory, _, names in os.walk(graph) for name in names)
        return {os.path.relpath(path, graph): (os.path.getsize(path), head_of(path)) for path in paths}

    def check_bytes(self, graph: str, before: dict[str, Any], may_change: tuple[str, ...] = ()) -> None:
        after = self.read_bytes(graph)
        changed = [name for name in {*before, *after} if before.get(name) != after.get(name)]
        self.assertEqual([name for name in changed if not name.startswith(may_change)], [])

    def format_of(self, graph: str) -> int:
        return int(self.call("status", graph).document["format"])

    def check_converted(self, graph: str, *branches: str) -> None:
        """The graph has the current format, and so have the logs of control/ and of these branches."""
        status = self.call("status", graph).document
        self.assertEqual((status["format"], status["features"]), (FORMAT, []))
        if graph.startswith("s3:"):
            return  # its segments are no objects of their own
        logs = [f"branches/{each['incarnation']}" for each in status["branches"] if each["branch"] in branches]
        for log in ("control", *logs):
            newest = max(pathlib.Path(graph, log, "log").glob("*.seg"), key=lambda path: int(path.stem))
            self.assertEqual(head_of(str(newest))[8], FORMAT, log)

    def read_rows(self, graph: str, branch: str, commit: str = "head") -> list[str]:
        return sorted(self.call("query", graph, ELEMENTS, "--branch", branch, "--at", commit).out.splitlines())

    def find_oldest_retained(self, graph: str, branch: str, log: list[Any]) -> str:
        """It passes over the empty commit of `init`, unless that is the only one."""

        def is_retained(commit: str) -> bool:
            result = self.finish(self.start("count", graph, "--branch", branch, "--at", commit, "--json"))
            if result.code != 0:
                self.assertIs(result.error["details"].get("collected"), True, result.err)
            return bool(result.code == 0)

        commits = [entry["commit"] for entry in reversed(log) if entry["kind"] != "init" or len(log) == 1]
        if len(commits) == 1 or is_retained(commits[0]):
            return str(commits[0])
        return str(commits[bisect.bisect_left(commits, True, key=is_retained)])

    def read_contents(self, graph: str) -> Contents:
        branches = [line["branch"] for line in self.call("branch", "list", graph).lines]
        logs = {branch: self.call("log", graph, "--branch", branch).lines for branch in branches}
        checkpoints = self.call("checkpoint", "list", graph).lines
        places = {(each["branch"], each["commit"]) for each in checkpoints}
        for branch, log in logs.items():
            places |= {(branch, log[0]["commit"]), (branch, self.find_oldest_retained(graph, branch, log))}
        return Contents(logs, {place: self.read_rows(graph, *place) for place in places}, checkpoints)

    def check_contents(self, graph: str, before: Contents) -> None:
        """All reads as before, except that main may have later commits."""
        for branch, log in before.logs.items():
            now = self.call("log", graph, "--branch", branch).lines
            self.assertEqual(now[-len(log) :] if branch == "main" else now, log)
        for place, rows in before.rows.items():
            self.assertTrue(self.read_rows(graph, *place) == rows, f"the rows of {place} have changed")
        self.assertEqual(self.call("checkpoint", "list", graph).lines, before.checkpoints)
        self.assertEqual(self.call("verify", graph).document["problems"], [])

    def has_intents(self, graph: str) -> bool:
        return bool(self.call("status", graph).document["intents"])

    def first_write(self, graph: str) -> tuple[str, ...]:
        """The command that recovers an armed write, or else adds a Probe to main. A closed graph needs an import."""
        if self.has_intents(graph):
            return ("recover", graph)
        if self.call("schema", "show", graph).document.get("open"):
            return ("query", graph, "CREATE (:Probe {probe: 1})", "--op-id", "probe")
        return ("import", graph, "Probe.csv", "--op-id", "probe")

    def check_head(self, graph: str, earlier: list[str], added: int) -> list[str]:
        rows = self.read_rows(graph, "main")
        self.assertEqual((sorted({*earlier} - {*rows})[:3], len(rows)), ([], len(earlier) + added))
        return rows

    def write_once(self, graph: str, before: Contents) -> list[str]:
        """Stage 2. Returns the rows of main."""
        if os.path.exists(graph + "/origin.json") and self.call("remote", graph).document["replica"]:
            self.call("remote", graph, "--detach")
        words = self.first_write(graph)
        is_push = [each["kind"] for each in self.call("status", graph).document["intents"]] == ["push"]
        self.call(*words)
        self.check_converted(graph, "main")
        self.check_contents(graph, before)
        if words[0] != "recover":
            return self.check_head(graph, before.head("main"), 1)
        recovered = self.call("log", graph).lines[: -len(before.logs["main"])]
        self.assertEqual(len(recovered), 0 if is_push else 1)  # a push makes a branch; the other intents insert nodes
        self.call(*self.first_write(graph))
        return self.check_head(graph, before.head("main"), sum(commit["inserted"] for commit in recovered) + 1)

    def maintain(self, graph: str, before: Contents, rows: list[str]) -> list[str]:
        """Stage 3, up to the backup. Returns the rows of main."""
        self.call("branch", "create", graph, "probe")
        self.call("query", graph, "CREATE (:Probe {probe: 2})", "--branch", "probe")
        self.call("optimize", graph)
        self.call("merge", graph, "probe", "--delete-source")
        self.call("gc", graph)
        self.check_contents(graph, before)
        return self.check_head(graph, rows, 1)

    def check_copy(self, copy: str, before: Contents, rows: list[str]) -> None:
        self.assertEqual(self.format_of(copy), FORMAT)
        self.check_contents(copy, before)
        self.check_head(copy, rows, 0)


class Graphs(Stages):
    def setUp(self) -> None:
        super().setUp()
        self.clock.skip(32 * 86400)  # some recordings have skipped a month, and time must not run backwards

    def convert(self, stored: Stored, graph: str, before: Contents) -> None:
        rows = self.maintain(graph, before, self.write_once(graph, before))
        destination = DESTINATIONS.get(stored.name)
        if destination in (each.name for each in find_graphs(stored.archive)):
            extract(stored.archive, self.folder, destination)  # the other one is converted by a write of its own
            self.call("backup", graph, destination)
            self.check_copy(destination, before, rows)
        if len(before.logs) > 1:  # the logs of the other branches may still have their old version
            self.call("upgrade", graph)
            self.check_converted(graph, *before.logs)
            self.check_contents(graph, before)

    def test_every_graph_stays_whole(self) -> None:
        for archive in self.cases(ARCHIVES):
            self.unpack(archive)
            graphs = {stored: self.locate(stored) for stored in find_graphs(archive)}
            self.assertTrue(graphs, archive)
            contents = {}
            for stored, graph in graphs.items():  # all are read first, since graphs may share files
                with self.subTest(archive=name_of(archive), graph=stored.name):
                    files = self.read_bytes(graph)
                    contents[stored] = self.read_contents(graph)
                    self.check_bytes(graph, files)
            for stored, before in contents.items():
                if not stored.needs_host:
                    with self.subTest(archive=name_of(archive), graph=stored.name):
                        self.convert(stored, graphs[stored], before)

    def test_only_a_real_write_converts(self) -> None:
        for stored in self.cases(choose_sample()):
            with self.subTest(archive=name_of(stored.archive), graph=stored.name):
                self.unpack(stored.archive, stored.name)
                graph = self.locate(stored)
                if self.has_intents(graph):
                    continue  # any write may recover them, which is a real write
                files, version = self.read_bytes(graph), self.format_of(graph)
                self.call("verify", graph)
                self.call("gc", graph, "--keep", "1", "--dry-run")
                self.call(*self.first_write(graph), "--dry-run")
                self.call("backup", graph, "new-backup")
                self.call("query", graph, "MATCH (n) WHERE false DELETE n")
                self.refused(8, "merge", graph, "absent")
                self.refused(8, "branch", "delete", graph, "absent")
                self.assertEqual(self.format_of(graph), version)
                if not stored.is_on_s3:  # there, a dry run leaves its uploads to gc
                    self.check_bytes(graph, files, may_change=SCRATCH)

    def trace(self, words: tuple[str, ...]) -> list[tuple[str, str]]:
        """Runs a command, and returns each passage of a step of the conversion, with its number."""
        self.done(*words, env={"SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))})
        passages = (line.split() for line in self.read("trace").splitlines())
        return [(name, number) for name, number in passages if name in STEPS]

    def kill_at_each_step(self, stored: Stored, is_upgrade: bool) -> set[str]:
        """Returns the steps. After each kill, the repeated command must give what it gives without a kill."""

        def prepare() -> tuple[str, tuple[str, ...]]:
            self.unpack(stored.archive, stored.name)
            graph = self.locate(stored)
            return graph, ("upgrade", graph) if is_upgrade else self.first_write(graph)

        def count_recovered(graph: str) -> Any:
            self.call("recover", graph)
            return self.call("count", graph).document

        graph, words = prepare()
        before = self.read_contents(graph)
        passages = self.trace(words)
        expected = count_recovered(graph)
        for name, number in self.cases(passages):
            with self.subTest(archive=name_of(stored.archive), graph=stored.name, command=words[0], at=(name, number)):
                graph, words = prepare()
                killed = self.run_program(*words, env={"SLUICE_FAILPOINT": f"{name}=killpool@{number}"})
                self.assertEqual(killed.code, -signal.SIGKILL, killed.err)
                self.check_contents(graph, before)
                self.call(*words)
                self.check_converted(graph, *(before.logs if is_upgrade else ["main"]))
                self.assertEqual(count_recovered(graph), expected)
                self.check_contents(graph, before)
        return {name for name, _ in passages}

    def test_a_killed_first_write_changes_nothing_and_is_repeated(self) -> None:
        for stored in self.cases(choose_sample()):
            self.assertLessEqual(STEPS - {"upgrade.after_log"}, self.kill_at_each_step(stored, is_upgrade=False))

    def test_a_killed_upgrade_changes_nothing_and_is_completed(self) -> None:
        (first,) = (stored for stored in find_graphs(RELEASES / "0.1.0/graphs.tar.xz") if stored.name == "G")
        self.assertEqual(self.kill_at_each_step(first, is_upgrade=True), STEPS)


class Hosts(Stages):
    def adopt(self, directory: str, backup: dict[str, Any]) -> Any:
        """A machine with a recorded directory."""
        machine = self.machine(**backup)
        shutil.move(self.path("stored/" + directory), machine.path("tenants"))
        if os.path.exists(machine.path("tenants/term.json")):
            set_destination(machine.path("tenants"), backup["destination"])
        return machine

    def convert_tenants(self, host: Any, destination: str, standby: Any = None) -> None:
        """Takes the tenants through all stages on the running host, which continues its copy at the destination."""
        formats = {path.parent.name: path.read_text() for path in pathlib.Path(host.path("tenants")).glob("*/FORMAT")}
        host.boot()
        expected = {}
        for name in host.names():
            shown = host.operator.show(name)
            entry, graph = shown["entry"], host.path("tenants/" + shown["entry"])
            host.until("the takeover", lambda n=name: not host.operator.show(n).get("problem"))
            before = self.read_contents(graph)
            host.operator.backup()
            self.assertEqual(pathlib.Path(graph, "FORMAT").read_text(), formats[entry])
            if not shown["settings"].get("read_only"):
                expected[entry] = before, self.maintain(graph, before, self.write_once(graph, before))
        self.assertTrue(expected)
        host.operator.backup()
        host.end()
        host.run_host("verify")
        for entry, (before, rows) in expected.items():
            self.check_copy(f"{destination}/graphs/{entry}", before, rows)
        if standby:
            standby.boot("--standby")
            for entry, (before, rows) in expected.items():
                graph = standby.path("tenants/" + entry)
                standby.until("the rows", lambda g=graph, r=rows: self.has_rows(g, r))
                self.check_copy(graph, before, rows)
            standby.end()

    def has_rows(self, graph: str, rows: list[str]) -> bool:
        """False also while a standby has not yet created the graph."""
        result = self.finish(self.start("query", graph, ELEMENTS, "--json"))
        return result.code == 0 and sorted(result.out.splitlines()) == rows

    def test_a_primary_converts_its_tenants_and_its_copy_and_a_standby_follows(self) -> None:
        pairs = [(archive, place, "standby") for archive in COPIES for place in PLACES]
        pairs += [(release / "failover.tar.xz", "directory", "rejoined") for release in releases("failover.json")]
        for archive, place, standby in self.cases(pairs):
            with self.subTest(archive=name_of(archive), place=place):
                self.unpack(archive)
                destination = self.path("stored/directory/copy")
                if place == "s3":
                    destination = self.upload(self.path("stored/s3/copy"), "copy")
                backup = {**self.settings(place), "destination": destination}
                hosts = [self.adopt(f"{place}/{directory}", backup) for directory in ("primary", standby)]
                set_aside = map(str, pathlib.Path(hosts[1].path("tenants")).glob(".*.uncopied-*"))
                uncopied = {graph: self.read_contents(graph) for graph in set_aside}
                self.assertEqual(len(uncopied), standby == "rejoined")
                self.convert_tenants(hosts[0], destination, hosts[1])
                for graph, before in uncopied.items():  # it shares files with a graph that is now converted
                    self.check_contents(graph, before)

    def test_a_host_converts_its_tenants_and_their_backup(self) -> None:
        for release in self.cases(releases("tenants.json")):
            with self.subTest(release=name_of(release)):
                self.unpack(release / "tenants.tar.xz")
                destination = self.path("stored/directory/copy")
                self.convert_tenants(self.adopt("directory/primary", {"destination": destination}), destination)

    def test_a_restored_host_converts_its_tenants_and_their_backup(self) -> None:
        for release in self.cases(releases("clients.json")):
            with self.subTest(release=name_of(release)):
                extract(release / "graphs.tar.xz", self.folder, "host-backup")
                host = self.machine(destination=self.path("host-backup"))
                host.run_host("restore")
                self.convert_tenants(host, self.path("host-backup"))


class Upgraded(Receipts):  # type: ignore[misc]
    def test_an_upgraded_graph_gives_the_recorded_results(self) -> None:
        """Among them are a cursor, and the retries of a load, a mutation and a merge."""
        for release in releases("host.json"):
            with self.subTest(release=name_of(release)):
                self.setUp()
                self.unpack(release)
                recorded = int(self.read("G/FORMAT").removeprefix("sluice-graph/"))
                report = self.done("upgrade", "G", "--json").document
                self.assertEqual(report, {"from": recorded, "to": FORMAT, "upgraded": recorded < FORMAT})
                self.assertFalse(self.done("upgrade", "G", "--json").document["upgraded"])
                self.replay(release, read_steps(release)["graph"])

    def test_only_the_backup_of_a_converted_graph_has_a_checksum_in_its_cut(self) -> None:
        """An earlier release takes such a cut for damaged, and that backup is the way back to it."""
        self.unpack(RELEASES / "0.6.0")
        stamp = pathlib.Path(self.path("way-back/backup"))
        for _ in range(2):
            self.done("backup", "G", "way-back")
            self.assertNotIn("checksum", stamp.read_text())
        self.done("upgrade", "G")
        self.done("backup", "G", "way-back")
        self.assertIn("checksum", stamp.read_text())

    def test_an_upgraded_graph_recognizes_retries(self) -> None:
        extract(newest_release() / "receipts.tar.xz", self.folder, "")
        for stored in find_graphs(newest_release() / "receipts.tar.xz"):
            self.done("upgrade", stored.name)
        retries = (newest_release() / "receipts.jsonl").read_text().splitlines()
        with self.handles():
            self.check_retries([json.loads(line) for line in retries])


if __name__ == "__main__":
    main()
