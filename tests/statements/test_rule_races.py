"""Writers of one unique value cannot both commit, whichever types hold it. Writers of different values do not meet."""

import fcntl
import itertools
import json
import os
import signal
from collections.abc import Callable
from typing import Any

from support.program import ProgramTest, Result, main, some

import support.package  # noqa: F401

import sluice  # noqa: E402

ADMISSION = 3
UNIQUE = "CREATE CONSTRAINT FOR (n:A) REQUIRE n.u IS UNIQUE"
SCHEMA = {
    "open": True,
    "nodes": {
        "Own": {"labels": ["A"], "key": "_id", "properties": {"_id": "int64", "u": "int64?"}},
        "Real": {"labels": ["A", "R"], "key": "k", "properties": {"k": "int64", "u": "float64?"}},
        "Loose": {"labels": ["A", "L"], "key": "k", "properties": {"k": "int64", "_extra": "json?"}},
        "Later": {
            "other_labels": ["A"],
            "key": "k",
            "properties": {"k": "int64", "u": "int32?", "_labels": "list<string>?"},
        },
    },
}
Write = tuple[str, str]  # a command and its input


def mutation(**record: Any) -> Write:
    return "mutate", json.dumps(record)


# Each gives the value to a node with the label A.
WRITERS: dict[str, Callable[[int], Write]] = {
    "statement": lambda u: ("query", f"CREATE (:A {{u: {u}}})"),
    "label": lambda u: ("query", f"MATCH (n:Later {{k: {u}}}) SET n:A"),
    "mutation": lambda u: mutation(op="insert", node="Loose", set={"k": u, "_extra": {"u": float(u)}}),
    "load": lambda u: ("load", f"k,u\n{u},{u}.0\n"),
}


