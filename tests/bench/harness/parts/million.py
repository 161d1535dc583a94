"""Vector search in a million seeded, clustered vectors of 384 dimensions."""

from harness import bars
from harness.bench import Bench
from harness.parts import search


def run(bench: Bench) -> None:
    search.run_case(bench, "million", bars.MILLION, "clusters", 1000000, ("lancedb",), 1)
