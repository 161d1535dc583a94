"""Nine counts of subgraphs, in the shapes of the Labelled Subgraph Query Benchmark (LSQB), beside Ladybug.

The data and the wording are our own, so these are not LSQB results. The graph has no loops or parallel edges, and no
pattern can use an edge twice within a clause, so the engines agree although Ladybug would allow that.
"""

import random
import re
from typing import Any

from harness.bars import Bar
from harness.statements import ONE_THREAD, Case

CASE = "a forum"
NODES = {"Land": 4, "Town": 40, "Member": 100, "Board": 600, "Post": 6000, "Reply": 9000, "Topic": 600, "Field": 4}
EDGES = {  # from, to, and edges for each source; NODES has the nodes for 100 members
    "LIES_IN": ("Town", "Land", 1),
    "LIVES_IN": ("Member", "Town", 1),
    "FRIEND": ("Member", "Member", 10),
    "FOLLOWS": ("Member", "Topic", 20),
    "LIKES": ("Member", "Post", 40),
    "ADMITS": ("Board", "Member", 10),
    "POSTED_ON": ("Post", "Board", 1),
    "POSTED_BY": ("Post", "Member", 1),
    "ABOUT": ("Post", "Topic", 1.5),
    "ANSWERS": ("Reply", "Post", 1),
    "SENT_BY": ("Reply", "Member", 1),
    "MENTIONS": ("Reply", "Topic", 1.5),
    "PART_OF": ("Topic", "Field", 1),
}
STAR = "(:Member)<-[:POSTED_BY]-(p:Post)-[:ABOUT]->(:Topic)"
RAYS = ("(:Member)-[:LIKES]->(p)", "(:Reply)-[:ANSWERS]->(p)")
TOPICS = "(u:Topic)<-[:MENTIONS]-(r:Reply)-[:ANSWERS]->(:Post)-[:ABOUT]->(t:Topic) WHERE t.id <> u.id"
FRIENDS = "(a:Member)-[:FRIEND]-(:Member)-[:FRIEND]-(c:Member)-[:FOLLOWS]->(:Topic) WHERE a.id <> c.id"
PATTERNS = {
    "chain": "(:Field)<-[:PART_OF]-(:Topic)<-[:MENTIONS]-(:Reply)-[:ANSWERS]->(:Post)-[:POSTED_ON]->(:Board)"
    "-[:ADMITS]->(:Member)-[:LIVES_IN]->(:Town)-[:LIES_IN]->(:Land)",
    "cycle": "(a:Member)<-[:SENT_BY]-(:Reply)-[:ANSWERS]->(:Post)-[:POSTED_BY]->(b:Member), (a)-[:FRIEND]-(b)",
    "triangle": "".join(f"({name}:Member)-[:LIVES_IN]->(:Town)-[:LIES_IN]->(l:Land) MATCH " for name in "abc")
    + "(a)-[:FRIEND]-(b)-[:FRIEND]-(c)-[:FRIEND]-(a)",
    "star": ", ".join((STAR, *RAYS)),
    "two topics": TOPICS,
    "two friends": FRIENDS,
    "optional star": " OPTIONAL MATCH ".join((STAR, *RAYS)),
    "two topics, negated": TOPICS + " AND NOT EXISTS { MATCH (r)-[:MENTIONS]->(t) }",
    "two friends, negated": FRIENDS + " AND NOT EXISTS { MATCH (a)-[:FRIEND]-(c) }",
}
SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": "int64", "n": "int64"}} for name in NODES},
    "edges": {name: {"from": a, "to": b, "properties": {"n": "int64"}} for name, (a, b, _) in EDGES.items()},
}
BARS = [Bar("nine queries in the shapes of LSQB: geometric mean", ONE_THREAD,
            *(("patterns", CASE, subject, "geometric mean") for subject in ("sluice", ONE_THREAD)), 0.7)]


def write_tables(case: Case, members: int) -> None:
    dice, counts = random.Random(1), {name: max(2, share * members // 100) for name, share in NODES.items()}
    for name, count in counts.items():
        case.write_table(name, "id,n", (f"{key},0" for key in range(count)))
    for name, (a, b, each) in EDGES.items():
        sources = range(1, counts[a]) if each == 1 else dice.choices(range(counts[a]), k=int(each * counts[a]))
        skew = 1 if b in ("Town", "Land") else 2
        pairs = {(0, 1), *((source, int(counts[b] * dice.random() ** skew)) for source in sources)}
        if a == b:
            pairs = {(min(pair), max(pair)) for pair in pairs if pair[0] != pair[1]}
        case.write_table(name, "from,to,n", (f"{source},{target},0" for source, target in pairs))


def update_of(name: str) -> str:
    """Changes one row of a type."""
    if name in NODES:
        return f"MATCH (x:{name} {{id: 0}}) SET x.n = x.n + 1"
    return f"MATCH (:{EDGES[name][0]} {{id: 0}})-[x:{name}]->(:{EDGES[name][1]} {{id: 1}}) SET x.n = x.n + 1"


def run(bench: Any) -> None:
    case = Case(bench, "patterns", CASE)
    write_tables(case, bench.sizes.persons)
    case.load(SCHEMA)
    reads = {name: {"text": f"MATCH {pattern} RETURN count(*)",
                    "commits": sorted({*map(update_of, re.findall(r":(\w+)", pattern))})}
             for name, pattern in PATTERNS.items()}
    case.compare({engine: case.work(engine, reads=reads) for engine in ("sluice", *case.ladybugs)})
    bench.remove("patterns")
