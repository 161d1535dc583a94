#!/usr/bin/env python3
"""Statements of many processes and branches at once, on a real filesystem."""

import multiprocessing
import os
import pathlib
import tempfile
import unittest
from collections.abc import Callable

import support.package  # noqa: F401

import sluice

os.environ["SLUICE_CHECK_READS"] = "1"
PROCESSES = 16
INCREMENTS = 500 if os.environ.get("SLUICE_LONG") else 25
KEYED = {"nodes": {"N": {"key": "id", "properties": {"id": "int64", "c": "int64?"}}}}


class Processes(unittest.TestCase):
    def create(self, schema: dict[str, object] | None = None) -> sluice.Graph:
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.path.realpath("."))
        self.addCleanup(folder.cleanup)
        graph = sluice.Graph.create(pathlib.Path(folder.name, "g"), schema)
        self.addCleanup(graph.close)
        self.addCleanup(lambda: self.assertEqual(graph.verify()["problems"], []))
        return graph

    def together(self, graph: sluice.Graph, work: Callable[[sluice.Graph, int], object]) -> list[object]:
        """What `work` returns in each process. Any error fails the test."""
        context = multiprocessing.get_context("fork")
        start, results = context.Barrier(PROCESSES), context.SimpleQueue()

        def run(number: int) -> None:
            with sluice.Graph.open(graph.path) as own:
                start.wait(120)
                results.put(work(own, number))

        processes = [context.Process(target=run, args=(number,), daemon=True) for number in range(PROCESSES)]
        for process in processes:
            process.start()
        for process in processes:
            process.join(600)
        self.assertEqual([process.exitcode for process in processes], [0] * PROCESSES)
        return [results.get() for _ in processes]

    def test_no_increment_is_lost(self) -> None:
        graph = self.create(KEYED)
        graph.query("CREATE (:N {id: 1, c: 0})")
        counts = self.together(graph, lambda own, _: sum(
            own.query("MATCH (n:N {id: 1}) SET n.c = n.c + 1").changes.properties_set for _ in range(INCREMENTS)))
        self.assertEqual(counts, [INCREMENTS] * PROCESSES)
        self.assertEqual(list(graph.query("MATCH (n:N) RETURN n.c")), [(INCREMENTS * PROCESSES,)])

    def test_the_same_merge_in_all_makes_one_node(self) -> None:
        for schema in KEYED, None:
            graph = self.create(schema)
            created = self.together(graph, lambda own, _: sum(
                own.query("MERGE (n:N {id: $id}) ON CREATE SET n.c = 1 ON MATCH SET n.c = n.c + 1",
                          {"id": key}).changes.nodes_created for key in range(4)))
            self.assertEqual(sum(created), 4)  # type: ignore[arg-type]
            self.assertEqual(list(graph.query("MATCH (n) RETURN n.id, n.c ORDER BY n.id")),
                             [(key, PROCESSES) for key in range(4)])

    def test_each_gets_its_own_result(self) -> None:
        graph = self.create(KEYED)
        seen = self.together(graph, lambda own, number: [
            own.query("MERGE (n:N {id: $id}) SET n.c = coalesce(n.c, 0) + 1 RETURN n.c", {"id": number})[0][0]
            for _ in range(15)])
        self.assertEqual(seen, [list(range(1, 16))] * PROCESSES)

    def test_all_may_add_the_same_names(self) -> None:
        graph = self.create()
        self.together(graph, lambda own, number: len(own.query(
            f"CREATE (:Shared {{by: $n, own{number}: true}})-[:KNOWS]->(:Own{number % 4})", {"n": number})))
        self.assertEqual(list(graph.query("MATCH (s:Shared)-[:KNOWS]->() RETURN s.by, size(keys(s)) ORDER BY s.by")),
                         [(number, 2) for number in range(PROCESSES)])

    def test_transactions_that_retry_lose_no_update(self) -> None:
        def add_two(own: sluice.Graph, _number: int) -> None:
            done = 0
            while done < 2:
                try:
                    with own.transaction() as transaction:
                        seen = transaction.query("MATCH (n:N {id: 1}) RETURN n.c")[0][0]
                        transaction.query("MATCH (n:N {id: 1}) SET n.c = $c", {"c": seen + 1})
                    done += 1
                except sluice.SluiceError as error:
                    if error.code != "WRITE_CONFLICT":
                        raise

        graph = self.create(KEYED)
        graph.query("CREATE (:N {id: 1, c: 0})")
        self.together(graph, add_two)
        self.assertEqual(list(graph.query("MATCH (n:N) RETURN n.c")), [(2 * PROCESSES,)])

    def test_branches_that_add_the_same_names_merge(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A {x: 0})")
        graph.create_checkpoint("early")
        graph.create_branch("side")
        for number, branch in (1, "main"), (2, "side"):
            graph.query(f"CREATE (:A:Tag {{x: $x}})-[:T {{w: $x}}]->(b:B {{y: 'same', only{number}: 1}}) SET b:Late",
                        {"x": number}, branch=branch)
        read = "MATCH (a:A) OPTIONAL MATCH (a)-[t:T]->(b:Late) RETURN a.x, t.w, b.y ORDER BY a.x"
        self.assertEqual(list(graph.query(read, branch="side")), [(0, None, None), (2, 2, "same")])
        self.assertEqual(list(graph.query(read)), [(0, None, None), (1, 1, "same")])
        graph.merge("side")
        self.assertEqual(list(graph.query(read)), [(0, None, None), (1, 1, "same"), (2, 2, "same")])
        self.assertEqual(list(graph.query(read, at="early")), [(0, None, None)])

    def test_no_declared_tuple_covers_a_value_outside_its_column(self) -> None:
        graph = self.create()
        graph.query("CREATE (:A {x: 1})")
        graph.create_branch("side")
        graph.query("CREATE (:A {x: 'one'})", branch="side")
        graph.query("CREATE CONSTRAINT FOR (a:A) REQUIRE a.x IS UNIQUE")
        with graph.snapshot(branch="side") as snapshot:
            schema = snapshot.schema()
        schema["nodes"]["A"]["unique"] = [["x"]]
        graph.merge("side")
        self.assertRaisesRegex(sluice.SluiceError, "must be unique", graph.query, "CREATE (:A {x: 'one'})")
        with self.assertRaisesRegex(sluice.SluiceError, "A.x cannot be unique"):
            graph.apply_schema(schema, branch="side")
        graph.query("MATCH (a:A {x: 'one'}) SET a.x = 2", branch="side")
        graph.merge("side")
        self.assertEqual(list(graph.query("MATCH (a:A {x: 2}) RETURN a.x")), [(2,)])

    def test_an_idle_handle_keeps_nothing_from_gc(self) -> None:
        graph = self.create(KEYED)
        graph.query("CREATE (:N {id: 1, c: 0})")
        self.assertEqual(list(graph.query("MATCH (n:N) RETURN n.c")), [(0,)])
        with sluice.Graph.open(graph.path) as other:
            other.query("MATCH (n:N) SET n.c = 1")
            other.query("MATCH (n:N) SET n.c = 2")
            other.gc(keep=1)
            self.assertRaises(sluice.SluiceError, other.query, "RETURN 1", at="2")
        self.assertEqual(list(graph.query("MATCH (n:N) RETURN n.c")), [(2,)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
