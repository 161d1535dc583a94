"""Transactions in the single and queued modes, and writers that start together."""

import json
import logging.handlers
import multiprocessing
import os
import queue
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from datetime import UTC, datetime
from unittest import mock

import support.package  # noqa: F401
from support.program import TIMEOUT, ProgramTest, main

import sluice

INCREMENT = "MATCH (c:C) SET c.n = c.n + 1 RETURN c.n"
SCHEMA = {"open": True, "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
QUICK_NOTES = {"SLUICE_TEST_HOLDER_CHECK": "10"}


class Admission(ProgramTest):
    def create(self, mode):
        graph = self.enterContext(sluice.Graph.create(self.path(mode), mode=mode))
        graph.query("CREATE (:C {n: 0})")
        return graph

    def code(self, call, *arguments, **options):
        with self.assertRaises(sluice.SluiceError) as caught:
            call(*arguments, **options)
        return caught.exception.code

    def in_another_thread(self, call, *arguments, **options):
        with ThreadPoolExecutor(1) as other:
            return other.submit(call, *arguments, **options).result()

    def test_a_transaction_is_the_one_writer_from_its_first_write_to_its_end(self):
        for mode, refusal in (("single", "WRITER_BUSY"), ("queued", "LIVE_WRITER_CONTENTION")):
            graph = self.create(mode)
            for end in (lambda tx: tx.commit(), lambda tx: tx.rollback(), lambda tx: self.code(tx.query, "RETURN x")):
                tx = graph.transaction()
                tx.query("MATCH (c:C) RETURN count(c)")
                before = graph.query(INCREMENT, timeout=60).single()[0]
                self.assertEqual(tx.query(INCREMENT).single()[0], before + 1)
                for write in (graph.query, graph.transaction().query):
                    self.assertEqual(self.in_another_thread(self.code, write, INCREMENT, timeout=0.05), refusal)
                self.in_another_thread(end, tx)
            self.assertEqual(graph.query(INCREMENT, timeout=60).single()[0], 5)

    def test_a_changed_read_fails_the_first_write(self):
        graph = self.create("single")
        tx = graph.transaction()
        tx.query("MATCH (c:C) RETURN c.n")
        graph.query(INCREMENT)
        self.assertEqual(self.code(tx.query, INCREMENT), "WRITE_CONFLICT")
        self.assertEqual(graph.query(INCREMENT).single()[0], 2)

    def test_queued_transactions_never_conflict(self):
        def increment(number):
            with graph.transaction(operation=f"order {number // 2}") as tx:
                return tx.query(INCREMENT).single()[0]

        graph = self.create("queued")
        with ThreadPoolExecutor(6) as threads:
            self.assertEqual(sorted(threads.map(increment, range(40))), sorted([*range(1, 21)] * 2))

    def test_a_thread_writes_beside_its_own_transaction(self):
        for mode in ("single", "queued"):
            graph = self.enterContext(sluice.Graph.create(self.path(mode), SCHEMA, mode=mode))
            graph.query("CREATE (:C {n: 0})")
            graph.create_branch("b")
            graph.query("CREATE (:P {id: 1})", branch="b")
            with graph.transaction() as tx, sluice.Graph.open(self.path(mode)) as other_handle:
                tx.query(INCREMENT)
                graph.query("CREATE (:P {id: 2})")
                graph.query("CREATE (:P {id: 3})", timeout=60)
                other_handle.query("CREATE (:P {id: 4})")
                graph.mutate([{"op": "insert", "node": "P", "set": {"id": 5}}])
                graph.load({"P": {"id": [6]}})
                graph.load({":P": {"id": [7]}})
                other_handle.load({"P": {"id": [8]}}, workers=2)
                sluice.import_graph(self.path(mode), {"P": {"id": [9]}}, workers=2)
                with graph.transaction() as inner:
                    inner.query("CREATE (:P {id: 10})", timeout=60)
                graph.merge("b")
                graph.optimize(workers=2)
                self.in_another_thread(self.code, graph.query, INCREMENT, timeout=0.05)  # it still has admission
            self.assertEqual(graph.query("MATCH (c:C), (p:P) RETURN c.n, count(p)").all(), [(1, 10)])

    def test_a_write_beside_a_transaction_is_not_lost(self):
        for mode in ("single", "queued"):
            graph = self.create(mode)
            with graph.transaction() as blind:
                blind.query("MATCH (c:C) SET c.n = c.n + 10")
                graph.query(INCREMENT, timeout=60)
            informed = graph.transaction()
            self.assertEqual(informed.query(INCREMENT).single()[0], 12)
            graph.query(INCREMENT, timeout=60)
            with self.assertRaises(sluice.SluiceError) as caught:
                informed.commit()
            self.assertEqual(caught.exception.code, "WRITE_CONFLICT")
            self.assertIn("its own thread", caught.exception.hint)
            self.assertEqual(self.in_another_thread(graph.query, INCREMENT, timeout=60).single()[0], 13)

    def test_a_refusal_names_the_transaction(self):
        for mode, refusal in (("single", "WRITER_BUSY"), ("queued", "LIVE_WRITER_CONTENTION")):
            graph = self.create(mode)
            graph.create_branch("draft")
            before = datetime.now(UTC).replace(microsecond=0)
            with graph.transaction(branch="draft") as tx, self.assertRaises(sluice.SluiceError) as caught:
                tx.query(INCREMENT)
                after = datetime.now(UTC)
                self.in_another_thread(graph.query, INCREMENT, branch="draft", timeout=0.05)
            error, since = caught.exception, caught.exception.details["holder_since"]
            self.assertEqual((error.code, error.details["holder_pid"]), (refusal, os.getpid()))
            self.assertTrue(before <= datetime.fromisoformat(since) <= after, since)
            self.assertRegex(error.text, f'open transaction of process {os.getpid()} .*branch "draft" since {since}')
            self.assertNotIn("draft", error.message)
            self.assertIn("commit or roll back", error.hint)

    def test_a_refusal_in_json_has_the_same_remedy(self):
        self.write("c.csv", "n\n1\n")
        with self.create("single").transaction() as tx:
            tx.query(INCREMENT)
            refused = self.finish(self.start("load", "single", ":C=c.csv", "--json"))
        hint = json.loads(refused.out)["error"]["hint"]
        self.assertIn("commit or roll back", hint)
        self.assertIn(hint, refused.err)

    def test_a_writer_that_is_no_transaction_is_not_called_one(self):
        self.create("single")
        self.write("c.csv", "n\n1\n")
        load = self.start("load", "single", ":C=c.csv", env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@1"})
        stopped = self.stopped_process(load)
        refused = self.finish(self.start("query", "single", INCREMENT))
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual((self.finish(load).code, refused.code), (0, 3))
        self.assertNotIn("transaction", refused.err)

    def test_a_waiting_writer_names_the_transaction(self):
        graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA, mode="queued"))
        self.write("p.csv", "id\n1\n")
        self.write("m", json.dumps({"op": "insert", "node": "P", "set": {"id": 2}}))
        self.enterContext(mock.patch.dict(os.environ, QUICK_NOTES))
        logged = queue.SimpleQueue()
        self.enterContext(
            mock.patch.object(logging.getLogger("sluice.waits"), "handlers", [logging.handlers.QueueHandler(logged)])
        )
        note = f'waiting for an open transaction of process {os.getpid()}.* branch "main" since 2.*; commit or'
        for words in (("load", "G", "P=p.csv", "--workers", "2"), ("mutate", "G", "m"), ("query", "G", "CREATE ()")):
            with graph.transaction() as tx:
                tx.query("CREATE (:T)")
                waiting = self.start(*words, env=QUICK_NOTES)
                self.assertRegex(waiting.stderr.readline().decode(), note)
            self.assertEqual(self.finish(waiting).code, 0)
        for write in (
            lambda: graph.query("CREATE (:P {id: 3})"),
            lambda: graph.transaction().query("CREATE (:Discarded)"),
            lambda: graph.load({"P": {"id": [4]}}),
            lambda: graph.load({":P": {"id": [5]}}),
            lambda: graph.load({"P": {"id": [6]}}, workers=2),
        ):
            with ThreadPoolExecutor(1) as other, graph.transaction() as tx:
                tx.query("CREATE (:T)")
                waiting = other.submit(write)
                self.assertRegex(logged.get(timeout=TIMEOUT).getMessage(), note)
            waiting.result()
            while not logged.empty():  # repetitions
                logged.get()
        self.assertEqual(graph.count("P"), 6)

    def test_a_transaction_s_thread_waits_neither_for_workers_nor_for_a_thread_that_waits_for_it(self):
        schema = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
        graph = self.enterContext(sluice.Graph.create(self.path("G"), schema, mode="queued"))
        with ThreadPoolExecutor(1) as other, ThreadPoolExecutor(1) as owner, graph.transaction() as tx:
            owner.submit(tx.query, "CREATE (:P {id: 0})").result()
            waiting = other.submit(graph.load, {"P": {"id": [1]}})
            self.assertFalse(wait([waiting], 0.5).done)
            owner.submit(graph.create_branch, "b").result(60)
            owner.submit(graph.load, {"P": {"id": [2]}}, workers=2, memory="256M").result(60)
            owner.submit(sluice.import_graph, self.path("G"), {"P": {"id": [4]}}, workers=2).result(60)
            with self.assertRaisesRegex(sluice.SluiceError, "open transaction"):
                graph.query("CREATE (:P {id: 3})", timeout=0.05)
        self.assertEqual((waiting.result().inserted, graph.count("P")), (1, 4))

    def test_a_queued_write_waits_until_its_caller_cancels_it(self):
        with self.create("queued").transaction() as tx:
            tx.query(INCREMENT)
            patient, cancelled = (self.start("query", "queued", INCREMENT, "--json") for _ in range(2))
            self.assertRaises(subprocess.TimeoutExpired, patient.wait, 33 if os.environ.get("SLUICE_LONG") else 1)
            self.interrupt(cancelled)
            self.assertNotEqual(self.finish(cancelled).code, 0)
        self.assertEqual(self.finish(patient).lines[0], {"c.n": 2})

    def test_a_queued_statement_is_dated_after_its_wait(self):
        graph = self.create("queued")
        with ThreadPoolExecutor(1) as other, graph.transaction() as tx:
            tx.query(INCREMENT)
            waiting = other.submit(graph.query, INCREMENT + ", timestamp()")
            self.assertRaises(TimeoutError, waiting.result, 0.2)
            meanwhile = tx.query("RETURN timestamp()").single()[0]
            tx.rollback()
        self.assertGreaterEqual(waiting.result().single()[1], meanwhile)

    def test_the_holder_of_the_turn_stays_out_of_the_commit_queue(self):
        def stopping(text, point):
            process = self.start("query", "optimistic", text, env={"SLUICE_FAILPOINT": point})
            self.addCleanup(self.finish, process)
            self.addCleanup(process.kill)
            self.stopped_process(process)
            return process

        graph = self.create("optimistic")
        stopping(INCREMENT, "prepare.after_pin=stop@1")  # so that the next writers use the queue
        loser = stopping(INCREMENT, "prepare.after_plan=stop@*")
        for name in ("a", "b"):  # it takes the turn after the first new schema
            schema = graph.schema()
            schema["nodes"]["C"]["properties"][name] = "int64?"
            graph.apply_schema(schema)
            loser.send_signal(signal.SIGCONT)
            self.stopped_process(loser)
        leader = self.start("query", "optimistic", INCREMENT, env={"SLUICE_FAILPOINT": "publish.after_line=kill"})
        self.assertEqual(self.finish(leader).code, 0)
        self.assertEqual(graph.query("MATCH (c:C) RETURN c.n").all(), [(1,)])


class Creation(ProgramTest):
    def test_workers_that_start_together_get_one_graph(self):
        def work(number):
            for trial in range(4):
                start.wait(120)
                with sluice.Graph.open_or_create(self.path(f"g{trial}")) as graph:
                    graph.query(f"CREATE (:W {{p{number}: 1}})")

        context = multiprocessing.get_context("fork")
        start = context.Barrier(4)
        workers = [context.Process(target=work, args=[number], daemon=True) for number in range(4)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join(300)
        self.assertEqual([worker.exitcode for worker in workers], [0] * 4)
        for trial in range(4):
            with sluice.Graph.open_or_create(self.path(f"g{trial}")) as graph:
                self.assertEqual(graph.count("W"), 4)

    def test_a_directory_with_other_files_stays_as_it_is(self):
        os.mkdir(self.path("notes"))
        self.write("notes/a.txt", "a")
        self.assertRaisesRegex(sluice.SluiceError, "not a graph", sluice.Graph.open_or_create, self.path("notes"))
        self.assertEqual(os.listdir(self.path("notes")), ["a.txt"])


if __name__ == "__main__":
    main()
