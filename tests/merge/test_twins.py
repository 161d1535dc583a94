"""Branches of an open graph merge by meaning: twins, columns of two kinds, rules and the names of types."""

import itertools
import json
import os
import runpy
import subprocess
import sys
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

UNIQUE = "CREATE CONSTRAINT FOR (p:P) REQUIRE p.k IS UNIQUE"
ADA = "MERGE (a:P {k: 'Ada'}) "
TREE = "UNWIND [1, 2] AS i MERGE (y:Y {k: i}) MERGE (y)-[:R]->(m:M {k: 1}) MERGE (m)<-[:R]-(:D)-[:R]->(:D)"
# The base and two branches, whose merge must equal their statements in this order.
SERIAL = (
    ("", ADA + "SET a.x = 1, a:X", ADA + "SET a.y = 2, a:Y"),
    ("", "CREATE (:P {k: 1})-[:R]->(:P)", "CREATE (:P {k: 1})-[:R]->(:P)"),
    ("", *[ADA + "CREATE (a)-[:R]->(a) MERGE (a)-[:S {w: 1}]->(a)"] * 2),
    ("", ADA + "SET a.k = 'Bo'", ADA),
    ("", ADA + "SET a.k = 'Bo';" + ADA + "SET a.x = 1", ADA + "SET a.y = 1"),
    ("", ADA + "REMOVE a:P", ADA),
    ("", *[ADA + "MERGE (a)-[:R]->(b:B) MERGE (b)-[:R]->(c:C) MERGE (c)-[:R]->(:D)<-[:R]-(b)"] * 2),
    ("", TREE, TREE.replace("[1, 2]", "[2, 3]")),
    ("", "MERGE (:P {k: 1})-[:R]->(:P {k: 2})", "UNWIND [2, 3] AS i MERGE (:P {k: 1})-[:R]->(:P {k: i})"),
    (ADA, ADA + "MERGE (a)-[:R]->(c:C {open: true}) SET c.open = false", ADA + "MERGE (a)-[:R]->(:C {open: true})"),
    (UNIQUE, "MERGE (:P {k: 3})", "MERGE (:P {k: 'x'})"),
    (UNIQUE, "MERGE (:P {k: [3]})", "MERGE (:P {k: 4}) MERGE (:P {k: [3]})"),
    ("", UNIQUE + ";CREATE (:P {k: 1})", "MERGE (a:P {k: 1}) SET a.x = 1 MERGE (:P {k: 'x'})"),
    ("", UNIQUE, "UNWIND [1, 2] AS i CREATE (a:P {k: 1}) REMOVE a:P"),
    ("", UNIQUE + ";CREATE (:P:Q {k: 1})", "MERGE (a:P:Q {k: 1}) MERGE (a)-[:R]->(:Z)"),
    ("", "CREATE (:P {x: date('2020-01-02'), y: 1.0, z: [1]})", "CREATE (:P {x: 0.0 / 0, y: 1, z: ['a']})"),
    ("", "CREATE (:A_B)-[:R]->(:C)", "CREATE (:A:B)-[:R]->(:C)"),
    ("", "CREATE (:A_B);CREATE (:A:B)", "CREATE (:A:B);CREATE (:A_B)"),
    ("CREATE INDEX i FOR (p:P) ON (p.k)", "DROP INDEX i", "CREATE (:P:Q {k: 'x'})"),
    ("CREATE CONSTRAINT c FOR (p:P) REQUIRE p.k IS UNIQUE", "DROP CONSTRAINT c", "CREATE (:P {k: 1}), (:P {k: 'x'})"),
    (
        "",
        "CREATE INDEX i FOR ()-[r:R]-() ON (r.k)",
        "CREATE FULLTEXT INDEX t FOR (p:P) ON EACH [p.k];CREATE (:P {k: 1})",
    ),
)


def content(graph: sluice.Graph, branch: str = "main") -> list:
    def node(labels: list, properties: dict) -> str:
        return repr((sorted(labels), sorted(properties.items())))

    def rows(statement: str) -> list:
        return [tuple(row) for row in graph.query(statement, branch=branch)]

    edges = rows(
        "MATCH (a)-[r]->(b) RETURN labels(a), properties(a), [type(r)], properties(r), labels(b), properties(b)"
    )
    return sorted(
        [node(*row) for row in rows("MATCH (n) RETURN labels(n), properties(n)")]
        + [node(*row[:2]) + node(*row[2:4]) + node(*row[4:]) for row in edges]
        + [row[0] for kind in ("INDEXES", "CONSTRAINTS") for row in rows(f"SHOW {kind} YIELD name")]
    )


