"""A merge across a change of key or type does not lose the other branch's new properties and labels."""

import itertools

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

READ = "MATCH (n)-[r]->() RETURN labels(n), properties(n), properties(r)"


def rewrite(graph: sluice.Graph, branch: str, key: bool) -> None:
    schema = graph.schema(branch=branch)
    nodes = schema["nodes"]["P"]
    if key:
        nodes["key"], nodes["properties"]["x"] = "x", "int64"
        del nodes["properties"]["_id"]
    else:
        nodes["properties"]["x"] = schema["edges"]["P_R_P"]["properties"]["x"] = "float64?"
    graph.apply_schema(schema, allow_data_loss=True, branch=branch)


class Rewritten(ProgramTest):
    def create(self, name: str) -> sluice.Graph:
        graph = self.enterContext(sluice.Graph.create(self.path(name)))
        graph.query("CREATE (n:P {x: 1})-[:R {x: 1}]->(n)")
        graph.create_branch("b")
        return graph

    def test_new_values_cross_a_type_but_a_key_only_if_both_sides_change_it(self) -> None:
        edits = ("n.note = 'kept'", "n:VIP", "r.note = 'kept'", "n.wait = duration('P1D')")
        for number, (edit, key) in enumerate(itertools.product(edits, (False, True))):
            with self.subTest(edit=edit, key=key):
                graph = self.create(f"g{number}")
                graph.query(f"MATCH (n)-[r]->() SET {edit}", branch="b")
                wanted = list(graph.query(READ, branch="b"))
                rewrite(graph, "main", key)
                if key:
                    for source, target in itertools.permutations(("main", "b")):
                        self.assertRaises(sluice.MergeConflict, graph.merge, source, into=target)
                    rewrite(graph, "b", key)
                graph.create_branch("c", "b")
                for source, target in ("main", "c"), ("b", "main"):
                    graph.merge(source, into=target)
                    self.assertEqual(list(graph.query(READ, branch=target)), wanted)

    def test_equal_rows_and_an_empty_property_still_merge(self) -> None:
        graph = self.create("g")
        graph.add_property("P", "note", "string", branch="b")
        for branch in "main", "b":
            graph.query("MATCH (n) SET n.x = 2", branch=branch)
        rewrite(graph, "main", key=False)
        graph.merge("b")
        self.assertEqual([tuple(row) for row in graph.query(READ)], [(["P"], {"x": 2.0}, {"x": 1.0})])


if __name__ == "__main__":
    main()
