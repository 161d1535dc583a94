"""Graphs where people put them: copies, links, containers, read-only media, full disks, and under tight limits."""

import gzip
import os
import resource
import shutil
import signal
import stat
import subprocess

from support import disk
from support.program import ProgramTest, Result, main
from support.seeds import noise

SCHEMA = {"nodes": {name: {"key": "id", "properties": {"id": "int64", "v": "string?"}} for name in "PQ"}}
MKFS = {
    "ext4": (24, ("/sbin/mkfs.ext4", "-q", "-F", "-m", "0")),
    "xfs": (300, ("/sbin/mkfs.xfs", "-q", "-f")),
    "btrfs": (120, ("/sbin/mkfs.btrfs", "-q", "-f")),
}


class Places(ProgramTest):
    leaks = False

    def make(self, graph="G"):
        self.init(SCHEMA, graph)
        self.load("P=" + self.write("p.csv", "id\n1\n2\n"), graph=graph)

    def keys(self, graph, name="P"):
        return sorted(row["id"] for row in self.rows(name, graph))

    def shell(self, command):
        subprocess.run(command, shell=True, check=True, cwd=self.folder, stdout=subprocess.DEVNULL)

    def beside(self, *words):
        """Like done, while another command is running."""
        said = self.finish(self.start(*words))
        self.assertEqual(said.code, 0, said.err)
        return said

    def check_reads(self, graph):
        self.assertEqual(self.keys(graph), [1, 2])
        self.done("status", graph)
        self.clean(graph)
        self.done("backup", graph, "backup")
        self.assertEqual(self.keys("backup"), [1, 2])


class Copies(Places):
    def test_lost_empty_directories_are_restored(self):
        self.make()
        self.done("backup", "G", "backup")
        self.shell("find G backup -type d -empty -delete; ln -s G link")
        self.check_reads("link")
        self.assertFalse(os.path.exists(self.path("G/trash")), "a reader changed the graph")
        if self.done("version", "--json").document["build"]["failpoints"]:
            for passage in (4, 16):  # among the tables' directories, and among the last ones
                killed = self.run_program("gc", "G", env={"SLUICE_FAILPOINT": "volume.make_folder=kill@%d" % passage})
                self.assertEqual(killed.code, -signal.SIGKILL)
        self.load("Q=p.csv")
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(self.keys("G", "Q"), [1, 2])

    def test_files_of_different_times_or_graphs_are_not_mixed_silently(self):
        self.make()
        self.make("other")
        self.shell("cp -r G earlier")
        self.load("P=" + self.write("more.csv", "id\n3\n"))
        for part in ("earlier/tables", "earlier/branches/1/log", "other/branches/1/log"):
            inside = part.partition("/")[2]
            self.shell(f"rm -rf mixed; cp -r G mixed; rm -r mixed/{inside}; cp -r {part} mixed/{inside}")
            with self.subTest(part):
                self.refused(6, "scan", "mixed", "P")
                self.refused(6, "verify", "mixed")

    def test_gc_and_status_name_a_reader_that_holds_space_back(self):
        self.init(SCHEMA)
        rows = "".join(f"{i},{'x' * 9000}\n" for i in range(300))
        self.load("P=" + self.write("p.csv", "id,v\n" + rows), "--no-compress")
        reader = self.start("scan", "G", "P", "--json")
        reader.stdout.peek(1)
        self.assertEqual(self.beside("status", "G", "--json").document["readers"], [])
        self.beside("load", "G", "P=" + self.write("p.csv", "id\n1\n"), "--mode", "overwrite")
        expected = {"branch": "main", "generation": 2, "head": 3, "pid": reader.pid, "process": "sluice"}
        for words in (("status", "G"), ("gc", "G", "--keep", "1")):
            self.assertEqual(self.beside(*words, "--json").document["readers"], [expected])
            self.assertIn(f"(process {reader.pid}, sluice) keeps generations 2 to 3 of main", self.beside(*words).out)
        self.assertEqual(self.finish(reader).code, 0)
        freed = self.done("gc", "G", "--keep", "1", "--json").document
        self.assertEqual(freed["readers"], [])
        self.assertGreater(freed["bytes"], 300 * 9000)

    def test_a_reader_whose_pin_is_not_seen_gets_an_error(self):
        self.init(SCHEMA)
        for part in (0, 1):  # each is more than a pipe holds
            rows = "".join(f"{i},{'x' * 9000}\n" for i in range(part, 600, 2))
            self.load("P=" + self.write("p.csv", "id,v\n" + rows))
        reader = self.start("scan", "G", "P", "--json")
        reader.stdout.peek(1)
        self.shell("cp -p G/branches/1/pins pins; mv pins G/branches/1/pins")
        self.beside("load", "G", "P=" + self.write("p.csv", "id\n1\n"), "--mode", "overwrite")
        self.beside("gc", "G", "--keep", "1")
        said = self.finish(reader)
        self.assertEqual(said.code, 6)
        self.assertIn("cannot see this reader", said.err)

    def test_hints_name_the_cure(self):
        self.make()
        self.shell("cp -al G links; ln -s . link")
        self.assertIn("cp -r G NEW", self.refused(6, "count", "G").err)
        self.shell("cp -r G NEW; rm -r links; chmod -R o+rw G")
        self.assertEqual(self.keys("NEW"), [1, 2])
        for command in ("count", "gc"):
            self.assertIn("hint: chmod -R go-w G", self.refused(2, command, "G").err)
        self.shell("chmod -R go-w G")
        self.done("gc", "G")
        self.assertIn("links: " + self.path("H"), self.refused(7, "init", "link/H", "--schema", "schema.json").err)

    def test_a_root_of_mode_2750_makes_everything_readable_by_its_group(self):
        group = 5002 if os.geteuid() == 0 else os.getegid()
        self.shell("install -d -m 2750 -g %d G" % group)
        self.make()
        self.done("branch", "create", "G", "b")
        for path, _, names in os.walk(self.path("G")):
            for name, mode in [(".", 0o2750)] + [(name, 0o640) for name in names if not name.startswith("preflight")]:
                found = os.stat(os.path.join(path, name))
                self.assertEqual((stat.S_IMODE(found.st_mode), found.st_gid), (mode, group), (path, name))
        if os.geteuid() == 0:
            os.chmod(self.folder, 0o755)
            shutil.copy(self.program, self.path("sluice"))
            self.program, member = "./sluice", {"user": 5001, "group": group, "extra_groups": []}
            self.assertEqual(len(self.done("scan", "G", "P", "--json", **member).lines), 2)
            self.refused(2, "gc", "G", **member)
            self.refused(2, "count", "G", **{**member, "group": 5003})


