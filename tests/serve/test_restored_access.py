"""A restore brings back no graph that was removed and no token that was revoked, and backups go on after it."""

import hashlib
import json
import os
import shutil
from typing import Any

from managed import ManagedTest
from serving import insert
from support.program import main
from support.trees import remove_in_use


class RestoredAccess(ManagedTest):
    def setUp(self) -> None:
        super().setUp()
        self.manage(backup={"destination": "bk", "every_seconds": 0})
        self.token = self.tenant("a", 1, readers=[4321], uids=[4322, 4323])
        self.former = self.operator.grant("a", "former")["token"]
        self.id = self.operator.show("a")["entry"]
        self.transfer("backup")
        self.transfer("backup", "older")  # which learns of no revocation

    def transfer(self, *words: str, **options: Any) -> Any:
        return self.command("host", *words, "--config", "c.json", "--json", **options)

    def restore(self, *words: str) -> Any:
        return self.transfer("restore", "--graph", "a", *words).document

    def stays_revoked(self, name: str = "a") -> None:
        self.assertEqual((self.ids(name, self.token), self.accepts(name, self.former)), ([1], False))

    def stays_removed(self) -> None:
        report = self.transfer("restore").document
        self.assertEqual((report["graphs"], report["skipped"], self.names()), (0, 0, []))

    def test_a_removed_graph_returns_only_by_name(self) -> None:
        self.operator.remove("a")
        self.stays_removed()
        self.end()
        shutil.rmtree(self.path("tenants"))
        self.restart()
        self.restore()  # into a directory that has had no backup
        self.operator.remove("a")
        self.stays_removed()
        self.restore()
        os.remove(self.path(f"tenants/{self.id}.json"))
        self.operator.remove("a")
        self.stays_removed()
        self.assertEqual(self.transfer("restore", "older").document["skipped"], 1)
        self.end()

    def test_a_copy_has_no_more_access_than_its_original(self) -> None:
        app = {**self.entry("a")["settings"]["tokens"][0], "role": "read", "branches": ["main"]}
        self.operator.update("a", tokens=[app], readers=None, uids=[4323])
        self.operator.expire("a", "app", "1d")
        self.assertEqual(self.restore("older", "--as", "copy")["revoked_tokens"], 1)
        self.stays_revoked("copy")
        self.assertEqual({**self.entry("copy"), "name": "a"}, self.entry("a"))
        self.end()

    def test_a_restored_graph_has_the_file_that_a_revocation_on_a_full_disk_needs(self) -> None:
        self.restore("--as", "copy")
        revision = json.loads(self.read(f"tenants/.revisions/{self.operator.show('copy')['entry']}.json"))
        self.assertEqual(revision, {"term": "0", "number": "0", "hash": "0"})
        self.end()

    def test_a_revocation_outlasts_removals_and_killed_restores(self) -> None:
        self.operator.revoke("a", "former")
        self.operator.remove("a")
        for point in ("catalog.after_forget", "catalog.after_revision", "host_restore.after_entry"):
            self.transfer("restore", "--graph", "a", env={"SLUICE_FAILPOINT": point + "=kill"}, code=-9)
        self.reload()
        self.stays_revoked()
        for keep in ("0s", "1h"):
            self.operator.remove("a", keep=keep)
            self.restore()
            self.stays_revoked()
        self.assertEqual(os.listdir(self.path("tenants/.retired")), [])
        self.end()

    def test_a_revocation_under_a_later_entry_counts(self) -> None:
        self.operator.remove("a", keep="1h")
        self.assertEqual(self.restore()["revoked_tokens"], 0)
        self.operator.revoke("a", "former")
        self.restore("--as", "copy")
        self.stays_revoked("copy")
        self.operator.remove("a")
        self.restore()
        self.stays_revoked()
        self.end()

    def test_a_running_host_remembers_the_revocations_of_a_lost_directory(self) -> None:
        self.operator.revoke("a", "former")
        remove_in_use(self.path("tenants"))
        self.assertIn("omitted 1 revoked token\n", self.command("host", "restore", "older", "--config", "c.json").out)
        self.stays_revoked()
        self.end()

    def test_a_retired_entry_expires_with_its_tombstone(self) -> None:
        self.operator.remove("a")
        self.end()
        self.transfer("backup")
        self.assertEqual(os.listdir(self.path("tenants/.retired")), [self.id])
        [tombstone] = os.listdir(self.path("tenants/.removed"))
        os.rename(self.path("tenants/.removed/" + tombstone), self.path(f"tenants/.removed/{self.id}-1"))
        self.transfer("backup")
        self.assertEqual(os.listdir(self.path("tenants/.retired")), [])

    def test_backups_go_on_after_repeated_restores(self) -> None:
        for key, place in enumerate(("bk", "second", "second", "bk"), 2):
            self.restore("--as", "trial")
            self.ok("POST", "mutate", insert(key), graph="trial", token=self.token)
            self.assertEqual(self.transfer("backup", place).document["graphs"], 2)
            self.operator.remove("trial")
        self.ok("POST", "mutate", insert(2), graph="a", token=self.token)
        self.transfer("backup")
        self.operator.remove("a")
        self.restore("older")
        self.assertEqual((self.ids("a", self.token), self.transfer("backup").document["graphs"]), ([1], 1))
        self.end()

    def test_a_client_that_names_no_graph_gets_the_original(self) -> None:
        def default() -> Any:
            digest = hashlib.sha256(self.token.encode()).hexdigest()
            reply = connection.ask("authorize", graph="neo4j", token=digest, any_graph=True)
            return reply.get("result", {}).get("graph")

        connection = self.connect()
        self.addCleanup(connection.close)
        for name in ("monday", "tuesday"):
            self.restore("--as", name)
            self.assertEqual(default(), "a")
        self.operator.remove("a", keep="1h")
        self.assertIsNone(default())
        self.restore()
        self.assertEqual(default(), "a")
        self.end()


if __name__ == "__main__":
    main()
