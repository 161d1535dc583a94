"""One run of the part "labels", or of the label sets of the part "elements". Prints a line for each measure.

    bench_labels.py facts GRAPH COUNT PER_COMMIT LABELS TYPES [shared]
    bench_labels.py load GRAPH COUNT LABELS TYPES
    bench_labels.py model GRAPH LABELS WRITES
    bench_labels.py sets GRAPH NODES CONSTRAINT_IS_LAST SHARES_TYPES
"""

import os
import random
import resource
import statistics
import sys
import tempfile
import time

import sluice
from peers.python_peer import show

SHARED = {"open": True, "nodes": {"Node": {"shared": True, "key": "_id", "properties": {"_id": "int64"}}}}


def show_disk(name: str, path: str) -> None:
    blocks = sum(os.lstat(os.path.join(top, entry)).st_blocks
                 for top, directories, files in os.walk(path) for entry in directories + files)
    show(name, "MB", blocks * 512 / 1e6)


def finish_load(graph: sluice.Graph, path: str, began: float) -> None:
    show("time", "s", time.perf_counter() - began)
    show("processor time", "s", time.process_time())
    show_disk("disk", path)
    for name, pattern in (("nodes of a label", "(x:L0)"), ("relationships", "()-[x]->()")):
        began = time.perf_counter()
        with sluice.Graph.open(path) as fresh:
            fresh.query(f"MATCH {pattern} RETURN count(DISTINCT x)").single()
        show(f"open and read the {name}", "s", time.perf_counter() - began)
    began = time.perf_counter()
    graph.optimize()
    graph.gc(keep=1)
    show("optimize and gc", "s", time.perf_counter() - began)
    show_disk("disk after gc", path)


