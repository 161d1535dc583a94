"""Four writers with separate caches, and optimize and gc beside them, under kills, stops, lost and late requests and
server restarts. Nothing acknowledged is lost, nothing is doubled, no edge dangles, and verify is clean.

It runs until a few faults of each kind have struck; under SLUICE_LONG for ten minutes, or SLUICE_SOAK_SECONDS.
"""

import collections
import itertools
import json
import os
import random
import signal
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from s3.graphs import SCHEMA, GraphTest, is_swap
from support.program import descendants, end_of_orphans, main, seed_of_run

SECONDS = int(os.environ.get("SLUICE_SOAK_SECONDS") or (600 if os.environ.get("SLUICE_LONG") else 0))
WRITERS, ROWS = 4, 20
# T has no key, so only the protocol keeps a write from being applied twice.
TALLIED = {**SCHEMA, "nodes": {**SCHEMA["nodes"], "T": {"properties": {"write": "int64"}}}}
TRANSIENT = {"IO", "TIMEOUT", "FENCED", "READ_SET_CHANGED", "LIVE_WRITER_CONTENTION", "WRITE_CONFLICT",
             "REBASE_EXHAUSTED"}


class Soak(GraphTest):
    leaks = False

    def setUp(self):
        super().setUp()
        self.done("schema", "apply", self.graph, self.write("tallied.json", TALLIED))
        self.random, self.over = random.Random(seed_of_run()), threading.Event()
        self.running, self.numbers, self.counts = set(), itertools.count(1), collections.Counter()
        self.outcomes, self.live = {}, []
        self.proxy = self.use_proxy(self.fault)

    def fault(self, request):
        self.proxy.requests.clear()
        if self.over.is_set() or self.random.random() > (0.15 if is_swap(request) else 0.01):
            return None
        fault = self.random.choice(["drop-reply", "drop-reply", "drop-request", "late", "repeat", (503, "SlowDown")])
        self.counts[fault] += 1
        return fault

    def attempt(self, machine, *words):
        """The command's error document; {} if it succeeded, None if it was killed."""
        process = self.start(*words, "--json", env=machine)
        self.running.add(process)
        result = self.finish(process)
        self.running.discard(process)
        if result.code <= 0:
            return None if result.code else {}
        self.counts[result.error["code"]] += 1
        return result.error

    def next_write(self, number):
        """A command that adds the tally `number`, and the node that it deletes or else None."""
        first, kind = number * ROWS, self.random.random()
        tally = {"op": "insert", "node": "T", "set": {"write": number}}
        anchor = self.random.choice([*self.live, first + 1])  # another writer may have deleted any but the last
        if kind < 0.4:
            inputs = [self.people(first, ROWS), "T=" + self.write(f"t-{number}.csv", f"write\n{number}\n")]
            inputs.append("E=" + self.write(f"e-{number}.csv", f"from,to\n{first},{anchor}\n"))
            return ("load", self.graph, *inputs, "--workers", "2"), None
        if kind < 0.85 or anchor == first + 1:
            records = [{"op": "insert", "node": "P", "set": {"id": n}} for n in range(first, first + ROWS)]
            records, anchor = [*records, {"op": "insert", "edge": "E", "from": first, "to": anchor}], None
        else:
            records = [{"op": "delete", "node": "P", "key": anchor, "detach": True}]
        text = "".join(json.dumps(record) + "\n" for record in [tally, *records])
        return ("mutate", self.graph, self.write(f"w-{number}.jsonl", text)), anchor

    def write_on(self, machine):
        while not self.over.is_set():
            number = next(self.numbers)
            words, victim = self.next_write(number)
            operation, error = str(uuid.uuid4()), None
            while error is None or error.get("committed", False) is None:
                error = self.attempt(machine, *words, "--op-id", operation)
                self.assertIn((error or {}).get("code"), {None, "CONSTRAINT_ENDPOINT", "NOT_FOUND", *TRANSIENT}, error)
            committed = error.get("committed", True)
            self.outcomes[number] = committed, victim
            self.counts["committed"] += committed
            if committed and victim is None:
                self.live = [*self.live[-3:], number * ROWS + 1]

    def maintain_on(self, machine, verb, *options):
        while not self.over.wait(0.5):
            error = self.attempt(machine, verb, self.graph, *options)
            self.assertIn((error or {}).get("code"), {None, *TRANSIENT}, error)
            self.counts[verb] += error == {}

    def signal_all(self, pids, number):
        for pid in pids:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass

    def strike(self):
        self.proxy.deliver_late()
        process = self.random.choice([*self.running] or [None])
        if process is None or process.poll() is not None:
            return
        pids, kind = [process.pid, *descendants(process.pid)], self.random.choice(["kill", "kill one", "stop"])
        self.counts[kind] += 1
        if kind == "stop":
            self.signal_all(pids, signal.SIGSTOP)
            time.sleep(self.random.uniform(0, 5 if SECONDS else 0.5))
            self.signal_all(pids, signal.SIGCONT)
        else:
            self.signal_all(pids if kind == "kill" else pids[-1:], signal.SIGKILL)

    def torment(self, actors):
        began = restarted = time.monotonic()
        wanted = {"committed": 30, "kill": 1, "stop": 1, "drop-reply": 2, "optimize": 1, "gc": 1, "restart": 1}
        while time.monotonic() < began + SECONDS or any(self.counts[name] < n for name, n in wanted.items()):
            if any(actor.done() for actor in actors):
                return
            time.sleep(self.random.uniform(0, 0.6))
            self.strike()
            if self.counts["committed"] >= 15 and (not self.counts["restart"] or time.monotonic() > restarted + 120):
                self.server.kill()
                self.server.start()
                self.counts["restart"] += 1
                restarted = time.monotonic()

    def test_nothing_is_lost_or_doubled(self):
        with ThreadPoolExecutor(WRITERS + 2) as pool:
            actors = [pool.submit(self.write_on, self.elsewhere(SLUICE_CACHE_SIZE="4M")) for _ in range(WRITERS)]
            actors.append(pool.submit(self.maintain_on, self.elsewhere(), "optimize", "--workers", "1"))
            actors.append(pool.submit(self.maintain_on, self.elsewhere(SLUICE_LEASE_SECONDS="3"), "gc", "--keep", "3"))
            try:
                self.torment(actors)
            finally:
                self.over.set()
            for actor in actors:
                actor.result()
        self.assertEqual(end_of_orphans(), [])
        self.proxy.deliver_late()
        print(dict(self.counts))
        self.done("gc", self.graph, "--keep", "1", env={"SLUICE_LEASE_SECONDS": "0"})
        committed = {number: victim for number, (done, victim) in self.outcomes.items() if done}
        self.assertEqual(sorted(row["write"] for row in self.rows("T", self.graph)), sorted(committed))
        added = {n * ROWS + i for n, victim in committed.items() if victim is None for i in range(ROWS)}
        nodes = sorted(added - set(committed.values()))
        self.assertEqual(self.ids(), nodes)
        self.assertLessEqual({row[end] for row in self.rows("E", self.graph) for end in ("from", "to")}, set(nodes))
        self.clean(self.graph)


if __name__ == "__main__":
    main()
