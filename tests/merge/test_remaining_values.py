"""A merge reports the values that keep the name of a property that one branch has dropped or renamed."""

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
        schema = self.graph.schema()
        properties = {**schema["nodes"], **schema["edges"]}[type]["properties"]
        del properties["v"]
        if new_name:
            properties[new_name] = {"type": "int64?", "renamed_from": "v"}
        self.graph.apply_schema(schema, allow_data_loss=True, allow="values-remain")

    def mutate_side(self) -> None:
        self.graph.mutate([{"op": "update", "node": ":P", "key": "c", "set": {"v": 3}}], branch="side")

    def merge(self, *warnings: str) -> None:
        for words in ("main", "--into", "side", "--dry-run"), ("side", "--dry-run"), ("side",):
            if warnings:
                self.refused(4, "merge", "G", *words)
            said = self.done("merge", "G", *words, "--allow", "values-remain").err
            self.assertEqual(said.count("warning"), len(warnings), said)
            for warning in warnings:
                self.assertRegex(said, warning)

    def values(self, name: str) -> dict[str, int]:
        return {row[0]: row[1] for row in self.graph.query(f"MATCH (n) RETURN n.k, n.{name}") if row[1] is not None}

    def test_a_drop(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.diverge(None)
        self.mutate_side()
        self.merge("P.v is dropped .* 1 values of v in P_X, .* REMOVE")
        self.assertEqual(self.values("v"), {"c": 3, "o": 5})
        self.graph.query("MATCH (n:P) REMOVE n.v")
        self.assertEqual(self.values("v"), {"o": 5})

    def test_a_rename(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE")
        self.diverge("u")
        self.mutate_side()
        self.merge("1 values of v in P_X, .* SET and REMOVE")
        self.graph.query("MATCH (n:P) WHERE n.v IS NOT NULL SET n.u = n.v REMOVE n.v")
        self.assertEqual((self.values("u"), self.values("v")), ({"a": 1, "c": 3}, {"o": 5}))

    def test_a_new_type_and_a_new_label(self) -> None:
        self.diverge(None)
        self.graph.query("MATCH (o:O) SET o:P WITH o UNWIND range(1, 9000) AS i CREATE (:P:Y {v: i})", branch="side")
        self.merge("9000 values of v in P_Y", "1 values of v in O")

    def test_a_relationship(self) -> None:
        self.diverge(None, "P_R_P")
        self.graph.query("MATCH (o:O) CREATE (o)-[:R {v: 2}]->(o), (o)-[:S {v: 2}]->(o)", branch="side")
        self.merge("1 values of v in O_R_O")

    def test_no_warning_if_the_rename_reaches_the_values(self) -> None:
        self.diverge("u")
        self.graph.query("CREATE (:P:Y {k: 'y', v: 2}), (:O {k: 'p', v: 6})", branch="side")
        self.merge()
        self.assertEqual(self.values("u"), {"a": 1, "y": 2})

    def test_no_warning_of_values_that_the_schema_change_has_reported(self) -> None:
        self.graph.query("CREATE (:P:Y {k: 'y', v: 2})")
        self.diverge(None)
        self.graph.query("CREATE (:P:Y {k: 'z'})", branch="side")
        self.merge()

    def test_a_conflict_names_the_dropped_property(self) -> None:
        self.diverge(None)
        self.graph.query("CREATE (:P {k: 'b', v: 'text'})", branch="side")
        conflicts = self.finish(self.start("merge", "G", "side", "--json")).lines[0]["conflicts"]
        self.assertEqual([(each["type"], each["property"]) for each in conflicts], [("P", "v")])


if __name__ == "__main__":
    main()
