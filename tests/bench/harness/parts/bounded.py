"""Patterns on the largest graph, with and without a memory limit that is smaller than its adjacency."""

import functools
from typing import Any

from harness.bars import Bar
from harness.statements import Case

LIMITED, UNLIMITED = "sluice, --memory 256M", "sluice, default memory"
PATTERNS = {
    "grouped edges": "MATCH (a:N)-[:E]->(b:N) WHERE a.age < 25 RETURN b.age, count(*)",
    "two-hop count": "MATCH (a:N)-[:E]->(:N)-[:E]->(:N) WHERE a.age < 25 RETURN count(*)",
    "nodes within 2 hops": "MATCH (:N {id: 0})<-[:E*1..2]-(b:N) RETURN count(DISTINCT b)",
}
COMMITS = ["MATCH (a:N {id: 0}) SET a.score = a.score + 1",
           "MATCH (:N {id: 0})-[e:E]->() WITH e LIMIT 1 SET e.since = e.since + 1"]


def bars_of(sizes: Any) -> list[Bar]:
    case = sizes.graphs[-1][0]
    return [Bar(f"openCypher {name} on {case}, --memory 256M", "without it",
                *(("bounded", case, subject, name) for subject in (LIMITED, UNLIMITED)), 2) for name in PATTERNS]


def run(bench: Any) -> None:
    graph = bench.sizes.graphs[-1]
    case = Case(bench, "bounded", graph[0])
    bench.load_sluice(graph, "bounded/sluice", "--index")
    reads = {name: {"text": text, "commits": COMMITS} for name, text in PATTERNS.items()}

    def once(engine: str, number: int) -> None:
        bench.remove("bounded/sluice/derived")  # each subject builds its own
        ran = case.keep(engine, case.work(engine, reads=reads), number)
        bench.results.add("bounded", case.name, engine, "anonymous memory", "MiB", number, ran.anonymous / 2**20)

    bench.in_turns("bounded", case.name, {engine: functools.partial(once, engine) for engine in (LIMITED, UNLIMITED)})
    bench.remove("bounded")
