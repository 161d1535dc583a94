"""One row's history over 2,000 small commits of a million rows, beside a search of the change feed for that row."""

import functools
import os
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.bench import SOURCES
from harness.statements import PYTHON, Case

CASE, KEY = "one row", 7
SCHEMA = {"nodes": {"Person": {"key": "id", "properties": {"id": "int64", "name": "string", "age": "int64"}}}}
BARS = [Bar("one row's history, processor time", "searching the feed",
            ("blame", CASE, "history", "cpu"), ("blame", CASE, "feed", "cpu"), 0.1)]


def run(bench: Any) -> None:
    rows, commits = bench.sizes.graphs[0][1], min(2000, bench.sizes.depth)
    case = Case(bench, "blame", CASE)
    case.ladybugs = []
    case.write_table("Person", "id,name,age", (f"{i},Person {i},{i % 100}" for i in range(rows)))
    case.load(SCHEMA)
    case.run((PYTHON, os.path.join(SOURCES, "bench_blame.py"), "blame/sluice", rows, commits, KEY))
    commands = {"history": (bench.program, "history", "blame/sluice", "Person", KEY, "--json"),
                "feed": ("sh", "-c", f'"$0" changes blame/sluice | grep -F \'"key":{KEY},\'', bench.program)}
    counts = set()

    def once(subject: str, number: int) -> None:
        ran = bench.run(*commands[subject])
        counts.add(ran.output.count(b'"change":'))
        if len(counts) > 1:
            raise measure.Failed(f"the history and the feed have different numbers of changes: {counts}")
        for what, value in (("wall", ran.wall), ("cpu", ran.cpu)):
            bench.results.add("blame", CASE, subject, what, "s", number, value)

    bench.in_turns("blame", CASE, {subject: functools.partial(once, subject) for subject in commands})
    bench.remove("blame")
