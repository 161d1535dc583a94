"""A graph in the shape of LDBC's social network, loaded and queried beside Ladybug and GraphForge."""

import functools
import glob
import os
import sys

from harness import measure
from harness.bench import ROOT, SOURCES

SCRIPT = os.path.join(SOURCES, "bench_social.py")


def run(bench):
    """GraphForge takes minutes for the larger graph, so it gets a tenth of it, once."""
    peers = [peer.name for peer in bench.of("social")]
    run_case(bench, bench.sizes.persons, [name for name in peers if name != "graphforge"], bench.runs)
    if "graphforge" in peers:
        run_case(bench, max(1, bench.sizes.persons // 10), peers, 1)


def run_case(bench, persons, peers, runs):
    case, folder, answers = f"{persons} persons", bench.path("social"), {}
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    os.mkdir(folder)
    bench.run(sys.executable, os.path.join(SOURCES, "social_graph.py"), folder, persons)
    files = [f"{os.path.basename(path)[:-4]}={path}" for path in sorted(glob.glob(glob.escape(folder) + "/*.csv"))]

    def once(name, number):
        database, python = "social/" + name, bench.python
        if name == "sluice":
            bench.new_graph(database, "social/schema.json")
            ran = bench.run(bench.program, "load", database, *files, "--index", "--workers", "2")
            python = os.path.join(ROOT, "build/venv/bin/python")
        else:
            bench.remove(database)
            ran = bench.run(python, SCRIPT, name, database, folder)
        bench.keep("social", case, name, number, ran)
        bench.results.add("social", case, name, "disk", "MB", number, measure.size_of(bench.path(database)) / 1e6)
        ran = bench.run(python, SCRIPT, name, database, env=env)
        for what, (unit, value) in ran.measures().items():
            if what.startswith("answer") and answers.setdefault(what, value) != value:
                raise measure.Failed(f"the {what} differs: {value} and {answers[what]}")
            if not what.endswith("CPU"):
                bench.results.add("social", case, name, what, unit, number, value)

    bench.in_turns("social", case, {name: functools.partial(once, name) for name in ("sluice", *peers)}, runs)
    bench.remove("social")
