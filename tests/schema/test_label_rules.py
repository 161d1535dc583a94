"""The rules of a label hold for its nodes in every type, and for every kind of write."""

import itertools
import json
import os
import subprocess
from typing import Any

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

UNIQUE = "CREATE CONSTRAINT FOR (n:A) REQUIRE n.u IS UNIQUE"
# Each row has one value, in a column of some type or (None) in `_extra`.
EQUAL: list[list[tuple[str | None, Any]]] = [
    [("int32", 30), ("uint64", 30), ("float32", 30), ("decimal(9,2)", "30.00"), ("json", 30), (None, 30.0)],
    [("string", "30"), (None, "30")],
    [("float32", 0.1), ("float64", 0.1), ("decimal(9,2)", "0.10"), (None, 0.1)],
    [("int64", 0), ("float64", -0.0), ("decimal(9,2)", "0.00"), (None, -0.0)],
    [("int64", 2**53 + 1), (None, 2**53 + 1)],
    [("int64", 2**53), ("float64", 2.0**53)],
    [("bool", True), (None, True)],
    [("date", "2020-01-31"), (None, {"$date": "2020-01-31"})],
    [("timestamp", "2020-01-31T00:00:00Z"), (None, {"$datetime": "2020-01-31T00:00Z"})],
    [(None, {"$datetime": "2020-01-31T01:00+01:00"})],
    [("bytes", "AQI="), (None, {"$bytes": "AQI="})],
    [("list<int64>", [1, 2]), ("vector<2>", [1, 2]), (None, [1.0, 2])],
    [("string", ""), (None, "")],
    [("string", "x" * 2000), (None, "x" * 2000)],
]
DECLARED: dict[str, Any] = {
    "open": True,
    "nodes": {
        "D": {
            "properties": {"name": "string", "age": "int32?"},
            "checks": {"age": {"min": 0}, "name": {"pattern": "[a-z]+"}},
        }
    },
    "edges": {"BOSS": {"from": "D", "to": "D", "properties": {}, "cardinality": {"out": "0..1", "in": "0..*"}}},
}


