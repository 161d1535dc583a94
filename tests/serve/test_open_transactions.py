#!/usr/bin/env python3
"""A transaction stays open in its runner, within bounds, and gets a turn after it has lost."""

import os
import signal

import support.package  # noqa: F401
import sluice  # isort: skip
from stating import ENDLESS, MOMENT, Job, StatementTest, Transaction
from support.program import main

APPEND = "MATCH (p:P {id: 1}) SET p.v = p.v + 'x' RETURN p.v"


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


if __name__ == "__main__":
    main()
