"""Statements and transactions on a host's control socket."""

import json
import uuid

from gateway import ROLES, ApiTest, entry

ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH a + b AS c WHERE c < 0 "
MOMENT = 0.125  # seconds, after which a statement is long, and its trial and the waits for it are over


class Job:
    """An admitted statement. wait() gives its rows, or the error's code, and sets `summary`."""

    def __init__(self, test, text, graph=None, **request):
        self.client = test.connect()
        test.addCleanup(self.client.close)
        self.client.submit(graph or getattr(test, "graph", "G"), "query", {"query": text, "format": "typed", **request})
        self.text = text
        self.client.send("list", request=2)
        self.replies = {}
        self.id = self.reply(2)["result"]["jobs"][-1]["job"]

    def reply(self, number):
        while number not in self.replies:
            reply = self.client.receive()
            self.replies[reply["id"]] = reply
        return self.replies[number]

    def wait(self):
        job = self.reply(1).get("result") or self.reply(1)["error"]["data"]
        self.client.close()
        if "code" in job:
            return job["code"]
        *lines, self.summary = map(json.loads, job["stdout"].splitlines())
        return lines[1:]


class Transaction:
    def __init__(self, test):
        self.test, self.statements, self.kept = test, [], None
        self.record = {"at": "head", "operation": str(uuid.uuid4()), "keep": True}

    def send(self, text, **request):
        state = {"resume": self.kept} if self.kept else {"statements": self.statements}
        request |= {"op_id": self.record["operation"]} if text == "COMMIT" else {}
        return Job(self.test, text, transaction=self.record | state, **request)

    def run(self, text, **request):
        return self.take(self.send(text, **request))

    def take(self, job):
        rows = job.wait()
        if isinstance(rows, list) and "mark" in job.summary:
            self.statements.append({"query": job.text, "mark": job.summary["mark"]})
            self.record["at"], self.kept = job.summary["at"], job.summary.get("kept")
        return rows


class StatementTest(ApiTest):
    real_time = False  # in long forms too

    def begin(self, env=None, workers=2, **graphs):
        """Hosts graphs with these settings. Each has the node P 1."""
        graphs = graphs or {"G": {}}
        self.graphs("G")
        self.assertEqual(self.say(self.start("query", "G", "CREATE (:P {id: 1, v: ''})")).code, 0)
        self.graphs(*graphs.keys() - {"G"})
        entries = [
            {"path": name, "tokens": [entry(f"{name}-{role}", role) for role in ROLES], **more}
            for name, more in graphs.items()
        ]
        api = {"listen": f"127.0.0.1:{self.port}", "tokens": [entry("operator", "operator")]}
        self.configure(*entries, api=api, workers=workers)
        self.serve(env=env)

    def query(self, text, **request):
        return Job(self, text, **request).wait()

    def listed(self, job):
        return next(each for each in self.jobs() if each["job"] == job.id)

    def await_state(self, job, state):
        self.until(f"the job is {state}", lambda: self.listed(job)["state"] == state)

    def fail_trial(self, job):
        """Lets a statement prove long, so that it returns to the queue."""
        self.await_state(job, "running")
        self.clock.advance(MOMENT)
        self.await_state(job, "queued")

    def runners(self, graph="G"):
        number = self.graph_status(graph)["number"]
        return {each["pid"] for each in self.status(detail=True)["processes"] if each["graph"] == number}
