#!/usr/bin/env python3
"""The procedures algo.* see the graph that MATCH sees, in any state and with any cache, and obey its limits."""

import math
import os
import random
import re
import tempfile
import unittest
from typing import Any
from unittest import mock

import support.package  # noqa: F401

import networkx
import sluice
from test_patterns import SEED

KEYS = 40
WEIGHTS = [0, 1, 1, 2, 7, 0.5, 2.25]  # exact sums; one kind is spilled in an open graph
NODE = {"key": "k", "properties": {"k": "int64", "v": "int64?"}}
ENDS = {"T": "AA", "U": "AB", "V": "BA"}
DECLARED = {
    "nodes": {"A": NODE, "B": NODE},
    "edges": {name: {"from": a, "to": b, "properties": {"w": "float64?"}} for name, (a, b) in ENDS.items()},
}
CHANGES = (
    "MATCH (n) WHERE n.k % 5 = $n SET n.v = $n",
    "MATCH (a)-[e]->(b) WHERE (a.k + b.k) % 9 = $n DELETE e",
    "MATCH (a)-[e]->(b) WHERE (a.k + b.k) % 7 = $n SET e.w = 3",
    "MATCH (n {k: $n}) DETACH DELETE n",
)
PATHS = """UNWIND $pairs AS pair MATCH (a {k: pair[0]}), (b {k: pair[1]})
    OPTIONAL CALL algo.cheapestPath(a, b, $o) YIELD path, cost
    RETURN a.k, b.k, cost, [n IN nodes(path) | n.k], [e IN relationships(path) | elementId(e)]"""
ROUTE = "MATCH (a:A {k: 0}), (b:A {k: 2}) CALL algo.cheapestPath(a, b, $o) YIELD cost RETURN cost"
STORE = "CALL algo.components() YIELD node, component SET node.v = component"


def rows(target: Any, text: str, **parameters: Any) -> list[Any]:
    return [tuple(row) for row in target.query(text, parameters)]


def by_key(target: Any, name: str, options: Any) -> dict[int, Any]:
    output = {"pageRank": "score", "communities": "community"}.get(name, "component")
    return dict(rows(target, f"CALL algo.{name}($o) YIELD node, {output} RETURN node.k, {output}", o=options))


def matched(target: Any, options: dict[str, Any]) -> Any:
    net = networkx.MultiGraph() if options["direction"] == "both" else networkx.MultiDiGraph()
    nodes = rows(target, "MATCH (n) RETURN n.k, labels(n)")
    net.add_nodes_from(k for k, labels in nodes if {*labels} & {*(options["labels"] or labels)})
    for a, b, kind, key, w in rows(target, "MATCH (a)-[e]->(b) RETURN a.k, b.k, type(e), elementId(e), e.w"):
        if a in net and b in net and kind in (options["types"] or [kind]):
            net.add_edge(*((b, a) if options["direction"] == "in" else (a, b)), key, w=w if options["weight"] else 1)
    return net


class Case(unittest.TestCase):
    def create(self, schema: Any = None) -> sluice.Graph:
        self.path: str = self.enterContext(tempfile.TemporaryDirectory()) + "/g"
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path, schema))
        return graph


