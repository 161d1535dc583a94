"""In Python and on a host, a statement that asks for workers gets them."""

import os
import signal
import uuid
from unittest import mock

from serve.serving import ServeTest
from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

ROWS = 60
POOLED = {"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_BULK": "1"}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}}
UPDATE = "MATCH (p:P) SET p.n = p.n + 1 RETURN sum(p.n)"


class StatementWorkers(ServeTest):
    def fill(self) -> None:
        self.init(SCHEMA)
        self.done("query", "G", f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i, n: 0}})")

    def check_writes(self, graph: sluice.Graph) -> None:
        operation, parameters = str(uuid.uuid4()), {"longer_than_an_argument": "x" * 200_000}
        for repeated, workers in (False, 8), (True, None), (True, 2):
            result = graph.query(UPDATE, parameters, workers=workers, operation=operation)
            self.assertEqual((result.single()[0], result.receipt.repeated), (ROWS, repeated))
        self.assertEqual(graph.query("RETURN 'set'", workers=2).single()[0], "set")
        with self.assertRaises(sluice.SluiceError) as caught:
            graph.query("CREATE (:P {id: 1, n: 0})", workers=2)
        self.assertEqual((caught.exception.code, caught.exception.committed), ("KEY_CONFLICT", False))

    def test_in_python(self) -> None:
        self.fill()
        self.write("trace", "")
        env = {**POOLED, "SLUICE_FAILPOINT_TRACE": self.path("trace")}
        with sluice.Graph.open(self.path("G")) as graph:
            with mock.patch.dict(os.environ, env, SLUICE_FAILPOINT="load.after_fragment_sync=kill@1"):
                self.assertEqual(graph.query(UPDATE, workers=2, dry_run=True).single()[0], ROWS)
            self.assertIn(" kill", self.read("trace"))  # only a pool survives that
            self.check_writes(graph)
        with sluice.Graph.open(self.path("G"), write=False) as graph:
            self.assertRaisesRegex(sluice.SluiceError, "opened for writing", graph.query, UPDATE, workers=2)
        self.clean()

    def serve_rows(self, **env: str) -> None:
        self.fill()
        self.configure({"path": "G", "memory": "2G", "quota": "1G"})
        self.serve(env={**POOLED, **env})

    def test_a_host_grants_its_share_to_the_writes_that_ask(self) -> None:
        self.serve_rows()
        with sluice.connect("G", socket=self.socket_path) as graph:
            self.check_writes(graph)
        self.assertEqual([job["workers"] for job in self.jobs() if job["command"] == "query"], [2, 1, 2, 1, 2])
        self.end()

    def test_a_hosted_statement_outlives_its_worker(self) -> None:
        self.serve_rows(SLUICE_FAILPOINT="load.after_fragment_sync=stop@1")
        client = self.start("query", "G", UPDATE, "--workers", "2")
        os.kill(self.stopped(), signal.SIGKILL)
        self.assertEqual(self.say(client).code, 0)
        self.assertEqual([job["attempts"] for job in self.jobs() if job["command"] == "query"], [1])
        self.end()
        self.assertEqual([row["n"] for row in self.rows("P")], [1] * ROWS)
        self.clean()


if __name__ == "__main__":
    main()
