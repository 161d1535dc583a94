"""The files that a hosted job writes for its client."""

import os

from serving import ServeTest
from support.program import main


class HostedOutputs(ServeTest):  # type: ignore[misc]
    def test_a_host_writes_no_file_by_its_path(self) -> None:
        self.graphs("G")
        self.configure("G")
        self.serve()
        request = {"inputs": ["P=p.csv"], "on_error": "skip", "rejects": self.path("rejects")}
        with open(self.path(self.write("p.csv", "id,v\n3,a\nx,b\n"))) as rows:
            client = self.connect().submit("G", "load", request, [rows.fileno()], inputs=["p.csv"])
        self.addCleanup(client.close)
        job = client.receive()["result"]
        self.assertEqual(job["code"], "PERMISSION")
        self.assertIn("<output>", job["stderr"])
        self.assertEqual((self.keys(), os.path.exists(self.path("rejects"))), ([], False))
        self.end()


if __name__ == "__main__":
    main()
