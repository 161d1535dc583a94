"""Merge rules for properties: their values, their precedence, their errors, and how a schema stores them."""

import decimal
import itertools
import os
import shlex
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

UNKNOWN = "which is unknown"
DAY = "date('2020-01-0%d')"
# The rule; the value in the base, the target and the source; the merged value, or a part of the conflict's text.
VALUES = (
    ("ours", "1", "2", "3", "2"),
    ("theirs", "1", "2", "'x'", "'x'"),
    ("theirs", "1", "2", "null", "null"),
    ("ours", "1", "1", "3", "3"),
    ("min", "1", "5", "3", "3"),
    ("max", "1", "5", "5.5", "5.5"),
    ("max", "9", "9", "3", "3"),
    ("min", "null", DAY % 2, DAY % 1, DAY % 1),
    ("min", "null", "datetime('2020-01-01T09:00Z')", *["datetime('2020-01-01T10:00+02:00')"] * 2),
    ("max", "'a'", "'b'", "'c'", "'c'"),
    ("max", "1", "2", "'x'", "!cannot compare"),
    ("max", "1.0", "2.0", "0.0 / 0", "!cannot compare"),
    ("max", "[1]", "[2]", "[3]", "!cannot compare"),
    ("min", "1", "2", "null", "!removed it"),
    ("sum", "1", "3", "6", "8"),
    ("sum", "1", "2", "2", "3"),
    ("sum", "5", "4", "4", "3"),
    ("sum", "null", "2", "2", "4"),
    ("sum", "1", "1", "1", "1"),
    ("sum", "1", "2", "1.5", "2.5"),
    ("sum", "0.5", "2", "3", "4.5"),
    ("sum", "1", "null", "null", "null"),
    ("sum", "1", "1", "null", "null"),
    ("sum", "1", "null", "2", "!removed it"),
    ("sum", "1", "2", "'x'", "!needs numbers"),
    ("sum", "1", "'x'", "'x'", "!needs numbers"),
    ("sum", "'x'", "1", "2", "!needs numbers"),
    ("sum", "9223372036854775805", *["9223372036854775806"] * 2, "9223372036854775807"),
    ("sum", "0", "9223372036854775807", "1", "!cannot hold"),
    ("sum", "0.0", "1e308", "1e308", "!cannot hold"),
)
# A declared type; the three values as text; their sum, or None if the type cannot hold it.
TYPED = (
    ("int32", "1", "2", "2", 3),
    ("int32", "0", "2147483647", "1", None),
    ("uint64", "18446744073709551613", *["18446744073709551614"] * 2, 2**64 - 1),
    ("uint64", "3", "1", "1", None),
    ("float32", "0.5", "1.5", "0.75", 1.75),
    ("float32", "0", "3e38", "3e38", None),
    ("decimal(38,2)", "0.10", "1" + "0" * 30 + ".20", "0.30", decimal.Decimal("1" + "0" * 30 + ".40")),
    ("decimal(3,2)", "0", "9.99", "0.01", None),
)


def declared(**node):
    properties = {"k": "int64", "n": "int64?", "s": "string?", "t": "string?"}
    return {"nodes": {"P": {"key": "k", "properties": properties, **node}}}


class RuleTest(ProgramTest):
    def create(self, schema=None, *statements):
        self.name = f"G{len(os.listdir(self.folder))}"
        self.graph = self.enterContext(sluice.Graph.create(self.path(self.name), schema or {"open": True}))
        for statement in statements:
            self.graph.query(statement)

    def merge(self, source, **options):
        """These tests assign their numbers, so they ask for every change to be added."""
        return self.graph.merge(source, allow="sum-doubtful", **options)

    def diverge(self, ours, theirs):
        self.graph.create_branch("side")
        self.graph.query(ours)
        self.graph.query(theirs, branch="side")

    def values(self, text="p.n", branch=None):
        return [tuple(row) for row in self.graph.query(f"MATCH (p) RETURN {text} ORDER BY p.k", branch=branch)]

    def conflicts(self, source="side", **options):
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.merge(source, **options)
        return caught.exception.conflicts

    def load(self, text, branch=None, mode="upsert", type="P"):
        self.graph.load({type: self.path(self.write("rows.csv", text))}, branch=branch, mode=mode)


