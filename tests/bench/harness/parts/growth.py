"""Every command under `ulimit -n 256`, on graphs with ten times the branches and with ten times the types.

The two graphs of a dimension take turns and get the same runs, so that they have the same history. A round of commands
is repeated until it has had its time or its number of runs, whatever --runs says. The targets compare CPU time, which
other work inflates. So only plain reads and first backups, which are far from their target, overlap to save time:
those of the types with making the branches, and those of the branches with each other.
"""

import json
import os
from concurrent.futures import ThreadPoolExecutor

from harness import measure
from harness.bench import ROOT, SOURCES

PYTHON = os.path.join(ROOT, "build/venv/bin/python")
LIMITED = ("sh", "-c", 'ulimit -n 256 && exec "$@"', "sh")
SECONDS = 2.0  # of CPU time for a round on both graphs, after which it is not repeated,
FEWEST, LONG_SECONDS = 3, 8.0  # unless it has had too few runs for a median
OFTEN = 21
SIDES = 5  # old branches with a commit of their own
ROWS = 200  # of each type, in each load


def each(*commands):
    return [(OFTEN, {words.split(" G")[0]: words}) for words in commands]


# Rounds: (most runs, {step: words}). G is the graph, # the number of the run, and ALL a new file for every type.
# A command that leaves nothing to do for a second run has one.
SHORT = [
    (OFTEN, {"commit": "mutate G insert.jsonl"}),
    (OFTEN, {"commit on the oldest branch": "mutate G side.jsonl --branch side0"}),
    (OFTEN, {"new branch": "branch create G new#", "branch delete": "branch delete G new#"}),
    (OFTEN, {"checkpoint create": "checkpoint create G kept#", "checkpoint list": "checkpoint list G",
             "checkpoint delete": "checkpoint delete G kept#"}),
    *each("status G", "recover G", "upgrade G"),
]
COPY = [(1, {"backup": "backup G copy"})]
CHECKS = [(OFTEN, {"unchanged backup": "backup G copy"}), *each("verify G")]
READS = [
    *each("branch list G", "log G", "show G main", "count G", "describe G", "get G N0 1", "scan G N0",
          "schema show G", "neighbors G N0 1", "path G N0 1 N0 3", "search G N0 --text name", "diff G 1 main",
          "changes G", "export G out", "salvage G N0 --into out"),
    (OFTEN, {"init": "init out --schema schema.json"}),
    (OFTEN, {"query": ("query", "G", "MATCH (n) RETURN count(n)")}),
    (OFTEN, {"sql": ("sql", "G", "SELECT count(*) FROM N0")}),
]
WRITES = [
    (SIDES, {"merge": "merge G side#"}),
    (OFTEN, {"detach": "mutate G detach.jsonl"}),
    (SIDES, {"load": "load G ALL"}),
    (SIDES, {"import": "import G ALL"}),
    (1, {"optimize": "optimize G"}),
    (1, {"index": "index G"}),
    (1, {"revert": "revert G --to 2"}),
    (OFTEN, {"schema plan": "schema plan G wider.json", "schema apply": "schema apply G wider.json"}),
    (1, {"gc": "gc G --keep 1"}),
]
CONSTANT = ("commit", "commit on the oldest branch", "new branch")
LINEAR = tuple(step for _, steps in SHORT + COPY + READS + CHECKS + WRITES for step in steps
               if step not in CONSTANT)


def counts_of(sizes):
    return {"branches": (10 * sizes.types, 100 * sizes.types), "types": (sizes.types, 10 * sizes.types)}


