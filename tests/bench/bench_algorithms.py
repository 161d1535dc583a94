"""Six algorithms on one thread: bench_algorithms.py NODES EDGES.csv ENGINE DATABASE

Sluice goes from an open handle to a frame of keys and results. A peer already holds the graph in the form that each
algorithm needs, and leaves the result in its own object. Every answer is checked, outside the measured time.
"""

import functools
import os
import random
import statistics
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import numpy as np

from bench_reads import timed
from peers.python_peer import show

DAMPING, TOLERANCE, SAMPLES, PATHS = 0.85, 1e-6, 32, 10
WRITER = """
import select, sys, sluice
with sluice.Graph.open(sys.argv[1]) as graph:
    def commit():
        graph.query("MATCH (a:N {id: $id})-[e:E]->() WITH a, e LIMIT 1 SET a.age = a.age + 1, e.since = e.since + 1",
                    {"id": int(sys.argv[2])})
    commit()
    print(flush=True)
    while not select.select([sys.stdin], [], [], 0.02)[0]:
        commit()
"""


class Work:
    def __init__(self, nodes: int, edges: str, database: str) -> None:
        self.nodes, self.database = nodes, database
        columns = np.loadtxt(edges, "i8,i8,f8", delimiter=",", skiprows=1, usecols=(0, 1, 2), unpack=True)
        self.sources, self.targets, self.weights = map(np.ascontiguousarray, columns)
        dice = random.Random(1)
        self.pairs = list(zip(*(dice.sample(np.unique(end).tolist(), PATHS) for end in (self.sources, self.targets))))

    def measure(self, name: str, run: Callable[[], Any], read: Callable[[Any], Any] = list, state: str = "") -> None:
        times: list[float] = []
        while len(times) < (1 if "first" in state or self.nodes < 10000 else 5) and sum(times) < 2:
            took, result = timed(run)
            times.append(took)
        show(name + state, "ms", statistics.median(times) * 1e3 / (PATHS if name == "cheapestPath" else 1))
        self.check(name, np.array(read(result)), state)

    def first_answer(self, name: str, values: Any) -> Any:
        """That of the first engine and state."""
        path = os.path.join(os.path.dirname(self.database), name + ".npy")
        if not os.path.exists(path):
            np.save(path, values)
        return np.load(path)

    def check(self, name: str, values: Any, state: str) -> None:
        first = self.first_answer(name, values)
        if name == "communities":
            a, b = values[self.sources], values[self.targets]
            shares = np.bincount(np.concatenate([a, b])) / (2 * len(a))
            show("modularity" + state, "", float((a == b).mean() - (shares**2).sum()))
        elif name == "betweenness":  # each engine draws its own sample
            correlation = np.corrcoef(np.log1p([values, first]))[0, 1]
            show("correlation of log betweenness" + state, "", float(correlation))
            np.testing.assert_array_less(0.7, correlation, name + state)
        elif name == "pageRank":
            np.testing.assert_array_less(abs(values - first).sum(), 2 * TOLERANCE / (1 - DAMPING), name + state)
        elif name == "cheapestPath":
            np.testing.assert_allclose(values, first, err_msg=name + state)
        else:
            np.testing.assert_array_equal(first_members(values), first_members(first), name + state)


def first_members(groups: Any) -> Any:
    _, firsts, numbers = np.unique(groups, return_index=True, return_inverse=True)
    return firsts[numbers]


