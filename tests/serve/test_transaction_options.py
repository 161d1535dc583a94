"""Through a host: deferred unique checks, and writers that wait for a transaction outside the host."""

import logging.handlers
import os
import queue
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import support.package  # noqa: F401
from gateway import ApiTest, entry
from support.program import TIMEOUT, main

import sluice

SCHEMA = {"open": True, "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}


class Hosted(ApiTest):
    def host_graph(self, mode):
        """The graph itself, and its clients over HTTP and the socket."""
        graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA, mode=mode))
        hosted = {"path": "G", "name": "G", "tokens": [entry("G-admin", "admin")]}
        self.configure(hosted, api={"listen": f"127.0.0.1:{self.port}"})
        self.serve(env={"SLUICE_TEST_HOLDER_CHECK": "10"})
        by_url = self.enterContext(sluice.connect(self.url(), token="G-admin"))
        return graph, by_url, self.enterContext(sluice.connect("G", socket=self.socket_path))

    def test_unique_checks_are_deferred_in_kept_and_replayed_transactions(self):
        graph, *clients = self.host_graph("optimistic")
        graph.query("CREATE CONSTRAINT FOR (u:U) REQUIRE u.v IS UNIQUE")
        graph.query("CREATE (:U {n: 1, v: 1}), (:U {n: 2, v: -1})")
        negate = "MATCH (u:U {n: $n}) SET u.v = -u.v"
        for client, is_kept, values in zip(clients, (True, False), ([(-1,), (1,)], [(1,), (-1,)]), strict=True):
            self.assertRaisesRegex(sluice.SluiceError, "must be unique", client.transaction().query, negate, {"n": 1})
            unfinished = client.transaction(defer_unique=True)
            unfinished.query(negate, {"n": 1})
            self.assertRaisesRegex(sluice.SluiceError, "unique", unfinished.commit)
            with client.transaction(defer_unique=True) as tx:
                tx._record["keep"] = is_kept
                tx.query(negate, {"n": 1})
                tx.query(negate, {"n": 2})
            self.assertEqual(graph.query("MATCH (u:U) RETURN u.v ORDER BY u.n").all(), values)
        self.end()

    def test_running_and_queued_jobs_name_the_transaction_that_they_wait_for(self):
        graph, by_url, by_socket = self.host_graph("queued")
        logged = queue.SimpleQueue()
        self.enterContext(
            mock.patch.object(logging.getLogger("sluice.waits"), "handlers", [logging.handlers.QueueHandler(logged)])
        )

        def await_note(start):
            while not (text := logged.get(timeout=TIMEOUT).getMessage()).startswith(start):
                pass
            self.assertIn(f"open transaction of process {os.getpid()}", text)

        writes = (
            lambda key: by_url.query("CREATE (:P {id: $id})", {"id": key}),
            lambda key: by_socket.load({"P": {"id": [key]}}),
        )
        for key, (first, second) in ((0, writes), (2, writes[::-1])):
            with ThreadPoolExecutor(2) as threads, graph.transaction() as tx:
                tx.query("CREATE (:T)")
                running = threads.submit(first, key)
                await_note("waiting for")
                queued = threads.submit(second, key + 1)
                await_note("waiting behind a job")
            running.result(), queued.result()
            while not logged.empty():  # repetitions
                logged.get()
        self.assertEqual(graph.count("P"), 4)
        self.assertRegex(self.read("log"), f"event=job-waiting graph=\\d+ holder_pid={os.getpid()} ")
        self.end()

    def test_a_note_does_not_turn_a_timeout_into_a_success(self):
        graph, *_ = self.host_graph("queued")
        with graph.transaction() as tx:
            tx.query("CREATE (:T)")
            reply = self.ask("POST", "query?timeout=1&query=CREATE()")
            command = self.start("query", self.url(), "CREATE ()", env={"SLUICE_TOKEN": "G-admin"})
            self.assertIn(b"waiting for an open transaction", command.stderr.readline())
        error = reply.document["error"]
        self.assertNotEqual(reply.status, 200)
        self.assertEqual((error["code"], error["details"]["holder_pid"]), ("LIVE_WRITER_CONTENTION", os.getpid()))
        self.assertEqual(self.say(command).code, 0)
        self.end()


if __name__ == "__main__":
    main()
