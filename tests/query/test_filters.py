"""Filters, SQL and openCypher find the same rows through runs and sorted indexes as without them."""

import datetime
import decimal
import math
import operator
import os
import random
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.program import ProgramTest, main, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

os.environ["SLUICE_TEST_INDEX_PART"] = "4096"  # small fragments get index files too
ROUNDS = 20 if os.environ.get("SLUICE_LONG") else 1
ROWS = 700  # of each of two loads
DAY = datetime.date(2024, 1, 1)
Row = dict[str, Any]
Test = Callable[[Row], bool]

PROPERTIES = {
    "id": "int64",
    "n": "int32?",
    "wide": "int32?",
    "s": "string?",
    "f": "float32?",
    "d": "date?",
    "m": "decimal(8,2)?",
    "free": "int64?",
    "tags": "list<int64>?",
}
VALUES: dict[str, Callable[[random.Random], Any]] = {
    "id": lambda r: r.randrange(2 * ROWS + 20),
    "n": lambda r: r.randrange(-40, 40),
    "wide": lambda r: r.randrange(90),
    "s": lambda r: r.choice(["", "a", "O'", "é", "x or "]) + str(r.randrange(30)),
    "f": lambda r: r.randrange(-99, 99) / 4,
    "d": lambda r: DAY + datetime.timedelta(r.randrange(200)),
    "m": lambda r: decimal.Decimal(r.randrange(300)) / 100,
    "free": lambda r: r.randrange(5),
    "late": lambda r: r.randrange(6, 9),
    "from": lambda r: r.randrange(200),
    "to": lambda r: r.randrange(200),
    "w": lambda r: r.randrange(100),
}
NODE_COLUMNS, EDGE_COLUMNS = list(VALUES)[:9], list(VALUES)[9:]
SIGNS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def schema(indexed: bool, **changed: Any) -> Row:
    def indexes(*names: str) -> Row:
        return {"indexes": {f"by_{name}": {"kind": "sorted", "on": name} for name in names}} if indexed else {}

    return {
        "nodes": {
            "P": {
                "key": "id",
                "properties": {**PROPERTIES, **changed},
                **indexes("n", "wide", "s", "f", "d", "m", "tags"),
            }
        },
        "edges": {"K": {"from": "P", "to": "P", "properties": {"e": "int64", "w": "int64?"}, **indexes("w")}},
    }


def make_graph(path: Path, seed: int, indexed: bool) -> sluice.Graph:
    """With deleted rows, rows in the log, a widened property and one that fragments lack."""
    r, graph = random.Random(seed), sluice.Graph.create(path, schema(indexed))

    def node(key: int) -> Row:
        row = {name: VALUES[name](r) if r.random() < 0.9 else None for name in NODE_COLUMNS[:-1]}
        return {
            **row,
            "id": key,
            "tags": [r.randrange(60) for _ in range(r.randrange(3))],
            **({"f": "NaN"} if key % 50 == 0 else {}),
        }

    for first in (0, ROWS):
        edges = [{"e": first + i, **{name: VALUES[name](r) for name in EDGE_COLUMNS}} for i in range(ROWS)]
        edges[0]["to"] = edges[0]["from"]
        graph.load({"P": [node(first + i) for i in range(ROWS)], "K": edges}, compress=first > 0)
    graph.apply_schema(schema(indexed, wide="int64?", late={"type": "int64", "default": 7}))
    graph.mutate({"op": "delete", "node": "P", "key": key, "detach": True} for key in range(3, 2 * ROWS, 29))
    graph.mutate({"op": "upsert", "node": "P", "set": {**node(key), "late": 8}} for key in range(5, 2 * ROWS + 20, 31))
    return graph


def quoted(value: Any) -> str:
    return "'" + str(value).replace("'", "''") + "'" if isinstance(value, (str, datetime.date)) else str(value)