def run_sluice(work: Work) -> None:
    import pandas  # noqa: F401 (pyarrow would import it during a measurement)
    import polars  # noqa: F401

    import sluice

    calls = {"pageRank": ("score", {"tolerance": TOLERANCE}), "betweenness": ("score", {"samplingSize": SAMPLES}),
             "components": ("component", {}), "strongComponents": ("component", {}), "communities": ("community", {}),
             "cheapestPath": ("cost", {"weight": "weight"})}

    def measure(graph: Any, name: str, state: str) -> None:
        column, options = calls[name]
        if name == "cheapestPath":
            text = ("MATCH (a:N {id: $a}), (b:N {id: $b}) CALL algo.cheapestPath(a, b, $options) YIELD path, cost "
                    "UNWIND nodes(path) AS n RETURN n.id, cost")
            requests = [{"a": a, "b": b, "options": options} for a, b in work.pairs]
            work.measure(name, lambda: [graph.query(text, request).to_polars() for request in requests],
                         lambda frames: [frame[column][0] if len(frame) else 0 for frame in frames], state)
        else:
            text = f"CALL algo.{name}($options) YIELD node, {column} RETURN node.id AS id, {column}"
            work.measure(name, lambda: graph.query(text, {"options": options}).to_polars(),
                         lambda frame: frame.sort("id")[column], state)

    for name in calls:
        with sluice.Graph.open(work.database) as graph:
            measure(graph, name, "; first call on a handle")
            measure(graph, name, "")
    command = [sys.executable, "-c", WRITER, work.database, str(work.pairs[0][0])]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
        writer.stdout.readline()
        with sluice.Graph.open(work.database) as graph:
            for name in calls:
                measure(graph, name, "; beside a writer")
    if writer.returncode:
        sys.exit("the writer has failed")


def run_igraph(work: Work) -> None:
    import igraph

    random.seed(1)
    sample, weights = random.sample(range(work.nodes), SAMPLES), work.weights.tolist()
    graph = igraph.Graph(work.nodes, np.column_stack([work.sources, work.targets]), directed=True)
    igraph.set_random_number_generator(None)  # its own is faster than Python's
    work.measure("pageRank", lambda: graph.pagerank(damping=DAMPING))  # it has no option for the tolerance
    work.measure("betweenness", lambda: graph.betweenness(sources=sample))
    for name, mode in (("components", "weak"), ("strongComponents", "strong")):
        work.measure(name, functools.partial(graph.connected_components, mode), lambda found: found.membership)
    work.measure("cheapestPath",
                 lambda: [graph.get_shortest_path(a, b, weights, output="epath") for a, b in work.pairs],
                 lambda paths: [work.weights[path].sum() for path in paths])
    graph.to_undirected("each")
    work.measure("communities", lambda: graph.community_leiden("modularity"), lambda found: found.membership)


def run_networkit(work: Work) -> None:
    import networkit as nk

    def page_rank() -> Any:
        sinks = nk.centrality.SinkHandling.DistributeSinks
        ranking = nk.centrality.PageRank(graph, DAMPING, TOLERANCE, distributeSinks=sinks)
        ranking.norm = nk.centrality.Norm.L1_NORM
        return ranking.run()

    def groups(found: Any) -> Any:
        return found.getPartition().getVector()

    def cost(pair: tuple[int, int]) -> float:
        search.setSource(pair[0])
        search.setTarget(pair[1])
        return search.run().getDistance() % sys.float_info.max  # which stands for no path

    nk.setSeed(1, False)
    edges = (work.sources, work.targets)
    graph = nk.GraphFromCoo(edges, work.nodes, directed=True)
    work.measure("pageRank", page_rank, lambda found: found.scores())
    work.measure("betweenness", lambda: nk.centrality.EstimateBetweenness(graph, SAMPLES).run(),
                 lambda found: found.scores())
    work.measure("strongComponents", lambda: nk.components.StronglyConnectedComponents(graph).run(), groups)
    graph = nk.GraphFromCoo((work.weights, edges), work.nodes, weighted=True, directed=True)
    search = nk.distance.BidirectionalDijkstra(graph, *work.pairs[0])
    work.measure("cheapestPath", lambda: list(map(cost, work.pairs)))
    graph = nk.GraphFromCoo(edges, work.nodes)
    work.measure("components", lambda: nk.components.ConnectedComponents(graph).run(), groups)
    work.measure("communities", lambda: nk.community.ParallelLeiden(graph).run(), groups)


def main(nodes: str, edges: str, engine: str, database: str) -> None:
    os.environ.update(OMP_NUM_THREADS="1", POLARS_MAX_THREADS="1")
    {"sluice": run_sluice, "igraph": run_igraph, "networkit": run_networkit}[engine](Work(int(nodes), edges, database))


if __name__ == "__main__":
    main(*sys.argv[1:])
