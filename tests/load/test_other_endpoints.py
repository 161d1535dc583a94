"""A sync of a relationship type by its bare name deletes none between other labels than its inputs connect."""

from support.program import ProgramTest, main

FILES = {"P.csv": "P),:END_ID(P)\n2,1\n", "Q.csv": "Q),:END_ID(Q)\n4,3\n", "none.csv": "P),:END_ID(P)\n"}


class OtherEndpoints(ProgramTest):
    layout: tuple[str, ...] = ()

    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open", *self.layout)
        self.done("query", "G", "CREATE (:P {id: 1})-[:K]->(:P {id: 2}), (:Q:S {id: 5})-[:K]->(:Q:S {id: 6})")
        self.done("query", "G", "CREATE (:Q {id: 3}), (:Q {id: 4})")
        for label in "PQ":
            self.done("query", "G", f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE")
        for name, text in FILES.items():
            self.write(name, ":START_ID(" + text)

    def edges(self) -> list[str]:
        found = self.done("query", "G", "MATCH (a)-[:K]->(b) RETURN a.id, b.id", "--format", "csv")
        return sorted(found.out.split()[1:])

    def test_an_empty_file_does_not_hide_the_others(self) -> None:
        for inputs in ["K=P.csv"], ["K=none.csv", "K=P.csv"], ["K=P.csv", "K=none.csv"]:
            refusal = self.run_program("load", "G", *inputs, "--mode", "sync", "--max-deleted", "100%")
            self.assertIn("write [:K]=FILE", refusal.err)
        self.assertEqual(self.edges(), ["1,2", "5,6"])
        self.done("load", "G", "[:K]=P.csv", "--mode", "sync", "--max-deleted", "100%")
        self.assertEqual(self.edges(), ["2,1"])

    def test_any_file_of_the_name_may_connect_the_labels(self) -> None:
        self.done("load", "G", "K=P.csv", "K=Q.csv", "--mode", "sync", "--max-deleted", "100%")
        self.assertEqual(self.edges(), ["2,1", "4,3"])

    def test_new_nodes_count_by_the_labels_of_their_input(self) -> None:
        self.write("P.csv", "from,to\n7,8\n")
        nodes = ":P=" + self.write("p.csv", "id\n1\n2\n7\n8\n"), ":Q=" + self.write("q.csv", "id\n3\n4\n5\n6\n9\n")
        for mode in "sync", "overwrite":
            self.assertIn("write [:K]=FILE", self.refused(2, "load", "G", *nodes, "K=P.csv", "--mode", mode).err)
        self.write("P.csv", "from,to\n7,8\n9,3\n")
        self.done("load", "G", *nodes, "K=P.csv", "--mode", "sync")
        self.assertEqual(self.edges(), ["7,8", "9,3"])

    def test_another_relationship_type_does_not_hide_the_others(self) -> None:
        self.assertIn("write [:K]=FILE", self.refused(2, "load", "G", "K=P.csv", "L=Q.csv", "--mode", "sync").err)

    def test_many_rows_are_judged_alike(self) -> None:
        self.write("P.csv", "from,to\n" + "2,1\n" * 3000)
        self.assertIn("write [:K]=FILE", self.refused(2, "load", "G", "K=P.csv", "--mode", "sync").err)
        self.write("P.csv", "from,to\n" + "2,1\n" * 3000 + "4,3\n")
        self.done("load", "G", "K=P.csv", "--mode", "sync")
        self.assertEqual(set(self.edges()), {"2,1", "4,3"})

    def test_a_name_with_the_labels_keeps_the_others(self) -> None:
        self.done("load", "G", "P_K_P=P.csv", "--mode", "sync")
        self.assertEqual(self.edges(), ["2,1", "5,6"])


class OtherEndpointsInSharedTypes(OtherEndpoints):
    layout = ("--shared-types",)


if __name__ == "__main__":
    main()
