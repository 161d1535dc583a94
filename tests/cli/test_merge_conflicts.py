#!/usr/bin/env python3
"""What a merge conflict shows and advises, and schema changes in criss-cross histories."""

from support.program import ProgramTest, main


def schema(unique=(), **properties):
    return {"nodes": {"P": {"key": "id", "properties": {"id": "int64", **properties}, "unique": list(unique)}}}


class Conflicts(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(schema(v="string?"))
        self.put("main", 1, "old")
        self.done("branch", "create", "G", "b")

    def put(self, branch, key, value):
        self.write("m.jsonl", {"op": "upsert", "node": "P", "key": key, "set": {"v": value}})
        self.done("mutate", "G", "m.jsonl", "--branch", branch)

    def apply(self, branch, **parts):
        self.write("s.json", schema(**parts))
        self.done("schema", "apply", "G", "s.json", "--branch", branch, "--allow-data-loss")

    def values(self, *words):
        conflicts = self.refused(3, "merge", "G", "b", "--json", *words).lines[0]["conflicts"]
        return {conflict["key"]: conflict["values"] for conflict in conflicts}

    def cross(self):
        self.done("branch", "create", "G", "before")
        self.done("merge", "G", "b")
        self.done("merge", "G", "before", "--into", "b", "--delete-source")

    def test_values_distinguish_null_from_absent(self):
        self.put("main", 1, None)
        self.put("b", 1, "a\nb")
        self.assertEqual(self.values(), {1: {"base": "old", "ours": None, "theirs": "a\nb"}})
        self.assertIn('  values: base "old", ours null, theirs "a\\nb"\n', self.refused(3, "merge", "G", "b").out)
        self.done("mutate", "G", self.write("m.jsonl", {"op": "delete", "node": "P", "key": 1}))
        self.assertEqual(self.values(), {1: {"base": {"id": 1, "v": "old"}, "theirs": {"id": 1, "v": "a\nb"}}})

    def restore(self, *records, optimize_first=False):
        """Main drops P.v and E and restores them. Branch c begins in between, and commits the records."""
        full = {**schema(v="string?", w="int64?"), "edges": {"E": {"from": "P", "to": "P"}}}
        self.done("schema", "apply", "G", self.write("s.json", full))
        self.put("main", 3, "three")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "insert", "edge": "E", "from": 1, "to": 1}))
        self.done("checkpoint", "create", "G", "full")
        self.apply("main", w="int64?")
        if optimize_first:
            self.done("optimize", "G")
        self.done("branch", "create", "G", "c")
        self.done("revert", "G", "--to", "full")
        for record in records:
            self.done("mutate", "G", self.write("m.jsonl", record), "--branch", "c")

    def merges_restored(self, **how):
        self.restore({"op": "insert", "node": "P", "key": 2}, **how)
        self.done("branch", "create", "G", "d")
        for source, target in ("c", "d"), ("main", "c"):
            self.done("merge", "G", source, "--into", target)
            self.assertEqual({row["id"]: row["v"] for row in self.rows("P", "G", "--branch", target)},
                             {1: "old", 2: None, 3: "three"})
            self.assertEqual(len(self.rows("E", "G", "--branch", target)), 1)
        self.clean()

    def test_what_a_revert_restored_merges_with_a_side_that_left_it_alone(self):
        self.merges_restored()

    def test_what_a_revert_restored_merges_after_its_remains_were_compacted(self):
        self.merges_restored(optimize_first=True)

    def test_what_a_revert_restored_conflicts_with_a_side_that_disturbed_it(self):
        self.restore({"op": "delete", "node": "P", "key": 1}, {"op": "update", "node": "P", "key": 3, "set": {"w": 1}})
        for optimized in False, True:
            if optimized:
                self.done("optimize", "G", "--branch", "c")
            for words in ("c",), ("main", "--into", "c"):
                conflicts = self.refused(3, "merge", "G", *words, "--json").lines[0]["conflicts"]
                self.assertCountEqual([(one["kind"], one["type"], one["property"]) for one in conflicts],
                                      [("schema", "P", "v"), ("schema", "E", None)])
        self.apply("main", w="int64?")
        self.done("merge", "G", "c")
        self.clean()

    def widen_and_revert(self, *branches):
        """Branch c begins while P.n is wide, with a value that needs that."""
        self.apply("main", v="string?", n={"type": "int32?", "default": 5})
        self.update("main", n=1)
        self.done("checkpoint", "create", "G", "narrow")
        self.apply("main", v="string?", n={"type": "int64?", "default": 5})
        self.update("main", n=2**32 + 1)
        self.done("branch", "create", "G", "c")
        for branch in branches:
            self.done("revert", "G", "--to", "narrow", "--branch", branch)

    def update(self, branch, **values):
        self.write("m.jsonl", {"op": "update", "node": "P", "key": 1, "set": values})
        self.done("mutate", "G", "m.jsonl", "--branch", branch)

    def test_a_widening_that_one_side_reverted_stays_but_its_values_merge(self):
        self.widen_and_revert("main")
        self.update("c", v="new")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "insert", "node": "P", "set": {"id": 2, "n": 2**40}}),
                  "--branch", "c")
        self.done("branch", "create", "G", "d")
        for source, target in ("c", "d"), ("main", "c"):
            self.done("merge", "G", source, "--into", target)
            self.assertCountEqual(self.rows("P", "G", "--branch", target),
                                  [{"id": 1, "v": "new", "n": 1}, {"id": 2, "v": None, "n": 2**40}])
        self.clean()

    def test_a_reverted_widening_of_an_empty_type_stays_but_a_narrowing_conflicts(self):
        self.done("mutate", "G", self.write("m.jsonl", {"op": "delete", "node": "P", "key": 1}))
        self.apply("main", v="string?", n="int32?")
        self.done("checkpoint", "create", "G", "narrow")
        self.apply("main", v="string?", n="int64?")
        self.done("checkpoint", "create", "G", "wide")
        for branch in "reverted", "narrowed":
            self.done("branch", "create", "G", branch)
            self.done("revert", "G", "--to", "narrow", "--branch", branch)
        self.done("revert", "G", "--to", "wide", "--branch", "narrowed")
        self.apply("narrowed", v="string?", n="int32?")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "insert", "node": "P", "set": {"id": 2, "n": 2**40}}))
        self.assertIn("does not convert exactly to int32", self.refused(3, "merge", "G", "narrowed").out)
        self.done("merge", "G", "reverted")
        self.assertEqual(self.rows("P", "G"), [{"id": 2, "v": None, "n": 2**40}])
        self.clean()

    def test_a_conflict_shows_a_base_value_that_is_wider_than_both_sides(self):
        self.widen_and_revert("main", "c")
        self.update("c", n=7)
        (conflict,) = self.refused(3, "merge", "G", "c", "--json").lines[0]["conflicts"]
        self.assertEqual(conflict["values"], {"base": 2**32 + 1, "ours": 1, "theirs": 7})

    def test_an_edge_without_a_key_is_named_by_its_endpoints(self):
        self.write("s.json", {**schema(v="string?"), "edges": {"E": {"from": "P", "to": "P"}}})
        self.done("schema", "apply", "G", "s.json", "--branch", "b")
        self.put("b", 2, None)
        self.done("mutate", "G", self.write("m.jsonl", {"op": "insert", "edge": "E", "from": 2, "to": 1}),
                  "--branch", "b")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "delete", "node": "P", "key": 1}))
        self.assertIn("there is no P 1 (the edge from 2 to 1)", self.refused(3, "merge", "G", "b").out)

    def test_a_revert_does_not_revive_later_rows_or_values_that_were_dropped(self):
        full = {**schema(v="string?"), "edges": {"E": {"from": "P", "to": "P"}}}
        self.done("schema", "apply", "G", self.write("s.json", full))
        self.put("main", 1, None)
        self.done("checkpoint", "create", "G", "empty")
        self.put("main", 1, "later")
        self.done("mutate", "G", self.write("m.jsonl", {"op": "insert", "edge": "E", "from": 1, "to": 1}))
        self.apply("main")
        self.done("revert", "G", "--to", "empty")
        self.assertEqual(self.rows("P"), [{"id": 1, "v": None}])
        self.assertEqual(self.rows("E"), [])
        self.clean()

    def test_a_constraint_conflict_names_the_commits_of_its_row(self):
        self.apply("main", v="string?", unique=[["v"]])
        self.put("b", 2, "old")
        conflict = self.refused(3, "merge", "G", "b", "--json").lines[0]["conflicts"][0]
        head = self.done("log", "G", "--branch", "b", "--json").lines[0]["commit"]
        self.assertEqual((conflict["key"], conflict["ours"], conflict["theirs"]), (2, None, head))

    def test_negative_zero_is_a_change(self):
        self.apply("main", v="string?", x="float64?")
        for value in 0.0, -0.0:
            self.write("m.jsonl", {"op": "update", "node": "P", "key": 1, "set": {"x": value}})
            self.assertEqual(self.done("mutate", "G", "m.jsonl", "--json").document["updated"], 1)
        self.assertIn("-0", self.done("scan", "G", "P", "--format", "csv").out)

    def test_values_have_the_merged_type(self):
        self.apply("main", v="string?", x="float32?")
        self.done("merge", "G", "main", "--into", "b")
        self.apply("b", v="string?", x="float64?")
        self.update("main", x=0.1)
        self.update("b", x=0.2)
        self.assertEqual(self.values(), {1: {"base": None, "ours": 0.1, "theirs": 0.2}})

    def test_writes_to_a_dropped_property_are_discarded_only_on_request(self):
        self.apply("main")
        for key, value in ((1, "edit"), (2, "new"), (3, None)):
            self.put("b", key, value)
        expected = {1: {"base": "old", "theirs": "edit"}, 2: {"theirs": "new"}}
        self.assertEqual(self.values("--on-conflict", "theirs"), expected)
        self.done("merge", "G", "b", "--on-conflict", "ours")
        self.assertCountEqual(self.rows("P"), [{"id": 1}, {"id": 2}, {"id": 3}])

    def test_a_constraint_conflict_does_not_advise_on_conflict(self):
        self.apply("main", v="string?", unique=[["v"]])
        self.put("b", 2, "old")
        self.assertNotIn("--on-conflict", self.refused(3, "merge", "G", "b").err)

    def test_a_default_changed_back_after_a_mutual_merge_is_a_change(self):
        self.apply("main", v={"type": "string?", "default": "x"})
        self.put("b", 2, "new")
        self.cross()
        self.apply("main", v="string?")
        self.done("merge", "G", "main", "--into", "b", "--dry-run")
        self.apply("b", v={"type": "string?", "default": "y"})
        self.assertIn("changed its default", self.refused(3, "merge", "G", "b").out)
        self.done("gc", "G", "--keep", "1")
        self.assertIn("changed its default", self.refused(3, "merge", "G", "b").out)

    def test_a_row_restored_after_a_mutual_merge_conflicts_with_dropping_its_type(self):
        self.put("main", 1, "new")
        self.apply("b", v="string?", w="bool?")
        self.cross()
        self.put("main", 1, "old")
        self.write("s.json", {"nodes": {"Q": {"properties": {"q": "bool"}}}})
        self.done("schema", "apply", "G", "s.json", "--branch", "b", "--allow-data-loss")
        self.assertIn("changed its rows", self.refused(3, "merge", "G", "b").out)


if __name__ == "__main__":
    main()
