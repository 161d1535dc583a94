#!/usr/bin/env python3
"""A backup reports the files that a graph has lost since an earlier one, and keeps them."""

import glob
import os
import shutil

from managed import ManagedTest
from serving import SCHEMA, insert
from support.program import Result, main
from support.s3 import shared_server, without_aws

CSV = "id\n" + "".join(f"{key}\n" for key in range(100, 5100))


class LostFiles(ManagedTest):
    def host(self, *words: str, code: int = 0) -> Result:
        return self.command("host", *words, "--config", "c.json", code=code)

    def loaded(self, graph: str) -> None:
        self.init(SCHEMA, graph)
        self.command("load", graph, "P=" + self.write("p.csv", CSV))

    def test_a_lost_file_is_reported_and_stays_in_the_copy(self) -> None:
        self.manage(backup={"destination": "bk", "every_seconds": 0})
        token = self.tenant("a")
        entry = self.operator.show("a")["entry"]
        self.ok("POST", "load", CSV, {"Content-Type": "text/csv"}, graph="a", token=token, type="P")
        self.host("backup")
        self.ok("POST", "mutate", insert(1), graph="a", token=token)
        later = self.operator.grant("a", "later")["token"]
        [lost] = glob.glob("tables/*/fragments/*", root_dir=self.path("tenants/" + entry))
        os.remove(self.path(f"tenants/{entry}/{lost}"))
        self.assertRegex(self.host("backup", code=6).err, f"graph a .*{lost}(?s:.*)graphs/{entry}")
        self.assertEqual(self.fetch("/healthz")[1], "degraded: the last backup failed\n")
        self.host("restore", "--graph", "a", "--as", "b")
        self.assertEqual(self.ids("b", later), [1, *range(100, 5100)])
        shutil.copy(self.path(f"bk/graphs/{entry}/{lost}"), self.path(f"tenants/{entry}/{lost}"))
        self.host("backup")
        self.assertEqual(self.fetch("/healthz")[1], "ok\n")
        self.end()

    def test_the_intact_one_of_two_sizes_stays(self) -> None:
        self.loaded("G")
        self.command("backup", "G", "D")
        for pattern in ("tables/*/fragments/*", "tables/*/keys/*", "schema/*"):
            name = glob.glob(pattern, root_dir=self.path("G"))[0]
            size = os.path.getsize(self.path("G/" + name))
            for damaged, code in (("D/", 0), ("G/", 6)):
                os.chmod(self.path(damaged + name), 0o600)
                os.truncate(self.path(damaged + name), size // 2)
                self.assertEqual(name in self.command("backup", "G", "D", code=code).err, code != 0)
                self.assertEqual(os.path.getsize(self.path("D/" + name)), size)
            os.remove(self.path("G/" + name))
            self.assertIn(name, self.command("backup", "G", "D", code=6).err)
            shutil.copy(self.path("D/" + name), self.path("G/" + name))
        self.clean("D")

    def test_a_cached_copy_hides_no_loss_on_an_object_store(self) -> None:
        store = shared_server()
        bucket = store.make_bucket()
        self.environment = {**without_aws(self.environment), **store.environment}
        self.environment["SLUICE_CACHE_DIR"] = self.path("cache")
        self.loaded(f"s3://{bucket}/G")
        self.command("backup", f"s3://{bucket}/G", f"s3://{bucket}/D")
        [lost] = (key for key in store.sizes(bucket, "G/") if "/fragments/" in key)
        store.delete(bucket, lost)
        self.assertIn(lost[2:], self.command("backup", f"s3://{bucket}/G", f"s3://{bucket}/D", code=6).err)
        self.command("verify", f"s3://{bucket}/D")

    def test_hints_name_the_restore_and_the_branch(self) -> None:
        self.manage(backup={"destination": "bk", "every_seconds": 0})
        token = self.tenant("a", 1)
        limited = {"SLUICE_TOKEN": self.operator.grant("a", "job", branches="x/*")["token"]}
        for branch in ("x/1", "x/2"):
            self.ok("POST", "branch_create", graph="a", token=token, name=branch)
        self.assertIn("--branch", self.command("diff", self.url("a"), "x/1", "x/2", env=limited, code=2).err)
        self.command("diff", self.url("a"), "x/1", "x/2", "--branch", "x/1", env=limited)
        place = self.path("tenants/" + self.operator.show("a")["entry"])
        self.host("backup")
        for emptied in (False, True):
            self.end()
            shutil.rmtree(place)
            if emptied:
                os.mkdir(place)
            self.restart()
            refused = self.ask("GET", "count", graph="a", token=token).body.decode()
            for said in (self.host("backup", code=7 if emptied else 8).err, refused):
                self.assertIn("sluice host restore", said)
                self.assertNotIn("sluice init", said)
            self.host("restore")
            self.assertEqual(self.ids("a", token), [1])
        self.end()


if __name__ == "__main__":
    main()
