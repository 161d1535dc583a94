"""Four Graphiti processes ingest into one graph at once, over Bolt: the time and the server's memory, beside Neo4j."""

import functools
import os
from typing import Any

from harness.bars import Bar
from harness.bench import ROOT, WHOLE

CASE = "4 processes"
BARS = [Bar(f"Graphiti, {CASE}: {measure}", "neo4j", ("graphiti", CASE, "sluice", measure),
            ("graphiti", CASE, "neo4j", measure), limit) for measure, limit in (("wall", 1), ("server's memory", 0.25))]


def run(bench: Any) -> None:
    words = [os.path.join(ROOT, path) for path in ("build/venv/bin/python", "tests/bench/bench_graphiti.py")]

    def once(subject: str, number: int) -> None:
        bench.remove("graphiti")
        ran = bench.run(*words, bench.program if subject == "sluice" else subject, bench.path("graphiti"),
                        25 if bench.sizes is WHOLE else 5)
        bench.results.add_printed("graphiti", CASE, subject, number, ran)

    subjects = ("sluice", "neo4j") if "neo4j" in bench.peers else ("sluice",)
    bench.in_turns("graphiti", CASE, {name: functools.partial(once, name) for name in subjects}, slow=subjects)
    bench.remove("graphiti")
