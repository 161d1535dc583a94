"""Changes of keys and property types: the rewritten rows, and diffs, feeds, reverts and merges across the change."""

import json
import random
import tempfile
import unittest
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.program import main, seed_of_run

import support.package  # noqa: F401

import sluice  # noqa: E402

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "mail": "string", "age": "int64?"}},
        "Q": {"key": "id", "properties": {"id": "int64"}},
    },
    "edges": {
        "K": {"from": "P", "to": "P", "properties": {"w": "int64"}},
        "L": {"from": "Q", "to": "P", "properties": {}, "key": []},
    },
}
ROWS = {
    "P": [{"id": 1, "mail": "a", "age": 30}, {"id": 2, "mail": "b", "age": None}, {"id": 3, "mail": "c", "age": 50}],
    "Q": [{"id": 7}, {"id": 8}],
    "K": [{"from": 1, "to": 2, "w": 5}, {"from": 2, "to": 1, "w": 6}],
    "L": [{"from": 7, "to": 1}],
}
Edit = Callable[[dict[str, Any]], Any]


def retype(name: str, to: str, type: str = "P") -> Edit:
    return lambda types: types[type]["properties"].update({name: to})


def rekey(type: str, key: Any) -> Edit:
    return lambda types: types[type].pop("key") if key is None else types[type].update(key=key)


def insert(type: str, **values: Any) -> dict[str, Any]:
    return {"op": "insert", "node": type, "set": values}


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        self.graph = self.make(SCHEMA, ROWS)

    def tearDown(self) -> None:
        self.assertEqual(self.graph.verify()["problems"], [])

    def make(self, schema: Any, rows: Any) -> sluice.Graph:
        graph = self.enterContext(sluice.Graph.create(tempfile.mkdtemp(dir=self.folder), schema))
        if rows:
            graph.load(rows)
        return graph

    def apply(self, *edits: Edit, branch: str | None = None, **options: Any) -> sluice.Receipt:
        schema = self.graph.schema(branch=branch)
        for edit in edits:
            edit({**schema["nodes"], **schema.get("edges", {})})
        return self.graph.apply_schema(schema, branch=branch, **options)

    def refused(self, text: str, *edits: Edit) -> None:
        head = self.graph.log(limit=1)
        with self.assertRaises(sluice.SluiceError) as raised:
            self.apply(*edits)
        self.assertRegex(raised.exception.text, text)
        self.assertEqual(self.graph.log(limit=1), head)

    def rows(self, type: str, **place: Any) -> list[tuple[Any, ...]]:
        return sorted((tuple(row.values()) for row in self.graph.to_arrow(type, **place).to_pylist()), key=repr)

    def content(self, **place: Any) -> dict[str, Any]:
        return {type: self.rows(type, **place) for type in ROWS}


