#!/usr/bin/env python3
"""Backup and restore of a whole host. SLUICE_LONG=1: the drill has 200 tenants."""

import itertools
import json
import os
import shutil
import signal
import threading

from managed import ManagedTest
from serving import SCHEMA, insert
from support.program import end_of_orphans, main
from support.s3 import shared_server, without_aws

TENANTS = 200 if os.environ.get("SLUICE_LONG") else 4
BACKUP = {"destination": "bk", "every_seconds": 0}


class Backups(ManagedTest):
    def transfer(self, verb, *words, **options):
        return self.command("host", verb, *words, "--config", "c.json", "--json", **options)

    def lose(self, *names):
        for name in names:
            (shutil.rmtree if os.path.isdir(self.path(name)) else os.remove)(self.path(name))

    def test_the_drill(self):
        self.graphs("G")
        self.manage("G", backup=BACKUP)
        names = ["t%d" % number for number in range(TENANTS)]
        tokens = {name: self.tenant(name, 0, quota="%dM" % (8 + number)) for number, name in enumerate(names)}
        revoked = {name: self.operator.grant(name, "old")["token"] for name in names}
        limited = self.operator.grant("t0", "job", role="write", write_branches="job/*", expires="1d")["token"]
        tokens["G"] = "G-admin"
        self.ok("POST", "mutate", insert(0))
        acknowledged, failures, done = dict.fromkeys(tokens, 0), [], threading.Event()

        def write(own):
            for name in itertools.takewhile(lambda _: not done.is_set(), itertools.cycle(own)):
                reply = self.ask("POST", "mutate", insert(acknowledged[name] + 1), graph=name, token=tokens[name])
                failures.extend([reply.body] * (reply.status != 200))
                acknowledged[name] += 1
                done.wait(0.02)

        writers = [threading.Thread(target=write, args=(list(tokens)[first::2],)) for first in range(2)]
        for writer in writers:
            writer.start()
        try:
            first = self.transfer("backup").document
            for name in names:
                self.operator.revoke(name, "old")
            before = dict(acknowledged)
            second = self.operator.backup()
            after = dict(acknowledged)
        finally:
            done.set()
            for writer in writers:
                writer.join()
        self.assertEqual((failures, first["graphs"], second["graphs"]), ([], TENANTS + 1, TENANTS + 1))
        self.assertEqual(first["reused"]["files"], 0)
        # The number of new files depends on the writers' progress. Of the old ones, only each graph's log grows.
        self.assertGreaterEqual(second["reused"]["files"], first["copied"]["files"] - first["graphs"])
        self.assertNotEqual(before, after)
        shown = {name: self.operator.show(name) for name in tokens}
        late = self.operator.grant("t0", "late")["token"]
        self.ok("POST", "mutate", insert(-1), graph="t0", token=tokens["t0"])
        self.end(signal.SIGKILL, -9)
        self.lose("tenants", "G", "c.json")

        self.assertEqual(self.transfer("restore", "bk").document["graphs"], TENANTS + 1)
        self.restart()
        self.assertEqual(self.names(), sorted(tokens))
        for name, token in tokens.items():
            ids = self.ids(name, token)
            self.assertEqual(ids, list(range(len(ids))), name)
            self.assertTrue(before[name] <= ids[-1] <= after[name] + 1, (name, before[name], ids, after[name]))
            now = self.operator.show(name)
            for member in ("graph_id", "entry", "settings", "tokens"):
                self.assertEqual(now[member], shown[name][member])
            self.assertFalse(self.accepts(name, revoked.get(name, late)))
        self.assertFalse(self.accepts("t0", late))
        self.assertEqual(self.ask("POST", "mutate", insert(-2), graph="t0", token=limited).status, 403)
        self.ok("POST", "mutate", insert(-2), graph="t0", token=tokens["t0"])
        self.assertEqual(self.ok("GET", "verify", graph="t0", token=tokens["t0"]).document["problems"], [])
        disk_bytes = self.ok("GET", "status", graph="t0", token=tokens["t0"]).document["disk_bytes"]
        self.assertLess(disk_bytes, (1 << 20) + 16384 * after["t0"])  # each commit adds a file and a log record
        self.assertEqual(self.operator.backup()["graphs"], TENANTS + 1)
        self.assertEqual(self.fetch("/healthz")[1], "ok\n")
        self.end()

    def test_one_tenant_is_restored_while_the_host_runs(self):
        self.graphs("G")
        self.manage("G", backup=BACKUP, keep_removed="1h")
        token, other = self.tenant("a", 1), self.tenant("b", 1)
        self.transfer("backup")
        for name, own in (("a", token), ("b", other)):
            self.ok("POST", "mutate", insert(2), graph=name, token=own)
        for words, code in ((("a",), "ALREADY_EXISTS"), (("a", "--as", "G"), "ALREADY_EXISTS"), (("c",), "NOT_FOUND")):
            self.assertEqual(self.transfer("restore", "--graph", *words, code=8).error["code"], code)
        self.assertEqual(self.transfer("restore").document["skipped"], 3)
        self.transfer("restore", "--graph", "a", "--as", "earlier")
        self.assertEqual((self.ids("earlier", token), self.ids("a", token)), ([1], [1, 2]))
        self.operator.remove("a")
        self.assertIn("backed up 3 graphs", self.command("host", "backup", "--config", "c.json").out)
        self.assertEqual(self.transfer("restore").document["graphs"], 0)
        self.assertIn("restored 1 graph", self.command("host", "restore", "--config", "c.json", "--graph", "a").out)
        self.assertEqual((self.ids("a", token), self.ids("b", other)), ([1], [1, 2]))
        self.assertEqual((len(self.operator.removed()), self.transfer("backup").document["graphs"]), (1, 4))
        self.end()
        self.lose("G")
        self.restart()
        self.transfer("restore", "--graph", "G")
        self.assertEqual((self.count(), self.fetch("/healthz")[1]), (0, "ok\n"))
        self.end()

    def test_a_schedule_reports_failures_and_protects_the_backup_of_a_lost_directory(self):
        def settled():
            self.await_rest()
            self.assertIn("event=backup-ended", self.read("log"))
            self.write("log", "")
            return self.operator.backup_status()

        self.manage(backup={**BACKUP, "every_seconds": 3600, "keep_removed": "0s"})
        self.assertEqual(settled()["state"], "idle")
        token, _ = self.tenant("a", 1), self.tenant("b", 1)
        damaged = "tenants/%s/graph.json" % self.operator.show("b")["entry"]
        intact = self.read(damaged)
        self.write(damaged, "{")
        self.assertIn("1 of 2 graphs were not backed up", self.fails("CORRUPT", self.operator.backup).text)
        self.assertEqual(self.fetch("/healthz")[1], "degraded: the last backup failed\n")
        self.write(damaged, intact)
        time = self.operator.backup()["time"]
        self.assertEqual(self.fetch("/healthz")[1], "ok\n")
        self.end()
        self.write("log", "")
        self.restart()
        self.assertEqual(settled()["time"], time)
        self.end()
        self.lose("tenants")
        self.restart()
        self.assertEqual(settled()["failure"]["code"], "ALREADY_EXISTS")
        self.assertEqual(self.transfer("restore").document["graphs"], 2)
        self.assertEqual(self.ids("a", token), [1])
        self.operator.remove("b")
        self.configure_api(
            host={"directory": "tenants", "backup": {**BACKUP, "every_seconds": 1, "keep_removed": "0s"}}
        )
        self.reload()
        self.until("the copy of b has expired", lambda: self.files("bk/records") == [".json"], step=1)
        self.assertEqual(self.files("bk/graphs"), [""])
        self.end()

    def test_what_is_no_backup_is_refused(self):
        self.graphs("G")
        self.configure("G", directory="tenants")
        for words, exit_status, code in (
            (("backup",), 2, "USAGE"),
            (("backup", "tenants/bk"), 2, "USAGE"),
            (("backup", "G"), 8, "ALREADY_EXISTS"),
            (("restore", "G"), 8, "NOT_FOUND"),
            (("restore", "bk", "--as", "x"), 2, "USAGE"),
        ):
            self.assertEqual(self.transfer(*words, code=exit_status).error["code"], code, words)
        self.transfer("backup", "bk")
        [record] = os.listdir(self.path("bk/records"))
        self.write("bk/records/" + record, '{"state": "copied"}')
        self.assertIn("damaged", self.transfer("restore", "bk", code=6).err)
        self.transfer("backup", "bk")
        self.lose("G")
        self.init(SCHEMA)
        self.assertIn("another graph", self.transfer("backup", "bk", code=8).err)
        head = json.loads(self.read("bk/host.json"))
        del head["checksum"]
        self.write("bk/host.json", {**head, "format": "sluice-host-backup/2"})
        self.assertEqual(
            self.say(self.start("host", "restore", "bk", "-c", "c.json", "--json")).error["code"], "UNSUPPORTED_FORMAT"
        )

    def strike(self, verb, point):
        killed = self.say(self.start("host", verb, "--config", "c.json", env={"SLUICE_FAILPOINT": point}))
        self.assertEqual(killed.code, -9, point)

    def test_a_killed_backup_or_restore_is_completed_by_the_next(self):
        self.manage(backup={**BACKUP, "keep_removed": "0s"})
        token, _ = self.tenant("a", 1), self.tenant("b")
        for point in ("host_backup.after_record=kill", "host_backup.after_copy=kill"):
            self.strike("backup", point)
            self.assertEqual(self.transfer("restore", "--graph", "a", "--as", "x", code=8).error["code"], "NOT_FOUND")
        self.transfer("backup")
        self.ok("POST", "mutate", insert(2), graph="a", token=token)
        self.operator.remove("b")
        points = ("catalog.during_replace=kill@2", "host_backup.before_delete=kill", "host_backup.after_delete=kill")
        for number, point in enumerate(points):
            self.strike("backup", point)
            self.transfer("restore", "--graph", "a", "--as", "x")
            self.assertEqual(self.ids("x", token), [1, 2])
            self.operator.remove("x")
            self.transfer("restore", "--graph", "b", code=8 if number else 0)
            if not number:
                self.operator.remove("b")
        self.transfer("backup")
        self.assertEqual((self.files("bk/graphs"), self.files("bk/records")), ([""], [".json"]))
        self.end()
        self.restart("host_backup.after_copy=kill,host_backup.after_record=killpool")
        self.assertIn("died", self.fails("INTERNAL", self.operator.backup).text)
        self.ask("POST", "/v1/backup", token="operator")
        self.assertEqual((self.finish(self.server).code, end_of_orphans()), (-9, []))
        self.lose("tenants")
        for point, files in (("host_restore.after_copy=kill", [""]), ("host_restore.after_entry=kill", ["", ".json"])):
            self.strike("restore", point)
            self.assertEqual(self.files(), files)
            self.transfer("backup", code=8)
        self.transfer("restore")
        self.transfer("backup")
        self.restart()
        self.assertEqual((self.names(), self.ids("a", token)), (["a"], [1, 2]))
        self.end()

    def test_an_object_store_holds_the_backup_and_a_graph(self):
        store = shared_server()
        bucket = store.make_bucket()
        self.environment = {
            **without_aws(self.environment),
            **store.environment,
            "SLUICE_CACHE_DIR": self.path("cache"),
        }
        address = f"s3://{bucket}/G"
        self.init(SCHEMA, address)
        graph_id = self.done("status", address, "--json").document["graph_id"]
        backup = {"destination": f"s3://{bucket}/bk/", "every_seconds": 0, "keep_removed": "0s"}
        self.configure_api("G", host={"directory": "tenants", "backup": backup})
        self.write("c.json", self.read("c.json").replace('"path": "G"', f'"path": "{address}"'))
        self.restart()
        self.until("the graph has its id", lambda: self.operator.show("G")["graph_id"] == graph_id)
        token, _ = self.tenant("a", 1), self.tenant("b")
        gone = self.operator.show("b")["entry"]
        self.ok("POST", "mutate", insert(7))
        self.assertEqual(self.operator.backup()["graphs"], 3)
        self.ok("POST", "mutate", insert(2), graph="a", token=token)
        self.operator.remove("b")
        self.assertEqual(self.operator.backup()["deleted"], 1)
        self.assertEqual([key for key in store.sizes(bucket) if gone in key], [])
        self.end()
        self.restart()
        self.assertEqual(self.operator.show("G")["graph_id"], graph_id)
        self.end()
        config = json.loads(self.read("c.json"))
        self.write("c.json", {**config, "graphs": [{**config["graphs"][0], "aws_profile": "absent"}]})
        said = self.say(self.start("host", "backup", "--config", "c.json")).err
        self.assertRegex(said, "graph G .*profile.*\n.*1 of 2 graphs were not backed up")
        self.lose("tenants", "cache")
        config["graphs"][0].update(name="G", path=f"s3://{bucket}/moved")
        self.write("c.json", config)
        self.assertEqual(self.transfer("restore").document["graphs"], 2)
        self.restart()
        self.assertEqual((self.ids("a", token), self.ids("G", "G-read")), ([1, 2], [7]))
        self.end()


if __name__ == "__main__":
    main()
