"""diff --values and --type: old and new values of chosen rows, the same in the command as in Python."""

import json
import re
import shutil
from pathlib import Path

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

LONG = "é" * 100
SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64", "name": "string?", "v": "vector<40>?"}}, "Q": {}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int32?"}}},
}


class DiffValues(ProgramTest):
    def create(self, schema):
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), schema))
        return self.graph

    def diff(self, *words):
        return self.done("diff", "G", "head~1", "head", *words)

    def table(self, *words):
        head, *lines = self.diff("--values", *words).out.splitlines()
        starts = [each.start() for each in re.finditer(r"\S+", head)]
        self.assertEqual(head.split(), ["change", "type", "key", "property", "before", "after"])
        return [tuple(line[a:b].strip() for a, b in zip(starts, [*starts[1:], None])) for line in lines]

    def check_json(self, *types):
        words = [word for name in types for word in ("--type", name)]
        lines = self.diff("--values", "--json", *words).lines
        changes = self.graph.diff("head~1", "head", types=types or None)
        self.assertEqual(
            [(line["type"], line["change"][:6], line.pop("before"), line.pop("after")) for line in lines],
            [(change.type, change.change, change.before, change.after) for change in changes],
        )
        self.assertEqual(lines, self.diff("--keys", "--json", *words).lines)
        counts = self.graph.diff_summary("head~1", "head", types=types or None)
        self.assertEqual(sum(sum(each[:3]) for each in counts.values()), len(lines))
        return lines

    def test_declared_types(self):
        graph = self.create(SCHEMA)
        vector = [0.5] * 40
        graph.query(
            "CREATE (:P {id: 1, name: $name, v: $v})-[:K {w: 1}]->(:P {id: 2, name: 'a\\nb'}), (:P {id: 3, name: 'c'})",
            {"name": LONG + "old" + LONG, "v": vector},
        )
        graph.query(
            "MATCH (a)-[k]->(b), (c:P {id: 3}) SET a.name = $name, a.v = $v, k.w = 2, b.name = null DELETE c "
            "CREATE (:P {id: 4, name: 'd'}), (:P {id: 5})",
            {"name": LONG + "new" + LONG, "v": [*vector[1:], 2.0]},
        )
        people = self.table("--type", "P")
        self.assertCountEqual(
            people,
            [
                ("updated", "P", "1", "name", *(f"…{'é' * 8}{word}{'é' * 20}…" for word in ("old", "new"))),
                ("updated", "P", "1", "v", "…0.5,0.5,0.5,0.5,0.5]", "…0.5,0.5,0.5,0.5,2.0]"),
                ("updated", "P", "2", "name", '"a\\nb"', "null"),
                ("inserted", "P", "4", "name", "", '"d"'),
                ("inserted", "P", "5", "", "", ""),
                ("deleted", "P", "3", "name", '"c"', ""),
            ],
        )
        self.assertEqual([row[3:] for row in self.table()], [*(row[3:] for row in people), ("w", "1", "2")])
        self.assertEqual([len(self.check_json(*types)) for types in ((), ("K",), ("P", "[:K]"), ("Q",))], [6, 1, 6, 0])
        self.assertIn(LONG + "new" + LONG, json.dumps(self.diff("--values", "--json").lines, ensure_ascii=False))
        self.assertIn('no type "R"', self.refused(2, "diff", "G", "1", "head", "--type", "R").err)
        self.assertIn("--values", self.refused(2, "diff", "G", "1", "head", "--values", "--by", "label").err)
        self.assertRaises(ValueError, graph.diff, 1, "head", types=[])

    def test_other_tables_are_not_read(self):
        graph = self.create(SCHEMA)
        graph.load({"P": [{"id": 1}]})
        (table,) = {path.parents[1] for path in Path(self.path("G")).glob("tables/*/fragments/*")}
        graph.query("MATCH (p) SET p.name = 'x' CREATE (:Q)")
        shutil.rmtree(table / "fragments")
        for words in ((), ("--values",)):
            self.assertIn("Q", self.diff("--type", "Q", *words).out)
            self.assertNotEqual(self.run_program("diff", "G", "head~1", "head", *words).code, 0)

    def labels(self, own_types):
        self.environment["SLUICE_TEST_OWN_TYPES"] = own_types
        self.done("init", "G", "--open")
        self.graph = self.enterContext(sluice.Graph.open(self.path("G")))
        for statement in (
            "CREATE (:A {k: 1, x: 1})-[:R {w: 1}]->(:A:B {k: 2, x: 2}), (:C {k: 3})",
            "MATCH (a {k: 1}) SET a.x = 'one', a._y = true",
            "MATCH (a {k: 1})-[r]->(b), (c:C) SET a.x = date('2020-01-02'), r.w = 2, c:A REMOVE b:B CREATE (:D {k: 4})",
        ):
            self.done("query", "G", statement)
        spilled, lost, gained = ("x", '"one"', '"2020-01-02"'), ("(labels)", ":A:B", ":A"), ("(labels)", ":C", ":A:C")
        for name, expected in (
            (":A", [spilled, lost, gained]),
            ("A", [spilled, lost, gained]),
            ("B", [lost]),
            (":A:C", [gained]),
            ("R", [("w", "1", "2")]),
        ):
            self.assertCountEqual([row[3:] for row in self.table("--type", name)], expected, name)
            self.assertEqual(len(self.check_json(name)), len(expected))
        self.assertIn(("k", "", "4"), [row[3:] for row in self.table("--type", "D")])
        self.assertEqual(len(self.check_json()), 5)

    def test_labels_in_their_own_types(self):
        self.labels("9")

    def test_labels_in_shared_types(self):
        self.labels("0")


if __name__ == "__main__":
    main()
