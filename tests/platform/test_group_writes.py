"""A graph on a disk that Kubernetes mounts with fsGroup, which gives the group write permission on every file."""

import os
import shutil
import stat
import subprocess
from pathlib import Path

from support.program import ProgramTest, main
from support.remount import remount, writable_by_group

OWNER, MEMBER, GROUP = 5001, 5003, 5002


class GroupWrites(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        os.mkdir(self.path("data"))
        self.done("import", "data/G", "P=" + self.write("p.csv", "id\n1\n2\n"), "--open")

    def test_any_command_of_the_owner_takes_the_permission_back_and_leaves_the_rest(self) -> None:
        for words in ["count"], ["query", "CREATE (:Q)"], ["gc"], ["verify"], ["backup", "data/copy"]:
            remount(self.path("data"))
            self.done(words[0], "data/G", *words[1:])
            self.assertEqual(writable_by_group(self.path("data/G")), [], words)
            self.assertEqual(stat.S_IMODE(os.stat(self.path("data/G")).st_mode), 0o2750)
            self.assertEqual(stat.S_IMODE(os.stat(self.path("data/G/graph.json")).st_mode), 0o640)
        remount(self.path("data"))
        self.done("backup", "data/G", "data/copy")
        self.assertEqual(writable_by_group(self.path("data")), [self.path("data")])

    def test_nothing_outside_a_graph_changes(self) -> None:
        outside = Path(self.path("data/other/file"))
        outside.parent.mkdir()
        outside.touch()
        remount(self.path("data"))
        for words in ["count"], ["gc"], ["init", "--open"]:
            self.assertNotEqual(self.run_program(words[0], "data/other", *words[1:]).code, 0)
        self.assertNotEqual(self.run_program("backup", "data/G", "data/other").code, 0)
        self.assertEqual(len(writable_by_group(str(outside.parent))), 2)
        remount(self.path("data"))
        os.symlink(outside.parent, self.path("data/G/cache/directory"))
        os.symlink(outside, self.path("data/G/cache/file"))
        os.link(outside, self.path("data/G/cache/second-name"))
        self.done("count", "data/G")
        self.assertEqual(writable_by_group(str(outside.parent)), [str(outside.parent), str(outside)])

    def test_a_member_of_the_group_reads_once_the_owner_has_opened_it(self) -> None:
        if os.geteuid() != 0:
            self.skipTest("needs root, to act as two users")
        os.chmod(self.folder, 0o755)
        self.program = shutil.copy(self.program, self.path("sluice"))
        subprocess.run(["chown", "-R", f"{OWNER}:{GROUP}", self.path("data")], check=True)
        os.chown(self.path("data"), 0, GROUP)
        remount(self.path("data"))
        refusal = self.refused(2, "count", "data/G", user=MEMBER, group=GROUP, extra_groups=[])
        self.assertIn("any command of its owner", refusal.err)
        self.done("query", "data/G", "CREATE (:Q)", user=OWNER, group=OWNER, extra_groups=[GROUP])
        counts = self.done("count", "data/G", "--json", user=MEMBER, group=GROUP, extra_groups=[]).document
        self.assertEqual((counts["P"], counts["Q"]), (2, 1))
        refusal = self.refused(2, "init", "data", "--open", user=OWNER, group=OWNER, extra_groups=[GROUP])
        self.assertIn("a new directory inside it", refusal.err)


if __name__ == "__main__":
    main()
