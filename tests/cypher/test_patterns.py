#!/usr/bin/env python3
"""Each way to match a pattern, and to sort with a limit, against brute force on random multigraphs with loops."""

import collections
import os
import random
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any

import support.package  # noqa: F401

import sluice

NODES, EDGES = 7, 8
GRAPHS = 200 if os.environ.get("SLUICE_LONG") else 8
Edges = list[tuple[int, int]]
Trail = tuple[int, int, tuple[int, ...]]  # its first and last node, and its edges


def trails(edges: Edges, arrow: str, start: int, node: int, used: tuple[int, ...] = ()) -> Iterator[Trail]:
    yield start, node, used
    for number, (source, target) in enumerate(edges):
        ends = {"-{}->": {(source, target)}, "<-{}-": {(target, source)}, "-{}-": {(source, target), (target, source)}}[
            arrow
        ]
        for near, far in ends:
            if near == node and number not in used:
                yield from trails(edges, arrow, start, far, (*used, number))


def shortest(candidates: list[Trail]) -> list[Trail]:
    least: dict[tuple[int, int], int] = {}
    for a, b, used in candidates:
        least[a, b] = min(least.get((a, b), EDGES), len(used))
    return [(a, b, used) for a, b, used in candidates if a != b and len(used) == least[a, b]]


class Patterns(unittest.TestCase):
    graph: sluice.Graph

    def rows(self, text: str) -> list[tuple[Any, ...]]:
        return [
            tuple(tuple(value) if isinstance(value, list) else value for value in row) for row in self.graph.query(text)
        ]

    def check(self, text: str, expected: list[Any]) -> None:
        self.assertEqual(sorted(self.rows(text)), sorted(expected), text)

    def check_lengths(self, arrow: str, lengths: str, found: list[Trail]) -> None:
        pattern = f"(a){arrow.format(f'[r{lengths}]')}(b)"
        columns = "RETURN a.id, b.id, [x IN r | x.id]"
        self.check(f"MATCH {pattern} {columns}", found)
        self.check(f"MATCH {pattern} WHERE b.id = 1 {columns}", [each for each in found if each[1] == 1])
        pairs = list({(a, b) for a, b, _ in found})
        self.check(f"MATCH {pattern} RETURN DISTINCT a.id, b.id", pairs)
        self.check(f"MATCH (a), (b) WHERE EXISTS {{ {pattern} }} RETURN a.id, b.id", pairs)
        for condition, passing in (
            ("true", found),
            ("none(x IN r WHERE x.id = 0)", [each for each in found if 0 not in each[2]]),
            ("length(p) % 2 = 0", [each for each in found if len(each[2]) % 2 == 0]),
        ):
            where = f"WHERE a <> b AND {condition}"
            self.check(f"MATCH p = allShortestPaths({pattern}) {where} {columns}", shortest(passing))
            self.check(
                f"MATCH p = shortestPath({pattern}) {where} RETURN a.id, b.id, length(p)",
                list({(a, b, len(used)) for a, b, used in shortest(passing)}),
            )

    def check_fixed(self, arrow: str, every: list[Trail]) -> None:
        for length in (1, 2, 3):
            found = [each for each in every if len(each[2]) == length]
            hops = "()".join(arrow.format(f"[r{i}]") for i in range(length))
            edges = ", ".join(f"r{i}.id" for i in range(length))
            self.check(f"MATCH (a){hops}(b) RETURN a.id, b.id, [{edges}]", found)
            self.check(
                f"MATCH (a){hops}(a) RETURN a.id, a.id AS b, [{edges}]", [each for each in found if each[0] == each[1]]
            )
            self.check(f"MATCH ()-[r0]->() WITH r0 MATCH (a){hops}(b) RETURN a.id, b.id, [{edges}]", found)
            self.check(
                f"MATCH (a){hops}(b) WHERE a.id > 1 RETURN a.id, count(b)",
                list(collections.Counter(a for a, _, _ in found if a > 1).items()),
            )
        for second in ("-{}->", "<-{}-", "-{}-"):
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

    def test_against_brute_force(self) -> None:
        for seed in range(GRAPHS):
            chance = random.Random(seed)
            edges = [(chance.randrange(NODES), chance.randrange(NODES)) for _ in range(EDGES)]
            with (
                self.subTest(seed=seed, edges=edges),
                tempfile.TemporaryDirectory(
                    dir=os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"]
                ) as directory,
                sluice.Graph.create(os.path.join(os.path.realpath(directory), "graph")) as self.graph,
            ):
                self.graph.query(
                    "CREATE "
                    + ", ".join(
                        [f"(n{i}:{'AB'[i % 2]} {{id: {i}}})" for i in range(NODES)]
                        + [f"(n{a})-[:T {{id: {i}}}]->(n{b})" for i, (a, b) in enumerate(edges)]
                    )
                )
                self.check_limits(chance)
                for arrow in ("-{}->", "<-{}-", "-{}-"):
                    every = [each for node in range(NODES) for each in trails(edges, arrow, node, node)]
                    self.check_fixed(arrow, every)
                    for least, most in ((0, 2), (1, 1), (1, 2), (1, 3), (2, 4), (1, EDGES)):
                        self.check_lengths(
                            arrow, f"*{least}..{most}", [each for each in every if least <= len(each[2]) <= most]
                        )


if __name__ == "__main__":
    unittest.main()
