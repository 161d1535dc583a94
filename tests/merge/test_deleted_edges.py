"""An edge that a merge deletes does not keep its node, on any route of the check for orphaned edges.

The sizes choose the route. SLUICE_TEST_BULK cannot, because it also turns off the lookups of a large merge.
"""

import shutil

from support.program import ProgramTest, main

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}},
    "edges": {"L": {"from": "P", "to": "P", "key": [], "properties": {"w": "int64"}}},
}
FEW, MANY = 100, 4200  # deleted nodes: a merge of over 4,096 checks only the edges that the target has written
ROUTES = ((FEW, 1), (MANY, 1), (MANY, 1000))  # deleted nodes, and written edges: one is looked up, many are hashed
SET = "MATCH ()-[l:L]->() SET l.w = {}"


class DeletedEdges(ProgramTest):
    def fork(self, nodes, edges):
        """The first nodes have an edge to node 0. The branch b deletes all other nodes, and so all edges."""
        shutil.rmtree(self.path("G"), ignore_errors=True)
        self.init(SCHEMA)
        self.query(f"UNWIND range(0, {nodes}) AS id CREATE (:P {{id: id}})")
        self.add_edges(edges)
        self.done("branch", "create", "G", "b")
        self.query("MATCH (p:P) WHERE p.id > 0 DETACH DELETE p", "--branch", "b")

    def query(self, statement, *words):
        return self.done("query", "G", statement, "--format", "csv", *words).out.split()[1:]

    def add_edges(self, count):
        self.query(f"MATCH (a:P), (b:P {{id: 0}}) WHERE a.id > 0 AND a.id <= {count} CREATE (a)-[:L {{w: 0}}]->(b)")

    def assert_only_one_node(self):
        self.assertEqual(self.query("MATCH (p:P) RETURN p.id"), ["0"])
        self.assertEqual(self.done("count", "G", "L").out.strip(), "0")
        self.done("verify", "G")

    def test_the_target_has_changed_the_edges_and_changed_them_back(self):
        for nodes, edges in ROUTES:
            with self.subTest(nodes=nodes, edges=edges):
                self.fork(nodes, edges)
                self.query(SET.format(1))
                self.query(SET.format(0))
                self.done("merge", "G", "b")
                self.assert_only_one_node()

    def test_the_target_has_the_same_edges_under_other_row_ids(self):
        for nodes, edges in ROUTES:
            with self.subTest(nodes=nodes, edges=edges):
                self.fork(nodes, edges)
                self.query("MATCH ()-[l:L]->() DELETE l")
                self.add_edges(edges)
                self.done("merge", "G", "b")
                self.assert_only_one_node()

    def test_changed_edges_keep_their_nodes_unless_the_deletion_wins(self):
        for nodes, edges in ROUTES:
            with self.subTest(nodes=nodes, edges=edges):
                self.fork(nodes, edges)
                self.query(SET.format(1))
                refused = self.run_program("merge", "G", "b", "--on-conflict", "ours")
                self.assertNotEqual(refused.code, 0)
                self.assertIn("P 1 still has edges of type L", refused.out + refused.err)
                self.done("merge", "G", "b", "--on-conflict", "theirs")
                self.assert_only_one_node()


if __name__ == "__main__":
    main()
