#!/usr/bin/env python3
"""The nightly recipe never builds a wrong graph in silence, however the dump is saved.

Each seed makes a dump (support/dumps.py), changes it over several nights, and draws some ways for each night:

    harmless  those of dumps.SYNTAX and dumps.NAMING; "column", a new column; "titled", a new title; and "late", a
              file that is imported without flags before the night. The sync must raise no doubt, and give the
              model's graph
    doubtful  "headless", a lost header row; "dangling", a reference without a node, under --omit-dangling;
              "late-order", a late file with its columns in another order; "untitled", a lost line of a title;
              "header", a new header row; "all-quoted", quotes around every field, also a null; and "null-word".
              The sync must give the model's graph, or fail and commit nothing

SLUICE_WAYS=A,B draws only those ways, and SLUICE_WAYS=none only clean nights. SLUICE_LENIENT=1 adds --no-strict, to
try a release that lacks it.
"""

import collections
import dataclasses
import gzip
import json
import os
import random
import shlex
import shutil
from collections.abc import Iterable
from pathlib import Path

from support import dumps
from support.program import ProgramTest, Result, main, some
from support.seeds import has_fixed_seed, seeds_of

DOUBTFUL = ("headless", "dangling", "late-order", "untitled", "header", "all-quoted", "null-word")
ALL_WAYS = (*dumps.SYNTAX, *dumps.NAMING, "column", "late", "titled", *DOUBTFUL)
WAYS = [way for way in os.environ.get("SLUICE_WAYS", ",".join(ALL_WAYS)).split(",") if way != "none"]
STRICT = ["--no-strict"] if os.environ.get("SLUICE_LENIENT") else []
SEEDS = 300 if os.environ.get("SLUICE_LONG") else 16
NIGHTS = 5  # after the first import
KINDS = (dumps.Shops, dumps.Payments, dumps.EdgeList, dumps.Listing)


def texts_of(rows: Iterable[dumps.Row]) -> collections.Counter[str]:
    return collections.Counter(json.dumps(row, sort_keys=True, ensure_ascii=False) for row in rows)


