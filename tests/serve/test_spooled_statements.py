"""A host runs the batches of a large statement in its runner, which can be cancelled or die."""

import os
import signal

from serve.serving import ServeTest
from support.program import main

ROWS = 50
SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}}
UPDATE = "MATCH (p:P) SET p.n = p.n + 1"


class SpooledStatements(ServeTest):
    def serve_rows(self) -> None:
        self.init(SCHEMA)
        self.done("query", "G", f"UNWIND range(1, {ROWS}) AS i CREATE (:P {{id: i, n: 0}})")
        self.configure("G")
        self.serve(env={"SLUICE_TEST_SPOOL": "1", "SLUICE_FAILPOINT": "load.after_spooling=stop"})

    def expect_values(self, value: int) -> None:
        self.end()
        self.assertEqual([row["n"] for row in self.rows("P")], [value] * ROWS)
        self.clean()

    def test_it_is_applied_once_if_its_runner_dies(self) -> None:
        self.serve_rows()
        client = self.start("query", "G", UPDATE, "--json")
        os.kill(self.stopped(), signal.SIGKILL)
        self.assertEqual(self.say(client).document["updated"], ROWS)
        self.expect_values(1)

    def test_it_can_be_cancelled_after_spooling(self) -> None:
        self.serve_rows()
        client = self.start("query", "G", UPDATE, "--json")
        runner, connection = self.stopped(), self.connect()
        self.assertIn("result", connection.ask("cancel", job=self.jobs()[-1]["job"]))
        connection.close()
        os.kill(runner, signal.SIGCONT)
        error = self.say(client).error
        self.assertEqual((error["code"], error["committed"]), ("CANCELLED", False))
        self.expect_values(0)
        self.assertEqual(os.listdir(self.path("G/attempts")), [])


if __name__ == "__main__":
    main()
