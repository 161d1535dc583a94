"""Rows with more properties than a type has columns, whose columns are found by hash tables."""

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

ROW = {f"c{i}": i for i in range(1100)}


class Wide(ProgramTest):
    def test_a_map_is_set_in_linear_memory(self) -> None:
        graph = self.enterContext(sluice.Graph.create(self.path("G")))
        row = {**ROW, **{f"d{i}": [i] for i in range(900)}}
        graph.query("UNWIND range(1, 10) AS i CREATE (n:W) SET n = $row", {"row": row}, memory="32M")
        changes = {"c0": None, "c1": "text", "d1": None, "d2": 0.5, "absent": None, "e": True}
        kept = {name: value for name, value in {**row, **changes}.items() if value is not None}
        for operator, given, expected in (("+=", changes, kept), ("=", {"d3": 1, "c2": 2}, {"d3": 1, "c2": 2})):
            graph.query(f"MATCH (n:W) SET n {operator} $given", {"given": given}, memory="32M")
            self.assertEqual(graph.query("MATCH (n:W) RETURN properties(n)").all(), [(expected,)] * 10)

    def test_a_renamed_property_is_found_after_a_merge(self) -> None:
        def schema(**more: object) -> dict[str, object]:
            properties = {**dict.fromkeys(names, "int64?"), "c0": "int64", **more}
            return {"nodes": {"W": {"key": "c0", "properties": properties}}}

        names = list(ROW)[:99]
        graph = self.enterContext(sluice.Graph.create(self.path("G"), schema(old="int64?")))
        graph.load({"W": [{**{name: ROW[name] for name in names}, "old": 7}]})
        graph.create_branch("b")
        graph.apply_schema(schema(new={"type": "int64?", "renamed_from": "old"}), branch="b")
        graph.mutate([{"op": "update", "node": "W", "key": 0, "set": {"c98": 1, "old": 8}}])
        graph.merge("b")
        self.assertEqual(graph.query("MATCH (n:W) RETURN n.c97, n.c98, n.new").all(), [(97, 1, 8)])


if __name__ == "__main__":
    main()
