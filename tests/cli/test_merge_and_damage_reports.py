#!/usr/bin/env python3
"""Merged schemas are valid; conflicts, schema differences and damaged files are reported with remedies that work."""

import glob
import hashlib
import pathlib
import re
import shutil

from support.program import ProgramTest, main


def schema(x="int32?", unique=(), more=None, **checks):
    properties = {"id": "int64", "x": x, **(more or {})}
    return {"nodes": {"T": {"key": "id", "properties": properties, "unique": list(unique), "checks": {"x": checks}}}}


class Reports(ProgramTest):
    def begin(self, first=None, graph="G"):
        self.init(first or schema(), graph)
        self.done("branch", "create", graph, "b")

    def apply(self, branch, definition, graph="G"):
        flags = "--branch", branch, "--allow-data-loss", "--allow=rule-dropped"
        self.done("schema", "apply", graph, self.write("s.json", definition), *flags)

    def put(self, branch, x):
        self.done("load", "G", "T=" + self.write("t.csv", f"id,x\n77,{x}\n"), "--mode", "upsert", "--branch", branch)

    def test_a_merged_schema_obeys_the_rules_of_a_schema_file(self):
        text = "string?"
        cases = [
            (schema(), schema({"type": "int32?", "default": 1}), schema(min=10), 'fails the check "min"'),
            (schema(), schema(max=5), schema(min=10), '"min" is above "max"'),
            (schema(text), schema(text, max_length=1), schema(text, min_length=2), '"min_length" is above'),
            (schema(text), schema({"type": text, "default": "a"}), schema(text, pattern="b"), 'check "pattern"'),
        ]
        for number, (base, ours, theirs, reason) in enumerate(cases):
            graph = f"G{number}"
            self.begin(base, graph)
            self.apply("main", ours, graph)
            self.apply("b", theirs, graph)
            (conflict,) = self.refused(3, "merge", graph, "b", "--json").lines[0]["conflicts"]
            self.assertEqual((conflict["kind"], conflict["type"]), ("schema", "T"))
            self.assertIn(reason, conflict["text"])
        self.apply("main", schema({"type": text, "default": "b"}), graph)
        self.done("merge", graph, "b")

    def test_a_load_does_not_store_a_default_that_fails_a_check(self):
        shutil.unpack_archive(
            pathlib.Path(__file__).with_name("invalid-default.tar.xz"), self.folder
        )  # merged by 0.2.0
        for name, content in (("a.csv", "id\n1\n"), ("c.jsonl", '{"id":1}\n')):
            for mode in ("insert", "upsert"):
                result = self.refused(4, "load", "G", "T=" + self.write(name, content), "--mode", mode)
                self.assertIn("CONSTRAINT_CHECK", result.err)
                self.assertIn("default", result.err)
        self.put("main", 10)
        self.done("load", "G", "T=" + self.write("d.csv", "id\n77\n"), "--mode", "upsert")
        self.assertEqual(self.rows("T"), [{"id": 77, "x": 10}])
        self.done("load", "G", "T=d.csv", "--mode", "delete")
        self.assertEqual(self.rows("T"), [])

    def test_a_conflict_shows_its_key(self):
        self.begin()
        self.put("main", 1)
        self.put("b", 2)
        self.assertIn("conflict divergent-insert: T 77", self.refused(3, "merge", "G", "b").out)
        self.assertIn("--on-conflict", self.refused(3, "merge", "G", "b", "--json").error["hint"])

    def test_on_conflict_is_not_advised_for_a_value_conflict(self):
        self.begin()
        self.put("main", 1)
        self.apply("b", schema(min=10))
        result = self.refused(3, "merge", "G", "b", "--json")
        self.assertEqual(result.lines[0]["conflicts"][0]["kind"], "value")
        self.assertNotIn("--on-conflict", result.error["hint"])

    def test_diff_reports_a_changed_definition(self):
        self.begin()
        changed = [{"type": "T", "inserted": 0, "updated": 0, "deleted": 0, "schema": "changed"}]
        for definition in (schema(more={"y": "bool?"}), schema(unique=[["x"]]), schema(min=1)):
            self.apply("b", definition)
            self.assertEqual(self.done("diff", "G", "main", "b", "--json").lines, changed)
            self.assertEqual(self.done("diff", "G", "b", "main", "--json").lines, changed)
        self.apply("b", schema())
        self.assertEqual(self.done("diff", "G", "main", "b", "--json").lines, [])

    def test_gc_rewrites_a_damaged_watermark(self):
        self.begin()
        self.done("checkpoint", "create", "G", "c")
        self.put("main", 1)
        for path in glob.glob(self.path("G/branches/*/acknowledged")):
            with open(path, "rb") as file:
                content = bytearray(file.read())
            content[12] ^= 3
            self.write(path, bytes(content))
        self.done("gc", "G", "--keep", "1")
        self.assertEqual((self.rows("T"), self.rows("T", "G", "--at", "c")), ([{"id": 77, "x": 1}], []))
        self.clean()

    def test_a_damaged_ref_is_named_with_the_line_that_repairs_it(self):
        self.begin()
        for name, command in (("main", ("count", "G")), ("b", ("branch", "delete", "G", "b"))):
            ref = f"refs/{hashlib.sha256(name.encode()).hexdigest()}.json"
            self.write("G/" + ref, self.read("G/" + ref)[:35])
            error, listed = self.refused(6, *command).err, self.refused(6, "verify", "G")
            line = re.search(r"\{.*\}", error).group()
            for text in (error, listed.out):
                self.assertIn(ref, text)
                self.assertIn(line, text)
            self.assertNotIn("recover", error + listed.err)
            self.write("G/" + ref, line.replace("NAME", name) + "\n")
            self.done(*command)
        self.clean()

    def test_a_damaged_graph_json_is_named(self):
        self.begin()
        self.done("backup", "G", "copy")
        self.write("G/graph.json", "{")
        self.assertRegex(self.refused(6, "verify", "G").err, "graph.json is damaged.*\nhint: restore graph.json from")
        shutil.copy(self.path("copy/graph.json"), self.path("G/graph.json"))
        self.clean()


if __name__ == "__main__":
    main()