class TwinsTest(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("g")))
        self.numbers = itertools.count()

    def fork(self, start: str, script: str = "") -> str:
        name = f"b{next(self.numbers)}"
        self.graph.create_branch(name, start)
        for statement in filter(None, script.split(";")):
            self.graph.query(statement, branch=name)
        return name

    def merged(self, source: str, target: str, rule: str = "fail") -> str:
        name = self.fork(target)
        self.graph.merge(source, into=name, on_conflict=rule, keep_apart=True)
        return name

    def conflicts(self, source: str, target: str) -> list:
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.graph.merge(source, into=target)
        return caught.exception.conflicts

    def expect(self, branch: str, script: str) -> None:
        self.assertEqual(content(self.graph, branch), content(self.graph, self.fork("main", script)))

    def warning(self, source: str, target: str) -> str:
        with mock.patch("logging.Logger.warning") as warn:
            self.graph.merge(source, into=target, strict=False)
        return warn.call_args.args[1] if warn.called else ""


class Twins(TwinsTest):
    def test_a_merge_equals_the_statements_in_order(self) -> None:
        for start, first, second in SERIAL:
            with self.subTest(start=start, first=first, second=second):
                base = self.fork("main", start)
                a, b = self.fork(base, first), self.fork(base, second)
                both = self.merged(b, a), self.merged(a, b)
                expected = content(self.graph, self.fork(a, second))
                for branch in (*both, self.merged(*both)):
                    self.assertEqual(content(self.graph, branch), expected)

    def test_twins_in_an_own_and_a_shared_type(self) -> None:
        own = self.fork("main", TREE)
        with mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES="0"):
            shared = self.fork("main", TREE)
        self.expect(self.merged(own, shared), TREE)
        self.expect(self.merged(shared, own), TREE)

    def test_only_the_contested_property_conflicts(self) -> None:
        base = self.fork("main", UNIQUE)
        a, b = self.fork(base, "CREATE (:P {k: 3, x: 1, a: 1})"), self.fork(base, "CREATE (:P {k: 3.0, x: 'y', b: 1})")
        (conflict,) = self.conflicts(b, a)
        self.assertEqual((conflict.kind, conflict.property), ("divergent-insert", "x"))
        self.assertEqual(conflict.values, {"ours": 1, "theirs": "y"})
        self.assertIn('(the node {"k":3', conflict.text)
        for rule, value in (("ours", 1), ("theirs", "y")):
            self.expect(self.merged(b, a, rule), f"{UNIQUE};CREATE (:P {{k: 3, x: {value!r}, a: 1, b: 1}})")

    def test_twins_outlast_their_values_and_their_history(self) -> None:
        a, b = (self.fork("main", ADA + "MERGE (a)-[:R]->(a)") for _ in range(2))
        third = self.fork(b, "MATCH (a)-[r]->() SET a.x = 1, r.w = 2")
        self.graph.merge(b, into=a, delete_source=True)
        self.graph.query("MATCH (a) SET a.k = 'Bo' CREATE (:P {k: 'Ada'})", branch=a)
        self.done("optimize", self.path("g"), "--branch", a)
        for sides in ((a, third), (third, a)):
            self.expect(self.merged(*sides), "CREATE (a:P {k: 'Bo', x: 1})-[:R {w: 2}]->(a), (:P {k: 'Ada'})")

    def test_a_branch_that_pulled_twins_shows_and_returns_only_its_changes(self) -> None:
        ids = "MATCH (a)-[r]->(b) RETURN elementId(a) + elementId(r) + elementId(b) AS id ORDER BY id"
        for budget in ("0", "100"):
            with mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=budget):
                agent = self.fork("main", TREE)
            trunk = self.fork("main", TREE)
            before = [row[0] for row in self.graph.query(ids, branch=trunk)]
            self.graph.merge(trunk, into=agent)
            self.assertEqual(list(self.graph.diff(trunk, agent)), [])
            self.assertEqual(
                self.done("diff", self.path("g"), trunk, agent, "--since-fork", "--keys", "--json").out, ""
            )
            self.graph.query("MATCH (y:Y {k: 1}) SET y.k = 5", branch=agent)
            self.assertCountEqual(
                [each.change for each in self.graph.diff(trunk, agent, since_fork=True)],
                ["insert", "delete"] if budget == "0" else ["update"],
            )
            self.graph.merge(agent, into=trunk)
            self.assertEqual([row[0] for row in self.graph.query(ids, branch=trunk)], before)
            self.assertEqual(content(self.graph, trunk), content(self.graph, agent))
            self.assertIn("updated 0,", self.done("merge", self.path("g"), trunk, "--into", agent).out)

    def test_a_conflict_names_unchanged_twins(self) -> None:
        a, b = (self.fork("main", ADA + "MERGE (a)-[:R]->(a)") for _ in range(2))
        a = self.fork(self.merged(b, a), "MATCH ()-[r]->() SET r.w = 1")
        (conflict,) = self.conflicts(self.fork(b, "MATCH ()-[r]->() SET r.w = 2"), a)
        self.assertIn('from {"k":"Ada"} to {"k":"Ada"}', conflict.text)

    def test_twins_outlast_a_revert(self) -> None:
        loop = ADA + "MERGE (a)-[r:R]->(a) "
        a, b = self.fork("main", loop), self.fork("main", loop + "SET a.undone = 1")
        self.done("checkpoint", "create", self.path("g"), "before", "--branch", a)
        self.graph.merge(b, into=a)
        self.done("revert", self.path("g"), "--to", "before", "--branch", a)
        b = self.fork(b, loop + "SET a.z = 1, r.z = 1")
        for sides in ((a, b), (b, a)):
            self.expect(self.merged(*sides), loop + "SET a.z = 1, r.z = 1")

    def test_patterns_follow_a_rename(self) -> None:
        script = (
            "MERGE (:P {{{0}: {1}}}) MERGE (:P {{{0}: -{1}}})-[:R]->(:Q) MERGE (p:P {{k: {1}}}) SET p.{0} = 0;"
        ).format
        base = self.fork("main", script("v", 1))
        a, b = self.fork(base, script("v", 2)), self.fork(base, script("v", 2) + script("v", 3))
        schema = json.loads(self.done("schema", "show", self.path("g"), "--branch", a).out)
        node = schema["nodes"]["P"]
        node["properties"]["w"] = {"type": node["properties"].pop("v"), "renamed_from": "v"}
        node["inferred"] = ["k", "w"]
        self.done("schema", "apply", self.path("g"), self.write("s.json", schema), "--branch", a)
        a = self.fork(a, script("w", 3))
        for sides in ((a, b), (b, a)):
            self.assertEqual(content(self.graph, self.merged(*sides)), content(self.graph, a))

    def test_a_node_that_is_made_again_is_another(self) -> None:
        base = self.fork("main", ADA + "SET a.k = 'Bo'")
        a, b = self.fork(base, "MATCH (n) DELETE n;" + ADA), self.fork(base, "MATCH (n) CREATE (n)-[:R]->(:Z {k: 1})")
        (conflict,) = self.conflicts(b, a)
        self.assertIn('(the edge from {"k":"Bo"} to {"k":1})', conflict.text)

    def test_rules_are_checked_across_types(self) -> None:
        base = self.fork("main", "CREATE (:P {k: 1}), (:Q {k: 1})")
        a, b = self.fork(base, UNIQUE), self.fork(base, "MATCH (q:Q) SET q:P")
        self.assertEqual([c.kind for c in self.conflicts(a, b) + self.conflicts(b, a)], ["unique"] * 2)
        a, b = (self.fork("main", f"CREATE INDEX i FOR ()-[r:R]-() ON (r.{name})") for name in "xy")
        self.assertEqual([(c.kind, c.property) for c in self.conflicts(a, b)], [("schema", "i")])

    def test_declared_edges_follow_their_twins(self) -> None:
        edge = {"from": "P", "to": "D", "properties": {"w": "int64?"}}
        nodes = {
            "P": {"key": "_id", "properties": {"_id": "int64"}},
            "D": {"key": ["a", "b"], "properties": {"a": "string", "b": "int32"}},
        }
        schema = {"open": True, "nodes": nodes, "edges": {"PARALLEL": edge, "KEYED": {**edge, "key": []}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path("declared"), schema))
        keyed = ADA + "MERGE (d:D {a: 'x', b: 1}) MERGE (a)-[:KEYED]->(d) "
        script = [
            keyed + "SET d.x = 1",
            keyed + "SET d.y = 1 CREATE (a)-[:PARALLEL]->(d)",
            "MATCH ()-[r]->() SET r.w = 1",
        ]
        b = self.fork("main", script[1])
        a = self.merged(b, self.fork("main", script[0]))
        self.expect(self.merged(a, b), ";".join(script[:2]))
        b = self.fork(b, script[2])
        for sides in ((a, b), (b, a)):
            self.expect(self.merged(*sides), ";".join(script))
        self.done("verify", self.path("declared"))

    def test_an_undirected_pattern_has_twins_in_both_directions(self) -> None:
        nodes = ADA + "MERGE (b:Q) "
        for start in ("", nodes):
            base = self.fork("main", start)
            a, b = (self.fork(base, nodes + f"MERGE ({x})-[r:R]-({y}) SET r.{x} = 1") for x, y in ("ab", "ba"))
            ab, ba, later = self.merged(b, a), self.merged(a, b), self.fork(b, "MATCH ()-[r]->() SET r.b = 2")
            self.expect(self.merged(ba, ab), nodes + "CREATE (a)-[:R {a: 1, b: 1}]->(b)")
            self.expect(self.merged(later, ab), nodes + "CREATE (a)-[:R {a: 1, b: 2}]->(b)")
            self.expect(self.merged(ab, later), nodes + "CREATE (a)<-[:R {a: 1, b: 2}]-(b)")
        directed = self.fork(base, nodes + "MERGE (b)-[:R]->(a)")
        self.expect(self.merged(directed, a), nodes + "CREATE (a)-[:R {a: 1}]->(b)-[:R]->(a)")

    def test_wide_rows_are_fused_or_reported(self) -> None:
        rest = " SET " + ", ".join(f"n.p{i} = {i}" for i in range(45))
        for keys, path in itertools.product(("xyz", "uvwxyz"), ("", "-[:R]->(:Q)")):
            script = "MERGE (n:P {" + ", ".join(f"{key}: 1" for key in keys) + "})" + path + rest
            a, b = (self.fork("main", script) for _ in range(2))
            outcome = "too many" in self.warning(b, a), len(list(self.graph.query("MATCH (n:P) RETURN 1", branch=a)))
            self.assertEqual(outcome, (False, 1) if keys == "xyz" else (True, 2))

    def test_similar_rows_without_a_key_are_reported(self) -> None:
        schema = {
            "open": True,
            "nodes": {"N": {"properties": {"k": "int64"}}},
            "edges": {"R": {"from": "N", "to": "N"}},
        }
        self.graph = self.enterContext(sluice.Graph.create(self.path("declared"), schema))
        self.graph.query("CREATE (:N {k: 1}), (:N {k: 2})")
        for name, script in (("N", "MERGE (:N {k: 1%d})"), ("R", "MATCH (n {k: %d}) MERGE (n)-[:R]->(n)")):
            a, same, other = (self.fork("main", script % k) for k in (1, 1, 2))
            self.assertEqual(self.warning(other, a), "")
            self.assertIn(f"to {name}: the type has no key", self.warning(same, a))

    def test_a_retyped_table_holds_back_only_its_own_endpoints(self) -> None:
        def schema(kind: str) -> dict:
            node = {"key": "_id", "properties": {"_id": "int64", "k": "string?"}}
            edge = {"from": "Q", "to": "Q", "properties": {"w": kind}}
            return {"open": True, "nodes": {"P": node, "Q": node}, "edges": {"R": edge}}

        self.graph = self.enterContext(sluice.Graph.create(self.path("declared"), schema("int64")))
        self.graph.query("CREATE (q:Q)-[:R {w: 1}]->(q)")
        retyped = self.fork("main")
        self.done("schema", "apply", self.path("declared"), self.write("s.json", schema("string")), "--branch", retyped)
        for label, expected in (("P", (False, 2)), ("Q", (True, 3))):
            a, b = (self.fork(start, f"MERGE (:{label} {{k: 'x'}})") for start in ("main", retyped))
            outcome = "changed a key" in self.warning(b, a), len(list(self.graph.query("MATCH (n) RETURN 1", branch=a)))
            self.assertEqual(outcome, expected)

    def test_eight_processes_give_the_result_of_one(self) -> None:
        path = os.path.join(os.environ["SLUICE_SOURCE_DIR"], "examples", "agents.py")
        environment = {**os.environ, "PYTHONPATH": os.path.dirname(sluice.__path__[0])}
        subprocess.run([sys.executable, path, self.path("agents")], env=environment, check=True)
        example = runpy.run_path(path)
        self.graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE")
        for agent in range(example["AGENTS"]):
            self.graph.query(example["REMEMBER"], {"facts": example["facts_of"](agent)})
        with sluice.Graph.open(self.path("agents")) as merged:
            stamps = "MATCH (p:Person) RETURN count(p.created_at), count(DISTINCT p.uuid), sum(p.mentions)"
            for graph in merged, self.graph:
                self.assertEqual(tuple(graph.query(stamps).single()), (17, 17, 160))
                graph.query("MATCH (p:Person) REMOVE p.created_at, p.uuid")
            self.assertEqual(content(merged), content(self.graph))
            self.assertEqual(
                tuple(merged.query("MATCH ()-[r]->() RETURN count(r), sum(r.mentions)").single()), (90, 160)
            )


if __name__ == "__main__":
    main()
