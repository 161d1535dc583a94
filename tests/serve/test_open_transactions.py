#!/usr/bin/env python3
"""A transaction stays open in its runner, within bounds, gets a turn after it has lost, and waits for a rival batch."""

import json
import os
import signal

import support.package  # noqa: F401
import sluice  # isort: skip
from stating import ENDLESS, MOMENT, Job, StatementTest, Transaction
from support.program import main

APPEND = "MATCH (p:P {id: 1}) SET p.v = p.v + 'x' RETURN p.v"
MERGE = "UNWIND $ids AS id MERGE (:P {id: id})"


class OpenTransactions(StatementTest):
    def test_a_state_serves_one_request_of_its_branch_and_replay_replaces_a_lost_runner(self):
        self.begin()
        self.assertEqual(self.say(self.start("branch", "create", "G", "b")).code, 0)
        one, other = Transaction(self), Transaction(self)
        self.assertEqual([each.run(APPEND) for each in (one, other, one)], [[["x"]], [["x"]], [["xx"]]])
        self.assertEqual(one.run(APPEND, branch="b"), "NOT_FOUND")
        self.assertEqual([other.send(APPEND).wait() for _ in range(2)], [[["xx"]], "NOT_FOUND"])
        self.assertEqual(self.query("MATCH (p:P) RETURN p.v"), [[""]])
        for pid in self.runners():
            os.kill(pid, signal.SIGKILL)
        self.assertEqual(one.run(APPEND), "NOT_FOUND")
        one.kept = None
        self.assertEqual([one.run(APPEND), one.run("COMMIT")], [[["xxx"]], []])
        again = one.send("COMMIT", message="so that the socket does not join the first job")
        self.assertEqual(again.wait(), "NOT_FOUND")
        self.assertIn('"committed":null', again.reply(1)["result"]["stderr"])
        self.assertEqual(self.query("MATCH (p:P) RETURN p.v"), [["xxx"]])
        for end, outcome in (("ROLLBACK", []), ("RETURN 1 / 0", "CONSTRAINT_TYPE")):
            ended = Transaction(self)
            self.assertEqual(
                [ended.run(APPEND), ended.run(end), ended.run("COMMIT")], [[["xxxx"]], outcome, "NOT_FOUND"]
            )
        self.end()

    def test_other_jobs_avoid_a_large_one_until_they_need_its_memory(self):
        self.begin(G={"max_jobs": 2, "memory": "64M"})
        large = "UNWIND range(2, 10) AS i CREATE (:P {id: i, v: reduce(s = 'a', k IN range(1, 21) | s + s)})"
        transactions = [Transaction(self) for _ in range(5)]  # one more than the graph can have runners
        for each in transactions:
            self.assertEqual(each.run(large), [])
        Job(self, ENDLESS + "RETURN c")
        counts = []
        for each in transactions:
            job = each.send("MATCH (p:P) RETURN count(p)")
            self.clock.advance(MOMENT)  # its runner may be busy
            counts.append(job.wait())
        self.assertIn([[10]], counts)
        self.assertGreaterEqual(counts.count("NOT_FOUND"), 2)
        self.end(signal.SIGKILL, -9)

    def test_a_loser_gets_a_turn(self):
        self.begin(G={}, H={})
        loser, retry = Transaction(self), Transaction(self)
        self.assertEqual(
            [loser.run(APPEND), self.query(APPEND), loser.run("COMMIT")], [[["x"]], [["x"]], "WRITE_CONFLICT"]
        )
        self.assertEqual(retry.run(APPEND), [["xx"]])
        following = Transaction(self).send(APPEND)
        rival = Job(self, APPEND)
        self.assertEqual(self.listed(rival)["state"], "queued")
        self.assertEqual([self.query("MATCH (p:P) RETURN p.v"), self.query(APPEND, graph="H")], [[["x"]], [["x"]]])
        self.assertEqual([retry.run("COMMIT"), rival.wait()], [[], [["xxx"]]])
        self.assertEqual(following.wait(), [["xxxx"]])  # the rival has not waited for a second turn
        self.end()

    def test_a_retry_from_python_gets_a_turn_in_the_queued_mode(self):
        self.begin(G={"mode": "queued"})
        with sluice.connect(self.url(), token="G-write") as graph:
            with self.assertRaisesRegex(sluice.SluiceError, "WRITE_CONFLICT"), graph.transaction() as transaction:
                transaction.query(APPEND)
                self.query(APPEND)
            with graph.transaction(operation="append", retry=True) as transaction:
                transaction.query(APPEND)
                rival = Job(self, APPEND)
        self.assertEqual(rival.wait(), [["xxx"]])
        self.end()

    def test_an_abandoned_turn_ends(self):
        self.begin()
        for value in ("x", "xx"):
            loser = Transaction(self)
            self.assertEqual(loser.run(APPEND), [[value]])
            rival = Job(self, APPEND)
            if value == "xx":
                self.assertEqual(self.listed(rival)["state"], "queued")
                self.clock.advance(2)
            self.assertEqual(rival.wait(), [[value]])
            self.assertEqual(loser.run("COMMIT"), "WRITE_CONFLICT")
        self.end()