class Values(RuleTest):
    def test_nodes_and_relationships_in_own_and_shared_types(self):
        rules = {f"v{i}": case[0] for i, case in enumerate(VALUES)}
        refused = {f"v{i}": case[4][1:] for i, case in enumerate(VALUES) if case[4][0] == "!"}
        expected = ", ".join(case[2] if case[4][0] == "!" else case[4] for case in VALUES)
        for own_types in "100", "0":
            with self.subTest(own_types=own_types), mock.patch.dict(os.environ, {"SLUICE_TEST_OWN_TYPES": own_types}):
                base, ours, theirs = (
                    "MERGE (p:P) MERGE (p)-[r:R]->(p) SET "
                    + ", ".join(f"{x}.v{i} = {case[side]}" for x in "pr" for i, case in enumerate(VALUES))
                    for side in (1, 2, 3)
                )
                self.create(None, base)
                self.diverge(ours, theirs)
                conflicts = self.conflicts(rules=rules)
                self.assertEqual(sorted(each.property for each in conflicts), sorted([*refused] * 2))
                for each in conflicts:
                    self.assertIn(refused[each.property], each.text)
                self.merge("side", rules=rules, on_conflict="ours-value")
                for x in "pr":
                    found = ", ".join(f"{x}.{name}" for name in rules)
                    row = self.graph.query(f"MATCH (p)-[r]->() RETURN [{found}], [{expected}]").single()
                    self.assertEqual(repr(row[0]), repr(row[1]))

    def test_declared_number_types(self):
        properties = {f"v{i}": case[0] for i, case in enumerate(TYPED)}
        self.create(declared(properties={"k": "int64", **properties}))
        for side, branch in (1, None), (2, None), (3, "side"):
            self.load(f"k,{','.join(properties)}\n1,{','.join(case[side] for case in TYPED)}\n", branch)
            if side == 1:
                self.graph.create_branch("side")
        rules = dict.fromkeys(properties, "sum")
        self.assertEqual(
            [(each.property, "cannot hold" in each.text) for each in self.conflicts(rules=rules)],
            [(f"v{i}", True) for i, case in enumerate(TYPED) if case[4] is None],
        )
        self.merge("side", rules=rules, on_conflict="ours-value")
        row = self.graph.get("P", 1, typed=True)
        for i, case in enumerate(TYPED):
            if case[4] is not None:
                self.assertEqual(row[f"v{i}"], case[4])

    def test_values_of_all_types_survive_beside_a_rule(self):
        cells = {
            "bool": ("true", "false"),
            "bytes": ("AAE=", "/w=="),
            "string": ('""', "x"),
            "float32": ("NaN", "0.1"),
            "timestamp": ("2020-01-01T00:00:00Z", "2021-01-01T00:00:00Z"),
            "json": ('"{""$date"":1}"', "18446744073709551616"),
            "list<string>": ("[]", '"[""a""]"'),
            "vector<2>": ('"[1,2]"', '"[0.1,4]"'),
        }
        properties = {f"v{i}": type + "?" for i, type in enumerate(cells)}
        self.create(declared(properties={"k": "int64", "n": "int64", **properties}))
        self.graph.create_branch("side")
        for side, branch in enumerate((None, "side")):
            rows = (f"{k},1,{','.join(pair[(side + k) % 2] for pair in cells.values())}\n" for k in (0, 1))
            self.load(f"k,n,{','.join(properties)}\n" + "".join(rows), branch)
        self.assertEqual(len(self.conflicts(rules={"n": "sum"})), 2 * len(cells))
        self.merge("side", rules={"n": "sum"}, on_conflict="theirs")
        theirs = self.rows("P", self.name, "--branch", "side")
        self.assertEqual(repr(self.rows("P", self.name)), repr([{**row, "n": 2} for row in theirs]))

    def test_a_widened_decimal(self):
        self.create(declared(properties={"k": "int64", "n": "decimal(3,2)"}))
        self.load("k,n\n1,1.25\n")
        self.graph.create_branch("side")
        self.graph.apply_schema(declared(properties={"k": "int64", "n": "decimal(9,2)"}))
        self.load("k,n\n1,100.25\n")
        self.load("k,n\n1,2.50\n", "side")
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.graph.get("P", 1, typed=True)["n"], decimal.Decimal("101.50"))

    def test_the_result_must_satisfy_checks_and_constraints(self):
        self.create(declared(checks={"n": {"max": 3}}), "CREATE (:P {k: 1, n: 1})")
        self.diverge("MATCH (p) SET p.n = 3", "MATCH (p) SET p.n = 2")
        self.assertEqual([each.kind for each in self.conflicts(rules={"n": "sum"})], ["value"])
        self.create(declared(unique=[["s"]]), "CREATE (:P {k: 1})")
        self.diverge("MATCH (p) SET p.s = 'a' CREATE (:P {k: 2, s: 'b'})", "MATCH (p) SET p.s = 'b'")
        self.assertEqual([each.kind for each in self.conflicts(rules={"s": "theirs"})], ["unique"])

    def test_keys_and_unique_values_are_never_added(self):
        schema = {"nodes": {**declared()["nodes"], "Q": {"key": "n", "properties": {"n": "int64"}}}}
        self.create(schema)
        self.diverge(*["CREATE (:P {k: 1, n: 2}), (:Q {n: 2})"] * 2)
        self.assertIn("is a key", self.refused(2, "merge", self.name, "side", "--rule", "k=sum").err)
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values(), [(4,), (2,)])
        self.create(None, "CREATE CONSTRAINT FOR (q:Q) REQUIRE q.n IS UNIQUE")
        self.diverge(*["MERGE (p:P {k: 1}) SET p.n = 2 MERGE (:Q {n: 2})"] * 2)
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values(), [(4,), (2,)])


