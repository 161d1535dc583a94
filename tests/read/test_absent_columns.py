#!/usr/bin/env python3
"""Properties that are newer than a fragment, dropped or restored, as runs, diffs, the feed and merges see them.

wrong-runs.tar.xz holds two graphs that release 0.2.0 wrote, each with the row id=1, v=7, w=8 of P:

    incomplete   load; add t with default 1 and unique (t, v); index
    stale        load; add unique (v); index; revert to the load; add unique (w)
"""

import json
import os
import tarfile
from typing import Any

from support.program import ProgramTest, main

Json = dict[str, Any]
ONE = {"type": "int64", "default": 1}


def schema(unique: tuple[list[str], ...] = (), checks: Json | None = None, **properties: Any) -> Json:
    node = {"key": "id", "properties": {"id": "int64", **properties}, "unique": unique, "checks": checks or {}}
    return {"nodes": {"P": node}}


class Case(ProgramTest):
    def start_with(self, rows: str, **properties: Any) -> None:
        self.init(schema(**properties))
        self.load("P=" + self.write("p.csv", rows))

    def apply(self, document: Json, branch: str = "main") -> None:
        self.done("schema", "apply", "G", self.write("next.json", document), "--allow-data-loss", "--branch", branch)

    def mutate(self, branch: str, op: str, key: int, **values: Any) -> None:
        record = {"op": op, "node": "P", "key": key, **({"set": values} if op != "delete" else {})}
        self.done("mutate", "G", self.write("m.jsonl", record), "--branch", branch)

    def assert_taken(self, graph: str, **values: int) -> None:
        """Row 1 is found by its unique value, and no writer may take that value."""
        where = " and ".join(f"{name} = {value}" for name, value in values.items())
        self.assertEqual([row["id"] for row in self.rows("P", graph, "--where", where)], [1])
        record = self.write("m.jsonl", {"op": "insert", "node": "P", "set": {"id": 2, **values}})
        rows = "P=" + self.write("twin.jsonl", {"id": 2, **values})
        for words in (("mutate", graph, record), ("load", graph, rows)):
            self.assertEqual(self.refused(4, *words, "--json").error["code"], "CONSTRAINT_UNIQUE")


class Runs(Case):
    def unpack(self) -> None:
        with tarfile.open(os.path.join(os.path.dirname(__file__), "wrong-runs.tar.xz")) as archive:
            archive.extractall(self.folder)

    def test_index_covers_rows_that_are_older_than_a_unique_property(self) -> None:
        self.start_with("id,v\n1,7\n", v="int64?")
        self.apply(schema((["t", "v"],), v="int64?", t=ONE))
        self.done("index", "G")
        self.assert_taken("G", t=1, v=7)
        self.clean()

    def test_an_incomplete_run_is_bypassed_reported_and_replaced(self) -> None:
        self.unpack()
        self.assert_taken("incomplete", t=1, v=7)
        for options in ((), ("--quick",)):
            result = self.refused(6, "verify", "incomplete", *options)
            self.assertRegex(
                result.out, r"^tables/64/keys/\S+\.u0\.run, of P: does not have the unique values[^\n]*\n$"
            )
            self.assertIn("`sluice index incomplete` replaces", result.err)
        self.done("index", "incomplete")
        self.clean("incomplete")
        self.assert_taken("incomplete", t=1, v=7)

    def test_a_run_that_is_rightly_empty_stays(self) -> None:
        self.start_with("id,v\n1,\n", v="int64?")
        self.apply(schema((["t", "v"],), v="int64?", t=ONE))
        self.done("index", "G")
        self.clean()
        before = self.done("log", "G", "--json").out
        self.done("index", "G")
        self.assertEqual(self.done("log", "G", "--json").out, before)

    def test_a_run_of_another_tuple_is_reported_and_replaced(self) -> None:
        self.unpack()
        self.assertIn("does not have the unique values", self.refused(6, "verify", "stale").out)
        self.done("index", "stale")
        self.clean("stale")
        self.assert_taken("stale", w=8)

    def revert_a_unique_constraint(self, branch: str) -> None:
        self.start_with("id,v,w\n1,7,8\n", v="int64?", w="int64?")
        self.apply(schema((["v"],), v="int64?", w="int64?"))
        self.done("index", "G")
        self.done("branch", "create", "G", "side")
        self.done("revert", "G", "--to", "2", "--branch", branch)
        self.apply(schema((["w"],), v="int64?", w="int64?"), branch)

    def test_a_constraint_does_not_inherit_the_runs_of_a_reverted_one(self) -> None:
        self.revert_a_unique_constraint("main")
        self.assert_taken("G", w=8)
        self.clean()

    def test_nor_does_it_through_a_fast_forward(self) -> None:
        self.revert_a_unique_constraint("side")
        self.done("merge", "G", "side")
        self.assert_taken("G", w=8)
        self.clean()


