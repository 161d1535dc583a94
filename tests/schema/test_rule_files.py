#!/usr/bin/env python3
"""Rules in schema files: what `schema show` prints can be applied again, and edits of it have the expected effect."""

import json
import os
import subprocess
import tempfile
import unittest

import support.package  # noqa: F401

import sluice

RULE = {"name": "one", "kind": "unique", "nodes": ["P"], "on": ["id"]}


class RuleFiles(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR")))

    def create(self, *statements, name="g", schema=None):
        graph = self.enterContext(sluice.Graph.create(os.path.join(self.directory, name), schema))
        for statement in statements:
            graph.query(statement)
        return graph

    def rows(self, graph, text):
        return [list(row) for row in graph.query(text)]

    def test_a_rule_is_listed_only_if_no_member_expresses_it(self):
        graph = self.create(
            "CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE",
            "CREATE INDEX FOR (n:P) ON (n.x)",
            "CREATE (:P:X {id: 1})",
        )
        self.assertNotIn("rules", graph.schema())
        graph.query("CREATE (:P {id: 'a'})")
        self.assertEqual(graph.schema()["rules"], [{**RULE, "name": "P_id"}])
        self.assertNotIn("unique", graph.schema()["nodes"]["P"])

    def test_text_and_vector_indexes_stay_members_of_their_types(self):
        graph = self.create(
            "CREATE TEXT INDEX t FOR (n:P) ON (n.t)",
            "CREATE VECTOR INDEX v FOR (n:P) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
            "CREATE (:P {t: 'a', v: [0.1, 0.2]}), (:P:X {v: [0.3, 0.4]})",
        )
        indexes = {
            "t": {"kind": "sorted", "on": "t", "strings": True},
            "v": {"kind": "vector", "on": "v", "metric": "cosine", "dimensions": 2},
        }
        for each in (graph, self.create(name="copy", schema=graph.schema())):
            self.assertNotIn("rules", each.schema())
            self.assertEqual(each.schema()["nodes"]["P"]["indexes"], indexes)
            self.assertEqual(sorted(each.schema()["nodes"]["P_X"]["indexes"]), ["t", "v"])
            self.assertEqual(self.rows(each, "SHOW INDEXES YIELD name, type"), [["t", "TEXT"], ["v", "VECTOR"]])
        graph.query("DROP INDEX v")
        self.assertEqual([list(each["indexes"]) for each in graph.schema()["nodes"].values()], [["t"], ["t"]])

    def test_the_shown_schema_changes_nothing_and_makes_an_equal_graph(self):
        graph = self.create(
            "CREATE (:P {id: 1}), (:P:X {id: 2, x: 1})",
            "CREATE CONSTRAINT one FOR (n:P) REQUIRE n.id IS UNIQUE",
            "CREATE CONSTRAINT FOR (n:X) REQUIRE n.x IS UNIQUE",
            "CREATE INDEX FOR (n:P) ON (n.id, n.x)",
        )
        commits = len(graph.log())
        graph.apply_schema(graph.schema())
        self.assertEqual(len(graph.log()), commits)
        copy = self.create(name="copy", schema=graph.schema())
        self.assertEqual(copy.schema(), graph.schema())
        self.assertEqual(self.rows(copy, "CREATE (n:P {id: 2.0}) RETURN n.id / 4"), [[0.5]])

    def test_a_named_constraint_is_dropped_with_its_tuple(self):
        graph = self.create("CREATE CONSTRAINT one FOR (n:P) REQUIRE n.id IS UNIQUE")
        schema = graph.schema()
        del schema["nodes"]["P"]["unique"]
        graph.apply_schema(schema, allow="rule-dropped")
        self.assertEqual(self.rows(graph, "SHOW CONSTRAINTS"), [])

    def test_a_vector_index_changes_no_value_of_a_load_by_label(self):
        graph = self.create("CREATE VECTOR INDEX FOR (n:P) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        path = os.path.join(self.directory, "rows.jsonl")
        with open(path, "w") as file:
            file.write('{"v": [0.123456789012, 1.0]}\n{"v": 1}\n')
        graph.load({":P": path})
        self.assertEqual(self.rows(graph, "MATCH (n) RETURN n.v ORDER BY n.v"), [[[0.123456789012, 1.0]], [1]])

    def test_a_property_stays_a_vector_on_request_also_in_a_copy_of_the_schema(self):
        options = "{indexConfig: {`vector.dimensions`: 2, `vector.property_type`: 'vector'}}"
        graph = self.create(f"CREATE VECTOR INDEX FOR (n:P) ON n.v OPTIONS {options}")
        copy = self.create(name="copy", schema=graph.schema())
        path = os.path.join(self.directory, "rows.jsonl")
        with open(path, "w") as file:
            file.write('{"v": [0.5, 1.0]}\n')
        for each in graph, copy:
            each.load({":P": path})
            self.assertEqual(each.to_arrow("P")["v"].type.list_size, 2)
            each.query("CREATE (:P:X {v: [0.5, 1.0]})")
            self.assertEqual(each.to_arrow(":P")["v"].type.list_size, 2)
            self.assertEqual(self.rows(each, "MATCH (n) RETURN n.v"), [[[0.5, 1.0]]] * 2)

    def test_labels_have_their_own_types_up_to_the_released_limit(self):
        graph = self.create("CREATE " + ", ".join(f"(:L{i})" for i in range(1026)))
        self.assertEqual(list(graph.schema()["nodes"])[1023:], ["L1023", "shared"])
        self.assertEqual(graph.count("L1025"), 1)

    def test_a_rule_follows_renames_also_if_the_file_is_applied_twice(self):
        graph = self.create("CREATE (:P {id: 1})", schema={"open": True, "rules": [RULE]})
        properties = {"_id": "int64", "code": {"type": "int64?", "renamed_from": "id"}}
        for _ in range(2):
            graph.apply_schema(
                {
                    "open": True,
                    "rules": [RULE],
                    "nodes": {"Q": {"renamed_from": "P", "key": "_id", "properties": properties}},
                }
            )
            self.assertEqual(graph.schema()["rules"], [{**RULE, "nodes": ["Q"], "on": ["code"]}])

    def test_a_renamed_type_keeps_a_label_that_other_rows_name(self):
        for name, nodes in ("column", "CREATE (n:P), (:P) SET n:X"), ("type", "CREATE (:P), (:P:X)"):
            graph = self.create(nodes, name=name)
            schema = graph.schema()
            schema["nodes"]["Q"] = {**schema["nodes"].pop("P"), "renamed_from": "P"}
            for _ in range(2):
                graph.apply_schema(schema)
                self.assertEqual(self.rows(graph, "MATCH (n:P) RETURN count(n)"), [[2]])

    def test_closing_keeps_a_constraint_across_types(self):
        graph = self.create(
            "CREATE (:P:X {id: 1})",
            "CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE",
            "CREATE CONSTRAINT FOR (n:Q) REQUIRE n.id IS UNIQUE",
        )
        closed, commits = {**graph.schema(), "open": False}, len(graph.log())
        for _ in range(2):
            graph.apply_schema(closed)
            self.assertEqual(graph.schema()["rules"], [{**RULE, "name": "P_id", "declared": True}])
            self.assertEqual(len(graph.log()), commits + 1)
            self.assertRaisesRegex(sluice.SluiceError, "must be unique", graph.query, "CREATE (:P:X {id: 1})")
        del closed["nodes"]["P"]["unique"]
        graph.apply_schema(closed, allow="rule-dropped")
        graph.query("CREATE (:P:X {id: 1})")

    def test_listing_the_constraint_of_a_closed_type_adds_a_rule(self):
        node = {"labels": ["P"], "properties": {"id": "int64"}}
        schema = {"nodes": {"P": {**node, "unique": [["id"]]}, "X": {**node, "labels": ["P", "X"]}}}
        graph = self.create("CREATE (:P {id: 1}), (:P:X {id: 1})", schema=schema)
        schema["rules"] = [{**RULE, "name": "P_id"}]
        self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE", graph.apply_schema, schema)
        graph.query("MATCH (n:X) DELETE n")
        command = [os.environ["SLUICE"], "schema", "plan", os.path.join(self.directory, "g"), "-"]
        self.assertIn("P_id is added", subprocess.check_output(command, input=json.dumps(schema), text=True))

    def test_a_vector_index_exists_whichever_type_its_column_has(self):
        index = "CREATE VECTOR INDEX IF NOT EXISTS FOR (n:P) ON n.e"
        graph = self.create(
            index + " OPTIONS {indexConfig: {`vector.dimensions`: 2}}", index, "CREATE (:P {e: [0.5, 1.0]})", index
        )
        self.assertEqual(self.rows(graph, "SHOW INDEXES YIELD name"), [["P_e_vector"]])

    def test_the_commit_checks_a_new_constraint_on_rows_that_do_not_fit_in_memory(self):
        transaction = self.create("UNWIND range(0, 3000) AS i CREATE (:P {id: i % 3000})").transaction()
        transaction.query("CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE", memory=1 << 20)
        self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE", transaction.commit)

    def test_an_invalid_rule_is_refused_with_its_place(self):
        for change, text in (
            ({"kind": "key"}, "a rule needs"),
            ({"edges": "R"}, "either"),
            ({"on": []}, "1 to 16 properties"),
            ({"on": ["a", "a"]}, "twice"),
            ({"name": ["a"]}, "a string"),
            ({"nodes": ["\n"]}, "control characters"),
            ({"dimensions": 2}, "only a vector"),
            ({"kind": "vector", "metric": "far"}, "not a metric"),
        ):
            with self.subTest(change), self.assertRaisesRegex(sluice.SluiceError, r"rules\[0\].*" + text):
                self.create(schema={"open": True, "rules": [{**RULE, **change}]})


if __name__ == "__main__":
    unittest.main()