class Limits(Places):
    def test_more_input_files_than_descriptors(self):
        self.init(SCHEMA)
        names = [self.write("%d.csv" % i, "id\n%d\n" % i) for i in range(100)]
        names += [self.write("%d.csv.gz" % i, gzip.compress(b"id\n%d\n" % i)) for i in range(100, 200)]
        inputs = ["P=" + name for name in names]
        limit = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (96, 96))}
        self.done("load", "G", *inputs, "--workers", "2", **limit)
        self.assertEqual(self.keys("G"), list(range(200)))
        self.done("init", "H", "--infer", *inputs, **limit)

    def test_a_filtered_system_call_has_a_fallback_or_is_named(self):
        self.shell("cc -o without %s/tests/platform/tools/without.c" % os.environ["SLUICE_SOURCE_DIR"])
        self.make()

        def without(error, calls, *words):
            ran = subprocess.run(["./without", error, calls, self.program, *words], cwd=self.folder, text=True,
                                 env=self.environment, capture_output=True, timeout=300)
            return Result(ran.returncode, ran.stdout, ran.stderr)

        for error in ("ENOSYS", "EPERM"):
            for words in (("init", error, "--schema", "schema.json"), ("load", error, "P=p.csv", "--workers", "2")):
                said = without(error, "close_range,statx,getrandom,pidfd_send_signal", *words)
                self.assertEqual(said.code, 0, said.err)
            self.assertEqual(self.keys(error), [1, 2])
            for call in ("openat2", "pidfd_open", "memfd_create"):
                said = without(error, call, "load", "G", "Q=p.csv", "--workers", "2")
                self.assertEqual(said.code, 7, said.err)
                self.assertIn("allow %s in the seccomp profile" % call, said.err)
        self.assertEqual(self.keys("G", "Q"), [])


