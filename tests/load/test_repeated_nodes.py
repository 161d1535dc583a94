"""An upsert that names a node under several labels never discards a value silently."""

from support.program import ProgramTest, main


class RepeatedNodes(ProgramTest):
    def setUp(self):
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE CONSTRAINT FOR (n:P) REQUIRE n.k IS UNIQUE")
        self.first = ":P:A=" + self.write("a.jsonl", '{"k": "x", "a": 1}\n{"k": "y"}\n')

    def upsert(self, text, *words):
        return self.run_program("load", "G", self.first, ":P:B=" + self.write("b.csv", text), "--mode=upsert", *words)

    def nodes(self):
        text = "MATCH (n:A) RETURN [n.k, n.a, n.b, n:B] AS row ORDER BY n.k"
        return [line["row"] for line in self.done("query", "G", text, "--json").lines]

    def test_the_last_row_applies(self):
        self.upsert("k,a,b\nx,2,3\n")
        self.assertEqual(self.nodes(), [["x", 2, 3, True], ["y", None, None, False]])

    def test_a_row_that_would_discard_a_value_is_refused(self):
        self.assertRegex(self.upsert("k,b\ny,3\nx,2\n").err, r"b.csv:3.*:P:A names this node too.* column a")
        self.assertEqual(self.nodes(), [])
        self.done("load", "G", self.first, "--mode=upsert")
        self.done("load", "G", ":P:B=b.csv", "--mode=upsert")
        self.assertEqual(self.nodes(), [["x", 1, 2, True], ["y", None, 3, True]])

    def test_so_is_a_later_row_of_the_same_name(self):
        third, fourth = ":P:B=" + self.write("c.csv", "k,b\nx,4\n"), ":P:C=" + self.write("d.csv", "k\nz\n")
        self.assertRegex(self.upsert("k,a,c\nx,2,3\n", third, fourth).err, r"c.csv:2.*:P:A names .* column a")
        self.write("c.csv", "k,a,b\nx,5,4\n")
        self.upsert("k,a,c\nx,2,3\n", third, fourth)
        self.assertEqual(self.nodes()[0], ["x", 5, 4, True])

    def test_such_a_row_can_be_skipped(self):
        self.upsert("k,b\nx,2\ny,3\n", "--on-error=skip", "--rejects=bad")
        self.assertEqual(self.nodes(), [["x", 1, None, False], ["y", None, 3, True]])
        self.assertIn("x,2", self.read("bad"))


if __name__ == "__main__":
    main()
