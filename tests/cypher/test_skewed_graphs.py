#!/usr/bin/env python3
"""On a graph with hubs, random statements give the same rows with and without the optimizations that hubs call for.

Those are plans by the degrees that rows meet, remembered work, and rows that are dropped early. The graph is small,
so that the reference, which runs with SLUICE_TEST_WITHOUT=all, can list every match.
"""

import os
import random
import re
import tempfile
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from support.seeds import has_fixed_seed
from test_patterns import ARROWS, SEED

NODES, HUBS = 90, 3
RELATIONSHIPS = {"S": 110, "T": 130, "U": 70}
STATEMENTS = 1500 if os.environ.get("SLUICE_LONG") else 150
DROPPING = "repeated_rows narrow_keys path_windows"
MODES: dict[str, dict[str, str]] = {
    "as usual": {},
    "at once": {"SLUICE_TEST_WITHOUT": "rationed_tests", "SLUICE_TEST_OVERRUN": "1"},
    "by rows": {"SLUICE_TEST_WITHOUT": "rationed_tests vectors"},
    "remembered": {"SLUICE_TEST_WITHOUT": "rationed_tests", "SLUICE_TEST_EAGER_MEMOS": "1"},
    "prefiltered": {"SLUICE_TEST_EAGER_MEMOS": "1", "SLUICE_TEST_OVERRUN": "1"},
    "remembered by rows": {"SLUICE_TEST_WITHOUT": "rationed_tests vectors", "SLUICE_TEST_EAGER_MEMOS": "1"},
    "in short vectors": {"SLUICE_TEST_WITHOUT": "rationed_tests", "SLUICE_TEST_VECTOR_ROWS": "3"},
}


