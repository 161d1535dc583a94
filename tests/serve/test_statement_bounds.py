#!/usr/bin/env python3
"""The length of a turn, the bounds on open transactions, and statements that may return to the queue."""

import os
import signal
import uuid

from stating import ENDLESS, MOMENT, Job, StatementTest, Transaction
from support.program import main

APPEND = "MATCH (p:P {id: 1}) SET p.v = p.v + 'x' RETURN p.v"
MIB = "reduce(s = 'a', k IN range(1, 20) | s + s)"


class Bounds(StatementTest):
    def lose(self, pause, count):
        """A transaction with these pauses loses. Returns its retry, which has the turn, and a write that waits."""
        self.begin()
        loser, retry = Transaction(self), Transaction(self)
        self.assertEqual([loser.run(APPEND), self.query(APPEND)], [[["x"]], [["x"]]])
        for _ in range(count):
            self.clock.advance(pause)
            loser.run("RETURN 1")
        self.assertEqual([loser.run("COMMIT"), retry.run(APPEND)], ["WRITE_CONFLICT", [["xx"]]])
        return retry, Job(self, APPEND)

    def test_a_turn_follows_the_duration_of_the_loser(self):
        retry, rival = self.lose(4, 1)
        self.clock.advance(9)
        self.assertEqual(self.listed(rival)["state"], "queued")
        self.assertEqual([retry.run("COMMIT"), rival.wait()], [[], [["xxx"]]])
        self.end()

    def test_an_idle_client_loses_a_long_turn(self):
        retry, rival = self.lose(1, 10)
        self.clock.advance(11)  # less than its turn, but more than any client may idle
        self.assertEqual([rival.wait(), retry.run("COMMIT")], [[["xx"]], "WRITE_CONFLICT"])
        self.end()

    def test_the_turn_of_a_busy_client_ends(self):
        retry, rival = self.lose(0, 0)
        self.until("the rival runs", lambda: retry.run("RETURN 1") and self.listed(rival)["state"] != "queued", step=1)
        self.assertEqual(rival.wait(), [["xx"]])
        self.end()

    def replay(self, transaction):
        self.assertEqual(transaction.run("RETURN 1"), "NOT_FOUND")
        transaction.kept = None
        self.assertEqual(transaction.run("COMMIT"), [])

    def test_an_idle_transaction_expires(self):
        self.begin()
        idle = Transaction(self)
        self.assertEqual(idle.run(APPEND), [["x"]])
        self.clock.advance(31)
        self.assertEqual(self.query("MATCH (p:P) RETURN p.v"), [[""]])
        self.replay(idle)
        self.assertEqual(self.query("MATCH (p:P) RETURN p.v"), [["x"]])
        self.end()

    def test_a_transaction_that_has_left_its_runner_keeps_no_history_there(self):
        self.begin()
        moved = Transaction(self)
        self.assertEqual(moved.run(APPEND), [["x"]])
        (home,) = self.runners()
        os.kill(home, signal.SIGSTOP)
        blocker = Job(self, "RETURN 1")
        self.await_state(blocker, "running")
        step = moved.send("RETURN 1")
        self.clock.advance(1)
        self.assertEqual(step.wait(), "NOT_FOUND")
        moved.kept = None
        self.assertEqual(moved.run("COMMIT"), [])
        os.kill(home, signal.SIGCONT)
        self.assertEqual(blocker.wait(), [[1]])
        self.until("no reader is left", lambda: "a reader keeps" not in self.say(self.start("status", "G")).out)
        self.assertIn(home, self.runners())
        self.end()

    def test_the_largest_transaction_of_the_host_is_dropped_at_its_bound(self):
        self.begin(env={"SLUICE_TEST_KEPT_BYTES": str(14 << 20)}, G={}, H={})
        large, small = Transaction(self), Transaction(self)
        create = f"UNWIND range(1, %d) AS i CREATE (:P {{id: -i, v: {MIB}}})"
        self.assertEqual([large.run(create % 5), large.run("RETURN 1")], [[], [[1]]])
        self.assertEqual([small.run(create % 3, graph="H"), small.run("RETURN 1", graph="H")], [[], [[1]]])
        self.replay(large)
        self.end()

    def test_a_statement_that_exceeds_its_own_memory_runs_once(self):
        self.begin()
        self.assertEqual(self.query("RETURN 1"), [[1]])
        before = self.runners()
        text = f"UNWIND range(1, 30) AS i RETURN size(collect({MIB} + toString(i)))"
        self.assertEqual(self.query(text, memory="16M"), "RESOURCE_LIMIT")
        self.assertEqual((self.query(text), self.runners()), ([[30]], before))  # a second run takes a new runner
        self.end()

    def test_a_trial_does_not_change_arrow_types(self):
        self.begin(G={"max_jobs": 1, "memory": "64M"})
        text = f"UNWIND [1, 2, 'three'] AS v RETURN v, {MIB} AS filler"

        def run():
            words = "query", self.url(), text, "--format=arrow", "--memory=24M"
            return self.finish(self.start(*words, env={"SLUICE_TOKEN": "G-read"})).err

        self.assertIn("CONSTRAINT_TYPE", run())
        Job(self, ENDLESS + "RETURN c")
        self.clock.advance(MOMENT)
        self.assertIn("CONSTRAINT_TYPE", run())
        self.end(signal.SIGKILL, -9)


class ProcessorTime(StatementTest):
    real_time = True  # a finite statement could finish before the test has ended its trial

    def test_a_retry_that_returned_to_the_queue_reports_its_commit(self):
        self.begin(G={"max_jobs": 1, "memory": "64M"})
        text = ENDLESS.replace("100000", "2000") + "WITH count(c) AS n CREATE (:P {id: n}) RETURN n"
        operation = str(uuid.uuid4())
        first = Job(self, text, op_id=operation)
        self.assertEqual(first.wait(), [[0]])
        Job(self, ENDLESS + "RETURN c")
        retry = Job(self, text, op_id=operation, timeout=60)  # differs, so that the socket does not join the first job
        self.assertEqual((self.query("RETURN 1"), self.listed(retry)["state"]), ([[1]], "queued"))
        self.ok("POST", "cancel", job=retry.id)
        self.assertEqual(retry.wait(), "CANCELLED")
        error = retry.reply(1)["error"]["data"]
        self.assertEqual((error["committed"], error["commit_id"]), (True, first.summary["commit"]["id"]))
        self.end(signal.SIGKILL, -9)


if __name__ == "__main__":
    main()
