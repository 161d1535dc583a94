"""Mutations that wait for a reservation hold no slot of a host, and no companion with them."""

import json
import os
import signal

from coord.reservations import ALL_OF_P, SCHEMA, STEPWISE, update
from serve.serving import ServeTest
from support.program import main


class Postponed(ServeTest):
    def submit(self, operation, **request):
        client = self.connect()
        self.addCleanup(client.close)
        return client.submit("G", operation, request)

    def change(self, *records):
        return self.submit("mutate", text="".join(json.dumps(record) + "\n" for record in records))

    def result(self, client):
        job = client.receive()["result"]
        self.assertEqual((job["exit"], job["attempts"], job["stderr"]), (0, 1, ""))
        return json.loads(job["stdout"])

    def step(self, process):
        os.kill(self.stopped_process(process), signal.SIGCONT)

    def reserve(self, **options):
        self.init(SCHEMA)
        self.configure({"path": "G", "max_jobs": 1})
        rows = self.write("rows.csv", "id,n\n0,0\n1,0\n2,0\n3,0\n")
        self.load("P=" + rows, "Q=" + rows)
        statement = self.start("query", "G", ALL_OF_P, env=STEPWISE)  # before the host, which would run it
        self.addCleanup(statement.kill)
        self.stopped_process(statement)
        self.serve(**options)
        self.result(self.change(update("P", 0, 1)))
        self.step(statement)
        self.stopped_process(statement)
        return statement

    def test_one_that_is_postponed_during_a_shutdown_is_answered(self):
        statement = self.reserve(env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@2"})
        waiter = self.change(update("P", 1, 7))
        runner = self.stopped()
        self.server.send_signal(signal.SIGTERM)
        self.until("it drains", lambda: self.status()["state"] == "draining")
        os.kill(runner, signal.SIGCONT)
        error = waiter.receive()["error"]["data"]
        self.assertEqual((error["code"], error["committed"]), ("WRITER_BUSY", False))
        self.step(statement)
        self.assertEqual(self.say(statement).code, 0)

    def test_other_types_and_reads_go_on(self):
        statement = self.reserve()
        clients = [(self.change(update("P", key, 7)), self.change(update("Q", key, 5))) for key in (1, 2, 3)]
        self.assertEqual([self.result(other)["updated"] for _, other in clients], [1, 1, 1])
        self.assertEqual(self.result(self.submit("count"))["P"], 4)
        self.assertEqual(sum(job["state"] in ("waiting", "queued", "running") for job in self.jobs()), 3)

        self.step(statement)
        self.assertEqual(self.say(statement).code, 0)
        self.assertEqual([self.result(waiter)["updated"] for waiter, _ in clients], [1, 1, 1])
        rows = self.say(self.start("scan", "G", "P", "--json")).lines
        self.assertEqual({row["id"]: row["n"] for row in rows}, {0: 11, 1: 7, 2: 7, 3: 7})
        self.end()


if __name__ == "__main__":
    main()
