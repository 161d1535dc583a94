#!/usr/bin/env python3
"""A worker that dies in a pass of an import changes neither its rows nor its counts.

The passes come before the load, so the kills are spread over the passages of a failpoint that precede the barrier.
SLUICE_SEED chooses among them, and the long form takes more.
"""

import os
import random
import shutil
from typing import Any

from support.program import ProgramTest, main, seed_of_run, some
from support.trees import mirror

FAILPOINTS = ("worker.after_take", "worker.before_done")
KILLS = 40 if os.environ.get("SLUICE_LONG") else 3  # at each failpoint of an import
CHUNKS = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_CHUNK": "100", "SLUICE_WORKERS": "2", "SLUICE_TEST_STORED": "scan"}
COUNTS = ("rows", "inserted", "updated", "deleted", "rejected", "nodes", "edges", "unconnected", "dangling", "warnings")
FIRST = "City.csv Shop.csv Film.csv --link Shop.home=City.code --link Film.genres=Genre.name[|] --create-nodes"


def table(header: str, rows: list[str]) -> str:
    return "".join(f"{line}\n" for line in (header, *rows))


class ImportDeaths(ProgramTest):  # type: ignore[misc]
    leaks = False  # the tests of each feature look for them

    def setUp(self) -> None:
        super().setUp()
        self.write("City.csv", table("id,code", [f"{i % 30},C{i % 30}" for i in range(40)]))
        self.write("Shop.csv", table("id,home", [f"{i},C{i * 7 % 23}" for i in range(50)]))
        self.write("Film.csv", table("id,genres", [f"{i},g{i * 5 % 17}|g{40 - i}" for i in range(30)]))
        self.write("moved.csv", table("id,home", [f"{i},C{i * 3 % 37}" for i in range(30, 80)]))

    def run_import(self, words: str, failpoint: str = "") -> dict[str, Any]:
        shutil.rmtree(self.path("G"), ignore_errors=True)
        shutil.rmtree(self.path("exported"), ignore_errors=True)
        if os.path.exists(self.path("before")):
            mirror(self.path("before"), self.path("G"))
        switches = CHUNKS | {"SLUICE_FAILPOINT": failpoint, "SLUICE_FAILPOINT_TRACE": self.write("trace", "")}
        report = self.done("import", "G", *words.split(), "--json", env=switches).document
        self.done("export", "G", "exported", "--format", "jsonl", "--workers", "1")
        rows = {name: sorted(self.read(f"exported/{name}.jsonl").splitlines()) for name in report["rows"]}
        return {"stored": rows} | {name: report.get(name) for name in COUNTS}

    def survive_kills(self, words: str) -> dict[str, Any]:
        expected = self.run_import(words)
        passages = [line.split()[0] for line in self.read("trace").splitlines()]
        before_load = passages[:passages.index("barrier.before")]
        dice = random.Random(seed_of_run())
        for name in FAILPOINTS:
            stride = before_load.count(name) // KILLS
            self.assertGreater(stride, 0, "the passes have too few tasks")
            for part in some(range(KILLS), 1):
                passage = part * stride + dice.randint(1, stride)
                with self.subTest(name, passage=passage):
                    self.assertEqual(self.run_import(words, f"{name}=kill@{passage}"), expected)
                    self.assertIn(f"{name} {passage} kill", self.read("trace").splitlines())
        return expected

    def test_a_first_import(self) -> None:
        outcome = self.survive_kills(f"{FIRST} --drop-duplicates")
        self.assertEqual([outcome["rows"][name] for name in ("City", "Shop_home", "Film_genres")], [30, 50, 60])

    def test_an_upsert_that_moves_edges_and_omits_some(self) -> None:
        self.done("import", "before", *FIRST.split(), "--drop-duplicates")
        outcome = self.survive_kills("Shop=moved.csv --as-before --mode upsert --omit-dangling")
        self.assertEqual(len(outcome["stored"]["Shop_home"]), 30 + sum(i * 3 % 37 < 30 for i in range(30, 80)))


if __name__ == "__main__":
    main()
