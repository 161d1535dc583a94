#!/usr/bin/env python3
"""A hosted statement is a small job: its runner, slot, group, share of the processors, limits and listing."""

import os
import signal
import time

from stating import ENDLESS, MOMENT, Job, StatementTest, Transaction
from support.program import main


class SmallStatements(StatementTest):
    def test_reads_and_writes_share_a_kept_runner_and_the_parser_tells_them_apart(self):
        self.begin()
        before = self.runners()
        for key in range(2, 6):
            self.assertEqual(self.query(f"CREATE (p:P {{id: {key}}}) RETURN p.id"), [[key]])
            self.assertEqual(self.query("MATCH (p:P) RETURN count(p)"), [[key]])
        self.assertEqual((len(before), self.runners()), (1, before))
        for text in ("RETURN 1 AS drop", "MATCH (set:P) RETURN count(set)", "EXPLAIN CREATE (:P {id: 9})"):
            self.assertEqual(self.ask("GET", "query", token="G-read", query=text).status, 200, text)
        for text in ("CALL { CREATE (:P {id: 9}) }", "MATCH (p) FOREACH (x IN [p] | DELETE x)"):
            self.assertEqual(self.ask("POST", "query", token="G-read", query=text).status, 403, text)
        client = self.connect()
        self.addCleanup(client.close)
        for effect, text in (("read", "CREATE (:P {id: 9})"), ("rows", "CREATE INDEX FOR (p:P) ON (p.v)")):
            reply = client.submit("G", "query", {"query": text}, effect=effect).receive()
            self.assertEqual(reply["result"]["code"], "PERMISSION")
        self.end()

    def test_short_ones_pass_long_ones_and_a_timeout_ends_a_waiting_one(self):
        self.begin(G={"max_jobs": 2, "memory": "64M"})
        jobs = [Job(self, ENDLESS + end) for end in ("RETURN c", "CREATE (:P {id: c})")]
        jobs.append(Job(self, f"UNWIND range(1, 15000) AS c RETURN c UNION ALL {ENDLESS} RETURN c"))  # has early rows
        self.clock.advance(MOMENT)
        self.fail_trial(jobs[2])
        late = Job(self, ENDLESS + "CREATE (:P {id: c})", timeout=20)
        self.fail_trial(late)
        self.assertEqual(self.query("CREATE (p:P {id: 2}) RETURN p.id"), [[2]])
        self.clock.skip(20)
        self.assertEqual(late.wait(), "TIMEOUT")
        self.ok("POST", "mutate", '{"op": "delete", "node": "P", "key": 2}')
        self.assertEqual([self.listed(job)["state"] for job in jobs], ["running", "running", "queued"])
        self.assertEqual(self.status()["workers_busy"], 2)
        jobs[0].client.close()
        self.await_state(jobs[2], "running")
        self.end(signal.SIGKILL, -9)

    def test_a_step_that_cannot_be_interrupted_is_killed_after_its_timeout(self):
        self.begin()
        text = "SELECT levenshtein(repeat('a', 1000000 + range), repeat('b', 1000000)) FROM range(1)"
        self.assertEqual(self.ask("GET", "sql", query=text, timeout=1).document["error"]["code"], "TIMEOUT")
        self.end()

    def test_processor_time_follows_the_weights(self):
        self.begin(workers=1, G={"weight": 10}, H={})
        jobs = [Job(self, ENDLESS + "RETURN c"), Job(self, ENDLESS + "CREATE (:P {id: c})", "H")]
        for job in jobs:
            self.await_state(job, "running")
            self.clock.advance(MOMENT)
        clocks = {name: [~pid << 3 | 2 for pid in self.runners(name)] for name in "GH"}

        def used(name):
            return sum(map(time.clock_gettime, clocks[name]))

        self.until("both have begun", lambda: used("G") > 0.3)
        before = {name: used(name) for name in clocks}
        self.until("both go on", lambda: used("G") > before["G"] + 1 and used("H") > before["H"] + 0.02)
        self.assertGreater((used("G") - before["G"]) / (used("H") - before["H"]), 3)
        self.end(signal.SIGKILL, -9)

    def hold(self, *failpoints):
        """A stopped mutation keeps the only slot. Returns two transactions that are ready, and its runner."""
        rules = ",".join(("prepare.after_plan=stop@1", *failpoints))
        self.begin(env={"SLUICE_FAILPOINT": rules}, G={"max_jobs": 1, "memory": "64M"})
        transactions = [Transaction(self), Transaction(self)]
        for each in transactions:
            self.assertEqual(each.run("MATCH (p:P {id: 1}) SET p.v = p.v + 'x' RETURN p.v"), [["x"]])
            each.random = each.run("CREATE (p:P {id: 7, v: randomUUID() + toString(datetime())}) RETURN p.v")
        client = self.connect()
        self.addCleanup(client.close)
        client.submit("G", "mutate", {"text": '{"op": "insert", "node": "P", "set": {"id": 0}}'})
        return transactions, self.stopped()

    def test_statements_and_transactions_share_a_flush(self):
        (winner, loser), runner = self.hold()
        jobs = [Job(self, f"CREATE (p:P {{id: {key}, v: randomUUID()}}) RETURN p.v") for key in (2, 3, 3)]
        jobs += [winner.send("COMMIT"), loser.send("COMMIT"), Job(self, "CREATE (:P {id: 4})", dry_run=True)]
        os.kill(runner, signal.SIGCONT)
        two, three, *others = [job.wait() for job in jobs]
        self.assertEqual(others, ["KEY_CONFLICT", [], "WRITE_CONFLICT", []])
        self.assertEqual(len({jobs[i].summary["commit"]["generation"] for i in (0, 1, 3)}), 1)
        self.assertEqual(jobs[1].summary["changes"]["nodes_created"], 1)
        stored = self.query("MATCH (p:P) WHERE p.id > 0 RETURN p.v ORDER BY p.id")
        self.assertEqual(stored, [["x"], *two, *three, *winner.random])
        self.end()

    def test_a_group_commits_once_if_its_runner_dies(self):
        (transaction, _), runner = self.hold("publish.after_mark=kill@2")
        jobs = [Job(self, f"CREATE (p:P {{id: {key}, v: randomUUID()}}) RETURN p.v") for key in (2, 3)]
        commit = transaction.send("COMMIT")
        os.kill(runner, signal.SIGCONT)
        rows = [job.wait()[0] for job in jobs]
        self.assertEqual(commit.wait(), "NOT_FOUND")
        self.assertIn('"committed":null', commit.reply(1)["result"]["stderr"])
        transaction.kept = None
        self.assertEqual(transaction.run("COMMIT"), [])
        stored = self.query("MATCH (p:P) WHERE p.id > 0 RETURN p.v ORDER BY p.id")
        self.assertEqual(stored, [["x"], *rows, *transaction.random])
        self.end()

    def test_a_long_statement_does_not_hold_up_its_group(self):
        _, runner = self.hold()
        jobs = [Job(self, start + "CREATE (:P {id: 2})") for start in (ENDLESS, "")]
        os.kill(runner, signal.SIGCONT)
        self.fail_trial(jobs[1])  # with its carrier
        self.await_state(jobs[0], "running")
        self.clock.advance(MOMENT)
        self.assertEqual(jobs[1].wait(), [])
        self.assertEqual(self.listed(jobs[0])["state"], "running")
        self.end(signal.SIGKILL, -9)

    def test_small_jobs_do_not_starve_an_older_large_one(self):
        _, runner = self.hold()
        index, endless = Job(self, "CREATE INDEX FOR (p:P) ON (p.v)"), Job(self, ENDLESS + "RETURN c")
        os.kill(runner, signal.SIGCONT)
        self.assertEqual(index.wait(), [])
        self.assertNotIn("code", self.listed(endless))
        self.end(signal.SIGKILL, -9)

    def test_the_caches_of_earlier_statements_cause_no_failure(self):
        self.begin()
        for first in range(150):
            self.ok("POST", "query", query="RETURN size([$p, %s])" % ",".join([str(first)] * 1000), params='{"p":1}')
        self.assertEqual(self.query("UNWIND range(2, 5000) AS i CREATE (:P {id: i})", memory="20M"), [])
        self.end()

    def test_only_deletes_run_at_the_quota(self):
        self.begin(G={"quota": "8M"})
        self.assertEqual(self.query("CREATE (:P {id: 2})"), [])
        adds, deletes = Transaction(self), Transaction(self)
        self.assertEqual(adds.run("CREATE (:P {id: 3})"), [])
        self.write("G/filler", "x" * (8 << 20))
        self.until("it is full", lambda: self.query("MATCH (p:P {id: 1}) SET p.v = ''") == "QUOTA")
        self.assertEqual(self.query("MATCH (p:P {id: 1}) DELETE p CREATE (:P {id: 4})"), "QUOTA")
        self.assertEqual(adds.run("COMMIT"), "QUOTA")
        self.assertEqual(self.query("MATCH (p:P {id: 1}) DETACH DELETE p"), [])
        self.assertEqual([deletes.run("MATCH (p:P) DELETE p"), deletes.run("COMMIT")], [[], []])
        self.assertEqual(self.keys(), [])
        self.end()

    def test_an_admin_sees_masked_texts_and_the_operator_fingerprints(self):
        self.begin(G={}, H={})
        text = ENDLESS + "/* secret */ RETURN 'secret', TRUE, 1.5e3, $p AS marker, \"" + "secret" * 300 + '"'
        masked = ENDLESS.replace("1, 100000", "?, ?").replace("0", "?") + "RETURN ?, ?, ?, $p AS marker, ?"
        request = self.send("POST", "query", token="G-write", query=text, params='{"p": "secret"}')
        self.until("it runs", lambda: self.graph_status("G")["running"])
        self.clock.advance(1)
        for member in ("jobs", "slow"):
            [job] = self.ask("GET", "jobs").document[member]
            self.assertEqual((job["statement"], job["actor"]), (masked, "G-write"))
            for route, token in (("jobs", "G-read"), ("jobs", "operator"), ("/v1/jobs", "operator")):
                [seen] = self.ask("GET", route, token=token).document[member]
                self.assertEqual((seen["fingerprint"], seen.get("statement")), (job["fingerprint"], None))
            self.assertEqual(self.ask("GET", "jobs", graph="H", token="H-admin").document, {"jobs": []})
            if member == "jobs":
                self.assertEqual(self.ask("POST", "cancel", token="operator", job=job["job"]).status, 200)
                self.assertIn(b"CANCELLED", request.getresponse().read())
        self.assertEqual(self.ask("GET", "/v1/jobs").status, 401)
        self.assertEqual(self.ask("GET", "query", token="operator", query="RETURN 1").status, 403)
        self.assertIn(
            masked[:30], self.say(self.start("jobs", self.url(), "--slow", env={"SLUICE_TOKEN": "G-admin"})).out
        )
        self.assertIn("fingerprint=" + job["fingerprint"], self.read("log"))
        self.assertNotRegex(self.read("log"), "secret|marker")
        self.end()


if __name__ == "__main__":
    main()