class Statement:
    """It has one right set of rows. Only the order within collect() depends on the plan."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance
        self.nodes = ["a"]
        forms = (self.distinct_ends, self.branches, self.windows, self.cycle, self.subquery, self.totals,
                 self.predicate, self.far_end)
        self.text = chance.choices(forms, (5, 4, 3, 1, 2, 2, 2, 3))[0]()

    def pick(self, *choices: str) -> str:
        return self.chance.choice(choices)

    def maybe(self, share: float) -> bool:
        return self.chance.random() < share

    def start(self) -> str:
        key = self.chance.randrange(8)
        return "MATCH (a:N) WHERE " + self.pick(f"a.k = {key}", "a.k IN [1, 9, 30]", "a.k % 30 = 2")

    def step(self, lengths: str = "") -> str:
        return self.pick(*ARROWS[:2], *ARROWS).format(f"[:{self.pick('S', 'T', 'T', 'T', 'U', 'S|U')}{lengths}]")

    def hop(self, lengths: str = "") -> str:
        self.nodes.append(f"n{len(self.nodes)}")
        return f"{self.step(lengths)}({self.nodes[-1]})"

    def where(self, share: float) -> str:
        last, other = self.nodes[-1], self.pick(*self.nodes[:-1])
        forms = (f"{last}.i > 0", f"{last} <> {other}", f"{last}.i = {other}.i", f"{last}.k < {other}.k",
                 f"NOT ({last})-[:U]->({other})")
        return f" WHERE {self.pick(*forms)}" if self.maybe(share) else ""

    def aggregate(self, node: str) -> str:
        other = self.pick(*self.nodes)
        values = (f"{node}.k", f"{node}.i + 1", f"coalesce({node}.i, -1)", f"[{node}.k]", f"{node}.i + {other}.i",
                  f"CASE WHEN {node}.i > 1 THEN {node}.k END", f"CASE WHEN {node} IS NULL THEN 1 ELSE 0 END")
        form = self.pick("count(DISTINCT {})", "collect(DISTINCT {})", "min({})", "max({})", "count({}) > 0")
        return self.pick(f"count(DISTINCT {node})", *[form.format(self.pick(f"{node}.k", *values))] * 3)

    def distinct_ends(self) -> str:
        carried = self.pick("", "", "1", "[a.i, 2]", "toString(a.i)", "x")
        text = ("UNWIND [1, 1.0, 1] AS x " if carried == "x" else "") + self.start()
        text += f" WITH a, {carried} AS c" if carried else ""
        text += f" MATCH (a){self.hop(self.pick('', '', '', '*1..2'))}"
        for _ in range(self.chance.randint(1, 2)):
            near = f"({self.pick(self.nodes[-1], *self.nodes)})"
            joint = self.pick("", "", "", f", {near}", " MATCH ", " OPTIONAL MATCH ")
            text += f"{self.where(0.3)}{joint}{near}" if "MATCH" in joint else joint
            text += self.hop()
        text += self.where(0.4)
        last, key = self.nodes[-1], self.pick("", f"{self.pick(*self.nodes)}.i AS g, ")
        key += "toString(size([c])) + toStringOrNull(c) AS h, " if carried else ""
        if self.maybe(0.15) and not carried:
            return f"MATCH (z:N) WHERE z.k < 4 AND EXISTS {{ {text} WITH * WHERE {last}.k = 20 * z.k }} RETURN z.k"
        return f"{text} RETURN " + self.pick(f"DISTINCT {key}{last}.k", key + self.aggregate(last))

    def branches(self) -> str:
        text, required = self.start(), self.chance.choice((0, 0.2, 0.8))
        for number in range(self.chance.randint(2, 3)):
            near = self.pick("a", "a", *self.nodes)
            kind = "MATCH" if self.maybe(required) else "OPTIONAL MATCH"
            text += f" {kind} ({near}){self.hop()}{self.hop() if not number and self.maybe(0.2) else ''}"
            text += self.where(0.3)
            if self.maybe(0.15):
                text += f" WITH {', '.join(self.nodes)}{self.where(0.4)}"
        keys = [self.pick("a.k", "a.k", "a.i", "1", f"{self.pick(*self.nodes)}.i")]
        items = keys + [self.aggregate(node) for node in self.nodes[1:] if self.maybe(0.9)]
        items += ["count(*)"] if self.maybe(0.05) else []
        return f"{text} RETURN " + ", ".join(f"{item} AS c{i}" for i, item in enumerate(items))

    def windows(self) -> str:
        arrow, lengths = self.pick(*ARROWS[:2]), self.pick("1..3", "3..3", "2..2", "0..2", "2..3")
        trail = arrow.format(f"[r:S|T*{lengths}]")
        if self.maybe(0.25):
            trail = f" ((x){arrow.format('[r:S|T]')}(y)){{{lengths.replace('..', ',')}}} "
        lists = ["r", "r", "relationships(p)", "nodes(p)", *(["x", "y"] if "(x)" in trail else [])]
        one = self.pick(*lists)
        two = self.pick(one, one, *lists)
        size = self.pick(f"size({one})", f"size({one})", "length(p)", "3")
        first, last, before, after = self.chance.choice(((0, 2, "i", "i + 1"), (1, 1, "i - 1", "i")))
        if self.maybe(0.35):
            first, last = self.chance.randint(-1, 2), self.chance.randint(0, 3)
            before, after = self.pick("i", "i - 1", "i - 2", "0"), self.pick("i", "1 + i", "i + 2")
        body = f"{one}[{before}].i {self.pick('<=', '<>', '>')} {two}[{after}].i"
        body += self.pick("", "", "", " + a.i", " + i", " + b.i", " + size(r)")
        form = self.pick("all({})", "all({})", "none({})", "NOT any({})", "any({})")
        between = ""
        if self.maybe(0.2):
            between, size = f" WITH *, [e IN {one} | e.i] AS v", "size(v)"
            body = f"v[{before}] <= v[{after}]"
        pattern = self.pick(f"(a){trail}(b)", f"(b){trail}(a)", f"(a)-[:U]-(){trail}(b)", f"(b){trail}()-[:U]-(a)")
        condition = form.format(f"i IN range({first}, {size} - {last}) WHERE {body}")
        result = self.pick("b.k, size(r), count(*)", "DISTINCT b.k", "[e IN r | e.k]")
        return f"{self.start()} MATCH p = {pattern}{between} WHERE {condition} RETURN {result}"

    def cycle(self) -> str:
        text = f"{self.start()} MATCH (a){self.hop()}{self.hop()}{self.step()}({self.pick('a', 'n1')}){self.where(0.4)}"
        return f"{text} RETURN {self.pick('count(*)', 'n1.k, count(*)', 'DISTINCT n2.k')}"

    def totals(self) -> str:
        text = f"MATCH (a:N){self.hop()}{self.pick('', '', ' OPTIONAL MATCH (n1)')}{self.hop()}{self.where(0.5)}"
        key, other = self.chance.sample(self.nodes, 2)
        total = self.pick("count({})", "sum({})", "avg({})", "max({})").format(f"{other}.i")
        return f"{text} RETURN {self.pick('', f'{key}.k, ', f'{key}.k, ')}{total}{self.pick('', ', count(*)')}"

    def predicate(self) -> str:
        self.nodes.append("b")
        text = f"{self.start()} MATCH " + self.pick("(b:N)", f"(a){self.hop()}{self.step()}(b)")
        inner = f"(a){self.pick('', self.hop())}{self.step(self.pick('', '', '*1..2'))}(b)"
        condition = self.pick("", " WHERE b.i > a.i", " WHERE b.k % 3 = 0")
        return f"{text} WHERE EXISTS {{ {inner}{condition} }} RETURN " + self.pick("a.k, b.k", "b.i, count(*)")

    def far_end(self) -> str:
        inner = f"MATCH (a){self.hop()}{self.hop(self.pick('', '', '', '*1..2'))}{self.where(0.5)}"
        inner += self.pick("", "", " MATCH (n2 {i: 1})", " WITH n2 WHERE n2.k < 9")
        return "MATCH (a:N) " + self.pick(
            f"RETURN a.k, {self.pick('COUNT', 'EXISTS')} {{ {inner} }}",
            f"WHERE COUNT {{ {inner} }} {self.pick('<', '=', '>=')} {self.chance.randrange(4)} RETURN a.k",
            f"OPTIONAL {inner} RETURN n2.k, count(*)",
        )

    def subquery(self) -> str:
        text = f"{self.start()} MATCH (a){self.hop()}{self.hop()} WITH a, n1, n2"
        inner = f"MATCH (n2){self.hop(self.pick('', '', '*1..2'))}{self.where(0.7)}"
        return text + self.pick(
            f" WHERE {self.pick('', 'NOT ')}EXISTS {{ {inner} }} RETURN n1.k, count(*)",
            f" RETURN n1.k, sum(COUNT {{ {inner} }})",
            f" CALL (*) {{ {inner} RETURN max(n3.k) AS m }} RETURN m, count(*)",
            f" {self.pick('', 'OPTIONAL ')}{inner} RETURN n3.i, count(*)",
            " WHERE EXISTS { (n2)-[:T*1..3]->(:N {k: 5}) } RETURN n1.k, count(*)",
        )


def as_set(rows: list[tuple[Any, ...]], text: str) -> list[str]:
    if "collect(" in text:
        rows = [tuple(sorted(x, key=repr) if isinstance(x, list) else x for x in row) for row in rows]
    return sorted(map(repr, rows))


class SkewedGraphs(unittest.TestCase):
    def setUp(self) -> None:
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.path = self.enterContext(tempfile.TemporaryDirectory(dir=parent)) + "/g"
        self.graph = self.enterContext(sluice.Graph.create(self.path))
        self.graph.query("CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE")

    def run_all(self, texts: list[str], switches: dict[str, str], **options: Any) -> list[list[tuple[Any, ...]]]:
        """A new handle has no plans that were made under other switches."""
        results = []
        with mock.patch.dict(os.environ, switches), sluice.Graph.open(self.path) as graph:
            for text in texts:
                try:
                    results.append([tuple(row) for row in graph.query(text, **options)])
                except sluice.SluiceError as error:
                    error.add_note(text)
                    raise
        return results

    def create_random_graph(self, chance: random.Random) -> None:
        def value() -> int | None:
            return chance.choice((None, 0, 1, 1, 2, 2, 3, 3, 4))

        def node() -> int:
            return chance.randrange(HUBS if chance.random() < 0.2 else NODES)

        rows = [[k, value()] for k in range(NODES)]
        self.graph.query("UNWIND $rows AS r CREATE (:N {k: r[0], i: r[1]})", {"rows": rows})
        for kind, count in RELATIONSHIPS.items():  # the hubs have loops and parallel relationships
            text = f"MATCH (a:N {{k: r[0]}}), (b:N {{k: r[1]}}) CREATE (a)-[:{kind} {{k: r[2], i: r[3]}}]->(b)"
            rows = [[node(), node(), k, value()] for k in range(count)]
            self.graph.query(f"UNWIND $rows AS r {text}", {"rows": rows})

    def test_random_statements(self) -> None:
        chance = random.Random(SEED)
        self.create_random_graph(chance)
        texts = [Statement(chance).text for _ in range(STATEMENTS)]
        expected = self.run_all(texts, {"SLUICE_TEST_WITHOUT": "all"})
        results = {mode: self.run_all(texts, switches) for mode, switches in MODES.items()}
        results["with little memory"] = self.run_all(texts, MODES["at once"], memory="1M")
        for mode, found in results.items():
            for text, rows, right in zip(texts, found, expected):
                self.assertEqual(as_set(rows, text), as_set(right, text), f"{mode}: {text}")
        if has_fixed_seed():
            self.assertGreater(sum(len(rows) > 1 for rows in expected), STATEMENTS / 3)

        # With the same order of moves, dropped rows do not even change the order of a result.
        ordered = self.run_all(texts, {"SLUICE_TEST_WITHOUT": f"{DROPPING} vectors"})
        for text, rows, right in zip(texts, results["by rows"], ordered):
            self.assertEqual(repr(rows), repr(right), text)

    # ---- the work on one large hub ----

    def create_hub(self) -> None:
        """Node 0 has 300 neighbors by each type. Each of those by S also leads to node 1 by T."""
        self.graph.query("UNWIND range(0, 901) AS k CREATE (:N {k: k, i: k % 7})")
        for number, kind in enumerate("STU"):
            first = 2 + 300 * number
            ends = f"MATCH (a:N {{k: 0}}), (b:N) WHERE {first} <= b.k < {first + 300}"
            self.graph.query(f"{ends} CREATE (a)-[:{kind}]->(b)")
        self.graph.query("MATCH (:N {k: 0})-[:S]->(b), (c:N {k: 1}) CREATE (b)-[:T]->(c)")

    def count_rows(self, text: str, without: str) -> int:
        """The rows that all operators read and return."""
        (plan,) = self.run_all([f"PROFILE {text}"], {"SLUICE_TEST_WITHOUT": without})
        return sum(int(count) for (line,) in plan for count in re.findall(r"(?:; read|, returned) (\d+)", line))

    def check_work(self, optimization: str, texts: list[str], most: int) -> None:
        for text in texts:
            with self.subTest(text):
                self.assertLess(self.count_rows(text, "memos"), most)
                self.assertLess(self.count_rows(text, "memos vectors"), most)
                self.assertGreater(self.count_rows(text, f"{optimization} weights memos"), 4 * most)

    def test_a_repeated_node_is_expanded_once(self) -> None:
        self.create_hub()
        two = "MATCH (a:N {k: 0})-[:S]->(m)-[:T]->(b)"
        texts = [
            f"{two}<-[:T]-(c) RETURN count(DISTINCT c)",
            f"{two}<-[:T]-(c) RETURN DISTINCT a.k, c.i",
            f"{two} OPTIONAL MATCH (b)<-[:T]-(c) RETURN min(c.k), collect(DISTINCT c.i)",
            f"WITH range(1, 3) AS few {two}<-[:T]-(c) WHERE NOT c.i IN few RETURN max(c.k)",
            f"{two} WITH b, toString(m.i % 2) AS parity MATCH (b)<-[:T]-(c) RETURN parity, max(c.k)",
            f"RETURN EXISTS {{ {two}<-[:T]-(c) WHERE c.k + a.k < 0 }}",
        ]
        self.check_work("repeated_rows", texts, 12_000)

    def test_independent_branches_return_their_sum(self) -> None:
        self.create_hub()
        two = "MATCH (a:N {k: 0}) OPTIONAL MATCH (a)-[:S]->(b) OPTIONAL MATCH (a)-[:U]->(c)"
        texts = [
            f"{two} RETURN a.k, count(DISTINCT b), count(DISTINCT c)",
            f"{two} WHERE c.i > 0 RETURN a.k, max(b.k), collect(DISTINCT c.k)",
            f"{two} RETURN collect(DISTINCT {{k: b.k}}), collect(DISTINCT {{k: c.k}})",
            f"{two} OPTIONAL MATCH (b)-[:T]->(d) WITH a, b, c.k AS k, d RETURN a.k, max(b.k + d.k), min(k)",
            "MATCH (b)<-[:S]-(a:N {k: 0})-[:U]->(c) RETURN count(DISTINCT b), count(DISTINCT c)",
        ]
        self.check_work("narrow_keys", texts, 25_000)
        three = f"{two} OPTIONAL MATCH (a)-[:T]->(d) RETURN count(DISTINCT b), count(DISTINCT c), count(DISTINCT d)"
        self.assertLess(self.count_rows(three, ""), 12_000)

    def test_a_trail_ends_at_its_first_failing_window(self) -> None:
        self.graph.query("UNWIND range(0, 14) AS k CREATE (:N {k: k})")
        self.graph.query("MATCH (a:N), (b:N) CREATE (a)-[:T {i: (a.k + 2 * b.k) % 15}]->(b)")
        rising = "all(i IN range(0, size(r) - 2) WHERE r[i + 1].i = r[i].i + 1)"
        conditions = [
            f"WHERE {rising}",
            "WHERE all(i IN range(0, 2) WHERE r[i + 1].i = r[i].i + 1)",
            "WHERE none(i IN range(1, length(p) - 1) WHERE relationships(p)[i - 1].i <> relationships(p)[i].i)",
            "WHERE NOT any(i IN range(0, size(nodes(p)) - 2) WHERE nodes(p)[i].k <> nodes(p)[i + 1].k - 1)",
            "WITH [x IN r | x.i] AS v WHERE all(i IN range(1, size(v) - 1) WHERE v[i] = v[i - 1])",
        ]
        patterns = ["(:N {k: 7})-[r:T*4]->()", "()-[r:T*4]->(:N {k: 7})", "(:N {k: 7}) (()-[r:T]->()){4} ()"]
        texts = [f"MATCH p = {pattern} {condition} RETURN count(*)" for pattern in patterns for condition in conditions]
        self.check_work("path_windows", texts, 800)


if __name__ == "__main__":
    unittest.main()
