"""A schema change restarts an overwrite, and does not hide the commits that conflict with it."""

import os
import signal
from typing import Any

from support.program import ProgramTest, main

NODE = {"key": "id", "properties": {"id": "int64"}}
WIDER = {"key": "id", "properties": {"id": "int64", "added": "int64?"}}


class OverwriteRestart(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.init({"nodes": {"P": NODE, "Q": NODE}})
        self.load("P=" + self.write("old.csv", "id\n1\n"))
        self.write("wider-q.json", {"nodes": {"P": NODE, "Q": WIDER}})
        self.write("wider-p.json", {"nodes": {"P": WIDER, "Q": NODE}})
        for name in "PQ":
            self.write(name + ".jsonl", {"op": "insert", "node": name, "set": {"id": 9}})

    def overwrite_across(self, *commands: str, form: tuple[str, ...] = ("--json",)) -> Any:
        """Runs the commands between the overwrite's first plan and its commit."""
        rows = "P=" + self.write("new.csv", "id\n2\n")
        stop = {"SLUICE_FAILPOINT": "prepare.after_plan=stop"}
        process = self.start("load", "G", rows, "--mode", "overwrite", *form, env=stop)
        stopped = self.stopped_process(process)
        codes = [self.finish(self.start(*command.split())).code for command in commands]
        os.kill(stopped, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(codes, [0] * len(commands))
        return result

    def test_a_change_of_another_type_restarts_it(self) -> None:
        result = self.overwrite_across("schema apply G wider-q.json", "mutate G Q.jsonl")
        self.assertEqual((result.code, self.rows("P")), (0, [{"id": 2}]), result.out)

    def test_its_rows_are_staged_under_the_new_schema(self) -> None:
        result = self.overwrite_across("schema apply G wider-p.json")
        self.assertEqual((result.code, self.rows("P")), (0, [{"id": 2, "added": None}]), result.out)

    def test_a_row_committed_after_the_schema_change_still_conflicts(self) -> None:
        result = self.overwrite_across("schema apply G wider-q.json", "mutate G P.jsonl")
        self.assertEqual((result.error["code"], result.error["committed"]), ("WRITE_CONFLICT", False))
        self.assertEqual(self.rows("P"), [{"id": 1}, {"id": 9}])

    def test_a_conflict_names_the_mode_that_works_beside_writers(self) -> None:
        self.assertIn("load in the mode sync", self.overwrite_across("mutate G P.jsonl", form=()).err)


if __name__ == "__main__":
    main()