class EqualChanges(RuleTest):
    def test_large_loads_in_workers_and_thin_fragments(self):
        node = declared()["nodes"]["P"]
        for borrows in "0", "1":
            with self.subTest(borrows=borrows), mock.patch.dict(os.environ, {"SLUICE_TEST_BORROW": borrows}):
                self.create({"nodes": {"P": node, "Q": node}})
                for type in "PQ":
                    self.load("k,n,s\n" + "".join(f"{k},1,text {k}\n" for k in range(3000)), type=type)
                self.graph.create_branch("side")
                for type, (branch, end) in itertools.product("PQ", ((None, 2500), ("side", 3000))):
                    self.load("k,n\n" + "".join(f"{k},2\n" for k in range(end)), branch, type=type)
                merged = self.done(
                    "merge",
                    "--allow=sum-doubtful",
                    self.name,
                    "side",
                    "--rule",
                    "n=sum",
                    "--workers",
                    "2",
                    "--json",
                    env={"SLUICE_TEST_BULK": "1"},
                )
                self.assertEqual(merged.document["settled"], 5000)
                self.assertEqual(self.graph.query("MATCH (p) RETURN sum(p.n)").single()[0], 2 * (2500 * 3 + 500 * 2))

    def test_an_overwrite_with_a_key_is_summed_and_one_without_conflicts(self):
        keyless = {"nodes": {"P": {"properties": {"k": "int64", "n": "int64?"}}}}
        for schema in declared(), keyless:
            self.create(schema)
            self.load("k,n\n1,1\n", mode="insert")
            self.graph.create_branch("side")
            for branch in None, "side":
                self.load("k,n\n1,2\n", branch, "overwrite")
            if schema is keyless:
                self.assertEqual([each.kind for each in self.conflicts(rules={"n": "sum"})], ["divergent-replace"])
            else:
                self.merge("side", rules={"n": "sum"})
                self.assertEqual(self.values(), [(3,)])

    def test_a_table_that_both_sides_retyped_conflicts(self):
        self.create(declared(), "CREATE (:P {k: 1, n: 1})")
        self.diverge(*["MATCH (p) SET p.n = 2"] * 2)
        for branch in None, "side":
            self.graph.apply_schema(declared(properties={"k": "string", "n": "int64?"}), branch=branch)
        self.assertEqual([each.kind for each in self.conflicts(rules={"n": "sum"})], ["schema"])
        self.graph.set_merge_rules({"n": "sum"})
        self.assertIn("--rule PROPERTY=ours for each counter", self.refused(3, "merge", self.name, "side").err)
        for rule in "n", "P.n":
            self.assertEqual(self.merge("side", rules={rule: "ours"}, dry_run=True).outcome, "merged")

    def test_equal_changes_that_count_nothing_merge(self):
        self.create(declared(), "CREATE (:P {k: 1, n: 1})")
        self.diverge(*["MATCH (p) SET p.s = 'a'"] * 2)
        for branch in None, "side":
            self.graph.apply_schema(declared(properties={"k": "string", "n": "int64?", "s": "string?"}), branch=branch)
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values("p.n, p.s"), [(1, "a")])
        edge = {"from": "P", "to": "P", "properties": {"n": "int64"}}
        self.create({**declared(), "edges": {"R": edge}}, "CREATE (:P {k: 1}), (:P {k: 2})")
        self.load("from,to,n\n1,1,5\n1,2,6\n", mode="insert", type="R")
        self.graph.create_branch("side")
        for branch in None, "side":
            self.load("from,to,n\n1,1,5\n", branch, "overwrite", "R")
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.graph.query("MATCH ()-[r]->() RETURN collect(r.n)").single()[0], [5])

    def test_a_fast_forward_and_a_reverted_merge(self):
        self.create(None, "CREATE (:P {n: 1})")
        self.diverge("RETURN 1", "MATCH (p) SET p.n = 3")
        self.assertEqual(self.merge("side", rules={"n": "sum"}).settled, 0)
        before = self.graph.query("MATCH (p) SET p.n = p.n + 10").receipt.commit
        self.graph.query("MATCH (p) SET p.n = p.n + 100", branch="side")
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values(), [(113,)])
        self.graph.revert(before)
        self.graph.query("MATCH (p) SET p.n = p.n + 1000", branch="side")
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values(), [(1013,)])

    def test_what_both_sides_have_reverted_counts_once(self):
        for mistake in "MATCH (p) SET p.n = 8", "MATCH (p) DELETE p":
            self.create(declared())
            good = self.graph.query("CREATE (:P {k: 1, n: 5})").receipt.commit
            self.graph.query(mistake)
            self.graph.create_branch("side")
            for branch in None, "side":
                self.graph.revert(good, branch=branch)
            self.assertEqual(self.merge("side", rules={"n": "sum"}, dry_run=True).receipt.updated, 0)
        self.graph.query("MATCH (p) SET p.n = 6")
        self.assertIn(UNKNOWN, self.conflicts(rules={"n": "sum"})[0].text)

    def cross(self, ours, theirs, **options):
        self.create(declared())
        self.graph.create_branch("side")
        self.graph.query("CREATE (:P {k: 1, n: 10})")
        self.merge("main", into="side")  # gc would keep a fork's commit
        for branch, n in (None, ours), ("side", theirs):
            self.graph.query(f"MATCH (p) SET p.n = {n}", branch=branch)
        self.graph.create_branch("old")
        self.merge("side", **options)
        self.merge("old", into="side", **options)
        self.graph.delete_branch("old")

    def test_a_virtual_base_follows_the_rules(self):
        self.cross(11, 11, rules={"n": "sum"})
        self.graph.query("MATCH (p) SET p.n = 11", branch="side")  # as in both merge bases
        self.merge("side", rules={"n": "sum"})
        self.assertEqual(self.values(), [(11,)])
        self.cross(11, 12, rules={"n": "max"})
        self.graph.query("MATCH (p) SET p.n = 3", branch="side")
        self.merge("side", rules={"n": "max"})
        self.assertEqual(self.values(), [(3,)])

    def test_a_sum_of_main_applies_between_older_branches(self):
        self.create(None, "CREATE (:P {n: 1, m: 1})")
        self.graph.set_merge_rules({"m": "sum"})
        for branch in "side", "third":
            self.graph.create_branch(branch)
            self.graph.query("MATCH (p) SET p.n = 2, p.m = 2", branch=branch)
        self.graph.set_merge_rules({"m": "none"}, branch="third")
        self.graph.set_merge_rules({"n": "sum"})
        self.merge("side", into="third")
        self.merge("third")
        self.assertEqual(self.values("p.n, p.m"), [(3, 2)])

    def test_a_virtual_base_that_is_unknown(self):
        self.cross(11, 11)
        self.assertIn(UNKNOWN, self.conflicts(rules={"n": "sum"})[0].text)
        self.cross(11, 12, rules={"n": "sum"})
        self.graph.gc(keep=1)
        self.assertIn(UNKNOWN + " because gc has expired it", self.conflicts(rules={"n": "sum"})[0].text)

    def test_merges_that_lacked_the_rule_make_the_base_unknown(self):
        for theirs, options in (11, {}), (15, {"on_conflict": "ours"}), (15, {"rules": {"n": "min"}}):
            self.cross(11, theirs, **options)
            for step in 1, 3:  # the first may give a side the value of the virtual base
                for branch in None, "side":
                    self.graph.query(f"MATCH (p) SET p.n = p.n + {step}", branch=branch)
                self.assertIn(UNKNOWN, self.conflicts(rules={"n": "sum"})[0].text)

    def discard_twice(self, **options):
        """Two branches merge a third, which is then their only merge base. They also disagree with it about node 1."""
        self.create(declared(), "CREATE (:P {k: 1, n: 0}), (:P {k: 2, n: 0})")
        for branch in "side", "third":
            self.graph.create_branch(branch)
        self.graph.query("MATCH (p {k: 1}) SET p.n = 5", branch="third")
        for branch, n in (None, 1), ("side", 2):
            self.graph.query(f"MATCH (p) SET p.n = {n}", branch=branch)
            self.merge("third", into=branch, **options)

    def test_a_change_that_both_sides_discarded_is_not_subtracted_twice(self):
        for switches in {}, {"SLUICE_TEST_BULK": "1"}:
            with self.subTest(switches), mock.patch.dict(os.environ, switches):
                self.discard_twice(on_conflict="ours")
                self.assertEqual([each.key for each in self.conflicts(rules={"n": "sum"})], [1])
                self.graph.query("MATCH (p {k: 1}) SET p.n = 5", branch="side")  # as in the base
                self.assertEqual([each.key for each in self.conflicts(rules={"n": "sum"})], [1])
                merged = self.merge("side", rules={"n": "sum"}, on_conflict="theirs")
                self.assertEqual((self.values(), merged.receipt.updated), ([(5,), (3,)], 2))

    def test_expired_merges_are_trusted_only_under_a_stored_rule(self):
        for stored in False, True:
            self.create({**declared(), "merge_rules": {"n": "sum"} if stored else {}}, "CREATE (:P {k: 1, n: 0})")
            for branch in "side", "third":
                self.graph.create_branch(branch)
            self.graph.query("MATCH (p) SET p.n = 5", branch="third")
            for branch in None, "side":
                self.graph.query("MATCH (p) SET p.n = 1", branch=branch)
                self.merge("third", into=branch, rules={"n": "sum"})
            self.assertEqual(self.merge("side", rules={"n": "sum"}, dry_run=True).settled, 1)
            self.graph.gc(keep=1)
            if stored:
                self.merge("side")
                self.assertEqual(self.values(), [(7,)])
            else:
                self.assertIn(UNKNOWN, self.conflicts(rules={"n": "sum"})[0].text)


