"""SQL gives mixed columns the meaning that they have in statements.

It runs cases/mixed_values.txt, and generated queries whose answers a model computes. The file has these lines:

    graph STATEMENT       an openCypher statement that adds rows
    QUERY                 any line that starts with a capital letter or a bracket; the following lines describe it
    given {"x": 1}        its parameters
    columns "a", "b"      the names of its columns
    => 1, "a"             one of its rows, in order and as JSON; without such a line, it has no rows
    shows WORDS           instead of rows: its result has these words
    error WORDS           it fails, with the words in its text or hint
    refused               it is refused, because it would use a mixed value as JSON text
"""

import json
import os
import random
import subprocess
from pathlib import Path
from typing import Any

import pyarrow.parquet
import support.package  # noqa: F401
from support.program import ProgramTest, main, seed_of_run

import sluice
from query.mixed_queries import ROWS, Queries

CASES = Path(__file__).with_name("cases") / "mixed_values.txt"
GENERATED = 2000 if os.environ.get("SLUICE_LONG") else 60


def read_cases() -> tuple[list[str], list[tuple[str, dict[str, list[str]]]]]:
    statements: list[str] = []
    queries: list[tuple[str, dict[str, list[str]]]] = []
    for line in CASES.read_text().splitlines():
        word, _, rest = line.partition(" ")
        if word == "graph":
            statements.append(rest)
        elif word in ("given", "columns", "=>", "shows", "error", "refused"):
            queries[-1][1].setdefault(word, []).append(rest)
        elif line and word != "#":
            assert line[0].isupper() or line[0] == "(", line
            queries.append((line, {}))
    return statements, queries


def comparable(rows: Any) -> Any:
    """Makes 10 equal 10.0, but not true equal 1, and ignores the rounding of sums."""
    if isinstance(rows, (list, tuple)):
        return list(map(comparable, rows))
    return round(rows, 9) + 0.0 if isinstance(rows, float) or (type(rows) is int and abs(rows) < 2**53) else repr(rows)


class MixedSql(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = sluice.Graph.create(self.path("G"))
        self.addCleanup(self.graph.close)
        self.graph.query("UNWIND $rows AS r CREATE (:P {k: r.k, n: r.n, s: r.s, v: r.v, w: r.w})", {"rows": ROWS})
        statements, self.cases = read_cases()
        for statement in statements:
            self.graph.query(statement)

    def answer(self, text: str, parameters: Any) -> tuple[list[str], list[Any]]:
        """The names of the columns, and the rows."""
        table = self.graph.sql(text, parameters=parameters)
        columns = [
            [value and json.loads(value) for value in column.to_pylist()]
            if "json" in str(column.type)
            else column.to_pylist()
            for column in table.columns
        ]
        return table.column_names, list(zip(*columns))

    def check(self, text: str, lines: dict[str, list[str]]) -> None:
        parameters = json.loads(lines.get("given", ["{}"])[0])
        if "refused" in lines:
            lines = {"error": ["needs a cast"]}
        if "error" in lines:
            with self.assertRaises(sluice.SluiceError) as caught:
                self.answer(text, parameters)
            self.assertIn(lines["error"][0], str(caught.exception))
            return
        names, rows = self.answer(text, parameters)
        if "shows" in lines:
            self.assertIn(lines["shows"][0], str(rows))
        else:
            self.assertEqual(comparable(rows), comparable([json.loads(f"[{row}]") for row in lines.get("=>", [])]))
        if "columns" in lines:
            self.assertEqual(names, json.loads(f"[{lines['columns'][0]}]"))

    def test_the_cases(self) -> None:
        for text, lines in self.cases:
            with self.subTest(text):
                self.check(text, lines)

    def test_generated_queries_agree_with_a_model(self) -> None:
        queries = Queries(random.Random(seed_of_run()))
        for _ in range(GENERATED):
            text, parameters, wanted = queries.next()
            with self.subTest(text):
                _, rows = self.answer(text, parameters)
                self.assertEqual(comparable(rows), comparable(wanted))

    def test_a_deep_expression(self) -> None:
        self.assertEqual(self.answer('SELECT n FROM ":P" WHERE v' + " + 1" * 400 + " = 500", {})[1], [(2,)])

    def test_structs_that_double_in_size(self) -> None:
        steps = "".join(
            f", t{i + 1} AS (SELECT {{'x': a, 'y': a}} a, {{'x': b, 'y': b}} b FROM t{i})" for i in range(40)
        )
        unused = f'WITH t0 AS (SELECT v a, w b FROM ":P"){steps}, u AS (SELECT coalesce(a, b) FROM t40)'
        self.check(unused + ' SELECT n FROM ":P" WHERE v > 50', {"refused": []})

    def test_an_error_quotes_the_line_as_it_was_written(self) -> None:
        self.check('SELECT k\nFROM ":P"\nWHERE v>9 AND  nope', {"error": ["LINE 3: WHERE v>9 AND  nope"]})

    def test_parquet_has_the_same_rows(self) -> None:
        query = 'SELECT sum(v * 2) FROM ":P" WHERE v > (SELECT 9)'
        with open(self.path("out.parquet"), "wb") as file:
            subprocess.run(
                [os.environ["SLUICE"], "sql", self.path("G"), query, "--format", "parquet"], stdout=file, check=True
            )
        self.assertEqual(pyarrow.parquet.read_table(self.path("out.parquet")).to_pylist(), [{"sum((v * 2))": 259.98}])


if __name__ == "__main__":
    main()
