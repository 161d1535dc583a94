#!/usr/bin/env python3
"""The host's defaults for its graphs, the maintenance that needs no setting, and the warning about growth."""

import glob
import os
import shutil
import signal
import tarfile
from typing import Any

import prometheus
from managed import ManagedTest, sluice
from serving import insert
from support.program import end_of_orphans, main
from support.seeds import noise_text

MIB, DAY = 1 << 20, 86400
OPTIMIZE = {"fragments": 64, "branches": ["main"]}
DEFAULTS: dict[str, Any] = {
    "weight": 2,
    "max_jobs": 3,
    "queue": 9,
    "memory": 512 * MIB,
    "quota": 100 * MIB,
    "deadline_seconds": 100 * DAY,
    "maintenance": {"every_seconds": 900, "optimize": OPTIMIZE, "gc": {"bytes": 1}},
    "retention": {"keep": 1, "older_than": "1h", "drop_metadata": False},
}
NO_TASKS = {"every_seconds": 900, "optimize": False, "gc": False}
OFF = {**dict.fromkeys(DEFAULTS, False), "weight": 1, "max_jobs": 4, "queue": 64, "maintenance": NO_TASKS}


class Defaults(ManagedTest):
    def effective(self, name: str) -> Any:
        return self.operator.show(name)["effective"]

    def change_defaults(self, *listed: str, **defaults: object) -> None:
        self.configure_api(*listed, host={"directory": "tenants", "http": self.http_path, "defaults": defaults})
        self.reload()

    def count_collections(self, name: str) -> int:
        return sum(self.graph_status(name)["maintenance"]["gc"].values())

    def run_round(self, name: str, seconds: int = 1000) -> None:
        self.await_rest()
        before = self.count_collections(name)
        self.clock.skip(seconds)
        self.await_rest()
        self.assertGreater(self.count_collections(name), before)

    def overwrite(self, name: str, size: int = 100000) -> str:
        self.write("rows.csv", f"id,v\n1,{noise_text(size)}\n")
        words = ("load", name, "P=rows.csv", "--mode", "overwrite", "--json")
        return str(self.command(*words, env={"SLUICE_SOCKET": self.socket_path}).document["commit"]["id"])

    def test_a_graph_inherits_overrides_or_turns_off_each_setting(self) -> None:
        self.graphs("G")
        self.manage("G", defaults=DEFAULTS)
        self.tenant("t")
        self.assertEqual((self.effective("G"), self.effective("t")), (DEFAULTS, DEFAULTS))
        for name in DEFAULTS:
            self.assertEqual(self.operator.update("t", **{name: False})["effective"], {**DEFAULTS, name: OFF[name]})
            self.assertEqual(self.operator.update("t", **{name: None})["effective"], DEFAULTS)
        own = self.operator.update("t", quota="9M", maintenance={"gc": {"bytes": 5, "keep": 7}})["effective"]
        self.assertEqual((own["quota"], own["retention"]), (9 * MIB, {"keep": 7, "drop_metadata": False}))
        self.assertEqual(own["maintenance"], {**DEFAULTS["maintenance"], "gc": {"bytes": 5}})
        self.fails("INPUT_SYNTAX", self.operator.update, "t", retention={"keep": 2})
        self.end()

    def test_compress_survives_a_restart(self) -> None:
        self.manage()
        self.tenant("t")
        for compress in (True, None, False):
            self.operator.update("t", maintenance={"optimize": {**OPTIMIZE, "compress": compress}})
        self.end()
        self.restart()
        self.assertEqual(self.effective("t")["maintenance"]["optimize"], {**OPTIMIZE, "compress": False})
        self.end()

    def test_a_full_graph_is_not_purged_while_its_history_must_stay(self) -> None:
        self.manage(defaults={"maintenance": {"optimize": OPTIMIZE}})
        for name, retention in (("counted", {"keep": 3}), ("aged", {"older_than": "200000d"})):
            self.tenant(name, 1, retention=retention)
            folder = "tenants/" + self.operator.show(name)["entry"]
            self.write(folder + "/padding", bytes(9 * MIB))
            self.operator.update(name, quota="8M")
            for _ in range(4):
                self.run_round(name)
            self.assertEqual(self.graph_status(name)["maintenance"]["optimize"]["done"], 0, name)
            self.operator.remove(name)
        self.end()

    def test_the_copy_of_a_listed_graph_gets_no_shorter_retention(self) -> None:
        self.graphs("G", "H")
        self.configure({"path": "G", "retention": {"keep": 1000}}, "H", directory="tenants", defaults=DEFAULTS)
        self.serve()
        self.end()
        self.command("host", "backup", "bk", "--config", "c.json")
        for name in "GH":
            self.command("host", "restore", "bk", "--config", "c.json", "--graph", name, "--as", name + "2")
        self.manage(defaults=DEFAULTS)
        self.assertEqual([self.effective(name)["retention"] for name in ("G2", "H2")], [False, DEFAULTS["retention"]])
        self.end()

    def test_invalid_defaults_are_named(self) -> None:
        for defaults, text in (
            ({"tokens": []}, "defaults.tokens: unknown name"),
            ({"quota": True}, "defaults.quota: "),
            ({"retention": {"drop_metadata": True}}, "defaults.retention: a limit is missing"),
            ({"retention": {"older_than": "1y"}}, "defaults.retention.older_than: "),
            ({"maintenance": {"every_seconds": False}}, "defaults.maintenance.every_seconds: "),
            ({"maintenance": {"optimize": {"edits": 1, "branches": ["a", ""]}}}, "invalid branch name"),
        ):
            self.configure(defaults=defaults)
            self.assertIn(text, self.command("serve", "--config", "c.json", "--check", code=4).err)

    def test_defaults_follow_a_reload_a_restart_and_a_restore(self) -> None:
        self.graphs("G")
        self.manage("G", defaults={"maintenance": {"optimize": {"edits": 5, "branches": ["old"]}}})
        self.tenant("t", weight=7)
        self.tenant("edited")
        self.write(f"tenants/{self.operator.show('edited')['entry']}.json", "{")
        self.change_defaults("G", **DEFAULTS)
        expected = [DEFAULTS, {**DEFAULTS, "weight": 7}]
        self.assertEqual([self.effective("G"), self.effective("t")], expected)
        self.run_round("edited")
        self.assertEqual(self.graph_status("edited")["maintenance"]["optimize"]["nothing"], 1)
        self.operator.remove("edited")
        self.end()
        self.command("host", "backup", "bk", "--config", "c.json")
        shutil.rmtree(self.path("tenants"))
        os.remove(self.path("c.json"))
        self.command("host", "restore", "bk", "--config", "c.json")
        self.restart()
        self.assertEqual([self.effective("G"), self.effective("t")], expected)
        self.end()

    def test_history_expires_by_the_default_retention_even_if_optimize_fails(self) -> None:
        failing = {"optimize": {"edits": 1, "branches": ["missing"]}, "gc": {"bytes": 1}}
        self.manage(defaults={"retention": {"older_than": "1h"}, "maintenance": failing})
        tokens = {"kept": self.tenant("kept", retention=False), "t": self.tenant("t")}
        first = {name: [self.overwrite(name), self.overwrite(name)][0] for name in tokens}
        for seconds, rounds, expected in ((1000, 1, [200, 200]), (3600, 2, [200, 404])):
            self.run_round("t", seconds)
            self.assertEqual(self.count_collections("kept"), rounds)
            replies = [self.ask("GET", "count", graph=name, token=tokens[name], at=first[name]) for name in tokens]
            self.assertEqual([reply.status for reply in replies], expected)
            self.assertEqual(self.graph_status("t")["maintenance"]["failures_in_a_row"], rounds)
        self.end()

    def test_without_settings_gc_runs_and_changes_no_answer(self) -> None:
        self.manage()
        self.tenant("off", 1, maintenance=False)
        with sluice.connect(self.url("t"), token=self.tenant("t", 1)) as graph:
            graph.create_branch("merged")
            graph.mutate(insert(2), branch="merged")
            commits = [self.overwrite("t"), self.overwrite("t")]
            graph.merge("merged")
            graph.create_branch("abandoned")
            graph.query("CREATE (:P {id: 9, v: $v})", {"v": noise_text(2 * MIB)}, branch="abandoned")
            graph.delete_branch("abandoned")

            def read_history() -> list[object]:
                counts = [self.command("count", self.url("t"), "--at", commit, env=reader).out for commit in commits]
                return [counts, self.command("log", self.url("t"), "--all", "--json", env=reader).lines]

            reader = {"SLUICE_TOKEN": self.operator.grant("t", "reader", role="read")["token"]}
            before = read_history()
            self.run_round("t")
            self.assertEqual(self.graph_status("t")["maintenance"]["gc"]["done"], 1)
            self.assertEqual(read_history(), before)

            graph.create_branch("large")
            graph.query("CREATE (:P {id: 9, v: $v})", {"v": noise_text(2 * MIB)}, branch="large")
            graph.delete_branch("large")
            graph.delete_branch("merged")
            before = read_history()
            self.run_round("t")
            self.assertEqual(self.graph_status("t")["maintenance"]["gc"], {"done": 2, "nothing": 0, "failed": 0})
            self.assertEqual(read_history(), before)
            self.operator.update("t", maintenance={"gc": {"bytes": "1K"}})
            self.run_round("t")
            self.assertNotEqual(read_history(), before)
        self.assertEqual((self.count_collections("off"), self.graph_status("off")["maintenance"]["state"]), (0, "off"))
        self.end()

    def test_the_gc_without_settings_yields_to_a_user(self) -> None:
        self.manage()
        token = self.tenant("t", 1)
        self.end()
        [directory] = glob.glob(self.path("tenants/*/cache"))  # where a confined runner can write
        trace = self.write(directory + "/trace", "")
        self.restart("gc.after_move=sleep:600000", {"SLUICE_FAILPOINT_TRACE": trace})
        with sluice.connect(self.url("t"), token=token) as graph:
            graph.create_branch("abandoned")
            graph.query("CREATE (:P {id: 9, v: $v})", {"v": noise_text(2 * MIB)}, branch="abandoned")
            graph.delete_branch("abandoned")
        self.await_rest()
        self.clock.skip(1000)
        self.until("gc holds its claim", lambda: "sleep" in self.read(trace))
        collected = self.command("gc", "t", "--json", env={"SLUICE_SOCKET": self.socket_path})
        self.assertEqual(collected.document["damaged"], 0)
        self.assertEqual(self.graph_status("t")["maintenance"]["gc"], {"done": 0, "nothing": 0, "failed": 0})
        self.end()

    def test_growth_without_a_retention_is_a_warning(self) -> None:
        def read_warnings() -> list[bool]:
            values = prometheus.parse(self.fetch("/metrics")[1])[1]
            return [
                any(value for (name, _), value in values.items() if name == "sluice_graph_retention_missing"),
                "no retention" in self.command("status", self.url("t"), env={"SLUICE_TOKEN": token}).out,
                self.operator.show("t").get("retention_missing", False),
                "without a retention" in self.fetch("/")[1],
            ]

        self.manage(defaults={"quota": "12M"})
        token = self.tenant("t", 1)
        self.until("it is measured", lambda: "disk_bytes" in self.graph_status("t"))
        self.assertEqual(read_warnings(), [False] * 4)
        self.overwrite("t", 4 * MIB)
        self.until("the host warns", lambda: self.graph_status("t").get("retention_missing"))
        self.assertEqual(read_warnings(), [True] * 4)
        self.change_defaults(quota="12M", retention={"keep": 100})
        self.assertEqual(read_warnings(), [False] * 4)
        self.operator.update("t", maintenance={"gc": False})
        self.assertEqual(read_warnings(), [True] * 4)
        self.end()

    def test_a_continuous_copy_expires_the_records_of_removed_tenants(self) -> None:
        def list_records() -> list[str]:
            folders = (".removed", ".retired", ".revisions")
            return [folder for folder in folders if entry in "".join(os.listdir(self.path("tenants/" + folder)))]

        self.manage(backup={"destination": "bk", "lag_seconds": 0.1, "acknowledge": "copied", "keep_removed": "0s"})
        self.tenant("t", 1)
        entry = self.operator.show("t")["entry"]
        self.operator.remove("t")
        self.until("its copy is deleted", lambda: entry not in "".join(os.listdir(self.path("bk/records"))), step=0.1)
        self.end()
        self.clock.skip(399 * DAY)
        self.restart("catalog.after_forget=killpool")
        self.tenant("other")
        self.assertEqual(len(list_records()), 3)
        self.clock.skip(2 * DAY)
        self.assertEqual((self.finish(self.server).code, end_of_orphans()), (-signal.SIGKILL, []))
        self.restart()
        self.assertEqual((list_records(), self.names()), ([], ["other"]))
        self.end()
        self.command("host", "backup", "--config", "c.json")

    def test_a_directory_of_format_3_opens(self) -> None:
        """The archive has "frozen" with one row, and its backup. It never changes."""
        with tarfile.open(os.path.join(os.path.dirname(__file__), "../golden/hosted-graph-3.tar.xz")) as archive:
            archive.extractall(self.folder)
        self.manage(defaults=DEFAULTS)
        self.command("host", "restore", "backup", "--config", "c.json", "--graph", "frozen", "--as", "copy")
        retention = {"keep": 5, "older_than": "30d", "drop_metadata": True}
        maintenance = {"every_seconds": 6000, "optimize": False, "gc": {"bytes": 1}}
        expected = {**DEFAULTS, "quota": False, "retention": retention, "maintenance": maintenance}
        for name in ("frozen", "copy"):
            self.assertEqual((self.effective(name), self.ids(name, "app")), (expected, [1]))
        self.end()


if __name__ == "__main__":
    main()
