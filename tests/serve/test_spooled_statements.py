"""A host runs the batches of a large statement in its runner, which can be cancelled or die."""

import os
import pathlib
import signal
import uuid
from typing import Any

from serve.serving import ServeTest
from support.program import main
from support.seeds import noise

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

    def test_a_quota_counts_temporary_files_only_beyond_the_memory_limit(self) -> None:
        self.init({"open": True, "nodes": {}})
        text = "--param=text=" + "x" * 20000
        self.done("query", "G", "UNWIND range(1, 200) AS i CREATE (:P {id: i, text: $text})", text)
        pathlib.Path(self.path("G/filler")).write_bytes(noise(4 << 20))  # the rows pack to less than the least quota
        used = sum(path.stat().st_blocks * 512 for path in pathlib.Path(self.path("G")).rglob("*"))
        self.configure({"path": "G", "quota": f"{(used >> 20) + 2}M", "memory": "64M", "maintenance": False})
        self.serve(env={"SLUICE_TEST_SPOOL": "1"})

        def run(statement: str) -> Any:
            return self.say(self.start("query", "G", statement, text, "--json"))

        rewrite = "MATCH (p:P) SET p.text = CASE p.id WHEN 1 THEN 'short' ELSE $text END"
        self.assertEqual(run(rewrite).document["updated"], 1)
        litter = pathlib.Path(self.path("G/attempts"), str(uuid.uuid4()), "effect-1.transient")
        litter.parent.mkdir()
        with litter.open("wb") as file:  # as killed runners leave it
            os.posix_fallocate(file.fileno(), 0, 64 << 20)
        self.assertEqual(run(rewrite).error["code"], "QUOTA")
        self.assertEqual(run("MATCH (p:P) DELETE p").document["deleted"], 200)
        self.end()


if __name__ == "__main__":
    main()
