#!/usr/bin/env python3
"""The setting "read_only" refuses a tenant's writes on every interface, and its reply follows the last write."""

import json
import logging
import socket
from pathlib import Path
from typing import Any

import neo4j
from gateway import CSV, rows
from managed import ManagedTest, sluice
from serving import insert
from support.ports import free_port
from support.program import main

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
FIXTURE = Path(__file__).parent / "fixtures/read_only/entry.json"
CREATE = "CREATE (:P {id: 7})"


class ReadOnly(ManagedTest):
    def begin(self, **settings: object) -> None:
        self.bolt_port = free_port()
        self.manage(bolt={"listen": f"127.0.0.1:{self.bolt_port}"})
        self.token = self.tenant("t", 1, **settings)

    def driver(self) -> Any:
        url = f"bolt://127.0.0.1:{self.bolt_port}"
        return self.enterContext(neo4j.GraphDatabase.driver(url, auth=("t", self.token), telemetry_disabled=True))

    def client(self) -> Any:
        client = self.connect()
        self.addCleanup(client.close)
        return client

    def assert_refusal(self, error: dict[str, Any], committed: bool | None = False) -> None:
        found = error["code"], error["details"]["read_only"], error["retryable"], error["action"], error["committed"]
        self.assertEqual(found, ("WRITER_BUSY", True, True, "retry", committed))

    def test_each_interface_refuses_writes_and_serves_reads(self) -> None:
        self.begin()
        other, at_t, key = self.tenant("other"), {"graph": "t", "token": self.token}, {"Idempotency-Key": "first"}
        self.ok("POST", "mutate", insert(2), key, **at_t)
        self.assertTrue(self.operator.update("t", read_only=True)["read_only"])

        for route, body, headers, query in (
            ("query", CREATE, {}, {}),
            ("query", "CREATE INDEX FOR (p:P) ON (p.v)", {}, {}),
            ("mutate", insert(7), {}, {}),
            ("load", rows(7, 1), CSV, {"type": "P"}),
            ("parts_begin", None, {}, {"parts": 1}),
            ("branch_create", None, {}, {"name": "draft"}),
            ("checkpoint_create", None, {}, {"name": "mark"}),
            ("optimize", None, {}, {}),
            ("gc", None, {}, {"keep": 1}),
        ):
            reply = self.ask("POST", route, body, headers, **at_t, **query)
            self.assertEqual(reply.status, 503, route)
            self.assert_refusal(reply.document["error"])
        self.assert_refusal(self.ask("POST", "mutate", insert(2), key, **at_t).document["error"], committed=None)
        self.assert_refusal(self.client().submit("t", "query", {"query": CREATE}).receive()["error"]["data"])
        directory = "tenants/" + self.operator.show("t")["entry"]  # the command finds the host from there
        self.assert_refusal(self.command("query", directory, CREATE, "--json", code=3).error)
        for place, options in ((self.url("t"), {"token": self.token}), ("t", {"socket": self.socket_path})):
            with sluice.connect(place, **options) as graph:
                self.assertTrue(self.fails("WRITER_BUSY", graph.query, CREATE).retryable)
                self.assertEqual(graph.count("P"), 2)
        with self.driver().session() as session:
            with self.assertRaisesRegex(neo4j.exceptions.TransientError, "read-only"):
                session.run(CREATE).consume()
            count = session.execute_write(lambda transaction: transaction.run("MATCH (p:P) RETURN count(*)").value())
            self.assertEqual(count, [2])

        self.ok("POST", "mutate", insert(3), graph="other", token=other)
        self.assertEqual(self.ids("t", self.operator.grant("t", "late")["token"]), [1, 2])
        self.assertNotIn("read_only", self.operator.update("t", read_only=None))
        self.ok("POST", "query", CREATE, **at_t)
        self.assertEqual(self.ids("t", self.token), [1, 2, 7])
        self.end()

    def test_an_open_transaction_cannot_commit_and_holds_nothing_afterwards(self) -> None:
        self.begin()
        for key, mode in enumerate(("optimistic", "queued", "single"), 2):
            self.operator.update("t", mode=mode)
            with self.driver().session() as session:
                over_bolt = session.begin_transaction()
                over_bolt.run(CREATE).consume()
                self.operator.update("t", read_only=True)
                self.assertRaises(neo4j.exceptions.TransientError, over_bolt.commit)
            self.operator.update("t", read_only=None)
            with sluice.connect(self.url("t"), token=self.token) as graph:
                over_http = graph.transaction()
                over_http.query(CREATE)
                self.operator.update("t", read_only=True)
                self.assertIs(self.fails("WRITER_BUSY", over_http.commit).committed, False)
                self.operator.update("t", read_only=None)
                graph.query("CREATE (:P {id: $key})", {"key": key})
        self.assertEqual(self.ids("t", self.token), [1, 2, 3, 4])
        self.end()

    def test_the_reply_follows_the_running_write_and_the_waiting_one_is_refused(self) -> None:
        self.begin(mode="queued")
        source, writer = (self.enterContext(end) for end in socket.socketpair())
        running = self.client().submit("t", "load", {"inputs": ["P=-"]}, [source.fileno()], inputs=["-"], once=True)
        self.until("the load runs", lambda: self.operator.show("t")["running"] == 1)
        waiting = self.client().submit("t", "query", {"query": CREATE})
        self.until("the statement waits", lambda: self.operator.show("t")["queued"] == 1)
        first, repeated = self.client(), self.client()
        for client in first, repeated:
            client.send("update_graph", graph="t", settings={"read_only": True})
        self.assert_refusal(waiting.receive()["error"]["data"])

        self.ok("GET", "query", graph="t", token=self.token, query="MATCH (p:P) RETURN p.id")
        self.operator.revoke("t", "app")  # follows both changes, and waits for neither reply
        for client in first, repeated:
            self.assertIn("graphs", client.ask("status", request=2)["result"])
        writer.sendall(rows(2, 1).encode())
        writer.shutdown(socket.SHUT_WR)
        for client in first, repeated:
            self.assertTrue(client.receive()["result"]["read_only"])
        self.assertEqual(self.ids("t", self.operator.grant("t", "late")["token"]), [1, 2])
        self.assertEqual(running.receive()["result"]["exit"], 0)
        self.end()

    def test_a_reload_refuses_the_waiting_write_and_the_jobs_show_the_running_one(self) -> None:
        self.graphs("G")
        self.configure({"path": "G", "mode": "queued"})
        self.serve()
        source, writer = (self.enterContext(end) for end in socket.socketpair())
        running = self.client().submit("G", "load", {"inputs": ["P=-"]}, [source.fileno()], inputs=["-"], once=True)
        self.until("the load runs", lambda: [job["state"] for job in self.jobs()] == ["running"])
        waiting = self.client().submit("G", "query", {"query": CREATE})
        self.until("the statement waits", lambda: len(self.jobs()) == 2)
        self.configure({"path": "G", "mode": "queued", "read_only": True})
        self.command("reload", "--socket", self.socket_path)
        self.assert_refusal(waiting.receive()["error"]["data"])
        self.assert_refusal(self.command("query", "G", CREATE, "--json", code=3).error)
        self.assertRegex(self.command("jobs", "--socket", self.socket_path).out, "load.*running|running.*load")
        writer.sendall(rows(2, 1).encode())
        writer.shutdown(socket.SHUT_WR)
        self.assertEqual(running.receive()["result"]["exit"], 0)
        self.assertEqual(self.keys(), [2])
        self.end()

    def test_a_tenant_can_neither_clear_the_setting_nor_pass_a_write_off_as_a_read(self) -> None:
        self.begin()
        self.operator.update("t", read_only=True)
        tenant = sluice.Operator(f"http://127.0.0.1:{self.port}", token=self.token)
        self.fails("PERMISSION", tenant.update, "t", read_only=None)
        self.assertTrue(self.operator.show("t")["read_only"])
        reply = self.client().submit("t", "query", {"query": CREATE}, effect="read").receive()
        self.assertNotEqual(reply["result"]["exit"], 0)
        self.assertEqual(self.ids("t", self.token), [1])
        self.end()

    def test_maintenance_pauses(self) -> None:
        self.begin(retention={"keep": 1}, maintenance={"every_seconds": 60, "optimize": {"edits": 1}})
        self.ok("POST", "mutate", insert(2), graph="t", token=self.token)
        self.operator.update("t", read_only=True)
        self.elapse(3600)
        self.assertNotIn("task=", self.read("log"))
        self.operator.update("t", read_only=None)
        self.until("a round", lambda: "task=optimize outcome=done" in self.read("log"), step=60)
        self.end()

    def test_the_entry_stores_the_setting(self) -> None:
        self.manage()
        self.operator.create("t", read_only=True)
        self.assertEqual(self.entry("t"), json.loads(FIXTURE.read_text()))
        stored = Path(self.path(f"tenants/{self.operator.show('t')['entry']}.json"))
        self.end()
        stored.write_bytes(FIXTURE.read_bytes())
        self.restart()
        self.assert_refusal(self.client().submit("t", "branch_create", {"name": "b"}).receive()["error"]["data"])
        self.assertTrue(self.operator.show("t")["effective"]["read_only"])
        self.fails("INPUT_SYNTAX", self.operator.update, "t", read_only="yes")
        self.operator.update("t", read_only=None)
        self.assertEqual(self.entry("t")["settings"], {})
        self.end()


if __name__ == "__main__":
    main()
