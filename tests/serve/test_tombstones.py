#!/usr/bin/env python3
"""A tombstone tells each backup that a graph was removed and not lost."""

import os
import shutil
import time

from managed import ManagedTest
from support.program import end_of_orphans, main

DAY = 86400


class Tombstones(ManagedTest):
    def setUp(self) -> None:
        super().setUp()
        self.manage(backup={"destination": "bk", "every_seconds": 0})
        self.token = self.tenant("a", 1)
        self.id = self.operator.show("a")["entry"]
        self.host("backup")

    def host(self, *words: str, code: int = 0, point: str = "") -> str:
        return self.command("host", *words, "--config", "c.json", code=code, env={"SLUICE_FAILPOINT": point}).err

    def tombstones(self) -> list[str]:
        return sorted(os.listdir(self.path("tenants/.removed")))

    def state(self, *place: str) -> str:
        [copy] = self.command("host", "list", *place, "--config", "c.json", "--json").document["copies"]
        return copy["state"]

    def test_a_killed_removal_is_never_taken_for_a_loss(self) -> None:
        self.host("backup", "second")
        self.end()
        self.restart("catalog.before_tombstone=killpool")
        self.addCleanup(self.send("DELETE", "/v1/graphs/a", token="operator").close)
        self.assertEqual((self.finish(self.server).code, end_of_orphans(), self.files()), (-9, [], [".gone"]))
        self.host("backup")
        self.restart()
        self.until("the garbage is gone", lambda: not self.files())
        self.host("backup", "second")
        self.assertEqual((self.state(), self.state("second")), ("removed", "removed"))
        self.end()

    def test_a_killed_restore_leaves_no_tombstone_of_a_graph_that_exists(self) -> None:
        self.operator.remove("a")
        self.host("restore", "--graph", "a", point="catalog.after_forget=kill", code=-9)
        self.assertEqual((self.tombstones(), self.files()), ([], [""]))
        self.host("restore", "--graph", "a")
        self.assertEqual(self.ids("a", self.token), [1])
        self.end()
        shutil.rmtree(self.path("tenants/" + self.id))
        os.remove(self.path(f"tenants/{self.id}.json"))
        self.assertIn("its copy is kept", self.host("backup", code=8))

    def test_a_complete_backup_prunes_old_tombstones(self) -> None:
        self.operator.remove("a")
        self.end()
        [made] = self.tombstones()
        self.assertAlmostEqual(int(made[37:]), time.time(), delta=600)
        os.remove(self.path("tenants/.removed/" + made))
        old, older, recent = (f"{self.id}-{int(time.time()) - days * DAY}" for days in (401, 500, 399))
        for name in (old, older):
            self.write("tenants/.removed/" + name, "")
        self.host("backup", point="catalog.after_forget=kill", code=-9)
        self.assertEqual((self.tombstones(), self.state()), ([old], "removed"))
        self.write("tenants/.removed/" + recent, "")
        self.host("backup")
        self.assertEqual((self.tombstones(), self.state()), ([recent], "removed"))


class ContinuousCopy(ManagedTest):
    def test_a_removal_reaches_the_copy_although_a_stray_draft_is_deleted_with_the_graph(self) -> None:
        self.manage(backup={"destination": "bk", "lag_seconds": 0.1, "acknowledge": "copied"})
        self.tenant("a", 1)
        self.write(f"tenants/{self.operator.show('a')['entry']}.new", "an editor's copy")
        self.operator.remove("a", keep="0s")
        [copy] = self.command("host", "list", "--config", "c.json", "--json").document["copies"]
        self.assertEqual((copy["state"], self.files()), ("removed", []))
        self.end()


if __name__ == "__main__":
    main()
