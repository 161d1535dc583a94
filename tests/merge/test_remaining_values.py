"""Values under the name of a property that one branch has dropped or renamed are a conflict."""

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

    def mutate_side(self) -> None:
        self.graph.mutate([{"op": "update", "node": ":P", "key": "c", "set": {"v": 3}}], branch="side")

    def assert_conflicts(self, *types: str) -> None:
        for words in ("main", "--into", "side", "--dry-run"), ("side",):
            conflicts = self.finish(self.start("merge", "G", *words, "--json")).lines[0]["conflicts"]
            self.assertEqual(sorted((each["type"], each["property"]) for each in conflicts), [(t, "v") for t in types])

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


if __name__ == "__main__":
    main()
