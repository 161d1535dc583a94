"""Diffs, reverts and resolved conflicts do not depend on the types and columns of an open graph."""

from support.program import main
from test_twins import UNIQUE, TwinsTest, content

START = "CREATE (:T {k: 1})"
FIRST_USE = "MATCH (t:T {k: 1}) SET t.n = 1, t:X, t._e = 1 CREATE (t)-[:R]->(:Q {k: 2}), (t)-[:S]->(t)"
USE = "CREATE (t:T {k: %d, n: 5, _e: 2})-[:R]->(:Q) SET t:X"


class History(TwinsTest):
    def head(self, branch: str) -> str:
        return self.graph.log(branch=branch, limit=1)[0].commit

    def test_a_diff_has_values_without_a_column_on_one_side(self) -> None:
        a = self.fork("main", START + ", (:T {k: 2})")
        b = self.fork(a, "MATCH (t {k: 1}) SET t.n = 15, t:X, t._e = 1")
        (forth,), (back,) = self.graph.diff(a, b), self.graph.diff(b, a)
        self.assertEqual((back.before, back.after), (forth.after, dict.fromkeys(["n", "_labels", "_extra"])))
        self.assertIn("(:T {k: 1})  n, _labels, _e", self.done("diff", "g", b, a, "--keys").out)
        self.assertEqual(self.graph.diff_summary(b, a, workers=2)["T"].updated, 1)
        behind = self.fork(b)
        self.assertEqual(self.graph.revert(self.head(a), branch=b).updated, 1)
        self.assertEqual(self.done("merge", "g", b, "--into", behind, "--json").document["updated"], 1)

    def test_a_value_in_another_column_is_no_difference(self) -> None:
        a, b = self.fork("main", "CREATE (:T {n: 1})"), self.fork("main", "CREATE (:T {n: 'x'})")
        self.assertEqual(self.graph.diff(self.merged(a, b), self.merged(b, a)), [])

    def test_a_rule_for_rows_or_for_values(self) -> None:
        base = self.fork("main", START)
        a, b = self.fork(base, "MATCH (t) SET t.v = 1, t.a = 1, t:A"), self.fork(base, "MATCH (t) SET t.v = 2, t.b = 2")
        self.expect(self.merged(b, a, "theirs"), "CREATE (:T {k: 1, v: 2, b: 2})")
        self.expect(self.merged(b, a, "theirs-value"), "CREATE (:T:A {k: 1, v: 2, a: 1, b: 2})")
        self.expect(self.merged(b, a, "ours-value"), "CREATE (:T:A {k: 1, v: 1, a: 1, b: 2})")

    def test_a_rule_for_values_in_a_closed_graph(self) -> None:
        properties = {"k": "int64", **dict.fromkeys("vab", "int64?")}
        self.graph.apply_schema({"open": False, "nodes": {"T": {"key": "k", "properties": properties}}})
        base = self.fork("main", START)
        a, b = self.fork(base, "MATCH (t) SET t.v = 1, t.a = 1"), self.fork(base, "MATCH (t) SET t.v = 2, t.b = 2")
        self.expect(self.merged(b, a, "theirs-value"), "CREATE (:T {k: 1, v: 2, a: 1, b: 2})")
        self.expect(self.merged(b, a, "ours-value"), "CREATE (:T {k: 1, v: 1, a: 1, b: 2})")

    def test_a_reverted_first_use_merges_as_a_deletion(self) -> None:
        start = self.fork("main", START)
        used = self.fork(start, FIRST_USE)
        undone = self.fork(used)
        self.graph.revert(self.head(start), branch=undone)
        heir = self.merged(undone, self.fork(used, "CREATE (:Z);MATCH (z:Z) DELETE z"))  # its files keep the values
        for reverted, base, again in ((undone, start, ""), (undone, used, USE % 4), (heir, used, "")):
            with self.subTest(reverted=reverted, base=base, again=again):
                a, b = self.fork(reverted, again), self.fork(base, USE % 3)
                both = self.merged(a, b), self.merged(b, a)
                for branch in (*both, self.merged(*both)):
                    self.expect(branch, ";".join([START, USE % 3, again]))
        edited = self.fork(used, "MATCH (t:T), (q:Q) SET t.n = 2, q.k = 3")
        self.assertEqual({each.kind for each in self.conflicts(edited, undone)}, {"divergent-update", "delete-update"})
        self.graph.verify()

    def test_siblings_know_the_twins_of_their_parent(self) -> None:
        fact = "MERGE (a:P {k: 'Ada'}) MERGE (a)-[:R {w: 1}]->(a)"
        rename = "MATCH (a:P)-[r]->() SET a.k = 'Bo', r.w = 2"
        for parent in self.fork("main", UNIQUE), "main":
            a, b = self.fork(parent, fact), self.fork(parent, fact)
            expected = content(self.graph, self.fork(a, rename))
            for side in a, b:
                self.graph.merge(side, into=parent)
            self.graph.query(rename, branch=a)
            self.assertEqual({each.kind for each in self.conflicts(a, b)}, {"divergent-insert"})
            self.graph.merge(a, into=b, on_conflict="theirs")
            self.graph.merge(b, into=parent)
            self.assertEqual([content(self.graph, each) for each in (b, parent)], [expected] * 2)

    def test_siblings_merge_after_their_parent_is_deleted(self) -> None:
        pairs = []
        for before, after in ("", ""), (START, ""), (START, START), ("", START):
            parent = self.fork("main", before)
            pairs.append((before, self.fork(parent, "MERGE (:P {k: 1})"), self.fork(parent, "MERGE (:P {k: 1})")))
            self.graph.query(after or "RETURN 1", branch=parent)
            self.graph.delete_branch(parent)
        self.graph.close()
        self.done("gc", "g", "--keep", "1")
        self.graph = self.enterContext(type(self.graph).open(self.path("g")))
        for before, a, b in pairs:
            self.graph.merge(a, into=b)
            self.expect(b, before + ";CREATE (:P {k: 1})")

    def test_one_overwrite_on_two_branches(self) -> None:
        nodes = UNIQUE + ";CREATE (a:P {k: 'a'}), (b:P {k: 'b'})"
        with open(self.path("k.csv"), "w") as file:
            file.write("from,to\na,b\na,b\n")
        for older in ("", ", (b)-[:K]->(a)", ", (a)-[:K]->(b)"):
            base = self.fork("main", nodes + older)
            sides = self.fork(base), self.fork(base)
            for side in sides:
                self.graph.load({":K": self.path("k.csv")}, mode="overwrite", branch=side, workers=0)
            self.assertEqual(self.warning(*sides), "")
            self.expect(sides[1], nodes + ", (a)-[:K]->(b)" * 2)


if __name__ == "__main__":
    main()
