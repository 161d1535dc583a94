"""Access that was withdrawn stays withdrawn: after the loss of the disk, and in every restored copy of the tenant."""

import hashlib
import json
import os
import shutil
import signal
from datetime import datetime, timedelta, UTC
from typing import Any

from gateway import entry
from machines import Machine, MachinesTest
from managed import ManagedTest
from serving import insert
from support.program import main, process_state
from support.seeds import noise

ON_REQUEST = {"destination": "bk", "every_seconds": 0}


def digest(token: str) -> str:
    return hashlib.sha256(token.encode()).hexdigest()


class Withdrawals(ManagedTest):
    def setUp(self) -> None:
        super().setUp()
        self.graphs("G")
        self.manage("G", backup=ON_REQUEST, keep_removed=None)
        self.token = self.tenant("a", 1, uids=[4321, 4322])
        self.former = self.operator.grant("a", "former", role="write")["token"]
        self.transfer("backup")

    def transfer(self, *words: str, **options: Any) -> Any:
        return self.command("host", *words, "--config", "c.json", "--json", **options)

    def by_socket(self, *words: str, **options: Any) -> Any:
        return self.command("tenant", *words, "--socket", self.socket_path, "--json", **options)

    def copy(self, *names: str) -> None:
        for name in names:
            self.transfer("restore", "--graph", "a", "--as", name)

    def writes(self, name: str, token: str) -> bool:
        return bool(
            self.ask("POST", "branch_create", graph=name, token=token, name=noise(4).hex() + "x").status == 200
        )

    def lose_disk(self) -> None:
        self.end(signal.SIGKILL, -9)
        shutil.rmtree(self.path("tenants"))
        os.remove(self.path("c.json"))
        self.transfer("restore", "bk")
        self.restart()

    def test_each_kind_of_withdrawal_outlasts_the_disk(self) -> None:
        expired, narrowed = (self.operator.grant("a", name, role="write")["token"] for name in ("expired", "narrowed"))
        removed, _ = self.tenant("removed", 2), self.tenant("undone")
        self.transfer("backup")
        self.operator.revoke("a", "former")
        self.operator.expire("a", "expired", "0s")
        self.operator.update("a", uids=[4322], weight=7)
        self.by_socket("grant", "a", "narrowed", "--sha256", digest(narrowed))
        for name in ("removed", "undone"):
            self.operator.remove(name)
        self.operator.restore("undone")
        self.lose_disk()
        self.assertEqual(self.names(), ["G", "a", "undone"])
        tokens = self.token, self.former, expired, narrowed
        self.assertEqual([self.accepts("a", token) for token in tokens], [True, False, False, True])
        self.assertEqual([self.writes("a", token) for token in (self.token, narrowed)], [True, False])
        self.assertEqual(self.operator.show("a")["settings"], {"uids": [4322]})
        self.transfer("restore", "--graph", "removed")
        self.assertEqual(self.ids("removed", removed), [2])
        self.end()

    def test_a_withdrawal_fails_while_the_destination_is_away(self) -> None:
        self.tenant("b")
        self.transfer("backup")
        self.lose_disk()  # so the host knows of the backup only through the restore
        os.rename(self.path("bk"), self.path("unplugged"))
        self.operator.update("a", weight=2)
        self.operator.grant("a", "new")
        requests = (self.operator.revoke, "a", "former"), (self.operator.remove, "b")
        for committed in (True, False):
            for request in requests:
                error = self.fails("IO", *request)
                self.assertEqual((error.committed, error.retryable), (committed, True))
        self.assertFalse(self.accepts("a", self.former))
        self.end()
        os.rename(self.path("unplugged"), self.path("bk"))
        self.restart()
        for request in requests:
            self.fails("NOT_FOUND", *request)
        self.lose_disk()
        self.assertEqual((self.names(), self.accepts("a", self.former)), (["G", "a"], False))
        self.end()

    def test_a_running_backup_neither_delays_nor_undoes_a_revocation(self) -> None:
        stop = {"SLUICE_FAILPOINT": "host_backup.after_copy=stop@2"}  # the listed graph comes first
        backup = self.start("host", "backup", "--config", "c.json", env=stop)
        self.until("it has stopped", lambda: process_state(backup.pid) == "T")
        self.operator.revoke("a", "former")
        self.withdraw_listed_token()
        self.command("reload", "--socket", self.socket_path)
        backup.send_signal(signal.SIGCONT)
        self.assertEqual(self.say(backup).code, 0)
        self.lose_disk()
        self.assertEqual((self.accepts("a", self.former), self.accepts("G", "G-admin")), (False, False))
        self.end()

    def withdraw_listed_token(self) -> None:
        config = json.loads(self.read("c.json"))
        config["graphs"][0]["tokens"] = [entry("G-read", "read")]
        self.write("c.json", config)

    def test_a_reload_waits_for_the_backup_only_if_it_withdraws_access(self) -> None:
        reload = "reload", "--socket", self.socket_path, "--json"
        os.rename(self.path("bk"), self.path("unplugged"))
        self.command(*reload)
        self.withdraw_listed_token()
        for _ in range(2):
            error = self.say(self.start(*reload)).error
            self.assertEqual((error["code"], error["committed"]), ("IO", True))
        os.rename(self.path("unplugged"), self.path("bk"))
        self.command(*reload)
        self.lose_disk()
        self.assertEqual([self.accepts("G", token) for token in ("G-read", "G-admin")], [True, False])
        self.end()

    def test_a_start_records_what_the_configuration_has_lost(self) -> None:
        self.end()
        self.withdraw_listed_token()
        self.restart()
        self.await_rest()
        self.lose_disk()
        self.assertFalse(self.accepts("G", "G-admin"))
        self.end()

    def test_a_revocation_reaches_every_relative_and_no_other_tenant(self) -> None:
        self.copy("served", "kept", "deleted")
        self.tenant("other")
        self.by_socket("grant", "other", "former", "--sha256", digest(self.former))
        self.transfer("backup")
        self.operator.remove("kept")
        self.operator.remove("deleted", keep="0s")
        self.operator.revoke("a", "former")
        self.operator.restore("kept")
        self.transfer("restore", "--graph", "deleted")
        names = "a", "served", "kept", "deleted", "other"
        for _ in range(2):
            self.assertEqual([name for name in names if self.accepts(name, self.former)], ["other"])
            self.assertTrue(all(self.accepts(name, self.token) for name in names[:-1]))
            self.await_rest()
            self.lose_disk()
        self.assertEqual([token["name"] for token in self.operator.revoke("served", "former")], ["former"])
        self.fails("NOT_FOUND", self.operator.revoke, "served", "former")
        self.by_socket("grant", "kept", "former", "--sha256", digest(self.former))
        self.assertEqual([name for name in names if self.accepts(name, self.former)], ["kept", "other"])
        self.end()

    def test_a_revocation_spares_a_deleted_tenant_with_the_same_secret(self) -> None:
        self.tenant("other")
        self.by_socket("grant", "other", "former", "--sha256", digest(self.former))
        self.transfer("backup")
        self.operator.remove("other", keep="0s")
        self.operator.revoke("a", "former")
        self.transfer("restore", "--graph", "other")
        self.assertTrue(self.accepts("other", self.former))
        self.end()

    def test_a_revocation_reaches_a_copy_that_was_removed_before_the_disk_was_lost(self) -> None:
        self.copy("copy", "expiring")
        self.transfer("backup")
        for name in ("copy", "expiring"):
            self.operator.remove(name)
        self.end()
        shutil.rmtree(self.path("tenants"))
        self.transfer("restore", env={"SLUICE_FAILPOINT": "host_restore.after_entry=kill@2"}, code=-9)
        self.transfer("restore")
        self.restart()
        self.operator.revoke("a", "former")
        self.lose_disk()
        self.transfer("restore", "--graph", "copy")
        self.assertEqual([self.accepts("copy", token) for token in (self.token, self.former)], [True, False])
        self.end()
        self.assertEqual(len(os.listdir(self.path("tenants/.retired"))), 1)
        self.write("c.json", {**json.loads(self.read("c.json")), "backup": {**ON_REQUEST, "keep_removed": "0s"}})
        self.transfer("backup")
        self.assertEqual(os.listdir(self.path("tenants/.retired")), [])

    def test_an_expiry_on_a_copy_reaches_the_removed_original(self) -> None:
        self.copy("copy")
        self.operator.remove("a")
        self.assertTrue(self.accepts("copy", self.former))
        self.operator.expire("copy", "former", "0s")
        self.operator.restore("a")
        self.assertFalse(self.accepts("a", self.former))
        self.end()

    def test_other_changes_narrow_only_the_copies(self) -> None:
        self.copy("copy")
        self.by_socket("grant", "copy", "app", "--sha256", digest(self.token))
        self.assertEqual([self.writes(name, self.token) for name in ("a", "copy")], [True, False])
        self.by_socket("grant", "a", "former", "--role", "admin", "--branches", "main", "--sha256", digest(self.former))
        self.operator.update("a", uids=[4322])
        shown = self.operator.show("copy")
        limits = {token["name"]: (token["role"], token.get("branches")) for token in shown["tokens"]}
        self.assertEqual(limits, {"former": ("write", ["main"]), "app": ("read", None)})
        self.assertEqual(shown["settings"]["uids"], [4322])
        self.operator.update("a", tokens=None)
        self.assertEqual([self.accepts("copy", token) for token in (self.token, self.former)], [False, False])
        self.end()

    def test_a_copy_of_a_listed_graph_has_only_the_tokens_that_were_granted_on_it(self) -> None:
        self.transfer("restore", "--graph", "G", "--as", "copy")
        self.assertEqual([self.accepts("copy", token) for token in ("G-read", "G-admin")], [False, False])
        self.by_socket("grant", "copy", "kept", "--sha256", digest("G-admin"))
        self.withdraw_listed_token()
        self.command("reload", "--socket", self.socket_path)
        self.assertEqual([self.accepts(name, "G-admin") for name in ("G", "copy")], [False, True])
        self.operator.revoke("copy", "kept")
        self.assertFalse(self.accepts("copy", "G-admin"))
        self.end()

    def test_a_revocation_on_a_tenant_without_files_reaches_its_relatives(self) -> None:
        tokens = {"a": self.former, "lost": self.token}
        self.copy("lost", "served")
        self.transfer("backup")
        entries = [self.operator.show(name)["entry"] for name in tokens]
        self.end()
        for key in entries:
            shutil.rmtree(self.path("tenants/" + key))
        self.restart()
        for tenant, name in ("a", "former"), ("lost", "app"):
            self.operator.revoke(tenant, name)
            self.assertFalse(self.accepts("served", tokens[tenant]), tenant)
        self.lose_disk()
        for tenant in "a", "lost", "served":
            self.assertEqual([self.accepts(tenant, token) for token in tokens.values()], [False, False], tenant)
        self.end()

    def test_a_removal_that_was_undone_does_not_make_the_copy_seem_newer(self) -> None:
        copied = self.transfer("restore", "--graph", "a", "--as", "first").document["time"]
        unwritten = self.transfer("backup", "elsewhere").document["time"]
        self.ok("POST", "mutate", insert(2), graph="a", token=self.token)
        self.operator.remove("a")
        at = self.transfer("backup").document["time"]  # which passes over the removed tenant
        self.operator.restore("a")
        self.operator.revoke("a", "former")
        for name, flags in ("newest", ()), ("then", ("--at", at)):
            stated = self.transfer("restore", "--graph", "a", "--as", name, *flags).document["time"]
            self.assertEqual(self.ids(name, self.token), [1])
            self.assertLess(stated, unwritten, name)
        listed = {copy["graph"]: copy["time"] for copy in self.transfer("list").document["copies"]}
        self.assertEqual(listed["a"], copied)
        record = f"bk/records/{self.operator.show('a')['entry']}.json"
        self.end()
        stored = datetime.fromtimestamp(0, UTC) + timedelta(
            microseconds=int(json.loads(self.read(record))["copy_time"])
        )
        self.assertEqual(stored, datetime.fromisoformat(copied.replace("Z", "+00:00")))
        shutil.rmtree(self.path("tenants"))
        self.assertEqual(self.transfer("restore").document["time"], copied)

    def test_a_killed_revocation_is_completed_by_its_repetition(self) -> None:
        self.copy("served", "kept")
        self.operator.remove("kept")
        self.end()
        for point in ("catalog.before_exchange", "catalog.after_exchange", "host_backup.after_record"):
            self.restart(point + "=killpool")
            error = self.say(
                self.start("tenant", "revoke", "a", "former", "--socket", self.socket_path, "--json")
            ).error
            self.assertEqual((error["code"], error["committed"], error["action"]), ("IO", None, "retry"), point)
            self.assertEqual(self.finish(self.server).code, -9)
        self.restart()
        self.fails("NOT_FOUND", self.operator.revoke, "a", "former")
        self.operator.restore("kept")
        self.assertEqual([name for name in ("a", "served", "kept") if self.accepts(name, self.former)], [])
        self.end()


