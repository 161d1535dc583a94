#!/usr/bin/env python3
"""Upgrading the first release's graphs keeps their history, ids, receipts and cursors, wherever it is killed."""

import json
import pathlib
import signal

from compat.recording import RELEASES, Session, differences
from support.program import main

FIRST = RELEASES / "0.1.0"
STEPS = [json.loads(line) for line in (FIRST / "commands.jsonl").read_text().splitlines()]
READS = ("verify", "scan", "log", "changes")


class Upgrade(Session):
    def setUp(self):
        super().setUp()
        self.unpack(FIRST)

    def versions(self, graph):
        """FORMAT, and the record version of each log's newest segment."""
        root = pathlib.Path(self.path(graph))
        newest = {
            str(log.parent.relative_to(root)): max(log.iterdir(), key=lambda path: int(path.stem)).read_bytes()[8]
            for log in root.glob("**/log")
        }
        return (root / "FORMAT").read_text(), newest

    def replay(self, group, only=""):
        for step in STEPS:
            if step["group"] == group and step["command"].startswith(only):
                self.assertEqual(list(differences(step["result"], self.observe(step["command"]))), [], step["command"])
            elif step["group"] == group and step["command"].startswith("export"):
                break  # the writes begin

    def assert_upgraded(self, graph):
        text, logs = self.versions(graph)
        self.assertEqual(text, "sluice-graph/2\n")
        self.assertEqual([logs[name] for name in ("control", "branches/1", "branches/3")], [2, 2, 2])

    def test_an_upgraded_graph_gives_the_recorded_results(self):
        self.assertIn("format 1", self.done("status", "G").out)
        self.assertEqual(self.done("upgrade", "G", "--json").document, {"from": 1, "to": 2, "upgraded": True})
        self.assert_upgraded("G")
        self.assertEqual(self.done("upgrade", "G").out, "the graph has format 2\n")
        self.replay("graph")
        self.assert_upgraded("backup")  # it was made by the release, and continued from the upgraded graph

    def test_pending_intents_survive(self):
        for graph in sorted({step["group"] for step in STEPS if step["group"].startswith("pending")}):
            self.done("upgrade", graph)
            self.replay(graph)

    def test_writes_and_backups_do_not_upgrade(self):
        self.replay("graph")
        self.done("backup", "G", "another")
        for graph in ("G", "backup", "another"):
            text, logs = self.versions(graph)
            self.assertEqual((text, set(logs.values())), ("sluice-graph/1\n", {1}))

    def test_a_killed_upgrade_changes_nothing_and_is_completed(self):
        kills = ["upgrade.after_format=kill", "upgrade.after_log=kill@1", "upgrade.after_log=kill@2"]
        kills += [f"segment.after_{step}=kill@2" for step in ("opening_sync", "current_write", "current_sync")]
        for kill in kills:
            with self.subTest(kill=kill):
                self.setUp()
                self.assertEqual(self.run_program("upgrade", "G", env={"SLUICE_FAILPOINT": kill}).code, -signal.SIGKILL)
                self.replay("graph", READS)
                self.done("mutate", "G", "new.jsonl")
                self.assertEqual(self.versions("G")[1]["branches/1"], 2)
                self.done("upgrade", "G")
                self.assert_upgraded("G")
                self.done("verify", "G")


if __name__ == "__main__":
    main()
