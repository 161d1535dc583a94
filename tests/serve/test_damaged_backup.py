#!/usr/bin/env python3
"""Damaged metadata in a host's backup is found, is blamed on the backup, and has a remedy that works."""

import json
import shutil
from pathlib import Path
from typing import Any

from managed import ManagedTest
from support.program import main

BACKUP = {"destination": "bk", "every_seconds": 0, "scrub_requests": 0}


class DamagedBackup(ManagedTest):
    def transfer(self, verb: str, *words: str, code: int = 0) -> Any:
        return self.command("host", verb, *words, "--config", "c.json", "--json", code=code)

    def back_up_tenant(self) -> None:
        self.manage(backup=BACKUP)
        self.secret = self.tenant("a", 1)
        self.key = self.operator.show("a")["entry"]
        self.copy = Path(self.path("bk/graphs"), self.key)
        self.transfer("backup")

    def damage(self, file: Path) -> None:
        file.chmod(0o600)
        file.write_bytes(b"???" + file.read_bytes()[3:])

    def check_copy_is_blamed_and_replaced(self) -> None:
        for verb in "verify", "backup":
            said = self.transfer(verb, code=6).err
            self.assertIn(f"hint: the copy graphs/{self.key} is damaged", said)
        self.assertIn("the graph is intact, but its copy in the backup is damaged", said)
        shutil.rmtree(self.copy)
        self.transfer("backup")
        self.assertEqual(self.transfer("verify").document["graphs"], 1)

    def test_one_graph_is_restored_despite_a_damaged_host_json(self) -> None:
        self.back_up_tenant()
        self.damage(Path(self.path("bk/host.json")))
        for verb in "backup", "verify", "restore":
            self.assertIn("move the whole backup aside", self.transfer(verb, code=6).err)
        self.assertIn("host.json of the backup is damaged", self.transfer("restore", "--graph", "a", "--as", "b").err)
        self.assertEqual(self.ids("b", self.secret), [1])
        self.end()

        shutil.rmtree(self.path("tenants"))
        self.transfer("restore", "--graph", "a")
        self.restart()
        self.assertEqual(self.ids("a", self.secret), [1])

        shutil.move(self.path("bk"), self.path("aside"))
        self.transfer("backup")
        self.assertEqual(self.transfer("verify").document["graphs"], 1)
        self.transfer("restore", "aside", "--graph", "a", "--as", "c", code=6)  # it may be another host's
        self.end()

    def test_a_changed_id_is_found(self) -> None:
        self.back_up_tenant()
        file = self.copy / "graph.json"
        own = json.loads(file.read_text())["id"]
        file.chmod(0o600)
        file.write_text(file.read_text().replace(own, "fff" + own[3:]))
        self.check_copy_is_blamed_and_replaced()
        self.end()

    def test_a_damaged_schema_is_blamed_on_the_copy_only_if_the_graph_is_intact(self) -> None:
        self.back_up_tenant()
        for file in self.copy.glob("schema/*.json"):
            self.damage(file)
        self.check_copy_is_blamed_and_replaced()
        self.end()
        for graph in self.copy, Path(self.path("tenants"), self.key):
            for file in graph.glob("schema/*.json"):
                self.damage(file)
        self.assertNotIn("delete the copy", self.transfer("backup", code=6).err)


if __name__ == "__main__":
    main()
