#!/usr/bin/env python3
"""The generated pages of docs/reference are current and complete, and the examples of clauses.md give their results."""

import ast
import difflib
import os
import re
import runpy
import tempfile
import types
import unittest
from pathlib import Path
from unittest import mock

SOURCE = Path(os.environ["SLUICE_SOURCE_DIR"])
CLAUSES = (SOURCE / "docs/reference/clauses.md").read_text(encoding="utf-8")
reference = types.SimpleNamespace(**runpy.run_path(str(SOURCE / "scripts/reference")))


class Reference(unittest.TestCase):
    def new_graph(self) -> str:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.addCleanup(directory.cleanup)
        graph = os.path.join(directory.name, "graph")
        reference.sluice("init", graph, "--open")
        return graph

    def test_generated_pages_are_current(self) -> None:
        for path, page in reference.pages().items():
            with self.subTest(path.name):
                committed = path.read_text(encoding="utf-8")
                if changes := list(difflib.unified_diff(committed.splitlines(True), page.splitlines(True), n=0)):
                    self.fail(f"{path.name} is stale; run scripts/reference\n" + "".join(changes[:40]))

    def test_an_entry_without_a_description_is_refused(self) -> None:
        with self.assertRaisesRegex(ValueError, "--bare N has no description"):
            reference.options_of("options:\n  --bare N      \n  --json        output JSON\n")
        node = ast.parse('class A:\n "Described."\n def bare(self): pass').body[0]
        with self.assertRaisesRegex(ValueError, "A.bare has no docstring"):
            list(reference.python_class("A", "graph", node))
        with mock.patch("subprocess.run") as run, self.assertRaisesRegex(ValueError, "bare has no description"):
            run.return_value.stdout = '["name","description"]\n["bare",null]\n{}\n'
            reference.listing("graph", "dbms.functions")

    def test_each_example_calls_its_own_entry(self) -> None:
        graph = self.new_graph()
        for entry in reference.listing(graph, "dbms.functions") + reference.listing(graph, "dbms.procedures"):
            self.assertRegex(entry["example"], rf"\b{re.escape(entry['name'])}\(")

    def test_examples_of_clauses(self) -> None:
        graph = self.new_graph()
        reference.query(graph, re.findall(r"```cypher\n(.*?)```", CLAUSES, re.S)[0])
        lines = re.findall(r"(?m)^\|( .*)\|\n(?!\|---)", CLAUSES)
        self.assertGreater(len(lines), 50)
        for line in lines:
            _, example, *shown = (cell.strip(" `").replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", line))
            with self.subTest(example):
                _, rows = reference.query(graph, example)
                if any(shown):
                    self.assertEqual("; ".join(", ".join(map(reference.literal, row)) for row in rows), shown[0])

    def test_every_clause_of_the_parser_is_listed(self) -> None:
        (parser,) = SOURCE.glob("query/**/parse_clause.c")
        clauses = re.findall(r'\{"([A-Z ]+)", \w*parse_', parser.read_text(encoding="utf-8"))
        self.assertIn("MATCH", clauses)
        self.assertEqual([clause for clause in clauses if f"`{clause}`" not in CLAUSES], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