class States(Case):
    def setUp(self) -> None:
        self.chance = random.Random(SEED)
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_TOPOLOGY="1", SLUICE_TEST_VECTOR_ROWS="7"))

    def add(self, target: Any, first: int, end: int) -> None:
        """Even keys are A, and odd ones B."""
        for odd, label in enumerate("AB"):
            rows(target, f"UNWIND range({first + odd}, {end - 1}, 2) AS k CREATE (:{label} {{k: k}})")
        for kind, (a, b) in ENDS.items():
            edges = [
                [*(self.chance.randrange(label == "B", end, 2) for label in (a, b)), self.chance.choice(WEIGHTS)]
                for _ in range(first, end)
            ]
            match = f"UNWIND $l AS r MATCH (a:{a} {{k: r[0]}}), (b:{b} {{k: r[1]}})"
            rows(target, f"{match} CREATE (a)-[:{kind} {{w: r[2]}}]->(b)", l=[*edges, [*edges[0][:2], 4], [8, 8, 1]])

    def check(self, target: Any) -> None:
        pick = self.chance.choice
        for labels in (None, ["A"], ["X", "B"]):
            options = {
                "labels": labels,
                "types": pick([None, None, ["T"], ["U", "V"]]),
                "direction": pick(["out", "in", "both"]),
                "weight": pick(["w", "w", None]),
            }
            net = matched(target, options)
            ranks = by_key(target, "pageRank", {**options, "tolerance": 1e-12})
            self.assertCountEqual(ranks, net)
            self.assertAlmostEqual(sum(ranks.values()), 1)
            for k, rank in zip(net, [ranks[k] for k in net] @ networkx.google_matrix(net, weight="w")):
                self.assertAlmostEqual(ranks[k], rank, msg=options)
            groups = networkx.utils.groups(by_key(target, "strongComponents", options)).values()
            self.assertCountEqual(groups, networkx.strongly_connected_components(net.to_directed()))
            self.check_paths(target, options, net)

    def check_paths(self, target: Any, options: dict[str, Any], net: Any) -> None:
        pairs = [[self.chance.randrange(KEYS + 8) for _ in "ab"] for _ in range(40)] + [[8, 8]]
        for a, b, cost, nodes, edges in rows(target, PATHS, pairs=pairs, o=options):
            costs = networkx.single_source_dijkstra_path_length(net, a, weight="w") if a in net else {}
            self.assertEqual(cost, costs.get(b), (a, b, options))
            if nodes:
                self.assertEqual((nodes[0], nodes[-1], len({*nodes})), (a, b, len(nodes)))
                self.assertEqual(sum(net.edges[edge]["w"] for edge in zip(nodes, nodes[1:], edges)), cost)

    def live(self, graph: sluice.Graph, *more: str) -> None:
        self.add(graph, 0, KEYS)
        with graph.snapshot() as first:
            graph.create_branch("side")
            self.check(graph)
            for n in (1, 2):
                with graph.transaction() as tx:
                    self.add(tx, KEYS + 4 * n - 4, KEYS + 4 * n)
                    for change in (*CHANGES, *more):
                        rows(tx, change, n=n)
                    self.check(tx)
                self.check(graph)
            self.check(first)
        options = {"weight": "w", "seed": SEED % 1000}
        with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="topology,vectors"), sluice.Graph.open(self.path) as other:
            self.check(other)
            plain = by_key(other, "communities", options), by_key(other, "pageRank", None)
        self.assertEqual((by_key(graph, "communities", options), by_key(graph, "pageRank", None)), plain)
        with sluice.Graph.open(self.path) as other:  # its base has edges that the branch lacks
            self.check(other)
            other.query(CHANGES[2], {"n": 3}, branch="side")
            with other.snapshot("side") as side:
                self.check(side)
        self.check_operation(graph)

    def check_operation(self, graph: sluice.Graph) -> None:
        for direction, types in (("out", None), ("in", ["U", "V"]), ("both", ["T", "U"])):
            net = matched(graph, {"labels": None, "types": types, "direction": direction, "weight": "w"})
            costs = networkx.single_source_dijkstra_path_length(net, 8, weight="w")
            for k in range(8, KEYS, 3):
                edge = types and [":" + name for name in types]
                hops = graph.shortest_path(
                    ":A", 8, ":" + "AB"[k % 2], k, weight="w", edge=edge, direction=direction, columns=["k"]
                )
                keys = [(hop.properties or {})["k"] for hop in hops]
                self.assertEqual(keys[-1:], [k] * (k in costs))
                self.assertEqual([hop.cost for hop in hops], [costs[key] for key in keys])
                self.assertEqual([hop._replace(edge=None).cost for hop in hops], [costs[key] for key in keys])

    def live_open(self, graph: sluice.Graph) -> None:
        for label in "AB":
            graph.query(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.k IS UNIQUE")
        self.live(graph, "MATCH (n) WHERE n.k % 3 = $n SET n:X")

    def test_hubs(self) -> None:
        graph, chance = self.create(DECLARED), self.chance
        ends = [chance.sample([chance.randrange(3), chance.randrange(KEYS)], 2) for _ in range(2000)]
        ends += [chance.sample(range(KEYS), 2) for _ in range(2 * KEYS)]
        edges = [{"from": a, "to": b, "w": chance.randrange(200 if min(a, b) < 3 else 20)} for a, b in ends]
        graph.load({"A": [{"k": k} for k in range(KEYS + 1)], "T": edges})
        for direction in ("out", "both"):
            options = {"labels": None, "types": None, "direction": direction, "weight": "w"}
            self.check_paths(graph, options, matched(graph, options))
        graph.query(f"MATCH (a:A {{k: 0}}), (b:A {{k: {KEYS}}}) CREATE (a)-[:T {{w: 99}}]->(b)")
        self.assertIn("read 257,", str(rows(graph, "PROFILE " + ROUTE.replace("2", str(KEYS)), o=options)))

    def test_declared(self) -> None:
        self.live(self.create(DECLARED))

    def test_open(self) -> None:
        self.live_open(self.create())

    def test_shared_types(self) -> None:
        graph = self.create()
        os.environ["SLUICE_TEST_OWN_TYPES"] = "1"
        self.live_open(graph)
        self.assertNotIn("T", graph.schema()["edges"])


class Rules(Case):
    def chain(self, count: int) -> sluice.Graph:
        graph = self.create(DECLARED)
        edges = [{"from": k, "to": k + 1, "w": 1.5} for k in range(count - 1)]
        graph.load({"A": [{"k": k} for k in range(count)], "T": edges})
        return graph

    def test_invalid_options(self) -> None:
        graph = self.chain(3)
        for call, text in {
            "algo.pageRank({wieght: 'w'})": "no option `wieght`.*did you mean weight",
            "algo.pageRank({alpha: 0.5})": "did you mean dampingFactor",
            "algo.components({seed: 1})": "its options are labels, types, .*direction, weight",
            "algo.pageRank({dampingFactor: 1})": "less than 1",
            "algo.pageRank({tolerance: 0.0 / 0})": "finite",
            "algo.pageRank({sourceNodes: []})": "positive sum",
            "algo.pageRank({sourceNodes: [1]})": "list of nodes",
            "algo.pageRank({sourceNodes: COLLECT { MATCH (a:A) RETURN a }, labels: 'B'})": "item 0",
            "algo.betweenness({samplingSize: 0})": "positive integer",
            "algo.communities({labels: []})": "`labels` of algo.communities",
            "algo.communities({types: [1]})": "`types`",
            "algo.cheapestPath(null, null, {direction: 'up'})": "'out', 'in' or 'both'",
            "gds.wcc.stream('g')": "algo.components",
            "nothing.similar()": "SHOW PROCEDURES",
        }.items():
            with self.assertRaises(sluice.SluiceError) as caught:
                rows(graph, "CALL " + call)
            self.assertRegex(f"{caught.exception} {caught.exception.hint}", "(?s)" + text)
        for options, text in (
            ("labels: 'Z'", "label `Z`"),
            ("types: 'Z'", "type `Z`"),
            ("maxIterations: 1", "converged"),
        ):
            result = graph.query(f"CALL algo.pageRank({{{options}}})")
            list(result)
            self.assertIn(text, result.warnings[0])

    def test_invalid_weights(self) -> None:
        for environment in ({}, {"SLUICE_TEST_TOPOLOGY": "1"}):
            self.enterContext(mock.patch.dict(os.environ, environment))
            graph = self.create()
            graph.query("CREATE (:A:X {k: 0})-[:T {w: 1}]->(:A:X {k: 1})-[:T {w: 0}]->(:A {k: 2})")
            self.assertRaisesRegex(sluice.SluiceError, "is 0 in", rows, graph, "CALL algo.betweenness({weight: 'w'})")
            for w, text in ((-1, "-1"), (math.nan, "NaN"), (math.inf, "Inf.*"), (None, "missing"), ("1", "a String")):
                rows(graph, "MATCH ({k: 1})-[e]->() SET e.w = $w", w=w)
                for statement in (ROUTE, "CALL algo.pageRank($o)"):
                    with self.assertRaisesRegex(sluice.SluiceError, rf"`w` is {text} in .*k: 1.*-\[:T\]->.*k: 2"):
                        rows(graph, statement, o={"weight": "w"})
                    rows(graph, statement, o={"weight": "w", "labels": "X"})
        graph.query("MATCH ()-[e]->() SET e.w = 1e308")
        self.assertRaisesRegex(sluice.SluiceError, "too large", rows, graph, ROUTE, o={"weight": "w"})

    def test_only_a_reachable_weight_is_an_error(self) -> None:
        graph = self.create()
        graph.query("CREATE CONSTRAINT FOR (a:A) REQUIRE a.k IS UNIQUE")
        graph.query("CREATE (:A {k: 0})-[:T {dist: 1}]->(:A {k: 1})-[:T {dist: 2}]->(:A {k: 2})<-[:U]-(:A {k: 3})")
        self.assertEqual(rows(graph, ROUTE, o={"weight": "dist"}), [(3,)])
        graph.query("MATCH (a {k: 0}), (b {k: 3}) CREATE (a)-[:T {dist: 2}]->(b)")
        for weight, hint in (("dist", "with .*edge"), ("dst", "did you mean dist")):
            with self.assertRaises(sluice.SluiceError) as caught:
                graph.shortest_path("A", 0, "A", 2, weight=weight)
            self.assertRegex(str(caught.exception.hint), hint)

    def test_results_are_stored_in_one_commit(self) -> None:
        graph = self.chain(4)
        commits = len(graph.log())
        graph.query("CREATE (:B {k: 10}) WITH 1 AS one " + STORE)
        self.assertEqual(len(graph.log()), commits + 1)
        groups = networkx.utils.groups(dict(rows(graph, "MATCH (n) RETURN n.k, n.v")))
        self.assertCountEqual(groups.values(), [{0, 1, 2, 3}, {10}])

    def test_rows_feed_other_clauses(self) -> None:
        graph = self.chain(100)
        call = "UNWIND ['T', 'U'] AS t CALL algo.components({types: t}) YIELD component AS c, node "
        self.assertEqual(rows(graph, call + "WHERE c < 5 MATCH (node)-->() RETURN t, count(*)"), [("T", 99), ("U", 5)])
        self.assertEqual(rows(graph, call + "RETURN node.k, c SKIP 99 LIMIT 3"), [(99, 0), (0, 0), (1, 1)])
        hops = graph.sql("SELECT direction, cost FROM path('A', 1, 'A', 0, weight := 'w', direction := 'both')")
        self.assertEqual(hops.to_pydict(), {"direction": [None, "in"], "cost": [0, 1.5]})
        with self.assertRaisesRegex(sluice.SluiceError, "combined"):
            graph.shortest_path("A", 0, "A", 1, weight="w", max_depth=1)

    def test_measures_are_joined_in_one_pass(self) -> None:
        graph = self.chain(100)
        graph.query("MATCH (n) WHERE n.k % 7 = 0 SET n.v = 1")
        groups, ranks = by_key(graph, "communities", None), by_key(graph, "pageRank", None)
        first, second = "CALL algo.pageRank() YIELD node, score", "CALL algo.communities() YIELD node AS n, community"
        for text in (
            f"{first} {second} WHERE n = node",
            f"{first} {second} WHERE community * 0 = 0 AND node.k = n.k",
            f"{first} {second} WITH n, node AS m, score, community WHERE elementId(n) = elementId(m)",
            f"{first} OPTIONAL {second} WHERE n = node",
            f"{first} CALL (node) {{ {second} WHERE n = node RETURN n, community }}",
            f"MATCH (m:A) {first} {second} WHERE node = m AND n = m",
        ):
            text += " RETURN n.k, score, community"
            self.assertCountEqual(rows(graph, text), [(k, ranks[k], groups[k]) for k in ranks])
            plan = str(rows(graph, "PROFILE " + text))
            self.assertRegex(plan, "joined by [^:]*: (OPTIONAL )?CALL algo.communities")
            self.assertLess(max(map(int, re.findall(r"(?:read|returned) (\d+)", plan))), 1000, plan)

    def test_a_join_changes_no_result(self) -> None:
        graph = self.chain(12)
        graph.query("MATCH (n)-[e]->() WHERE n.k % 4 = 0 SET n.v = 1 DELETE e")
        call = "CALL algo.components() YIELD node, component AS c"
        for text in (
            f"{call} WHERE c = toFloat(m.k)",
            f"{call} WHERE node.v = m.v",
            f"{call} WHERE node.k - m.k = c",
            f"{call} WHERE node = m OR c = 1",
            f"{call} WITH * WHERE c > 0 WITH * WHERE 6 / c = m.k",
            f"{call} WITH * WHERE m.k <> 3 WITH * WHERE c = 6 / (m.k - 3)",
            f"{call} WITH * LIMIT 40 WHERE node = m",
            f"{call} WITH m, node, c, c + 1 AS d WHERE node.k = d",
            f"{call} OPTIONAL MATCH (m)-->() WHERE node = m",
            f"{call} MATCH (m)-->() WHERE node = m",
            f"OPTIONAL {call} WITH * WHERE coalesce(node.v, c, 99) = m.k * 11",
            call.replace("()", "({types: ['T', 'U'][m.k / 3 % 2]})") + " WHERE node = m",
            "OPTIONAL " + call.replace("()", "({labels: 'B'})") + " WHERE node = m",
        ):
            text = f"MATCH (m:A) {text} RETURN m.k, node.k, c"
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="hash_join"):
                expected = rows(graph, text + " // another plan")
            self.assertTrue(expected, text)
            self.assertEqual(rows(graph, text), expected, text)
        grow = f"UNWIND [1, 2] AS k CALL (k) {{ CREATE (:B {{k: k}}) WITH k {call} RETURN count(*) AS n }} RETURN n"
        self.assertEqual(rows(graph, grow), [(13,), (14,)])

    def test_subqueries_are_joined_in_two_passes(self) -> None:
        graph = self.chain(100)
        groups, ranks = by_key(graph, "communities", None), by_key(graph, "pageRank", None)
        text = """CALL { CALL algo.pageRank() YIELD node, score RETURN node, score }
            CALL () { CALL algo.communities($o) YIELD node, community RETURN node AS n, community }
            CALL { MATCH (m) RETURN m.k AS k, count(*) AS one }
            WITH * WHERE n = node AND k = node.k RETURN k, score, community, one"""
        self.assertCountEqual(rows(graph, text, o={}), [(k, ranks[k], groups[k], 1) for k in ranks])
        plan = str(rows(graph, "PROFILE " + text, o={}))
        self.assertLess(max(map(int, re.findall(r"(?:read|returned) (\d+)", plan))), 1000, plan)

    def test_a_joined_subquery_changes_no_result(self) -> None:
        graph = self.chain(12)
        body = "MATCH (n:A) RETURN n.k % 5 AS c, [toString(n.k), n.v] AS x"
        join = "WITH * WHERE c = m.k % 7"
        for text in (
            f"CALL {{ {body} }} {join}",
            f"CALL {{ {body} UNION RETURN null AS c, 1 AS x UNION RETURN 3.0 AS c, 2 AS x }} {join}",
            f"CALL {{ {body} ORDER BY c DESC, x LIMIT 7 }} {join}",
            f"CALL {{ {body} }} WITH * WHERE c > 0 WITH * WHERE 6 / c = m.k",
            f"CALL {{ {body} }} WITH * LIMIT 50 {join}",
            f"CALL {{ {body} }} MATCH (m {{k: c}})-->()",
            f"OPTIONAL CALL {{ {body} LIMIT 0 }} WITH * WHERE coalesce(c, 5) = m.k",
            f"CALL (m) {{ CALL {{ {body} }} {join} RETURN c, x LIMIT 1 }}",
            f"CALL (*) {{ MATCH (m)-->(n) RETURN n.k - 1 AS c, 1 AS x }} {join}",
            f"CALL {{ WITH m RETURN m.k AS c, 1 AS x }} {join}",
            f"WITH m, m.k AS k CALL (k) {{ RETURN k AS c, 1 AS x }} {join}",
        ):
            text = f"MATCH (m:A) {text} RETURN m.k, c, x"
            with mock.patch.dict(os.environ, SLUICE_TEST_WITHOUT="hash_join"):
                expected = rows(graph, text + " // another plan")
            self.assertTrue(expected, text)
            self.assertEqual(rows(graph, text), expected, text)
        count = "CALL { MATCH (b:B) RETURN 0 AS c, count(b) AS x } WITH * WHERE c = k * 0"
        for text in (
            "CALL { RETURN 0 AS c, COLLECT { RETURN randomUUID() } AS x } WITH * WHERE c = k * 0",
            f"CALL (k) {{ CREATE (:B {{k: k}}) WITH k {count} RETURN x }}",
        ):
            self.assertEqual(rows(graph, f"UNWIND range(1, 5) AS k {text} RETURN count(DISTINCT x)"), [(5,)])

    def test_a_subquery_is_joined_with_or_without_temporary_files(self) -> None:
        graph = self.chain(2)
        text = """UNWIND range(1, 4) AS k CALL { UNWIND range(1, 3000) AS c RETURN c, toString(c) + $pad AS x }
            WITH * WHERE c = k RETURN left(x, 1)"""
        for settings in ({}, {"TMPDIR": graph.path + "/absent"}):
            with mock.patch.dict(os.environ, settings):
                self.assertEqual([x for (x,) in graph.query(text, {"pad": "x" * 200}, memory="256K")], list("1234"))

    def test_a_joined_subquery_leaves_the_memory_to_other_clauses(self) -> None:
        text = """UNWIND [1500, 2, 3, 4] AS k CALL { UNWIND range(1, 3000) AS c RETURN c, toString(c) + $pad AS x }
            WITH * WHERE c = k WITH [i IN range(1, 1500) | x + i] AS list RETURN size(list)"""
        self.assertEqual([n for (n,) in self.chain(2).query(text, {"pad": "x" * 200}, memory="1M")], [1500] * 4)

    def test_a_join_skips_no_row_of_a_batch(self) -> None:
        graph = self.chain(5)
        for call in ("CALL { MATCH (node) RETURN node }", "CALL algo.pageRank() YIELD node"):
            text = f"""UNWIND [1, 2, 3, 4] AS k {call}
                CALL (k, node) {{ RETURN 0 / (k * 10 + node.k - 31) AS x }} IN TRANSACTIONS OF 5 ROWS ON ERROR CONTINUE
                WITH * WHERE node.k = k RETURN x"""
            self.assertEqual(rows(graph, text), [(0,), (0,), (None,), (0,)], call)

    def test_limits(self) -> None:
        graph = self.chain(30_000)
        graph.query("MATCH (:A {k: 15000})-[e]->() DELETE e")
        far = ROUTE.replace("2", "29999").replace("RETURN cost", "RETURN count(*)")
        for text, value in ((far, 0), ("CALL algo.pageRank($o) YIELD score RETURN sum(score)", 1)):
            run = {"text": text, "parameters": {"o": {"weight": "w"}}, "memory": "512K"}
            self.assertAlmostEqual(next(iter(graph.query(**run)))[0], value)
            with mock.patch.dict(os.environ, TMPDIR=self.path + "/missing"):
                with self.assertRaisesRegex(sluice.SluiceError, "bytes of memory"):
                    list(graph.query(**run))
        with self.assertRaises(sluice.SluiceError) as caught:
            list(graph.query("CALL algo.betweenness({direction: 'both'})", timeout=0.05))
        self.assertEqual(caught.exception.code, "TIMEOUT")
        self.assertRegex(str(rows(graph, "PROFILE " + ROUTE, o={"weight": "w"})), r"Procedure[^']*read\W+\d\b")


if __name__ == "__main__":
    unittest.main()