class Races(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.environment.update(SLUICE_CHECK_READS="1")
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        self.graph.query("UNWIND range(0, 99) AS i CREATE (:Later {k: i, u: i})")
        self.numbers = itertools.count()

    def begin(self, write: Write, point: str | None = None) -> Any:
        command, text = write
        if command in ("load", "mutate"):
            text = ("Real=" if command == "load" else "") + self.write(f"{abs(hash(text))}.csv", text)
        process = self.start(command, "G", text, "--json", env={"SLUICE_FAILPOINT": point + "=stop@1"} if point else {})
        self.addCleanup(process.kill)
        return process, point and self.stopped_process(process)

    def end(self, begun: Any) -> Result:
        if begun[1]:
            os.kill(begun[1], signal.SIGCONT)
        return self.finish(begun[0])

    def race(self, loser: Write, winner: Write) -> Result:
        """The winner commits between the loser's plan and its commit."""
        begun = self.begin(loser, "prepare.after_plan")
        won = self.end(self.begin(winner))
        self.assertEqual(won.code, 0, won.err)
        return self.end(begun)

    def assert_refused(self, result: Result, code: str = "CONSTRAINT_UNIQUE") -> None:
        self.assertNotEqual(result.code, 0)
        self.assertEqual((result.error["code"], result.error["committed"]), (code, False), result.err)

    def test_each_pair_of_writers(self) -> None:
        self.graph.query(UNIQUE)
        for loser, winner in some(itertools.permutations(WRITERS, 2), 4):
            with self.subTest(loser=loser, winner=winner):
                same, mine, theirs = itertools.islice(self.numbers, 3)
                self.assert_refused(self.race(WRITERS[loser](same), WRITERS[winner](same)))
                self.assertEqual(self.race(WRITERS[loser](mine), WRITERS[winner](theirs)).lines[-1]["restarts"], 0)
        self.clean()

    def test_a_new_constraint_in_either_order(self) -> None:
        for name, writer in some(WRITERS.items(), 2):
            with self.subTest(name):
                value = next(self.numbers)
                self.graph.query("CREATE (:A {u: $u})", {"u": value})
                self.assert_refused(self.race(writer(value), ("query", UNIQUE)))
                self.graph.apply_schema(SCHEMA, allow_data_loss=True, strict=False)
                self.assert_refused(self.race(("query", UNIQUE), writer(value)))
                self.graph.query("MATCH (n:A) DELETE n")

    def test_the_write_that_takes_a_constraint_beyond_its_type(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (n:B) REQUIRE n.u IS UNIQUE")
        self.graph.query("CREATE (:B {u: 0})")
        for value, grows in enumerate(["CREATE (:B {u: 1.0})", "MATCH (n:Later {k: 2}) SET n:B"], 1):
            self.assert_refused(self.race(("query", grows), mutation(op="insert", node="B", set={"u": value})))
        self.assert_refused(self.race(mutation(op="insert", node="B", set={"u": 3.0}), ("query", "CREATE (:B {u: 3})")))
        self.graph.query("CREATE (:B {u: 'x'})")
        self.assert_refused(self.race(("query", "CREATE (:B {u: 4.0, more: 1})"), ("query", "CREATE (:B {u: 4})")))
        self.clean()

    def test_a_revert_brings_the_value_back(self) -> None:
        self.graph.query(UNIQUE)
        self.graph.query("CREATE (:A {u: 7})")
        commit = self.graph.log(limit=1)[0].commit
        self.graph.query("MATCH (n:A) DELETE n")
        begun = self.begin(WRITERS["mutation"](7), "prepare.after_plan")
        self.graph.revert(commit)
        self.assert_refused(self.end(begun))

    def test_more_values_than_a_commit_lists(self) -> None:
        self.graph.query(UNIQUE)
        many = "load", "k,u\n" + "".join(f"{i},{i}\n" for i in range(17000))
        self.assert_refused(self.race(many, WRITERS["statement"](16999)))
        self.graph.query("MATCH (n:A) DELETE n")
        self.assert_refused(self.race(WRITERS["mutation"](16999), many))

    def test_a_redo_checks_the_rows_that_it_keeps(self) -> None:
        self.graph.query(UNIQUE)
        self.graph.query("UNWIND range(100, 2399) AS i CREATE (:Later {k: i, u: i})")
        self.assert_refused(self.race(("query", "MATCH (n:Later) SET n:A"), WRITERS["mutation"](2000)))
        self.graph.query("MATCH (n:A) DELETE n")
        waiting = self.begin(WRITERS["mutation"](2000), "prepare.after_plan")
        redone = self.race(
            ("query", "MATCH (n:Later) SET n:A"), mutation(op="update", node="Later", key=5, set={"u": -5})
        )
        self.assertEqual(redone.lines[-1]["restarts"], 1)
        self.assert_refused(self.end(waiting))
        self.clean()

    def test_guests_of_the_commit_queue(self) -> None:
        self.graph.query(UNIQUE)
        for u, one, other in [
            (10, WRITERS["mutation"], lambda u: mutation(op="insert", node="Real", set={"k": u, "u": u})),
            (20, WRITERS["statement"], WRITERS["label"]),
        ]:
            with open(self.path("G/branches/1/locks"), "rb") as locks:  # a writer that finds company joins the queue
                fcntl.lockf(locks, fcntl.LOCK_SH, 1, ADMISSION)
                writers = [self.begin(one(u), "prepare.after_pin")]
            writers += [self.begin(write, "publish.after_line") for write in (other(u), one(u + 1), other(u + 1))]
            leader, twin, *pair = map(self.end, writers)
            won, lost = sorted(pair, key=lambda result: result.code)
            self.assert_refused(twin)
            self.assert_refused(lost)
            self.assertEqual(won.lines[-1]["commit"]["generation"], leader.lines[-1]["commit"]["generation"])
        self.clean()

    def test_upserts_of_one_unique_value_make_one_node(self) -> None:
        self.graph.query(UNIQUE)
        for name, writer in some(WRITERS.items(), 2):
            value = next(self.numbers)
            self.assertEqual(self.race(mutation(op="upsert", node=":A", key={"u": value}), writer(value)).code, 0, name)
            self.assertEqual(len(self.graph.query("MATCH (n:A) RETURN n")), value + 1)
        self.assert_refused(
            self.race(mutation(op="delete", node=":A", key={"u": 0}), ("query", "MATCH (n:A {u: 0}) SET n.u = -1")),
            "WRITE_CONFLICT",
        )

    def test_a_required_property_of_relationships(self) -> None:
        self.graph.apply_schema({**SCHEMA, "edges": {"R": {"from": "Own", "to": "Own", "properties": {"w": "int64"}}}})
        self.graph.query("MATCH (n:Later {k: 0}) CREATE (n)-[:R]->(n)")
        edges = [mutation(op="insert", edge="Later_R_Later", **{"from": k, "to": k}) for k in (1, 2)]
        self.assert_refused(self.race(edges[0], WRITERS["label"](1)), "CONSTRAINT_NULL")
        self.assert_refused(self.race(WRITERS["label"](2), edges[1]), "CONSTRAINT_NULL")

    def test_the_intent_of_a_dead_load(self) -> None:
        self.graph.query(UNIQUE)
        waiting = self.begin(WRITERS["mutation"](7), "prepare.after_plan")
        rows = "Real=" + self.write("rows.csv", "k,u\n" + "".join(f"{i},{i}\n" for i in range(17000)))
        self.finish(self.start("load", "G", rows, env={"SLUICE_FAILPOINT": "arm.after=killpool"}))
        self.assert_refused(self.end(waiting))
        self.assertEqual(self.graph.count("Real"), 17000)

    def test_a_cardinality_across_types(self) -> None:
        edge = {"from": "Own", "to": "Own", "properties": {}, "cardinality": {"out": "0..1", "in": "0..*"}}
        self.graph.apply_schema({**SCHEMA, "edges": {"BOSS": edge}})
        self.graph.query("MATCH (n:Later {k: 0}) CREATE (a:A {u: 0}), (a)-[:BOSS]->(n)")
        label, second = WRITERS["label"](0), ("query", "MATCH (a:A) WHERE NOT a:Later CREATE (a)-[:BOSS]->(a)")
        own = self.rows("Own")[0]["_id"]
        self.assert_refused(
            self.race(mutation(op="insert", edge="BOSS", **{"from": own, "to": own}), label), "CONSTRAINT_CARDINALITY"
        )
        self.graph.query("MATCH (n:Later) REMOVE n:A")
        self.assert_refused(self.race(label, second), "CONSTRAINT_CARDINALITY")
        self.clean()


if __name__ == "__main__":
    main()
