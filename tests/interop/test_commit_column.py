#!/usr/bin/env python3
"""A plain fragment of narrow rows compresses only its row ids and commit ids, and remains a standard Arrow file."""

import glob
import os
import uuid

import pyarrow as pa

from support.program import ProgramTest, main

ROWS, BATCH = 40_000, 65_536


def schema_of(kind: str) -> dict[str, object]:
    return {"nodes": {"N": {"key": "id", "properties": {"id": "int64", "v": kind}}}}


class CommitColumn(ProgramTest):
    leaks = False

    def setUp(self) -> None:
        super().setUp()
        self.commits: list[str] = []

    def combine(self, loads: int) -> str:
        """Loads and optimizes. Checks the only fragment, and returns its path."""
        for _ in range(loads):
            keys = range(len(self.commits) * ROWS, (len(self.commits) + 1) * ROWS)
            self.write("n.csv", "id,v\n" + "".join(f"{key},{key % 3 or ''}\n" for key in keys))
            self.commits.append(self.load("N=n.csv")["commit"]["id"])
        self.done("optimize", "G", "--no-compress")
        self.done("gc", "G", "--keep", "1")
        self.clean()
        (path,) = glob.glob(self.path("G/tables/*/fragments/*"))
        table = pa.ipc.open_file(path).read_all()
        self.assertTrue(table["id"].to_pylist() == list(range(len(self.commits) * ROWS)))
        self.assertEqual(table["v"].null_count, (len(table) + 2) // 3)
        for number, commit in enumerate(self.commits):
            stored = table["_commit"].slice(number * ROWS, ROWS).unique()
            self.assertEqual(stored.to_pylist(), [uuid.UUID(commit).bytes])
        return path

    def test_the_other_columns_stay_plain_through_a_second_rewrite(self) -> None:
        self.init(schema_of("int32?"))
        for rows in 2 * ROWS, 4 * ROWS:
            size = os.path.getsize(self.combine(2))
            self.assertAlmostEqual(size, rows * (8 + 4 + 1) + rows // 8, delta=rows)

    def test_a_conflict_names_the_commit_of_such_a_row(self) -> None:
        self.init(schema_of("int32?"))
        self.done("branch", "create", "G", "side")
        self.combine(2)
        self.load("N=" + self.write("side.csv", f"id,v\n{BATCH},7\n"), "--branch", "side")
        merged = self.run_program("merge", "G", "side", "--json")
        self.assertIn(self.commits[1], merged.out + merged.err)

    def test_decimals_keep_their_alignment(self) -> None:
        self.init(schema_of("decimal(9,0)?"))
        table = pa.ipc.open_file(pa.memory_map(self.combine(2))).read_all()
        self.assertEqual([chunk.buffers()[1].address % 16 for chunk in table["v"].chunks], [0, 0])


if __name__ == "__main__":
    main()
