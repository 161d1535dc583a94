#!/usr/bin/env python3
"""Random quantified patterns and path selectors against brute force, on multigraphs with loops."""

import collections
import os
import random
import tempfile
import unittest
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import support.package  # noqa: F401
from support.program import seed_of_run

import sluice

NODES, EDGES = 5, 6
GRAPHS, STATEMENTS = 300 if os.environ.get("SLUICE_LONG") else 5, 100
Path = tuple[int, ...]  # the ids of a node, a relationship, a node...
Edges = list[tuple[int, int]]
Test = Callable[[Path], bool]

# The text, with # for the section's number; the directions of one repetition; a test of it; the position of v.
SHAPES: list[tuple[str, str, Test, int]] = [
    ("-[v#]-", "-", lambda p: True, 1),
    ("-[v#]->", ">", lambda p: True, 1),
    ("<-[v#:!U]-", "<", lambda p: p[1] % 3 > 0, 1),
    ("-[v# WHERE v#.id <> 1]-", "-", lambda p: p[1] != 1, 1),
    ("(()-[v#:T]-() WHERE v#.id > 1)", "-", lambda p: p[1] % 3 > 0 and p[1] > 1, 1),
    ("((v#)--(w#) WHERE v#.id <= w#.id)", "-", lambda p: p[0] <= p[2], 0),
    ("((:A)--(v#))", "-", lambda p: p[0] % 2 == 0, 2),
    ("(()-->(v# WHERE EXISTS { (v#:A) })-[:T]-())", ">-", lambda p: p[2] % 2 == 0 and p[3] % 3 > 0, 2),
    ("(()-[w#]-()-[v#]-() WHERE w#.id < v#.id)", "--", lambda p: p[1] < p[3], 3),
    ("((v#)--()<--(v#))", "-<", lambda p: p[0] == p[4], 0),
]
QUANTIFIERS = {"+": (1, EDGES), "*": (0, EDGES), "{2}": (2, 2), "{,2}": (0, 2), "{1,3}": (1, 3), "{2,}": (2, EDGES)}
SELECTORS = {"ALL": 0, "": 0, "ANY": 1, "SHORTEST 3": 3, "ALL SHORTEST": 1, "SHORTEST 2 GROUPS": 2}
CONDITIONS: dict[str, Test] = {
    "true": lambda p: True,
    "b.id = 1": lambda p: p[-1] == 1,
    "a.id = 2": lambda p: p[0] == 2,
    "length(p) % 2 = 0": lambda p: len(p) % 4 == 1,
    "none(x IN nodes(p) WHERE x.id = 3)": lambda p: 3 not in p[::2],
    "all(x IN relationships(p) WHERE x.id <> b.id)": lambda p: p[-1] not in p[1::2],
}
INNER_NODES: dict[str, Test] = {"()": lambda p: True, "(:A)": lambda p: p[-1] % 2 == 0, "(a)": lambda p: p[-1] == p[0]}


class Match(NamedTuple):
    path: Path
    lists: tuple[Path, ...]  # the variable of each section


def extend(edges: Edges, path: Path, arrows: str) -> Iterator[Path]:
    if not arrows:
        yield path
        return
    for number, ends in enumerate(edges):
        for near, far in {">": {ends}, "<": {ends[::-1]}, "-": {ends, ends[::-1]}}[arrows[0]]:
            if near == path[-1] and number not in path[1::2]:
                yield from extend(edges, (*path, number, far), arrows[1:])


def repeat(edges: Edges, start: Match, shape: tuple[str, str, Test, int], least: int, most: int) -> Iterator[Match]:
    _, arrows, test, position = shape
    first, width = len(start.path) - 1, 2 * len(arrows)
    paths = [start.path]
    for count in range(most + 1):
        if count >= least:
            yield from (Match(p, (*start.lists, p[first + position :: width][:count])) for p in paths)
        paths = [p for path in paths for p in extend(edges, path, arrows) if test(p[-width - 1 :])]


