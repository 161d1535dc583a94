"""The procedures algo.* against NetworkX on random multigraphs, and their communities against igraph's on real ones."""

import collections
import itertools
import os
import random
import tempfile
import unittest
from typing import Any
from unittest import mock

import igraph
import networkx as nx
from networkx.algorithms.link_analysis.pagerank_alg import _pagerank_python as pagerank  # nx.pagerank needs SciPy

import support.package  # noqa: F401
from support.program import seed_of_run

import sluice

SEED = seed_of_run()
GRAPHS = 100 if os.environ.get("SLUICE_LONG") else 4
TYPES = {"R": "AA", "S": "AA", "T": "AB", "U": "BA"}
SCHEMA = {"nodes": {label: {"key": "id", "properties": {"id": "int64", "n": "int64"}} for label in "AB"},
          "edges": {name: {"from": a, "to": b, "properties": {"n": "int64", "w": "float64", "z": "int64"}}
                    for name, (a, b) in TYPES.items()}}
COLUMNS = {"pageRank": "score", "betweenness": "score", "communities": "community"}


class Algorithms(unittest.TestCase):
    def create(self, schema: Any = SCHEMA) -> None:
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR"))
        self.addCleanup(folder.cleanup)
        self.graph = sluice.Graph.create(os.path.join(folder.name, "graph"), schema)
        self.addCleanup(self.graph.close)
        self.model = nx.MultiDiGraph()

    def add(self, nodes: dict[str, Any], edges: dict[str, list[Any]]) -> None:
        with self.graph.transaction() as transaction:
            for label, ids in nodes.items():
                transaction.query(f"UNWIND $ids AS id CREATE (:{label} {{id: id, n: 0}})", {"ids": list(ids)})
                self.model.add_nodes_from(ids, label=label)
            for name, rows in edges.items():
                a, b = TYPES[name]
                transaction.query(f"UNWIND $rows AS r MATCH (a:{a} {{id: r[0]}}), (b:{b} {{id: r[1]}}) "
                                  f"CREATE (a)-[:{name} {{n: r[2].n, w: r[2].w, z: r[2].z}}]->(b)", {"rows": rows})
                self.model.add_edges_from(rows, type=name)

    def load(self, count: int, edges: Any) -> None:
        self.create()
        self.add({"A": range(count)}, {"R": [[a, b, {"n": 0, "w": float(w), "z": 0}] for a, b, w in edges]})

    def change(self, dice: random.Random, first: int) -> None:
        """Adds, deletes and updates nodes and edges. Sums of `w` are exact, and `z` can be 0."""
        new = {"A": range(first, first + 14), "B": range(first + 14, first + 20)}
        ids = {label: [*new[label], *(v for v, own in self.model.nodes("label") if own == label)] for label in new}
        edges = {}
        for name, (a, b) in TYPES.items():
            pairs = [(dice.choice(ids[a]), dice.choice(ids[b])) for _ in range(dice.randint(3, 20))]
            pairs += pairs[:3] + [(v, v) for v, _ in pairs[:2] if a == b]
            edges[name] = [[*pair, {"n": dice.randrange(8), "w": dice.randint(1, 4) / 2, "z": dice.randrange(3)}]
                           for pair in pairs]
        self.add(new, edges)
        deleted = dice.sample(list(self.model), 3)
        self.graph.query("MATCH (v) WHERE v.id IN $ids DETACH DELETE v", {"ids": deleted})
        self.graph.query("MATCH ()-[e {n: 0}]->() DELETE e")
        self.graph.query("MATCH (v)-[e {n: 1}]->() SET v.n = v.n + 1, e.n = 2")
        self.model.remove_nodes_from(deleted)
        self.model.remove_edges_from([edge[:3] for edge in self.model.edges(keys=True, data="n") if edge[3] == 0])

    def selected(self, labels: Any, types: Any, direction: str, weight: Any) -> Any:
        part = nx.MultiGraph() if direction == "both" else nx.MultiDiGraph()
        part.add_nodes_from(v for v, label in self.model.nodes("label") if label in (labels or "AB"))
        part.add_weighted_edges_from((a, b, edge.get(weight, 1)) for a, b, edge in self.model.edges(data=True)
                                     if a in part and b in part and edge["type"] in (types or TYPES))
        return part.reverse() if direction == "in" else part

    def call(self, name: str, **options: Any) -> dict[int, Any]:
        text = f"CALL algo.{name}($options) YIELD node, {COLUMNS.get(name, 'component')} AS x RETURN node.id, x"
        rows = self.graph.query(text, {"options": options}).all()
        found = dict(map(tuple, rows))
        self.assertEqual(len(found), len(rows))
        return found

    def groups(self, name: str, **options: Any) -> list[set[int]]:
        found = collections.defaultdict(set)
        for node, group in self.call(name, **options).items():
            found[group].add(node)
        return list(found.values())

    def assert_scores(self, found: dict[int, float], expected: dict[int, float]) -> None:
        self.assertEqual(found.keys(), expected.keys())
        for node, score in expected.items():
            self.assertAlmostEqual(found[node], score, delta=1e-8 * max(score, 1), msg=node)

    def communities(self, part: Any, **options: Any) -> list[set[int]]:
        found = self.groups("communities", **options)
        self.assertTrue(nx.community.is_partition(part, found))
        self.assertTrue(all(nx.is_connected(part.subgraph(group)) for group in found))
        self.assertEqual(self.groups("communities", **options), found)
        return found

    def compare_scores(self, dice: random.Random, options: dict[str, Any]) -> None:
        part = self.selected(**options)
        self.assert_scores(self.call("pageRank", **options, tolerance=1e-11), pagerank(part, tol=1e-12, max_iter=999))
        sources = dice.sample(list(part), 3)
        personal = self.graph.query(
            "MATCH (v) WHERE v.id IN $ids WITH collect([v, v.id]) AS s, $options AS o "
            "CALL algo.pageRank(o {.*, sourceNodes: s, dampingFactor: 0.5, tolerance: 1e-11}) YIELD node, score "
            "RETURN node.id, score", {"ids": sources, "options": options})
        self.assert_scores(dict(map(tuple, personal)), pagerank(part, 0.5, {v: v for v in sources}, tol=1e-12))
        if options["weight"] != "z":
            normalized = dice.random() < 0.5
            self.assert_scores(self.call("betweenness", **options, normalized=normalized),
                               nx.betweenness_centrality(part, normalized=normalized, weight="weight"))
        costs = self.graph.query("MATCH (a {id: $id}), (b) WHERE b.id IN $ids CALL algo.cheapestPath(a, b, $options) "
                                 "YIELD cost RETURN b.id, cost",
                                 {"id": sources[0], "ids": list(part), "options": options})
        self.assertEqual(dict(map(tuple, costs)), nx.single_source_dijkstra_path_length(part, sources[0]))

    def compare_groups(self, options: dict[str, Any]) -> None:
        directed, both = self.selected(**options).to_directed(), self.selected(**{**options, "direction": "both"})
        self.assertCountEqual(self.groups("components", **options), nx.connected_components(both))
        self.assertCountEqual(self.groups("strongComponents", **options), nx.strongly_connected_components(directed))
        both.remove_edges_from([edge[:3] for edge in both.edges(keys=True, data="weight") if edge[3] == 0])
        self.assertCountEqual(self.groups("communities", **options, resolution=0), nx.connected_components(both))
        found, total = self.communities(both, **options, seed=SEED), 2 * both.size("weight")
        volumes = [(group, nx.volume(both, group, "weight")) for group in found]
        for (a, first), (b, second) in itertools.combinations(volumes, 2):  # joining two would gain nothing
            self.assertLessEqual(nx.cut_size(both, a, b, "weight") * total, first * second)

    def test_random_graphs(self) -> None:
        for number in range(GRAPHS):
            dice = random.Random(SEED + number)
            self.create(SCHEMA if number % 2 else None)
            for first in (0, 100):
                self.change(dice, first)
                for direction, weight in zip(("out", "in", "both"), dice.sample([None, "w", "z"], 3)):
                    options = {"labels": dice.choice([None, ["A"], ["B", "A"]]), "direction": direction,
                               "weight": weight, "types": dice.choice([None, None, ["R"], ["S", "T", "U"]])}
                    with self.subTest(number=number, first=first, **options):
                        self.compare_scores(dice, options)
                        self.compare_groups(options)
            self.doCleanups()

    def test_modularity_of_real_graphs(self) -> None:
        random.seed(SEED)  # for igraph
        for make in (nx.karate_club_graph, nx.les_miserables_graph, nx.davis_southern_women_graph,
                     nx.florentine_families_graph):
            real = nx.convert_node_labels_to_integers(make())
            edges = list(real.edges(data="weight", default=1))
            self.load(len(real), edges)
            peer = igraph.Graph(list(real.edges), edge_attrs={"w": [edge[2] for edge in edges]})
            for weight, resolution in ((None, 1), ("w", 1), ("w", 0.5)):
                partitions = (self.communities(real, weight=weight, resolution=resolution, seed=SEED),
                              peer.community_leiden("modularity", weight, resolution, n_iterations=20))
                ours, theirs = (nx.community.modularity(real, each, weight and "weight", resolution)
                                for each in partitions)
                self.assertGreaterEqual(ours, 0.99 * theirs, (make.__name__, weight, resolution))

    def test_a_sample_is_scaled_and_follows_its_seed(self) -> None:
        self.load(50, [(v, (v + 1) % 50, 1) for v in range(50)])  # each source adds the same total
        exact = self.call("betweenness")
        first, again, other = (self.call("betweenness", samplingSize=20, seed=SEED + i) for i in (0, 0, 1))
        self.assertEqual(sum(first.values()), sum(exact.values()))
        self.assertEqual(first, again)
        self.assertNotEqual(first, other)
        self.assertEqual(self.call("betweenness", samplingSize=51), exact)

    def test_more_paths_than_a_float_can_count(self) -> None:
        layers = 1100  # of two nodes each
        self.load(2 * layers, [(v, v // 2 * 2 + step, 1) for v in range(2 * layers - 2) for step in (2, 3)])
        self.assert_scores(self.call("betweenness"), {v: 2 * (v // 2) * (layers - 1 - v // 2) for v in self.model})

    def test_the_scale_of_weights_changes_nothing(self) -> None:
        results = []
        for scale in (1, 2.0**1021, 2.0**-1070):
            self.load(34, [(a, b, w * scale) for a, b, w in nx.karate_club_graph().edges(data="weight")])
            results.append([self.call(name, weight="w", direction="both") for name in COLUMNS])
        self.assertEqual(results[1:], results[:-1])

    def test_betweenness_does_not_depend_on_the_unit(self) -> None:
        dice = random.Random(SEED)
        grid = nx.convert_node_labels_to_integers(nx.grid_2d_graph(12, 12))
        nx.set_edge_attributes(grid, {edge: dice.randint(1, 5) for edge in grid.edges}, "w")
        exact = nx.betweenness_centrality(grid, normalized=False, weight="w")
        for unit in (0.1, 1 / 1609.344, 1e-30, 1.1e30):
            self.load(len(grid), [(a, b, w * unit) for a, b, w in grid.edges(data="w")])
            self.assert_scores(self.call("betweenness", weight="w", direction="both"), exact)

    def test_integer_lengths_are_compared_exactly(self) -> None:
        self.load(4, [(0, 1, 10**14), (1, 3, 10**14), (0, 2, 10**14), (2, 3, 10**14 + 1)])
        self.assertEqual(self.call("betweenness", weight="w"), {0: 0, 1: 1, 2: 0, 3: 0})

    def test_betweenness_ignores_a_loop_of_length_zero(self) -> None:
        self.load(3, [(0, 1, 2), (1, 1, 0), (1, 2, 2)])
        self.assertEqual(self.call("betweenness", weight="w"), {0: 0, 1: 1, 2: 0})

    def test_further_iterations_improve_communities(self) -> None:
        ring = nx.connected_watts_strogatz_graph(300, 6, 0.3, seed=1)
        self.load(len(ring), ring.edges(data="weight", default=1))
        first, last = (nx.community.modularity(ring, self.communities(ring, maxIterations=most)) for most in (1, None))
        self.assertLess(first, last)

    def test_merging_parallel_relationships_changes_no_community(self) -> None:
        chance = random.Random(SEED)
        pairs = [(chance.randrange(200), chance.randrange(200)) for _ in range(600)] + [(0, 0)]
        self.load(200, [(*chance.sample(pair, 2), 1) for pair in chance.choices(pairs, k=2000)])
        with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="merged_links"):
            expected = self.call("communities")
        self.assertEqual(self.call("communities"), expected)

    def test_a_weight_that_is_lost_in_rounding(self) -> None:
        self.load(4, [(0, 1, 1e30), (1, 2, 1), (2, 3, 1)])
        self.assertEqual(self.call("betweenness", weight="w", direction="both"), {0: 0, 1: 2, 2: 2, 3: 0})


if __name__ == "__main__":
    unittest.main(verbosity=2)