class Values(Case):
    EXACT = [
        ("int64", [0, -5, 2**53], "float64", [0.0, -5.0, 2.0**53]),
        ("int64", [2**60], "float64", [2.0**60]),
        ("float64", [3.0, -0.0, 2.0**60], "int64", [3, 0, 2**60]),
        ("int64", [7], "int32", [7]),
        ("int64", [-7], "string", ["-7"]),
        ("string", ["12", "1e3", "4.0"], "uint64", [12, 1000, 4]),
        ("string", ["1.50", "-2e-3"], "float64", [1.5, -0.002]),
        ("float64", [0.5], "float32", [0.5]),
        ("float64", [9.99], "decimal(5,2)", ["9.99"]),
        ("decimal(5,2)", ["9.90"], "float64", [9.9]),
        ("decimal(5,2)", ["9.90"], "decimal(4,1)", ["9.9"]),
        ("string", ["true"], "bool", [True]),
        ("date", ["2026-01-31"], "timestamp", ["2026-01-31T00:00:00Z"]),
        ("timestamp", ["1960-01-31T00:00:00Z"], "date", ["1960-01-31"]),
        ("list<int64>", [[1, None], []], "list<string>", [["1", None], []]),
        ("list<float64>", [[0.5, 2]], "vector<2>", [[0.5, 2.0]]),
        ("string", ['{"a": 1}'], "json", [{"a": 1}]),
        ("date", ["2026-01-31"], "json", ["2026-01-31"]),
        ("string", ["[1.5, 2]"], "list<float64>", [[1.5, 2.0]]),
    ]
    INEXACT = [
        ("int64", 2**53 + 1, "float64"),
        ("int64", 2**24 + 1, "float32"),
        ("float64", 1.5, "int64"),
        ("int64", 2**31, "int32"),
        ("int64", -1, "uint64"),
        ("string", "007", "int64"),
        ("string", "", "int64"),
        ("string", "0.12345678901234567890", "float64"),
        ("float64", 0.123456789012, "float32"),
        ("float64", 1e300, "float32"),
        ("float64", 9.999, "decimal(5,2)"),
        ("timestamp", "2026-01-31T10:00:00Z", "date"),
        ("int64", 2, "bool"),
        ("list<float64>", [1.0], "vector<2>"),
        ("list<float64>", [1.0, None], "vector<2>"),
        ("list<string>", ["x"], "list<int64>"),
        ("string", "null", "json"),
        ("string", "1e-400", "float64"),
    ]

    def test_values_convert_exactly_or_nothing_changes(self) -> None:
        cases = [*self.EXACT, *((old, [value], new, None) for old, value, new in self.INEXACT)]
        self.graph = self.make(
            {
                "nodes": {
                    "P": {
                        "key": "id",
                        "properties": {"id": "int64", **{f"c{i}": case[0] + "?" for i, case in enumerate(cases)}},
                    }
                }
            },
            {
                "P": [
                    {"id": row, **{f"c{i}": case[1][row] for i, case in enumerate(cases) if row < len(case[1])}}
                    for row in range(4)
                ]
            },
        )
        for i, (_, values, new, expected) in enumerate(cases):
            if expected is None:
                with self.subTest(values=values, new=new):
                    self.refused(f"^P 0: its c{i}, .* does not convert exactly", retype(f"c{i}", new + "?"))
        done = self.apply(*(retype(f"c{i}", case[2] + "?") for i, case in enumerate(self.EXACT)))
        found = [self.graph.get("P", row) for row in range(4)]
        for i, (*_, expected) in enumerate(self.EXACT):
            self.assertEqual(
                json.dumps([row[f"c{i}"] for row in found]), json.dumps(expected + [None] * (4 - len(expected)))
            )
        self.assertEqual(self.graph.diff(done.generation - 1, done.generation), [])

    def test_constraints_hold_for_the_converted_values(self) -> None:
        self.graph.mutate(
            [
                {"op": "update", "node": "P", "key": key, "set": {"mail": mail}}
                for key, mail in ((1, "1.5"), (2, "1.50"), (3, "9"))
            ]
        )
        self.apply(lambda types: types["P"].update(unique=[["mail"]]))
        self.refused("P 2: it has the unique value of P 1", retype("mail", "float64"))
        self.refused("share 1.5", retype("mail", "float64"), rekey("P", "mail"), lambda types: types["P"].pop("unique"))
        self.refused(
            "P 3: .*age", retype("age", "float64?"), lambda types: types["P"].update(checks={"age": {"max": 40}})
        )
        self.refused("P 2: its age is null", retype("age", "float64"))

    def test_an_index_follows_its_property(self) -> None:
        self.apply(lambda types: types["P"].update(indexes={"by_age": {"kind": "sorted", "on": "age"}}))
        self.apply(retype("age", "string?"))
        self.assertEqual(self.graph.to_arrow("P", where="age = '30'").column("id").to_pylist(), [1])
        self.assertIn("by_age", self.graph.schema()["nodes"]["P"]["indexes"])
        self.refused("age", retype("age", "json?"))


