#!/usr/bin/env python3
"""A tenant's changes are stored outside the main loop, one at a time, and are in force before they are acknowledged."""

import hashlib
import json
import os
import select
import signal

from managed import ManagedTest
from serving import SCHEMA, Connection, insert, process_state, workers
from support.program import main


class Edits(ManagedTest):
    def begin(self, failpoint, env=None):
        """The tenants a and b, with the tokens app and spare."""
        self.manage(keep_removed="1h")
        self.app = {name: self.tenant(name, 1) for name in "ab"}
        self.spare = {name: self.operator.grant(name, "spare")["token"] for name in "ab"}
        self.end()
        self.restart(failpoint, env)

    def connect_to_host(self):
        connection = Connection(self.socket_path)
        self.addCleanup(connection.close)
        return connection

    def request(self, method, graph, **params):
        """Returns the connection once the host has read the request, which it gets together with a `status`."""
        connection = self.connect_to_host()
        requests = ({"method": "status"}, {"method": method, "params": {"graph": graph, **params}})
        lines = [json.dumps({"jsonrpc": "2.0", "id": 1, **each}) + "\n" for each in requests]
        connection.socket.sendall("".join(lines).encode())
        self.assertIn("result", connection.receive())
        return connection

    def test_a_stalled_change_delays_only_the_later_changes_of_its_tenant(self):
        self.begin("catalog.during_replace=stop")
        first = self.request("revoke_token", "a", request={"name": "spare"})
        editor = self.stopped()
        first.send("show_graph", graph="a")
        second = self.request("update_graph", "a", settings={"weight": 3})
        self.request("update_graph", "a", settings={"quota": "8M"}).close()
        self.operator.revoke("b", "spare")
        self.assertFalse(self.accepts("b", self.spare["b"]))
        self.assertIn("result", self.connect_to_host().ask("reload"))
        self.ok("POST", "mutate", insert(2), graph="a", token=self.app["a"])
        self.assertEqual((self.operator.show("a")["settings"], self.files().count(".next")), ({}, 1))
        self.assertEqual(select.select([first.socket, second.socket], [], [], 0)[0], [])
        os.kill(editor, signal.SIGCONT)
        self.assertEqual([token["name"] for token in first.receive()["result"]["tokens"]], ["spare"])
        self.assertFalse(self.accepts("a", self.spare["a"]))
        self.assertEqual([token["name"] for token in first.receive()["result"]["tokens"]], ["app"])
        self.assertEqual(second.receive()["result"]["settings"]["weight"], 3)
        self.assertEqual(self.operator.update("a", queue=9)["settings"], {"weight": 3, "quota": "8M", "queue": 9})
        self.end()

    def test_the_lines_of_a_client_that_hung_up_wait_idly_and_then_run(self):
        self.begin("catalog.before_replace=stop")
        connection = self.connect_to_host()
        changes = ({"graph": graph, "request": {"name": name}} for graph in "ab" for name in ("spare", "app"))
        requests = ({"jsonrpc": "2.0", "id": 1, "method": "revoke_token", "params": each} for each in changes)
        connection.socket.sendall("".join(json.dumps(each) + "\n" for each in requests).encode())
        editor = self.stopped()
        connection.close()
        self.assertEqual(self.names(), ["a", "b"])  # so the host has seen the hang-up
        self.until("the host sleeps", lambda: "State:\tS" in self.read("/proc/%d/status" % self.server.pid))
        os.kill(editor, signal.SIGCONT)
        self.until("the last line has run", lambda: not self.operator.show("b")["tokens"])
        self.assertEqual((self.operator.show("a")["tokens"], self.accepts("b", self.app["b"])), ([], False))
        self.end()

    def test_a_host_that_cannot_fork_still_revokes(self):
        self.begin("catalog.before_replace=error", {"SLUICE_TEST_NO_FORK": "1"})
        self.assertIsNone(self.fails("IO", self.operator.revoke, "a", "spare").committed)
        self.assertFalse(self.accepts("a", self.spare["a"]))
        self.operator.revoke("a", "spare")
        self.assertEqual((self.accepts("a", self.spare["a"]), self.accepts("a", self.app["a"])), (False, True))
        self.assertEqual([token["name"] for token in self.entry("a")["settings"]["tokens"]], ["app"])
        self.end()

    def test_a_revocation_passes_the_stalled_changes_of_other_tenants(self):
        def stalled():
            return {pid for pid in workers(self.server.pid) if process_state(pid) == "T"}

        self.begin("catalog.before_replace=stop@*")
        for number in range(16):
            self.operator.create(f"t{number}", SCHEMA)
        for number in range(16):
            self.request("update_graph", f"t{number}", settings={"weight": 2})
        self.until("they are stalled", lambda: len(stalled()) == 16)
        seen = stalled()
        change = self.request("update_graph", "a", settings={"weight": 2})
        revocation = self.request("revoke_token", "a", request={"name": "spare"})
        for connection in change, revocation:
            self.until("its editor has begun", lambda: stalled() - seen)
            self.assertEqual((self.accepts("a", self.spare["a"]), self.accepts("a", self.app["a"])), (False, True))
            (editor,) = stalled() - seen
            os.kill(editor, signal.SIGCONT)
            self.assertIn("result", connection.receive())
        for editor in seen:
            os.kill(editor, signal.SIGCONT)
        self.end()

    def test_a_failed_revocation_holds_until_the_token_is_granted_again(self):
        self.begin("catalog.before_replace=stop")
        path = "tenants/%s.json" % self.operator.show("a")["entry"]
        entry, token = self.read(path), self.spare["a"]
        self.assertIn("error", self.request("revoke_token", "a", request={"name": "spare", "typo": 1}).receive())
        self.assertTrue(self.accepts("a", token))
        revocation = self.request("revoke_token", "a", request={"name": "spare"})
        editor = self.stopped()
        self.write(path, "{")
        os.kill(editor, signal.SIGKILL)
        self.assertIsNone(revocation.receive()["error"]["data"]["committed"])
        self.assertEqual((self.accepts("a", token), self.accepts("a", self.app["a"])), (False, True))
        self.write(path, entry)
        self.assertIn("result", self.connect_to_host().ask("reload"))
        self.operator.update("a", weight=2)
        self.assertFalse(self.accepts("a", token))
        grant = {"name": "spare", "sha256": hashlib.sha256(token.encode()).hexdigest()}
        self.assertIn("result", self.request("create_token", "a", request=grant).receive())
        self.assertTrue(self.accepts("a", token))
        self.end()

    def test_an_earlier_grant_does_not_revive_a_token_whose_revocation_waits(self):
        self.begin("catalog.before_replace=stop@*")
        token = self.spare["a"]
        grant = {"name": "spare", "sha256": hashlib.sha256(token.encode()).hexdigest()}
        for connection in (self.request("create_token", "a", request=grant),
                           self.request("update_graph", "a", settings={"weight": 2}),
                           self.request("revoke_token", "a", request={"name": "spare"})):
            editor = self.stopped()
            self.assertFalse(self.accepts("a", token))
            os.kill(editor, signal.SIGCONT)
            self.assertIn("result", connection.receive())
        self.assertFalse(self.accepts("a", token))
        self.end()

    def test_an_editor_finishes_the_clearing_of_a_mark(self):
        self.begin("")
        cleared = "tenants/.pending/%s.cleared" % self.operator.show("a")["entry"]
        self.operator.remove("a")
        os.makedirs(self.path("tenants/.pending"), exist_ok=True)
        self.write(cleared, "")
        self.assertIs(self.fails("WRITER_BUSY", self.operator.restore, "a").committed, True)
        self.until("it is served", lambda: "problem" not in self.operator.show("a"))
        self.assertEqual((self.ids("a", self.app["a"]), os.path.exists(self.path(cleared))), ([1], False))
        self.end()

    def test_a_removal_and_an_exit_wait_for_the_change_before_them(self):
        self.begin("catalog.before_replace=stop@*")
        change = self.request("revoke_token", "a", request={"name": "spare"})
        editor = self.stopped()
        removal = self.request("remove_graph", "a")
        self.assertEqual(self.names(), ["a", "b"])
        os.kill(editor, signal.SIGCONT)
        self.assertEqual(("result" in change.receive(), removal.receive()["result"]["state"]), (True, "done"))
        self.assertEqual([token["name"] for token in self.operator.restore("a")["tokens"]], ["app"])
        change = self.request("revoke_token", "b", request={"name": "spare"})
        editor = self.stopped()
        self.server.send_signal(signal.SIGTERM)
        self.until("it drains", lambda: "draining" in self.read("log").rsplit("serving", 1)[1])
        os.kill(editor, signal.SIGCONT)
        self.assertIn("result", change.receive())
        self.assertEqual(self.finish(self.server).code, 0)

    def test_after_a_killed_editor_the_entry_on_disk_is_in_force(self):
        self.begin("catalog.before_replace=kill,catalog.during_replace=kill,catalog.after_move=kill@2")
        for stored in ["app", "spare"], ["app"]:
            self.assertIsNone(self.fails("INTERNAL", self.operator.revoke, "a", "spare").committed)
            self.assertIn("result", self.connect_to_host().ask("reload"))
            self.assertEqual([token["name"] for token in self.operator.show("a")["tokens"]], stored)
            self.assertFalse(self.accepts("a", self.spare["a"]))
        self.fails("NOT_FOUND", self.operator.revoke, "a", "spare")
        self.operator.remove("a")  # whose entry is still ID.next
        self.assertIsNone(self.fails("INTERNAL", self.operator.restore, "a").committed)
        self.assertEqual((self.ids("a", self.app["a"]), self.accepts("a", self.spare["a"])), ([1], False))
        self.end()


if __name__ == "__main__":
    main()
