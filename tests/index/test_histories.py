#!/usr/bin/env python3
"""Seeded histories of writes, merges, kills and damage: index files never change an answer or a score."""

import json
import os
import random
import shutil
import signal
from collections.abc import Callable
from typing import Any

from indexed import IndexTest, schema_with
from support.program import SAMPLED, main
from support.seeds import has_fixed_seed, seeds_of

import sluice

HISTORIES, STEPS = (40, 60) if os.environ.get("SLUICE_LONG") else (1, 24) if SAMPLED else (2, 30)
WORDS = [
    stem + end for stem in ("wing", "flutter", "shock", "plate", "layer", "jet") for end in ("", "s", "ing", "let")
]
INDEXES = {
    "by_year": {"kind": "sorted", "on": "year"},
    "by_title": {"kind": "sorted", "on": "title"},
    "by_tag": {"kind": "sorted", "on": "tags"},
    "words": {"kind": "text", "on": ["title", "tags"]},
}
Row = dict[str, Any]


class History:
    def __init__(self, test: IndexTest, seed: int) -> None:
        self.test, self.random, self.name = test, random.Random(seed), f"G{seed}"
        self.graph = test.create(schema_with(INDEXES), self.name)
        self.graph.create_branch("side")
        self.branch, self.next_id, self.hits = "main", 0, 0
        self.steps: list[str] = []

    def values(self) -> Row:
        words = self.random.choices(WORDS, k=self.random.randint(1, 6))
        values = {"year": self.random.randrange(60), "title": " ".join(words), "tags": self.random.choices(WORDS, k=2)}
        return {name: value if self.random.random() < 0.9 else None for name, value in values.items()}

    def new_rows(self, count: int) -> list[Row]:
        self.next_id += count
        return [{"id": key, **self.values()} for key in range(self.next_id - count, self.next_id)]

    def some_keys(self, count: int) -> list[int]:
        keys = self.graph.to_arrow("Doc", branch=self.branch)["id"].to_pylist()
        return self.random.sample(keys, min(count, len(keys)))

    def load(self) -> None:
        self.graph.load({"Doc": self.new_rows(120)}, branch=self.branch, no_index=self.random.random() < 0.2)

    def upsert(self) -> None:
        rows = [{"id": key, **self.values()} for key in self.some_keys(40)] + self.new_rows(20)
        self.graph.load({"Doc": rows}, mode="upsert", branch=self.branch)

    def mutate(self) -> None:
        keys = self.some_keys(12)
        records = [{"op": "delete", "key": key} for key in keys[:6]]
        records += [{"op": "update", "key": key, "set": self.values()} for key in keys[6:]]
        records += [{"op": "insert", "set": row} for row in self.new_rows(3)]
        self.graph.mutate([{"node": "Doc", **record} for record in records], branch=self.branch)

    def merge(self) -> None:
        self.graph.merge("side" if self.branch == "main" else "main", into=self.branch, on_conflict="theirs")

    def optimize(self) -> None:
        self.graph.optimize(branch=self.branch, compress=self.random.random() < 0.5)

    def index(self) -> None:
        self.graph.index(branch=self.branch)

    def collect(self) -> None:
        self.graph.gc()

    def revert(self) -> None:
        self.graph.revert(self.random.choice(self.graph.log(self.branch, limit=3)).commit, branch=self.branch)

    def kill(self) -> None:
        point = self.random.choice(("index.before_publish", "index.after_publish"))
        rows = self.test.write("rows.jsonl", "".join(json.dumps(row) + "\n" for row in self.new_rows(60)))
        env = {"SLUICE_FAILPOINT": f"{point}=kill@{self.random.randint(1, len(INDEXES))}"}
        result = self.test.run_program("load", self.name, "Doc=" + rows, "--branch", self.branch, env=env)
        self.test.assertEqual(result.code, -signal.SIGKILL)

    def damage(self) -> None:
        """Replaces the files: as with any mapped file, a change in place escapes a handle that has checked it."""
        for path in self.test.files(self.name):
            content, kind = bytearray(path.read_bytes()), self.random.randrange(8)
            if kind > 3 or not content:
                continue
            at = self.random.randrange(len(content))
            content[at] ^= 1 << self.random.randrange(8)
            path.unlink()
            if kind > 0:
                path.write_bytes(content[:at] if kind == 1 else content)

    def conditions(self) -> list[tuple[str, Callable[[Row], bool]]]:
        year, word = self.random.randrange(60), self.random.choice(WORDS)
        return [
            (f"year = {year}", lambda row: row["year"] == year),
            (f"year > {year} and year <= {year + 3}", lambda row: row["year"] in (year + 1, year + 2, year + 3)),
            (f"year in ({year}, 3, 99)", lambda row: row["year"] in (year, 3)),
            (f"title starts_with '{word} '", lambda row: (row["title"] or "").startswith(word + " ")),
            (f"tags contains '{word}'", lambda row: word in (row["tags"] or ())),
        ]

    def check(self) -> None:
        """The handle that wrote, with what it has cached; a new one; and one on a copy without the files."""
        bare = self.test.path(self.name + "-bare")
        shutil.copytree(self.test.path(self.name), bare, ignore=shutil.ignore_patterns("derived"))
        past = self.random.choice(self.graph.log(self.branch)).commit
        with (
            sluice.Graph.open(self.test.path(self.name), write=False) as new,
            sluice.Graph.open(bare, write=False) as plain,
        ):
            for place in ({"branch": self.branch}, {"branch": self.branch, "at": past}):
                rows = plain.to_arrow("Doc", **place).to_pylist()
                for where, holds in self.conditions():
                    for graph in (self.graph, new, plain):
                        found = graph.to_arrow("Doc", where=where, **place).to_pylist()
                        self.test.assertEqual(found, list(filter(holds, rows)), (where, place, self.steps))
                text = " ".join(self.random.choices(WORDS, k=2))
                for options in ({"text": text}, {"text": f'"{text}"'}, {"text": text, "where": "year < 5"}):
                    hits = [
                        graph.search("Doc", limit=50, **options, **place).to_pylist()
                        for graph in (self.graph, new, plain)
                    ]
                    self.test.assertEqual(hits[:2], [hits[2]] * 2, (options, place, self.steps))
                    self.hits += len(hits[2])
        shutil.rmtree(bare)

    def run(self) -> None:
        steps = [
            self.load,
            self.upsert,
            self.mutate,
            self.mutate,
            self.merge,
            self.optimize,
            self.index,
            self.collect,
            self.revert,
            self.kill,
            self.damage,
            self.damage,
        ]
        for number in range(STEPS):
            if number % len(steps) == 0:
                self.random.shuffle(steps)
            self.branch = self.random.choice(("main", "side"))
            step = steps[number % len(steps)]
            self.steps.append(f"{step.__name__} {self.branch}")
            step()
            if step == self.damage or number % 4 == 3:
                self.check()


class Histories(IndexTest):
    def test_answers_do_not_depend_on_the_files(self) -> None:
        for seed in seeds_of("index.test_histories", HISTORIES):
            with self.subTest(seed=seed):
                history = History(self, seed)
                history.run()
                if has_fixed_seed():
                    self.assertGreater(history.hits, 0)


if __name__ == "__main__":
    main()