class LabelRules(ProgramTest):
    def create(self, schema: Any = None) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), schema))

    def fails(self, code: str, write: Any, **options: Any) -> str:
        with self.assertRaises(sluice.SluiceError, msg=write) as caught:
            self.graph.query(write, **options) if isinstance(write, str) else self.graph.mutate(write, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return str(caught.exception)

    def test_equal_values_of_all_types(self) -> None:
        kinds = list(dict.fromkeys(kind for row in EQUAL for kind, _ in row))
        self.create(
            {
                "nodes": {
                    f"T{i}": {"labels": ["A"], "properties": {"u": f"{kind}?"} if kind else {"_extra": "json?"}}
                    for i, kind in enumerate(kinds)
                }
            }
        )
        self.graph.query(UNIQUE)
        rows = [
            [
                {"op": "insert", "node": f"T{kinds.index(kind)}", "set": {"u": u} if kind else {"_extra": {"u": u}}}
                for kind, u in row
            ]
            for row in EQUAL
        ]
        for turn in range(max(map(len, rows))):
            self.graph.query("MATCH (n) DELETE n")
            self.graph.mutate([row[turn % len(row)] for row in rows])
            if turn % 2:
                self.graph.optimize(workers=0)
            for record in itertools.chain(*rows):
                self.fails("CONSTRAINT_UNIQUE", [record], dry_run=turn == 0)
        self.clean()

    def test_values_can_move_between_types(self) -> None:
        self.create()
        self.graph.query("UNWIND range(1, 300) AS i CREATE (:A {u: i, v: 'a'}), (:A:B {u: -1.0 * i, v: 'a'})")
        self.graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE (n.v, n.u) IS UNIQUE")
        self.graph.query("MATCH (n:A) SET n.u = -n.u")
        self.graph.query("MATCH (n:A) WHERE abs(n.u) = 1 SET n.u = -n.u")
        text = self.fails("CONSTRAINT_UNIQUE", [{"op": "insert", "node": "A", "set": {"u": 2, "v": "a"}}])
        self.assertIn('A.(v, u) must be unique, but another node has the value "a",2', text)
        self.graph.mutate([{"op": "insert", "node": "A", "set": {"u": 2, "v": v}} for v in ("b", None, None)])
        self.clean()

    def test_a_transaction_removes_duplicates_and_adds_the_constraint(self) -> None:
        self.create()
        self.graph.query("CREATE (:A {u: 1}), (:A {u: 1, twin: true}), (:A:B {u: 1, twin: true})")
        self.assertIn("A.u cannot be unique: several nodes have the value 1", self.fails("CONSTRAINT_UNIQUE", UNIQUE))
        with self.graph.transaction() as transaction:
            transaction.query("MATCH (n {twin: true}) DELETE n")
            transaction.query(UNIQUE)
        self.fails("CONSTRAINT_UNIQUE", "CREATE (:A {u: 1})")

    def test_a_schema_that_brings_rows_under_a_rule(self) -> None:
        def schema(is_open: bool, label: str, **properties: Any) -> dict[str, Any]:
            return {
                "open": is_open,
                "nodes": {
                    "A": {"properties": {"u": "int64?"}, "unique": [["u"]]},
                    "B": {"labels": [label, "B"], "properties": properties},
                },
            }

        for graph, before, after in [
            ("opened", schema(False, "A", u="int64?"), schema(True, "A", u="int64?")),
            ("labeled", schema(True, "C", u="int64?"), schema(True, "A", u="int64?")),
            ("renamed", schema(True, "A", v="int64?"), schema(True, "A", u={"type": "int64?", "renamed_from": "v"})),
        ]:
            with sluice.Graph.create(self.path(graph), before) as handle:
                handle.mutate(
                    [
                        {"op": "insert", "node": name, "set": dict.fromkeys(node["properties"], 1)}
                        for name, node in before["nodes"].items()
                    ]
                )
            self.assertIn("the value 1", self.done("schema", "plan", graph, self.write("new.json", after)).out)
            self.assertIn("the value 1", self.refused(4, "schema", "apply", graph, "new.json").err)

    def test_properties_of_a_declared_type(self) -> None:
        self.create(DECLARED)
        self.graph.query(
            "CREATE (:X {name: 'a', age: 3.0}), (:X {name: 'b', age: -1}), "
            "(:X {name: 'c', age: 'old'}), (:X {name: 'D'})"
        )
        self.graph.query("MATCH (n {name: 'a'}) SET n:D")
        self.assertIn(
            'D.age is below the minimum in the node {"name":"b"}',
            self.fails("CONSTRAINT_CHECK", "MATCH (n {name: 'b'}) SET n:D"),
        )
        self.fails("CONSTRAINT_TYPE", "MATCH (n {name: 'c'}) SET n:D")
        self.fails("CONSTRAINT_CHECK", "MATCH (n {name: 'D'}) SET n:D")
        self.fails("CONSTRAINT_NULL", "MATCH (n:D) REMOVE n.name")
        stricter = self.graph.schema()
        stricter["nodes"]["D"]["checks"]["age"]["min"] = 4
        self.assertIn(
            "below the minimum", self.refused(4, "schema", "apply", "G", self.write("new.json", stricter)).err
        )

    def test_a_cardinality_counts_relationships_of_other_types(self) -> None:
        self.create(DECLARED)
        self.graph.query("CREATE (:D {name: 'a'}), (:D {name: 'b'})")
        self.graph.query(
            "MATCH (a {name: 'a'}), (b {name: 'b'}) CREATE (a)-[:BOSS]->(b), (a)-[:BOSS]->(:X {name: 'x'}), "
            "(y:X {name: 'y'}), (y)-[:BOSS]->(a), (y)-[:BOSS]->(b)"
        )
        self.fails("CONSTRAINT_CARDINALITY", "MATCH (a:D {name: 'a'}) CREATE (a)-[:BOSS]->(:D:X {name: 'c'})")
        for name in "xy":
            self.fails("CONSTRAINT_CARDINALITY", f"MATCH (n:X {{name: '{name}'}}) SET n:D")
        self.graph.query("MATCH (:D {name: 'a'})-[r]->(:D), (x {name: 'x'}) DELETE r SET x:D")
        self.clean()

    def test_properties_of_a_declared_edge_type(self) -> None:
        edge = {"from": "D", "to": "D", "properties": {"w": "int32"}, "checks": {"w": {"min": 0}}}
        node = {"key": "_id", "properties": {"_id": "int64"}}
        self.create({"open": True, "nodes": {"D": node}, "edges": {"R": edge}})
        self.graph.query("CREATE (d:D)-[:R {w: 1}]->(:D:X), (d)-[:R {w: -1}]->(:Y)")
        self.done("query", "G", "CREATE (d:D)-[:R]->(:Z), (d)-[:S]->(:D:W)", env={"SLUICE_TEST_OWN_TYPES": "0"})
        self.assertIn("R.w is required", self.fails("CONSTRAINT_NULL", "CREATE (:D)-[:R]->(:D:X)"))
        self.fails("CONSTRAINT_TYPE", "CREATE (:D)-[:R {w: 'a'}]->(:D:W)")
        self.fails("CONSTRAINT_CHECK", "MATCH ()-[r]->(:X) SET r.w = -1")
        self.fails("CONSTRAINT_CHECK", "MATCH (n:Y) SET n:D")
        self.fails("CONSTRAINT_NULL", "MATCH (n:Z) SET n:D")
        self.graph.query("MATCH ()-[r]->(n:Y) SET n:D, r.w = 2")
        stricter = self.graph.schema()
        stricter["edges"]["R"]["checks"]["w"]["min"] = 2
        self.assertIn("R.w is below", self.refused(4, "schema", "apply", "G", self.write("new.json", stricter)).err)
        self.clean()

    def test_a_list_in_a_tuple(self) -> None:
        self.create()
        self.graph.query("UNWIND range(1, 3000) AS i CREATE (:A {v: 'a', u: [i, 0]})")
        self.graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE (n.v, n.u) IS UNIQUE")
        self.graph.query("CREATE (:A {v: 'b', u: [7, 0]}), (:A {v: 'a', u: [0, 7]})")
        for u in ([7, 0], [0, 7]):
            self.fails("CONSTRAINT_UNIQUE", [{"op": "insert", "node": "A", "set": {"v": "a", "u": u}}])

    def test_salvage_keeps_listed_rules(self) -> None:
        self.create()
        self.graph.query("CREATE (:A {u: 1}), (:A {u: 'x'}), (:A:B {u: 2})")
        self.graph.query(UNIQUE)
        self.done("salvage", "G", "A", "--into", "new")
        rules = self.graph.schema()["rules"]
        self.graph = self.enterContext(sluice.Graph.open(self.path("new")))
        self.assertEqual((self.graph.schema()["rules"], self.graph.count("A")), (rules, 2))
        self.fails("CONSTRAINT_UNIQUE", "CREATE (:A {u: 1})")
        self.clean("new")

    def test_shared_types(self) -> None:
        self.create()
        labels = ", ".join(f"(:L{i} {{u: 1}})" for i in range(20))
        self.done(
            "query",
            "G",
            f"CREATE (a:A {{u: 1}})-[:R {{u: 1}}]->(a), (a)-[:S {{u: 1}}]->(a), {labels}",
            env={"SLUICE_TEST_OWN_TYPES": "0"},
        )
        (nodes,), (edges,) = (self.graph.schema()[kind] for kind in ("nodes", "edges"))
        self.done("salvage", "G", edges, "--into", "new")
        self.assertEqual(
            self.done("query", "new", "MATCH ()-[:S]->() RETURN count(*) AS n", "--json").lines[0], {"n": 1}
        )
        self.graph.query(UNIQUE)
        self.graph.query("CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.u IS UNIQUE")
        self.fails("CONSTRAINT_UNIQUE", [{"op": "insert", "node": nodes, "set": {"u": 1, "_labels": ["L1", "A"]}}])
        edge = {"op": "insert", "edge": edges, **dict.fromkeys(("from", "to"), self.rows(nodes)[0]["_id"])}
        self.graph.mutate([{**edge, "set": {"u": 1, "_label": "S"}}])
        self.fails("CONSTRAINT_UNIQUE", [{**edge, "set": {"u": 1, "_label": "R"}}])
        self.fails("CONSTRAINT_TYPE", [{**edge, "set": {"_label": "T"}}])
        self.clean()

    def test_violations_that_0_3_0_stored(self) -> None:
        """Two :P nodes have the id 1. The :D:X node has a negative age and two bosses."""
        fixture = os.path.join(os.environ["SLUICE_SOURCE_DIR"], "tests/golden/escaped-rules-1.tar.xz")
        subprocess.run(["tar", "-xf", fixture, "-C", self.folder], check=True)
        problems = json.loads(self.run_program("verify", "G", "--json").out.splitlines()[0])["problems"]
        self.assertEqual(len(problems), 3, problems)
        self.graph = self.enterContext(sluice.Graph.open(self.path("G")))
        self.done("backup", "G", "copy")
        self.assertIn("hint: no file is damaged", self.run_program("verify", "copy").err)
        self.done("export", "G", "files")
        self.done("branch", "create", "G", "side")
        self.done("query", "G", "MATCH (n) SET n.side = 1", "--branch", "side")
        changed = self.graph.schema()
        changed["nodes"]["D"]["checks"]["age"]["max"] = 200
        changed["nodes"]["D"]["properties"]["age"] = "int64?"
        self.graph.apply_schema(changed)
        self.done("merge", "G", "side")
        for statement in ("MATCH (n) SET n.seen = 1", "MATCH ()-[r]->() SET r.seen = 1", "CREATE (:P {id: 2})", UNIQUE):
            self.graph.query(statement)
        self.graph.optimize(workers=0)
        self.fails("CONSTRAINT_UNIQUE", [{"op": "insert", "node": "P", "set": {"id": 1}}])
        self.fails("CONSTRAINT_CHECK", "MATCH (n:D:X) SET n.age = -2")
        self.fails("CONSTRAINT_CARDINALITY", "MATCH (n:D:X) CREATE (n)-[:BOSS]->(n)")
        commit = self.graph.log(limit=1)[0].commit
        self.graph.query("MATCH (n:X) DETACH DELETE n")
        self.assertIn("on branch side", self.run_program("verify", "G").out)
        self.done("branch", "delete", "G", "side")
        self.clean()
        self.graph.revert(commit)


if __name__ == "__main__":
    main()