class Changes(Case):
    def feed(self, since: str) -> list[Json]:
        return list(self.done("changes", "G", "--since", since).lines)

    def test_a_restored_property_updates_its_rows(self) -> None:
        self.start_with("id,v\n1,7\n2,\n", v="int64?")
        self.apply(schema())
        self.done("revert", "G", "--to", "2")
        _, update, _ = self.feed("3")
        self.assertEqual([update[part] for part in ("key", "before", "after")], [1, {"v": None}, {"v": 7}])
        self.assertEqual([line["key"] for line in self.done("diff", "G", "3", "4", "--keys", "--json").lines], [1])

    def test_a_diff_finds_such_values_in_rows_that_no_commit_touched(self) -> None:
        self.start_with("id,v\n" + "".join(f"{i},{i}\n" for i in range(3000)), v="int64?")
        self.apply(schema())
        self.done("optimize", "G", "--compress")
        self.assertEqual(len(self.done("diff", "G", "4", "2", "--keys", "--json").lines), 3000)

    def test_an_update_shows_the_initial_value_as_the_old_one(self) -> None:
        self.start_with("id\n1\n")
        self.done("branch", "create", "G", "side")
        self.apply(schema(t={"type": "int64?", "default": 1}), "side")
        self.mutate("side", "update", 1, t=None)
        self.done("merge", "G", "side")
        _, update, _ = self.feed("2")
        self.assertEqual((update["before"], update["after"]), ({"t": 1}, {"t": None}))

    def test_a_property_is_added_with_the_default_that_old_rows_get(self) -> None:
        self.start_with("id\n1\n")
        self.done("branch", "create", "G", "side")
        self.apply(schema(t=ONE, u="int64?"), "side")
        self.apply(schema(t={**ONE, "default": 2}, u={"type": "int64?", "default": 3}), "side")
        self.done("merge", "G", "side")
        added, changed, commit = self.feed("2")
        self.assertEqual(self.rows("P"), [{"id": 1, "t": 1, "u": None}])
        self.assertEqual(added["after"]["nodes"]["P"]["properties"], {"id": "int64", "t": ONE, "u": "int64?"})
        self.assertEqual(changed["before"], added["after"])
        self.assertEqual(changed["after"], json.loads(self.done("schema", "show", "G").out))
        self.assertEqual(self.feed(added["cursor"]), [changed, commit])


class Merges(Case):
    def setUp(self) -> None:
        super().setUp()
        self.start_with("id,v\n1,99\n2,1\n3,\n", v="int64?")
        self.done("branch", "create", "G", "side")

    def conflicts(self) -> list[tuple[str, Any]]:
        document = self.refused(3, "merge", "G", "side", "--json").lines[0]
        return [(conflict["kind"], conflict["key"]) for conflict in document["conflicts"]]

    def merged(self, column: str) -> dict[int, Any]:
        self.done("merge", "G", "side")
        self.clean()
        return {row["id"]: row[column] for row in self.rows("P")}

    def test_deleted_rows_do_not_fail_a_new_check(self) -> None:
        self.mutate("side", "delete", 1)
        self.mutate("side", "delete", 3)
        self.apply(schema(checks={"v": {"max": 10}}, v="int64"), "side")
        self.mutate("main", "upsert", 4, v=11)
        self.assertEqual(self.conflicts(), [("value", 4)])
        self.mutate("main", "update", 4, v=10)
        self.assertEqual(self.merged("v"), {2: 1, 4: 10})

    def fill(self, added: Any) -> None:
        self.apply(schema(v="int64?", t=added), "side")
        for key in (1, 2, 3):
            self.mutate("side", "update", key, t=key)

    def test_a_property_that_was_filled_and_then_required_merges(self) -> None:
        self.fill("int64?")
        self.apply(schema(v="int64?", t="int64"), "side")
        self.mutate("main", "upsert", 4, v=4)
        self.assertEqual(self.conflicts(), [("schema", None)])
        self.mutate("main", "delete", 4)
        self.mutate("main", "update", 1, v=5)
        self.assertEqual(self.merged("t"), {1: 1, 2: 2, 3: 3})

    def test_a_later_default_does_not_fill_the_rows_of_the_target(self) -> None:
        self.fill("int64?")
        self.apply(schema(v="int64?", t=ONE), "side")
        self.mutate("main", "upsert", 4, v=4)
        self.assertEqual(self.conflicts(), [("value", 4)])

    def test_an_initial_value_must_pass_later_checks(self) -> None:
        self.fill({**ONE, "default": 99})
        self.apply(schema(checks={"t": {"max": 10}}, v="int64?", t=ONE), "side")
        self.mutate("main", "upsert", 4, v=4)
        self.assertEqual(self.conflicts(), [("value", 4)])


if __name__ == "__main__":
    main()
