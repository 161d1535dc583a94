#!/usr/bin/env python3
"""A sync or an overwrite of a type without a key merges through a push as it does on a branch."""

from replica.replicas import ReplicaTest
from support.program import main

DELETE = "MATCH (:P {id: 2})-[e]->() DELETE e"
INSERT = "MATCH (a:P {id: 3}), (b:P {id: 1}) CREATE (a)-[:E {w: %d}]->(b)"


class Replacements(ReplicaTest):
    def setUp(self):
        super().setUp()
        self.done("import", "G", "P=" + self.write("n.csv", "id,v\n1,0\n2,0\n3,0\n"), self.edges("1,2,1", "2,3,1"))

    def edges(self, *rows):
        return "E=" + self.write("e.csv", "\n".join(("from,to,w", *rows, "")))

    def clone(self, *names):
        for name in names:
            self.done("clone", "G", name)

    def weights(self, graph="G"):
        return sorted(row["w"] for row in self.done("scan", graph, "E", "--json").lines)

    def check_conflict(self, kind, *words):
        result = self.run_program(*words)
        self.assertEqual((result.code, f"conflict {kind}" in result.out + result.err), (3, True), result.out)

    def test_a_deletion_and_an_update_outlive_a_pushed_overwrite(self):
        self.clone("A", "B")
        self.done("import", "A", self.edges("1,2,1", "2,3,1"), "--mode", "overwrite")
        self.push()
        self.done("query", "B", DELETE)
        self.done("query", "B", "MATCH (:P {id: 1})-[e]->() SET e.w = 7")
        self.push("B", "--merge")
        self.assertEqual(self.weights(), [7])

    def test_also_if_recovery_has_published_the_push(self):
        self.clone("A", "B")
        self.done("import", "A", self.edges("1,2,1", "2,3,1"), "--mode", "overwrite")
        self.assertLess(self.run_program("push", "A", env={"SLUICE_FAILPOINT": "arm.after=kill@2"}).code, 0)
        self.done("recover", "G")
        self.assertEqual(self.log("G")[0][1], "merge")
        self.done("query", "B", DELETE)
        self.push("B", "--merge")
        self.assertEqual(self.weights(), [1])

    def test_an_overwrite_that_has_expired_is_a_conflict(self):
        self.clone("A", "B")
        self.done("import", "A", self.edges("1,2,1", "2,3,1"), "--mode", "overwrite")
        self.push()
        self.done("query", "G", "MATCH (p:P) SET p.v = 1")
        self.done("gc", "G", "--keep", "1")
        self.done("query", "B", DELETE)
        self.check_conflict("divergent-replace", "push", "B", "--merge")
        self.push("B", "--merge", "--on-conflict", "ours")
        self.assertEqual(self.weights(), [1])

    def test_two_syncs_that_gc_has_forgotten_double_no_edge(self):
        self.clone("A")
        for graph, weight in ("G", 8), ("A", 9):
            self.done("branch", "create", graph, "side")
            self.done("import", graph, self.edges(f"1,2,{weight}", "2,3,1"), "--mode", "sync", "--branch", "side")
            self.done("merge", graph, "side", "--delete-source")
            self.done("query", graph, "MATCH (p:P) SET p.v = 1")
            self.done("gc", graph, "--keep", "1")
        self.assertEqual(self.run_program("pull", "A").out.count("conflict divergent-replace"), 1)
        self.done("pull", "A", "--on-conflict", "theirs")
        self.assertEqual(self.weights("A"), [1, 8])

    def test_nor_a_node(self):
        self.done("import", "G", self.write("L.csv", "a,v\nx,1\ny,5\n"), "--key", "L=")
        self.clone("A")
        for graph, value in ("G", 2), ("A", 3):
            nodes = self.write("L.csv", f"a,v\nx,{value}\ny,5\n")
            self.done("branch", "create", graph, "side")
            self.done("import", graph, nodes, "--mode", "sync", "--branch", "side")
            self.done("merge", graph, "side", "--delete-source")
            self.done("query", graph, f"MATCH (p:P {{id: {value}}}) SET p.v = 1")
            self.done("gc", graph, "--keep", "1")
        self.check_conflict("divergent-replace", "pull", "A")
        for options, values in (
            (("--on-conflict", "theirs"), [2, 5]),
            (("--on-conflict", "ours"), [3, 5]),
            (("--allow", "replacement-doubtful"), [2, 3, 5]),
        ):
            self.done("branch", "create", "A", options[1])
            self.done("pull", "A", "--branch", options[1], *options)
            found = self.done("scan", "A", "L", "--branch", options[1], "--json").lines
            self.assertEqual(sorted(row["v"] for row in found), values)

    def test_an_assumed_replacement_can_be_denied(self):
        self.clone("A")
        self.done("query", "G", INSERT % 5)
        self.done("query", "G", "MATCH (p:P) SET p.v = 1")
        self.done("gc", "G", "--keep", "1")
        self.done("import", "A", self.edges("1,2,1", "2,3,1", "3,1,6"), "--mode", "sync")
        self.assertIn("--allow replacement-doubtful", self.failure("pull", "A")["hint"])
        self.done("pull", "A", "--allow", "replacement-doubtful")
        self.assertEqual(self.weights("A"), [1, 1, 5, 6])

    def test_a_sync_that_the_origin_has_merged_meets_a_deletion(self):
        self.clone("A")
        self.done("branch", "create", "G", "side")
        self.done("import", "G", self.edges("1,2,1", "2,3,8"), "--mode", "sync", "--branch", "side")
        self.done("merge", "G", "side")
        self.done("query", "A", DELETE)
        self.check_conflict("divergent-replace", "pull", "A")

    def test_syncs_that_were_pushed_to_two_branches_meet(self):
        for name, weight in ("A", 8), ("B", 9):
            self.done("branch", "create", "G", name)
            self.done("clone", "G", name, "--branch", name)
            self.done("import", name, self.edges(f"1,2,{weight}", "2,3,1"), "--mode", "sync")
            self.push(name)
        self.done("merge", "G", "A")
        self.check_conflict("divergent-replace", "merge", "G", "B")

    def test_a_pushed_insert_is_no_replacement(self):
        self.clone("A", "B", "C")
        self.done("query", "B", INSERT % 5)
        self.push("B")
        for name, weight in ("A", 5), ("C", 6):
            self.done("import", name, self.edges("1,2,1", "2,3,1", f"3,1,{weight}"), "--mode", "sync")
        self.check_conflict("look-alike", "pull", "A")
        self.done("pull", "A", "--keep-apart")
        self.done("pull", "C")
        self.assertEqual((self.weights("A"), self.weights("C")), ([1, 1, 5, 5], [1, 1, 5, 6]))


if __name__ == "__main__":
    main()
