"""Open graphs: merging properties whose type a statement decided, loaded hidden properties, and what errors name."""

import itertools
import os
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

UNIQUE = "CREATE CONSTRAINT FOR (n:P) REQUIRE n.k IS UNIQUE"


class Case(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))

    def values(self, text: str = "MATCH (n:P) RETURN n.k ORDER BY n.k", branch: str = "main") -> list[Any]:
        return [row[0] for row in self.graph.query(text, branch=branch)]

    def refusal(self, text: str) -> sluice.SluiceError:
        with self.assertRaises(sluice.SluiceError) as raised:
            self.graph.query(text)
        return raised.exception


class Merges(Case):
    def diverge(self, ours: str, theirs: str) -> None:
        self.graph.create_branch("x")
        self.graph.query(ours)
        self.graph.query(theirs, branch="x")

    def always_conflicts(self, said: str) -> sluice.SluiceError:
        for (source, into), rule in itertools.product([("main", "x"), ("x", "main")], ["fail", "ours", "theirs"]):
            with self.assertRaises(sluice.SluiceError) as raised:
                self.graph.merge(source, into=into, on_conflict=rule)
            self.assertEqual(raised.exception.code, "MERGE_CONFLICT")
            self.assertRegex(str(raised.exception.report), said)
        return raised.exception

    def always_merges(self, values: list) -> None:
        for (source, into), rule in itertools.product([("main", "x"), ("x", "main")], ["fail", "ours", "theirs"]):
            self.graph.create_branch(into + rule, into)
            self.graph.merge(source, into=into + rule, on_conflict=rule)
            self.assertEqual(self.values(branch=into + rule), values)

    def test_no_rule_erases_values_of_another_type(self) -> None:
        self.graph.query(UNIQUE)
        self.diverge("CREATE (:P {k: 'a'})", "CREATE (:P {k: 1})")
        self.always_merges(["a", 1])

    def test_a_type_decided_after_the_old_values_are_gone(self) -> None:
        self.graph.query(UNIQUE)
        self.graph.query("CREATE (:P {k: 'a'})")
        self.diverge("CREATE (:P {k: 'b'})", "MATCH (n) DELETE n CREATE (:P {k: 1})")
        self.always_merges(["b", 1])

    def test_a_type_decided_and_then_renamed(self) -> None:
        self.graph.query(UNIQUE)
        self.diverge("CREATE (:P {k: 'a'})", "CREATE (:P {k: 1})")
        schema = self.graph.schema(branch="x")
        schema["nodes"]["P"]["properties"] = {"_id": "int64", "j": {"type": "int64?", "renamed_from": "k"}}
        schema["nodes"]["P"]["unique"] = [["j"]]
        self.graph.apply_schema(schema, branch="x")
        self.always_conflicts("has type (string|int64) here")

    def test_a_revert_of_the_decision(self) -> None:
        self.graph.query(UNIQUE)
        self.graph.query("CREATE (:P {k: 1})")
        self.graph.create_branch("x")
        self.graph.query("CREATE (:P {k: 2})", branch="x")
        self.graph.revert(2)
        self.graph.query("CREATE (:P {k: 'a'})")
        self.always_merges(["a", 2])

    def test_a_property_added_again_after_a_revert(self) -> None:
        self.graph.query("CREATE (:P)")
        self.graph.query("CREATE (:P {k: 1})")
        self.graph.create_branch("x")
        self.graph.query("CREATE (:P {k: 2})", branch="x")
        self.graph.revert(2)
        self.graph.query("CREATE (:P {k: 3})")
        self.always_merges([2, 3, None])

    def test_a_constraint_newer_than_the_base(self) -> None:
        self.diverge("CREATE (:P {k: 'a'})", UNIQUE)
        self.graph.query("CREATE (:P {k: 1})", branch="x")
        self.always_merges(["a", 1])

    def test_one_type_on_both_branches_merges(self) -> None:
        self.graph.query(UNIQUE)
        self.diverge("CREATE (:P {k: 1})", "CREATE (:P {k: 2})")
        self.graph.merge("x")
        self.assertEqual(self.values(), [1, 2])

    def test_a_new_constraint_and_mixed_values(self) -> None:
        self.graph.query("CREATE (:P {k: 1})")
        self.diverge(UNIQUE, "CREATE (:P {k: 'a'})")
        self.always_merges(["a", 1])

    def test_a_statement_keeps_the_type_of_a_checked_property(self) -> None:
        self.graph.query(UNIQUE)
        plain = self.graph.schema()["nodes"]["P"]
        for members in (
            {"properties": {"_id": "int64", "k": "string"}},
            {"checks": {"k": {"pattern": "a+"}}},
        ):
            self.graph.apply_schema({"open": True, "nodes": {"P": {**plain, **members}}})
            self.assertEqual(self.refusal("CREATE (:P {k: 1})").code, "CONSTRAINT_TYPE")
        properties = {"_id": "int64", "k": {"type": "string?", "default": "a"}}  # a default is no check
        unchecked = {"open": True, "nodes": {"P": {**plain, "properties": properties}}}
        self.graph.apply_schema(unchecked, allow="rule-dropped")
        self.graph.query("CREATE (:P {k: 1})")
        self.assertEqual(self.values("MATCH (n:P) RETURN n.k"), [1])
        self.assertEqual(self.graph.schema()["nodes"]["P"]["properties"]["k"], properties["k"])


