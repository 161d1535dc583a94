"""The files of a refused request never reach a later request on its connection, which tenants may share."""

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
        client.socket.setblocking(True)  # with a timeout, Python sends only while most of the buffer is free
        self.server.send_signal(signal.SIGSTOP)
        try:
            self.send_load(client, 100, note="x" * 50000 + "\0")
            self.send_load(client, 1)
            client.send("unknown")
            self.send_load(client, 2)
        finally:
            self.server.send_signal(signal.SIGCONT)
            client.socket.settimeout(TIMEOUT)
        self.assertEqual(sorted("error" in client.receive() for _ in range(4)), [False, False, True, True])
        self.assertEqual(self.keys(), [1, 2])

    def test_a_file_stays_with_its_request_whatever_the_requests_name(self):
        client = self.client
        client.socket.setblocking(True)
        self.server.send_signal(signal.SIGSTOP)  # so that the kernel may join the messages
        try:
            self.send_load(client, 100, inputs=[], request={})
            self.send_load(client, 1)
            self.send_load(client, 101, method="status", note="x" * 50000)
            client.send_params("submit", LOAD, 1, [])
            self.send_load(client, 2)
            with self.rows(3) as named, self.rows(102) as surplus:
                client.send_params("submit", LOAD, 1, [named.fileno(), surplus.fileno()])
            self.send_load(client, 4)
        finally:
            self.server.send_signal(signal.SIGCONT)
            client.socket.settimeout(TIMEOUT)
        codes = [client.receive().get("error", {}).get("code") for _ in range(7)]
        self.assertEqual(codes.count(-32602), 1)
        self.assertEqual(self.keys(), [1, 2, 3, 4])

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
        lines = [json.dumps({"jsonrpc": "2.0", "id": 1, "method": name, "params": params}) for name, params in requests]
        with self.rows(100) as refused, self.rows(1) as accepted:
            socket.send_fds(client.socket, ["\n".join([*lines, ""]).encode()], [refused.fileno(), accepted.fileno()])
        self.assertEqual(["error" in client.receive() for _ in requests], [True, True, False])
        self.assertEqual(self.keys(), [1])

    def test_a_file_without_quotes_loads_over_http(self):
        connection = self.http()
        self.ok("POST", "load", 'id,v\n1,"a\n', CSV, type="P", quote="", connection=connection)
        self.ok("POST", "import", 'id,v\n2,"b\n', CSV, type="P", quote="", connection=connection)
        self.assertEqual(sorted(row["v"] for row in self.ok("GET", "scan", type="P").lines), ['"a', '"b'])


if __name__ == "__main__":
    unittest.main()