class Conditions:
    """Makes random conditions in one of the three languages, each with its meaning as a filter."""

    def __init__(self, r: random.Random, language: str, columns: list[str]) -> None:
        self.r, self.language, self.columns = r, language, columns
        self.parameters: Row = {}

    def operand(self, value: Any) -> str:
        if self.language == "cypher":
            plain = [
                float(each) if isinstance(each, decimal.Decimal) else each
                for each in (value if isinstance(value, list) else [value])
            ]
            value = plain if isinstance(value, list) else plain[0]
        elif self.r.random() < 0.6:
            return f"({', '.join(map(quoted, value))})" if isinstance(value, list) else quoted(value)
        self.parameters[f"p{len(self.parameters)}"] = value
        return f"$p{len(self.parameters) - 1}"

    def comparison(self) -> tuple[str, Test]:
        r, column = self.r, self.r.choice(self.columns)
        name = column.rpartition(".")[2]
        text = column if self.language == "cypher" else column.removesuffix(name) + f'"{name}"'
        value, sign, other = VALUES[name](r), r.choice(["=", "=", "=", "in", "range", *SIGNS]), VALUES[name](r)

        def test(meets: Callable[[Any], bool]) -> Test:
            return lambda row: row[name] is not None and meets(row[name])

        if sign == "in":
            values = [VALUES[name](r) for _ in range(r.choice([1, 3, 20]))]
            return f"{text} in {self.operand(values)}", test(lambda own: own in values)
        if sign == "range" and name == "s" and self.language != "sql":
            word = "starts_with" if self.language == "filter" else "starts with"
            return f"{text} {word} {self.operand(value[:-1])}", test(lambda own: own.startswith(value[:-1]))
        if sign == "range":
            low, high = sorted([value, other, *(VALUES[name](r) for _ in range(9))])[4:6]
            form = "{0} between {1} and {2}" if self.language == "sql" else "{0} > {1} and {0} <= {2}"
            return form.format(text, self.operand(low), self.operand(high)), test(lambda own: low < own <= high)
        if self.language != "filter" and name != "s" and r.random() < 0.2:
            return f"{self.operand(value)} {sign} {text}".replace("!=", "<>"), test(bool)
        if self.language != "filter" and isinstance(value, int) and r.random() < 0.1:
            value += r.choice([0.0, 0.5])
        return f"{text} {sign.replace('!=', '<>')} {self.operand(value)}", test(lambda own: SIGNS[sign](own, value))

    def make(self, depth: int = 0) -> tuple[str, Test]:
        if depth == 2 or self.r.random() < 0.4:
            text, test = self.comparison()
            return ("not " if self.language != "filter" and self.r.random() < 0.05 else "") + text, test
        word, combine = self.r.choice([("and", all), ("or", any)])
        parts = [self.make(depth + 1) for _ in range(self.r.randint(2, 3))]
        text = f" {word} ".join(part for part, _ in parts)
        return f"({text})" if depth else text, lambda row: combine(test(row) for _, test in parts)


