"""The procedures algo.* on one thread, beside igraph and NetworKit on a graph that they hold (bench_algorithms.py)."""

import functools
from typing import Any

from harness.bars import Bar
from harness.statements import Case

PART, PEERS = "algorithms", ("igraph", "networkit")
NAMES = ("pageRank", "betweenness", "components", "strongComponents", "communities", "cheapestPath")


def bars_of(sizes: Any) -> list[Bar]:
    case = sizes.graphs[0][0]

    def keys(peer: str, measure: str) -> list[tuple[str, ...]]:
        return [(PART, case, subject, measure) for subject in ("sluice", peer)]

    return [*(Bar(f"algo.{name}, {case}", peer, *keys(peer, name), 1) for name in NAMES for peer in PEERS),
            Bar(f"algo.communities, {case}: modularity", "igraph", *keys("igraph", "modularity"), 0.99, least=True)]


def run(bench: Any) -> None:
    graph = bench.sizes.graphs[0]
    case = Case(bench, PART, graph[0])

    def once(engine: str, number: int) -> None:
        if engine == "sluice":  # the previous run's writer has changed the graph
            bench.load_sluice(graph, PART + "/sluice", "--index")
        case.keep(engine, case.command(engine, "bench_algorithms.py", graph[1], bench.files(*graph)[1]), number)

    engines = ["sluice", *(peer.name for peer in bench.of(PART))]
    bench.in_turns(PART, case.name, {engine: functools.partial(once, engine) for engine in engines}, slow=PEERS)
    bench.remove(PART)