class Graph:
    """Node types N0, N1, ... and edge types E0, E1, ..., each from its node type to N0. Its inputs lie beside it."""

    def __init__(self, bench, dimension, count):
        self.bench, self.case, self.loads = bench, "%d %s" % (count, dimension), 0
        self.pairs, self.branches = (count // 2, 0) if dimension == "types" else (1, count)
        self.folder = bench.path("%s-%d" % (dimension, count))
        os.mkdir(self.folder)
        self.write("schema.json", json.dumps(self.schema(0)))

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w") as file:
            print(text, file=file)

    def schema(self, extra):
        nodes = {"N%d" % i: {"key": "id", "properties": {"id": "int64", "name": "string?"}} for i in range(self.pairs)}
        nodes["N0"]["indexes"] = {"by_name": {"kind": "sorted", "on": "name"},
                                  "words": {"kind": "text", "on": ["name"]}}
        nodes["N0"]["properties"].update({"extra%d" % i: "int64?" for i in range(extra)})
        edges = {"E%d" % i: {"from": "N%d" % i, "to": "N0"} for i in range(self.pairs)}
        return {"nodes": nodes, "edges": edges}

    def inputs(self):
        """TYPE=FILE for every type, with keys that no earlier load had."""
        keys = range(self.loads * ROWS, (self.loads + 1) * ROWS)
        self.loads += 1
        self.write("nodes.csv", "id,name\n" + "\n".join("%d,name %d" % (key, key) for key in keys))
        self.write("edges.csv", "from,to\n" + "\n".join("%d,%d" % pair for pair in zip(keys, [*keys[1:], keys[0]])))
        return [words % i for words in ("N%d=nodes.csv", "E%d=edges.csv") for i in range(self.pairs)]

    def prepare(self, words, run):
        """Writes the files that a command names, and returns its arguments."""
        if "out" in words:
            self.bench.remove(os.path.join(self.folder, "out"))
        for name, change in (("insert.jsonl", {"op": "insert", "key": -100 - run}),
                             ("side.jsonl", {"op": "insert", "key": -200 - run}),
                             ("detach.jsonl", {"op": "delete", "key": run, "detach": True})):
            if name in words:
                self.write(name, json.dumps({"node": "N0", **change}))
        if "wider.json" in words:
            self.write("wider.json", json.dumps(self.schema(run + 1)))
        return [part for word in words for part in (self.inputs() if word == "ALL" else [word.replace("#", str(run))])]

    def run(self, steps, run):
        """Returns their CPU seconds."""
        seconds = 0
        for step, words in steps.items():
            words = self.prepare(words.split() if isinstance(words, str) else words, run)
            try:
                ran = measure.run([*LIMITED, self.bench.program, *words], self.folder)
            except measure.Failed as failed:
                self.bench.results.fail("growth", self.case, step, str(failed)[-400:])
                return LONG_SECONDS
            self.bench.results.add("growth", self.case, step, "cpu", "s", run, ran.cpu)
            self.bench.results.add("growth", self.case, step, "wall", "s", run, ran.wall)
            seconds += ran.cpu
        return seconds


def make(bench, pair):
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    plans = [{"folder": graph.folder, "inputs": graph.inputs(), "sides": SIDES, "branches": graph.branches}
             for graph in pair]
    made = measure.run([PYTHON, os.path.join(SOURCES, "grow_graph.py"), *map(json.dumps, plans)], pair[1].folder, env)
    measure.say("bench: %s were made in %.0f s (%.0f CPU s)" % (pair[1].case, made.wall, made.cpu))


def take_turns(bench, pair, rounds):
    for most, steps in rounds:
        spent = 0.0
        for number in range(min(most, bench.sizes.calls + 1)):
            spent += sum(graph.run(steps, number) for graph in pair)
            if spent >= (LONG_SECONDS if number + 1 < FEWEST else SECONDS):
                break


def run(bench):
    branches, types = ([Graph(bench, dimension, count) for count in counts]
                       for dimension, counts in counts_of(bench.sizes).items())
    with ThreadPoolExecutor(1) as beside:
        make(bench, types)
        take_turns(bench, types, SHORT)
        made = beside.submit(make, bench, branches)
        take_turns(bench, types, READS + COPY)
        made.result()
        take_turns(bench, types, CHECKS + WRITES)
        for graph in branches:  # into the page cache, or the first command would pay for it
            measure.run([bench.program, "branch", "list", "G"], graph.folder)
        take_turns(bench, branches, SHORT)
        copied = beside.submit(take_turns, bench, branches, COPY)
        take_turns(bench, branches, READS)
        copied.result()
    take_turns(bench, branches, CHECKS + WRITES)
    # Only now: ext4 without a journal creates files slowly among those that were just deleted.
    bench.remove(*(graph.folder for graph in branches + types))
