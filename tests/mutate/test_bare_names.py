"""In an open graph, a type's name means its label where the type would refuse the write."""

import json

from support.program import ProgramTest, main


class BareNames(ProgramTest):
    def setUp(self):
        super().setUp()
        self.done("init", "G", "--open")
        nodes = "(:P {k: 'a', v: 1}), (:P:X {k: 'b', v: 2}), (:P:X {k: 'c', v: 3}), (:X {k: 'd'})"
        self.done("query", "G", "CREATE " + nodes)
        self.done("query", "G", "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")

    def mutation(self, op, key, **more):
        return "mutate", "G", self.write("m.jsonl", json.dumps({"op": op, "node": "P", "key": key, **more}) + "\n")

    def nodes(self):
        return self.done("query", "G", "MATCH (n) RETURN n.k, n.v ORDER BY n.k", "--format", "csv").out.split()[1:]

    def test_an_update_and_a_delete_find_a_node_of_another_type(self):
        self.done(*self.mutation("update", "b", set={"v": "007"}), env={"SLUICE_CHECK_READS": "1"})
        self.done(*self.mutation("delete", "c"))
        self.refused(8, *self.mutation("delete", "d"))
        self.assertEqual(self.nodes(), ["a,1", "b,007", "d,"])

    def test_an_assertion_keeps_the_type(self):
        self.done(*self.mutation("assert", "b", absent=True))

    def test_a_sync_warns_that_the_label_covers_more_nodes(self):
        done = self.done("load", "G", "P=" + self.write("p.csv", "k,v\na,1\nb,2\n"), "--mode", "sync")
        self.assertRegex(done.err, "warning: P means the label .* also deletes .* write :P")
        self.assertEqual(self.nodes(), ["a,1", "b,2", "d,"])


if __name__ == "__main__":
    main()
