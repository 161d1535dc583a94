"""A merge that first rewrites the target in the source's wider type: under kills, beside a writer, and in the feed."""

import os
import signal

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}}
MERGE = ("merge", "G", "night")


class ConvertedTarget(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.load("P=" + self.write("all.csv", "id,n\n1,1\n2,2\n3,3\n"))
        self.load("P=" + self.write("wide.csv", "id,n\n1,0.5\n"), "--mode", "upsert", "--evolve", "--branch", "night",
                  "--create-branch")
        self.done("query", "G", "MATCH (p:P {id: 2}) SET p.n = 20")

    def numbers(self):
        return [repr(row["n"]) for row in sorted(self.rows("P"), key=lambda row: row["id"])]

    def test_a_kill_leaves_the_old_rows_or_the_merged_ones(self):
        for point, numbers in ("schema.after_rewrite", ["1", "20", "3"]), ("arm.after", ["0.5", "20.0", "3.0"]):
            killed = self.start(*MERGE, env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual(self.finish(killed).code, -signal.SIGKILL)
            self.done("recover", "G")
            self.done("gc", "G")
            self.assertEqual(self.numbers(), numbers)
        self.clean()
        events = self.done("changes", "G", "--since", "head~1", "--json").lines
        self.assertIn({"n": 0.5}, [event.get("after") for event in events])

    def test_rows_that_another_writer_changes_meanwhile_are_kept(self):
        process = self.start(*MERGE, env={"SLUICE_FAILPOINT": "schema.after_rewrite=stop@1"})
        stopped = self.stopped_process(process)
        writer = self.start("query", "G", "MATCH (p:P {id: 3}) DELETE p CREATE (:P {id: 4, n: 4})")
        self.assertEqual(self.finish(writer).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual(self.numbers(), ["0.5", "20.0", "4.0"])
        self.clean()


if __name__ == "__main__":
    main()
