"""The files of a refused request never reach a later request on its connection, which tenants may share."""

import contextlib
import json
import signal
import socket
import unittest

from gateway import CSV, ApiTest
from support.program import TIMEOUT

LOAD = {"graph": "G", "operation": "load", "request": {"inputs": ["P=rows.csv"]}, "inputs": ["rows.csv"]}


class RefusedFiles(ApiTest):
    def setUp(self):
        super().setUp()
        self.host("G")
        self.client = self.connect()
        self.addCleanup(self.client.close)

    def rows(self, key):
        return open(self.path(self.write(f"{key}.csv", f"id\n{key}\n")))

    def send_load(self, client, key, method="submit", **more):
        with self.rows(key) as file:
            client.send_params(method, {**LOAD, **more}, 1, [file.fileno()])

    def test_the_next_request_loads_its_own_file(self):
        client = self.client
        for key, refusal in enumerate(({"note": "\0"}, {"token": "0" * 64}, {"method": "unknown"})):
            self.send_load(client, 100 + key, **refusal)
            self.assertIn("error", client.receive())
            self.send_load(client, key)
            self.assertIn("result", client.receive())
        with self.rows(103) as file:
            client.send_params("submit", [LOAD], 1, [file.fileno()])
        self.assertIn("error", client.receive())
        self.send_load(client, 3)
        self.assertIn("result", client.receive())
        self.assertEqual(self.keys(), [0, 1, 2, 3])

    def test_a_long_refused_line_may_be_read_together_with_the_next(self):
        client = self.client
        with self.stopped_host():
            self.send_load(client, 100, note="x" * 50000 + "\0")
            self.send_load(client, 1)
            client.send("unknown")
            self.send_load(client, 2)
        self.assertEqual(sorted("error" in client.receive() for _ in range(4)), [False, False, True, True])
        self.assertEqual(self.keys(), [1, 2])

    def send_together(self, requests, keys):
        """One message with these requests, and a file for each key."""
        lines = [json.dumps({"jsonrpc": "2.0", "id": 1, "method": name, "params": params}) for name, params in requests]
        message = "\n".join([*lines, ""]).encode()
        with contextlib.ExitStack() as stack:
            files = [stack.enter_context(self.rows(key)).fileno() for key in keys]
            sent = socket.send_fds(self.client.socket, [message], files)
        if sent < len(message):
            self.client.socket.sendall(message[sent:])

    @contextlib.contextmanager
    def stopped_host(self):
        """The kernel may join the messages that are sent meanwhile."""
        self.client.socket.setblocking(True)  # with a timeout, Python sends only while most of the buffer is free
        self.server.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.server.send_signal(signal.SIGCONT)
            self.client.socket.settimeout(TIMEOUT)

    def test_a_file_that_may_be_another_requests_is_refused(self):
        load, unlisted = ("submit", LOAD), ("submit", {**LOAD, "inputs": []})
        for messages in (
            [([unlisted], [100]), ([load], [101])],
            [([unlisted], [100]), ([load], [])],
            [([unlisted, load], [100, 101])],
            [([("status", {"note": "x" * 50000})], [100]), ([load], [101])],
            [([("submit", {**LOAD, "token": "0" * 64})], [100, 101]), ([load], [102])],
        ):
            self.client = self.connect()
            self.addCleanup(self.client.close)
            with self.stopped_host():
                for message in (*messages, ([load], []), ([load], [103])):
                    self.send_together(*message)
            errors = [self.client.receive().get("error", {}) for _ in range(4)]
            self.assertEqual(sum("could get the wrong files" in error.get("message", "") for error in errors), 3)
            self.assertIn("result", self.client.ask("status"))
        self.assertEqual(self.keys(), [])

    def test_each_request_takes_the_files_that_it_names(self):
        with self.stopped_host():
            self.send_load(self.client, 100, method="status", note="x" * 50000)
            self.client.send_params("submit", LOAD, 1, [])
            self.send_load(self.client, 1)
        self.assertEqual([self.client.receive().get("error", {}).get("code") for _ in range(3)], [None, -32602, None])
        self.assertEqual(self.keys(), [1])

    def test_large_messages_may_be_shared(self):
        large = ("submit", {**LOAD, "note": "x" * 40000})
        with self.stopped_host():
            self.send_together([large, large], [1, 2])
            self.send_together([large, ("submit", LOAD)], [3, 4])
        self.assertEqual([self.client.receive()["result"]["exit"] for _ in range(4)], [0] * 4)
        self.assertEqual(self.keys(), [1, 2, 3, 4])

    def test_files_may_come_with_an_earlier_request(self):
        count = ("submit", {"graph": "G", "operation": "count", "request": {}})
        load = ("submit", LOAD)
        both = ("submit", {**LOAD, "request": {"inputs": ["P=a.csv", "P=b.csv"]}, "inputs": ["a.csv", "b.csv"]})
        for request, keys in ((("status", {}), [1]), (load, []), (count, [2, 3]), (load, []), (load, []),
                              (load, [4, 5]), (both, [6]), (load, [7])):
            self.send_together([request], keys)
            self.assertEqual(self.client.receive()["result"].get("exit", 0), 0)
        self.assertEqual(self.keys(), [1, 2, 3, 4, 5, 6, 7])

    def test_a_file_may_be_sent_ahead(self):
        client = self.client
        for key, ahead in enumerate((b"\n", b" ")):
            with self.rows(key) as file:
                socket.send_fds(client.socket, [ahead], [file.fileno()])
            if ahead == b"\n":
                self.assertEqual(client.receive()["error"]["code"], -32700)
            client.send_params("submit", LOAD, 1, [])
            self.assertEqual(client.receive()["result"]["exit"], 0)
        self.assertEqual(self.keys(), [0, 1])

    def test_requests_may_share_a_message(self):
        client = self.client
        requests = [("submit", {**LOAD, "token": "0" * 64}), ("unknown", {}), ("submit", LOAD)]
        self.send_together(requests, [100, 1])
        self.assertEqual(["error" in client.receive() for _ in requests], [True, True, False])
        self.assertEqual(self.keys(), [1])

    def test_a_file_without_quotes_loads_over_http(self):
        connection = self.http()
        self.ok("POST", "load", 'id,v\n1,"a\n', CSV, type="P", quote="", connection=connection)
        self.ok("POST", "import", 'id,v\n2,"b\n', CSV, type="P", quote="", connection=connection)
        self.assertEqual(sorted(row["v"] for row in self.ok("GET", "scan", type="P").lines), ['"a', '"b'])


if __name__ == "__main__":
    unittest.main(verbosity=2)
