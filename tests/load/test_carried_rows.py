"""Other writers, readers with little memory and later updates do not suffer from an update by column."""

import os
import random
import signal
from pathlib import Path

import support.package  # noqa: F401  isort: skip

import numpy
import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet
from load.test_borrowing import thin_files
from load.test_redo import LONG, Racing, Row, text
from support.program import main, seed_of_run

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "text": "string", "score": "int64?"}}}}


class Table(Racing):
    def setUp(self) -> None:
        super().setUp()
        self.pick = random.Random(seed_of_run())
        self.make(SCHEMA)

    def insert(self, ids: range, width: int = 80) -> None:
        rows = pa.table({"id": ids, "text": [self.pick.randbytes(width // 2).hex() for _ in ids]})
        self.graph.load({"P": rows}, workers=0)

    def score(self, ids: range | list[int], score: int) -> None:
        self.graph.load({"P": pa.table({"id": ids, "score": [score] * len(ids)})}, mode="upsert", workers=0)

    def scores(self) -> list[tuple[int, int | None]]:
        rows = self.graph.to_arrow("P", columns=["id", "score"]).sort_by("id")
        return list(zip(rows["id"].to_pylist(), rows["score"].to_pylist()))


class OtherWriters(Table):
    def setUp(self) -> None:
        super().setUp()
        self.insert(range(1200))

    def mutate_across_update(self, records: list[Row], by_statement: bool = False) -> Row:
        """Plans the mutation before an update of all rows but the first ten, and commits it afterwards."""
        file = self.write("changes.jsonl", "".join(text({"node": "P", **record}) + "\n" for record in records))
        process = self.start("mutate", "G", file, "--json", env={"SLUICE_FAILPOINT": "prepare.after_plan=stop@1"})
        stopped = self.stopped_process(process)
        try:
            if by_statement:
                switches = {"SLUICE_TEST_SPOOL": "1", "SLUICE_TEST_BULK": "1"}
                self.finish(self.start("query", "G", "MATCH (n:P) WHERE n.id >= 10 SET n.score = 1", env=switches))
            else:
                self.score(range(10, 1200), 1)
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(len(thin_files(self.location)), 1)
        return self.finish(process).document

    def check_unchanged_rows(self, by_statement: bool) -> None:
        self.score([3], 5)  # leaves its key in the run of the source
        records = [{"op": "update", "key": key, "set": {"score": 7}} for key in (0, 3)]
        records += [{"op": "delete", "key": 1}, {"op": "assert", "key": 2, "equals": {"score": None}}]
        self.assertNotIn("error", self.mutate_across_update(records, by_statement))
        self.assertEqual(self.scores()[:4], [(0, 7), (2, None), (3, 7), (4, None)])
        self.clean()

    def test_rows_that_an_upsert_carries_do_not_conflict(self) -> None:
        self.check_unchanged_rows(by_statement=False)

    def test_rows_that_a_statement_carries_do_not_conflict(self) -> None:
        self.check_unchanged_rows(by_statement=True)

    def test_a_changed_row_conflicts(self) -> None:
        self.assertIn("WRITE_CONFLICT", text(self.mutate_across_update([{"op": "delete", "key": 10}])))

    def test_a_transaction_and_a_merge_pass_over_carried_rows(self) -> None:
        self.graph.create_branch("other")
        self.graph.query("MATCH (n:P {id: 0}), (m:P {id: 1}) SET n.score = 7 DELETE m", branch="other")
        with self.graph.transaction() as transaction:
            transaction.query("MATCH (n:P {id: 2}) SET n.score = 8 RETURN n")
            self.score(range(10, 1200), 1)
        self.graph.merge("other")
        self.assertEqual(self.scores()[:3], [(0, 7), (2, 8), (3, None)])

    def test_two_updates_that_carry_each_others_rows_both_count(self) -> None:
        self.environment["SLUICE_TEST_BORROW"] = "1"
        files = self.files({"P": [{"id": i, "score": 2} for i in range(100)]})
        raced = self.race(files, {"mode": "upsert"}, [lambda: self.score(range(100, 1200), 1)])
        self.assertEqual(raced.result.get("updated"), 100)
        self.assertEqual(self.scores(), [(i, 2 if i < 100 else 1) for i in range(1200)])

    def test_compaction_by_small_writes_costs_no_second_pass(self) -> None:
        def write_and_compact() -> None:
            for key in range(20, 56):
                self.graph.mutate([{"op": "update", "node": "P", "key": key, "set": {"text": "new"}}])

        self.graph.load({"P": pa.table({"id": range(20), "text": ["x" * 4000] * 20})}, mode="upsert", workers=0)
        files = self.files({"P": [{"id": i, "score": 2} for i in range(1200)]})
        raced = self.race(files, {"mode": "upsert"}, [write_and_compact])
        self.assertEqual((raced.plans, raced.full), (2, 1))
        self.assertEqual(self.scores(), [(i, 2) for i in range(1200)])


class Nights(Table):
    def run_nights(self, scores_new_rows: bool) -> None:
        """Each day inserts enough for a thin fragment, deletes as many rows, and updates one."""
        first, daily, width = 1500, 70, 1000
        self.insert(range(first), width)
        expected: dict[int, int | None] = dict.fromkeys(range(first))
        for night in range(100 if LONG else 20):
            new = range(first + night * daily, first + (night + 1) * daily)
            self.insert(new, width)
            expected.update(dict.fromkeys(new))
            gone = self.pick.sample(list(expected), daily if scores_new_rows else 1)
            self.graph.mutate([{"op": "delete", "node": "P", "key": key} for key in gone])
            expected = {key: score for key, score in expected.items() if key not in gone}
            ids = [key for key in expected if scores_new_rows or key < first]
            self.score([self.pick.choice(ids)], -1)
            self.score(ids, night)
            expected.update(dict.fromkeys(ids, night))
            fragments = self.graph.status()["branches"][0]["types"][0]["fragments"]
            self.assertLessEqual(fragments, 36 if scores_new_rows else 18, f"night {night}")  # with the replaced ones
        self.assertEqual(self.scores(), sorted(expected.items()))
        self.graph.gc(keep=1)
        stored = sum(path.stat().st_size for path in Path(self.location).glob("tables/*/fragments/*"))
        self.assertLess(stored, 3.5 * width * len(expected))
        self.clean()

    def test_small_thin_fragments_are_merged(self) -> None:
        self.run_nights(scores_new_rows=True)

    def test_fragments_that_no_update_touches_are_merged(self) -> None:
        self.run_nights(scores_new_rows=False)


class LargeSource(Table):
    def test_memory_does_not_grow_with_its_rows(self) -> None:
        ids = numpy.arange(3_600_000)
        texts = pa.array(list("abcdefghijklmnop")).take(ids % 16)  # equal ones pack to nothing worth borrowing
        rows = pa.table({"id": ids, "text": texts})
        options = {"use_dictionary": ["text"], "column_encoding": {"id": "DELTA_BINARY_PACKED"}}
        pyarrow.parquet.write_table(rows, self.path("rows.parquet"), **options)  # so small that it makes one fragment
        pyarrow.feather.write_feather(pa.table({"id": ids[::4], "score": ids[::4]}), self.path("scores.arrow"))
        self.done("load", "G", "P=rows.parquet")
        self.done("load", "G", "P=scores.arrow", "--mode", "upsert", "--memory", "36M")
        self.assertEqual(len(thin_files(self.location)), 1)
        scores = self.graph.to_arrow("P", columns=["score"])["score"].drop_null()
        self.assertTrue(numpy.array_equal(scores.to_numpy(), ids[::4]))


class GrownBatches(Table):
    def test_a_scan_returns_them_in_pieces(self) -> None:
        ids = range(1501)
        self.insert(ids)
        row_ids = self.graph.to_arrow("P", columns=["_row_id"])["_row_id"].to_pylist()
        self.graph.add_property("P", "long", "string?")
        values = [None if i % 11 == 0 else "%05d" % i * 2000 for i in ids]
        self.graph.load({"P": pa.table({"id": ids, "long": values})}, mode="upsert", workers=0)
        self.assertEqual(len(thin_files(self.location)), 1)
        self.graph.query("MATCH (n:P) WHERE n.id IN [1, 1400] DELETE n")
        live = [i for i in ids if i not in (1, 1400)]
        for where, wanted in ((None, live), ("id > 700", live[700:]), ("id = 1500", [1500])):
            rows = self.graph.to_arrow("P", columns=["_row_id", "id", "long"], where=where)
            self.assertEqual(rows["id"].to_pylist(), wanted)
            self.assertEqual(rows["_row_id"].to_pylist(), [row_ids[i] for i in wanted])
            self.assertTrue(rows["long"].to_pylist() == [values[i] for i in wanted])
            self.assertLess(max(chunk.nbytes for chunk in rows["long"].chunks), 3 << 20)

    def test_compressed_rows_are_copied_instead(self) -> None:
        self.insert(range(1200))
        self.graph.optimize(workers=0, compress=True)
        self.graph.add_property("P", "long", "string?")
        rows = pa.table({"id": range(1200), "long": ["x" * 4000] * 1200})
        self.environment["SLUICE_TEST_BORROW"] = "1"
        self.done("load", "G", "P=" + self.files({"P": rows.to_pylist()})["P"], "--mode=upsert")
        self.assertEqual(thin_files(self.location), {})


if __name__ == "__main__":
    main()
