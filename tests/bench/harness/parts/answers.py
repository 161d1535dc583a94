"""Reads with a small answer, on two graphs of which one has ten times the rows of the other."""

from typing import Any

from harness.bars import Bar
from harness.statements import Case

SMALL, LARGE = "a graph", "ten times its size"
KEYED = {"key": "id", "properties": {"id": "int64"}}
POST = {"key": "id", "properties": {"id": "int64", "seen": "int64?", "likes": "int64"},
        "indexes": {"by_seen": {"kind": "sorted", "on": "seen"}}}
SCHEMA = {"nodes": {"Post": POST, "City": KEYED, "Country": KEYED},
          "edges": {"CITES": {"from": "Post", "to": "Post", "properties": {"weight": "int64"}},
                    "LIES_IN": {"from": "City", "to": "Country", "properties": {"weight": "int64"}}}}
READS = {
    "a relationship by its id":
        "MATCH (:Post {id: 77})-[known]->() WITH elementId(known) AS id"
        " MATCH ()-[r]->() WHERE elementId(r) = id RETURN r.weight",
    "a list at the far end":
        "MATCH (:Post {id: 7})-[:CITES]->()-[:CITES]->(p:Post) WHERE p.id IN range(0, 99) RETURN p.id",
    "the newest twenty": "MATCH (p:Post) RETURN p.seen ORDER BY p.seen DESC LIMIT 20",
    "the next page": "MATCH (p:Post) WHERE p.seen < -50 RETURN p.seen ORDER BY p.seen DESC LIMIT 20",
    "the next page by key": "MATCH (p:Post) WHERE p.id > 50 RETURN p.id ORDER BY p.id LIMIT 20",
    "the greatest value": "MATCH (p:Post) RETURN max(p.seen)",
    "a choice of labels": "MATCH (n:City|Country) RETURN sum(n.id)",
    "a choice of types": "MATCH ()-[r]->() WHERE type(r) = 'LIES_IN' RETURN sum(r.weight)",
}
BARS = [Bar(f"openCypher, {name}, on {LARGE}", SMALL,
            ("answers", LARGE, "sluice", name), ("answers", SMALL, "sluice", name), 1.5) for name in READS]
UPDATE = "MATCH (p:Post {id: 0}) SET p.likes = p.likes + 1"


def run(bench: Any) -> None:
    answers: dict[str, Any] = {}
    most = bench.sizes.graphs[0][1]
    for name, rows in ((SMALL, most // 10), (LARGE, most)):
        case = Case(bench, "answers", name)
        case.answers, case.ladybugs = answers, []
        case.write_table("Post", "id,seen,likes", (f"{i},{-(i * 7919 % rows)},0" for i in range(rows)))
        case.write_table("CITES", "from,to,weight", (f"{i},{i // 2},{i}" for i in range(rows)))
        case.write_table("City", "id", map(str, range(200)))
        case.write_table("Country", "id", map(str, range(20)))
        case.write_table("LIES_IN", "from,to,weight", (f"{i},{i % 20},{i}" for i in range(200)))
        case.load(SCHEMA)
        reads = {title: {"text": text, "commits": [UPDATE]} for title, text in READS.items()}
        case.compare({"sluice": case.work("sluice", reads=reads)})
    bench.remove("answers")
