"""The option shared_types of a new graph, and the warning that leads to it."""

import os
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

SHARED = {"shared_types": True}
LABEL_SETS = [f":Entity:K{kind}{tags}" for kind in range(8) for tags in ("", ":New", ":Seen", ":New:Seen")]
CONSTRAINT = "CREATE CONSTRAINT FOR (e:Entity) REQUIRE e.uid IS UNIQUE"
NODES = {labels: [{"uid": f"e{i}"}] for i, labels in enumerate(LABEL_SETS)}


def edges(sources: range) -> dict[str, Any]:
    """From these nodes to every node."""
    return {":R": [{"from": f"e{a}", "to": f"e{b}"} for a in sources for b in range(len(LABEL_SETS))]}


def types(graph: sluice.Graph) -> list[str]:
    schema = graph.schema()
    return [*schema["nodes"], *schema["edges"]]


class SharedTypes(ProgramTest):
    def create(self, name: str, schema: Any = None) -> sluice.Graph:
        return self.enterContext(sluice.Graph.create(self.path(name), schema))

    def test_the_order_of_constraint_and_nodes_changes_no_table(self) -> None:
        files = []
        for name in ("first", "last"):
            graph = self.create(name, SHARED)
            if name == "first":
                graph.query(CONSTRAINT)
            graph.load(NODES)
            if name == "last":
                graph.query(CONSTRAINT)
            with self.assertNoLogs("sluice.schema"):
                graph.load(edges(range(32)), index=True)
            self.assertEqual(types(graph), ["shared", "shared_shared_shared"])
            counts = {"Entity": 32, "K1": 4, "Entity_K1_New": 1, "R": 1024, "Entity_K0_R_Entity_K1_New": 1}
            self.assertEqual({each: graph.count(each) for each in counts}, counts)
            with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
                graph.query("CREATE (:Entity:Other {uid: 'e3'})")
            files.append(sum(len(names) for _, _, names in os.walk(graph.path)))
        self.assertLessEqual(max(files), 1.5 * min(files))

    def test_only_the_option_lets_aliases_follow_the_labels(self) -> None:
        for name, schema, expected in (("own", None, [3, 1, 1]), ("shared", SHARED, [3, 2, 0])):
            graph = self.create(name, schema)
            graph.query("CREATE (:P {n: 1})-[:KNOWS]->(:P {n: 2}), (:P:X {n: 3})")
            graph.query("MATCH (p:P {n: 1}) SET p:X")
            self.assertEqual([graph.count(each) for each in ("P", "P_X", "P_KNOWS_P")], expected)

    def test_schemas(self) -> None:
        declared = {"nodes": {"shared": {"key": "id", "properties": {"id": "int64"}}},
                    "edges": {"E": {"from": "shared", "to": "shared"}}}  # fmt: skip
        graph = self.create("G", {**declared, **SHARED})
        self.assertEqual(types(graph), ["shared", "shared_2", "E"])
        shown = graph.schema()
        self.assertEqual((shown["open"], shown["edges"]["E"]["to"]), (True, "shared"))
        self.assertEqual(self.create("again", {**shown, **SHARED}).schema(), shown)
        self.assertEqual(types(self.create("off", {"open": True, "shared_types": False})), [])
        for schema, text in (({"open": False, **SHARED}, "only an open schema"), ({"shared_types": 1}, "shared_types")):
            with self.assertRaisesRegex(sluice.SluiceError, text):
                self.create("refused", schema)

    def test_applying_it_moves_no_row(self) -> None:
        graph = self.create("G")
        graph.query("CREATE (:P)")
        graph.apply_schema({**graph.schema(), **SHARED})
        graph.query("CREATE (:P), (:Q)")
        self.assertEqual(self.done("count", "G", "--json").document, {"P": 2, "shared": 1})

    def test_commands(self) -> None:
        self.write("A.csv", "id\n1\n")
        self.write("s.json", '{"nodes": {"A": {}}}')
        self.done("init", "bare", "--shared-types")
        self.done("init", "declared", "--shared-types", "--schema", "s.json")
        self.done("import", "imported", "A.csv", "--shared-types")
        self.done("import", "imported", "A.csv", "--shared-types", "--mode", "upsert")
        self.done("import", "none", "A.csv", "--shared-types", "--plan-out", "plan")
        self.done("import", "planned", "--plan", "plan")
        for name in ("bare", "declared", "imported", "planned"):
            self.done("query", name, "CREATE (:P)-[:R]->(:P:X)")
            counts = self.done("count", name, "--json").document
            self.assertEqual((counts["shared"], counts["shared_shared_shared"]), (2, 1))
        self.done("import", "open", "A.csv", "--open")
        refusal = self.refused(2, "import", "open", "A.csv", "--shared-types", "--mode", "upsert")
        self.assertIn("schema apply", refusal.err)

    def test_an_import_shares_types_among_the_labels_of_its_rows(self) -> None:
        self.write("n.csv", "id:ID,:LABEL\n1,A\n2,B;C\n")
        self.write("e.csv", ":START_ID,:END_ID,:TYPE\n1,2,R\n2,1,S\n")
        self.done("import", "G", "n.csv", "e.csv", "--shared-types")
        self.assertEqual(self.done("count", "G", "--json").document, {"shared": 2, "shared_shared_shared": 2})
        self.assertEqual(self.done("count", "G", "A_R_B_C", "--json").document, {"A_R_B_C": 1})

    def test_the_write_that_multiplies_tables_warns(self) -> None:
        graph = self.create("G")
        graph.load(NODES)
        graph.query(CONSTRAINT)
        with self.assertNoLogs("sluice.schema"):
            graph.load(edges(range(7)))  # 224 tables
        self.assertNotIn("--shared-types", self.done("describe", "G").err)
        graph.create_branch("statements")
        with self.assertLogs("sluice.schema") as logs:
            graph.load(edges(range(7, 8)))
        self.assertIn("--shared-types", logs.output[0])
        with self.assertNoLogs("sluice.schema"):
            graph.load(edges(range(8, 9)))
        self.assertIn("--shared-types", self.done("describe", "G").err)
        link = "MATCH (a:Entity {uid: $uid}), (b:Entity) CREATE (a)-[:R]->(b)"
        warnings = [graph.query(link, {"uid": uid}, branch="statements").warnings for uid in ("e0", "e7", "e8")]
        self.assertEqual([["--shared-types" in text for text in each] for each in warnings], [[], [True], []])


if __name__ == "__main__":
    main()