class HiddenProperties(Case):
    def test_statements_read_any_extra(self) -> None:
        self.graph.query("CREATE (:P {v: 1}), (:P {v: 's'})")
        tags = ("$date", "$datetime", "$duration", "$float", "$bytes", "$map", "$node", "$path")
        extras: list[Any] = [{"d": {tag: content}} for tag in tags for content in ("ju!nk", [1])]
        extras += [{"$date": "2020-01-31"}, {"$date": "junk"}, {"d": {"$datetime": "2020-01-31T00:00[No/Where]"}}]
        cases = [*zip(extras, extras, strict=True), ({"d": [2**70]}, {"d": [str(2**70)]})]
        self.graph.load({"P": [{"v": 2 + i, "_extra": extra} for i, (extra, _) in enumerate(cases)]})
        read = "MATCH (n:P) WHERE n.v > 1 RETURN properties(n) ORDER BY n.v"
        expected = [{"v": 2 + i, **properties} for i, (_, properties) in enumerate(cases)]
        self.assertEqual(self.values(read), expected)
        self.graph.query("MATCH (n:P) SET n.`a b` = 1")
        self.assertEqual(self.values(read), [{**properties, "a b": 1} for properties in expected])
        self.graph.query("MATCH (n:P) REMOVE n.d, n.`$date`, n.`a b`")
        self.assertEqual(self.values(read), [{"v": 2 + i} for i in range(len(cases))])

    def test_a_repeated_label_is_refused(self) -> None:
        self.graph.query("CREATE (n:P) SET n:X")
        row = {"_labels": ["P", "X", "P"]}
        with self.assertRaisesRegex(sluice.SluiceError, 'label "P" is repeated'):
            self.graph.load({"type:P": [row]})
        with self.assertRaisesRegex(sluice.SluiceError, 'label "P" is repeated'):
            self.graph.mutate([{"op": "insert", "node": "P", "set": row}])
        self.graph.load({"P": [{"_labels": ["X", "P"]}]})
        self.assertEqual(self.values("MATCH (n:P:X) RETURN size(labels(n))"), [2, 2])


class Messages(Case):
    def test_types_that_differ_from_their_labels(self) -> None:
        self.graph.query("CREATE (:P), (:P:X), (:Q), (:R), (s:S), (t:T) SET s:Y, t:R")
        self.graph.query("MATCH (n:Q) REMOVE n:Q")
        self.assertEqual([self.graph.count(name) for name in "PQR"], [2, 0, 2])

    def test_types_that_differ_only_by_case(self) -> None:
        self.graph.query("CREATE (:C), (:c), (:c)")
        self.assertEqual([self.graph.sql(f'FROM "{name}"').num_rows for name in "Cc"], [1, 2])
        self.graph.apply_schema({**self.graph.schema(), "open": False})
        for name in "Cc":
            with self.assertRaisesRegex(sluice.SluiceError, rf"differ only by case.*scan\('{name}'\)"):
                self.graph.sql(f'SELECT * FROM "{name}"')
        with self.assertRaisesRegex(sluice.SluiceError, "does not exist"):
            self.graph.sql("FROM D")

    def test_a_duplicate_is_named_by_its_value(self) -> None:
        self.graph.query("CREATE (:P {k: 7, a: 'x'}), (:P {k: 7, a: 'x'})")
        error = self.refusal(UNIQUE)
        self.assertEqual(error.text, "P.k cannot be unique: several nodes have the value 7")
        self.assertEqual((error.code, "create the constraint again" in error.hint), ("CONSTRAINT_UNIQUE", True))
        error = self.refusal("CREATE CONSTRAINT FOR (n:P) REQUIRE (n.k, n.a) IS UNIQUE")
        self.assertEqual(error.text, 'P.(k, a) cannot be unique: several nodes have the value [7,"x"]')
        self.graph.query("MATCH (n) WITH n LIMIT 1 DELETE n")
        self.graph.query(UNIQUE)
        said = "P.k must be unique, but another node has the value "
        self.assertEqual(self.refusal("CREATE (:P {k: 7})").text, said + "7")
        self.assertEqual(self.refusal("CREATE (:P {k: 8}), (:P {k: 8})").text, said + "8")
        with mock.patch.dict(os.environ, SLUICE_TEST_BULK="1"):
            self.assertEqual(self.refusal("CREATE (:P {k: 9}), (:P {k: 7})").text, said + "7")


if __name__ == "__main__":
    main()
