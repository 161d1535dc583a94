"""Repeated writes leave few fragments and few deleted rows, and their compaction is otherwise invisible."""

import glob
import os
import random
import resource
import signal
from collections.abc import Iterable
from typing import Any

from support.program import SANITIZED, ProgramTest, main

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
            self.assertLessEqual(self.table(name)["fragments"], 6 if LOADS == 34 else 80)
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

    def test_merged_edges_keep_their_adjacency(self) -> None:
        self.load(self.batch(0))
        self.write("e.csv", "from,to\n" + "".join(f"{i},{i // 2}\n" for i in range(ROWS)))
        for loads, env in ((9, {}), (8, {"SLUICE_TEST_ADJACENCY_RUNS": "1", "SLUICE_TEST_SPILL": "500"})):
            for _ in range(loads):
                self.done("load", "G", "E=e.csv", "--index", env=env)
        self.done("gc", "G", "--keep", "1")
        self.assertEqual((self.table("E")["fragments"], self.table("E")["indexed"]), (3, 3))
        self.assertEqual(len(glob.glob(self.path("G/tables/*/keys/*.from.run"))), 1)
        hop = "MATCH (:N {id: 7})-[:E]-(n) RETURN n.id AS id, count(*) AS edges ORDER BY id"
        self.assertEqual(self.done("query", "G", hop, "--json").lines, [{"id": i, "edges": 17} for i in (3, 14, 15)])
        self.clean()

    def test_one_commit_merges_the_adjacency_of_two_types(self) -> None:
        edges = {"from": "N", "to": "N", "properties": {}}
        self.write("s.json", {**SCHEMA, "edges": {"E": edges, "F": edges}})
        self.done("schema", "apply", "G", "s.json")
        self.load(self.batch(0))
        for name, divisor in ("e", 2), ("f", 3):
            self.write(f"{name}.csv", "from,to\n" + "".join(f"{i},{i // divisor}\n" for i in range(ROWS)))
        for _ in range(8):
            self.done("load", "G", "E=e.csv", "F=f.csv", "--index", env={"SLUICE_TEST_ADJACENCY_RUNS": "1"})
        self.done("load", "G", "E=e.csv", "F=f.csv")
        self.done("gc", "G", "--keep", "1")
        self.clean()
        self.assertEqual(len({os.path.basename(path) for path in glob.glob(self.path("G/tables/*/indexes/*"))}), 4)

    def expect_merge_with_restored_property(self, merges_drop: bool = False) -> None:
        """Main drops N.v and restores it. A branch from in between takes enough loads to compact N."""
        if merges_drop:
            self.done("branch", "create", "G", "b")
            self.done("query", "G", "MATCH (n:N {id: 2}) DELETE n", "--branch", "b")
        self.done("checkpoint", "create", "G", "full")
        without = {"key": "id", "properties": {"id": "int64", "name": "string?"}, "unique": [["name"]]}
        self.write("s.json", {**SCHEMA, "nodes": {"N": without}})
        self.done("schema", "apply", "G", "s.json", "--allow-data-loss")
        self.done(*(("merge", "G", "main", "--into", "b") if merges_drop else ("branch", "create", "G", "b")))
        self.done("revert", "G", "--to", "full")
        for first in range(ROWS, 10 * ROWS, ROWS):
            self.write("n.csv", "id\n" + "".join(f"{first + i}\n" for i in range(ROWS)))
            self.load("N=n.csv", "--branch", "b")
        self.done("branch", "create", "G", "c")
        for source, target in ("b", "c"), ("main", "b"):
            self.done("merge", "G", source, "--into", target)
            rows = self.rows("N", "G", "--branch", target)
            self.assertEqual({row["id"]: row["v"] for row in rows if row["v"] is not None}, self.model)
            self.assertEqual(len(rows), len(self.model) + 9 * ROWS)

    def test_files_keep_a_dropped_property_for_a_merge_that_restores_it(self) -> None:
        self.load(self.nodes(range(ROWS), 7))
        self.expect_merge_with_restored_property()
        self.assertEqual(len(glob.glob(self.path("G/tables/*/fragments/*.*.arrow"))), 1)  # the new rows were merged

    def test_rows_in_the_log_keep_it_too(self) -> None:
        for key in range(26):  # so the loads pass the 32nd edit
            self.done("query", "G", f"CREATE (:N {{id: {key}, v: 7}})")
            self.model[key] = 7
        self.expect_merge_with_restored_property()

    def test_each_branch_may_have_moved_them_to_a_file_of_its_own(self) -> None:
        self.done("query", "G", "CREATE (:N {id: 1, v: 7}), (:N {id: 2, v: 8})")
        self.model[1] = 7
        self.expect_merge_with_restored_property(merges_drop=True)

    def keep_properties(self, *names: str, branch: str = "main") -> None:
        properties = {name: PROPERTIES[name] for name in ("id", *names)}
        self.write("s.json", {**SCHEMA, "nodes": {"N": {"key": "id", "properties": properties}}})
        self.done("schema", "apply", "G", "s.json", "--allow-data-loss", "--allow", "rule-dropped", "--branch", branch)

    def drop_and_restore(self, *sharing: str) -> None:
        """Main drops N.v, passes that on to the branch b by the given command, and restores it."""
        self.done("checkpoint", "create", "G", "full")
        self.keep_properties("name")
        self.done(*sharing)
        self.done("revert", "G", "--to", "full")

    def test_a_drop_over_deleted_rows_causes_no_conflict(self) -> None:
        self.done("query", "G", "CREATE (:N {id: 1, v: 7})")
        self.done("branch", "create", "G", "b")
        self.done("query", "G", "MATCH (n:N) DELETE n", "--branch", "b")
        self.drop_and_restore("merge", "G", "main", "--into", "b")
        self.done("merge", "G", "b")
        self.assertEqual(self.rows("N"), [])

    def test_nor_does_a_drop_over_rows_that_never_had_the_property(self) -> None:
        self.keep_properties("name")
        self.done("query", "G", "CREATE (:N {id: 1})")
        self.keep_properties("name", "v")
        self.drop_and_restore("branch", "create", "G", "b")
        self.done("query", "G", "MATCH (n:N) SET n.name = 'a'", "--branch", "b")
        self.done("merge", "G", "b")
        self.assertEqual([(row["name"], row["v"]) for row in self.rows("N")], [("a", None)])

    def test_a_second_drop_keeps_the_values_that_the_first_left_in_the_log(self) -> None:
        self.keep_properties("name")
        self.done("query", "G", "CREATE (:N {id: 1})")
        self.keep_properties("name", "v")
        self.done("query", "G", "CREATE (:N {id: 2, v: 7})")
        self.drop_and_restore("branch", "create", "G", "b")
        self.keep_properties(branch="b")
        self.done("merge", "G", "main", "--into", "b")
        self.assertEqual({row["id"]: row["v"] for row in self.rows("N", "G", "--branch", "b")}, {1: None, 2: 7})

    def load_wide_rows(self, number: int, width: int, *flags: str, rows: int = ROWS) -> int:
        """Returns the bytes of all fragment files."""
        keys = range(number * ROWS, number * ROWS + rows)
        self.model.update(dict.fromkeys(keys, 0))
        self.write("n.csv", "id,v,name\n" + "".join(f"{key},0,{key}{'x' * width}\n" for key in keys))
        self.load("N=n.csv", *flags)
        return sum(os.path.getsize(path) for path in glob.glob(self.path("G/tables/*/fragments/*")))

    def test_compression_survives_merges_and_the_deletion_of_all_rows(self) -> None:
        self.load_wide_rows(0, 2000, "--compress")
        for number in range(1, 9):
            self.load_wide_rows(number, 2000)
        self.assertEqual(self.table()["fragments"], 2)
        for _ in range(18):  # the fold comes with an insertion, when no row is live
            self.done("query", "G", "MATCH (n) DELETE n")
            self.done("query", "G", "CREATE (:N {id: -1})")
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(len(glob.glob(self.path("G/tables/*/fragments/*"))), 1)
        self.assertLess(self.load_wide_rows(0, 2000), ROWS * 2000 // 2)

    def test_a_load_commits_when_its_merge_cannot_be_written(self) -> None:
        for number in range(8):
            self.load_wide_rows(number, 1500, "--no-compress")  # packed, their merge would be below the limit
        limit = (2 << 20, 2 << 20)
        self.done("load", "G", self.batch(8), preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, limit))
        self.assertEqual((self.table()["fragments"], len(glob.glob(self.path("G/tables/*/fragments/*")))), (9, 9))
        self.expect_model()

    def test_a_load_commits_when_its_merge_lacks_memory(self) -> None:
        if SANITIZED:
            self.skipTest("the kernel does not bound a sanitized process")
        self.load_wide_rows(0, 32 << 20, rows=1)
        for number in range(1, 8):
            self.load(self.batch(number))
        self.load(self.batch(8), "--memory", "34M")
        self.assertEqual((self.table()["rows"], self.table()["fragments"]), (8 * ROWS + 1, 9))
        self.assertEqual(len(glob.glob(self.path("G/tables/*/lists/*g-l*"))), 1)  # the edits alone were folded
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
