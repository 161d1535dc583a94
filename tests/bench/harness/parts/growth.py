"""Every command under `ulimit -n 256`, on graphs with ten times the branches and with ten times the types."""

import json
import os

from harness import measure
from harness.bench import ROOT, SOURCES

PYTHON = os.path.join(ROOT, "build/venv/bin/python")
LIMITED = ("sh", "-c", 'ulimit -n 256 && exec "$@"', "sh")
CONSTANT = ("commit", "commit on the oldest branch", "new branch")
# In this order, each once: most leave nothing to do for a second run.
LINEAR = {"status": ("status",), "branch list": ("branch list",), "log": ("log",), "count": ("count",),
          "describe": ("describe",), "diff": ("diff", "1", "main"), "export": ("export", "exported"),
          "verify": ("verify",), "recover": ("recover",), "backup": ("backup", "copy"),
          "unchanged backup": ("backup", "copy"), "merge": ("merge", "side"), "detach": ("mutate", "detach.jsonl"),
          "optimize": ("optimize",), "index": ("index",), "gc": ("gc", "--keep", "1")}


def counts_of(sizes):
    return {"branches": (10 * sizes.types, 100 * sizes.types), "types": (sizes.types, 10 * sizes.types)}


def run(bench):
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    cases = [(dimension, count) for dimension, counts in counts_of(bench.sizes).items() for count in counts]
    graphs = ["%s-%d" % case for case in cases]
    bench.run(PYTHON, os.path.join(SOURCES, "grow_graph.py"), *graphs, env=env)
    for graph, (dimension, count) in zip(graphs, cases):
        run_commands(bench, graph, "%d %s" % (count, dimension))
        bench.remove(graph, "copy", "exported")


def run_commands(bench, graph, case):
    def step(name, number, verb, *words):
        ran = bench.run(*LIMITED, bench.program, *verb.split(), graph, *words)
        bench.keep("growth", case, name, number, ran)
        measure.say("bench: %s, %s: %.3f CPU s" % (case, name, ran.cpu))

    def write(name, change):
        with open(bench.path(name), "w") as file:
            print(json.dumps(change), file=file)
        return name

    for number in range(bench.runs):
        for name, branch in zip(CONSTANT, ("main", "side")):
            change = {"op": "insert", "node": "N0", "set": {"id": -2 - 2 * number - (branch == "main")}}
            step(name, number, "mutate", write("insert.jsonl", change), "--branch", branch)
        step("new branch", number, "branch create", "new%d" % number)
    write("detach.jsonl", {"op": "delete", "node": "N0", "key": 1, "detach": True})
    for name, words in LINEAR.items():
        step(name, 0, *words)