class Lookups(unittest.TestCase):
    seed: int
    directory: Path
    graph: sluice.Graph

    @classmethod
    def setUpClass(cls) -> None:
        cls.seed = seed_of_run()
        cls.directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        cls.graph = cls.enterClassContext(make_graph(cls.directory / "g", cls.seed, True))

    def ids(self, where: str, **parameters: Any) -> list[int]:
        return sorted(self.graph.to_arrow("P", where=where, parameters=parameters or None)["id"].to_pylist())

    def test_filters_agree_with_python(self) -> None:
        r = random.Random(self.seed)
        for type, columns, key in (("P", NODE_COLUMNS, "id"), ("K", EDGE_COLUMNS, "e")):
            rows = self.graph.to_arrow(type).to_pylist()
            for _ in range(100 * ROUNDS):
                conditions = Conditions(r, "filter", columns)
                text, test = conditions.make()
                found = self.graph.to_arrow(type, columns=[key], where=text, parameters=conditions.parameters)
                self.assertEqual(
                    found[key].to_pylist(), [row[key] for row in rows if test(row)], (text, conditions.parameters)
                )

    def test_nulls_nan_and_lists(self) -> None:
        rows = self.graph.to_arrow("P").to_pylist()
        cases: list[tuple[str, Test]] = [
            ("n in (null, 3)", lambda row: row["n"] in (None, 3)),
            ("n = $none", lambda row: row["n"] is None),
            ("id in () or n in $empty or f in (NaN) or f <= NaN", lambda row: False),
            ("f != NaN and f != 1", lambda row: row["f"] not in (None, 1)),
            ("f > 24", lambda row: row["f"] is not None and not math.isnan(row["f"]) and row["f"] > 24),
            ("tags contains 7", lambda row: 7 in row["tags"]),
            ("tags = [7]", lambda row: row["tags"] == [7]),
            ("s = $number", lambda row: row["s"] == "7"),
            ("id in (8, 8, 9) or id = 9", lambda row: row["id"] in (8, 9)),
        ]
        for text, test in cases:
            self.assertEqual(
                self.ids(text, none=None, empty=[], number=7), sorted(row["id"] for row in rows if test(row)), text
            )

    def test_sql_agrees_with_plain_scans(self) -> None:
        r = random.Random(self.seed)
        nodes, both = [f"a.{name}" for name in NODE_COLUMNS], ["a.id", "a.n", "b.id", "b.s", "k.from", "k.to", "k.w"]
        forms = [
            ("SELECT id FROM {P} WHERE {0}", NODE_COLUMNS),
            ("FROM {K} k SELECT e WHERE {0} ORDER BY e", EDGE_COLUMNS),
            ('SELECT e FROM {P} a JOIN {K} k ON a.id = "from" JOIN {P} AS b ON "to" = b.id WHERE {0}', both),
            ('SELECT e FROM {P} a, {K} k, {P} b WHERE a.id = k."from" AND b.id = k."to" AND ({0})', both),
            (
                'SELECT coalesce(e, -a.id) FROM {P} a FULL JOIN {K} k ON a.id = "from" AND w = 3 WHERE {0}',
                ["a.id", "k.w"],
            ),
            ('SELECT e FROM {K} k LEFT JOIN {P} a ON a.id = "to" AND ({0}) WHERE k.w = 5 AND a.id IS NULL', nodes),
            ("SELECT id FROM {P} a WHERE ({0}) AND n IN (SELECT n FROM {P} WHERE id = 8 OR id = 11)", nodes),
            ("SELECT id FROM {P} WHERE {0} UNION ALL SELECT max(id) FROM {P}", NODE_COLUMNS),
        ]
        cases: list[tuple[str, Any]] = [
            (text, ())
            for text in (
                "WITH P AS (SELECT id + 1 AS id FROM scan('P')) SELECT id FROM P WHERE id = 9",
                "SELECT id FROM {P} t(n, id) WHERE id = 9",
                "SELECT a.id FROM {P} a POSITIONAL JOIN {K} k WHERE a.id = 9 AND e < 99",
                "SELECT id FROM {P} WHERE id = 9 AND n = 1. OR n = 2",
                "SELECT id FROM {P} WHERE n BETWEEN 1 AND 2 OR id = 9",
                "SELECT id FROM {P} WHERE CASE WHEN n = 1 AND id = 9 AND true THEN false ELSE n = 2 END",
                "SELECT id FROM {P} WHERE (SELECT count(*) > 0 FROM range(99) t(id) WHERE true AND id = 9)",
                "SELECT id FROM {P} WHERE s = 'A1' COLLATE NOCASE",
                "SELECT id FROM {P} WHERE id = 9 IS FALSE",
                "SELECT id FROM {P} WHERE f > 24",
                "SELECT id FROM {P} WHERE f = 0.25000000001",
                "SELECT count(*) FROM {P}",
                "SELECT id FROM {P} WHERE id = 9 UNION SELECT id FROM\u00a0{P}",
                "SELECT id FROM {P} WHERE id = 9 UNION SELECT id FROM query_table('P')",
            )
        ]
        cases += [
            (text, [8, 9, 10])
            for text in (
                "SELECT id + ? FROM {P} WHERE id = ? LIMIT ?",
                "FROM {P} SELECT id + ? WHERE id = ? ORDER BY id + ?",
                "SELECT ? IN (SELECT id - 1 FROM {P} WHERE id = ? OR id = ?)",
                "SELECT id FROM {P} WHERE ? < id AND id IN (?, ?)",
                "WITH c AS (SELECT ? AS x) SELECT id + x + ? FROM {P}, c WHERE id = ?",
                "SELECT (SELECT max(id) FROM {P} WHERE id = ?) + ? FROM range(?)",
                "SELECT list_value(?, ?)[(SELECT id - 9 FROM {P} WHERE id = ?)]",
                "SELECT CASE ? WHEN (SELECT id - 1 FROM {P} WHERE id = ?) THEN ? END",
                "SELECT ? BETWEEN (SELECT id - 1 FROM {P} WHERE id = ?) AND ?",
            )
        ]
        for form, columns in forms * 8 * ROUNDS:
            conditions = Conditions(r, "sql", columns)
            cases.append((form.replace("{0}", conditions.make()[0]), conditions.parameters))
        for text, parameters in cases:
            found, plain = (
                sorted(self.graph.sql(text.format(P=p, K=k), parameters)[0].to_pylist(), key=str)
                for p, k in (("P", "K"), ("scan('P')", "scan('K')"))
            )
            self.assertEqual(found, plain, (text, parameters))

    def test_statements_agree_with_a_graph_without_indexes(self) -> None:
        r, nodes = random.Random(self.seed), [f"a.{name}" for name in NODE_COLUMNS]
        forms = [
            ("MATCH (a:P) WHERE {} RETURN a.id", nodes),
            ("MATCH (a) WHERE {} RETURN count(*)", nodes),
            ("MATCH (a:P)-[k:K]->(b) WHERE {} RETURN [k.e, a.id, b.id]", ["k.w", "k.w", "a.n"]),
            ("MATCH (a)<-[k]-(b) WHERE {} RETURN [k.e, a.id]", ["k.w"]),
            ("MATCH (a)-[k]-() WHERE {} RETURN [k.e, a.id]", ["k.w"]),
            ("MATCH ()-[j]->(a), ()-[k]->() WHERE j.w = 1 AND k.w = 1 AND ({}) RETURN [j.e, k.e]", ["a.n"]),
            ("UNWIND range(0, 60) AS x MATCH (a:P {{wide: x}}) WHERE {} RETURN a.id", nodes),
        ]
        writes = (
            "MATCH (a:P) WHERE a.id % 9 = 0 SET a.n = a.id % 40",
            "MATCH (a:P) WHERE a.id % 23 = 0 DETACH DELETE a",
            "MATCH ()-[k]->() WHERE k.e % 9 = 0 SET k.w = k.e % 100",
            "UNWIND range(0, 39) AS i CREATE (a:P {id: 9000 + i, n: i})-[:K {e: 9000 + i, w: i}]->(a)",
        )
        with make_graph(self.directory / "plain", self.seed, False) as plain:
            pair = [self.graph.transaction(), plain.transaction()]
            for written in ((), writes):
                for transaction in pair:
                    for text in written:
                        transaction.query(text)
                for form, columns in forms * 8 * ROUNDS:
                    conditions = Conditions(r, "cypher", columns)
                    text = form.format(conditions.make(1)[0])
                    found, expected = (
                        sorted(row[0] for row in each.query(text, conditions.parameters)) for each in pair
                    )
                    self.assertEqual(found, expected, (text, conditions.parameters))
            for transaction in pair:
                transaction.rollback()

    def test_explain_names_the_index(self) -> None:
        for text, said in (
            ("MATCH (a:P {n: 1})", "Seek (a:P) by n = 1 using index by_n"),
            ("MATCH (a:P) WHERE a.n IN [1, 2]", "using index by_n"),
            ("MATCH (a:P) WHERE a.n > 1 AND a.s STARTS WITH 'a'", "IndexScan (a:P) using index by_s"),
            ("MATCH (a:P)-[k:K {w: 1}]->(b)", "IndexScan (a:P)-[k:K]->(b) using index by_w"),
            ("MATCH (a:P {id: 1}) WHERE a.n > 1", "Seek (a:P) by id = 1 where"),
        ):
            self.assertIn(said, "\n".join(row[0] for row in self.graph.query(f"EXPLAIN {text} RETURN a")))

    def test_lookups_read_no_other_fragment(self) -> None:
        path = self.directory / "damaged"
        with sluice.Graph.create(path, schema(True)) as graph:
            for first in (100, 0):
                damaged = set(path.glob("tables/*/fragments/*"))
                keys = range(first, first + 100)
                graph.load(
                    {
                        "P": [{"id": i, "n": i, "s": f"s{i}", "f": i, "d": DAY + datetime.timedelta(i)} for i in keys],
                        "K": [{"from": i, "to": i, "e": i, "w": i} for i in keys],
                    }
                )
        for fragment in damaged:
            fragment.write_bytes(b"")
        with sluice.Graph.open(path) as graph:
            self.assertRaisesRegex(sluice.SluiceError, "fragment", graph.sql, "SELECT max(id) FROM P")
            for text in ("id in (7, 99999)", "n = 7 or id = 7", "n > 6 and n < 8", "free = null and s in (s7, x)"):
                self.assertEqual(graph.to_arrow("P", where=text)["id"].to_pylist(), [7], text)
            for text, parameters in (
                ("SELECT id FROM P WHERE id = ?", [7]),
                ("SELECT id FROM p WHERE N IN $n", {"n": [7, -1]}),
                ("SELECT id FROM P WHERE s = ? OR d = DATE '2024-01-08' OR f = 7", ["s7"]),
                ("SELECT e FROM K WHERE w BETWEEN 7 AND 7 AND e + 1 = 8", ()),
                ("SELECT count(*) - 193 FROM range(200)", ()),
                ('WITH c AS (SELECT e FROM P JOIN K ON "from" = id WHERE id = 7) FROM c', ()),
                ("SELECT id FROM scan('P', \"where\" := 'n = $n', params := ?)", ['{"n": 7}']),
            ):
                self.assertEqual(graph.sql(text, parameters)[0].to_pylist(), [7], text)
            self.assertEqual(graph.sql("SELECT count(*) AS n FROM P").to_pylist(), [{"n": 200}])
            for text in ("MATCH (a:P {n: 7})", "MATCH (a:P) WHERE 6 < a.n <= 7", "MATCH (a)-[:K {w: 7}]->()"):
                self.assertEqual([row[0] for row in graph.query(text + " RETURN a.id")], [7], text)


