"""An effect that goes through a spool has the rows, counts and errors of one that is planned in memory."""

import itertools
import os
import pathlib
import signal
import uuid
from typing import Any
from unittest import mock

from statements.redo_cases import DECLARED as REDO_SCHEMA
from statements.redo_cases import STATEMENTS as ROW_LOCAL
from statements.redo_cases import RedoCases
from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402

ROWS = 60
SPOOLED = {"SLUICE_TEST_SPOOL": "1"}
BORROWING = {**SPOOLED, "SLUICE_TEST_BORROW": "1", "SLUICE_TEST_RANGE": "20"}
POOLED = {**SPOOLED, "SLUICE_TEST_BULK": "1", "SLUICE_WORKERS": "2"}
DECLARED = {
    "nodes": {
        "P": {
            "key": "id",
            "unique": [["u"]],
            "checks": {"n": {"min": 0}},
            "properties": {"id": "int64", "n": "int64", "u": "string?", "f": "float64?", "b": "bool?"},
        },
        "C": {"key": ["id", "part"], "properties": {"id": "int64", "part": "string", "n": "int64?"}},
        "L": {"properties": {"id": "int64", "n": "int64?"}},
    },
    "edges": {
        "E": {"from": "P", "to": "P", "properties": {"w": "int64?"}},
        "K": {"from": "P", "to": "C", "key": [], "cardinality": {"out": "0..2"}, "properties": {"w": "int64?"}},
        "TO": {"from": "P", "to": "L"},
    },
}
FILL = [
    f"UNWIND range(0, {ROWS - 1}) AS i "
    "CREATE (:P {id: i, n: i % 8, u: 'u' + i})-[:K {w: i}]->(:C {id: i, part: 'a'}), (:L {id: i})",
    "MATCH (a:P) MATCH (b:P {id: a.id / 2}), (l:L {id: a.id}) CREATE (a)-[:E {w: a.id % 5}]->(b), (a)-[:TO]->(l)",
    "MATCH (p:P {id: 33}) SET p.f = 0.0",
]
VALID = [
    "MATCH (p) SET p.n = p.id + 1",
    "MATCH (p:P) SET p.n = p.n",
    "MATCH (p:P) WITH p ORDER BY p.n, -p.id SET p.n = 3, p.f = -0.0 "
    "FOREACH (x IN range(1, p.id % 2) | SET p.b = true REMOVE p.u)",
    f"MATCH (p:P) SET p.u = 'u' + (p.id + 1) % {ROWS}",
    "MATCH ()-[e:E|K]->() SET e.w = e.w % 3",
    "MATCH (p) WHERE p.id % 3 = 0 DETACH DELETE p",
    "UNWIND range(40, 90) AS i MERGE (p:P {id: i % 80}) ON CREATE SET p.n = 0, p.u = '' + i ON MATCH SET p.n = p.n + 1",
    "MATCH (p:P) SET p.f = 1.5 WITH p, p.id AS i WHERE i < 9 DETACH DELETE p "
    "WITH i WHERE i > 2 CREATE (:P {id: i, n: 4, u: 'u' + i})",
    "MATCH (p:P)-[k:K]->(c) DELETE k CREATE (p)-[:K {w: 7}]->(c), (p)-[:K]->(:C {id: p.id, part: ''})",
    "MATCH (p:P) CREATE (p)-[e:E]->(p), (l:L {id: -p.id}) "
    "RETURN count(DISTINCT elementId(e)), count(DISTINCT elementId(l))",
]
DUPLICATES = [
    "MATCH (p:P) WHERE p.id > 4 SET p.u = CASE p.id WHEN 50 THEN 'u2' ELSE 'v' + p.id END",
    "MATCH (p:P) SET p.u = 'v' + p.id % 50",
    "MATCH (p:P {id: 1}) SET p.u = 'new' CREATE (:P {id: 99, n: 0, u: 'new'})",
]
INVALID = [
    "MATCH (p:P) SET p.n = 40 - p.id",
    "MATCH (p:P) WHERE p.id > 9 REMOVE p.n",
    "UNWIND range(100, 140) AS i CREATE (:P {id: i, n: 130 - i})",
    "UNWIND range(100, 50, -1) AS i CREATE (:P {id: i, n: 0})",
    "UNWIND range(0, 50) AS i CREATE (:C {id: i % 45, part: 'b'})",
    "MATCH (p:P {id: 1}) DETACH DELETE p WITH p UNWIND [1] + range(100, 140) + [1] AS i CREATE (:P {id: i, n: 0})",
    "MATCH (p:P)-[:K]->(c) CREATE (p)-[:K]->(c)",
    "MATCH (p:P) UNWIND ['x', 'y'] AS part CREATE (p)-[:K]->(:C {id: p.id, part: part})",
    "MATCH (p:P) DELETE p",
    # Several violations, of which the first taken key is reported:
    "UNWIND [7, 100] + range(100, 140) AS i CREATE (:P {id: i, n: 0})",
    "UNWIND range(100, 140) + [100, 140] + range(200, 210) AS i CREATE (:P {id: i, n: 0})",
    "UNWIND range(100, 140) + [101] AS i CREATE (:P {id: i, n: i - 101})",
    "UNWIND range(100, 140) + [7] AS i CREATE (:P {id: i})",
]
GROWING = [
    "MATCH (p:P) SET p.fresh = [p.n], p:Seen CREATE (p)-[:NEW {at: date('2020-01-01')}]->(:A {id: p.id})",
    "MATCH (p:P) SET p.n = CASE p.n WHEN 3 THEN 'three' ELSE p.n + 1 END, p.`odd:name` = 1",
    "MATCH (p:C) SET p = {id: p.id} REMOVE p:C",
]
CONTENT = ["MATCH (p) RETURN labels(p), properties(p)", "MATCH (a)-[e]->(b) RETURN a.id, type(e), properties(e), b.id"]
RACES = [  # in either order, the second to commit must see the first
    ("MATCH (p:P {id: 1}) SET p.u = 'x'", "MATCH (p:P {id: 2}) SET p.u = 'x'"),
    ("MATCH (p:P {id: 1}) SET p.b = true", "MATCH (p:P {id: 2}) SET p.f = 1.5"),
    ("MATCH (l:L {id: 1}) SET l.n = 1", "MATCH (:P {id: 1})-[:TO]->(l) SET l.n = coalesce(l.n, 5) + 1"),
    ("MATCH (p:P {id: 1}) DETACH DELETE p", "MATCH (p:P {id: 1}), (q:P {id: 9}) CREATE (q)-[:E]->(p)"),
    tuple(f"MATCH (p:P {{id: 1}}) CREATE (p)-[:K]->(:C {{id: 1, part: '{part}'}})" for part in "xy"),
]
MIXED = (
    "MATCH (p:P) SET p.n = p.n + 1 CREATE (p)-[:E]->(:P {id: p.id + 1000, n: 0}) WITH p MATCH (p)-[k:K]->() DELETE k"
)