class Choice(RuleTest):
    def test_a_suggested_pair_names_no_property_with_a_rule(self):
        self.create({"open": True, "merge_rules": {"n": "sum"}})
        self.diverge(*["CREATE (:P {name: 'a', n: 1})-[:K {n: 1}]->(:P {name: 'b', n: 1})"] * 2)
        pairs = []
        for expected in r"relationships may need pairing.*--pair P\.name$", "--pair K$":
            with self.assertLogs("sluice.merge") as logs:
                self.merge("side", pair=pairs, dry_run=True, strict=False)
            self.assertRegex(logs.output[0], expected)
            pairs.append(logs.output[0].split()[-1])
        self.merge("side", pair=pairs)
        counts = self.graph.query("MATCH (p)-[r]->(q) RETURN p.n, r.n, q.n")
        self.assertEqual([tuple(row) for row in counts], [(2, 2, 2)])

    def test_precedence(self):
        self.create(None, "CREATE (:A {k: 1, n: 1}), (:B {k: 2, n: 1}), (:A:B {k: 3, n: 1})")
        self.graph.set_merge_rules({"n": "sum", "A.n": "max"})
        self.diverge("MATCH (p) SET p.n = 2", "MATCH (p) SET p.n = 3")
        for i, (rules, expected) in enumerate(
            ((None, (3, 4, 3)), ({"n": "min"}, (2, 2, 2)), ({"n": "min", ":B.n": "sum"}, (2, 4, 4)))
        ):
            self.graph.create_branch(f"try{i}")
            self.merge("side", into=f"try{i}", rules=rules)
            self.assertEqual(self.values(branch=f"try{i}"), [(n,) for n in expected])
        (conflict,) = self.conflicts(rules={"A.n": "min", "B.n": "sum"})
        self.assertIn("labels have different merge rules", conflict.text)

    def test_rules_come_before_on_conflict(self):
        for choice, expected in ("ours", (4, "a", None)), ("theirs", (4, "b", "x")), ("ours-value", (4, "a", "x")):
            self.create(declared(), "CREATE (:P {k: 1, n: 1})")
            self.diverge("MATCH (p) SET p.n = 2, p.s = 'a'", "MATCH (p) SET p.n = 3, p.s = 'b', p.t = 'x'")
            self.assertEqual([each.property for each in self.conflicts(rules={"n": "sum"})], ["s"])
            self.merge("side", rules={"n": "sum"}, on_conflict=choice)
            self.assertEqual(self.values("p.n, p.s, p.t"), [expected])

    def test_the_report_groups_by_property_and_its_flags_work(self):
        self.create(None, "UNWIND range(1, 600) AS k CREATE (:P {k: k})")
        change = "MATCH (p) SET p.n = %d, p.`a.b $c` = '%s', p.list = CASE p.k WHEN 1 THEN [%d] END"
        self.diverge(change % (1, "x", 1), change % (2, "y", 2))
        lines = self.refused(3, "merge", self.name, "side").out.splitlines()[-3:]
        self.assertEqual(
            lines,
            [
                "property a.b $c: 600 conflicts; to settle them, "
                "pass --rule '`a.b $c`'=ours or =theirs or =min or =max",
                "property n: 600 conflicts; to settle them, pass --rule n=ours or =theirs or =min or =max or =sum",
                "property list: 1 conflict; to settle it, pass --rule list=ours or =theirs",
            ],
        )
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.merge("side", rules={"a.b $c": "max"})
        self.assertEqual(caught.exception.by_property, {"n": 600, "list": 1})
        flags = [word for line in lines for word in shlex.split(line.split(" pass ")[1])[:2]]
        self.assertIn("rules settled 1201 values", self.done("merge", self.name, "side", *flags).out)

    def test_wrong_rules_are_refused_even_if_there_is_nothing_to_merge(self):
        self.create(None, "CREATE (:P {count: 1}), (:P {count: 'spilled'})")
        self.graph.create_branch("side")
        for words, text in (
            (["cuont=sum"], 'did you mean "count"'),
            (["Q.count=sum"], "no such label"),
            (["_id=sum"], "no such property"),
            (["count=add"], "must be ours, theirs, min, max or sum"),
            (["count=none"], "must be ours"),
            (["count"], "expected PROPERTY=RULE"),
            (["=sum"], "expected PROPERTY=RULE"),
            (["`count=sum"], "expected PROPERTY=RULE"),
            (["x" * 256 + "=sum"], "expected PROPERTY=RULE"),
            (["count=sum", "--rule", "count=min"], "already has the rule sum"),
        ):
            self.assertIn(text, self.refused(2, "merge", self.name, "side", "--rule", *words).err)

    def test_a_dry_run_and_a_retry(self):
        self.create(declared(), "CREATE (:P {k: 1, n: 1})")
        self.diverge(*["MATCH (p) SET p.n = 2"] * 2)
        self.assertEqual(self.merge("side", rules={"n": "sum"}, dry_run=True).settled, 1)
        operation = "00000000-0000-4000-8000-000000000001"
        for repeated in False, True:
            self.assertEqual(
                self.merge("side", rules={"n": "sum"}, operation=operation).receipt.repeated, repeated
            )
        self.assertEqual(self.values(), [(3,)])
        self.refused(9, "merge", self.name, "side", "--op-id", operation, "--rule", "n=max")


