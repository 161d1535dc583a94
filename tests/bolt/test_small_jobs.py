"""The messages and system calls of a small transaction, and requests and results near the size of a first read."""

import collections
import json
import re
import signal
import subprocess
from collections.abc import Callable

from bolting import BEGIN, COMMIT, PULL, RECORD, RUN, SUCCESS, Bare, BoltTest, message
from support.program import TIMEOUT, descendants, main

TRANSACTIONS = 40
JOBS = 2 * TRANSACTIONS


class SmallJobs(BoltTest):
    def write_row(self, client: Bare) -> None:
        """Sends what a driver's execute_query sends."""
        run = message(RUN, "CREATE (:N {n: $n})", {"n": 1}, {})
        client.socket.sendall(message(BEGIN, {}) + run + message(PULL, {"n": -1}))
        self.assertEqual([client.receive()[0] for _ in range(3)], [SUCCESS] * 3)
        self.assertEqual(client.ask(COMMIT)[0], SUCCESS)

    def count_calls(self, pids: list[int], work: Callable[[], None], *options: str) -> collections.Counter[str]:
        words = ["strace", "-o", self.path("trace"), *options, *(f"--attach={pid}" for pid in pids)]
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as tracer:
            try:
                assert tracer.stderr
                if not all("attached" in tracer.stderr.readline() for _ in pids):
                    self.skipTest("ptrace is not permitted")
                for _ in range(TRANSACTIONS):
                    work()
            finally:
                tracer.send_signal(signal.SIGINT)
                tracer.communicate(timeout=TIMEOUT)
        return collections.Counter(re.findall(r"^(?:\d+ +)?(\w+)\(", self.read("trace"), re.M))

    def test_a_job_is_one_message_each_way(self) -> None:
        self.require_ptrace()
        self.host("G")
        client = self.bare()
        self.write_row(client)
        self.await_rest()
        gateway = int(re.findall(r"event=bolt-serving pid=(\d+)", self.read("log"))[-1])
        runners = list(set(descendants(self.server.pid)) - {gateway})

        calls = self.count_calls(runners, lambda: self.write_row(client))
        self.assertGreaterEqual(calls["sendmsg"], JOBS - 1)  # the tracer may leave before it has logged the last one
        self.assertLessEqual(calls["recvmsg"], calls["sendmsg"] + len(runners) + 1)  # each may be waiting for an order

        calls = self.count_calls([gateway], lambda: self.write_row(client), "--follow-forks")
        # For each job, one goes to the supervisor, and one to the client.
        self.assertIn(calls["sendmsg"], range(2 * JOBS - 2, 2 * JOBS + JOBS // 4))

        calls = self.count_calls([self.server.pid], lambda: self.write_row(client))
        self.assertLess(calls["getrandom"], JOBS // 4)
        self.assertLess(self.read("trace").count("jsonrpc"), JOBS // 4)  # requests and replies are frames

    def test_requests_and_results_of_each_size_arrive_intact(self) -> None:
        self.host("G")
        client = self.bare()
        around_a_runners_read, around_a_gateways_read = range(3500, 4100), range(7500, 8200, 7)
        for size in (*around_a_runners_read, *around_a_gateways_read, 70000, 300000):
            text = ("0123456789" * size)[: size - 1] + "."
            self.assertEqual(client.ask(RUN, "RETURN $text", {"text": text}, {})[0], SUCCESS)
            tag, row = client.ask(PULL, {"n": -1})
            self.assertEqual((tag, row[-size:]), (RECORD, text.encode()))
            self.assertEqual(client.receive()[0], SUCCESS)

    def test_a_job_reports_its_fingerprint_and_its_times_in_milliseconds(self) -> None:
        self.host("G")
        client = self.bare()
        self.write_row(client)
        self.assertEqual(client.ask(RUN, "UNWIND range(1, 300000) AS n RETURN sum(n % 7)", {}, {})[0], SUCCESS)
        jobs = [job for job in self.jobs() if job["command"] == "query"]
        self.assertEqual(len({job["fingerprint"] for job in jobs}), 3)
        self.assertGreater(max(job["seconds"] for job in jobs), 0)
        for job in jobs:
            self.assertRegex(job["fingerprint"], r"^[0-9a-f]{16}$")
            for name in ("seconds", "waited_seconds"):
                self.assertRegex(json.dumps(job[name]), r"^\d+(\.\d{0,2}[1-9])?$")
                self.assertLess(job[name], TIMEOUT)


if __name__ == "__main__":
    main()
