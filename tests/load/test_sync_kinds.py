"""A sync's --where covers values of its constant's kind, whichever type their property's column has."""

from support.program import ProgramTest, main


class SyncKinds(ProgramTest):
    def create(self, graph, flag, other, values):
        """Nodes 1, 2, ... of :P get the values, after a node of :O has got `other`."""
        self.done("init", graph, flag)
        self.done("query", graph, f"CREATE (:O {{v: {other}}})")
        nodes = ", ".join(f"(:P {{k: {k}, v: {v}}})" for k, v in enumerate(values, 1))
        self.done("query", graph, f"CREATE {nodes}")
        self.done("query", graph, "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")

    def sync(self, graph, where, rows=""):
        return "load", graph, ":P=" + self.write("p.csv", "k,v\n" + rows), "--mode", "sync", "--where", where

    def keys(self, graph):
        printed = self.done("query", graph, "MATCH (p:P) RETURN p.k ORDER BY p.k", "--format", "csv")
        return [int(key) for key in printed.out.split()[1:]]

    def test_a_constant_that_the_column_cannot_hold(self):
        for number, (where, left) in enumerate(
            {
                "v < 2.5": [3, 4, 5],
                "v = x": [1, 2, 3, 5],
                "v in (3, x)": [1, 2, 5],
                "v starts_with x or v = 1": [2, 3, 5],
                "v > 1.2 and v < 3.5": [1, 4, 5],
            }.items()
        ):
            with self.subTest(where):
                self.create(f"G{number}", "--open", 0, [1, 1.5, 3, "'x'", "null"])
                self.done(*self.sync(f"G{number}", where), "--max-deleted", "100%")
                self.assertEqual(self.keys(f"G{number}"), left)

    def test_another_label_does_not_decide_what_a_shared_type_covers(self):
        for number, (other, same, different, cell) in enumerate(
            [(1, "'x'", "'y'", "x"), ("'x'", 1, 2, "1"), (1, "'7'", "'8'", "7"), (1, 1, "null", "1")]
        ):
            with self.subTest(other=other, same=same):
                self.create(f"G{number}", "--shared-types", other, [same, same, different])
                self.done(*self.sync(f"G{number}", f"v = {cell}", f"1,{cell}\n"))
                self.assertEqual(self.keys(f"G{number}"), [1, 3])
                self.assertEqual(self.done("count", f"G{number}", ":O").out.split(), ["1"])

    def test_a_mistyped_constant_deletes_nothing(self):
        self.create("G", "--open", 0, [10, 1.5])
        self.assertIn("not a valid int64", self.refused(2, *self.sync("G", "v != 1O")).err)
        self.refused(4, *self.sync("G", "v = 1O", "1,10\n"))
        self.assertEqual(self.keys("G"), [1, 2])


if __name__ == "__main__":
    main()
