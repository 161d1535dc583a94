"""Small work in a large graph with UUID keys: does it cost what it touches?

- Changes of 1,000 rows, by type in a declared graph and by label in an open one, before and after `optimize`.
- A sync of the entire graph in which 1% of the rows have changed.
- Two hops from one node, with none of the graph's files in the page cache.

Each change runs on a new branch of the same commit, so that the runs do not affect each other. Every node has five
outgoing edges, and no two edges have the same endpoints.
"""

import functools
import hashlib
import itertools
import json
import os
import re
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import measure
from harness.bars import Bar
from harness.parts.elements import DEGREE, EDGE, NODE, node_count
from harness.statements import Case

PART = "touched"
TYPE, LABEL = "by type", "by label"
STATES = ("as loaded", "after optimize")
SCHEMA = {"nodes": {"N": NODE}, "edges": {"E": EDGE}}
# Only an upsert or a delete of edges needs their endpoints as a key, which has a cost in the other loads.
KEYED, KEYED_SCHEMA = "keyed", {"nodes": {"N": NODE}, "edges": {"E": {**EDGE, "key": []}}}
NODE_HEADER, EDGE_HEADER = "name,age,score", "from,to,weight,since"
MERGE, UNDO, FULL_SYNC = "merge of deleted nodes", "undo of deleted nodes", "sync with 1% changed"
DELETE_NODES = "delete of nodes"
LOADS = {  # the inputs and options
    "upsert of nodes": ("N=few nodes.csv", "--mode", "upsert"),
    DELETE_NODES: ("N=few names.csv", "--mode", "delete", "--detach"),
    "upsert of edges": ("E=few edges.csv", "--mode", "upsert"),
    "delete of edges": ("E=few pairs.csv", "--mode", "delete"),
    "sync of edges with --where": ("E=first edges.csv", "--mode", "sync", "--where", "since < {few}"),
    FULL_SYNC: ("N=next nodes.csv", "E=next edges.csv", "--mode", "sync"),
}
KEY_PATTERN = re.compile(rb"[0-9a-f-]{36}")
NEED_KEY = ("upsert of edges", "delete of edges")
WORKS = (*LOADS, MERGE, UNDO)


def bars_of(sizes: Any) -> Iterator[Bar]:
    for state, work in itertools.product(STATES, WORKS):
        above, below = ((PART, f"{work}, {state}", subject, "cpu") for subject in (LABEL, TYPE))
        name = f"{work} among {DEGREE * node_count(sizes):,} edges, {state}, by label: CPU time"
        yield Bar(name, TYPE, above, below, 3 if work == FULL_SYNC else 2)
    ours, theirs = ((PART, "two cold hops", subject, "read") for subject in (f"{TYPE}, {STATES[0]}", "ladybug"))
    yield Bar("two cold hops: bytes read", "ladybug", ours, theirs, 3)


