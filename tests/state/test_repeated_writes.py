"""Repeated writes leave few fragments and few deleted rows, and their compaction is otherwise invisible."""

import glob
import os
import random
import signal
from collections.abc import Iterable
from typing import Any

from support.program import ProgramTest, main

PROPERTIES = {"id": "int64", "v": "int64?", "name": "string?"}
SCHEMA = {"nodes": {"N": {"key": "id", "properties": PROPERTIES, "unique": [["name"]]}},
          "edges": {"E": {"from": "N", "to": "N", "properties": {}}}}
ROWS = 300
LOADS = 1000 if os.environ.get("SLUICE_LONG") else 34


class RepeatedWrites(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.init(SCHEMA)
        self.model: dict[int, int] = {}

    def nodes(self, keys: Iterable[int], value: int = 0) -> str:
        rows = dict.fromkeys(keys, value)
        self.model.update(rows)
        self.write("n.csv", "id,v,name\n" + "".join(f"{key},{value},{f'n{key}' if key % 3 else ''}\n" for key in rows))
        return "N=n.csv"

    def batch(self, number: int, rows: int = ROWS) -> str:
        return self.nodes(range(number * rows, (number + 1) * rows), number)

    def make_due(self, rows: int = ROWS) -> None:
        for number in range(8):
            self.load(self.batch(number, rows))

    def table(self, name: str = "N") -> Any:
        (branch,) = self.done("status", "G", "--json").document["branches"]
        return next(each for each in branch["types"] if each["type"] == name)

    def expect_model(self) -> None:
        self.assertEqual(sorted((row["id"], row["v"]) for row in self.rows("N")), sorted(self.model.items()))
        self.clean()

    def test_inserts_leave_few_fragments_and_keep_their_order(self) -> None:
        edges = []
        for number in range(LOADS):
            edges += [(number * ROWS + i, i * number) for i in range(ROWS)]
            self.write("e.csv", "from,to\n" + "".join(f"{a},{b}\n" for a, b in edges[-ROWS:]))
            receipt = self.load(self.batch(number), "E=e.csv")
            self.assertEqual((receipt["inserted"], receipt["deleted"]), (2 * ROWS, 0))
        self.assertEqual(self.done("status", "G", "--json").document["branches"][0]["generation"], LOADS + 1)
        for name in "NE":
            self.assertLessEqual(self.table(name)["fragments"], 3 if LOADS == 34 else 24)
        self.assertEqual([(row["from"], row["to"]) for row in self.rows("E")], edges)
        self.expect_model()

    def test_a_merge_of_several_batches_keeps_ids_and_adds_no_change(self) -> None:
        self.make_due(9000)
        scan = ("scan", "G", "N", "--columns", "_row_id,id,name", "--limit", "72000", "--json")
        before = self.done(*scan).out
        self.load(self.nodes(range(-ROWS, 0)))
        self.assertEqual(self.table()["fragments"], 2)
        self.assertTrue(self.done(*scan).out == before)
        self.assertEqual(sum("key" in line for line in self.done("changes", "G", "--since", "9", "--json").lines), ROWS)
        self.clean()

    def test_adjacency_is_given_up_only_for_far_fewer_fragments(self) -> None:
        self.load(self.batch(0))
        self.write("e.csv", "from,to\n" + "".join(f"{i},0\n" for i in range(ROWS)))
        for loads, expected in ((16, 16), (1, 2)):
            for _ in range(loads):
                self.load("E=e.csv", "--index")
            self.assertEqual(self.table("E")["fragments"], expected)
        self.clean()

    def test_rewriting_all_rows_keeps_two_versions(self) -> None:
        for number in range(12):
            mode = "sync" if number % 3 else "upsert"
            self.load(":" * (number % 2) + self.nodes(range(ROWS), number), "--mode", mode)
            self.assertEqual(self.table()["fragments"], number + 1 if number < 8 else 2)
        self.expect_model()

    def test_fast_forwards_leave_few_fragments(self) -> None:
        dice = random.Random(1)
        self.load(self.batch(0, 6000))
        for number in range(1, 17):
            self.done("branch", "create", "G", "b")
            self.load(self.nodes(dice.sample(range(6000), 2500), number), "--mode", "upsert", "--branch", "b")
            receipt = self.done("merge", "G", "b", "--delete-source", "--json").document
            self.assertEqual((receipt["outcome"], receipt["updated"]), ("fast-forward", 2500))
        self.assertLessEqual(self.table()["fragments"], 8)
        self.done("gc", "G", "--keep", "1")
        self.expect_model()

    def test_a_write_during_the_merge_neither_conflicts_nor_is_lost(self) -> None:
        self.make_due()
        load = self.start("load", "G", self.batch(8), "--json", env={"SLUICE_FAILPOINT": "compact.after_merge=stop"})
        stopped = self.stopped_process(load)
        self.write("m.jsonl", '{"op":"update","node":"N","key":1,"set":{"v":77}}\n'
                              '{"op":"delete","node":"N","key":400}\n')
        self.assertEqual(self.finish(self.start("mutate", "G", "m.jsonl")).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(load).document["restarts"], 0)
        self.model[1] = 77
        del self.model[400]
        self.assertLessEqual(self.table()["fragments"], 3)
        self.expect_model()

    def test_a_kill_after_the_merge_leaves_the_old_rows(self) -> None:
        self.make_due()
        killed = self.run_program("load", "G", self.batch(8), env={"SLUICE_FAILPOINT": "compact.after_merge=killpool"})
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.done("gc", "G")
        self.assertEqual((self.table()["rows"], len(glob.glob(self.path("G/tables/*/fragments/*")))), (8 * ROWS, 8))
        self.load(self.batch(8))
        self.assertEqual(self.table()["fragments"], 2)
        self.expect_model()

    def test_a_merge_that_fails_does_not_fail_the_load(self) -> None:
        self.make_due()
        lost = min(glob.glob(self.path("G/tables/*/fragments/*")))
        os.rename(lost, self.path("aside"))
        self.load(self.batch(8))
        os.rename(self.path("aside"), lost)
        self.assertEqual(self.table()["fragments"], 9)
        self.expect_model()


if __name__ == "__main__":
    main()
