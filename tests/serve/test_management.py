#!/usr/bin/env python3
"""An operator manages graphs, settings and tokens: over HTTP and the socket, from Python and the command."""

import datetime
import http.client
import json
import os
import signal
import tarfile

from managed import ManagedTest, sluice
from serving import SCHEMA, insert
from support.program import end_of_orphans, main

MIB = 1 << 20


class Management(ManagedTest):
    def test_settings_and_tokens_change_at_once_and_survive_a_kill(self):
        self.graphs("G")
        self.manage("G")
        for name, operator in (("a b", self.operator), ("c", sluice.Operator(socket=self.socket_path))):
            operator.create(name, SCHEMA, weight=2, maintenance={"gc": {"bytes": "1M", "keep": 5}})
            old, new = (operator.grant(name, "app", role="write") for _ in range(2))
            shown = operator.update(name, quota="8M", weight=None, maintenance={"gc": {"keep": 7}})
            self.assertEqual(shown["settings"], {"quota": "8M", "maintenance": {"gc": {"bytes": "1M", "keep": 7}}})
            self.assertEqual([token["id"] for token in shown["tokens"]], [old["id"], new["id"]])
            self.assertEqual(operator.revoke(name, old["id"]), [{"name": "app", "role": "write", "id": old["id"]}])
            self.assertIn("operation=revoke_token", self.read("log").split("subject=token:" + old["id"])[-2])
            self.fails("NOT_FOUND", operator.revoke, name, old["id"])
        self.assertEqual(self.entry("c")["format"], "sluice-hosted-graph/4")
        for restarts in (True, False):
            self.assertEqual((self.accepts("c", old["token"]), self.accepts("c", new["token"])), (False, True))
            self.assertEqual(self.ok("GET", "status", graph="c", token=new["token"]).document["quota_bytes"], 8 * MIB)
            if restarts:
                self.end(signal.SIGKILL, -9)
                self.restart()
        self.ok("POST", "mutate", insert(1), graph="c", token=new["token"])
        self.until("it is measured", lambda: all(graph["disk_bytes"] for graph in self.operator.graphs()))
        usage = {graph["graph"]: (graph["quota_bytes"], graph["commits"]) for graph in self.operator.graphs()}
        self.assertEqual(usage, {"G": (None, 0), "a b": (8 * MIB, 0), "c": (8 * MIB, 1)})
        made = self.ok("POST", "token_create", graph="c", token="operator", name="curl", expires="1h").document
        self.assertTrue(self.accepts("c", made["token"]))
        for secret in (made["token"], new["token"]):
            self.assertNotIn(secret, self.read("log") + json.dumps(self.entry("c")))
        self.end()

    def test_bad_requests_change_nothing(self):
        self.graphs("G")
        self.manage("G")
        self.tenant("a")
        before = self.entry("a")
        for operator in (self.operator, sluice.Operator(socket=self.socket_path)):
            for settings in ({"quota": "1K"}, {"qouta": "1G"}, {"tokens": {}}, {"maintenance": {"gc": {}}}):
                self.fails("INPUT_SYNTAX", operator.update, "a", **settings)
            for code, options in (
                ("USAGE", {"role": "operator"}),
                ("USAGE", {"expires": "soon"}),
                ("USAGE", {"expires": "2001-01-01"}),
                ("USAGE", {"write_branches": []}),
                ("INPUT_SYNTAX", {"branches": ["a\n*"]}),
                ("INPUT_SYNTAX", {"branches": [""]}),
                ("INPUT_SYNTAX", {"branches": ["x"] * 17}),
            ):
                self.fails(code, operator.grant, "a", "job", **options)
            self.fails("INPUT_SYNTAX", operator.grant, "a", "uid:0")
            self.fails("USAGE", operator.remove, "a", keep="7")
            self.assertIn("configuration", self.fails("USAGE", operator.revoke, "G", "G-read").text)
            self.fails("NOT_FOUND", operator.update, "absent", weight=2)
            self.fails("NOT_FOUND", operator.restore, "absent")
            self.fails("USAGE", operator.backup)
        self.assertEqual(self.ask("PATCH", "/v1/graphs/a", '{"name": "b"}', token="operator").status, 400)
        for depth in range(29, 33):  # a request to the supervisor is nested more deeply than its body
            nested = "[" * depth + "]" * depth
            self.assertEqual(self.ask("PATCH", "/v1/graphs/a", f'{{"tokens": {nested}}}', token="operator").status, 400)
        self.assertEqual((self.entry("a"), self.names()), (before, ["G", "a"]))
        self.assertEqual((self.operator.show("G")["settings"], len(self.operator.show("G")["tokens"])), (None, 3))
        self.end()

    def test_revocation_expiry_and_narrowing_end_feeds_transactions_and_waiting_writes(self):
        self.manage()
        admin = self.tenant("a", 1, max_jobs=1)

        def narrow(made):
            tokens = self.entry("a")["settings"]["tokens"]
            self.operator.update("a", tokens=[tokens[0], {**tokens[-1], "branches": ["other"]}])

        for end in (
            lambda made: self.operator.revoke("a", "job"),
            lambda made: self.operator.expire("a", made["id"], "0s"),
            lambda made: self.operator.expire(
                "a", "job", datetime.datetime.now() + datetime.timedelta(milliseconds=200)
            ),
            narrow,
        ):
            made = self.operator.grant("a", "job", role="write")
            tenant = {"graph": "a", "token": made["token"]}
            with sluice.connect(self.url("a"), token=made["token"]) as graph:
                transaction = graph.transaction()
                transaction.query("CREATE (:P {id: 2})")
                feed = self.send("GET", "changes", follow="true", **tenant).getresponse()
                end(made)
                self.assertRaises(http.client.IncompleteRead, feed.read)
                self.fails("PERMISSION", transaction.commit)
        self.assertEqual([token["name"] for token in self.operator.show("a")["tokens"]], ["app", "job"])
        self.end()
        self.restart("gates.after=stop")
        made = self.operator.grant("a", "late", role="write")
        first = self.send("POST", "mutate", insert(3), graph="a", token=admin)
        runner = self.stopped()
        second = self.send("POST", "mutate", insert(4), graph="a", token=made["token"])
        self.until("the second waits", lambda: self.graph_status("a")["queued"] == 1)
        self.operator.revoke("a", "late")
        self.assertEqual(second.getresponse().status, 401)
        os.kill(runner, signal.SIGCONT)
        self.assertEqual((first.getresponse().status, self.ids("a", admin)), (200, [1, 3]))
        self.end()

    def test_a_removed_graph_can_be_restored_until_its_time_is_over(self):
        self.manage(keep_removed="1h")
        first = self.tenant("a", 1)
        entry = self.operator.show("a")["entry"]
        until = self.operator.remove("a")
        self.assertEqual(self.operator.removed(), [{"graph": "a", "entry": entry, "restorable_until": until}])
        self.assertEqual((self.names(), self.accepts("a", first)), ([], False))
        self.end(signal.SIGKILL, -9)
        self.restart()
        second = self.tenant("a", 2)
        self.fails("ALREADY_EXISTS", self.operator.restore, "a")
        self.operator.remove("a")
        self.fails("USAGE", self.operator.restore, "a")
        self.operator.restore("a", entry=entry)
        self.assertEqual((self.ids("a", first), self.accepts("a", second)), ([1], False))
        self.operator.purge("a")
        self.assertEqual(self.operator.removed(), [])
        self.until("the purged graph is gone", lambda: self.files() == ["", ".json"])
        self.operator.remove("a", keep=datetime.timedelta(seconds=1))
        self.until("the expired graph is gone", lambda: self.files() == [])
        self.fails("NOT_FOUND", self.operator.restore, "a")
        self.tenant("b")
        self.assertEqual((self.operator.remove("b", keep="0s"), self.files()), (None, []))
        self.end()

    def test_a_killed_host_has_the_old_entry_or_the_new(self):
        self.manage(keep_removed="1h")
        token = self.tenant("a", 1)
        spare = self.operator.grant("a", "spare")["token"]
        self.end()
        for rule, change, exists, accepted in (
            ("catalog.before_replace=killpool", lambda: self.operator.revoke("a", "spare"), True, True),
            ("catalog.during_replace=killpool", lambda: self.operator.revoke("a", "spare"), True, False),
            ("catalog.after_move=killpool", lambda: self.operator.remove("a"), False, False),
            ("catalog.after_move=killpool", lambda: self.operator.restore("a"), True, False),
        ):
            self.restart(rule)
            self.assertRaises(sluice.SluiceError, change)
            self.assertEqual((self.finish(self.server).code, end_of_orphans()), (-9, []))
            self.restart()
            self.assertEqual(
                (self.files(), self.accepts("a", spare)), (["", ".json" if exists else ".removed"], accepted)
            )
            if exists:
                self.assertEqual(self.ids("a", token), [1])
            self.end()
        self.restart("catalog.during_replace=error,catalog.after_move=killpool@2")
        self.assertIsNone(self.fails("IO", self.operator.revoke, "a", "app").committed)
        self.assertFalse(self.accepts("a", token))
        self.operator.remove("a")
        self.assertRaises(sluice.SluiceError, self.operator.purge, "a")
        self.finish(self.server)
        self.restart()
        self.until("the purge is completed", lambda: self.files() == [])
        self.end()

    def test_the_command(self):
        self.manage()
        self.write("schema.json", SCHEMA)
        env = {"SLUICE_SOCKET": self.socket_path, "SLUICE_TOKEN": "operator"}
        for name, way in (("a", ()), ("b?", ("--url", "http://127.0.0.1:%d/" % self.port))):

            def tenant(*words, way=way, **options):
                return self.command("tenant", *words, *way, env=env, **options)

            self.assertEqual(tenant("create", name, "--schema", "schema.json").out, "created %s\n" % name)
            self.assertIn('settings: {"quota":"1G"}', tenant("set", name, "--settings", '{"quota": "1G"}').out)
            limits = ("--write-branches", "x/*", "--write-branches", "y")
            made = tenant("grant", name, "job", "--role", "write", *limits, "--json").document
            self.assertTrue(self.accepts(name.replace("?", "%3F"), made["token"]))
            self.assertRegex(tenant("expire", name, "job", "--expires", "2999-01-01").out, r"write +2999\S+ +x/\* y")
            self.assertIn("can be restored until", tenant("remove", name, "--keep", "1d").out)
            self.assertEqual(tenant("list", "--json").document["removed"][0]["graph"], name)
            self.assertIn(made["id"], tenant("restore", name).out)
            self.assertEqual(tenant("revoke", name, "absent", "--json", code=8).error["code"], "NOT_FOUND")
        self.assertRegex(tenant("list").out, r"\nb\? +idle .*1\.0 GiB")
        for words in (("show",), ("list", "a"), ("drop", "a"), ("show", "a", "--keep", "1d"), ("set", "a")):
            tenant(*words, code=2)
        self.end()

    def test_an_unlisted_directory_is_reported_and_left_alone(self):
        os.mkdir(self.path("tenants"), 0o700)
        stray = "0190a000-0000-7000-8000-000000000001"
        self.graphs("tenants/" + stray, "tenants/listed")
        self.configure("tenants/listed", directory="tenants")
        warnings = self.done("serve", "--config", "c.json", "--check").err.splitlines()
        self.assertEqual(["neither hosted nor backed up" in line and stray in line for line in warnings], [True])
        self.serve()
        self.end()
        self.assertEqual(self.read("log").count("event=directory-not-listed"), 1)
        self.assertIn("event=directory-not-listed id=" + stray, self.read("log"))
        self.clean("tenants/" + stray)

    def test_a_directory_of_format_2_opens(self):
        """The archive has "frozen" with one row, the removed "kept" with two, and their backup. It never changes."""
        with tarfile.open(os.path.join(os.path.dirname(__file__), "../golden/hosted-graph-2.tar.xz")) as archive:
            archive.extractall(self.folder)
        self.manage()
        self.assertEqual((self.ids("frozen", "job"), self.accepts("frozen", "expired")), ([1], False))
        self.assertEqual(self.ask("POST", "mutate", insert(2), graph="frozen", token="job").status, 403)
        self.assertEqual(self.ask("GET", "count", graph="frozen", token="job", branch="other").status, 403)
        self.ok("POST", "branch_create", graph="frozen", token="job", name="job/1")
        self.operator.restore("kept")
        self.command("host", "restore", "backup", "--config", "c.json", "--graph", "frozen", "--as", "copy")
        self.assertEqual((self.ids("kept", "job"), self.ids("copy", "job")), ([1, 2], [1]))
        self.end()


if __name__ == "__main__":
    main()