class ImportNights(ProgramTest):
    leaks = False  # the tests of each feature look for them

    def setUp(self) -> None:
        super().setUp()
        self.environment["SLUICE_WORKERS"] = "1"
        self.drawn: set[str] = set()
        self.script: list[str] = []  # a shell script that repeats the seed so far
        self.random = random.Random(0)
        self.is_record_in_doubt = False  # from a late file in another order, until a sync succeeds

    def require(self, condition: object, fault: str) -> None:
        if not condition:
            self.fail("\n".join([fault, "To repeat it in an empty directory:", *self.script]))

    def save(self, directory: str, tables: Iterable[dumps.Table], ways: set[str], night: int) -> None:
        """One table gets all the ways, and each of the others most of them."""
        shutil.rmtree(self.path(directory), ignore_errors=True)
        os.mkdir(self.path(directory))
        self.script.append(f"rm -rf {directory}; mkdir {directory}")
        tables = list(tables)
        chosen = self.random.choice(tables)
        for table in tables:
            own = {way for way in sorted(ways) if table is chosen or self.random.random() < 0.7}
            for name, data in dumps.save(table, own, night, self.random):
                self.write(f"{directory}/{name}", data)
                text, pipe = (gzip.decompress(data), " | gzip") if name.endswith(".gz") else (data, "")
                escaped = text.decode().replace("\r", r"\r").replace("\n", r"\n").replace("\t", r"\t")
                self.script.append(f"printf {shlex.quote(escaped)}{pipe} >{directory}/{name}")

    def run_import(self, *words: str) -> Result:
        result = self.run_program("import", "G", *words)
        self.script.append(shlex.join(["sluice", "import", "G", *words]) + f"  # status {result.code}")
        self.script += [f"#   {line}" for line in result.err.splitlines() if "warning" in line or result.code]
        is_broken = result.code < 0 or any(text in result.err for text in ("(INTERNAL)", "(CORRUPT)", "unknown option"))
        self.require(not is_broken, "the import neither succeeds nor refuses its input")
        return result

    def compare_with(self, dump: dumps.Dump) -> None:
        shutil.rmtree(self.path("exported"), ignore_errors=True)
        self.done("export", "G", "exported", "--format", "jsonl")
        stored = {path.stem: texts_of(map(json.loads, path.read_text(encoding="utf-8").splitlines()))
                  for path in Path(self.path("exported")).glob("*.jsonl")}
        model = {name: texts_of(rows) for name, rows in dump.rows().items()}
        self.require(stored.keys() == model.keys(), f"a silent difference: the types are {sorted(stored)}")
        for name, rows in model.items():
            self.require(stored[name] == rows, f"a silent difference in {name}\n"
                         f"  only in the graph: {' '.join(list(stored[name] - rows)[:3])}\n"
                         f"  only in the model: {' '.join(list(rows - stored[name])[:3])}")

    def import_late_file(self, dump: dumps.Dump, ways: set[str], night: int) -> None:
        """Without flags the import may guess, or ask. The next sync must repair whatever it has stored."""
        table = dump.tables[-1]
        rows = [table.draw_row() for _ in range(4)]
        self.save("late", [dataclasses.replace(table, rows=rows)], ways, night)
        self.run_import("late")
        table.rows += rows

    def draw_ways(self, dump: dumps.Dump) -> set[str]:
        possible = [way for way in WAYS if way not in dump.impossible]
        harmless = [way for way in possible if way not in DOUBTFUL]
        doubtful = [way for way in possible if way in DOUBTFUL]
        ways = set(self.random.sample(harmless, min(len(harmless), self.random.choice([0, 1, 2, 3, 4]))))
        if doubtful and self.random.random() < 0.35:
            ways.add(self.random.choice(doubtful))
        return ways

    def run_night(self, dump: dumps.Dump, night: int) -> None:
        ways = self.draw_ways(dump)
        self.drawn |= ways
        self.script.append(f"# night {night}: {', '.join(sorted(ways)) or 'clean'}")
        if ways & {"late", "late-order"}:
            self.import_late_file(dump, {"order"} if "late-order" in ways else set(), night)
        if isinstance(dump, dumps.EdgeList):
            dump.earlier_nodes = {row["id"] for row in self.done("scan", "G", "Node", "--json").lines}
        dump.change()
        if "column" in ways:
            dump.add_column()
        dangling = dump.add_dangling_row() if "dangling" in ways and isinstance(dump, dumps.Shops) else None
        self.save("dump", dump.tables, ways, night)
        self.is_record_in_doubt |= "late-order" in ways
        may_fail = self.is_record_in_doubt or not ways.isdisjoint(DOUBTFUL)
        log = self.done("log", "G", "--json").out if may_fail else ""
        flags = [*STRICT, "--omit-dangling"] if dangling else STRICT
        if self.run_import("dump", "--as-before", "--mode", "sync", "--evolve", *flags).code == 0:
            self.compare_with(dump)
            self.is_record_in_doubt = False
        else:
            self.require(may_fail, "an ordinary dump is refused")
            self.require(self.done("log", "G", "--json").out == log, "a refused import has committed")
        if dangling:
            dump.tables[-1].rows.remove(dangling)

    def run_seed(self, seed: int) -> None:
        self.random, self.script, self.is_record_in_doubt = random.Random(seed), [], False
        shutil.rmtree(self.path("G"), ignore_errors=True)
        dump = KINDS[seed % len(KINDS)](self.random)
        ways = self.draw_ways(dump) & set(dumps.SYNTAX)
        self.script.append(f"# SLUICE_SEED={seed}, the first import: {', '.join(sorted(ways)) or 'clean'}")
        self.save("dump", dump.tables, ways, 0)
        self.require(self.run_import("dump", *dump.flags, *STRICT).code == 0, "the first dump is refused")
        self.compare_with(dump)
        for night in range(1, NIGHTS + 1):
            self.run_night(dump, night)

    def test_each_night_equals_the_model_or_is_refused(self) -> None:
        self.assertLessEqual(set(WAYS), set(ALL_WAYS), "SLUICE_WAYS names an unknown way")
        seeds, passed = seeds_of("cli.test_import_nights", SEEDS), 0
        for seed in some(seeds, 3):
            with self.subTest(seed=seed):
                self.run_seed(seed)
                passed += 1
        if has_fixed_seed() and passed == len(seeds):
            self.assertEqual(self.drawn, set(WAYS))


if __name__ == "__main__":
    main()
