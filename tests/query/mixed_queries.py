"""Random SQL queries on mixed columns, with the answers that openCypher's rules for values give.

They read the label P, which has ROWS, and the label Q, whose property v has the INTEGERS.
"""

import operator
import random
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

V = [10, 9.99, 100, "n/a", -3, "10", True, None, 10.0, "", False, 2, "a"]
W = ["a", 9.99, 3, "n/a", None, 10, True, 4, 10, 7, "z", 1.5, "b"]
ROWS = [{"k": f"k{n:02}", "n": n, "s": ["a", "10", "n/a"][n % 3], "v": V[n], "w": W[n]} for n in range(len(V))]
INTEGERS = (2, 10, 50)

PARAMETERS = {"x": 9, "f": 9.99, "t": "n/a", "b": True, "z": None}
CONSTANT_SUBQUERY = '(SELECT max(w) FROM ":P")'
CONSTANTS = {
    **{"9": 9, "10": 10, "-3": -3, "9.99": 9.99, "1e1": 10, "'10'": "10", "'a'": "a", "''": "", "NULL": None},
    **{"true": True, "false": False, "9::INT": 9, "4 + 6": 10, "lower('A')": "a", "(1 = 1)": True, "($x + 1)": 10},
    **{"(SELECT 10)": 10, "(SELECT 'n/a')": "n/a", '(SELECT max(v) FROM ":Q")': 50},
    **{"$" + name: value for name, value in PARAMETERS.items()},
}
ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}

# A WITH clause, a FROM clause, and how it spells k, n, s, v and w. Some give a mixed column's name to another.
SOURCES = [
    ("", '":P" p', "k n s v w"),
    ("", '":P" p', 'p.k N p."s" "v" P.W'),
    ("", "scan(':P')", "k n s v w"),
    ("", '(FROM ":P") t', "k n s t.v w"),
    ('WITH c AS (SELECT * FROM ":P") ', "c", "k n s v c.w"),
    ("", '(SELECT p.k a, p.n v, p.s w, p.v n, p.w x FROM ":P" p) t', "a v w t.n x"),
    ('WITH t(a, v, w, n, x) AS (SELECT k, n, s, v, w FROM ":P") ', "t", "a v w n x"),
    ("", '":P" t(i, a, v, w, n, x)', "a v w n x"),
    ("", '(FROM ":P" WHERE n < 5 UNION ALL FROM ":P" WHERE n >= 5)', "k n s v w"),
    ("", '":P" p LEFT JOIN ":Q" q ON p.n = q.v', "p.k p.n p.s p.v p.w"),
]

Row = dict[str, Any]
STRING, BOOL, NUMBER, NULL = range(4)


def key(value: Any) -> tuple[int, Any]:
    """Sorts by kind, and then by value."""
    return {str: STRING, bool: BOOL, type(None): NULL}.get(type(value), NUMBER), value


def compare(sign: str, a: Any, b: Any) -> bool | None:
    if sign.startswith("IS"):
        return (key(a) == key(b)) == ("NOT" in sign)
    if a is None or b is None:
        return None
    if sign in ORDERS:
        return ORDERS[sign](a, b) if key(a)[0] == key(b)[0] else None
    return (key(a) == key(b)) == (sign == "=")


def negate(truth: bool | None) -> bool | None:
    return None if truth is None else not truth


def some(truths: Iterable[bool | None]) -> bool | None:
    found = set(truths)
    return True if True in found else None if None in found else False


def every(truths: Iterable[bool | None]) -> bool | None:
    return negate(some(map(negate, truths)))


class Term(NamedTuple):
    text: str
    of: Callable[[Row], Any]


