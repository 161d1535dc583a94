"""openCypher: reads beside Ladybug and SQL, on a uniform random graph; writes beside mutate."""

from __future__ import annotations

import functools
import json
import os
import random
from typing import Any

from harness import measure
from harness.bench import ROOT

SCRIPT = os.path.join(ROOT, "tests/bench/bench_cypher.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
SCHEMA = {
    "nodes": {"Person": {"key": "id", "properties": {"id": "int64", "name": "string", "age": "int64"}}},
    "edges": {"KNOWS": {"from": "Person", "to": "Person", "properties": {"since": "int64"}}},
}


def write_files(bench: Any, nodes: int, edges: int) -> None:
    dice = random.Random(1)
    os.mkdir(bench.path("cypher"))
    with open(bench.path("cypher/schema.json"), "w") as file:
        json.dump(SCHEMA, file)
    with open(bench.path("cypher/nodes.csv"), "w") as file:
        file.write("id,name,age\n")
        file.writelines(f"{7 * i + 3},name{i},{dice.randrange(100)}\n" for i in range(nodes))
    with open(bench.path("cypher/edges.csv"), "w") as file:
        file.write("from,to,since\n")
        for _ in range(edges):
            source, target = dice.sample(range(nodes), 2)
            file.write(f"{7 * source + 3},{7 * target + 3},{dice.randrange(1990, 2026)}\n")


def run(bench: Any) -> None:
    nodes, edges = (count // 5 for count in bench.sizes.graphs[0][1:])
    env = {"PYTHONPATH": os.path.join(ROOT, "python"), "SLUICE_LIBRARY": os.path.join(bench.builds, "libsluice.so")}
    answers: dict[str, Any] = {}

    def keep(case: str, subject: str, words: tuple[Any, ...], number: int) -> None:
        if case != "reads":
            bench.new_graph("cypher/written", "cypher/schema.json")
        ran = bench.run(*words, env=env)
        for what, (unit, value) in ran.measures().items():
            if not what.startswith("answer"):
                bench.results.add("cypher", case, subject, what, unit, number, value)
            elif answers.setdefault(what, value) != value:
                raise measure.Failed(f"the {what} differs: its checksums are {value} and {answers[what]}")

    def compare(case: str, subjects: dict[str, tuple[Any, ...]]) -> None:
        bench.in_turns(
            "cypher",
            case,
            {name: functools.partial(keep, case, name, words) for name, words in subjects.items()},
            slow=("ladybug",),
        )

    bench.remove("cypher")
    write_files(bench, nodes, edges)
    bench.new_graph("cypher/sluice", "cypher/schema.json")
    bench.run(bench.program, "load", "cypher/sluice", "Person=cypher/nodes.csv", "KNOWS=cypher/edges.csv", "--index")
    readers = {
        "sluice": (PYTHON, SCRIPT, "read", "sluice", "cypher/sluice", nodes),
        "sluice, C": (bench.built("bench_statements"), "cypher/sluice", nodes),
        "sluice, SQL": (PYTHON, SCRIPT, "read", "sql", "cypher/sluice", nodes),
    }
    if "ladybug" in bench.peers:
        bench.run(bench.python, SCRIPT, "create", "cypher/ladybug", "cypher/nodes.csv", "cypher/edges.csv")
        readers["ladybug"] = (bench.python, SCRIPT, "read", "ladybug", "cypher/ladybug", nodes)
    compare("reads", readers)
    writes = {f"one row, {count} writing": (count, 1) for count in (1, 16) if count in bench.sizes.writers}
    for case, (writers, rows) in {**writes, "one batch": (1, nodes // 2)}.items():
        compare(
            case,
            {
                "sluice, " + how: (PYTHON, SCRIPT, "write", how, "cypher/written", writers, bench.sizes.seconds, rows)
                for how in ("query", "mutate")
            },
        )
    bench.remove("cypher")
