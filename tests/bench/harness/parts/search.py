"""Text and vector search from Python: building an index, and asking for the ten best keys.

The embeddings are seeded clusters, unless build/bench-data/embeddings.npy holds real ones.
"""

import functools
import os

from harness import bars
from harness.bench import QUICK, ROOT, TINY, Bench

SCRIPT = os.path.join(ROOT, "tests/bench/bench_search.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
PREPARED = os.path.join(ROOT, "build/bench-data/embeddings.npy")
DATA = {"glosses": "/usr/share/wordnet", "fashion-mnist": "/usr/share/datasets/fashion-mnist"}


def run_case(bench: Bench, part: str, case: str, source: str, rows: int, peers: tuple[str, ...], runs: int) -> None:
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    if not os.path.exists(DATA.get(source, ROOT)):
        bench.results.leave_out(case, "its data is not installed; scripts/bench --install installs it")
        return

    def ask(engine: str, number: int) -> None:
        bench.remove("searched")
        ran = bench.run(
            PYTHON if engine == "sluice" else bench.python, SCRIPT, engine, "search.arrow", "searched", env=env
        )
        bench.results.add_printed(part, case, engine, number, ran)

    bench.run(PYTHON, SCRIPT, "make", source, {TINY: 1000, QUICK: rows // 10}.get(bench.sizes, rows), "search.arrow")
    engines = ("sluice", *(peer for peer in peers if peer in bench.peers))
    bench.in_turns(part, case, {engine: functools.partial(ask, engine) for engine in engines}, min(runs, bench.runs))
    bench.remove("searched", "search.arrow", "search.arrow.queries")


def run(bench: Bench) -> None:
    prepared = os.path.exists(PREPARED)
    run_case(bench, "search", bars.EMBEDDINGS, PREPARED if prepared else "clusters", 40000, ("lancedb",), 2)
    bench.results.add("search", bars.EMBEDDINGS, "sluice", "real embeddings", "(1: yes)", 0, int(prepared))
    if bench.sizes is not TINY:
        run_case(bench, "search", bars.GLOSSES, "glosses", 117659, ("lancedb", "tantivy", "sqlite"), 3)
        run_case(bench, "search", bars.FASHION, "fashion-mnist", 50000, (), 1)
        run_case(bench, "search", bars.DUPLICATES, "duplicates", 40000, (), 1)
