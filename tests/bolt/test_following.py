"""Clients follow a failover: bookmarks over Bolt and HTTP, routing tables, and the Python client's addresses."""

import concurrent.futures
import logging
import os
import signal
import subprocess
import threading
from typing import Any
from unittest import mock

import neo4j
import pyarrow
from bolting import CLIENTS, FAILURE, HELLO, LOGON, RESET, RUN, SUCCESS, Bare, message
from gateway import Reply
from machines import MachinesTest
from serving import SCHEMA, insert
from support.program import TIMEOUT, main

import sluice
from sluice._addresses import Address
from sluice._operation import new_operation_id

logging.getLogger("neo4j").setLevel(logging.CRITICAL)
HEADER, COUNT, ROUTE = "Sluice-Bookmark", "MATCH (p:P) RETURN count(p)", 0x66
APPEND = "MATCH (p:P {id: 1}) SET p.v = p.v + '+'"
PATIENT = {"SLUICE_TEST_BOOKMARK_WAIT": str(1000 * int(TIMEOUT))}
ALONE = {"advertise": None, "peers": None}


class Following(MachinesTest):  # type: ignore[misc]
    def pair(self, env: Any = PATIENT, bolt: Any = None, **backup: Any) -> Any:
        a, b = self.peers(2, bolt, **{"lag_seconds": 0.1, "acknowledge": "copied", **backup})
        a.serve(env=env)
        self.token = a.tenant("G", 1)
        b.serve("--standby", env=env)
        b.until("it has loaded", lambda: b.fetch("/healthz")[0] == 200)
        b.until("it follows", lambda: b.accepts("G", self.token) and b.count(token=self.token) == 1)
        return a, b

    def driver(self, machine: Any, scheme: str = "neo4j", **options: Any) -> Any:
        return self.enterContext(neo4j.GraphDatabase.driver(
            f"{scheme}://127.0.0.1:{machine.bolt_port}", auth=("G", self.token), initial_retry_delay=0.05, **options))

    def bare(self, machine: Any, has_peers: bool = True) -> Bare:
        client = Bare(machine.bolt_port)
        self.addCleanup(client.close)
        self.assertEqual(b"connection.recv_timeout_seconds" in client.ask(HELLO, {"routing": {}})[1], has_peers)
        self.assertEqual(client.ask(LOGON, {"credentials": self.token})[0], SUCCESS)
        return client

    def add(self, machine: Any, key: int, **query: Any) -> Any:
        return machine.ok("POST", "mutate", insert(key), token=self.token, **query).headers[HEADER]

    def count(self, machine: Any, *bookmarks: str, **query: Any) -> Any:
        return machine.count(token=self.token, headers={HEADER: ", ".join(bookmarks)}, **query)

    def refuses(self, machine: Any, bookmark: str, code: str) -> None:
        reply = machine.ask("GET", "count", headers={HEADER: bookmark}, token=self.token)
        self.assertEqual((*reply.outcome, reply.document["error"]["details"]["bookmark"]), (503, "WRITER_BUSY", True))
        with self.driver(machine, "bolt").session(bookmarks=neo4j.Bookmarks.from_raw_values([bookmark])) as session:
            with self.assertRaisesRegex(neo4j.exceptions.TransientError, code):
                session.run(COUNT)

    def defer(self, env: Any) -> Any:
        """Returns a promoted host, a token that it has not fetched, and the event that lets it take G over."""
        a, b = self.pair(env, ALONE)
        b.until("it is current", lambda: b.fetch("/healthz")[1].startswith("ok"))
        key, released = a.operator.show("G")["entry"], threading.Event()
        self.addCleanup(released.set)

        def hold(matches: bool) -> None:
            if matches:
                released.wait(TIMEOUT)

        a.proxy.rule = lambda request: hold(request.key.endswith("host.json") and request.method != "HEAD")
        b.proxy.rule = lambda request: hold(key in request.key and request.method == "PUT")
        promotion = b.start("host", "promote", "-c", "c.json", env={"SLUICE_TEST_EAGER_KEYS": "0"})
        self.addCleanup(b.finish, promotion)
        self.addCleanup(released.set)
        b.await_role("primary")
        return b, a.operator.grant("G", "late")["token"], released

    def test_a_deferred_tenant_lets_known_tokens_wait_and_others_retry(self) -> None:
        b, late, released = self.defer({})
        known, unknown = Bare(b.bolt_port), Bare(b.bolt_port)
        for client in known, unknown:
            self.addCleanup(client.close)
            client.ask(HELLO, {})
        self.assertIn(b"TransientError", unknown.ask(LOGON, {"principal": "neo4j", "credentials": late})[1])
        self.assertEqual(known.ask(LOGON, {"principal": "G", "credentials": self.token})[0], SUCCESS)
        known.socket.sendall(message(RUN, APPEND, {}, {}))
        self.assertEqual(b.ask("GET", "count", token=late).outcome, (503, "WRITER_BUSY"))
        released.set()
        self.assertEqual(known.receive()[0], SUCCESS)
        self.assertEqual((b.accepts("G", late), b.accepts("G", "wrong")), (True, False))

    def test_few_unknown_tokens_wait_for_a_deferred_tenant(self) -> None:
        b, _, released = self.defer({"SLUICE_TEST_COPY_WAIT": str(1000 * int(TIMEOUT))})
        clients = [b.connect() for _ in range(17)]
        for client in clients:
            self.addCleanup(client.close)
            client.send("authorize", graph="G", token="0" * 64)
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            replies = [pool.submit(client.receive) for client in clients]
            next(concurrent.futures.as_completed(replies))
            released.set()
        codes = sorted(reply.result()["error"]["data"]["code"] for reply in replies)
        self.assertEqual(codes, ["PERMISSION"] * 16 + ["WRITER_BUSY"])

    def test_a_bookmark_makes_a_standby_fetch(self) -> None:
        a, b = self.pair(bolt=ALONE, lag_seconds=3600)  # so that no poll brings a commit
        reader = self.driver(b)
        with self.driver(a).session() as writer:
            for key in (2, 3):
                writer.run("CREATE (:P {id: $key})", key=key).consume()
                with reader.session(bookmarks=writer.last_bookmarks()) as session:
                    self.assertEqual((session if key == 2 else session.begin_transaction()).run(COUNT).value(), [key])
        created = a.ok("POST", "branch_create", name="draft", token=self.token).headers[HEADER]
        self.assertEqual(self.count(b, created, branch="draft"), 3)
        deleted = self.add(a, 9, branch="draft")
        a.ok("POST", "branch_delete", name="draft", token=self.token)
        strangers = deleted, new_operation_id(), "FB:kcwQ", ""
        self.assertEqual([self.count(b, *strangers, self.add(a, 4)), self.count(a, *strangers)], [4, 4])

        client = self.bare(b, has_peers=False)  # only a new connection can lead to the primary
        self.assertEqual([client.ask(RUN, APPEND, {}, {})[0], client.ask(RESET)[0]], [FAILURE, None])
        urls = [a.url(), b.url()]
        with sluice.connect(urls, token=self.token) as graph:
            graph.query("CREATE (:P {id: 5})")
            a.kill()
            self.assertEqual(graph.count("P"), 5)
        b.end()

    def test_waiting_for_an_uncopied_commit_takes_no_worker(self) -> None:
        a, b = self.pair({**PATIENT, "SLUICE_TEST_BOOKMARK_GRACE": "3600000"}, {"idle_seconds": 2}, acknowledge="local")
        a.cut()
        self.add(a, 2)
        a.ok("POST", "branch_create", name="draft", token=self.token)
        bookmark = self.add(a, 3, branch="draft")
        self.assertEqual(self.count(a, bookmark), 2)
        waiting = [b.send("GET", "count", headers={HEADER: bookmark}, token=self.token) for _ in range(5)]
        b.until("all wait", lambda: [b.graph_status("G")[state] for state in ("queued", "running")] == [5, 0])
        self.assertEqual(self.count(b), 1)
        client = self.bare(b)
        client.socket.sendall(message(RUN, COUNT, {}, {"bookmarks": b"\x91\xd0\x24" + bookmark.encode()}))
        self.assertEqual(client.file.read(2), b"\0\0")  # a heartbeat
        client.close()
        a.proxy.rule = None
        self.assertEqual([Reply(each.getresponse()).document["P"] for each in waiting], [2] * 5)
        b.end()

    def test_graphs_may_share_their_bookmarks(self) -> None:
        a, b = self.pair({**PATIENT, "SLUICE_TEST_BOOKMARK_GRACE": "3600000"}, ALONE, acknowledge="local")
        tokens = {name: a.tenant(name, 1) for name in "HI"}
        b.until("it has them", lambda: b.names() == ["G", "H", "I"])
        reader = self.driver(b, "bolt")
        for key, name in enumerate("IIH", 2):
            other = a.ok("POST", "mutate", insert(key), graph=name, token=tokens[name]).headers[HEADER]
            with reader.session(bookmarks=neo4j.Bookmarks.from_raw_values([other, self.add(a, key)])) as session:
                self.assertEqual(session.run(COUNT).value(), [key])
        b.end()

    def test_a_lost_commit_blocks_no_session_and_a_replaced_host_serves_no_stale_read(self) -> None:
        a, b = self.pair({"SLUICE_TEST_BOOKMARK_WAIT": "200", "SLUICE_TEST_BOOKMARK_GRACE": "0"},
                         {"peers": []}, acknowledge="local")  # no peer reports the replacement

        def accepts(machine: Any, bookmark: str) -> None:
            machine.until("it reads", lambda: 200 == machine.ask(
                "GET", "count", headers={HEADER: bookmark}, token=self.token).status)

        a.cut()
        b.cut()
        lost = self.add(a, 2)
        self.refuses(b, lost, "BookmarkTimeout")
        b.proxy.rule = None
        accepts(b, lost)
        b.run_host("promote")
        accepts(b, lost)
        newer = self.add(b, 3)
        self.refuses(a, newer, "DatabaseUnavailable")
        self.assertEqual(a.status()["role"], "primary")
        a.proxy.rule = None
        a.await_role("fenced")
        self.refuses(a, newer, "DatabaseUnavailable")
        self.assertEqual(self.count(a, lost), 2)
        a.end()

    def test_open_drivers_leave_a_standby_and_a_fenced_and_a_frozen_host(self) -> None:
        a, b = self.pair(bolt={"idle_seconds": 2})
        probe, primary = self.bare(b), str(a.bolt_port).encode()
        b.until("it keeps readers", lambda: probe.ask(ROUTE, {}, b"\x90", {})[1].count(primary) == 2)
        driver = self.driver(b, connection_acquisition_timeout=5)
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "follow.js")
        node: Any = self.enterContext(subprocess.Popen(
            ["node", script, str(b.bolt_port), self.token], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={**os.environ, "NODE_PATH": CLIENTS + "/node_modules"}))

        def write_to(machine: Any, key: int) -> None:
            print(-key, file=node.stdin, flush=True)
            query = neo4j.Query("CREATE (:P {id: $key})", {"sluice_op_id": str(key)})
            summary = driver.execute_query(query, key=key, database_="G").summary
            self.assertEqual({str(summary.server.address), node.stdout.readline().strip()},
                             {f"127.0.0.1:{machine.bolt_port}"})

        write_to(a, 2)
        read = driver.execute_query(COUNT, database_="G", routing_="r")
        self.assertEqual(read.summary.server.address.port, b.bolt_port)
        writers = self.bare(b).ask(ROUTE, {}, b"\x90", {})[1].partition(b"WRITE")[2]
        self.assertEqual([str(each.bolt_port).encode() in writers for each in (a, b)], [True, False])
        b.run_host("promote")
        write_to(b, 3)
        a.end()
        a.boot("--standby")
        b.server.send_signal(signal.SIGSTOP)  # its gateway still runs
        a.run_host("promote")
        write_to(a, 4)

    def test_the_python_client_moves_and_doubles_no_write(self) -> None:
        a, b = self.pair()
        graph = self.enterContext(sluice.connect([b.url(), a.url()], token=self.token))
        operator = sluice.Operator([f"http://127.0.0.1:{each.port}" for each in (b, a)], token="operator")
        operator.update("G", weight=2)
        graph.query("MATCH (p:P) SET p.v = ''")
        feed, transaction = graph.changes(since="head"), graph.transaction()
        transaction.query("CREATE (:P {id: 7})")

        def freeze_before_the_reply(request: Any) -> None:
            if request.method == "PUT" and request.key.endswith("/ROOT"):
                a.proxy.rule = None
                a.freeze()
                frozen.set_result(a.proxy.forward(request)[0])

        frozen: concurrent.futures.Future[int] = concurrent.futures.Future()
        a.proxy.rule = freeze_before_the_reply
        with concurrent.futures.ThreadPoolExecutor() as threads:
            write = threads.submit(graph.query, APPEND)
            self.assertEqual(frozen.result(TIMEOUT), 200)
            b.run_host("promote")
            write.result(TIMEOUT)
        a.wake()
        self.assertEqual(graph.get("P", 1)["v"], "+")
        self.assertIs(b.fails("WRITE_CONFLICT", transaction.commit).committed, False)
        self.assertEqual([change.change for change in feed.read()], ["update", "commit"])
        operator.create("other", SCHEMA)
        self.assertEqual(b.names(), ["G", "other"])

        a.await_role("fenced")
        b.kill()
        with sluice.connect([a.url(), b.url()], token=self.token, failover_seconds=0.1) as hasty:
            with self.assertRaises(sluice.SluiceError) as caught:
                hasty.query(APPEND)
        self.assertIs(caught.exception.committed, False)
        for urls in [], [a.url(), b.url("other")]:
            self.assertRaises(ValueError, sluice.connect, urls, token=self.token)

    def test_the_python_client_survives_lost_replies_and_a_missed_probe(self) -> None:
        a, b = self.pair()
        graph = self.enterContext(sluice.connect([a.url(), b.url()], token=self.token))
        addresses, attempt, failures = graph._host._addresses, graph._host._attempt, []

        def lose_reply(*arguments: Any) -> Any:
            output = list(attempt(*arguments))
            if failures and arguments[1].writes:
                raise sluice.SluiceError({"message": "lost", **failures.pop(0)})
            yield from output

        unknown = {"code": "WRITER_BUSY", "committed": None}
        with mock.patch.object(graph._host, "_attempt", lose_reply):
            failures.append(unknown)
            graph.load({"P": pyarrow.table({"id": [2, 3]}).to_reader()})  # a stream, which can be read only once
            self.assertEqual((failures, graph.count("P")), ([], 3))
            failures += [unknown, {"code": "QUEUE_FULL", "committed": False}]
            error = a.fails("QUEUE_FULL", lambda: graph.query(APPEND))
            self.assertEqual((error.committed, error.retryable), (None, False))

        with graph.transaction() as transaction:
            transaction.query("CREATE (:P {id: 4})")
            with mock.patch.object(Address, "_make_connection", side_effect=TimeoutError):
                addresses.survey()
        self.assertEqual(self.count(a), 4)

    def test_a_primary_without_peers_needs_no_store_for_a_drivers_bookmark(self) -> None:
        (a,) = self.peers(1, ALONE, lag_seconds=0.1, acknowledge="local")
        a.serve()
        self.token = a.tenant("G", 1)
        a.cut()
        with self.driver(a).session(bookmarks=neo4j.Bookmarks.from_raw_values([str(new_operation_id())])) as session:
            self.assertEqual(session.run(COUNT).value(), [1])

    def test_a_commit_at_a_frozen_supervisor_fails_so_that_no_driver_repeats_it(self) -> None:
        (a,) = self.peers(1, {"idle_seconds": 3}, lag_seconds=0.1, acknowledge="copied")
        a.serve()
        self.token = a.tenant("G", 1)
        with self.driver(a).session() as session:
            transaction = session.begin_transaction()
            transaction.run("CREATE (:P {id: 2})").consume()
            a.server.send_signal(signal.SIGSTOP)
            with self.assertRaisesRegex(neo4j.exceptions.DatabaseError, "may have been committed"):
                transaction.commit()

    def test_wrong_peers_are_refused(self) -> None:
        for bolt, text in ({"advertise": None}, "together"), ({"peers": ["127.0.0.1"]}, "HOST:PORT"):
            (machine,) = self.peers(1, bolt)
            self.assertIn(text, machine.say(machine.start("serve", "--config", "c.json")).err)


if __name__ == "__main__":
    main()
