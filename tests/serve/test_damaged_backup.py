#!/usr/bin/env python3
"""Damaged metadata in a host's backup is found, is blamed on the backup, and has a remedy that works."""

import json
import shutil
import time
from pathlib import Path
from typing import Any

from machines import MachinesTest
from managed import ManagedTest
from serving import insert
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

    def replace(self, file: Path, old: str, new: str) -> None:
        self.assertIn(old, file.read_text())
        file.chmod(0o600)
        file.write_text(file.read_text().replace(old, new))

    def test_a_damaged_host_json_stops_no_restore_and_a_backup_replaces_it(self) -> None:
        self.back_up_tenant()
        head = Path(self.path("bk/host.json"))
        self.damage(head)
        self.assertIn("run `sluice host backup`", self.transfer("verify", code=6).error["hint"])
        said = self.transfer("restore", "--graph", "a", "--as", "b").err
        self.assertRegex(said, r"warning: \S*bk: host.json of the backup is damaged")
        self.assertEqual(self.ids("b", self.secret), [1])
        self.end()

        for content in head.read_bytes(), bytes(100):  # with and without the directory's id
            head.write_bytes(content)
            shutil.rmtree(self.path("tenants"))
            self.transfer("backup", code=6)  # an empty directory must not claim it
            self.assertEqual(self.transfer("restore").document["graphs"], 1)
            self.restart()
            self.assertEqual(self.ids("a", self.secret), [1])
            self.transfer("backup")
            self.assertEqual(self.transfer("verify").document["graphs"], 1)
            self.end()

    def test_a_damaged_configuration_is_not_restored(self) -> None:
        self.back_up_tenant()
        self.end()
        self.replace(Path(self.path("bk/host.json")), "tenants", "tenanta")
        shutil.rmtree(self.path("tenants"))
        shutil.move(self.path("c.json"), self.path("kept.json"))
        self.assertIn("write the file that --config names", self.transfer("restore", "bk", code=6).error["hint"])
        shutil.move(self.path("kept.json"), self.path("c.json"))
        self.assertEqual(self.transfer("restore", "bk").document["graphs"], 1)

    def test_a_changed_record_is_not_restored(self) -> None:
        self.back_up_tenant()
        digest = self.entry("a")["settings"]["tokens"][0]["sha256"]
        self.end()
        shutil.rmtree(self.path("tenants"))
        record = Path(self.path(f"bk/records/{self.key}.json"))
        intact = record.read_text()
        self.replace(record, digest, f"{int(digest, 16) ^ 1:064x}")
        for name in "checksum", "checksun":
            self.replace(record, "checksum", name)
            for words in ("verify",), ("restore",), ("restore", "--graph", "a"):
                hint = self.transfer(*words, code=6).error["hint"]
                self.assertIn(f"copy graphs/{self.key} out with the command backup", hint)
        self.command("backup", str(self.copy), "G")
        self.assertEqual(self.command("count", "G", "P").out.split()[-1], "1")

        edited = json.loads(intact)
        del edited["checksum"]  # as in an earlier release
        record.write_text(json.dumps(edited, indent=1))
        self.assertEqual(self.transfer("restore").document["graphs"], 1)

    def test_a_damaged_record_hides_no_other_from_the_list(self) -> None:
        self.back_up_tenant()
        self.tenant("intact", 2)
        self.transfer("backup")
        self.end()
        self.damage(Path(self.path(f"bk/records/{self.key}.json")))
        said = self.command("host", "list", "bk", code=6)
        self.assertIn("intact", said.out)
        self.assertIn("1 of 2 graphs were not listed", said.err)
        listed = json.loads(self.transfer("list", code=6).out.splitlines()[0])
        self.assertEqual([copy["graph"] for copy in listed["copies"]], ["intact"])

    def test_hints_lead_past_a_tenant_that_cannot_be_restored(self) -> None:
        self.back_up_tenant()
        secret = self.tenant("b", 2)
        self.command("optimize", "tenants/" + self.key)
        self.transfer("backup")
        self.end()
        for file in self.copy.glob("tables/*/fragments/*.arrow"):
            self.damage(file)
        shutil.rmtree(self.path("tenants"))
        self.assertRegex(self.transfer("restore", code=6).error["hint"], "--take-over`.*tenant remove` each$")
        self.assertIn("add --take-over", self.transfer("backup", code=8).err)
        self.assertIn("remove it", self.transfer("restore", "--take-over", code=6).error["hint"])
        self.restart()
        self.operator.remove("a")
        self.assertEqual(self.ids("b", secret), [2])
        self.operator.grant("b", "new")
        self.assertEqual(self.transfer("backup").document["graphs"], 1)
        self.operator.revoke("b", "new")
        self.end()

    def test_a_changed_branch_name_in_a_cut_is_not_restored(self) -> None:
        self.back_up_tenant()
        self.end()
        [period] = self.copy.glob("past/*")
        for number, file in enumerate((self.copy / "backup", period)):
            self.replace(file, '"main"', '"mail"')
            self.transfer("verify", code=6)
            self.transfer("restore", "--graph", "a", "--as", f"b{number}")  # the newest state needs no cut
            self.replace(file, '"mail"', '"main"')

    def test_a_file_that_only_an_earlier_state_needs_is_verified(self) -> None:
        self.back_up_tenant()
        graph = "tenants/" + self.key
        self.command("load", graph, "P=" + self.write("p.csv", "id\n" + "\n".join(map(str, range(2, 3000)))))
        self.transfer("backup")
        files = list(self.copy.glob("tables/*/fragments/*.arrow"))
        self.command("query", graph, "MATCH (p:P) DELETE p")
        self.command("optimize", graph)
        self.command("gc", graph, "--keep", "1")
        self.transfer("backup")
        self.transfer("verify")
        self.damage(files[0])
        self.command("verify", str(self.copy))
        self.assertIn("an earlier state cannot be restored", self.transfer("verify", code=6).err)
        files[0].unlink()
        self.assertIn(files[0].name, self.transfer("verify", code=6).err)
        self.end()

    def test_a_damaged_watermark_stops_no_restore(self) -> None:
        self.back_up_tenant()
        self.ok("POST", "branch_create", name="side", graph="a", token=self.secret)
        self.ok("POST", "mutate", insert(2), branch="side", graph="a", token=self.secret)
        self.transfer("backup")
        for file in self.copy.glob("**/acknowledged"):
            self.damage(file)
        self.transfer("restore", "--graph", "a", "--as", "b")
        self.assertEqual((self.ids("b", self.secret), self.ids("b", self.secret, branch="side")), ([1], [1, 2]))
        self.end()

    def test_a_changed_id_is_found(self) -> None:
        self.back_up_tenant()
        file = self.copy / "graph.json"
        own = json.loads(file.read_text())["id"]
        file.chmod(0o600)
        file.write_text(file.read_text().replace(own, "fff" + own[3:]))
        self.assertIn(f"its id was {own}", self.transfer("restore", "--graph", "a", "--as", "b", code=6).err)
        self.assertIn("write that id", self.command("backup", str(self.copy), "G", "--json", code=6).error["hint"])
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