class SpooledEffects(ProgramTest):
    def fill(self, schema: dict[str, Any], *definitions: str) -> None:
        self.init(schema)
        self.graph = self.enterContext(sluice.Graph.open(self.path("G")))
        self.numbers = itertools.count()
        with mock.patch.dict(os.environ, SLUICE_NO_ATTACH="1"):
            for text in (*definitions, *FILL):
                self.graph.query(text)

    def fork(self) -> str:
        name = f"b{next(self.numbers)}"
        self.graph.create_branch(name)
        return name

    def state(self, branch: str) -> Any:
        last = self.graph.log(limit=1, branch=branch)[0]
        rows = [sorted(str(tuple(row)) for row in self.graph.query(text, branch=branch)) for text in CONTENT]
        return last.inserted, last.updated, last.deleted, rows

    def outcome(self, statement: str, env: dict[str, str]) -> Any:
        branch = self.fork()
        with mock.patch.dict(os.environ, env):
            rows = [tuple(row) for row in self.graph.query(statement, branch=branch)]
        return rows, self.state(branch)

    def refusal(self, statement: str, env: dict[str, str], dry_run: bool = False) -> Any:
        with mock.patch.dict(os.environ, env), self.assertRaises(sluice.SluiceError) as caught:
            self.graph.query(statement, dry_run=dry_run)
        return type(caught.exception), str(caught.exception), caught.exception.details, caught.exception.committed

    def compare(self, valid: list[str], invalid: list[str]) -> None:
        for statement in valid:
            with self.subTest(statement):
                wanted = self.outcome(statement, {})
                self.assertEqual(self.outcome(statement, SPOOLED), wanted)
                self.assertEqual(self.outcome(statement, BORROWING), wanted)
        for statement in invalid:
            with self.subTest(statement):
                wanted = self.refusal(statement, {})
                self.assertEqual(self.refusal(statement, SPOOLED, dry_run=True), wanted)
                self.assertEqual(self.refusal(statement, BORROWING), wanted)
        self.assertEqual(os.listdir(self.path("G/attempts")), [])
        self.clean()

    def files(self) -> set[pathlib.Path]:
        return {
            path
            for part in ("tables", "attempts")
            for path in pathlib.Path(self.path("G"), part).rglob("*")
            if path.is_file()
        }

    def test_a_declared_graph(self) -> None:
        self.fill(DECLARED)
        self.compare(VALID, INVALID + DUPLICATES)

    def test_an_open_graph(self) -> None:
        self.fill({"open": True, "nodes": {}}, "CREATE CONSTRAINT FOR (p:P) REQUIRE p.u IS UNIQUE")
        self.compare(GROWING + VALID[2:8], DUPLICATES)

    def race(self, statement: str, rival: str, env: dict[str, str]) -> None:
        raced, serial = self.fork(), self.fork()
        pausing = {**env, "SLUICE_FAILPOINT": "prepare.after_plan=stop@1", "SLUICE_CHECK_READS": "1"}
        process = self.start("query", "G", statement, "--branch", raced, "--json", env=pausing)
        self.addCleanup(process.kill)
        stopped = self.stopped_process(process)
        with mock.patch.dict(os.environ, env):
            self.graph.query(rival, branch=raced)
        os.kill(stopped, signal.SIGCONT)
        code = self.finish(process).code
        self.graph.query(rival, branch=serial)
        wanted = self.run_program("query", "G", statement, "--branch", serial, "--json")
        self.assertEqual((code, self.state(raced)), (wanted.code, self.state(serial)))

    def test_a_race_ends_as_if_the_rival_had_come_first(self) -> None:
        self.fill(DECLARED)
        for one, other in RACES:
            with self.subTest(one):
                self.race(one, other, SPOOLED)
                self.race(other, one, BORROWING)

    def test_a_full_disk_takes_no_spool_of_values(self) -> None:
        self.fill(DECLARED)
        for statement, spools in (VALID[-1], False), (VALID[5], True):
            env = {**SPOOLED, "SLUICE_TEST_FULL_DISK": "1", "SLUICE_FAILPOINT_TRACE": self.write("trace", "")}
            self.done("query", "G", statement, env=env)
            self.assertEqual("load.after_spooling" in pathlib.Path(self.path("trace")).read_text(), spools)

    def test_a_transaction_also_after_its_head_has_moved(self) -> None:
        self.fill(DECLARED)
        for moves in False, True:
            states = []
            for env in {}, SPOOLED:
                branch = self.fork()
                with mock.patch.dict(os.environ, env), self.graph.transaction(branch=branch) as transaction:
                    transaction.query(MIXED)
                    transaction.query("MATCH (p:P) WHERE p.id % 2 = 0 SET p.f = p.n")
                    if moves:
                        self.graph.query("MATCH (p:P {id: 4}) SET p.n = 70", branch=branch)
                    before = self.files()
                states.append(self.state(branch))
                self.assertEqual(self.files() > before, bool(env))
            self.assertEqual(*states)

    def test_either_route_repeats_an_operation_of_the_other(self) -> None:
        self.fill(DECLARED)
        for first, second in ({}, POOLED), (POOLED, {}):
            options = "--branch", self.fork(), "--op-id", str(uuid.uuid4()), "--format", "typed"
            words = "query", "G", MIXED + " RETURN sum(p.n)", *options
            one, two = self.done(*words, env=first).lines, self.done(*words, env=second).lines
            self.assertEqual((two[:-1], two[-1]["commit"], two[-1]["repeated"]), (one[:-1], one[-1]["commit"], True))

    def test_a_score_for_every_node_stores_only_the_scores(self) -> None:
        rows = 5000
        self.init({"open": True, "nodes": {}})
        self.done("query", "G", f"UNWIND range(1, {rows}) AS i CREATE (:D {{text: randomUUID() + randomUUID()}})")
        before = self.files()
        self.done("query", "G", "CALL algo.pageRank() YIELD node, score SET node.score = score")
        self.assertLess(sum(path.stat().st_size for path in self.files() - before), 40 * rows)
        self.assertEqual({(len(row["text"]), row["score"] > 0) for row in self.rows("D")}, {(72, True)})

    def test_a_dry_run_counts_and_leaves_no_file(self) -> None:
        self.fill(DECLARED)
        before = self.files()
        summary = self.done("query", "G", MIXED, "--dry-run", "--json", env=SPOOLED).document
        self.assertEqual([summary[name] for name in ("inserted", "updated", "deleted")], [2 * ROWS, ROWS, ROWS])
        self.assertEqual(self.files(), before)

    def test_the_task_of_a_killed_worker_runs_again(self) -> None:
        self.fill(DECLARED)
        for statement, passage in (MIXED, 1), (VALID[0], 1), (VALID[0], 3):
            branch, trace = self.fork(), self.write("trace", "")
            env = {
                **POOLED,
                "SLUICE_FAILPOINT": f"load.after_fragment_sync=kill@{passage}",
                "SLUICE_FAILPOINT_TRACE": trace,
            }
            self.done("query", "G", statement, "--branch", branch, env=env)
            self.assertIn(" kill", pathlib.Path(self.path("trace")).read_text())
            self.assertEqual(self.state(branch), self.outcome(statement, {})[1])
        kept = self.files()
        self.graph.gc()
        self.assertEqual(self.files(), kept)
        self.clean()

    def test_a_killed_leader_leaves_nothing(self) -> None:
        self.fill(DECLARED)
        before = self.state("main"), self.files()
        for point in "load.while_spooling", "load.after_spooling", "load.after_fragment_sync", "prepare.after_plan":
            killed = self.run_program("query", "G", MIXED, env={**POOLED, "SLUICE_FAILPOINT": point + "=killpool"})
            self.assertEqual(killed.code, -signal.SIGKILL)
        self.graph.gc()
        self.assertEqual((self.state("main"), self.files()), before)

    def test_a_timeout_or_an_interrupt_stops_the_workers(self) -> None:
        self.fill(DECLARED)
        before = self.state("main"), self.files()
        slow = {**POOLED, "SLUICE_FAILPOINT": "load.before_fragment=sleep:1100"}
        error = self.run_program("query", "G", VALID[0], "--timeout", "1", "--json", env=slow).error
        self.assertEqual((error["code"], error["committed"]), ("TIMEOUT", False))
        process = self.start(
            "query", "G", VALID[0], "--json", env={**POOLED, "SLUICE_FAILPOINT": "load.before_fragment=stop"}
        )
        worker = self.stopped_worker(process)
        self.interrupt(process)
        os.kill(worker, signal.SIGCONT)
        self.assertEqual(self.finish(process).error["code"], "CANCELLED")
        self.assertEqual((self.state("main"), self.files()), before)


class AfterAConflict(RedoCases):
    def race(self, statement: str, rivals: Any, *words: str, **env: str) -> Any:
        return super().race(statement, rivals, *words, **{**env, **SPOOLED})

    def test_the_result_is_that_of_a_fresh_run(self) -> None:
        self.fill(REDO_SCHEMA, self.path("G"))
        self.compare_all(ROW_LOCAL[1:4:2])


if __name__ == "__main__":
    main()
