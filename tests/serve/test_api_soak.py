"""Clients, runners, gateways and supervisors are killed: nothing acknowledged is lost, and no retry is doubled.

The type has no key, so a doubled write would show as repeated rows. Runs for seconds; ten minutes with SLUICE_LONG, or
SLUICE_SOAK_SECONDS.
"""

import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import random
import signal
import threading
import time
import unittest
import uuid

from gateway import CSV, ApiTest
from support.program import workers

SECONDS = float(os.environ.get("SLUICE_SOAK_SECONDS") or (600 if os.environ.get("SLUICE_LONG") else 3))
SEED = int(os.environ.get("SLUICE_SEED", "1"))
BEAT = 0.05  # seconds; the writers start together on it, so that the host commits them in groups
ROWS = 3  # of each write
VICTIMS = ("client", "runner", "gateway", "runner", "client", "supervisor")


class Soak(ApiTest):
    real_time = True  # its clients run freely

    def by_http(self, number, key, chance):
        """One attempt. Returns the result, or None if the outcome is unknown."""
        body = "".join(json.dumps({"op": "insert", "node": "W", "set": {"write": number}}) + "\n" for _ in range(ROWS))
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        with contextlib.suppress(ConnectionError, http.client.HTTPException), contextlib.closing(connection):
            if chance.random() < 0.1:  # an upload that breaks off at a line's end, under a key that is never retried
                headers = {**CSV, "Content-Length": 100}
                self.send("POST", "load", "write\n-1\n", headers, connection=connection, type="W")
                return None
            self.send("POST", "mutate", body, {"Idempotency-Key": key}, connection=connection)
            return json.loads(connection.getresponse().read()) if chance.random() > 0.1 else None

    def by_command(self, number, key, chance):
        name = self.write("%d.csv" % number, "write\n" + "%d\n" % number * ROWS)
        client = self.start("load", self.url(), "W=" + name, "--op-id", key, "--json", env={"SLUICE_TOKEN": "G-write"})
        self.client = client
        result = self.finish(client)
        os.remove(self.path(name))
        return result.lines[-1] if result.code >= 0 else None

    def write_until_stopped(self, attempt, first, step):
        chance, commits = random.Random(SEED * 100 + first), {}
        for number in itertools.count(first, step):
            key = str(uuid.uuid4())
            while "error" in (result := attempt(number, key, chance) or {"error": {"code": "IO"}}):
                self.assertIn(
                    result["error"]["code"], ("IO", "INTERNAL", "WRITER_BUSY", "QUEUE_FULL", "CANCELLED"), result
                )
                if self.abandoned.wait(0.02):
                    return commits
            commits[number] = result["commit"]["id"]
            self.repeated += result["repeated"]
            if self.stop.wait(BEAT - time.monotonic() % BEAT):
                return commits

    def kill(self, victim, chance):
        if victim == "supervisor":
            self.server.kill()
            self.server.communicate()
            self.serve()
        elif victim == "client":
            self.client.kill()
        else:
            children = workers(self.server.pid)
            chosen = [pid for pid in children if (pid == self.gateway()) == (victim == "gateway")]
            if not chosen:
                return False
            with contextlib.suppress(ProcessLookupError):
                os.kill(chance.choice(chosen), signal.SIGKILL)
        return True

    def test_kills(self):
        self.init({"nodes": {"W": {"properties": {"write": "int64"}}}}, "G")
        self.configure_api("G")
        self.serve()
        self.stop, self.abandoned, self.repeated, self.client = threading.Event(), threading.Event(), 0, None
        chance, kills, deadline = random.Random(SEED), collections.Counter(), time.monotonic() + SECONDS
        attempts = (*[self.by_http] * 5, self.by_command)
        with concurrent.futures.ThreadPoolExecutor(len(attempts)) as pool:
            writers = [pool.submit(self.write_until_stopped, each, i, len(attempts)) for i, each in enumerate(attempts)]
            try:
                self.until("a client runs", lambda: self.client)
                for victim in itertools.cycle(VICTIMS):
                    time.sleep(chance.uniform(0, 0.5))
                    kills[victim] += self.kill(victim, chance)
                    if time.monotonic() > deadline and len(+kills) == len(set(VICTIMS)):
                        break
                self.stop.set()
                acknowledged = {number: commit for writer in writers for number, commit in writer.result().items()}
            finally:
                self.abandoned.set()
                self.stop.set()
        stored = collections.Counter(row["write"] for row in self.ok("GET", "scan", type="W").lines)
        self.assertEqual(stored, dict.fromkeys(acknowledged, ROWS))
        log = self.ok("GET", "log").lines
        self.assertLessEqual(set(acknowledged.values()), {commit["commit"] for commit in log})
        self.ok("GET", "verify")
        counts = len(acknowledged), sum(commit["index"] > 0 for commit in log), self.repeated, dict(kills)
        print("%d writes, %d in another's generation, %d found by a retry; kills: %s" % counts)
        self.end()


if __name__ == "__main__":
    unittest.main()
