#!/usr/bin/env python3
"""Rules in schema files: what `schema show` prints can be applied again, and edits of it have the expected effect."""

import os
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
        graph = self.create("CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE", "CREATE INDEX FOR (n:P) ON (n.x)", "CREATE (:P:X {id: 1})")
        self.assertNotIn("rules", graph.schema())
        graph.query("CREATE (:P {id: 'a'})")
        self.assertEqual(graph.schema()["rules"], [{**RULE, "name": "P_id"}])
        self.assertNotIn("unique", graph.schema()["nodes"]["P"])

    def test_the_shown_schema_changes_nothing_and_makes_an_equal_graph(self):
        graph = self.create("CREATE (:P {id: 1}), (:P:X {id: 2, x: 1})", "CREATE CONSTRAINT one FOR (n:P) REQUIRE n.id IS UNIQUE",
                            "CREATE CONSTRAINT FOR (n:X) REQUIRE n.x IS UNIQUE", "CREATE INDEX FOR (n:P) ON (n.id, n.x)")
        commits = len(graph.log())
        graph.apply_schema(graph.schema())
        self.assertEqual(len(graph.log()), commits)
        copy = self.create(name="copy", schema=graph.schema())
        self.assertEqual(copy.schema(), graph.schema())
        self.assertEqual(self.rows(copy, "CREATE (n:P {id: 2.0}) RETURN n.id / 4"), [[0.5]])

    def test_a_rule_follows_renames_also_if_the_file_is_applied_twice(self):
        graph = self.create("CREATE (:P {id: 1})", schema={"open": True, "rules": [RULE]})
        properties = {"_id": "int64", "code": {"type": "int64?", "renamed_from": "id"}}
        for _ in range(2):
            graph.apply_schema({"open": True, "rules": [RULE], "nodes": {"Q": {"renamed_from": "P", "key": "_id", "properties": properties}}})
            self.assertEqual(graph.schema()["rules"], [{**RULE, "nodes": ["Q"], "on": ["code"]}])

    def test_a_renamed_type_keeps_a_label_that_other_rows_name(self):
        for name, nodes in ("column", "CREATE (n:P), (:P) SET n:X"), ("type", "CREATE (:P), (:P:X)"):
            graph = self.create(nodes, name=name)
            schema = graph.schema()
            schema["nodes"]["Q"] = {**schema["nodes"].pop("P"), "renamed_from": "P"}
            for _ in range(2):
                graph.apply_schema(schema)
                self.assertEqual(self.rows(graph, "MATCH (n:P) RETURN count(n)"), [[2]])

    def test_an_invalid_rule_is_refused_with_its_place(self):
        for change, text in (({"kind": "key"}, "a rule needs"), ({"edges": "R"}, "either"), ({"on": []}, "1 to 16 properties"),
                             ({"on": ["a", "a"]}, "twice"), ({"name": ["a"]}, "a string"), ({"nodes": ["\n"]}, "control characters"),
                             ({"dimensions": 2}, "only a vector"), ({"kind": "vector", "metric": "far"}, "not a metric")):
            with self.subTest(change), self.assertRaisesRegex(sluice.SluiceError, r"rules\[0\].*" + text):
                self.create(schema={"open": True, "rules": [{**RULE, **change}]})


if __name__ == "__main__":
    unittest.main()