class Stored(RuleTest):
    def stored(self, branch=None):
        return self.graph.schema(branch=branch).get("merge_rules")

    def rename(self, type, old, new, branch=None):
        schema = self.graph.schema(branch=branch)
        properties = schema["nodes"][type]["properties"]
        properties[new] = {"type": properties.pop(old), "renamed_from": old}
        self.graph.apply_schema(schema, branch=branch)

    def test_a_schema_file(self):
        self.create({**declared(), "merge_rules": {"P.n": "sum", "s": "max"}})
        self.assertIsNone(self.graph.apply_schema(self.graph.schema()).commit)
        self.graph.query("CREATE (:P {k: 1})")
        self.done("export", self.name, "exported")
        self.done("import", "copy", "exported")
        self.assertEqual(self.done("schema", "show", "copy").document["merge_rules"], {"P.n": "sum", "s": "max"})
        for rules, text in (
            ({"m": "sum"}, "no such property"),
            ({"k": "sum"}, "is a key"),
            ({"n": "add"}, "must be ours"),
            ({"n": "sum", "`n`": "min"}, "has a rule already"),
            ({"P.": "sum"}, "expected PROPERTY"),
            (["n=sum"], "object"),
        ):
            self.write("bad.json", {**declared(), "merge_rules": rules})
            for words in ("init", "other", "--schema"), ("schema", "apply", self.name):
                result = self.run_program(*words, "bad.json")
                self.assertEqual((result.code != 0, text in result.err), (True, True), result.err)

    def test_rules_are_set_dropped_and_reverted_one_by_one(self):
        self.create(None, "CREATE (:P {`a.b`: 1})")
        words = "schema", "apply", self.name, "--merge-rule", "n=sum", "--merge-rule", "a.b=max"
        self.assertIn("the merge rule for n becomes sum", self.done(*words, "--dry-run").out)
        self.assertIn("does not list n yet", self.done(*words).err)
        before = self.graph.query("CREATE (:Q {n: 1})").receipt.commit
        self.load("k,m\n1,2\n", mode="insert", type=":R")
        self.assertEqual(self.stored(), {"`a.b`": "max", "n": "sum"})
        self.graph.set_merge_rules({"a.b": None, "n": "min"})
        self.assertEqual(self.stored(), {"n": "min"})
        self.graph.revert(before)
        self.assertEqual(self.stored(), {"`a.b`": "max", "n": "sum"})
        self.refused(2, *words, self.write("file.json", {"open": True}))

    def test_rules_follow_renames_and_drops(self):
        node = declared()["nodes"]["P"]
        self.create({"nodes": {"P": node, "Q": node}, "merge_rules": {"n": "sum", "P.s": "max"}})
        self.rename("P", "n", "m")
        self.assertEqual(self.stored(), {"m": "sum", "n": "sum", "P.s": "max"})
        schema = self.graph.schema()
        schema["nodes"]["R"] = {**schema["nodes"].pop("P"), "renamed_from": "P"}
        del schema["nodes"]["Q"]["properties"]["n"]
        self.graph.apply_schema(schema)
        self.assertEqual(self.stored(), {"m": "sum", "R.s": "max"})
        self.rename("Q", "s", "u")
        self.rename("R", "m", "u")  # Q.u must not get the rule
        self.assertEqual(self.stored(), {"R.u": "sum", "R.s": "max"})

    def test_the_target_decides_under_either_name(self):
        for renamer, rules in itertools.product((None, "side"), (None, {"n": "sum"}, {"m": "sum"})):
            self.create({**declared(), "merge_rules": {} if rules else {"n": "sum"}}, "CREATE (:P {k: 1, n: 1})")
            self.diverge(*["MATCH (p) SET p.n = 2"] * 2)
            self.rename("P", "n", "m", renamer)
            self.merge("side", rules=rules)
            self.assertEqual((self.values("p.m"), self.stored()), ([(3,)], None if rules else {"m": "sum"}))

    def test_the_rules_of_main_apply_to_an_older_branch_that_merges_it(self):
        self.create(declared(), "CREATE (:P {k: 1, n: 1})")
        self.diverge(*["MATCH (p) SET p.n = 2"] * 2)
        self.graph.set_merge_rules({"n": "sum"})
        self.merge("main", into="side")
        self.merge("side")
        self.assertEqual(self.values(), [(3,)])

    def test_rules_merge_but_do_not_decide_their_own_merge(self):
        self.create({**declared(), "merge_rules": {"t": "min"}}, "CREATE (:P {k: 1})")
        self.diverge("MATCH (p) SET p.s = 'a'", "MATCH (p) SET p.s = 'b'")
        self.graph.set_merge_rules({"n": "sum"})
        self.graph.set_merge_rules({"s": "theirs", "t": None, "n": "max"}, branch="side")
        self.assertEqual([(each.kind, each.property) for each in self.conflicts()], [("schema", "n")])
        self.graph.set_merge_rules({"n": None}, branch="side")
        self.assertEqual([each.property for each in self.conflicts()], ["s"])
        self.assertIn("changes the target's merge rules", self.done("merge", self.name, "side", "--rule", "s=ours").err)
        self.assertEqual((self.values("p.s"), self.stored()), ([("a",)], {"n": "sum", "s": "theirs"}))


if __name__ == "__main__":
    main()
