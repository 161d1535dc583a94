#!/usr/bin/env python3
"""Batch jobs on a host keep to the graph's memory, use its workers, and outlive their deaths.
They report progress and can be cancelled."""

import json
import os
import resource
import signal

from serve.serving import ServeTest, insert
from support.program import SANITIZED, main

ROWS = 100_000
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "u": "string?", "v": "string?"}}},
    "edges": {"E": {"from": "P", "to": "P"}},
}


class HostedMemory(ServeTest):
    def fill(self, rows):
        """The branches b and main have changed different properties of every node."""
        self.init(SCHEMA)
        self.write("e.csv", "from,to\n" + "".join("%d,%d\n" % (i, i // 2) for i in range(rows)))
        for name, column, value in ("old", "u", "old"), ("u", "u", "u" * 20), ("v", "v", "v" * 20):
            self.write(name + ".csv", "id,%s\n" % column + "".join("%d,%s\n" % (i, value) for i in range(rows)))
        self.done("load", "G", "P=old.csv", "E=e.csv")
        self.done("load", "G", "P=v.csv", "--mode", "upsert", "--branch", "b", "--create-branch")
        self.done("load", "G", "P=u.csv", "--mode", "upsert")
        delete = '{"op": "delete", "node": "P", "key": %d, "detach": true}\n'
        self.write("gone.jsonl", "".join(delete % i for i in range(1, rows)))

    def submit(self, command, *words):
        connection = self.connect()
        answer = connection.ask("submit", graph="G", command=command, words=["G", *words, "--json"])["result"]
        connection.close()
        return answer

    def test_jobs_keep_to_their_memory(self):
        if SANITIZED:
            self.skipTest("the sanitizers' own memory is far beyond any bound")
        self.fill(ROWS)
        self.configure({"path": "G", "memory": "256M"})
        self.serve()
        little = ("--json", "--memory", "24M")
        self.assertIn('"updated":%d' % ROWS, self.submit("diff", "main", "b", *little[1:])["stdout"])
        starved = self.submit("diff", "main", "b", "--memory", "1M")
        self.assertEqual((starved["exit"], starved["reason"]), (2, "--memory must be at least 8M"))
        search = ("P", "0", "--direction", "in", "--depth", "30", "--where", "id = 99999", "--memory")
        self.assertEqual(self.submit("neighbors", *search, "1M")["reason"], starved["reason"])
        self.assertIn('"depth":17', self.submit("neighbors", *search, "8M")["stdout"])  # by spilling
        self.assertEqual(self.say(self.start("merge", "G", "b", *little)).document["updated"], ROWS)
        self.assertEqual(self.say(self.start("get", "G", "P", "7", "--json")).document["v"], "v" * 20)
        self.assertEqual(self.say(self.start("mutate", "G", "gone.jsonl", *little)).document["deleted"], 2 * ROWS - 2)
        self.assertEqual({"diff", "merge", "mutate"} - {job["command"] for job in self.jobs()}, set())
        self.end()
        self.clean()

    def test_a_client_holds_no_large_mutation_in_memory(self):
        if SANITIZED:
            self.skipTest("the sanitizers' own memory is far beyond any bound")
        self.init(SCHEMA)
        self.configure("G")
        self.serve()
        self.write("m.jsonl", insert(1) + (" " * 1000 + "\n") * 40_000)

        def limit():
            resource.setrlimit(resource.RLIMIT_DATA, (24 << 20, 24 << 20))

        said = self.say(self.start("mutate", "G", "m.jsonl", "--json", preexec_fn=limit))
        self.assertEqual(said.document["inserted"], 1)
        self.assertEqual([job["command"] for job in self.jobs()], ["mutate"])
        self.end()

    def test_killed_workers_and_runners_lose_nothing(self):
        self.fill(2000)
        order = ("P", "--order-by", "key")
        expected = self.done("scan", "G", *order, "--json").out
        self.configure("G")
        rules = "worker.before_done=kill@1,load.before_fragment=kill@1"
        trace = self.path(self.write("G/trace", ""))  # where a confined runner can write
        self.serve(env={"SLUICE_TEST_BULK": "1", "SLUICE_FAILPOINT": rules, "SLUICE_FAILPOINT_TRACE": trace})
        self.assertEqual(self.submit("scan", *order)["stdout"], expected)
        self.assertTrue(json.loads(self.submit("verify")["stdout"])["ok"])
        self.assertEqual(json.loads(self.submit("merge", "b")["stdout"])["updated"], 2000)
        self.end()
        kills = [line.split()[0] for line in self.read("G/trace").splitlines() if line.endswith(" kill")]
        self.assertEqual(kills, ["worker.before_done", "worker.before_done", "load.before_fragment"])

    def cancelled(self, *words):
        """Cancels a job while its runner stands at a failpoint."""
        client = self.start(*words, "--json")
        runner = self.stopped()
        connection = self.connect()
        self.assertIn("result", connection.ask("cancel", job=self.jobs()[-1]["job"]))
        connection.close()
        os.kill(runner, signal.SIGCONT)
        said = self.say(client)
        self.assertEqual((said.error["code"], said.error["committed"]), ("CANCELLED", False))
        return said

    def test_reverts_and_schema_changes_can_be_cancelled(self):
        self.fill(3)
        self.configure("G")
        self.serve(env={"SLUICE_FAILPOINT": "prepare.after_pin=stop@*"})
        self.cancelled("revert", "G", "--to", "2")
        wider = {**SCHEMA, "edges": {**SCHEMA["edges"], "F": {"from": "P", "to": "P"}}}
        self.cancelled("schema", "apply", "G", self.write("wider.json", wider))
        self.end()

    def test_jobs_report_progress_and_can_be_cancelled(self):
        self.fill(3000)
        self.configure("G")
        self.write("m.jsonl", insert(*range(3000, 6000)))
        log = self.done("log", "G").out
        self.serve(env={"SLUICE_PROGRESS_MS": "0", "SLUICE_FAILPOINT": "load.before_fragment=stop@*"})
        for words in ("merge", "G", "b"), ("mutate", "G", "m.jsonl"):
            self.assertIn('"event":"progress"', self.cancelled(*words).err)
        self.end()
        self.assertEqual(self.done("log", "G").out, log)


if __name__ == "__main__":
    main()
