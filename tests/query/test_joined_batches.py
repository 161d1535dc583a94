"""A restore joins consecutive batches into large commits, with the graph and errors of single statements."""

import os
import random
import subprocess
from typing import Any

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

NODES = "CREATE (n:A {id: row.id}) SET n += row.properties"
EDGES = "MATCH (a:A {id: row.from}) MATCH (b:A {id: row.to}) CREATE (a)-[r:R]->(b) SET r += row.properties"
UNIQUE = "CREATE CONSTRAINT FOR (n:A) REQUIRE n.id IS UNIQUE;\n"
CONTENT = "MATCH (n) RETURN labels(n), properties(n), [(n)-[r]->(m) | [type(r), properties(r), m.id]]"
SMALL_JOINS = ("--memory", "8M")  # 128 KiB of rows
SCALARS = ["0", "-0", "7", "-12", "9223372036854775807", "-9223372036854775808", "0x1F", "1_000", "1.0", "-0.0", ".5",
           "1e300", "1.5E-7", "true", "FALSE", "null", "''", "'it\\'s'", '"a\\"b;]"', "'\\u00e9\\n\\\\ \\d é'",
           "date('2020-02-29')", "datetime('2020-01-01T10:00')", "datetime('2020-06-01T10:00[Europe/Oslo]')",
           "localdatetime('2020-01-01T10:00:00.123456789')", "time('10:00+01:00')", "localtime('10:00')",
           "duration('P1M2DT3S')"]
KEYS = ["a", "b", "B", "ab", "null", "é", "`a b`", "`z`", "``"]


def make_batch(rows: list[str], action: str, as_parameter: bool = False) -> str:
    if as_parameter:
        return f":param {{rows: [{', '.join(rows)}]}}\nUNWIND $rows AS row {action};\n"
    return f"UNWIND [{', '.join(rows)}] AS row {action};\n"


def make_nodes(*ids: int) -> str:
    return make_batch([f"{{id: {number}, properties: {{}}}}" for number in ids], NODES)


def make_edge(source: int, target: int) -> str:
    return make_batch([f"{{from: {source}, to: {target}, properties: {{}}}}"], EDGES)


def make_literal(dice: random.Random, depth: int = 0) -> str:
    kind, count = dice.randrange(4 if depth else 2), dice.randrange(5)
    if depth == 3 or kind > 1:
        return dice.choice(SCALARS)
    if kind == 0:
        return "[" + ", ".join(make_literal(dice, depth + 1) for _ in range(count)) + "]"
    return "{" + ",".join(f"{key} :{make_literal(dice, depth + 1)}" for key in dice.sample(KEYS, count)) + " }"


