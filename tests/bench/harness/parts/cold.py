"""One value and a one-row SET among wide rows on S3, with an empty cache and 25 ms added to each request."""

import contextlib
import os
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.bench import ROOT
from harness.delay import Relay
from harness.parts import s3

PART = "cold"
SCRIPT = os.path.join(ROOT, "tests/bench/bench_cold.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
TARGETS = {"by type": "Doc", "by label": ":Doc"}
STEPS = {"load": "after a load", "update": "after an update by column", "optimize": "after optimize"}
WORKS = {  # the end of a statement, and its result
    "a number": ("RETURN d.rank >= 0", b"true"),
    "a text": ("RETURN size(split(d.text, ' '))", b"80"),
    "a vector": ("RETURN size(d.emb)", b"384"),
    "a one-row SET": ("SET d.rank = d.rank + 2 RETURN count(*)", b"1"),
}
BARS = [
    Bar(f"bytes from S3 for {work} among wide rows, {target}, {step}", "",
        (PART, f"{target}, {step}", work, "bytes"), None, 1, unit=" MB")
    for target in TARGETS for step in STEPS.values() for work in WORKS
]


def read_cold(part: Any, relay: Relay, case: str, row: int) -> None:
    bench = part.bench
    variables = {**s3.s3.environment(relay.endpoint), "SLUICE_CACHE_DIR": bench.path("cold cache")}
    for work, (ending, expected) in WORKS.items():
        relay.requests.value = relay.fetched.value = 0
        statement = f"MATCH (d:Doc {{name: 'doc {row}'}}) {ending}"
        ran = part.sluice("query", part.url, statement, "--format", "csv", **variables)
        if expected not in ran.output.splitlines():
            raise measure.Failed(f"{statement} gives {ran.output}")
        bench.results.add(PART, case, work, "bytes", "MB", 0, relay.fetched.value / 1e6)
        bench.results.add(PART, case, work, "requests", "", 0, relay.requests.value)
        bench.results.add(PART, case, work, "wall", "s", 0, ran.wall)
        bench.remove("cold cache")


def run(bench: Any) -> None:
    if not (server := s3.start_server(bench)):
        return
    rows = bench.sizes.graphs[0][1]
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    with contextlib.closing(server), contextlib.closing(Relay(server.port)) as relay:
        relay.seconds.value = 0.025
        for name, target in TARGETS.items():
            part = s3.Part(bench, server)
            for number, (step, state) in enumerate(STEPS.items()):
                bench.run(PYTHON, SCRIPT, step, part.url, target, rows, env={**env, **part.variables})
                read_cold(part, relay, f"{name}, {state}", rows // 3 + number)  # a row that no SET has moved to the log
            part.clear("sluice")
            bench.remove("s3 cache")
