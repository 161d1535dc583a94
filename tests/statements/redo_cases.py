"""A statement that loses a conflict must end as a fresh run would on a copy of its new base."""

import os
import random
import signal
import uuid
from collections.abc import Callable
from typing import Any

from coord.reservations import STEPWISE
from support.program import ProgramTest, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

ROWS = 2400  # enough for a plan to keep its fragments
PROPERTIES = {"id": "int64", "n": "int64", "m": "int64?", "u": "string?"}
DECLARED = {
    "nodes": {"P": {"key": "id", "properties": PROPERTIES, "unique": [["u"]]}},
    "edges": {"E": {"from": "P", "to": "P", "properties": {"w": "int64?"}}},
}
OPEN = {"open": True, "nodes": {}}
STATEMENTS = [
    "MATCH (p:P) SET p.n = p.n + 1, p.m = p.n",
    "MATCH (p:P) WHERE p.n > 1 SET p += {n: 3} REMOVE p.m RETURN count(p)",
    "MATCH (p:P {n: 2}) WHERE p.id < 99 SET p.u = 'u' + p.id RETURN count(*) AS found",
    "MATCH (p:P) WHERE p.n > 2 DETACH DELETE p RETURN count(*)",
    "MATCH (p:P) WHERE p.n > 2 AND p.id < 30 DETACH DELETE p",
    "MATCH (a)<-[e:E]-(b:P) WHERE a.n > 0 SET e.w = e.w + 10 * b.n",
    "MATCH (a:P)-[e]->() WHERE e.w + a.n > 2 DELETE e",
]
GROWING = [
    "MATCH (p:P) WHERE p.n > 1 SET p.fresh = p.n, p:Seen REMOVE p:P",
    "MATCH (p) WHERE p.id < 50 SET p.fresh = CASE p.n WHEN 3 THEN 'three' ELSE p.n END",
]
NOT_LOCAL = [
    "MATCH (a:P)-[:E]->(b) SET b.m = coalesce(b.m, 0) + a.n",
    "MATCH (p:P) SET p.m = COUNT { (p)--() }",
    "MATCH (p:P) SET p.m = 1 RETURN sum(p.n)",
    "MATCH (p:P) SET p.n = 1 RETURN count(p.m)",
    "MATCH ()-[e:E]-() SET e.w = e.w + 1",
]
RIVALS = [
    "MATCH (p:P {id: $a}) SET p.n = $n",
    "MATCH (p:P {id: $a}) SET p.n = 7 - p.n, p.m = null",
    "MATCH (p:P {id: $a}) DETACH DELETE p",
    "MERGE (p:P {id: -$a}) SET p.n = $n",
    "MATCH (p:P {id: $a}), (q:P {id: $n}) CREATE (p)-[:E {w: $n}]->(q)",
    "MATCH (:P {id: $a})-[e]->() SET e.w = $n",
    "MATCH (:P {id: $a})-[e]->() DELETE e",
]
CONTENT = ["MATCH (p) RETURN labels(p), properties(p)", "MATCH (a)-[e]->(b) RETURN a.id, b.id, e.w"]
IN_BATCHES = {"SLUICE_TEST_BULK": "1", "SLUICE_TEST_RANGE": "100"}  # and with change sets in runs


class RedoCases(ProgramTest):
    def fill(self, schema: dict[str, Any], path: str) -> None:
        self.init(schema, path)
        self.place, self.random = path, random.Random(seed_of_run())
        self.graph = self.enterContext(sluice.Graph.open(path))
        self.graph.query(f"UNWIND range(0, {ROWS - 1}) AS i CREATE (:P {{id: i, n: i % 8, m: i}})")
        self.graph.query("MATCH (a:P) MATCH (b:P {id: a.id / 2}) CREATE (a)-[:E {w: a.id % 5}]->(b)")

    def race(self, statement: str, rivals: list[Callable[[], Any]], *words: str, **env: str) -> Any:
        """Each rival commits after one plan."""
        env = {**STEPWISE, "SLUICE_NO_RESERVATIONS": "1", "SLUICE_CHECK_READS": "1", **env}
        process = self.start("query", self.place, statement, *words, "--json", env=env)
        self.addCleanup(process.kill)
        for rival in rivals:
            stopped = self.stopped_process(process)
            rival()
            os.kill(stopped, signal.SIGCONT)
        return self.finish(process)

    def compare(self, statement: str) -> None:
        operation = str(uuid.uuid4())
        raced, alone = "raced-" + operation, "alone-" + operation
        self.graph.create_branch(raced)

        def rival() -> None:
            with self.graph.transaction(branch=raced) as transaction:
                for text in RIVALS * 2:
                    transaction.query(text, {"a": self.random.randrange(40), "n": self.random.randrange(8)})
            if self.random.random() < 0.3:
                self.graph.optimize(branch=raced, workers=0)

        rivals = [rival] * self.random.randint(1, 2)
        words = "--branch", raced, "--op-id", operation, "--format", "typed"
        got = self.race(statement, [*rivals, lambda: self.graph.create_branch(alone, raced)], *words,
                        **self.random.choice([{}, IN_BATCHES]))
        self.assertEqual(got.code, 0, got.out + got.err)
        wanted = self.done("query", self.place, statement, "--branch", alone, "--format", "typed")
        self.assertEqual(got.lines[:-1], wanted.lines[:-1])
        summaries = [each.lines[-1] for each in (got, wanted)]
        self.assertEqual([each["restarts"] for each in summaries], [len(rivals), 0])
        for name in ("changes", "updated", "deleted", "warnings"):
            self.assertEqual(summaries[0].get(name), summaries[1].get(name), name)
        if "RETURN" in statement:
            self.assertEqual(self.done("query", self.place, statement, *words).lines[:-1], got.lines[:-1])
        for text in CONTENT:
            one, two = (sorted(self.done("query", self.place, text, "--branch", name, "--json").out.splitlines())
                        for name in (raced, alone))
            self.assertTrue(one == two, set(one) ^ set(two))

    def compare_all(self, statements: list[str]) -> None:
        for statement in statements:
            with self.subTest(statement):
                self.compare(statement)
        self.graph.gc()
        self.clean(self.place)
