#!/usr/bin/env python3
"""Random statements give the same rows with and without the optimizations of reads, while the graph changes.

Two graphs get the same writes. The reference is opened for each use, with SLUICE_TEST_WITHOUT=all. The other keeps its
handles, and so its plans and caches. To find the optimization at fault, set SLUICE_SEED and name it in that variable.
"""

import collections
import contextlib
import math
import os
import random
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import sluice
from random_reads import CONSTANTS, ENDPOINTS, SIZES, Statement, parameters
from support.seeds import has_fixed_seed
from test_patterns import NODES, SEED, random_edges

CYCLES, STATEMENTS = (4, 100) if os.environ.get("SLUICE_LONG") else (1, 24)  # statements are for each commit
TINY_MEMORY = "256K"
EDGES = {**ENDPOINTS, "H": ("A", "B")}
COLUMNS = {"k": "int64", "r": "int64?", "i": "int32?", "f": "float64?", "s": "string?", "b": "bool?", "m": "float64?"}
SCHEMA = {
    "nodes": {label: {"key": "k", "properties": COLUMNS} for label in SIZES},
    "edges": {kind: {"from": a, "to": b, "properties": COLUMNS} for kind, (a, b) in EDGES.items()},
}
Write = tuple[str, dict[str, Any]]
os.environ.update(SLUICE_TEST_INDEX_PART="20000")  # even a small fragment gets index files


class Writes:
    def __init__(self, chance: random.Random, is_open: bool) -> None:
        self.chance, self.is_open = chance, is_open
        self.counts: collections.Counter[str] = collections.Counter()

    def row(self, table: str) -> dict[str, Any]:
        chance, key = self.chance, self.counts[table]
        self.counts[table] += 1
        values = {
            "r": chance.randrange(100),
            "i": chance.randrange(-1, 5),
            "f": chance.randrange(40) / 4,
            "s": chance.choice([*CONSTANTS["s"], f"a longer string {key}"]),
            "b": chance.random() < 0.5,
            "m": chance.choice([0.5, 1.5, math.nan, *([0, 1, 2, "a", True, [1]] if self.mixes(table) else [2.0**60])]),
        }
        return {"k": key, **{name: value for name, value in values.items() if chance.random() < 0.9}}

    def mixes(self, table: str) -> bool:
        return self.is_open and table in "AU"

    def nodes(self, label: str, count: int) -> Write:
        return f"UNWIND $rows AS r CREATE (n:{label}) SET n = r", {"rows": [self.row(label) for _ in range(count)]}

    def edges(self, kind: str, pairs: list[tuple[int, int]]) -> Write:
        a, b = EDGES[kind]
        text = f"UNWIND $rows AS r MATCH (a:{a} {{k: r[0]}}), (b:{b} {{k: r[1]}}) CREATE (a)-[e:{kind}]->(b)"
        return text + " SET e = r[2]", {"rows": [[*pair, self.row(kind)] for pair in pairs]}

    def pairs(self, kind: str, count: int) -> list[tuple[int, int]]:
        a, b = (self.counts[label] for label in EDGES[kind])
        return [(self.chance.randrange(a), self.chance.randrange(b)) for _ in range(count)]

    def first(self) -> Iterator[Write]:
        if self.is_open:
            yield "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE", {}
        yield from (self.nodes("A", SIZES["A"] - 70), self.nodes("A", 70), self.nodes("B", SIZES["B"]))
        yield "CREATE INDEX FOR (n:A) ON (n.r)", {}
        yield "CREATE INDEX FOR (n:B) ON (n.s)", {}
        near = [edge for first in range(0, SIZES["A"], NODES) for edge in random_edges(self.chance, first)]
        yield self.edges("T", self.chance.sample(near, len(near)))  # with loops, parallel edges and short cycles
        yield self.edges("T", self.pairs("T", 100) + [(a, 1) for a, _ in self.pairs("T", 20)])
        yield from (self.edges("U", self.pairs("U", 500)), self.edges("V", self.pairs("V", 300)))
        yield self.edges("H", [(a, 0) for a in range(SIZES["A"])])

    def some(self, name: str) -> str:
        step = self.chance.choice((19, 61, 400))
        return f"{name}.k % {step} = {self.chance.randrange(2, 19)}"

    def inserts(self) -> Iterator[Write]:
        yield from (self.nodes("A", NODES), self.nodes("B", 2))
        for kind in EDGES:
            among_new = random_edges(self.chance, self.counts["A"] - NODES) if kind == "T" else []
            yield self.edges(kind, [*self.pairs(kind, 8), *among_new, (self.counts[EDGES[kind][0]] - 1, 1)])

    def updates(self) -> Iterator[Write]:
        for pattern in ("(x:A)", "(x:B)", "()-[x:T]->()", "()-[x:U]->()"):
            change = self.chance.choice(("x.r = x.k % 5", "x.r = null, x.s = 'ab'", "x.i = 2, x.f = x.f + 1"))
            yield f"MATCH {pattern} WHERE {self.some('x')} SET {change}", {}
        if self.is_open:
            yield f"MATCH (x) WHERE x.i = {self.chance.randrange(5)} SET x:X", {}
            yield f"MATCH (x:X) WHERE {self.some('x')} REMOVE x:X", {}
            yield f"MATCH (x:B) WHERE {self.some('x')} SET x.s = 7", {}

    def deletes(self) -> Iterator[Write]:
        yield f"MATCH ()-[x]->() WHERE {self.some('x')} DELETE x", {}
        yield f"MATCH (x) WHERE {self.some('x')} DETACH DELETE x", {}
        yield "UNWIND range(2, 18) AS k MERGE (:A {k: k})", {}  # a key returns without its edges

    def mixture(self) -> list[Write]:
        return self.chance.sample([*self.inserts(), *self.updates(), *self.deletes()], 6)