class Keys(Case):
    def test_edges_get_a_key_if_they_satisfy_it(self) -> None:
        self.graph.load({"K": [{"from": 1, "to": 2, "w": 9}]})
        self.refused(r"^K 1 -> 2 in row \d+, K 1 -> 2 in row \d+ share \[1,2\]", rekey("K", []))
        ids = self.rows("K", columns=["_row_id", "w"])
        self.apply(rekey("K", ["w"]))
        self.assertEqual(self.rows("K", columns=["_row_id", "w"]), ids)
        self.graph.load({"K": [{"from": 1, "to": 2, "w": 9}]}, mode="delete")
        self.apply(rekey("K", []))
        self.assertEqual(self.graph.load({"K": [{"from": 1, "to": 2, "w": 0}]}, mode="upsert").updated, 1)
        self.assertEqual(self.rows("K"), [(1, 2, 0), (2, 1, 6)])

    def test_edges_follow_the_key_of_their_nodes(self) -> None:
        for edit, first, second in (
            (rekey("P", "mail"), "a", "b"),
            (rekey("P", ["mail", "id"]), ["a", 1], ["b", 2]),
            (retype("id", "string"), ["a", "1"], ["b", "2"]),
            (rekey("P", None), None, None),
            (rekey("P", "id"), "1", "2"),
            (retype("id", "int32"), 1, 2),
        ):
            self.apply(edit, allow=() if first else "rule-dropped")
            self.assertEqual(self.graph.verify()["problems"], [])
            self.assertEqual(
                [tuple(row) for row in self.graph.query("MATCH (:Q)-[:L]->(a)-[k:K]->(b) RETURN a.mail, k.w, b.mail")],
                [("a", 5, "b")],
            )
            if first:
                self.assertEqual([each.key for each in self.graph.neighbors("P", first, edge="K")], [second])
        self.assertEqual(self.content(), self.content(at=2))

    def test_a_key_is_not_removed_unasked(self) -> None:
        def unique(*names: str) -> Edit:
            return lambda types: types["P"].update(unique=[list(names)])

        for is_open in (False, True):
            self.graph = self.make({**SCHEMA, "open": is_open}, ROWS)
            self.refused("the key of P", rekey("P", None))
            self.refused("the key of P", rekey("P", None), retype("id", "string"))
            self.refused("the key of P", rekey("P", None), unique("id", "mail"))
            self.refused("the key of L", rekey("L", None))
            self.apply(rekey("P", None), unique("id"))
            with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_UNIQUE"):
                self.graph.load({"P": ROWS["P"][:1]})
            self.apply(rekey("L", None), allow="rule-dropped")

    def test_a_key_that_the_rows_do_not_satisfy_is_refused(self) -> None:
        self.refused("P 2: its age is null|K . -> .: one of its nodes", retype("age", "int64"), rekey("P", "age"))
        self.graph.mutate([insert("P", id=4, mail="a"), insert("P", id=5, mail="x" * 1021)])
        self.refused('^P 1, P 4 share "a": .* 2 rows', rekey("P", "mail"))
        self.refused("^P 5: .* longer than 1024", rekey("P", ["id", "mail"]))
        self.graph.mutate([{"op": "delete", "node": "P", "key": key} for key in (4, 5)])
        self.refused(
            "P.id is dropped, with 3 values", rekey("P", "mail"), lambda types: types["P"]["properties"].pop("id")
        )


class History(Case):
    def test_a_diff_lists_only_real_changes(self) -> None:
        before = self.content()
        self.apply(rekey("P", "mail"), rekey("K", []), retype("age", "string?"))
        self.graph.mutate([{"op": "update", "node": "P", "key": "c", "set": {"age": "old"}}])
        self.assertEqual(
            [change[:5] for change in self.graph.diff(2, 4)],
            [("update", "P", {"key": "c"}, {"age": 50}, {"age": "old"})],
        )
        self.assertEqual(self.content(at=2), before)
        self.assertEqual(self.graph.revert(2).updated, 1)
        self.assertEqual(self.content(), before)
        self.assertEqual(self.graph.get("P", 3)["age"], 50)

    def test_a_revert_of_only_a_key_restores_its_files(self) -> None:
        self.apply(rekey("P", "mail"))
        self.graph.revert(2)
        self.assertEqual((self.graph.get("P", 2)["mail"], self.rows("L")), ("b", [(7, 1)]))

    def test_a_replica_can_follow_the_feed(self) -> None:
        chance, replica = random.Random(seed_of_run()), {type: {} for type in ROWS}
        edits = [
            rekey("P", "mail"),
            rekey("P", "id"),
            rekey("P", ["id", "mail"]),
            rekey("K", []),
            rekey("K", ["w"]),
            retype("age", "string?"),
            retype("age", "int64?"),
            retype("id", "string"),
            retype("id", "int64"),
        ]
        for step in range(12):
            if step % 4 == 3:
                self.graph.revert(chance.randrange(2, self.graph.log(limit=1)[0].generation + 1))
            else:
                self.apply(*chance.sample(edits, 2))
        with self.graph.changes() as feed:
            for change in feed.read():
                name = json.dumps(change.name)
                if change.change == "insert":
                    self.assertNotIn(name, replica[change.type])
                    replica[change.type][name] = change.after
                elif change.change == "update":
                    replica[change.type][name].update(change.after)
                elif change.change == "delete":
                    self.assertEqual(replica[change.type].pop(name), change.before)
                elif change.change == "commit":
                    for type, rows in replica.items():
                        stored = [
                            [list(value.values()) if isinstance(value, dict) else value for value in row]
                            for row in self.rows(type, at=change.commit)
                        ]
                        self.assertEqual(
                            Counter(repr(list(row.values())) for row in rows.values()), Counter(map(repr, stored))
                        )