class JoinedBatches(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")

    def ask(self, text: str, name: str = "G") -> list[list[Any]]:
        with sluice.Graph.open(self.path(name)) as graph:
            return [list(row) for row in graph.query(text)]

    def pipe(self, text: str, name: str = "G") -> Any:
        with open(self.path(self.write("piped", text))) as file:
            return self.run_program("shell", name, stdin=file)

    def restore(self, text: str, *words: str, name: str = "G") -> Any:
        return self.run_program("shell", name, "--restore", self.write("dump", text), *words)

    def count_commits(self, name: str = "G") -> int:
        return sum(line["kind"] == "query" for line in self.done("log", name, "--json").lines)

    def compare(self, name: str, text: str, *words: str) -> int:
        """Restores the text, compares the graph with that of a plain script, and counts its commits."""
        for graph in name, name + "-plain":
            self.done("init", graph, "--open")
        for result in self.restore(text, *words, name=name), self.pipe(text, name + "-plain"):
            self.assertEqual(result.code, 0, result.err)
        restored, plain = (sorted(map(repr, self.ask(CONTENT, graph))) for graph in (name, name + "-plain"))
        self.assertEqual(restored, plain, text[:500])
        return self.count_commits(name)

    def test_a_literal_has_the_value_of_its_expression(self) -> None:
        dice = random.Random(1)
        literals = [*SCALARS, *(make_literal(dice) for _ in range(60)), "{a: 1, a: 2}", "{`$date`: 'x'}", "[1] + [2]",
                    "[1 /* one */, 2]", "[x IN [1] | x]", "{`a\"`: 1}", "[- 1, 2 - 1]"]
        direct, evaluated = (self.pipe("".join(f":param x => {form % text}\n:param\n" for text in literals))
                             for form in ("%s", "(%s)"))
        self.assertEqual(len(direct.out.splitlines()), len(literals), direct.err)
        self.assertEqual(direct.out, evaluated.out)
        for invalid in "[1,]", "[01]", "{a: 1,}", "[9223372036854775808]", "date('x')", "[1 2]", "['\\u0000']":
            self.assertNotEqual(self.pipe(f":param x => {invalid}\n").code, 0, invalid)

    def test_each_form_gives_the_same_graph_in_few_commits(self) -> None:
        dice = random.Random(2)
        nodes = [[f"{{id: {4 * i + k}, properties: {{v: {dice.choice(SCALARS)}, w: {i if i < 9 else 0.5}}}}}"
                  for k in range(4)] for i in range(12)]
        edges = [[f"{{from: {4 * i + k}, to: {dice.randrange(50)}, properties: {{n: {k}}}}}" for k in range(4)]
                 for i in range(12)]
        for as_parameter in False, True:
            batches = [*(make_batch(rows, NODES + " SET n:B" * (i % 5 == 0), as_parameter)
                         for i, rows in enumerate(nodes)), *(make_batch(rows, EDGES, as_parameter) for rows in edges)]
            transactions = [":begin\n" + "".join(batches[i:i + 5]) + ":commit\n" for i in range(0, len(batches), 5)]
            for form, steps in ("statements", batches), ("transactions", transactions):
                self.assertEqual(self.compare(f"{form}-{as_parameter}", UNIQUE + "".join(steps)), 2)

    def test_a_string_with_a_zero_character_is_restored_between_joined_batches(self) -> None:
        zero = make_batch(["{id: 3, properties: {text: 'a\\u0000b'}}"], NODES)
        self.assertEqual(self.compare("H", make_nodes(1) + make_nodes(2) + zero + make_nodes(4) + make_nodes(5)), 3)

    def test_statements_that_see_earlier_rows_are_not_joined(self) -> None:
        actions = ["MATCH (a:A) CREATE (:A {id: row})", "CREATE (:A {id: COUNT { (:A) }})",
                   "MATCH (a:A {id: 1}) SET a.id = 2 CREATE (a)-[:R]->(a)", "CREATE (:A {id: size($rows)})",
                   "MATCH (a:A {id: 1})-->() CREATE (a)-[:R]->(a)", "WITH count(*) AS n CREATE (:A {id: n})",
                   "MATCH (a:A) WHERE NOT (a)<--() CREATE (a)-[:R]->(a)"]
        for number, action in enumerate(actions):
            self.compare(f"H{number}", "CREATE (:A {id: 1})-[:R]->(:B);\n" + make_batch(["1"], action, True) * 3)

    def test_a_failure_names_its_line_and_keeps_the_earlier_batches(self) -> None:
        start = UNIQUE + make_nodes(1) + make_nodes(2) + ":begin\n" + make_nodes(3)
        for rest in ":commit\n", ":commit\nCREATE (:B);\n", ":commit\nCREATE (", "":
            failed = self.restore(start + make_nodes(2) + make_nodes(5) + rest)
            self.assertEqual(failed.err.count("CONSTRAINT_UNIQUE"), 1, failed.err)
            self.assertIn("its line 6", failed.err)
            self.assertEqual(self.ask("MATCH (n) RETURN n.id ORDER BY n.id"), [[1], [2]])
        self.assertIn("continuing at line 4", self.restore(start + make_nodes(4) + ":commit\n").err)
        self.assertEqual(self.ask("MATCH (n) RETURN n.id ORDER BY n.id"), [[1], [2], [3], [4]])

    def test_only_complete_transactions_commit(self) -> None:
        start = make_nodes(1) + make_nodes(2) + ":begin\n" + make_nodes(3)
        self.assertIn("without :commit", self.restore(start).err)
        self.assertEqual(self.restore(start + ":rollback\n" + make_nodes(4)).code, 0)
        self.assertEqual(self.ask("MATCH (n) RETURN n.id ORDER BY n.id"), [[1], [2], [4]])

    def test_the_memory_limit_bounds_a_commit(self) -> None:
        text = "".join(make_nodes(*range(first, first + 1000)) for first in range(0, 15000, 1000))
        self.assertIn(self.compare("H", text, *SMALL_JOINS), range(3, 6))

    def test_overlapping_runs_that_join_differently_repeat_nothing(self) -> None:
        """The first batch of the small run makes no commit, and its second is part of the other run's commit."""
        idle = make_batch(["{from: 9, to: 9, properties: {}}"] * 4500, EDGES, as_parameter=True)
        start, rest = "CREATE (:A {id: 1});\n" + idle, make_edge(1, 1) * 2
        shell = self.start("shell", "G", "--restore", "-", *SMALL_JOINS, stdin=subprocess.PIPE)
        os.write(shell.stdin.fileno(), (start + " " * 200000).encode())  # more than a pipe and a read hold
        other = self.finish(self.start("shell", "G", "--restore", self.write("dump", start + rest)))
        self.assertEqual(other.code, 0, other.err)
        os.write(shell.stdin.fileno(), rest.encode())
        self.assertIn("IDEMPOTENCY_CONFLICT", self.finish(shell).err)
        self.assertEqual(self.restore(start + rest).code, 0)
        self.assertEqual(self.ask("MATCH ()-[r]->() RETURN count(r)"), [[2]])

    def test_many_lookups_in_many_fragments(self) -> None:
        """They merge the keys of the fragments, which then must follow later commits."""
        find = "UNWIND range(0, 2999) AS i MATCH (a:A:B {id: i}) RETURN count(*), sum(a.id - i), sum(a.v)"
        self.ask(UNIQUE)
        with sluice.Graph.open(self.path("G")) as graph:
            for first in range(3):
                graph.query("UNWIND range($first, 29999, 3) AS i CREATE (a:A {id: i, v: 1, text: $text}) SET a:B",
                            {"first": first, "text": "x" * 100})
            for change, expected in (("RETURN 1", [3000, 0, 3000]),
                                     ("MATCH (a:A) WHERE a.id < 100 DELETE a", [2900, 0, 2900]),
                                     ("MATCH (a:A) WHERE a.id >= 2000 SET a.v = 2", [2900, 0, 3900]),
                                     ("MATCH (a:A {id: 2500}) REMOVE a:B", [2899, 0, 3898]),
                                     ("MATCH (a:A {id: 20000}) SET a.id = 5", [2900, 0, 3900])):
                graph.query(change)
                for _ in range(4):
                    self.assertEqual([list(row) for row in graph.query(find)], [expected], change)


if __name__ == "__main__":
    main()
