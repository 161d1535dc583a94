#!/usr/bin/env python3
"""Maintenance costs what changed: optimize and index rewrite by size class, and gc frees what they replaced."""

import json
import os
import random
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from support.program import ProgramTest, main, seed_of_run
from support.stored_text import files_holding

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "text": "string?"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {}}},
}
TEXT = "x" * 3000  # so that 100 rows are too many to be rewritten for nothing


class SizeClasses(ProgramTest):
    leaks = False

    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.next_key = 0

    def add(self, rows):
        keys = range(self.next_key, self.next_key + rows)
        self.next_key += rows
        self.write("p.csv", "id,text\n" + "".join(f"{key},{TEXT}\n" for key in keys))
        self.load("P=p.csv", "--no-compress")  # so that a file's size shows its rows

    def files(self, directory):
        tables = self.path("G/tables")
        return {
            name: os.path.getsize(os.path.join(at, name))
            for at, _, names in os.walk(tables)
            if os.path.basename(at) == directory
            for name in names
        }

    def classes(self):
        """The fragments that gc leaves, in hundreds of rows."""
        self.done("gc", "G", "--keep", "1")
        return sorted((size // (100 * len(TEXT)) for size in self.files("fragments").values()), reverse=True)

    def holders(self, value):
        return len(files_holding(self.path("G"), value))

    def mutate(self, *records):
        self.write("m.jsonl", "".join(json.dumps(record) + "\n" for record in records))
        result = self.finish(self.start("mutate", "G", "m.jsonl"))
        self.assertEqual(result.code, 0, result.err)

    def keys(self):
        return sorted(row["id"] for row in self.rows("P", "G", "--columns", "id"))

    def needs_failpoints(self):
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")

    def test_equal_loads_merge_like_a_binary_counter(self):
        for loads in range(1, 13):
            self.add(100)
            self.done("optimize", "G")
            self.assertEqual(self.classes(), [bit for bit in (8, 4, 2, 1) if loads & bit])
        self.assertEqual([row["id"] for row in self.rows("P", "G", "--columns", "id")], list(range(1200)))
        self.clean()

    def test_any_sizes_leave_few_fragments_and_nothing_for_the_next_run(self):
        dice = random.Random(seed_of_run())
        for _ in range(4):
            for _ in range(dice.randint(1, 4)):
                self.add(dice.choice((1, 30, 100, 250, 700)))
            self.done("optimize", "G")
            self.assertIsNone(self.done("optimize", "G", "--json").document["commit"])
            self.assertLessEqual(len(self.classes()), 2 * (self.next_key // 50 + 1).bit_length())
        self.assertEqual([row["id"] for row in self.rows("P", "G", "--columns", "id")], list(range(self.next_key)))

    def test_a_large_fragment_with_deleted_rows_is_rewritten_beside_a_small_one(self):
        self.add(500)
        self.add(10)
        self.assertIsNone(self.done("optimize", "G", "--json").document["commit"])
        self.mutate(*({"op": "delete", "node": "P", "key": key} for key in range(100)))
        self.done("optimize", "G")
        self.assertEqual(self.classes(), [4])

    def test_a_purge_rewrites_a_fragment_of_any_class(self):
        rows = "".join(f"{-2 - i},{TEXT}\n" for i in range(500))
        self.load("P=" + self.write("p.csv", "id,text\n-1,secret\n" + rows), "--no-compress")
        self.add(100)
        self.mutate({"op": "delete", "node": "P", "key": -1})
        self.done("optimize", "G")
        self.assertEqual((self.classes(), self.holders(b"secret")), ([5, 1], 1))
        self.done("optimize", "G", "--purge")
        self.assertEqual((self.classes(), self.holders(b"secret")), ([6], 0))

    def test_the_fragments_of_one_load_are_combined(self):
        self.environment["SLUICE_TEST_CHUNK"] = str(400 * len(TEXT))
        self.add(500)
        self.assertEqual(len(self.classes()), 2)
        self.done("optimize", "G")
        self.assertEqual(self.classes(), [5])

    def test_index_keeps_adjacency_that_outweighs_the_new_edges(self):
        self.load("P=" + self.write("p.csv", "id\n" + "".join(f"{key}\n" for key in range(1000))))
        covers = []
        for edges in (60_000, 1000, 1000, 60_000):
            self.write("k.csv", "from,to\n" + "".join(f"{i % 997},{i * 7 % 1000}\n" for i in range(edges)))
            self.load("K=k.csv")
            self.done("index", "G")
            self.assertIsNone(self.done("index", "G", "--json").document["commit"])
            self.done("gc", "G", "--keep", "1")
            covers.append(set(self.files("indexes")))
        self.assertEqual([len(files) for files in covers], [2, 4, 4, 2])
        self.assertEqual(covers[1] & covers[2], covers[0])
        self.clean()

    def with_row_id_columns(self):
        """Two fragments that a state needs until the edit that replaces them is folded."""
        for rows in (100, 100, 50, 50):
            self.add(rows)
            self.done("optimize", "G")
        self.assertEqual(self.classes(), [2, 1])
        self.add(100)

    def test_gc_frees_replaced_fragments_beside_a_writer(self):
        self.needs_failpoints()
        self.with_row_id_columns()
        process = self.start("optimize", "G", "--json", env={"SLUICE_FAILPOINT": "maintain.after_edits=stop"})
        stopped = self.stopped_worker(process)
        try:
            self.mutate({"op": "delete", "node": "P", "key": 7}, {"op": "insert", "node": "P", "set": {"id": -1}})
            self.mutate({"op": "update", "node": "P", "key": 250, "set": {"text": "new"}})
        finally:
            os.kill(stopped, signal.SIGCONT)
        commit = self.finish(process).document["commit"]["id"]
        self.assertEqual(self.done("log", "G", "-n", "1", "--json").document["commit"], commit)
        self.assertEqual(self.classes(), [4])
        self.mutate({"op": "delete", "node": "P", "key": 8})  # its record must not join those before the optimize
        self.assertEqual(self.keys(), [key for key in range(-1, 400) if key not in (7, 8)])
        self.assertEqual(self.done("get", "G", "P", "250", "--json").document["text"], "new")
        self.clean()

    def test_the_next_optimize_frees_what_a_recovered_one_replaced(self):
        self.needs_failpoints()
        self.with_row_id_columns()
        self.run_program("optimize", "G", env={"SLUICE_FAILPOINT": "arm.after=killpool"})
        self.done("recover", "G")
        self.assertEqual(self.classes(), [4, 2, 1])
        self.done("optimize", "G")
        self.assertEqual(self.classes(), [4])
        self.assertIsNone(self.done("optimize", "G", "--json").document["commit"])
        self.assertEqual(self.keys(), list(range(400)))
        self.clean()


if __name__ == "__main__":
    main()
