"""An upsert that names a node under several labels applies its rows in order."""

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

    def test_a_row_keeps_what_earlier_ones_gave(self):
        for words in (["--on-error=skip"], []):
            self.done("query", "G", "MATCH (n) DELETE n")
            self.assertEqual(self.upsert("k,b\ny,3\nx,2\n", *words).code, 0)
            self.assertEqual(self.nodes(), [["x", 1, 2, True], ["y", None, 3, True]])

    def test_so_does_a_later_row_of_the_same_name(self):
        third, fourth = ":P:B=" + self.write("c.csv", "k,b\nx,4\n"), ":P:C=" + self.write("d.csv", "k\nz\n")
        self.upsert("k,a,c\nx,2,3\n", third, fourth)
        self.assertEqual(self.nodes()[0], ["x", 2, 4, True])


if __name__ == "__main__":
    main()