class Syntax(ProgramTest):
    def test_bare_values_and_names_keep_their_meaning(self) -> None:
        texts = ["f (x)", "a)", "(a", "x$", "OR", "a, b", "in", "O'Brien"]
        with sluice.Graph.create(
            self.path("G"), {"nodes": {"T": {"properties": {"s": "string", "(n)": "int32"}}}}
        ) as graph:
            graph.load({"T": [{"s": text, "(n)": i} for i, text in enumerate(texts)]})
            for where, expected in (
                *((f"s = {text} and (n) >= 0", [text]) for text in texts),
                ("(n) = 1", ["a)"]),
                ("(s = f (x))or((s=OR))", ["f (x)", "OR"]),
                ("s IN(f (x) , 'a, b')", ["f (x)", "a, b"]),
                ("s = in or s = OR and (n) = 0", ["in"]),
                ("(s = in or s = OR) and (n) = 4", ["OR"]),
            ):
                self.assertEqual(graph.to_arrow("T", where=where)["s"].to_pylist(), expected, where)
            for where, said in (
                ("(s = a", "at the end"),
                ("s = 'a')", "AND or OR"),
                ("s in (a,)", "a value"),
                ("s in a", "a list"),
                ("s in $text", "a list"),
                ("s = $y", "is missing"),
                ("(n) = $text", "not a valid int32"),
                ("(n) starts_with 1", "needs a string"),
                ("s < $none", "null compares"),
                ("()", "no column"),
                ("(" * 17 + "s = a" + ")" * 17, "16 levels"),
                (" or ".join(["s = a"] * 257), "256 comparisons"),
            ):
                with self.assertRaisesRegex(sluice.SluiceError, said):
                    graph.scan("T", where=where, parameters={"text": "a", "none": None})

    def test_parameters_in_every_front_end(self) -> None:
        with sluice.Graph.create(self.path("G"), schema(False)) as graph:
            graph.load(
                {
                    "P": [{"id": i, "d": DAY + datetime.timedelta(i)} for i in range(4)],
                    "K": [{"from": 0, "to": i, "e": i} for i in range(4)],
                }
            )
            where, values = "id in $ids or d = $day", {"ids": range(1, 2), "day": datetime.date(2024, 1, 4)}
            self.assertEqual([each.key for each in graph.neighbors("P", 0, where=where, parameters=values)], [1, 3])
            self.assertEqual(
                graph.sorted_scan("P", where=where, parameters=values).read_all()["id"].to_pylist(), [1, 3]
            )
        rows = self.rows("P", "G", "--where", where, "--param", "ids=[1]", "--param", "day:date=2024-01-04")
        self.assertEqual([row["id"] for row in rows], [1, 3])


if __name__ == "__main__":
    main()
