"""While history keeps the files that compaction replaces, it copies a loaded row about once."""

from pathlib import Path

import pyarrow
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}, "edges": {"E": {"from": "N", "to": "N"}}}
ROWS = 300


class RetainedCopies(ProgramTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"), SCHEMA)
        self.addCleanup(self.graph.close)
        self.rows_loaded = 0

    def append(self, loads: int, rows: int = ROWS, branch: str = "main") -> None:
        for _ in range(loads):
            keys = range(self.rows_loaded, self.rows_loaded + rows)
            self.graph.load({"N": pyarrow.table({"id": keys})}, workers=0, branch=branch)
            self.rows_loaded += rows

    def count_fragments(self, branch: str = "main") -> int:
        branches = self.done("status", "G", "--json").document["branches"]
        return int(next(each for each in branches if each["branch"] == branch)["types"][0]["fragments"])

    def list_copies(self) -> list[int]:
        """The rows of each merged file on disk."""
        paths = Path(self.path("G")).glob("tables/*/fragments/*.*.arrow")
        return sorted(pyarrow.ipc.open_file(path).read_all().num_rows for path in paths)

    def expect_rows(self) -> None:
        self.assertEqual(self.graph.to_arrow("N")["id"].to_pylist(), list(range(self.rows_loaded)))
        self.clean()

    def test_groups_grow_with_the_table_and_merge_when_history_expires(self) -> None:
        self.append(97)
        self.assertEqual(self.list_copies(), [8 * ROWS] * 9 + [16 * ROWS])
        self.assertEqual(self.count_fragments(), 10 + 9)
        self.assertEqual(self.graph.to_arrow("N", at=50).num_rows, 49 * ROWS)
        self.graph.gc(keep=1)
        self.append(8)
        self.assertEqual(self.count_fragments(), 2)
        self.expect_rows()

    def test_a_graph_that_expires_its_history_merges_its_copies(self) -> None:
        for _ in range(3):
            self.append(9)
            self.graph.gc(keep=1)
        self.graph.create_branch("new")
        self.append(7, branch="new")  # which has no boundary of its own
        self.assertEqual(self.count_fragments("new"), 3)

    def test_a_large_table_has_room_for_more_copies_of_its_small_loads(self) -> None:
        self.append(1, 400 * ROWS)
        self.append(41)
        self.assertLessEqual(self.count_fragments(), 5)
        self.assertLess(sum(self.list_copies()), self.rows_loaded)

    def test_small_commits_between_the_loads_do_not_keep_them_apart(self) -> None:
        for _ in range(20):
            self.append(3)
            self.graph.query("CREATE (:N {id: $id})", {"id": self.rows_loaded})
            self.rows_loaded += 1
        self.assertLessEqual(self.count_fragments(), 20)
        self.assertLessEqual(sum(self.list_copies()), self.rows_loaded * 8 // 7)
        self.expect_rows()

    def test_groups_also_grow_if_most_rows_of_each_load_are_deleted(self) -> None:
        for _ in range(120):
            first = self.rows_loaded
            self.append(1, 600)
            self.graph.query("MATCH (n:N) WHERE n.id >= $first AND n.id < $first + 330 DELETE n", {"first": first})
        self.assertLessEqual(self.count_fragments(), 25)
        self.assertEqual(self.graph.to_arrow("N").num_rows, 120 * 270)
        self.clean()

    def test_a_copy_of_narrow_rows_compresses_their_ids(self) -> None:
        self.append(17, 4000)
        sizes = sorted(path.stat().st_size for path in Path(self.path("G")).glob("tables/*/fragments/*.*.arrow"))
        self.assertEqual([size // (8 * 4000) for size in sizes], [9, 32])  # the first copy was not rationed
        self.expect_rows()

    def load_edges(self, loads: int, rows: int) -> None:
        """The nodes of each load leave a gap in the row ids of the edges."""
        for _ in range(loads):
            keys = range(self.rows_loaded, self.rows_loaded + rows)
            edges = pyarrow.table({"from": keys, "to": keys})
            self.graph.load({"N": pyarrow.table({"id": keys}), "E": edges}, workers=0)
            self.rows_loaded += rows

    def read_id_ranges(self) -> list[bytes]:
        """Of the copies of edges that list them."""
        files = (pyarrow.ipc.open_file(path) for path in Path(self.path("G")).glob("tables/*/fragments/*.*.arrow"))
        edges = [file for file in files if "from" in file.schema.names]
        return [text for file in edges if (text := file.metadata.get(b"sluice.id_ranges"))]

    def test_edges_keep_their_ids_in_a_copy_that_lists_them(self) -> None:
        self.load_edges(15, 3000)
        self.graph.query("MATCH (:N {id: 40000})-[e]->() DELETE e")
        by_hop = "MATCH (n:N)-[e]->() WHERE n.id IN [0, 30000, 32999, 33000, 39999, 40001] RETURN elementId(e) AS id"
        before, hops = self.graph.to_arrow("E", columns=["_row_id", "from"]), self.graph.query(by_hop).to_arrow()
        self.assertEqual(self.read_id_ranges(), [])
        self.load_edges(2, 3000)
        (ranges,) = self.read_id_ranges()
        self.assertEqual(ranges.count(b"+"), 8)
        self.assertTrue(self.graph.to_arrow("E", columns=["_row_id", "from"]).slice(0, len(before)).equals(before))
        self.assertEqual(self.graph.query(by_hop).to_arrow(), hops)
        for each in hops["id"].to_pylist():
            self.graph.query("MATCH ()-[e]->() WHERE elementId(e) = $id DELETE e", {"id": each})
        self.assertEqual(self.graph.count("E"), self.rows_loaded - 1 - 6)
        self.assertEqual(self.graph.query(by_hop).to_arrow().num_rows, 0)
        self.clean()

    def test_row_ids_with_many_gaps_are_not_listed(self) -> None:
        self.load_edges(15, 3000)
        self.graph.query("MATCH (n:N)-[e]->() WHERE n.id % 100 = 0 DELETE e")
        self.load_edges(2, 3000)
        self.assertEqual((len(self.list_copies()), self.read_id_ranges()), (4, []))


if __name__ == "__main__":
    main()
