"""On an object store, loads merge fragments beside other loads, but never under an optimize."""

from s3.graphs import GraphTest
from support.program import main

ROWS = 300


class Compaction(GraphTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        for number in range(8):
            self.load(self.people(number * ROWS, ROWS), graph=self.graph)

    def expect(self, loads: int, fragments: int) -> None:
        self.done("gc", self.graph, "--keep", "1")
        self.assertEqual(sum(key.endswith(".arrow") for key in self.objects()), fragments)
        self.assertEqual(self.ids(), list(range(loads * ROWS)))
        self.clean(self.graph)

    def test_the_lease_of_another_load_is_no_obstacle(self) -> None:
        resume = self.stopped_at("load.after_fragment_sync", "load", self.graph, self.people(8 * ROWS, ROWS))
        self.beside("load", self.graph, self.people(9 * ROWS, ROWS))
        self.beside("gc", self.graph, "--keep", "1")
        self.assertEqual(sum(key.endswith(".arrow") and key.count(".") == 2 for key in self.objects()), 1)
        self.assertEqual(resume().code, 0)
        self.expect(loads=10, fragments=3)

    def test_a_merge_yields_to_an_optimize_that_began_meanwhile(self) -> None:
        load = self.stopped_at("compact.after_merge", "load", self.graph, self.people(8 * ROWS, ROWS))
        optimize = self.stopped_at("maintain.after_edits", "optimize", self.graph)
        self.assertEqual((load().code, optimize().code), (0, 0))
        self.expect(loads=9, fragments=2)

    def test_an_emptied_type_stays_plain(self) -> None:
        self.done("optimize", self.graph, "--no-compress")
        self.load(self.people(0, 0), "--mode", "overwrite", "--max-deleted", "100%", graph=self.graph)
        self.load(self.people(0, ROWS), graph=self.graph)
        self.assertIsNone(self.done("optimize", self.graph, "--no-compress", "--json").document["commit"])
        self.expect(loads=1, fragments=1)


if __name__ == "__main__":
    main()
