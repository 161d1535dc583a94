"""gc's removal of table directories across its pause, and kills of a wide commit."""

import os
import signal
import time

from support.program import ProgramTest, main

LARGE = {"SLUICE_TEST_LARGE_SCHEMAS": "1"}


class Tables(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")

    def tables(self) -> int:
        return len(os.listdir(self.path("G/tables")))

    def test_gc_checks_for_writers_after_its_pause(self) -> None:
        self.run_program("query", "G", "UNWIND range(1, 40) AS i CREATE (:$('L' + i))",
                         env={"SLUICE_FAILPOINT": "gates.after=kill"})
        self.assertEqual(self.tables(), 40)
        gc = self.start("gc", "G", env={"SLUICE_FAILPOINT": "volume.remove_folder=stop@3"})
        stopped = self.stopped_process(gc)
        try:
            os.mkdir(self.path("G/attempts/writer"))  # only seen when the lock is taken again
            time.sleep(1)  # the longest hold
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual((self.finish(gc).code, self.tables()), (0, 8))
        os.rmdir(self.path("G/attempts/writer"))
        self.done("gc", "G")
        self.assertEqual(self.tables(), 0)

    def test_a_wide_fast_forward_makes_no_files(self) -> None:
        self.done("branch", "create", "G", "side")
        for label in "LM":
            statement = f"UNWIND range(1, 20) AS i MERGE (a:$('L' + i)) SET a.{label} = 1 CREATE (a)-[:R]->(:{label})"
            self.done("query", "G", statement, "--branch", "side", env=LARGE)
            self.done("merge", "G", "side", env=LARGE)
            self.assertEqual(self.tables(), 0)
            for words in ("schema", "show", "G"), ("scan", "G", ":R"), ("scan", "G", ":L1"):
                self.assertEqual(self.done(*words).out, self.done(*words, "--branch", "side").out)
        self.clean()

    def test_a_killed_wide_commit_is_atomic(self) -> None:
        write = ("query", "G", f"UNWIND range(1, 40) AS i CREATE (:$('L' + i) {{text: '{'x' * 40000}'}})")
        self.done(*write, env=LARGE)
        for point, rows in ("publish.before_append", 40), ("publish.after_log_record_sync", 80):
            killed = self.run_program(*write, env={**LARGE, "SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.done("recover", "G")
            found = self.done("query", "G", "MATCH (n) RETURN sum(size(n.text)) AS v", "--json").lines[0]["v"]
            self.assertEqual((found, self.tables()), (rows * 40000, 0))
        self.clean()


if __name__ == "__main__":
    main()
