#!/usr/bin/env python3
"""The format version: a newer one is refused everywhere, and raising an older one is cheap and needs no free space."""

import ctypes
import os
import pathlib
import shutil
import signal
import struct

from compat.recording import FORMAT, RELEASES
from compat.services import Services, sluice
from support import disk
from support.program import main

CREATE = "CREATE (:Probe {probe: 1})"
CURRENT = f"sluice-graph/{FORMAT}\n"


def read_files(directory: str) -> dict[pathlib.Path, bytes]:
    return {path: path.read_bytes() for path in pathlib.Path(directory).rglob("*") if path.is_file()}


def raise_newest_record(segment: str) -> None:
    """Gives it the next version, under a valid header checksum."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype = ctypes.c_uint64
    with open(segment, "r+b") as file:
        log = file.read()
        at = max(start for start in range(0, len(log), 4096) if log.startswith(b"SLUICER1", start))
        header = bytearray(log[at : at + 256])
        struct.pack_into("<H", header, 8, FORMAT + 1)
        struct.pack_into("<Q", header, 128, 0)
        struct.pack_into("<Q", header, 128, xxh3(bytes(header), ctypes.c_size_t(256)))
        file.seek(at)
        file.write(header)


class Newer(Services):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", CREATE)

    def check_refused(self, *words: str) -> None:
        result = self.run_program(*words, "--json")
        self.assertEqual(result.error["code"], "UNSUPPORTED_FORMAT", words)
        self.assertIn("use a newer release", result.err)

    def test_every_command_refuses_it_and_changes_nothing(self) -> None:
        self.done("backup", "G", "older")
        for version in (FORMAT + 1, 10, 1234):
            self.write("G/FORMAT", f"sluice-graph/{version}\n")
            before = read_files(self.path("G"))
            for command in ("count", "verify", "gc", "recover", "upgrade", "optimize"):
                self.check_refused(command, "G")
            self.check_refused("query", "G", CREATE)
            self.check_refused("backup", "G", "copy")
            self.check_refused("backup", "older", "G")
            self.check_refused("salvage", "G", "Probe", "--into", "saved")
            self.assertTrue(read_files(self.path("G")) == before)
            self.assertFalse(os.path.exists(self.path("saved")))

    def test_an_open_handle_and_salvage_refuse_its_log_record(self) -> None:
        with sluice.Graph.open(self.path("G")) as graph:
            graph.query(CREATE)
            self.done("query", "G", CREATE)
            raise_newest_record(self.path("G/branches/1/log/1.seg"))
            for text in (CREATE, "MATCH (n) RETURN n"):
                with self.assertRaises(sluice.SluiceError) as raised:
                    list(graph.query(text))
                self.assertEqual(raised.exception.reason, "newer_format")
        os.remove(self.path("G/FORMAT"))
        self.check_refused("salvage", "G", "Probe", "--into", "saved")
        self.assertFalse(os.path.exists(self.path("saved")))

    def test_an_open_handle_leaves_its_intent(self) -> None:
        with sluice.Graph.open(self.path("G")) as graph:
            graph.query(CREATE)
            killed = self.run_program("query", "G", "CREATE (:New)", env={"SLUICE_FAILPOINT": "arm.after=kill"})
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.write("G/FORMAT", f"sluice-graph/{FORMAT + 1}\n")
            intents = pathlib.Path(self.path("G/intents"))
            before = intents.read_bytes()
            with self.assertRaises(sluice.SluiceError) as raised:
                graph.query(CREATE)
            self.assertEqual((raised.exception.code, intents.read_bytes() == before), ("UNSUPPORTED_FORMAT", True))

    def test_salvage_takes_an_invalid_format_file_for_damage(self) -> None:
        for number, text in enumerate(("sluice-graph/x\n", "sluice-graph/0\n", "sluice-graph/9", "")):
            self.write("G/FORMAT", text)
            self.done("salvage", "G", "Probe", "--into", f"saved-{number}")
            self.assertEqual(self.done("count", f"saved-{number}", "--json").document, {"Probe": 1})


class Older(Services):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.unpack(RELEASES / "0.6.0", "open")
        self.older = self.read("open/FORMAT")
        self.assertNotEqual(self.older, CURRENT)

    def count_flushes(self, *words: str) -> int:
        self.done(*words, env={"SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))})
        return sum(line.startswith("volume.sync") for line in self.read("trace").splitlines())

    def test_the_first_write_leaves_the_other_branches_alone(self) -> None:
        write = ("query", "open", "MATCH (p:Person {name: 'Ann'}) SET p.age = p.age + 1")
        side = read_files(self.path("open/branches/2/log"))
        first, second = self.count_flushes(*write), self.count_flushes(*write)
        self.assertIn(first - second, range(1, 21))
        self.assertEqual((self.read("open/FORMAT"), read_files(self.path("open/branches/2/log"))), (CURRENT, side))

    def test_a_write_that_is_refused_after_its_plan_or_its_files_converts_nothing(self) -> None:
        self.write("twice.csv", "name,city\nZoe,Oslo\nZoe,Rome\n")
        head = ("--if-head", "00000000-0000-7000-8000-000000000000")
        for words in (
            ("query", "open", "CREATE (:Person {name: 'Ann'})"),
            ("query", "open", "CREATE CONSTRAINT FOR (d:Doc) REQUIRE d.year IS UNIQUE"),
            ("query", "open", CREATE, *head),
            ("load", "open", ":Person=twice.csv"),
            ("load", "open", ":Person=twice.csv", "--branch", "new", "--create-branch"),
            ("branch", "create", "open", "side"),
            ("checkpoint", "delete", "open", "absent"),
        ):
            self.assertNotEqual(self.run_program(*words).code, 0, words)
            self.assertEqual(self.read("open/FORMAT"), self.older, words)

    def test_gc_removes_directories_only_once_every_log_is_upgraded(self) -> None:
        directory = self.path(f"open/tables/{2**40 + 7}")
        os.makedirs(directory + "/fragments")
        self.done("gc", "open")
        self.assertEqual(self.read("open/FORMAT"), self.older)
        self.done("query", "open", CREATE)
        self.done("gc", "open")
        self.assertTrue(os.path.exists(directory))  # an open handle of the release can still write the other branch
        for is_upgraded in (True, False):
            self.assertIs(self.done("upgrade", "open", "--json").document["upgraded"], is_upgraded)
        self.done("gc", "open")
        self.assertFalse(os.path.exists(directory))

    def test_upgrade_corrects_a_format_file_that_was_repaired_too_low(self) -> None:
        self.done("upgrade", "open")
        self.write("open/FORMAT", self.older)
        self.done("upgrade", "open")
        self.assertEqual(self.read("open/FORMAT"), CURRENT)

    def test_a_full_disk_stops_neither_a_small_write_nor_gc(self) -> None:
        if disk.possible():
            self.skipTest(disk.possible())
        try:
            small = disk.SmallDisk(self.path("image"), self.path("disk"), 40)
        except OSError as error:
            self.skipTest(f"no small disk can be mounted: {error}")
        self.addCleanup(small.unmount)
        for command, *rest in (("query", "MATCH (p:Person {name: 'Bo'}) DELETE p"), ("gc", "--keep", "1")):
            graph = "disk/" + command
            shutil.copytree(self.path("open"), self.path(graph))
            self.done("recover", graph)
            small.fill()
            self.done(command, graph, *rest)
            self.assertEqual(self.read(graph + "/FORMAT"), CURRENT)
            self.done("verify", graph)
            small.give_back()


if __name__ == "__main__":
    main()
