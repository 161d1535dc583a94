"""Statements on an open graph that only statements wrote, at two sizes. Ladybug gets the same rows by COPY."""

import functools
import random
from typing import Any

from harness.bars import Bar
from harness.statements import Case

BATCH = 1000
SCHEMA = {
    "nodes": {"Page": {"key": "uid", "properties": {"uid": "string", "views": "int64"}}},
    "edges": {"LINKS": {"from": "Page", "to": "Page", "properties": {"weight": "int64"}}},
}
PUT_NODE = "MERGE (p:Page {uid: %s}) SET p.views = 0"
PUT_EDGE = "MATCH (a:Page {uid: %s}), (b:Page {uid: %s}) MERGE (a)-[e:LINKS]->(b) SET e.weight = 1"
STATEMENTS = {
    "lookup": "MATCH (p:Page {uid: $a}) RETURN p.views",
    "2 hops": "MATCH (:Page {uid: $a})-[:LINKS]->(:Page)-[:LINKS]->(p:Page) RETURN p.uid",
    "MERGE of a node": PUT_NODE % "$new",
    "MERGE of an edge": PUT_EDGE % ("$a", "$b"),
}


def sizes_of(sizes: Any) -> dict[str, int]:
    small = max(sizes.graphs[0][1] // 200, 10)
    return {f"{nodes} nodes": nodes for nodes in (small, 10 * small)}


def bars_of(sizes: Any) -> list[Bar]:
    small, large = sizes_of(sizes)
    return [Bar(f"{name} on {large} that statements wrote", small,
                *(("written", case, "sluice", name) for case in (large, small)), 1.5) for name in STATEMENTS]


def run_case(case: Case, nodes: int, samples: int) -> None:
    bench, dice = case.bench, random.Random(1)
    keys = [f"p{dice.getrandbits(96):x}" for _ in range(nodes)]
    edges = list(dict.fromkeys(tuple(dice.sample(keys, 2)) for _ in range(3 * nodes)))
    case.write_table("Page", "uid,views", (f"{key},0" for key in keys))
    case.write_table("LINKS", "from,to,weight", (f"{a},{b},1" for a, b in edges))
    setup: list[Any] = [["CREATE INDEX FOR (p:Page) ON (p.uid)"]]
    for text, rows in ((PUT_NODE % "r", keys), (PUT_EDGE % ("r[0]", "r[1]"), edges)):
        setup += [["UNWIND $rows AS r " + text, {"rows": rows[at : at + BATCH]}] for at in range(0, len(rows), BATCH)]
    commits = ["MERGE (p:Page {uid: 'x'}) SET p.views = coalesce(p.views, 0) + 1",
               "MATCH (a:Page {uid: '%s'})-[e:LINKS]->(b:Page {uid: '%s'}) SET e.weight = e.weight + 1" % edges[0]]
    values = [{"a": dice.choice(keys), "b": dice.choice(keys), "new": f"n{i}"} for i in range(samples)]
    reads = {name: {"text": text, "commits": commits,
                    "parameters": [{key: value for key, value in each.items() if f"${key}" in text} for each in values]}
             for name, text in STATEMENTS.items()}

    def once(engine: str, number: int) -> None:
        if engine == "sluice":
            bench.new_graph("written/sluice", case.write_json("schema", {"open": True}))
        else:
            case.load_ladybug(SCHEMA)
        case.keep(engine, case.work(engine, setup=setup if engine == "sluice" else [], reads=reads), number)

    subjects = {engine: functools.partial(once, engine) for engine in ("sluice", *case.ladybugs)}
    bench.in_turns("written", case.name, subjects, slow=case.ladybugs)


def run(bench: Any) -> None:
    for name, nodes in sizes_of(bench.sizes).items():
        run_case(Case(bench, "written", name), nodes, 3 * bench.sizes.calls)
    bench.remove("written")