def random_pattern(chance: random.Random, edges: Edges) -> tuple[str, list[str], list[Match]]:
    """Its text, expressions for its lists, and its matches."""
    text, lists, matches = "(a)", [], [Match((node,), ()) for node in range(NODES)]
    for i in range(chance.choice((1, 1, 2, 3))):
        if i:
            node = chance.choice(list(INNER_NODES))
            text, matches = text + node, [m for m in matches if INNER_NODES[node](m.path)]
        shape = chance.choice(SHAPES)
        quantifier = chance.choice([*QUANTIFIERS, *(["+"] if shape[0][0] == "(" else ["", "", "+"])])
        text += shape[0].replace("#", str(i)) + quantifier
        lists.append(f"v{i}" if quantifier else f"[v{i}]")
        matches = [m for start in matches for m in repeat(edges, start, shape, *QUANTIFIERS.get(quantifier, (1, 1)))]
    return text + "(b)", lists, matches


def select(matches: list[Match], selector: str) -> list[Match]:
    pairs, chosen = collections.defaultdict(list), []
    for match in sorted(matches, key=lambda m: len(m.path)):
        pairs[match.path[0], match.path[-1]].append(match)
    for found in pairs.values():
        quota = SELECTORS[selector] or len(found)
        lengths = sorted({len(m.path) for m in found})[:quota]
        chosen += found[:quota] if has_ties(selector) else [m for m in found if len(m.path) in lengths]
    return chosen


def has_ties(selector: str) -> bool:
    return selector in ("ANY", "SHORTEST 3")


def outline(matches: list[Match]) -> list[Any]:
    return sorted((m.path[0], m.path[-1], len(m.path)) for m in matches)


class QuantifiedPatterns(unittest.TestCase):
    def check_statement(self, graph: sluice.Graph, chance: random.Random, edges: Edges) -> None:
        pattern, lists, matches = random_pattern(chance, edges)
        selector = chance.choice(list(SELECTORS))
        before = chance.choice(["true", "true", *CONDITIONS])
        after = chance.choice(["true", "true", *list(CONDITIONS)[: 4 if has_ties(selector) else None]])
        matches = [m for m in matches if CONDITIONS[before](m.path)]
        if chance.random() < 0.2:
            before += f" AND none(x IN {lists[0]} WHERE x.id = 4)"
            matches = [m for m in matches if 4 not in m.lists[0]]
        bind = chance.choice(("", "MATCH (b) WITH DISTINCT b", "MATCH (a), (b) WITH DISTINCT a, b", "MATCH (a)"))
        columns = ", ".join(f"[x IN {each} | x.id]" for each in ("nodes(p)", "relationships(p)", *lists))
        text = f"{bind} MATCH {selector} (p = {pattern} WHERE {before}) WHERE {after} RETURN b.id, {columns}"
        found = [
            Match((*(x for hop in zip(nodes, hops, strict=False) for x in hop), last), tuple(map(tuple, rest)))
            for last, nodes, hops, *rest in graph.query(text)
        ]
        expected = [m for m in select(matches, selector) if CONDITIONS[after](m.path)]
        self.assertEqual(outline(found), outline(expected), text)
        allowed = matches if has_ties(selector) else expected
        self.assertFalse(collections.Counter(found) - collections.Counter(allowed), text)

    def test_random_statements(self) -> None:
        chance = random.Random(seed_of_run())
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        with tempfile.TemporaryDirectory(dir=parent) as path, sluice.Graph.create(f"{path}/g") as graph:
            for _ in range(GRAPHS):
                edges = [(chance.randrange(NODES), chance.randrange(NODES)) for _ in range(EDGES)]
                parts = [f"(n{i}:{'AB'[i % 2]} {{id: {i}}})" for i in range(NODES)]
                parts += [f"(n{a})-[:{'UTT'[i % 3]} {{id: {i}}}]->(n{b})" for i, (a, b) in enumerate(edges)]
                graph.query("MATCH (n) DETACH DELETE n")
                graph.query("CREATE " + ", ".join(parts))
                with self.subTest(edges=edges):
                    for _ in range(STATEMENTS):
                        self.check_statement(graph, chance, edges)


if __name__ == "__main__":
    unittest.main()