def run_facts(path: str, count: int, per_commit: int, labels: int, types: int, shared: bool) -> None:
    dice, facts = random.Random(1), set()

    def merge_fact(target: sluice.Graph | sluice.Transaction) -> None:
        a, b, kind = dice.randrange(count // 10), dice.randrange(count // 10), int(dice.random() * types)
        facts.add((a, b, kind))
        target.query(f"MERGE (a:L{a % labels} {{name: $a}}) MERGE (b:L{b % labels} {{name: $b}}) "
                     f"MERGE (a)-[:R{kind}]->(b)", {"a": f"entity {a}", "b": f"entity {b}"})

    began = time.perf_counter()
    with sluice.Graph.create(path, SHARED if shared else None) as graph:
        for label in range(min(labels, count // 10)):
            graph.query(f"CREATE CONSTRAINT FOR (n:L{label}) REQUIRE n.name IS UNIQUE")
        for _ in range(count // per_commit):
            if per_commit == 1:
                merge_fact(graph)
                continue
            with graph.transaction() as transaction:
                for _ in range(per_commit):
                    merge_fact(transaction)
        finish_load(graph, path, began)
        assert graph.query("MATCH ()-[r]->() RETURN count(r)").single()[0] == len(facts)


def run_load(path: str, count: int, labels: int, types: int) -> None:
    """One load, of a file for each label and relationship type. An endpoint is a name, of any label."""
    dice, nodes = random.Random(1), count // 10
    files: dict[str, list[str]] = {}
    for i in range(nodes):
        files.setdefault(f":L{i % labels}", ["name"]).append(f"entity {i}")
    for i in range(count):
        files.setdefault(f":R{i % types}", ["from.name,to.name"]).append(
            f"entity {dice.randrange(nodes)},entity {dice.randrange(nodes)}")
    with sluice.Graph.create(path) as graph, tempfile.TemporaryDirectory(dir=os.path.dirname(path)) as directory:
        inputs = {name: os.path.join(directory, name[1:] + ".csv") for name in files}
        for name, lines in files.items():
            with open(inputs[name], "w", encoding="utf-8") as file:
                file.write("\n".join(lines) + "\n")
        for label in range(min(labels, nodes)):
            graph.query(f"CREATE CONSTRAINT FOR (n:L{label}) REQUIRE n.name IS UNIQUE")
        began = time.perf_counter()
        graph.load(inputs)
        finish_load(graph, path, began)
        assert graph.query("MATCH ()-[r]->() RETURN count(r)").single()[0] == count


def run_model(path: str, labels: int, writes: int) -> None:
    """Four indexes and three combinations for each label, with a node each. Each statement is a commit."""
    create = "CREATE (:%s {p0: $text, p1: $text, p2: $text, p3: $text})"
    began = time.perf_counter()
    with sluice.Graph.create(path) as graph:
        for i in range(4 * labels):
            graph.query(f"CREATE INDEX FOR (n:L{i // 4}) ON (n.p{i % 4})")
        for i in range(3 * labels):
            graph.query(create % ":".join(f"L{(i // 3 + k) % labels}" for k in range(1 + i % 3)),
                        {"text": f"node {i}"})
        finish_load(graph, path, began)
        for name, label in (("first", 0), ("last", labels - 1)):
            times = []
            for i in range(writes):
                began = time.perf_counter()
                graph.query(create % f"L{label}", {"text": f"{name} {i}"})
                times.append(time.perf_counter() - began)
            show(f"write to the {name} label", "ms", 1e3 * statistics.median(times))
        assert graph.query("MATCH (n) RETURN count(n)").single()[0] == 3 * labels + 2 * writes


def processor_time() -> float:
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


def run_sets(path: str, nodes: int, constraint_is_last: int, shares_types: int) -> None:
    """Nodes of one label in 32 sets, and eight relationships for each in 6 types. Times are processor time."""
    dice, sets = random.Random(1), [f":Entity:K{k}{more}" for k in range(8) for more in ("", ":A", ":B", ":A:B")]
    constraint = "CREATE CONSTRAINT FOR (e:Entity) REQUIRE e.name IS UNIQUE"
    graph = sluice.Graph.create(path, {"shared_types": True} if shares_types else None)
    with graph, tempfile.TemporaryDirectory(dir=os.path.dirname(path)) as directory:
        def write(name: str, lines: list[str]) -> str:
            with open(os.path.join(directory, name.replace(":", "_") + ".csv"), "w", encoding="utf-8") as file:
                file.write("\n".join(lines) + "\n")
            return file.name

        node_files = {name: write(name, ["name", *(f"e{i}" for i in range(first, nodes, len(sets)))])
                      for first, name in enumerate(sets)}
        pairs = [f"e{dice.randrange(nodes)},e{dice.randrange(nodes)}" for _ in range(8 * nodes)]
        edge_files = {f":R{kind}": write(f"R{kind}", ["from,to", *pairs[kind::6]]) for kind in range(6)}
        began = processor_time()
        if not constraint_is_last:
            graph.query(constraint)
        graph.load(node_files)
        if constraint_is_last:
            graph.query(constraint)
        graph.load(edge_files, index=True)
        show("load", "s", processor_time() - began)
        show("files", "", sum(len(files) for _, _, files in os.walk(path)))
        began, hops = processor_time(), "MATCH (:Entity {name: $name})-->()-->(b) RETURN count(b.name)"
        reached = sum(graph.query(hops, {"name": f"e{i}"}).single()[0] for i in range(min(nodes, 1000)))
        show("hops", "s", processor_time() - began)
        show("answer of the hops", "", reached)


if __name__ == "__main__":
    numbers = [int(argument) for argument in sys.argv[3:7]]
    if sys.argv[1] == "facts":
        run_facts(sys.argv[2], numbers[0], numbers[1], numbers[2], numbers[3], "shared" in sys.argv[7:])
    elif sys.argv[1] == "load":
        run_load(sys.argv[2], *numbers)
    elif sys.argv[1] == "sets":
        run_sets(sys.argv[2], *numbers)
    else:
        run_model(sys.argv[2], *numbers)