class DamagedHead(MachinesTest):
    """Of a continuous copy."""

    def head(self) -> Any:
        return json.loads(self.server.get(self.bucket, "backup/host.json"))

    def damage_head(self, old: bytes = b'"term":"', new: bytes = b'"term":"1') -> None:
        text = self.server.get(self.bucket, "backup/host.json")
        self.server.put(self.bucket, "backup/host.json", text.replace(old, new))

    def begin(self) -> tuple[Any, Any]:
        a, b = self.machine(lag_seconds=0.1), self.machine(lag_seconds=0.1)
        a.boot()
        self.token = a.tenant("t", 1)
        return a, b

    def test_a_takeover_fences_the_old_primary_with_a_term_above_any_lost_one(self) -> None:
        a, b = self.begin()
        a.end()
        self.damage_head()
        began = int(time.time())
        term = b.run_host("restore", "--take-over").document["term"]
        self.assertGreaterEqual(term, began)
        b.boot()
        b.ok("POST", "mutate", insert(2), graph="t", token=self.token)
        a.boot()
        a.await_role("fenced")
        a.end()
        a.boot("--standby")
        scan = {"graph": "t", "token": self.token, "type": "P"}
        a.until("it follows", lambda: 2 in [row.get("id") for row in a.ask("GET", "scan", **scan).lines])
        b.end()

        self.damage_head(b'"', b"?")
        self.assertGreater(a.run_host("promote").document["term"], term)
        a.await_role("primary")
        self.assertEqual(a.ids("t", self.token), [1, 2])
        a.end()

    def test_only_the_last_owner_replaces_it_by_a_backup(self) -> None:
        a, b = self.begin()
        a.end()
        b.run_host("restore", "--take-over")
        before = self.head()
        stranger = self.machine(destination=self.path("other"))
        stranger.run_host("backup")
        self.damage_head()
        self.assertIn("another host's", stranger.run_host("backup", self.url("backup"), code=6).error["hint"])
        self.assertEqual(a.say(a.start("host", "backup", "--config", "c.json", "--json")).error["code"], "FENCED")
        b.run_host("backup")
        for name in "directory", "owner", "term":
            self.assertEqual(self.head()[name], before[name])
        b.run_host("verify")

    def delete_tenant_after_image(self) -> tuple[Any, Any]:
        """Returns the stopped primary, and its image from before the deletion of the tenant "gone"."""
        a, image = (self.machine(lag_seconds=0.1, keep_removed="0s") for _ in range(2))
        a.boot()
        self.token = a.tenant("t", 1)
        self.gone = a.tenant("gone", 1)
        key = a.operator.show("gone")["entry"]
        a.operator.backup()
        a.await_rest()
        a.image_to(image)
        a.wake()
        a.operator.remove("gone", keep="0s")
        a.until("its record is deleted", lambda: not self.server.sizes(self.bucket, f"backup/records/{key}"))
        a.end()
        return a, image

    def check_image_is_outdated(self, a: Any, image: Any) -> None:
        a.run_host("backup")
        image.boot()
        image.await_role("fenced")
        image.until("it withdraws the tenant", lambda: not image.accepts("gone", self.gone))
        image.end()
        self.server.delete(self.bucket, *self.server.sizes(self.bucket, "backup/records/"))
        a.boot()  # which takes no lost record for a deletion
        a.operator.grant("t", "new")
        a.operator.revoke("t", "new")
        self.assertEqual((a.status()["role"], a.ids("t", self.token)), ("primary", [1]))
        a.end()

    def test_its_replacement_outdates_an_image_with_a_deleted_tenant(self) -> None:
        a, image = self.delete_tenant_after_image()
        self.damage_head()
        self.check_image_is_outdated(a, image)

    def test_the_replacement_of_a_lost_one_does_so_too(self) -> None:
        a, image = self.delete_tenant_after_image()
        self.server.delete(self.bucket, "backup/host.json")
        self.check_image_is_outdated(a, image)

    def test_a_promoted_image_brings_no_deleted_tenant_back(self) -> None:
        _, image = self.delete_tenant_after_image()
        self.damage_head()
        image.run_host("promote")
        image.boot()
        self.assertEqual((image.names(), image.ids("t", self.token)), (["t"], [1]))
        image.end()

    def test_a_promotion_of_the_owner_keeps_its_uncopied_commits(self) -> None:
        a = self.machine(lag_seconds=0.1, acknowledge="local")
        a.boot()
        token = a.tenant("t", 1)
        a.operator.backup()
        a.cut()
        a.ok("POST", "mutate", insert(2), graph="t", token=token)
        a.kill()
        a.proxy.rule = lambda request: None
        self.damage_head()
        self.assertEqual(a.run_host("promote").document["set_aside"], 0)
        a.boot()
        self.assertEqual(a.ids("t", token), [1, 2])
        a.end()


if __name__ == "__main__":
    main()
