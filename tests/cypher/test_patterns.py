#!/usr/bin/env python3
"""Each way to match a pattern, and to sort with a limit, against brute force on random multigraphs with loops."""

import collections
import contextlib
import os
import random
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import seed_of_run

import sluice

SEED = seed_of_run()
NODES, EDGES = 7, 8  # of a small graph
PARTS = 160  # small graphs in the large one: more nodes than a scan reads at once
ARROWS = ("-{}->", "<-{}-", "-{}-")
GRAPHS = 200 if os.environ.get("SLUICE_LONG") else 8
Edges = list[tuple[int, int]]
Trail = tuple[int, int, tuple[int, ...]]  # its first and last node, and its edges


def random_edges(chance: random.Random, first: int = 0) -> Edges:
    return [(first + chance.randrange(NODES), first + chance.randrange(NODES)) for _ in range(EDGES)]


def trails(edges: Edges, arrow: str, nodes: range, longest: int) -> Iterator[Trail]:
    steps = collections.defaultdict(set)
    for number, (source, target) in enumerate(edges):
        if arrow != "<-{}-":
            steps[source].add((number, target))
        if arrow != "-{}->":
            steps[target].add((number, source))
    found: list[Trail] = [(node, node, ()) for node in nodes]
    yield from found
    for _ in range(longest):
        found = [(a, far, (*used, edge)) for a, b, used in found for edge, far in steps[b] if edge not in used]
        yield from found


def shortest(candidates: list[Trail]) -> list[Trail]:
    least: dict[tuple[int, int], int] = {}
    for a, b, used in candidates:
        least[a, b] = min(least.get((a, b), EDGES), len(used))
    return [(a, b, used) for a, b, used in candidates if a != b and len(used) == least[a, b]]


def avoiding(candidates: list[Trail], *edges: int) -> list[Trail]:
    return [each for each in candidates if set(edges).isdisjoint(each[2])]


