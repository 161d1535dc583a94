"""Readers of an open graph stay right while its labels, values and fragments change."""

import os
import random
from pathlib import Path
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

INDEX = "CREATE VECTOR INDEX `a,b` FOR (d:Doc) ON d.v OPTIONS {indexConfig: {`vector.dimensions`: %d}}"


class Readers(ProgramTest):
    def create(self, budget: int, *statements: str) -> sluice.Graph:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES=str(budget)))
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path(f"G{budget}")))
        for statement in statements:
            graph.query(statement)
        return graph

    def test_a_row_keeps_its_name_in_the_feed(self) -> None:
        graph = self.create(
            1,
            "CREATE (a:A)-[:R]->(a), (a)-[:S]->(a)",
            "MATCH (a:A) CREATE (a)-[:T]->(:B {x: 1})",
            "MATCH (b:B) SET b:C",
            "MATCH (b:B) SET b.x = 2",
        )
        schema = graph.schema()
        schema["nodes"]["Z"] = {**schema["nodes"].pop("A"), "renamed_from": "A"}
        for edge in schema["edges"].values():
            edge.update({end: "Z" for end in ("from", "to") if edge[end] == "A"})
        graph.apply_schema(schema)
        graph.query("MATCH (n) DETACH DELETE n")
        lines = self.done("changes", "G1").lines
        lives: dict[Any, list[str]] = {}
        for line in lines:
            if "stored_in" in line:
                name = "stored" if line["type"] == line["stored_in"] else line["type"]
                lives.setdefault(name, []).append(line["change"])
        brief = dict.fromkeys(("A_S_A", "Z_S_Z", "B", "stored"), ["insert", "delete"])
        self.assertEqual(lives, {**brief, "B_C": ["insert", "update", "delete"]})
        at = next(i for i, line in enumerate(lines) if line["change"] == "delete")
        self.assertEqual(self.done("changes", "G1", "--since", lines[at]["cursor"]).lines, lines[at + 1 :])

    def test_describe_does_not_show_that_types_are_shared(self) -> None:
        statement = "CREATE (a:A {x: 1})-[:R {w: 2}]->(b:B:C {y: 'b'}), (a)-[:S]->(b), (a)-[:S]->(b)"
        own, shared = (
            {name: (each["rows"], [c["column"] for c in each["columns"]]) for name, each in graph.describe().items()}
            for graph in (self.create(64, statement), self.create(0, statement))
        )
        self.assertEqual((shared, len(own)), (own, 4))

    def test_diffs_since_the_fork_and_of_fused_nodes(self) -> None:
        graph = self.create(64, "CREATE (:P {n: 0})")
        graph.create_branch("b")
        for branch in ("main", "b"):
            graph.query("MERGE (:P {n: 1})", branch=branch)
        self.assertEqual([each.change for each in graph.diff("main", "b", since_fork=True)], ["insert"])
        self.assertEqual(graph.diff_summary("main", "b", since_fork=True)["P"].deleted, 0)
        before = self.enterContext(graph.snapshot())
        graph.merge("b")
        after = self.enterContext(graph.snapshot())
        self.assertIn("_twins", after.schema()["nodes"]["P"]["properties"])
        self.assertEqual(before.diff(after) + graph.diff(before.commit, "main"), [])
        self.assertEqual(graph.diff_summary(before.commit, "main"), {})

    def test_columns_follow_the_live_rows(self) -> None:
        for budget in (64, 0):
            graph = self.create(budget)
            values = [1, 0.5, 2, 1.5, "a", 2**60 + 1, 2.5]
            graph.query("UNWIND range(0, 6) AS i CREATE (:P {i: i, x: $x[i]}), (:Q {x: true})", {"x": values})
            graph.optimize()
            for i, want in (4, "DECIMAL(38,1)"), (5, "DOUBLE"), (1, "DOUBLE"), (3, "DOUBLE"), (6, "BIGINT"):
                graph.query("MATCH (p:P {i: $i}) DELETE p", {"i": i})
                self.assertEqual(graph.sql('SELECT typeof(x) AS t FROM ":P" LIMIT 1')["t"].to_pylist(), [want])

    def test_vectors_with_integers_are_indexed(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, SLUICE_TEST_INDEX_PART="20000"))
        rng = random.Random(1)
        lists = [[0 if i % 3 else 0.0, *(rng.random() for _ in range(19))] for i in range(300)]
        graph = self.create(64, INDEX % 20)
        graph.query("UNWIND range(0, 299) AS i CREATE (:Doc {id: i, v: $v[i]})", {"v": lists})
        graph.optimize()
        self.assertEqual(len(list(Path(graph.path).glob("derived/*/*/*"))), 1)
        for i in (0, 1, 64, 299):
            for exact in (False, True):
                hit = graph.search("Doc", vector=lists[i], limit=1, exact=exact).to_pylist()[0]
                self.assertEqual((hit["id"], hit["v"]), (i, lists[i]))
        graph.query("CREATE (:Doc {v: 'none'})")
        with self.assertWarnsRegex(Warning, "skipped values of :Doc.v"):
            graph.search("Doc", vector=lists[0], using="a,b", where="id != 1 or id = null")
        graph.verify()

    def test_array_functions_and_embed(self) -> None:
        for budget in (64, 0):
            graph = self.create(budget, INDEX % 2, "CREATE (:Doc {t: 'a', v: [0.5, 0.1], v_source: ''})")
            for name, want in ("Doc", 5), (":Doc", 7):
                self.assertEqual(graph.embed(name, "v", source="t", using=lambda _, y=want: [[0, y]], model=name), 1)
                rows = graph.sql("SELECT array_distance(v, [0, 0]::FLOAT[2]) AS d FROM Doc")
                self.assertEqual(rows["d"].to_pylist(), [want])


if __name__ == "__main__":
    main()
