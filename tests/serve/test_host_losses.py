#!/usr/bin/env python3
"""A host that loses files notices it, keeps their backup, and gets them back."""

import glob
import os
import re
import shutil

from managed import ManagedTest
from serving import SCHEMA, insert
from support.program import main
from support.s3 import shared_server, without_aws
from support.trees import remove_in_use

BACKUP = {"destination": "bk", "every_seconds": 0, "keep_removed": "0s"}
FAILED = "degraded: the last backup failed\n"


class Losses(ManagedTest):
    def host(self, verb, *words, **options):
        return self.command("host", verb, *words, "--config", "c.json", "--json", **options)

    def health(self):
        return self.fetch("/healthz")[1]

    def place(self, name):
        return self.path("tenants/" + self.operator.show(name)["entry"])

    def copies(self):
        return sorted(copy["graph"] for copy in self.host("list").document["copies"])

    def test_only_a_removal_ends_a_copy_and_a_restore_adds_only_what_is_missing(self):
        self.manage(backup=BACKUP)
        tokens = {name: self.tenant(name, 1) for name in ("entry", "files", "both", "removed")}
        places = {name: self.place(name) for name in tokens}
        revoked = self.operator.grant("files", "old")["token"]
        self.host("backup")
        self.ok("POST", "mutate", insert(2), graph="entry", token=tokens["entry"])
        self.operator.remove("removed")
        self.host("restore", "--graph", "removed")  # its earlier removal no longer counts
        self.tenant("ended")
        self.host("backup")
        self.ok("POST", "mutate", insert(3), graph="entry", token=tokens["entry"])
        self.operator.revoke("files", "old")
        self.operator.remove("ended")
        self.end()
        for name in ("entry", "both", "removed"):
            os.remove(places[name] + ".json")
        for name in ("files", "both", "removed"):
            shutil.rmtree(places[name])
        self.restart()
        self.assertEqual(self.health(), "degraded: 1 of 1 graphs are not hosted; a graph's directory has no entry\n")
        said = self.host("backup", code=8).err
        self.assertEqual(sorted(re.findall(r"graph (\w+) .*its copy is kept", said)), ["both", "entry", "removed"])
        self.assertIn("the last backup failed", self.health())
        self.assertEqual(self.copies(), sorted(tokens))
        self.assertEqual(self.host("restore").document["graphs"], 4)
        self.assertEqual([self.ids(name, token) for name, token in tokens.items()], [[1, 2, 3], [1], [1], [1]])
        self.assertFalse(self.accepts("files", revoked))
        self.host("backup")
        self.assertEqual(self.health(), "ok\n")
        self.end()

    def test_directories_that_go_away_under_a_running_host(self):
        self.graphs("G")
        self.manage("G", backup=BACKUP)
        token = self.tenant("a", 1)
        self.host("backup")
        remove_in_use(self.path("tenants"))
        self.assertNotIn(self.folder.encode(), self.ask("GET", "status", graph="a", token=token).body)
        self.fails("NOT_FOUND", self.operator.create, "n", SCHEMA)
        lost = "degraded: 1 of 2 graphs are not hosted"
        self.until("it is noticed", lambda: self.health() == lost + "; the host's directory is gone or was replaced\n")
        self.assertEqual(self.host("restore").document["graphs"], 1)
        self.ok("POST", "mutate", insert(2), graph="a", token=token)
        self.assertEqual((self.ids("a", token), self.health()), ([1, 2], "ok\n"))

        for name in ("tenants", "G"):
            os.rename(self.path(name), self.path(name + ".old"))
            shutil.copytree(self.path(name + ".old"), self.path(name))
        self.until("it is noticed", lambda: "2 of 2 graphs are not hosted" in self.health())
        self.command("reload", "--socket", self.socket_path)
        self.ok("POST", "mutate", insert(3), graph="a", token=token)
        self.ok("POST", "mutate", insert(4))
        self.assertEqual((self.keys(self.place("a")), self.keys("G")), ([1, 2, 3], [4]))

        remove_in_use(self.path("tenants"))
        self.assertNotEqual(self.say(self.start("reload", "--socket", self.socket_path)).code, 0)
        self.assertEqual(self.health(), lost + "\n")
        self.assertEqual(self.ids("n", self.tenant("n", 5)), [5])
        self.host("backup", code=8)
        self.assertEqual(self.copies(), ["G", "a"])
        self.operator.remove("a", keep="1h")
        self.assertEqual(self.health(), FAILED)
        self.end()

    def test_the_outcome_of_a_backup_is_kept(self):
        def last_success():
            return int(re.search(r"^sluice_backup_last_success\w+ (\d+)$", self.fetch("/metrics")[1], re.M)[1])

        self.graphs("G")
        self.configure("G", directory="tenants", backup={"destination": "tenants/bk"})
        self.assertIn("inside", self.command("serve", "--config", "c.json", "--check", code=2).err)
        self.configure_api("G", host={"http": self.http_path, "backup": BACKUP})
        self.restart()
        self.write("bk", "a file")
        self.assertIn("move the file away", self.fails("ALREADY_EXISTS", self.operator.backup).hint)
        self.host("backup", "elsewhere")
        self.end()
        os.remove(self.path("bk"))
        self.restart()
        self.assertEqual((self.health(), last_success()), (FAILED, 0))
        self.host("backup", "bk")
        self.assertEqual(self.health(), "ok\n")
        self.assertAlmostEqual(last_success(), os.path.getmtime(self.path("bk/host.json")), delta=600)
        self.end()
        down = self.say(self.start("count", self.url(), "--json", env={"SLUICE_TOKEN": "G-read"}))
        self.assertIn("check the URL", down.error["hint"])

    def test_a_copy_of_rows_that_violate_a_rule_is_not_damaged(self):
        self.manage(backup=BACKUP)
        self.tenant("a")
        self.host("backup", "bk")
        copy = self.path("bk/graphs/" + self.operator.show("a")["entry"])
        shutil.rmtree(copy)
        fixture = os.environ["SLUICE_SOURCE_DIR"] + "/tests/golden/escaped-rules-1.tar.xz"
        shutil.unpack_archive(fixture, self.path("old"))
        os.rename(self.path("old/G"), copy)
        self.assertEqual(self.command("host", "verify", "bk").out, "verified 1 graph\n")

    def test_a_damaged_copy_is_found_and_its_hint_repairs_it(self):
        self.manage(backup=BACKUP)
        token = self.tenant("a")
        self.ok("POST", "load", "id\n" + "".join("%d\n" % key for key in range(5000)), {"Content-Type": "text/csv"},
                graph="a", token=token, type="P")  # fmt: skip
        self.host("backup")
        self.assertEqual(self.command("host", "verify", "bk").out, "verified 1 graph\n")
        with open(glob.glob(self.path("bk/**/*.arrow"), recursive=True)[0], "r+b") as file:
            file.seek(3000)
            file.write(b"XXXXXXXX")
        for words in (("verify",), ("restore", "--graph", "a", "--as", "b")):
            copy = re.search(r"the copy (\S+) is damaged", self.host(*words, code=6).err)[1]
        shutil.rmtree(self.path("bk/" + copy))
        self.host("backup")
        self.assertEqual(self.host("verify").document["graphs"], 1)
        self.end()

    def test_a_graph_that_its_object_store_lacks(self):
        store = shared_server()
        self.environment = {**without_aws(self.environment), **store.environment}
        self.environment["SLUICE_CACHE_DIR"] = self.path("cache")
        address = f"s3://{store.make_bucket()}/G"
        self.configure({"path": address}, http=self.http_path)
        self.serve()
        self.until("the probe has failed", lambda: "lacks the graph" in self.health())
        self.command("init", address, "--schema", self.write("schema.json", SCHEMA))
        self.until("the probe has succeeded", lambda: self.health() == "ok\n", step=2)
        self.end()

    def test_a_limited_token_cannot_hide_its_branch(self):
        self.manage()
        self.tenant("a")
        job = self.operator.grant("a", "job", role="admin", write_branches=["job/*", "2*"])["token"]
        cases = {("checkpoint_create", "job/1"): 403, ("branch_create", "job/1"): 200, ("branch_create", "2x"): 200}
        cases.update({("branch_create", "2"): 403, ("branch_create", "2026-01-31"): 403})
        for (route, name), status in cases.items():
            self.assertEqual(self.ask("POST", route, graph="a", token=job, name=name).status, status, (route, name))
        self.end()


if __name__ == "__main__":
    main()