class Merges(Case):
    def setUp(self) -> None:
        super().setUp()
        self.graph.create_branch("b")

    def conflicts(self, text: str = "changed a key", **options: Any) -> None:
        for source, target in (("b", "main"), ("main", "b")):
            with self.assertRaises(sluice.MergeConflict) as raised:
                self.graph.merge(source, into=target, **options)
            self.assertIn(text, raised.exception.conflicts[0].text)

    def merged(self) -> dict[str, Any]:
        """The result, which is the same in both directions."""
        self.graph.create_branch("c", "b")
        self.graph.merge("main", into="c")
        self.graph.merge("b")
        self.assertEqual(
            (self.content(), self.graph.schema()), (self.content(branch="c"), self.graph.schema(branch="c"))
        )
        return self.content()

    def test_a_fast_forward_takes_the_rewritten_rows(self) -> None:
        self.apply(rekey("P", "mail"), branch="b")
        self.assertEqual(self.graph.merge("b").outcome, "fast-forward")
        self.assertEqual(self.rows("L"), [(7, "a")])

    def test_other_tables_merge_beside_a_rewritten_one(self) -> None:
        self.apply(rekey("P", "mail"), retype("age", "string?"), branch="b")
        self.graph.mutate([insert("P", id=4, mail="d"), insert("Q", id=10)], branch="b")
        self.graph.mutate([insert("Q", id=9)])
        self.assertEqual(
            self.merged(),
            {
                "P": [(1, "a", "30"), (2, "b", None), (3, "c", "50"), (4, "d", None)],
                "L": [(7, "a")],
                "Q": [(10,), (7,), (8,), (9,)],
                "K": [("a", "b", 5), ("b", "a", 6)],
            },
        )
        self.assertEqual(self.graph.get("P", "d")["id"], 4)

    def test_changed_rows_conflict_until_both_branches_have_the_schema(self) -> None:
        self.apply(retype("age", "float64?"), rekey("K", []), branch="b")
        self.graph.mutate(
            [
                {"op": "update", "node": "P", "key": 1, "set": {"age": None}},
                {"op": "insert", "edge": "K", "from": 3, "to": 3, "set": {"w": 0}},
            ]
        )
        self.conflicts(on_conflict="theirs")
        self.apply(retype("age", "float64?"), rekey("K", []))
        merged = self.merged()
        self.assertEqual((merged["P"][0], merged["K"][2]), ((1, "a", None), (3, 3, 0)))

    def test_rows_that_both_have_changed_merge_across_a_type(self) -> None:
        for branch, key in (("main", 4), ("b", 5)):
            self.apply(retype("age", "string?"), branch=branch)
            self.graph.mutate([insert("P", id=key, mail="x")], branch=branch)
        self.assertEqual([row[0] for row in self.merged()["P"]], [1, 2, 3, 4, 5])

    def test_a_constraint_of_the_other_branch_is_not_bypassed(self) -> None:
        self.apply(retype("age", "string?"), branch="b")
        self.graph.mutate([insert("P", id=4, mail="a")], branch="b")
        self.apply(lambda types: types["P"].update(unique=[["mail"]]))
        self.conflicts("unique value")

    def test_no_edge_loses_its_node(self) -> None:
        edge, deletion = (
            {"op": "insert", "edge": "K", "from": 3, "to": 3, "set": {"w": 0}},
            {"op": "delete", "node": "P", "key": 3},
        )
        for name, edit, here, there in (
            ("x", rekey("K", []), edge, deletion),
            ("y", retype("age", "string?"), deletion, edge),
        ):
            for branch, change in ((name + "1", here), (name + "2", there)):
                self.graph.create_branch(branch)
                self.graph.mutate([change], branch=branch)
            self.apply(edit, branch=name + "1")
            for source, target in ("12", "21"):
                with self.assertRaises(sluice.MergeConflict):
                    self.graph.merge(name + source, into=name + target)

    def test_a_retype_by_a_statement_does_not_restore_a_dropped_constraint(self) -> None:
        self.graph = self.make(None, None)
        self.graph.query("CREATE CONSTRAINT FOR (n:N) REQUIRE n.x IS UNIQUE")
        self.graph.create_branch("b")
        self.graph.create_branch("kept")
        self.graph.query("CREATE (:N {x: 1})", branch="b")
        (constraint,) = self.graph.query("SHOW CONSTRAINTS")
        self.graph.query(f"DROP CONSTRAINT `{constraint[0]}`")
        self.graph.query("CREATE (:M)", branch="kept")
        self.graph.create_branch("c", "b")
        for source, target in (("b", "kept"), ("main", "c"), ("b", "main")):
            self.graph.merge(source, into=target)
            self.assertEqual(
                self.graph.schema(branch=target)["nodes"]["N"].get("unique"), [["x"]] if target == "kept" else None
            )


if __name__ == "__main__":
    main()
