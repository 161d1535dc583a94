#!/usr/bin/env python3
"""Patterns over the index files of a stemmer find the rows that a model finds, with the scores of unindexed rows."""

import fnmatch
import functools
import os
import random
import tempfile
import unittest
from pathlib import Path
from typing import Any

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

os.environ["SLUICE_TEST_INDEX_PART"] = "60000"
WRITE = "UNWIND range(0, size($rows) - 1) AS i CREATE (:D {i: i, t: $rows[i]})"
FIND = "CALL db.index.fulltext.queryNodes('x', $text) YIELD node, score RETURN node.i, score"
ENDINGS = ("", "", "", "s", "s", "ing", "ed")


@functools.cache
def distance(a: str, b: str) -> int:
    if not a or not b:
        return len(a + b)
    costs = [distance(a[1:], b) + 1, distance(a, b[1:]) + 1, distance(a[1:], b[1:]) + (a[0] != b[0])]
    if len(a) > 1 and a[:2] == b[1::-1]:
        costs.append(distance(a[2:], b[2:]) + 1)
    return min(costs)


def draw_patterns(draw: random.Random, words: list[str]) -> dict[str, set[str]]:
    """Each with the words that it matches."""
    patterns = {}
    for edits in (0, 1, 2) * 5:
        word = draw.choice(words)
        swapped = word[1::-1] + word[2:]
        for term in (word, swapped):
            near = [each for each in words if abs(len(each) - len(term)) <= edits]
            patterns[f"{term}~{edits}"] = {each for each in near if distance(term, each) <= edits}
        for wildcard in (word[: edits + 1] + "*", word + "*", "?" + word[1:]):
            patterns[wildcard] = set(fnmatch.filter(words, wildcard))
        upper = draw.choice(words)
        patterns[f"{{{word} TO {upper}]"] = {each for each in words if word < each <= upper}
    return patterns


def find(reader: Any, text: str) -> dict[int, float]:
    return {row[0]: row[1] for row in reader.query(FIND, {"text": text})}


class Patterns(unittest.TestCase):
    def test_random_patterns(self) -> None:
        draw = random.Random(1)
        stems = ["".join(draw.choices("abdeéж", k=draw.randint(1, 5))) for _ in range(200)]
        rows = [[draw.choice(stems) + draw.choice(ENDINGS) for _ in range(4)] for _ in range(600)]
        patterns = draw_patterns(draw, sorted({word for row in rows for word in row}))
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        graph = self.enterContext(sluice.Graph.create(folder / "g"))
        graph.query("CREATE FULLTEXT INDEX x FOR (d:D) ON EACH [d.t]")
        with graph.transaction() as transaction:
            transaction.query(WRITE, {"rows": [" ".join(row) for row in rows]})
            unindexed = {text: find(transaction, text) for text in patterns}
        graph.optimize()
        graph.index()
        files = sorted((folder / "g/derived").rglob("*.arrow"))
        for text, words in patterns.items():
            with self.subTest(text):
                found = find(graph, text)
                self.assertEqual(sorted(found), [i for i, row in enumerate(rows) if words.intersection(row)])
                self.assertEqual(found, unindexed[text])
        # A search stores the file that it reads if that is missing, so this shows which one it is.
        self.assertEqual(len(files), 1)
        files[0].unlink()
        with sluice.Graph.open(folder / "g") as fresh:
            find(fresh, "a*")
        self.assertTrue(files[0].exists())


if __name__ == "__main__":
    main()
