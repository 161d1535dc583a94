#!/usr/bin/env python3
"""The filters of algo.* select what WHERE selects, in any state and with any cache."""

import os
import random
import unittest
from unittest import mock

import support.package  # noqa: F401

import networkx
import sluice
from test_patterns import SEED
from test_subgraphs import DECLARED, KEYS, Case, rows

NODE_FILTERS = [None, "n.k % 5 <> $p", "n.v <> 1", "n:A OR COUNT { (n)--() } > 5", "NOT (n)-->({k: $p})"]
RELATIONSHIP_FILTERS = [
    None,
    "r.w > 1",
    "type(r) <> 'T' OR startNode(r).k > $p",
    "EXISTS { (a)-[r]->()-->(a) } OR r.w < 3",
]


class Filters(Case):
    def fill(self, target, chance, first, end):
        for odd, label in enumerate("AB"):
            rows(
                target,
                f"UNWIND range({first + odd}, {end - 1}, 2) AS k CREATE (:{label} {{k: k, v: [0, 1, 2, 3, 4][k % 6]}})",
            )
        for kind, (a, b) in {"T": "AA", "U": "AB", "V": "BA"}.items():
            edges = [
                [chance.randrange(a == "B", end, 2), chance.randrange(b == "B", end, 2), chance.randint(1, 8) / 2]
                for _ in range(2 * (end - first))
            ]
            rows(
                target,
                f"UNWIND $l AS e MATCH (a:{a} {{k: e[0]}}), (b:{b} {{k: e[1]}}) CREATE (a)-[:{kind} {{w: e[2]}}]->(b)",
                l=edges,
            )

    def compare(self, target, chance):
        for nodes, relationships in zip(NODE_FILTERS, chance.sample(RELATIONSHIP_FILTERS + ["r.w <> 2"], 5)):
            given = {
                "p": chance.randrange(5),
                "o": {"nodeFilter": nodes, "relationshipFilter": relationships, "weight": "w"},
            }
            net = networkx.MultiDiGraph()
            net.add_nodes_from(k for (k,) in rows(target, f"MATCH (n) WHERE {nodes or 'true'} RETURN n.k", **given))
            edges = rows(target, f"MATCH (x)-[r]->(y) WHERE {relationships or 'true'} RETURN x.k, y.k, r.w", **given)
            net.add_weighted_edges_from(edge for edge in edges if edge[0] in net and edge[1] in net)
            scores = dict(rows(target, "CALL algo.betweenness($o) YIELD node, score RETURN node.k, score", **given))
            self.assertCountEqual(scores, net, given)
            for k, score in networkx.betweenness_centrality(net, normalized=False, weight="weight").items():
                self.assertAlmostEqual(scores[k], score, msg=given)
            start = chance.choice(list(net))
            paths = "MATCH (a {k: $k}), (b) CALL algo.cheapestPath(a, b, $o) YIELD cost RETURN b.k, cost"
            self.assertEqual(
                dict(rows(target, paths, k=start, **given)),
                networkx.single_source_dijkstra_path_length(net, start),
                given,
            )

    def test_against_networkx(self):
        chance = random.Random(SEED)
        for schema, switches in (
            (DECLARED, {"SLUICE_TEST_TOPOLOGY": "1"}),
            (None, {}),
            (None, {"SLUICE_TEST_TOPOLOGY": "1", "SLUICE_TEST_OWN_TYPES": "1"}),
        ):
            with self.subTest(switches), mock.patch.dict(os.environ, switches):
                graph = self.create(schema)
                self.fill(graph, chance, 0, KEYS)
                self.compare(graph, chance)
                with graph.transaction() as transaction:
                    self.fill(transaction, chance, KEYS, KEYS + 6)
                    rows(transaction, "MATCH (n {k: 7}) DETACH DELETE n")
                    rows(transaction, "MATCH (a)-[r]->() WHERE a.k % 4 = 0 SET r.w = 2.0")
                    self.compare(transaction, chance)
                self.compare(graph, chance)

    def chain(self, count):
        graph = self.create(DECLARED)
        graph.load(
            {"A": [{"k": k} for k in range(count)], "T": [{"from": k, "to": k + 1, "w": k} for k in range(count - 1)]}
        )
        return graph

    def test_several_batches(self):
        text = "CALL algo.components($o) YIELD component RETURN count(*), count(DISTINCT component)"
        options = {"nodeFilter": "n.k < 2500", "relationshipFilter": "r.w % 100 <> 99"}
        self.assertEqual(rows(self.chain(3000), text, o=options), [(2500, 25)])

    def test_only_members_are_tested_and_weighed(self):
        graph = self.chain(4)
        options = {"weight": "w", "nodeFilter": "n.k > 0", "relationshipFilter": "6 / toInteger(r.w) > 0"}
        self.assertEqual(rows(graph, "CALL algo.betweenness($o) YIELD score RETURN sum(score)", o=options), [(1,)])

    def test_a_filter_may_call_an_algorithm_with_a_filter(self):
        inner = "CALL algo.components({nodeFilter: 'n.k <> 2'}) YIELD node, component RETURN node, component"
        condition = "n IN COLLECT { CALL apoc.cypher.run($inner) YIELD value RETURN value.node }"
        text = "CALL algo.components({nodeFilter: $condition}) YIELD component RETURN count(*), max(component)"
        self.assertEqual(rows(self.chain(5), text, condition=condition, inner=inner), [(4, 1)])

    def test_invalid_conditions(self):
        graph = self.chain(3)
        for condition, text in {
            "x.k = 1": "`nodeFilter` is not a valid condition.*variable n",
            "n.k =": "not a valid condition",
            "count(n) > 0": "not a valid condition",
            "n.k = $missing": r"\$missing has no value",
            "n.k": "expected a boolean",
            "true)] AS x UNION MATCH (m) DETACH DELETE m RETURN [n IN [] WHERE (true": "not a valid condition",
            "EXISTS { CALL apoc.create.node(['A'], {k: 9}) YIELD node RETURN node }": "not a valid condition",
            "true)] AS x, [n IN [] WHERE (true": "not a valid condition",
            "EXISTS { CALL apoc.cypher.run('CREATE (:A {k: 9})') YIELD value RETURN value }": "that writes",
            "EXISTS { CALL db.info() YIELD name RETURN name }": "concerns the server",
            "EXISTS { CALL algo.components($o) YIELD node RETURN node }": "nest at most 4 deep",
            "EXISTS { CALL apoc.cypher.run('CALL algo.components(o) YIELD node RETURN node', {o: $o}) YIELD value "
            "RETURN value }": "nest at most 4 deep",
        }.items():
            with self.subTest(condition), self.assertRaises(sluice.SluiceError) as caught:
                rows(graph, "CALL algo.pageRank($o)", o={"nodeFilter": condition})
            self.assertRegex(f"{caught.exception} {caught.exception.hint}", "(?s)" + text)
        with self.assertRaisesRegex(sluice.SluiceError, r"contains U\+0000"):
            rows(graph, r"CALL algo.pageRank({nodeFilter: 'true\u0000 AND false'})")
        self.assertEqual(rows(graph, "MATCH (n) RETURN count(*)"), [(3,)])
        result = graph.query("CALL algo.pageRank({nodeFilter: 'n.kk = 1'})")
        self.assertEqual(list(result), [])
        self.assertIn("no property `kk`", result.warnings[0])

    def test_a_filter_is_part_of_the_read_set(self):
        graph = self.chain(3000)
        with self.assertRaises(sluice.SluiceError) as caught, graph.transaction() as transaction:
            text = "CALL algo.components({relationshipFilter: 'r.w >= 0'}) YIELD component RETURN max(component)"
            rows(transaction, "CREATE (:B {k: $last})", last=rows(transaction, text)[0][0])
            with sluice.Graph.open(self.path) as other:
                rows(other, "MATCH (:A {k: 5})-[r]->() SET r.w = -1.0")
        self.assertEqual(caught.exception.code, "WRITE_CONFLICT")


if __name__ == "__main__":
    unittest.main()
