"""The files of a refused request never reach a later request on its connection, which tenants may share."""

import unittest

from gateway import CSV, ApiTest


class RefusedFiles(ApiTest):
    def load(self, client, key, method="submit", **more):
        params = {"graph": "G", "operation": "load", "request": {"inputs": ["P=rows.csv"]}, "inputs": ["rows.csv"]}
        with open(self.path(self.write(f"{key}.csv", f"id\n{key}\n"))) as file:
            client.send_params(method, {**params, **more}, 1, [file.fileno()])
        return client.receive()

    def test_the_next_request_loads_its_own_file(self):
        self.host("G")
        client = self.connect()
        for key, refusal in enumerate(({"note": "\0"}, {"token": "0" * 64}, {"method": "unknown"})):
            self.assertIn("error", self.load(client, 100 + key, **refusal))
            self.assertIn("result", self.load(client, key))
        self.assertEqual(self.keys(), [0, 1, 2])

    def test_a_file_without_quotes_loads_over_http(self):
        self.host("G")
        connection = self.http()
        self.ok("POST", "load", 'id,v\n1,"a\n', CSV, type="P", quote="", connection=connection)
        self.ok("POST", "import", 'id,v\n2,"b\n', CSV, type="P", quote="", connection=connection)
        self.assertEqual(sorted(row["v"] for row in self.ok("GET", "scan", type="P").lines), ['"a', '"b'])


if __name__ == "__main__":
    unittest.main()
