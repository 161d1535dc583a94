"""What the tests of indexes share: a graph in this process, whose fragments all get index files of several parts."""

import os
import unittest.mock
from pathlib import Path
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest

import sluice

SMALL_PARTS = {"SLUICE_TEST_INDEX_PART": "4000"}
PROPERTIES = {"id": "int64", "year": "int32?", "title": "string?", "tags": "list<string>?"}
BY_YEAR = {"by_year": {"kind": "sorted", "on": "year"}}


def schema_with(indexes: dict[str, Any], **properties: Any) -> dict[str, Any]:
    """A property that is None is left out."""
    kept = {name: kind for name, kind in {**PROPERTIES, **properties}.items() if kind is not None}
    return {"nodes": {"Doc": {"key": "id", "properties": kept, "indexes": indexes}}}


def documents(first: int, count: int) -> str:
    return "id,year,title\n" + "".join(f"{i},{1900 + i % 50},title {i}\n" for i in range(first, first + count))


def coverage(status: dict[str, Any], branch: str = "main") -> dict[str, tuple[int, int]]:
    """The files that each index has, and wants."""
    types = next(each["types"] for each in status["branches"] if each["branch"] == branch)
    return {each["index"]: (each["built"], each["wanted"]) for kind in types for each in kind.get("indexes", ())}


class IndexTest(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.environment.update(SMALL_PARTS)
        self.enterContext(unittest.mock.patch.dict(os.environ, SMALL_PARTS))

    def create(self, schema: dict[str, Any] | None, name: str = "G") -> sluice.Graph:
        return self.enterContext(sluice.Graph.create(self.path(name), schema))

    def fill(self, graph: sluice.Graph, first: int, count: int = 200, **options: Any) -> None:
        graph.load({"Doc": self.path(self.write("rows.csv", documents(first, count)))}, **options)

    def files(self, name: str = "G") -> list[Path]:
        return sorted(path for path in Path(self.path(name), "derived").rglob("*") if path.is_file())

    def fails(self, code: str, text: str, function: Any, *arguments: Any, **options: Any) -> None:
        with self.assertRaises(sluice.SluiceError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertIn(text, f"{caught.exception} {caught.exception.hint}")