def answer(target: Any, text: str, values: dict[str, Any], **options: Any) -> list[str]:
    """The rows as text, which distinguishes 1 from 1.0 and makes NaN equal to itself."""
    try:
        rows: list[Any] = target.query(text, values, **options).all()
    except sluice.SluiceError as error:
        error.add_note(f"{text}\n{values}")
        raise
    if "avg(" in text:
        rows = [tuple(round(x, 9) if isinstance(x, float) else x for x in row) for row in rows]
    lines = list(map(tuple.__repr__, rows))
    return lines if "ORDER BY" in text.rpartition("RETURN")[2] else sorted(lines)


class Optimizations(unittest.TestCase):
    @contextlib.contextmanager
    def reference(self) -> Iterator[sluice.Graph]:
        with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="all"), sluice.Graph.open(f"{self.path}/plain") as graph:
            yield graph

    def compare(self, mode: str, text: str, values: dict[str, Any], found: list[str], expected: list[str]) -> None:
        if found != expected:
            ours, theirs = collections.Counter(found), collections.Counter(expected)
            used = {name: value for name, value in values.items() if f"${name}" in text}
            with self.subTest(mode):
                self.fail(
                    f"{text}\nwith {used}: {len(found)} rows for {len(expected)}; "
                    f"extra {list(ours - theirs)[:5]}, missing {list(theirs - ours)[:5]}"
                )

    def check(self, stage: str, writes: list[Write], branch: str | None = None) -> None:
        """Commits the writes, and reads before and after the commit. Some statements recur, to use their old plans."""
        self.texts = self.texts[-STATEMENTS // 4 :] + [Statement(self.chance).text for _ in range(STATEMENTS)]
        reads = [(text, parameters(self.chance)) for text in self.texts]
        with self.reference() as plain:
            changes = [plain.query(*write, branch=branch).changes for write in writes]
            cases = [(read, answer(plain, *read, branch=branch)) for read in reads]
        with self.graph.transaction(branch=branch) as transaction:
            for write, counts in zip(writes, changes):
                self.assertEqual(transaction.query(*write).changes, counts, write[0])
            for read, rows in cases:
                self.compare(f"{stage}, in a transaction", *read, answer(transaction, *read), rows)
        for read, rows in cases:
            self.tally.update(statements=1, with_rows=len(rows) > 1)
            self.compare(stage, *read, answer(self.graph, *read, branch=branch), rows)
            try:
                found = answer(self.chance.choice((self.graph, self.small)), *read, branch=branch, memory=TINY_MEMORY)
                self.compare(f"{stage}, with little memory", *read, found, rows)
            except sluice.SluiceError as error:
                if error.reason != "memory_limit":
                    raise
                self.tally["over_the_limit"] += 1

    def check_graph(self, schema: dict[str, Any] | None) -> None:
        parent = os.path.realpath(os.environ.get("SLUICE_TEST_DIR") or os.environ["SLUICE_BUILD_DIR"])
        self.path: str = self.enterContext(tempfile.TemporaryDirectory(dir=parent))
        self.chance: random.Random = random.Random(2 * SEED + (schema is None))
        self.graph: sluice.Graph = self.enterContext(sluice.Graph.create(f"{self.path}/g", schema))
        self.small: sluice.Graph = self.enterContext(sluice.Graph.open(f"{self.path}/g"))  # never gets much memory
        self.tally: collections.Counter[str] = collections.Counter()
        self.texts: list[str] = []
        sluice.Graph.create(f"{self.path}/plain", schema).close()
        os.environ["SLUICE_TEST_TOPOLOGY"] = str((SEED + (schema is None)) % 2)  # when it pays, or always
        writes = Writes(self.chance, schema is None)
        with mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"):  # each commit makes a fragment
            for write in writes.first():
                self.graph.query(*write)
                with self.reference() as plain:
                    plain.query(*write)
        with self.reference() as plain:
            plain.index(workers=0)
        if self.chance.random() < 0.5:
            self.graph.index(workers=0)

        self.check("at first", [])
        for cycle in range(CYCLES):
            for kind in self.chance.sample((writes.inserts, writes.updates, writes.deletes), 3):
                with mock.patch.dict(os.environ, SLUICE_NO_ATTACH=self.chance.choice("001")):
                    self.check(f"after {kind.__name__}", list(kind()))
            self.graph.optimize(workers=0)
            self.check("after optimize", [])
            with self.reference() as plain:
                plain.create_branch(f"b{cycle}")
            self.graph.create_branch(f"b{cycle}")
            self.check("on a branch", writes.mixture(), f"b{cycle}")
            self.check("back on main", writes.mixture())
        print(dict(self.tally))
        if has_fixed_seed():
            self.assertGreater(self.tally["with_rows"], self.tally["statements"] / 12)
            self.assertLess(self.tally["over_the_limit"], self.tally["statements"] / 3)

    def test_an_open_graph(self) -> None:
        self.check_graph(None)

    def test_a_declared_graph(self) -> None:
        self.check_graph(SCHEMA)


if __name__ == "__main__":
    unittest.main()
