"""openCypher: reads between commits beside Ladybug and SQL, on a uniform random graph; writes beside mutate."""

import functools
import random
from typing import Any

from harness.statements import Case

SCRIPT = "bench_cypher.py"
SCHEMA = {
    "nodes": {"Person": {"key": "id", "properties": {"id": "int64", "name": "string", "age": "int64"}}},
    "edges": {"KNOWS": {"from": "Person", "to": "Person", "properties": {"since": "int64"}}},
}


def write_tables(case: Case, nodes: int, edges: int) -> None:
    """The nodes 0 and 1 take the commits."""
    dice = random.Random(1)
    people = [f"{7 * i + 3},name{i},{dice.randrange(100)}" for i in range(nodes)]
    case.write_table("Person", "id,name,age", ["0,a,0", "1,b,0", *people])
    pairs = (dice.sample(range(nodes), 2) for _ in range(edges))
    lines = (f"{7 * a + 3},{7 * b + 3},{dice.randrange(1990, 2026)}" for a, b in pairs)
    case.write_table("KNOWS", "from,to,since", ["0,1,0", *lines])


def write(case: Case, how: str, writers: int, rows: int, number: int) -> None:
    case.bench.new_graph("cypher/sluice", case.write_json("schema", SCHEMA))
    command = (*case.command("sluice, " + how, SCRIPT, "write"), writers, case.bench.sizes.seconds, rows)
    case.keep("sluice, " + how, command, number)


def run(bench: Any) -> None:
    nodes, edges = (count // 5 for count in bench.sizes.graphs[0][1:])
    case = Case(bench, "cypher", "reads")
    write_tables(case, nodes, edges)
    case.load(SCHEMA)
    readers = {name: (*case.command(name, SCRIPT, "read"), nodes) for name in ("sluice", "sluice, SQL", *case.ladybugs)}
    case.compare({**readers, "sluice, C": (bench.built("bench_statements"), "cypher/sluice", nodes)})
    writes = {f"one row, {count} writing": (count, 1) for count in (1, 16) if count in bench.sizes.writers}
    for name, size in {**writes, "one batch": (1, nodes // 2)}.items():
        case = Case(bench, "cypher", name)
        subjects = {"sluice, " + how: functools.partial(write, case, how, *size) for how in ("query", "mutate")}
        bench.in_turns("cypher", name, subjects)
    bench.remove("cypher")
