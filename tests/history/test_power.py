#!/usr/bin/env python3
"""The power goes, on file systems as they are: embedded programs, commands and pools work on one graph on ext4, ext3, xfs and btrfs; at
some instants the disk is taken as it is just then, without anything that the file system has only in memory. Each of these disks is mounted
(the file system recovers itself), and must hold all that had been answered before, nothing twice or by half, and take the next write.

The disk is a file on an xfs of its own: cloning the file is one instant for all who write to it. What the device had been given is kept;
that a device loses or reorders what it was not told to flush is for the simulated disk (tests/matrix, tests/sim).

That the test sees what it should is shown by a run of programs whose flushes do nothing. Needs root, loop devices and the programs that make the file systems; what cannot be had is left out by name. SLUICE_LONG=1: more instants,
more rounds."""

import os
import random
import shutil
import threading

from history.storm import Storm
from support import disk
from support.program import SANITIZED, ProgramTest, main

LONG = bool(os.environ.get("SLUICE_LONG"))
ROUNDS, INSTANTS, MORE = (5, 10, 8) if LONG else (1, 2, 1)
MAINTENANCE = ("optimize G", "index G", "gc G", "optimize G") if LONG else ("optimize G",)


def as_told(before, after):
    """What must be so on a disk that was taken in between: what had been answered before, and of what was asked for until after it
    nobody knows. What was seen need never have become durable."""
    answered = {one["op"]: one for one in before if one["outcome"] == "ok"}
    refused = {one["op"] for one in before if one["outcome"] == "fail"}
    writes = [answered.get(one["op"], one) for one in after if one["op"] is not None]
    for one in writes:
        if one["op"] not in answered:
            one.update(outcome="fail" if one["op"] in refused else "unknown", end=None, place=None, at=None, reads={})
    return writes


class OverlayDisk(disk.SmallDisk):
    """The disk holds the layers of an overlay, and `folder` is that overlay."""

    def mount(self, image):
        self.layers = self.folder + ".layers"
        os.makedirs(self.layers, exist_ok=True)
        disk.run("mount", "-o", "loop", image, self.layers)
        disk.mount_overlay(self.folder, self.layers)

    def unmount(self):
        disk.run("umount", self.folder, self.layers)

    def commit_layer(self):
        """As an image build does: all that was written becomes the lower layer."""
        disk.run("cp", "-a", self.folder, self.layers + "/next")
        disk.run("umount", self.folder)
        for name in ("lower", "upper", "work"):
            shutil.rmtree(os.path.join(self.layers, name))
        os.rename(self.layers + "/next", self.layers + "/lower")
        disk.run("sync", "-f", self.layers)
        disk.mount_overlay(self.folder, self.layers)


class Power(ProgramTest):
    def setUp(self):
        super().setUp()
        if SANITIZED:
            self.skipTest("what is tested is between the program and the kernel; other builds do it")
        if disk.possible():
            self.skipTest(disk.possible())
        try:
            below = disk.SmallDisk(self.path("below.image"), self.path("below"), 8 << 10, ("/sbin/mkfs.xfs", "-q", "-f"))
        except OSError as error:
            self.skipTest("no disk that clones files: %s" % error)
        self.addCleanup(below.unmount)

    def goes(self, mebibytes, *make, instants=INSTANTS, without=None, kind=disk.SmallDisk, from_layer=False):
        """Storms on a disk of this kind, and looks at what each instant left; `without`: a library that takes something away from who
        works in the storm. How many instants had lost something."""
        image, chance = self.path("below/disk.image"), random.Random(int(os.environ.get("SLUICE_SEED", "12")))
        try:
            self.disk = kind(image, self.path("disk"), mebibytes, make)
        except OSError as error:
            self.skipTest(str(error))
        self.addCleanup(self.disk.unmount)
        outside, self.folder, lost = self.folder, self.path("disk"), 0
        for number in range(ROUNDS):
            storm = Storm(self, chance.randrange(1 << 20))
            storm.prepare()
            if from_layer:
                self.disk.commit_layer()
            if without:
                os.sync()
                self.environment["LD_PRELOAD"] = without
            taken = self.storm(storm, image, chance, instants)
            self.assertGreater(len(taken), 0)
            self.environment.pop("LD_PRELOAD", None)
            storm.judge()
            self.disk.unmount()
            for at, history in taken:
                self.disk.mount(at)
                try:
                    self.judge(history)
                except AssertionError as wrong:
                    if not without:
                        raise AssertionError("round %d, %s of %d" % (number, os.path.basename(at), len(taken))) from wrong
                    lost += 1
                self.disk.unmount()
                os.remove(at)
            self.disk.mount(image)
            for entry in os.listdir(self.folder):
                path = self.path(entry)
                shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)
        self.folder = outside
        return lost

    def storm(self, storm, image, chance, instants):
        """Runs it; [(disk as it was at an instant, as_told)]."""
        taken, ended = [], threading.Event()
        work = [(storm.embedded, 25 * MORE)] * 2 + [(storm.commands, 3 * MORE, 0, MAINTENANCE), (storm.commands, 3 * MORE, 0, ())]

        def take():
            while len(taken) < instants and not ended.is_set():
                begun = storm.progress() + 1 + chance.randrange(8000)
                while storm.progress() < begun and not ended.is_set():
                    ended.wait(0.002)
                before, at = storm.so_far(), "%s.%d" % (image, len(taken))
                disk.run("cp", "--reflink=always", image, at)
                taken.append((at, as_told(before, storm.so_far())))

        taker = threading.Thread(target=storm.guarded, args=(take,))
        taker.start()
        storm.run(work, 2 * MORE)
        ended.set()
        taker.join()
        self.assertEqual(storm.problems, [])
        return taken

    def judge(self, history):
        storm = Storm(self, 0)
        storm.history = history
        storm.judge()
        self.write("next.jsonl", '{"op": "insert", "node": "I", "set": {"id": -1, "tag": "next"}}\n')
        self.done("mutate", "G", "next.jsonl")
        self.clean()

    def test_on_ext4(self):
        self.goes(128, "/sbin/mkfs.ext4", "-q", "-F", "-m", "0")

    def test_on_ext3(self):
        self.goes(128, "/sbin/mkfs.ext3", "-q", "-F", "-m", "0")

    def test_on_xfs(self):
        self.goes(512, "/sbin/mkfs.xfs", "-q", "-f")

    def test_on_btrfs(self):
        self.goes(512, "/sbin/mkfs.btrfs", "-q", "-f")

    def test_on_an_overlay(self):
        self.goes(128, "/sbin/mkfs.ext4", "-q", "-F", "-m", "0", kind=OverlayDisk)

    def test_on_an_overlay_with_the_graph_in_its_lower_layer(self):
        self.goes(512, "/sbin/mkfs.xfs", "-q", "-f", kind=OverlayDisk, from_layer=True)

    def test_a_program_that_does_not_flush_is_seen(self):
        library = self.path("no_flush.so")
        self.write("no_flush.c", "".join("int %s(int fd) { return (void)fd, 0; }\n" % call for call in ("fsync", "fdatasync", "syncfs")))
        disk.run("cc", "-shared", "-fPIC", "-o", library, self.path("no_flush.c"))
        self.assertGreater(self.goes(128, "/sbin/mkfs.ext4", "-q", "-F", "-m", "0", instants=8, without=library), 0)

    def test_on_f2fs(self):
        self.goes(512, "/sbin/mkfs.f2fs", "-q", "-f")


if __name__ == "__main__":
    main()