class Mounts(Places):
    def setUp(self):
        super().setUp()
        if disk.possible():
            self.skipTest(disk.possible())

    def mount(self, name, *words):
        os.mkdir(self.path(name))
        disk.run("mount", *words, self.path(name))
        self.addCleanup(disk.run, "umount", self.path(name))

    def disk(self, kind, image="image", name="disk"):
        try:
            small = disk.SmallDisk(self.path(image), self.path(name), *MKFS[kind])
        except OSError as error:
            self.skipTest(str(error))
        self.addCleanup(small.unmount)
        return small

    def overlay(self, name, layers, lower=None, options=""):
        try:
            disk.mount_overlay(self.path(name), self.path(layers), lower and self.path(lower), options)
        except OSError as error:
            self.skipTest(str(error))
        self.addCleanup(disk.run, "umount", self.path(name))

    def test_tmpfs_and_overlays_that_keep_no_flush_are_read_but_not_written(self):
        self.disk("ext4")
        self.make("disk")  # beside lost+found
        self.mount("memory", "-t", "tmpfs", "tmpfs")
        self.shell("cp -r disk memory/G; mkdir lower; cp -r disk lower/G")
        self.disk("ext4", "upper.image", "upper")
        self.overlay("volatile", "upper/layers", "lower", ",volatile")
        self.overlay("live", "memory/layers", "lower")
        for place, cause in (("memory", "kind"), ("volatile", "volatile"), ("live", "extents")):
            self.check_reads(place + "/G")
            self.assertEqual(self.refused(7, "gc", place + "/G", "--json").error["details"]["cause"], cause)
            self.disk("ext4", place + "/image", "on-" + place)
            self.refused(7, "init", "on-%s/G" % place, "--schema", "schema.json")

    def test_read_only_media_with_merged_files_and_open_modes(self):
        self.make()
        self.shell("cp -al G links; chmod -R a+rwX G")
        self.mount("medium", "-o", "bind,ro", self.path("G"))
        self.check_reads("medium")

    def test_a_graph_in_a_lower_overlay_layer_is_copied_up_and_written(self):
        self.disk("ext4")
        self.overlay("build", "disk/first")
        self.make("build/G")
        self.assertIn("container is removed", self.init(SCHEMA, "build/H").err)
        self.assertIn("container is removed", self.done("status", "build/G").out)
        self.done("branch", "create", "build/G", "b")
        self.shell("cp -a build layer")
        self.overlay("run", "disk/second", "layer", ",redirect_dir=off")
        self.load("P=" + self.write("more.csv", "id\n3\n"), "--mode", "overwrite", graph="run/G")
        self.assertTrue(os.path.exists(self.path("disk/second/upper/G/branches/2/log/1.seg")))
        self.assertEqual(len(os.listdir(self.path("disk/second/upper/G/tables/64/fragments"))), 1)
        self.done("branch", "delete", "run/G", "b")
        self.done("gc", "run/G", "--keep", "1")
        self.assertEqual(os.listdir(self.path("run/G/branches")), ["1"])
        self.assertEqual((self.keys("run/G"), self.keys("layer/G")), ([3], [1, 2]))
        self.clean("run/G")

    def test_btrfs_with_compression_and_a_read_only_snapshot(self):
        small = self.disk("btrfs")
        self.shell("mount -o remount,compress-force=zstd disk")
        self.make("disk/G")
        self.shell("sync -f disk")
        before = small.free()
        self.shell("rm disk/G/reserve; sync -f disk")
        self.assertGreater(small.free() - before, 900_000, "the reserve held no space")
        self.shell("btrfs subvolume snapshot -r disk disk/snapshot")
        self.check_reads("disk/snapshot/G")
        self.assertEqual(self.refused(7, "gc", "disk/snapshot/G", "--json").error["details"]["cause"], "read_only")

    def check_gc_when_full(self, kind):
        small = self.disk(kind)
        self.write("wide.csv", "id,v\n" + "".join(f"{i},{noise(1000).hex()}\n" for i in range(3, 1500)))
        self.make("disk/G")
        self.shell(f"fallocate -l {max(shutil.disk_usage(small.folder).free - (12 << 20), 1)} disk/bulk")
        for rebooted in (False, True):
            self.load("P=wide.csv", graph="disk/G")
            self.load("P=p.csv", "--mode", "overwrite", graph="disk/G")
            if rebooted:  # the probe has to run again
                self.shell("rm disk/G/cache/preflight*")
            small.fill()
            self.done("gc", "disk/G", "--keep", "1")
            self.assertEqual(len(os.listdir(self.path("disk/G/tables/64/fragments"))), 1)
            self.assertTrue(os.path.exists(self.path("disk/G/reserve")))
            self.clean("disk/G")
            small.give_back()

    def test_gc_frees_a_full_ext4(self):
        self.check_gc_when_full("ext4")

    def test_gc_frees_a_full_xfs(self):
        self.check_gc_when_full("xfs")

    def test_gc_frees_a_full_btrfs(self):
        self.check_gc_when_full("btrfs")


if __name__ == "__main__":
    main()