def evict(path: str) -> None:
    """Drops a file, or the files of a directory, from the page cache."""
    for each in filter(Path.is_file, (Path(path), *Path(path).rglob("*"))):
        with each.open() as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Graphs(Case):
    """The inputs, and the graphs that hold the same rows."""

    def __init__(self, bench: Any) -> None:
        super().__init__(bench, PART, "two cold hops")
        self.keys = [str(uuid.UUID(bytes=hashlib.sha256(b"%d" % row).digest()[:16]))
                     for row in range(node_count(bench.sizes))]
        self.few = min(1000, len(self.keys) // 100)
        self.branches = (f"branch-{number}" for number in itertools.count())

    def format_node(self, row: int, version: int) -> str:
        return f"{self.keys[row]},{row % 90},{row % 997 + version}.25"

    def format_pair(self, row: int) -> str:
        nodes = len(self.keys)
        start = row * 7919 % nodes
        return f"{self.keys[start]},{self.keys[(start * 104729 + row // nodes * (nodes // DEGREE)) % nodes]}"

    def format_edge(self, row: int, version: int) -> str:
        return f"{self.format_pair(row)},{row % 1000 + version}.5,{row}"

    def write_inputs(self) -> None:
        nodes, edges = range(len(self.keys)), range(DEGREE * len(self.keys))
        few_nodes, few_edges = (rows[1::len(rows) // self.few] for rows in (nodes, edges))
        self.write_table("N", NODE_HEADER, (self.format_node(row, 0) for row in nodes))
        self.write_table("E", EDGE_HEADER, (self.format_edge(row, 0) for row in edges))
        self.write_table("next nodes", NODE_HEADER, (self.format_node(row, row % 100 == 0) for row in nodes))
        self.write_table("next edges", EDGE_HEADER, (self.format_edge(row, row % 100 == 0) for row in edges))
        self.write_table("few nodes", NODE_HEADER, (self.format_node(row, 1) for row in few_nodes))
        self.write_table("few names", "name", (self.keys[row] for row in few_nodes))
        self.write_table("few edges", EDGE_HEADER, (self.format_edge(row, 1) for row in few_edges))
        self.write_table("few pairs", "from,to", map(self.format_pair, few_edges))
        self.write_table("first edges", EDGE_HEADER, (self.format_edge(row, 1) for row in range(self.few)))
        self.write_table("other node", NODE_HEADER, [self.format_node(0, 1)])

    def sluice(self, graph: str, command: str, *words: Any) -> Any:
        return self.bench.run(self.bench.program, *command.split(), f"{PART}/{graph}", *words)

    def load_files(self, graph: str, *words: str) -> Any:
        def expand(word: str) -> str:
            if not word.endswith(".csv"):
                return word.format(few=self.few)
            return (":" if graph == LABEL else "") + word.replace("=", f"={PART}/")

        return self.sluice(graph, "load", *map(expand, words))

    def create(self) -> None:
        for graph, schema in (TYPE, SCHEMA), (KEYED, KEYED_SCHEMA):
            self.bench.new_graph(f"{PART}/{graph}", self.write_json("schema", schema))
        self.sluice(LABEL, "init", "--open")
        self.sluice(LABEL, "query", "CREATE CONSTRAINT FOR (n:N) REQUIRE n.name IS UNIQUE")
        for graph in TYPE, KEYED, LABEL:
            self.load_files(graph, "N=N.csv", "E=E.csv", "--index")
        self.load_ladybug(SCHEMA)

    def create_branch(self, graph: str) -> str:
        branch = next(self.branches)
        self.sluice(graph, "branch create", branch)
        return branch

    def change(self, graph: str, work: str) -> Any:
        """The target of a merge or an undo has another commit, so that neither can just take an existing state."""
        branch = self.create_branch(graph)
        ran = self.load_files(graph, *LOADS.get(work, LOADS[DELETE_NODES]), "--branch", branch, "--json")
        result = json.loads(ran.output)  # the sync of a type without a key replaces the edges that a label's updates
        counts = [result[kind] + result["updated"] for kind in ("inserted", "deleted")]
        if not any(counts) or self.answers.setdefault(work, counts) != counts:
            raise measure.Failed(f"{work}, {graph}, changes no rows, or other ones than before: {counts}")
        if work in LOADS:
            return ran
        target = self.create_branch(graph) if work == MERGE else branch
        self.load_files(graph, "N=other node.csv", "--mode", "upsert", "--branch", target)
        if work == MERGE:
            return self.sluice(graph, "merge", branch, "--into", target)
        return self.sluice(graph, "undo", json.loads(ran.output)["commit"]["id"], "--branch", target)

    def measure_change(self, work: str, state: str) -> None:
        def once(subject: str, number: int) -> None:
            ran = self.change(KEYED if subject == TYPE and work in NEED_KEY else subject, work)
            figures = ("wall", "s", ran.wall), ("cpu", "s", ran.cpu), ("written", "MB", ran.written / 1e6)
            for what, unit, value in figures:
                self.bench.results.add(PART, case, subject, what, unit, number, value)

        case, subjects = f"{work}, {state}", (TYPE, LABEL)
        self.bench.in_turns(PART, case, {each: functools.partial(once, each) for each in subjects}, slow=subjects)

    def measure_hops(self, subject: str, database: str, *command: str) -> None:
        """The first run brings the program into the page cache."""
        statement = f"MATCH (:N {{name: '{self.keys[7]}'}})-[:E]->()-[:E]->(n) RETURN n.name ORDER BY n.name"
        self.bench.run(*command, self.bench.path(f"{PART}/{database}"), statement)
        evict(self.bench.path(f"{PART}/{database}"))
        ran = self.bench.run(*command, self.bench.path(f"{PART}/{database}"), statement)
        names = KEY_PATTERN.findall(ran.output)
        if len(names) != DEGREE**2 or self.answers.setdefault("hops", names) != names:
            raise measure.Failed(f"the {len(names)} nodes that {subject} finds after two hops are not the right ones")
        self.bench.results.add(PART, self.name, subject, "read", "MB", 0, ran.read / 1e6)


def run(bench: Any) -> None:
    graphs = Graphs(bench)
    graphs.write_inputs()
    graphs.create()
    if "ladybug" in bench.peers:
        graphs.measure_hops("ladybug", "ladybug", *bench.peers["ladybug"].words, "ask")
    for state in STATES:
        if state != STATES[0]:
            for graph in TYPE, KEYED, LABEL:
                graphs.sluice(graph, "optimize")
        for work in WORKS:
            graphs.measure_change(work, state)
        for graph in TYPE, LABEL:
            graphs.measure_hops(f"{graph}, {state}", graph, bench.program, "query")
    bench.remove(PART)
