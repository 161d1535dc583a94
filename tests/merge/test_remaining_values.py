"""Values under the name of a property that one branch has dropped or renamed are a conflict. A revert is no drop."""

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice


class RemainingValues(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), {"open": True}))
        self.graph.query("CREATE (a:P {k: 'a', v: 1})-[:R {v: 1}]->(a), (:P:X {k: 'c'}), (:O {k: 'o', v: 5})")

    def diverge(self, new_name: str | None, type: str = "P") -> None:
        """Creates `side`, and then renames `v` on main, or with None drops it."""
        self.graph.create_branch("side")
        self.change("main", new_name, type)

    def change(self, branch: str, new_name: str | None, type: str = "P") -> None:
        schema = self.graph.schema(branch=branch)
        properties = {**schema["nodes"], **schema["edges"]}[type]["properties"]
        del properties["v"]
        if new_name:
            properties[new_name] = {"type": "int64?", "renamed_from": "v"}
        self.graph.apply_schema(schema, allow_data_loss=True, branch=branch)

    def head(self) -> str:
        return self.graph.log(limit=1)[0].commit

    def diverge_by_revert(self, first_use: str) -> None:
        """Runs a statement that adds a column, creates `side`, and then reverts the statement on main."""
        before = self.head()
        self.graph.query(first_use)
        self.graph.create_branch("side")
        self.graph.revert(before)

    def mutate_side(self) -> None:
        self.graph.mutate([{"op": "update", "node": ":P", "key": "c", "set": {"v": 3}}], branch="side")

    def assert_conflicts(self, *types: str) -> None:
        for words in ("main", "--into", "side", "--dry-run"), ("side",):
            conflicts = self.finish(self.start("merge", "G", *words, "--json")).lines[0]["conflicts"]
            self.assertEqual(sorted((each["type"], each["property"]) for each in conflicts), [(t, "v") for t in types])

    def assert_merges(self, query: str, expected: list[int]) -> None:
        """Merges in both directions, and compares the query's only column."""
        self.graph.create_branch("old-main")
        for source, target in ("side", "main"), ("old-main", "side"):
            self.graph.merge(source, into=target)
            self.assertEqual([row[0] for row in self.graph.query(query, branch=target)], expected)

    def values(self, name: str) -> dict[str, int]:
        return {row[0]: row[1] for row in self.graph.query(f"MATCH (n) RETURN n.k, n.{name}") if row[1] is not None}

    def test_a_drop(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.diverge(None)
        self.mutate_side()
        self.assert_conflicts("P_X")
        self.change("side", None)
        self.graph.merge("side")
        self.assertEqual(self.values("v"), {"o": 5})

    def test_a_rename(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.diverge("u")
        self.mutate_side()
        self.assert_conflicts("P_X")
        self.change("side", "u")
        self.graph.merge("side")
        self.assertEqual((self.values("u"), self.values("v")), ({"a": 1, "c": 3}, {"o": 5}))

    def test_a_new_type_and_a_new_label(self) -> None:
        self.diverge(None)
        self.graph.query("MATCH (o:O) SET o:P WITH o UNWIND range(1, 9000) AS i CREATE (:P:Y {v: i})", branch="side")
        self.assert_conflicts("O", "P_Y")

    def test_a_relationship(self) -> None:
        self.diverge(None, "P_R_P")
        self.graph.query("MATCH (o:O) CREATE (o)-[:R {v: 2}]->(o), (o)-[:S {v: 2}]->(o)", branch="side")
        self.assert_conflicts("O_R_O")

    def test_no_conflict_if_the_rename_reaches_the_values(self) -> None:
        self.diverge("u")
        self.graph.query("CREATE (:P:Y {k: 'y', v: 2}), (:O {k: 'p', v: 6})", branch="side")
        self.graph.merge("side")
        self.assertEqual(self.values("u"), {"a": 1, "y": 2})

    def test_no_conflict_of_values_that_the_drop_has_covered(self) -> None:
        self.graph.query("CREATE (:P:Y {k: 'y', v: 2})")
        self.diverge(None)
        self.graph.query("CREATE (:P:Y {k: 'z'})", branch="side")
        self.graph.merge("side")
        self.assertEqual(self.values("v"), {"o": 5})

    def test_a_conflict_names_the_dropped_property(self) -> None:
        self.diverge(None)
        self.graph.query("CREATE (:P {k: 'b', v: 'text'})", branch="side")
        conflicts = self.finish(self.start("merge", "G", "side", "--json")).lines[0]["conflicts"]
        self.assertEqual([(each["type"], each["property"]) for each in conflicts], [("P", "v")])

    def test_a_reverted_column_is_no_drop(self) -> None:
        self.diverge_by_revert("MATCH (p {k: 'a'}) SET p.w = 1")
        self.graph.query("MATCH (x:X) SET x.w = 2", branch="side")
        self.assert_merges("MATCH (p:P) WHERE p.w IS NOT NULL RETURN p.w", [2])

    def test_a_reverted_column_of_a_relationship_is_no_drop(self) -> None:
        self.diverge_by_revert("MATCH ()-[r:R]->() SET r.w = 1")
        self.graph.query("MATCH (o:O) CREATE (o)-[:R {w: 2}]->(o)", branch="side")
        self.assert_merges("MATCH ()-[r:R]->() WHERE r.w IS NOT NULL RETURN r.w", [2])

    def test_an_undone_column_is_no_drop(self) -> None:
        self.graph.query("MATCH (p {k: 'a'}) SET p.w = 1")
        self.graph.create_branch("side")
        self.graph.undo(self.head())
        self.graph.query("MATCH (x:X) SET x.w = 2", branch="side")
        self.assert_merges("MATCH (p:P) WHERE p.w IS NOT NULL RETURN p.w", [2])

    def test_a_reverted_column_does_not_hide_a_drop_in_a_later_type(self) -> None:
        self.graph.query("MATCH (o:O) CREATE (o)-[:S]->(o)")
        self.graph.query("MATCH (x:X) CREATE (x)-[:S {v: 1}]->(x)")
        self.diverge_by_revert("MATCH (:O)-[s:S]->() SET s.v = 2")
        self.change("main", None, "P_X_S_P_X")
        self.graph.query("MATCH (p {k: 'a'}) CREATE (p)-[:S {v: 3}]->(p)", branch="side")
        self.assert_conflicts("P_S_P")

    def change_after_reverts(self, new_name: str | None) -> None:
        """Main adds `O_S_O.v` three times. It reverts the first two columns, and drops or renames the third."""
        first_use = "MATCH ()-[s:S]->() SET s.v = 1"
        self.graph.query("MATCH (o:O) CREATE (o)-[:S]->(o)")
        self.diverge_by_revert(first_use)
        reverted = self.head()
        self.graph.query(first_use)
        self.graph.revert(reverted)
        self.graph.query(first_use)
        self.change("main", new_name, "O_S_O")
        self.graph.query("MATCH (p {k: 'a'}) CREATE (p)-[:S {v: 3}]->(p)", branch="side")

    def test_a_drop_after_reverts(self) -> None:
        self.change_after_reverts(None)
        self.assert_conflicts("P_S_P")

    def test_a_rename_after_reverts(self) -> None:
        self.change_after_reverts("u")
        self.assert_conflicts("P_S_P")

    def test_a_revert_that_keeps_a_drop(self) -> None:
        self.diverge(None)
        dropped = self.head()
        self.graph.query("MATCH (p {k: 'a'}) SET p.w = 1")
        self.graph.revert(dropped)
        self.graph.query("MATCH (x:X) SET x.v = 2", branch="side")
        self.assert_conflicts("P_X")


if __name__ == "__main__":
    main()