class Queries:
    def __init__(self, dice: random.Random) -> None:
        self.dice = dice
        self.names: dict[str, str] = {}

    def column(self, names: str) -> Term:
        name = self.dice.choice(names)
        return Term(self.names[name], lambda row: row[name])

    def plain(self) -> Term:
        text, value = self.dice.choice(list(CONSTANTS.items()))
        return self.column("ns") if self.dice.random() < 0.25 else Term(text, lambda _: value)

    def mixed(self, depth: int) -> Term:
        a = self.column("vvw")
        if depth > 1 or self.dice.random() < 0.7:
            return a
        b, test = self.mixed(2), self.condition(2)
        return self.dice.choice(
            [
                Term(f"({a.text})", a.of),
                Term(f"(SELECT {a.text})", a.of),
                Term(CONSTANT_SUBQUERY, lambda _: 10),
                Term(f"coalesce({a.text}, {b.text})", lambda row: b.of(row) if a.of(row) is None else a.of(row)),
                Term(f"CASE WHEN {test.text} THEN {a.text} ELSE 7 END", lambda row: a.of(row) if test.of(row) else 7),
            ]
        )

    def comparison(self, depth: int) -> Term:
        a = self.mixed(depth)
        b, c = (self.mixed(depth + 1) if self.dice.random() < 0.2 else self.plain() for _ in range(2))
        sign, distinct = self.dice.choice(["=", "<>", *ORDERS]), self.dice.choice(["IS", "IS NOT"])
        word, combine = self.dice.choice([("ANY", some), ("ALL", every)])
        forms: dict[str, Callable[[Any, Any, Any], bool | None]] = {
            f"{a.text} {sign} {b.text}": lambda x, y, _: compare(sign, x, y),
            f"{b.text} {sign} {a.text}": lambda x, y, _: compare(sign, y, x),
            f"{a.text} {distinct} DISTINCT FROM {b.text}": lambda x, y, _: compare(distinct, x, y),
            f"{a.text} BETWEEN {b.text} AND {c.text}": lambda x, y, z: every(
                [compare(">=", x, y), compare("<=", x, z)]
            ),
            f"{a.text} IN ({b.text}, {c.text})": lambda x, y, z: some([compare("=", x, y), compare("=", x, z)]),
            f"{a.text} * 2 {sign} 20": lambda x, *_: compare(sign, x * 2 if key(x)[0] == NUMBER else None, 20),
            f"CASE {a.text} WHEN {b.text} THEN true ELSE false END": lambda x, y, _: compare("=", x, y) is True,
            f'{a.text} {sign} {word} (SELECT v FROM ":Q")': lambda x, *_: combine(
                compare(sign, x, i) for i in INTEGERS
            ),
            f'{b.text} IN (SELECT w FROM ":P")': lambda _, y, __: some(compare("=", y, item) for item in W),
        }
        text, decide = self.dice.choice(list(forms.items()))
        return Term(text, lambda row: decide(a.of(row), b.of(row), c.of(row)))

    def condition(self, depth: int = 0) -> Term:
        if depth > 1 or self.dice.random() < 0.7:
            return self.comparison(depth)
        a, b = self.condition(depth + 1), self.condition(depth + 1)
        return self.dice.choice(
            [
                Term(f"(NOT ({a.text}))", lambda row: negate(a.of(row))),
                Term(f"({a.text} AND {b.text})", lambda row: every([a.of(row), b.of(row)])),
                Term(f"({a.text} OR {b.text})", lambda row: some([a.of(row), b.of(row)])),
            ]
        )

    def next(self) -> tuple[str, Row, list[list[Any]]]:
        """A query, its parameters and its rows."""
        choose = self.dice.choice
        prefix, source, names = choose(SOURCES)
        self.names = dict(zip("knsvw", names.split()))
        k, test, (m, value) = self.names["k"], self.condition(), self.mixed(1)
        rest, found = f"FROM {source} WHERE {test.text}", list(filter(test.of, ROWS))
        keys = [key(value(row)) for row in found]
        present = [each for each in keys if each[0] != NULL] or [key(None)]
        numbers = [number for kind, number in keys if kind == NUMBER]
        first = ["1", "ALL", "y"]
        answers: dict[str, list[list[Any]]] = {
            f"SELECT {test.text} FROM {source} ORDER BY {k}": [[test.of(row)] for row in ROWS],
            f"SELECT count(*) FILTER (WHERE {test.text}) FROM {source}": [[len(found)]],
            f"SELECT {k} FROM {source} WHERE EXISTS (SELECT 1 WHERE {test.text}) ORDER BY ALL": [
                [row["k"]] for row in found
            ],
            f"SELECT {k}, {m} AS y {rest} ORDER BY {choose(['y', '2', m])}, {choose(['1', k])}": [
                [row["k"], value(row)] for row in sorted(found, key=lambda row: key(value(row)))
            ],
            f"SELECT min({m}), max({m}), count(DISTINCT {m}), sum({m}) {rest}": [
                [min(present)[1], max(present)[1], len(set(keys) - {key(None)}), sum(numbers) if numbers else None]
            ],
            f"SELECT rank() OVER (ORDER BY {m}) {rest} ORDER BY {k}": [
                [1 + sum(other < each for other in keys)] for each in keys
            ],
            f"SELECT {m} AS y, count(*) {rest} GROUP BY {(group := choose(first))} ORDER BY {choose(first)}": [
                [each[1], keys.count(each)] for each in sorted(set(keys))
            ]
            # GROUP BY ALL ignores a constant, and a query without groups has one row.
            or ([[value({}), 0]] if (m, group) == (CONSTANT_SUBQUERY, "ALL") else []),
        }
        text, rows = choose(list(answers.items()))
        return prefix + text, {name: value for name, value in PARAMETERS.items() if "$" + name in text}, rows
