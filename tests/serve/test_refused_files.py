"""The files of a refused request never reach a later request on its connection, which tenants may share."""

import signal
import unittest

from gateway import CSV, ApiTest
from support.program import TIMEOUT


class RefusedFiles(ApiTest):
    def send_load(self, client, key, method="submit", **more):
        params = {"graph": "G", "operation": "load", "request": {"inputs": ["P=rows.csv"]}, "inputs": ["rows.csv"]}
        with open(self.path(self.write(f"{key}.csv", f"id\n{key}\n"))) as file:
            client.send_params(method, {**params, **more}, 1, [file.fileno()])

    def test_the_next_request_loads_its_own_file(self):
        self.host("G")
        client = self.connect()
        for key, refusal in enumerate(({"note": "\0"}, {"token": "0" * 64}, {"method": "unknown"})):
            self.send_load(client, 100 + key, **refusal)
            self.assertIn("error", client.receive())
            self.send_load(client, key)
            self.assertIn("result", client.receive())
        self.assertEqual(self.keys(), [0, 1, 2])

    def test_a_long_refused_line_may_be_read_together_with_the_next(self):
        self.host("G")
        client = self.connect()
        client.socket.setblocking(True)  # with a timeout, Python sends only while most of the buffer is free
        self.server.send_signal(signal.SIGSTOP)
        try:
            self.send_load(client, 100, token="0" * 64, note="x" * 50000)
            self.send_load(client, 1)
            client.send("unknown")
            self.send_load(client, 2)
        finally:
            self.server.send_signal(signal.SIGCONT)
            client.socket.settimeout(TIMEOUT)
        self.assertEqual(sorted("error" in client.receive() for _ in range(4)), [False, False, True, True])
        self.assertEqual(self.keys(), [1, 2])

    def test_a_file_without_quotes_loads_over_http(self):
        self.host("G")
        connection = self.http()
        self.ok("POST", "load", 'id,v\n1,"a\n', CSV, type="P", quote="", connection=connection)
        self.ok("POST", "import", 'id,v\n2,"b\n', CSV, type="P", quote="", connection=connection)
        self.assertEqual(sorted(row["v"] for row in self.ok("GET", "scan", type="P").lines), ['"a', '"b'])


if __name__ == "__main__":
    unittest.main()
