#!/usr/bin/env python3
"""A crowded host's runners join the commit queue, which they share with direct commands."""

import os
import signal
import socket

from serve import prometheus
from serve.serving import ServeTest, insert, workers
from support.program import main

CLIENTS = 8
ROUNDS = 40


class CommitQueue(ServeTest):
    def setUp(self):
        super().setUp()
        self.graphs("G")
        self.configure({"path": "G", "max_jobs": CLIENTS}, workers=CLIENTS, http=self.http_path)
        self.serve()
        self.clients = [self.connect() for _ in range(CLIENTS)]
        for client in self.clients:
            self.addCleanup(client.close)
        self.written = 0

    def round(self, meanwhile=lambda: None):
        """Each client inserts a new key, so a write that ran twice would fail."""
        for client in self.clients:
            client.send("submit", graph="G", command="mutate", words=["G", "--json"], text=insert(self.written))
            self.written += 1
        meanwhile()
        for client in self.clients:
            answer = client.receive()
            self.assertEqual(answer.get("result", {}).get("exit"), 0, answer)

    def has_offers(self):
        """Offers begin in the file's second block."""
        queue = self.path("G/branches/1/queue")
        return os.path.exists(queue) and os.path.getsize(queue) > 16384

    def crowd(self):
        self.until("a runner posted an offer", lambda: self.round() or self.has_offers())

    def counted_commits(self):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(self.http_path)
            connection.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            body = connection.makefile("rb").read().decode().partition("\r\n\r\n")[2]
        return prometheus.parse(body)[1]["sluice_commits_total", (("graph", "1"),)]

    def test_the_host_counts_its_own_commits_whoever_leads(self):
        self.crowd()
        os.remove(self.path("G/cache/host"))  # commands no longer find the host
        direct = []
        for key in range(-4, 0):
            self.write("direct%d" % key, insert(key))
            direct.append(self.start("mutate", "G", "direct%d" % key))
        self.until("the direct commands ended", lambda: self.round() or all(one.poll() is not None for one in direct))
        self.assertEqual([self.say(one).code for one in direct], [0] * 4)
        self.assertEqual(self.counted_commits(), self.written)
        self.end()
        self.assertEqual(self.keys(), list(range(-4, self.written)))

    def test_killed_runners_lose_and_repeat_nothing(self):
        def kill(number):
            runners = workers(self.server.pid)
            try:
                os.kill(runners[number % len(runners)], signal.SIGKILL)
            except ProcessLookupError:
                pass

        self.crowd()
        for number in range(ROUNDS):
            self.round(lambda number=number: number % 4 or kill(number // 4))
        self.end()
        self.assertEqual(self.keys(), list(range(self.written)))
        self.clean("G")


if __name__ == "__main__":
    main()