class CopiedWithdrawals(MachinesTest):
    def test_a_promoted_standby_has_the_revocation_in_every_relative(self) -> None:
        a, b = (self.machine({"keep_removed": None}, lag_seconds=0.1) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        former = a.operator.grant("t", "former")["token"]
        for name in ("served", "kept"):
            a.run_host("restore", "--graph", "t", "--as", name)
            a.ok("POST", "mutate", insert(2), graph=name, token=token)
        a.operator.remove("kept")
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["served", "t"] and b.operator.removed())
        b.end()
        a.operator.revoke("t", "former")
        a.kill()
        b.run_host("promote")
        b.boot()
        b.operator.restore("kept")
        for name in ("t", "served", "kept"):
            self.assertEqual([b.accepts(name, each) for each in (token, former)], [True, False], name)

    def test_a_promoted_standby_has_the_revocations_of_deleted_relatives(self) -> None:
        a, b = (self.machine(lag_seconds=0.1) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        before, after = (a.operator.grant("t", name)["token"] for name in ("before", "after"))
        for name in ("seen", "unseen"):
            a.run_host("restore", "--graph", "t", "--as", name)
            a.ok("POST", "mutate", insert(2), graph=name, token=token)
        a.operator.remove("unseen", keep="0s")
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["seen", "t"])
        a.operator.remove("seen", keep="0s")
        b.until("it has deleted the copy", lambda: b.names() == ["t"])
        a.operator.revoke("t", "before")
        a.kill()
        b.run_host("promote")
        b.await_role("primary")
        b.operator.revoke("t", "after")
        for name in ("seen", "unseen"):
            b.run_host("restore", "--graph", name)
            self.assertEqual([b.accepts(name, each) for each in (token, before, after)], [True, False, False], name)

    def test_a_standby_of_scheduled_backups_follows_a_narrowing_after_an_undone_removal(self) -> None:
        a, b = self.machine({"keep_removed": None}), self.machine({"keep_removed": None}, lag_seconds=0.1)
        a.boot()
        token = a.tenant("t", 1)
        a.run_host("backup")
        a.operator.remove("t")
        b.boot("--standby")
        b.until("it follows", b.operator.removed)
        b.end()
        a.operator.restore("t")
        a.command("tenant", "grant", "t", "app", "--sha256", digest(token), "--socket", a.socket_path)
        a.kill()
        b.run_host("promote")
        b.boot()
        self.assertEqual([each["role"] for each in b.operator.show("t")["tokens"]], ["read"])

    def test_a_standby_that_died_before_noting_a_revision_follows_a_narrowing(self) -> None:
        a, b = self.machine(), self.machine(lag_seconds=0.1)
        a.boot()
        token = a.tenant("t", 1, uids=[4321, 4322])
        a.run_host("backup")
        entry_path = b.path(f"tenants/{a.operator.show('t')['entry']}.json")
        b.boot("--standby", failpoint="host_restore.after_entry=stop")
        b.until("it has the entry", lambda: os.path.exists(entry_path))
        b.kill()
        a.command("tenant", "grant", "t", "app", "--sha256", digest(token), "--socket", a.socket_path)
        a.operator.update("t", uids=[4322])
        a.kill()
        b.run_host("promote")
        b.boot()
        shown = b.operator.show("t")
        self.assertEqual(([each["role"] for each in shown["tokens"]], shown["settings"]["uids"]), (["read"], [4322]))

    def promote_without_copy(self, has_files: bool = True, **backup: float) -> tuple[Machine, dict[str, str], str]:
        """Returns a host on which t's copy is pending, t's tokens, and the key of the copy's record.

        The old primary has narrowed the copy's token "only" to reading, after the standby's last fetch.
        """
        a, b = (self.machine(lag_seconds=0.1) for _ in range(2))
        a.boot()
        a.tenant("t", 1)
        tokens = {name: a.operator.grant("t", name)["token"] for name in ("own", "shared")}
        a.run_host("restore", "--graph", "t", "--as", "copy")
        a.tenant("sound", 1)
        self.only = a.operator.grant("copy", "only", role="write")["token"]
        key = a.operator.show("copy")["entry"]
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["copy", "sound", "t"])
        b.end()
        a.command("tenant", "grant", "copy", "only", "--sha256", digest(self.only), "--socket", a.socket_path)
        a.end()
        self.stale_entry = b.read(f"tenants/{key}.json")
        self.root = self.server.get(self.bucket, f"backup/graphs/{key}/ROOT")
        self.server.put(self.bucket, f"backup/graphs/{key}/ROOT", b"damaged")
        self.assertTrue(b.run_host("promote", code=6).error["details"]["promoted"])
        if not has_files:
            shutil.rmtree(b.path("tenants/" + key))
        config = json.loads(b.read("c.json"))
        b.write("c.json", {**config, "backup": {"destination": config["backup"]["destination"], **backup}})
        b.boot()
        return b, tokens, f"backup/records/{key}.json"

    def test_a_revocation_waits_for_the_record_of_a_pending_relative(self) -> None:
        b, tokens, record = self.promote_without_copy(lag_seconds=0.1)
        for tenant, name in ("t", "shared"), ("copy", "own"):
            before = self.server.get(self.bucket, record)
            b.operator.revoke(tenant, name)
            self.assertNotEqual(self.server.get(self.bucket, record), before)
            self.assertFalse(b.accepts("t", tokens[name]))
        b.operator.grant("t", "new")
        b.operator.revoke("t", "new")

    def test_a_revocation_reaches_a_grant_that_a_pending_relative_has_not_fetched(self) -> None:
        a, b = (self.machine(lag_seconds=0.1) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        a.run_host("restore", "--graph", "t", "--as", "copy")
        a.ok("POST", "mutate", insert(2), graph="copy", token=token)
        late = a.operator.grant("t", "late")["token"]
        record = f"backup/records/{a.operator.show('copy')['entry']}.json"
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["copy", "t"])
        b.end()
        a.command("tenant", "grant", "copy", "late", "--sha256", digest(late), "--socket", a.socket_path)
        a.end()
        intact = self.server.get(self.bucket, record)
        self.server.put(self.bucket, record, b"damaged")
        b.run_host("promote", code=6)
        self.server.put(self.bucket, record, intact)
        b.write("c.json", {**json.loads(b.read("c.json")), "backup": {**ON_REQUEST, "destination": self.url("backup")}})
        b.boot()  # without a continuous copy, it does not retry the takeover by itself
        self.assertTrue(b.fails("IO", b.operator.revoke, "t", "late").committed)
        b.run_host("promote")
        self.assertEqual([b.accepts("copy", each) for each in (token, late)], [True, False])
        self.assertNotIn("late", self.read_record(record)[1])

    def lose_record_of_copy(self, b: Machine) -> tuple[str, str, bytes]:
        """Lets b take over t and its copy. Returns their token, and the key and content of the copy's record."""
        a = self.machine(lag_seconds=0.1)
        a.boot()
        token = a.tenant("t", 1)
        a.run_host("restore", "--graph", "t", "--as", "copy")
        a.ok("POST", "mutate", insert(2), graph="copy", token=token)
        record = f"backup/records/{a.operator.show('copy')['entry']}.json"
        a.end()
        intact = self.server.get(self.bucket, record)
        self.server.delete(self.bucket, record)
        b.run_host("restore", "--take-over", code=8)
        return token, record, intact

    def test_a_continuous_copy_acknowledges_no_revocation_while_the_record_of_a_relative_is_lost(self) -> None:
        b = self.machine(lag_seconds=0.1)
        token, record, intact = self.lose_record_of_copy(b)
        b.serve(env={"SLUICE_TEST_COPY_WAIT": "300"})
        self.assertTrue(b.fails("IO", b.operator.revoke, "t", "app").committed)
        self.server.put(self.bucket, record, intact)
        b.run_host("promote")
        self.assertEqual((b.accepts("t", token), b.accepts("copy", token)), (False, False))

    def test_a_revocation_reaches_a_pending_copy_whose_lost_record_is_put_back(self) -> None:
        b = self.machine()
        token, record, intact = self.lose_record_of_copy(b)
        b.boot()
        b.operator.revoke("t", "app")
        self.server.put(self.bucket, record, intact)
        b.run_host("promote")
        self.assertFalse(b.accepts("copy", token))
        self.assertEqual(self.read_record(record), ("copied", {}))
        self.assertEqual(b.ids("copy", b.operator.grant("copy", "new")["token"]), [1, 2])

    def test_a_pending_tenant_with_relatives_refuses_to_revoke_a_token_that_it_has_not_fetched(self) -> None:
        a, b = (self.machine(lag_seconds=0.1) for _ in range(2))
        a.boot()
        token = a.tenant("t", 1)
        a.tenant("single", 1)
        records = [f"backup/records/{a.operator.show(name)['entry']}.json" for name in ("t", "single")]
        b.boot("--standby")
        b.until("it follows", lambda: b.names() == ["single", "t"])
        b.end()
        late = {name: a.operator.grant(name, "late")["token"] for name in ("t", "single")}
        a.run_host("restore", "--graph", "t", "--as", "copy")
        a.ok("POST", "mutate", insert(2), graph="copy", token=token)
        a.end()
        intact = {record: self.server.get(self.bucket, record) for record in records}
        for record in records:
            self.server.put(self.bucket, record, b"damaged")
        b.run_host("promote", code=6)
        b.write("c.json", {**json.loads(b.read("c.json")), "backup": {**ON_REQUEST, "destination": self.url("backup")}})
        b.boot()
        self.assertIn("restored copies", b.fails("WRITER_BUSY", b.operator.revoke, "t", "late").hint)
        b.fails("NOT_FOUND", b.operator.revoke, "single", "late")
        for record in records:
            self.server.put(self.bucket, record, intact[record])
        b.run_host("promote")
        self.assertEqual((b.accepts("single", late["single"]), b.accepts("copy", late["t"])), (False, True))
        b.operator.revoke("t", "late")
        self.assertEqual([b.accepts(name, late["t"]) for name in ("t", "copy")], [False, False])

    def read_record(self, record: str) -> tuple[str, dict[str, str]]:
        """Returns its state, and the role of each token that has no expiry."""
        document = json.loads(self.server.get(self.bucket, record))
        tokens = json.loads(document["entry"])["settings"]["tokens"]
        return document["state"], {token["name"]: token["role"] for token in tokens if "expires" not in token}

    def repair_copy(self, record: str) -> None:
        self.server.put(self.bucket, record.replace("records", "graphs").replace(".json", "/ROOT"), self.root)

    def check_removal_of_pending(self, **backup: float) -> None:
        b, _, record = self.promote_without_copy(**backup)
        b.end()
        b.write("tenants/" + os.path.basename(record), self.stale_entry)  # as if its takeover had been deferred
        b.boot(failpoint="host_backup.after_record=killpool")
        removal = b.start("tenant", "remove", "copy", "--keep", "1d", "--socket", b.socket_path)
        self.assertNotEqual(b.say(removal).code, 0)
        b.reap(-signal.SIGKILL)
        b.boot()
        b.await_rest()
        b.fails("NOT_FOUND", b.operator.remove, "copy")
        self.assertEqual(self.read_record(record)[0], "removed")
        b.operator.revoke("t", "shared")
        b.kill()
        roles = self.read_record(record)[1]
        self.assertEqual(("own" in roles, "shared" in roles, roles.get("only") == "write"), (True, False, False))
        self.repair_copy(record)
        other = self.machine(**backup)
        other.run_host("restore", "--take-over")
        other.boot()
        self.assertEqual(other.names(), ["sound", "t"])
        other.kill()
        b.run_host("restore", "--graph", "copy", "--as", "again")
        b.boot()
        tokens = b.operator.show("again")["tokens"]
        self.assertEqual([token["name"] for token in tokens if not token.get("expires")], ["app", "own"])

    def test_a_removed_pending_tenant_is_recorded_with_the_withdrawals_of_both_primaries(self) -> None:
        self.check_removal_of_pending(every_seconds=0)

    def test_a_continuous_copy_records_a_removed_pending_tenant_likewise(self) -> None:
        self.check_removal_of_pending(lag_seconds=0.1)

    def test_a_copy_of_a_pending_tenant_has_the_withdrawals_of_the_old_primary(self) -> None:
        b, _, record = self.promote_without_copy(every_seconds=0)
        b.end()
        b.write("tenants/" + os.path.basename(record), self.stale_entry)  # as if its takeover had been deferred
        self.repair_copy(record)
        self.assertIn("omitted the token only", b.run_host("restore", "--graph", "copy", "--as", "again").err)
        b.boot()
        self.assertEqual([token["name"] for token in b.operator.show("again")["tokens"]], ["app", "own", "shared"])

    def test_a_revocation_waits_for_the_record_of_a_pending_copy_without_files(self) -> None:
        b, tokens, record = self.promote_without_copy(has_files=False, lag_seconds=0.1)
        for tenant, name in ("t", "shared"), ("copy", "own"):
            b.operator.revoke(tenant, name)
            self.assertNotIn(name, self.read_record(record)[1])
            self.assertFalse(b.accepts("t", tokens[name]))

    def test_a_revocation_fails_while_the_record_of_a_pending_copy_without_files_lacks_it(self) -> None:
        b, _, record = self.promote_without_copy(has_files=False, every_seconds=0)
        b.fails("IO", b.operator.revoke, "t", "shared")
        b.run_host("promote", code=6)
        b.fails("NOT_FOUND", b.operator.revoke, "t", "shared")
        self.assertNotIn("shared", self.read_record(record)[1])

    def test_a_revocation_reaches_the_record_of_a_copy_that_has_lost_its_files(self) -> None:
        a = self.machine(lag_seconds=0.1)
        a.boot()
        token = a.tenant("t", 1)
        a.run_host("restore", "--graph", "t", "--as", "copy")
        a.ok("POST", "mutate", insert(2), graph="copy", token=token)
        key = a.operator.show("copy")["entry"]
        a.end()
        shutil.rmtree(a.path("tenants/" + key))
        a.boot()
        a.operator.revoke("t", "app")
        a.kill()
        self.assertEqual(self.read_record(f"backup/records/{key}.json"), ("copied", {}))

    def test_a_promotion_and_its_report_count_the_same_tenants(self) -> None:
        self.check_counts_of_promotion("1 graph", {})

    def test_a_report_that_has_not_read_every_record_is_an_estimate(self) -> None:
        self.check_counts_of_promotion("about 3 graphs", {"SLUICE_TEST_EAGER_KEYS": "0"})

    def check_counts_of_promotion(self, reported: str, environment: dict[str, str]) -> None:
        a, running, stopped = (self.machine(lag_seconds=0.1, keep_removed="0s") for _ in range(3))
        a.boot()
        for name in "t", "kept", "deleted":
            a.tenant(name, 1)
        stopped.boot("--standby")
        stopped.until("it follows", lambda: len(stopped.names()) == 3)
        stopped.end()
        config = json.loads(running.read("c.json"))
        running.write("c.json", {**config, "backup": {**config["backup"], "lag_seconds": 3600}})
        running.boot("--standby")
        running.until("it follows", lambda: len(running.names()) == 3)
        running.await_rest()
        connection = running.connect()  # until the standby says this, the report reads every record itself
        running.until("it has tried each key",
                      lambda: "unfetched" in connection.ask("show_backup", restoring=True)["result"])
        connection.close()
        a.operator.remove("kept", keep="1d")
        a.operator.remove("deleted", keep="0s")
        a.await_rest()
        a.kill()
        report = stopped.run_host("promote", "--dry-run").document
        self.assertEqual((report["graphs"], report["estimated"], report["failures"]), (1, False, []))
        said = running.command("host", "promote", "--config", "c.json", env=environment).out
        self.assertRegex(said, f"^{reported} to take over .*\nprimary in term 2 with 1 graph")

    def test_without_a_continuous_copy_a_revocation_fails_until_a_pending_record_has_it(self) -> None:
        b, tokens, record = self.promote_without_copy(every_seconds=0)
        for tenant, name in ("copy", "only"), ("t", "shared"), ("copy", "own"):
            for code, committed in ("IO", True), ("WRITER_BUSY" if tenant == "copy" else "IO", False):
                error = b.fails(code, b.operator.revoke, tenant, name)
                self.assertEqual((error.committed, "host promote" in error.hint), (committed, True), name)
            b.operator.grant("sound", name)
            b.operator.revoke("sound", name)
            b.run_host("promote", code=6)
            b.fails("WRITER_BUSY" if tenant == "copy" else "NOT_FOUND", b.operator.revoke, tenant, name)
        self.assertNotIn(b"only", self.server.get(self.bucket, record))
        self.assertFalse(any(b.accepts("t", token) for token in tokens.values()))


if __name__ == "__main__":
    main()