class Patterns(unittest.TestCase):
    graph: sluice.Graph

    def rows(self, text: str) -> list[tuple[Any, ...]]:
        return [
            tuple(tuple(value) if isinstance(value, list) else value for value in row) for row in self.graph.query(text)
        ]

    def check(self, text: str, expected: list[Any]) -> None:
        self.assertEqual(sorted(self.rows(text)), sorted(expected), text)

    def check_lengths(self, arrow: str, lengths: str, found: list[Trail], bind: str = "") -> None:
        """`bind` is a clause that limits the nodes a and b."""
        pattern = f"(a){arrow.format(f'[r{lengths}]')}(b)"
        columns = "RETURN a.id, b.id, [x IN r | x.id]"
        self.check(f"{bind} MATCH {pattern} {columns}", found)
        self.check(f"{bind} MATCH {pattern} WHERE b.id = 1 {columns}", [each for each in found if each[1] == 1])
        pairs = list({(a, b) for a, b, _ in found})
        self.check(f"{bind} MATCH {pattern} RETURN DISTINCT a.id, b.id", pairs)
        self.check(f"{bind} MATCH (a), (b) WHERE EXISTS {{ {pattern} }} RETURN a.id, b.id", pairs)
        for condition, passing in (("true", found), ("all(x IN r WHERE x.id > 1)", avoiding(found, 0, 1))):
            least = {(a, b): len(used) for a, b, used in sorted(passing, key=lambda each: -len(each[2]))}
            for ends in ("", "MATCH (a), (b) WITH DISTINCT a, b"):
                self.check(
                    f"{bind} {ends} MATCH p = {pattern} WHERE {condition} RETURN a.id, b.id, min(length(p))",
                    [(*pair, length) for pair, length in least.items()],
                )
        self.check(f"{bind} MATCH (a), (b) WITH DISTINCT a, b MATCH {pattern} {columns}", found)
        for condition, passing in (
            ("true", found),
            ("none(x IN r WHERE x.id = 0)", avoiding(found, 0)),
            ("length(p) % 2 = 0", [each for each in found if len(each[2]) % 2 == 0]),
        ):
            where = f"WHERE a <> b AND {condition}"
            for ends in ("", "MATCH (b) WITH DISTINCT *", "MATCH (a), (b) WITH DISTINCT a, b"):
                self.check(f"{bind} {ends} MATCH p = allShortestPaths({pattern}) {where} {columns}", shortest(passing))
            self.check(
                f"{bind} MATCH p = shortestPath({pattern}) {where} RETURN a.id, b.id, length(p)",
                list({(a, b, len(used)) for a, b, used in shortest(passing)}),
            )

    def check_fixed(self, arrow: str, every: list[Trail], longest: int) -> None:
        for length in range(1, longest + 1):
            found = [each for each in every if len(each[2]) == length]
            hops = "()".join(arrow.format(f"[r{i}]") for i in range(length))
            edges = ", ".join(f"r{i}.id" for i in range(length))
            self.check(f"MATCH (a){hops}(b) RETURN a.id, b.id, [{edges}]", found)
            self.check(
                f"MATCH (a){hops}(a) RETURN a.id, a.id AS b, [{edges}]", [each for each in found if each[0] == each[1]]
            )
            self.check(
                f"UNWIND range(0, 6) AS i MATCH (a){hops}(b) WHERE r0.id = i RETURN a.id, b.id, [{edges}]",
                [each for each in found if each[2][0] < 7],
            )
            self.check(
                f"MATCH (a), (b) WHERE a.id < 7 > b.id WITH a, b LIMIT 49 "
                f"MATCH (a){hops}(b) RETURN a.id, b.id, [{edges}]",
                [each for each in found if each[0] < 7],
            )
            self.check(f"MATCH ()-[r0]->() WITH r0 MATCH (a){hops}(b) RETURN a.id, b.id, [{edges}]", found)
            self.check(
                f"MATCH (a){hops}(b) WHERE a.id > 1 RETURN a.id, count(b)",
                list(collections.Counter(a for a, _, _ in found if a > 1).items()),
            )
        for second in ARROWS:
            pattern = f"MATCH (a {{id: 1}}){arrow.format('')}(){second.format('')}(b)"
            self.check(pattern + " RETURN count(*)", [(len(self.rows(pattern + " RETURN b.id")),)])

    def check_limits(self, chance: random.Random) -> None:
        keys = [chance.randrange(20) for _ in range(100)]
        skip, limit = chance.randrange(5), chance.randrange(30)
        text = f"WITH {keys} AS l UNWIND range(0, 99) AS i WITH l[i] AS k, toString(i) AS s "
        text += f"RETURN s + '.' ORDER BY k DESC SKIP {skip} LIMIT {limit}"
        self.assertEqual(
            self.rows(text), [(f"{i}.",) for i in sorted(range(100), key=lambda i: -keys[i])][skip : skip + limit]
        )

    @contextlib.contextmanager
    def create(self, *schema: Any) -> Iterator[sluice.Graph]:
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        with tempfile.TemporaryDirectory(dir=parent) as path, sluice.Graph.create(f"{path}/g", *schema) as self.graph:
            yield self.graph

    def test_small_graphs(self) -> None:
        chance = random.Random(SEED)
        for _ in range(GRAPHS):
            edges = random_edges(chance)
            with self.subTest(edges=edges), self.create() as graph:
                graph.query(
                    "CREATE "
                    + ", ".join(
                        [f"(n{i}:{'AB'[i % 2]} {{id: {i}}})" for i in range(NODES)]
                        + [f"(n{a})-[:T {{id: {i}}}]->(n{b})" for i, (a, b) in enumerate(edges)]
                    )
                )
                self.check_limits(chance)
                for arrow in ARROWS:
                    every = list(trails(edges, arrow, range(NODES), EDGES))
                    self.check_fixed(arrow, every, 3)
                    for least, most in ((0, 2), (1, 1), (1, 2), (1, 3), (2, 4), (1, EDGES)):
                        self.check_lengths(
                            arrow, f"*{least}..{most}", [each for each in every if least <= len(each[2]) <= most]
                        )

    @mock.patch.dict(os.environ, SLUICE_TEST_INDEX_PART="20000")
    def test_a_large_graph(self) -> None:
        """Its tables have a fragment with indexes and deleted rows, and later rows without indexes."""
        chance, nodes = random.Random(SEED), range(PARTS * NODES)
        edges = [edge for first in nodes[::NODES] for edge in random_edges(chance, first)]
        rows = chance.sample([{"id": i, "from": a, "to": b} for i, (a, b) in enumerate(edges)], len(edges))
        node = {
            "key": "k",
            "properties": {"k": "int64", "id": "int64"},
            "indexes": {"ids": {"kind": "sorted", "on": "id"}},
        }
        edge = {"from": "A", "to": "A", "properties": {"id": "int64"}}
        link = "UNWIND $rows AS r MATCH (a:A {k: r.from}), (b:A {k: r.to}) CREATE (a)-[:T {id: r.id}]->(b)"
        with self.create({"nodes": {"A": node}, "edges": {"T": edge}}) as graph:
            graph.load({"A": [{"k": i, "id": i if i % 5 else -1} for i in chance.sample(nodes, len(nodes))]})
            with mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"):  # rows in the log get no adjacency
                graph.query(link, {"rows": rows[400:] + [{**row, "id": -1} for row in rows[:100]]})
            graph.index()
            graph.query(link, {"rows": rows[:400]})
            graph.query("MATCH ()-[r {id: -1}]->() DELETE r")
            graph.query("MATCH (a {id: -1}) SET a.id = a.k")

            tables = {table["type"]: table for table in graph.status()["branches"][0]["types"]}
            self.assertTrue(
                tables["A"]["fragments"] > 1 and 0 < tables["T"]["indexed"] < tables["T"]["fragments"], tables
            )
            self.assertGreater(tables["A"]["indexes"][0]["built"], 0)
            bind = f"MATCH (a:A), (b:A) WHERE a.id < {NODES} AND b.id < {NODES}"
            self.assertIn("using index ids", str(self.rows(f"EXPLAIN {bind} RETURN a")))

            for arrow in ARROWS:  # the first reads probe the adjacency, and the later ones find the edges in memory
                found = [each for each in trails(edges, arrow, range(NODES), 3) if each[2]]
                self.check_lengths(arrow, "*1..3", found, bind)
                self.check_fixed(arrow, list(trails(edges, arrow, nodes, 2)), 2)


if __name__ == "__main__":
    unittest.main()