class Batches(StatementTest):
    def batch(self, first: int, rows: int = 100, text: str = MERGE) -> tuple[Transaction, Job]:
        """Sends the first statement of a transaction. All batches have the key 0."""
        transaction = Transaction(self)
        return transaction, transaction.send(text, params=json.dumps({"ids": [0, *range(first, first + rows - 1)]}))

    def ran(self, transaction: Transaction, job: Job) -> Transaction:
        self.assertEqual(transaction.take(job), [])
        return transaction

    def test_parallel_batches_commit_in_order_and_delay_no_other_write(self) -> None:
        self.begin(G={}, H={"mode": "queued"})
        for graph in "G", "H":
            self.graph = graph
            first = self.ran(*self.batch(1000))
            waiting = [self.batch(2000, rows=2000), self.batch(30000, rows=2)]
            self.assertEqual([self.listed(job)["state"] for _, job in waiting], ["queued"] * 2)
            self.assertEqual(self.query(APPEND), [["x"]])
            self.ran(*self.batch(1, text="UNWIND $ids AS id MERGE (other:P {id: id})"))
            self.assertEqual(first.run("COMMIT"), [])
            for each in waiting:
                self.assertEqual(self.ran(*each).run("COMMIT"), [])
            self.assertEqual(self.query("MATCH (p:P) WHERE p.id <> 1 RETURN count(p)"), [[1 + 99 + 1999 + 1]])
        self.end()

    def test_a_cancelled_batch_writes_nothing_and_other_tenants_do_not_wait(self) -> None:
        self.begin(G={}, H={})
        first = self.ran(*self.batch(1000))
        (_, cancelled), last = self.batch(2000), self.batch(3000)
        self.graph = "H"
        self.assertEqual(self.ran(*self.batch(1000)).run("COMMIT"), [])
        self.graph = "G"
        self.ok("POST", "cancel", job=cancelled.id)
        self.assertEqual(cancelled.wait(), "CANCELLED")
        self.assertEqual(first.run("COMMIT"), [])
        self.assertEqual(self.ran(*last).run("COMMIT"), [])
        self.assertEqual(self.query("MATCH (p:P) WHERE p.id <> 1 RETURN count(p)"), [[1 + 99 + 99]])
        self.end()

    def test_small_transactions_and_batches_that_only_create_do_not_wait(self) -> None:
        self.begin()
        for _ in range(2):
            self.ran(*self.batch(1, rows=99))
            self.ran(*self.batch(1000, text=MERGE.replace("MERGE", "CREATE")))
            no_keyword = "UNWIND $ids AS merged CREATE (:P {id: merged, v: {delete: 'MERGE'}.delete})"
            self.ran(*self.batch(1000, text=no_keyword))
            long_text = "MERGE (:P {id: 2}) // " + "x" * 70000
            self.assertEqual(Transaction(self).run(long_text), [])
            vector = Transaction(self)
            self.assertEqual(vector.run("MERGE (:P {id: size($v)})", params=json.dumps({"v": [0.5] * 200})), [])
        self.end()

    def test_a_thread_that_holds_two_batches_waits_only_once(self) -> None:
        self.begin()
        self.ran(*self.batch(1000))
        second = self.batch(2000)
        self.clock.advance(0.25)
        self.ran(*second)
        self.ran(*self.batch(3000))
        self.end()

    def test_an_abandoned_batch_delays_the_others_only_once(self) -> None:
        self.begin()
        self.ran(*self.batch(1000))
        waiting = [self.batch(2000), self.batch(3000)]
        self.clock.advance(1.5)
        self.assertEqual([self.listed(job)["state"] for _, job in waiting], ["queued"] * 2)
        self.clock.advance(0.5)
        for each in waiting:
            self.ran(*each)
        self.ran(*self.batch(4000))
        self.end()

    def test_a_batch_abandoned_long_ago_exempts_no_other(self) -> None:
        self.begin()
        self.ran(*self.batch(1000))
        self.clock.advance(3)
        rival = self.ran(*self.batch(2000))
        for first in 3000, 4000:
            waiting = self.batch(first)
            self.assertEqual(self.listed(waiting[1])["state"], "queued")
            self.assertEqual(rival.run("COMMIT"), [])
            rival = self.ran(*waiting)
        self.end()

    def test_batches_whose_clients_pause_run_in_parallel(self) -> None:
        self.begin()
        for first in 1000, 2000:
            transaction = self.ran(*self.batch(first))
            self.clock.advance(1.5)
            self.assertEqual(transaction.run("COMMIT"), [])
        for first in 3000, 4000:
            self.ran(*self.batch(first))
        self.end()

    def test_a_busy_rival_is_awaited_for_a_limited_time(self) -> None:
        self.begin()
        first = self.ran(*self.batch(1000))
        first.send(ENDLESS + "RETURN c")
        second = self.batch(2000)
        self.clock.advance(14)
        self.assertEqual(self.listed(second[1])["state"], "queued")
        self.clock.advance(1)
        self.ran(*second)
        self.end(signal.SIGKILL, -9)

    def test_waiting_batches_do_not_fill_the_queue(self) -> None:
        self.begin(G={"queue": 4})
        self.ran(*self.batch(1000))
        for each in [self.batch(first) for first in (2000, 3000, 4000)]:
            self.ran(*each)
        self.end()


if __name__ == "__main__":
    main()
