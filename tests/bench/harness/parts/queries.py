"""SQL, shortest paths and a full breadth-first search on the first graph, with integer and with text keys."""

import functools
import os

from harness import measure
from harness.bench import ROOT
from harness.parts import inputs

SCRIPT = os.path.join(ROOT, "tests/bench/bench_queries.py")


def run_case(bench, case, prefix, files, schema):
    graph, answers = "inputs/sluice", {}
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}

    def keep(work, number, ran):
        bench.results.add("queries", case, "sluice", work, "ms", number, ran.wall * 1e3)
        bench.results.add("queries", case, "sluice", work + ", CPU", "ms", number, ran.cpu * 1e3)

    def load(number):
        bench.new_graph(graph, schema)
        ran = bench.run(bench.program, "load", graph, "N=" + files[0], "E=" + files[1], "--index", "--workers", "2")
        keep("load", number, ran)

    def search(number):
        with open(files[1]) as edges:
            start = [next(edges), next(edges)][1].split(",")[0]
        ran = bench.run(bench.program, "neighbors", graph, "N", start, "--depth", "1000", "--direction", "both")
        keep("search", number, ran)
        bench.results.add("queries", case, "sluice", "reached", "nodes", number, ran.output.count(b"\n") - 1)

    def ask(name, number):
        python = os.path.join(ROOT, "build/venv/bin/python") if name == "sluice" else bench.python
        ran = bench.run(python, SCRIPT, name, "inputs/" + name, prefix, bench.sizes.graphs[0][1], env=env)
        for what, value in ran.measures().items():
            if what.startswith("answer") and answers.setdefault(what, value) != value:
                raise measure.Failed(f"the {what} differs: {value[1]} and {answers[what][1]}")
        bench.results.add_printed("queries", case, name, number, ran)

    peers = [name for name in ("duckdb", "kuzu") if name in bench.peers]
    for name in peers:
        bench.remove("inputs/" + name)
        bench.run(bench.python, SCRIPT, name, "inputs/" + name, prefix, *files)
    subjects = {name: functools.partial(ask, name) for name in ("sluice", *peers)}
    bench.in_turns("queries", case, {"load": load, "search": search, **subjects}, slow=("kuzu",))


def run(bench):
    bench.remove("inputs")
    files = inputs.make_files(bench, bench.sizes.graphs[0], [inputs.TEXT_KEYS], ())
    run_case(bench, "integer keys", "", files["csv"], "schema.json")
    run_case(bench, "text keys", "user_", files[inputs.TEXT_KEYS], "inputs/schema.json")
    bench.remove("inputs")
