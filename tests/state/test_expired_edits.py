"""Commits compact the expired edits of tables that they do not write, so that gc can remove those log segments."""

from pathlib import Path

import support.package  # noqa: F401
import sluice
from support.program import ProgramTest, main

SCHEMA = {"nodes": {name: {"key": "id", "properties": {"id": "int64", "v": "int64?"}} for name in ("Busy", "Rare")}}
SEGMENT, TURNS = 70, 28  # commits that fill the first segment, and that give each table two turns


class ExpiredEdits(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.graph.query("CREATE (:Busy {id: 1, v: 0}), (:Rare {id: 1, v: 1}), (:Rare {id: 2, v: 2})")
        self.commit(SEGMENT + TURNS)
        self.assertEqual(self.count_folded(), 1, "nothing has expired yet")
        self.graph.gc(keep=1)
        self.first_segment = Path(self.path("G/branches/1/log/1.seg"))
        self.assertTrue(self.first_segment.exists())

    def commit(self, times: int) -> None:
        for _ in range(times):
            self.graph.query("MATCH (b:Busy {id: 1}) SET b.v = b.v + 1")

    def count_folded(self) -> int:
        return len({path.parent for path in Path(self.path("G")).glob("tables/*/lists/*")})

    def read_rare(self, directory: str) -> dict[int, int]:
        self.done("verify", directory)
        with sluice.Graph.open(self.path(directory), write=False) as graph:
            return {row["id"]: row["v"] for row in graph.query("MATCH (r:Rare) RETURN r.id AS id, r.v AS v")}

    def test_the_segment_goes_and_the_rows_stay(self) -> None:
        self.done("backup", "G", "B")
        self.commit(TURNS)
        self.graph.gc(keep=1)
        self.assertFalse(self.first_segment.exists())
        self.done("backup", "G", "B")
        self.assertEqual([self.read_rare(name) for name in "GB"], [{1: 1, 2: 2}] * 2)

    def test_a_damaged_table_fails_no_write_of_another(self) -> None:
        others = set(Path(self.path("G")).glob("tables/*/lists/*"))
        for _ in range(40):
            self.graph.query("MATCH (r:Rare {id: 2}) SET r.v = r.v + 1")
        [lists] = {path.parent for path in Path(self.path("G")).glob("tables/*/lists/*")} - {p.parent for p in others}
        self.commit(3 * SEGMENT)
        self.graph.gc(keep=1)
        for path in lists.iterdir():
            path.write_bytes(b"damaged")
        with sluice.Graph.open(self.path("G")) as self.graph:
            self.commit(TURNS)
            self.assertEqual(self.graph.get("Busy", 1)["v"], 4 * SEGMENT + 2 * TURNS)

    def test_a_branch_still_merges_its_change_of_that_table(self) -> None:
        self.graph.create_branch("work")
        self.graph.query("MATCH (r:Rare {id: 2}) SET r.v = 20", branch="work")
        self.commit(TURNS)
        self.assertEqual(self.count_folded(), 2)
        self.graph.merge("work", delete_source=True)
        self.assertEqual(self.read_rare("G"), {1: 1, 2: 20})


if __name__ == "__main__":
    main()
