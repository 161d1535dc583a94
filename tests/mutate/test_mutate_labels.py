"""Mutations that name labels and unique values, and values outside their column. Types change no result."""

import json
import os
from typing import Any
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401

import sluice  # noqa: E402


def node(op: str, key: Any = None, name: str = ":Person", **members: Any) -> dict[str, Any]:
    return {"op": op, "node": name, **({} if key is None else {"key": key}), **members}


def edge(name: str, start: Any, end: Any) -> dict[str, Any]:
    return {"op": "insert", "edge": name, "from": start, "to": end}


class OwnTypes(ProgramTest):
    switches: dict[str, str] = {}

    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, self.switches, SLUICE_CHECK_READS="1"))
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.query(
            "CREATE (a:Person {name: 'Ada', age: 36})-[:KNOWS]->(a), "
            "(:Actor:Person {name: 'Bob'}), (:City {name: 'Ada'})"
        )
        for label in ("Person", "City"):
            self.graph.query(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.name IS UNIQUE")

    def ages(self) -> dict[Any, Any]:
        return {row[0]: row[1] for row in self.graph.query("MATCH (n:Person) RETURN n.name, n.age")}

    def test_an_upsert_adds_labels(self) -> None:
        self.graph.query("CREATE (:Staff {badge: 1}), (:X)")
        self.graph.query("CREATE CONSTRAINT FOR (n:Staff) REQUIRE n.badge IS UNIQUE")
        self.fails("CONSTRAINT_UNIQUE", node("upsert", {"name": "Ada"}, ":Person:Staff", set={"badge": 1}))
        self.fails("INPUT_SYNTAX", node("upsert", "Ada", ":Person:City"))  # two nodes
        self.fails("NOT_FOUND", node("update", "Ada", ":Person:X", set={"age": 1}))
        records = [
            node("upsert", {"name": "Bob"}, ":Person:Staff", set={"badge": 2}),
            node("upsert", {"badge": 2}, ":Staff:X"),
            node("upsert", None, ":Person:X", set={"name": "Ada"}),
            node("update", "Ada", ":Person:X", set={"age": 1}),
            node("upsert", "Cy"),
            node("upsert", "Cy", ":Actor:Person"),
        ]
        for _ in range(2):
            self.graph.mutate(records)
            found = self.graph.query("MATCH (n:Person) RETURN labels(n) + n.name ORDER BY n.name")
            wanted = ["Person X Ada", "Actor Person Staff X Bob", "Actor Person Cy"]
            self.assertEqual([" ".join(row[0]) for row in found], wanted)
        self.graph.verify()

    def fails(self, code: str, *records: Any) -> None:
        with self.assertRaises(sluice.SluiceError) as caught:
            self.graph.mutate(records)
        self.assertEqual(caught.exception.code, code, caught.exception)

    def test_names_follow_the_earlier_records(self) -> None:
        self.graph.mutate(
            [
                node("update", "Bob", set={"age": 50}),
                node("update", {"name": "Ada"}, "Person", set={"name": "Eve"}),
                node("assert", "Ada", absent=True),
                node("upsert", "Ada", set={"age": 1}),
                node("upsert", set={"name": "Ada", "age": 2}),
                node("assert", "Eve", equals={"age": 36}),
                node("insert", None, ":City:Person", set={"name": 7, "age": 3}),
                node("delete", 7.0),
                node("upsert", 7),
            ]
        )
        self.assertEqual(self.ages(), {"Bob": 50, "Eve": 36, "Ada": 2, 7: None})
        self.fails("NOT_FOUND", node("delete", "Bob"), node("delete", "Bob"))
        self.fails("WRITE_CONFLICT", node("assert", "Zoe", present=True))
        self.fails("KEY_CONFLICT", node("insert", "Bob"))
        self.fails("CONSTRAINT_UNIQUE", node("insert", set={"name": "Bob"}))
        self.fails("INPUT_SYNTAX", node("delete", "Bob", **{"if": {"age": 0}}), node("upsert", "Bob"))
        self.fails("INPUT_SYNTAX", node("update", "Bob", "Persno", set={"age": 1}))
        self.fails("INPUT_SYNTAX", node("delete", "Bob", ":Persno"))
        self.fails("INPUT_SYNTAX", node("upsert", set={"age": 1}))
        self.clean()

    def test_endpoints(self) -> None:
        self.graph.mutate(
            [
                node("upsert", "Cy"),
                edge("KNOWS", "Bob", "Cy"),
                edge("Person_KNOWS_Person", "Cy", {"name": "Ada"}),
                edge(":KNOWS", "Cy", {"node": ":City", "key": "Ada"}),
            ]
        )
        self.assertCountEqual(
            map(tuple, self.graph.query("MATCH (a)-[:KNOWS]->(b) RETURN a.name, b.name, b:City")),
            [("Ada", "Ada", False), ("Bob", "Cy", False), ("Cy", "Ada", False), ("Cy", "Ada", True)],
        )
        self.fails("INPUT_SYNTAX", edge("KNOWS", "Bob", "Ada"))
        self.fails("CONSTRAINT_ENDPOINT", edge("KNOWS", "Bob", "Zoe"))
        self.assertEqual(self.graph.mutate([node("delete", "Cy", detach=True)]).deleted, 4)
        self.clean()

    def test_a_property_has_one_value(self) -> None:
        schema, values = self.graph.schema(), [36, 9.99, "old", [1, "a"], None, 2.0, 5]
        self.assertEqual(self.graph.mutate([node("update", "Ada", set={"age": 0.5})], dry_run=True).updated, 1)
        self.assertEqual(self.graph.mutate([node("update", "Ada", set={"age": 0.5}, **{"if": {"age": 0}})]).skipped, 1)
        self.assertEqual(self.graph.schema(), schema)
        for old, new in zip(values, values[1:]):
            guarded = [
                node("update", "Ada", set={"age": -1}, **{"if": {"age": other}}) for other in values if other != old
            ]
            self.assertEqual(self.graph.mutate(guarded).updated, 0, old)
            self.graph.mutate([node("update", "Ada", set={"age": new}, **{"if": {"age": old}})])
            self.assertEqual(json.dumps(self.ages()["Ada"]), json.dumps(new))
        self.graph.mutate([node("update", "Ada", set={"_extra": {"age": 0.5}})])
        self.assertEqual(self.ages()["Ada"], 0.5)
        self.graph.mutate(
            [
                node("upsert", "Ada", set={"age": 6, "_extra": {"age": 0.5}}),
                node("assert", "Ada", equals={"age": 6.0, "_extra": None}),
            ]
        )
        self.fails("CONSTRAINT_TYPE", node("update", "Ada", set={"age": {"a": 1}}))

    def test_values_that_json_lacks_are_spilled_with_tags(self) -> None:
        self.graph.mutate('{"op": "update", "node": ":Person", "key": "Ada", "set": {"age": NaN, "x": [1, Infinity]}}')
        found = self.graph.query("MATCH (n:Person {name: 'Ada'}) RETURN n.age, n.x")
        self.assertEqual(json.dumps([list(row) for row in found]), "[[NaN, [1, Infinity]]]")
        self.clean()

    def test_the_first_faulty_line_is_reported(self) -> None:
        self.fails("KEY_CONFLICT", node("insert", "Bob"), node("delete", "Zoe"), {"op": "no"})

    def test_a_long_text_follows_the_records_before_its_first_search(self) -> None:
        records = [node("insert", set={"name": f"n{i}", "age": i, "text": "x" * 2000}) for i in range(80)]
        self.graph.mutate([*records, node("delete", "n3"), node("update", "n79", set={"name": "n3"})])
        self.assertEqual(self.ages()["n3"], 79)


class Growth(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))

    def columns(self, name: str) -> dict[str, str]:
        properties = self.graph.schema()["nodes"][name]["properties"]
        return {name: kind for name, kind in properties.items() if name != "_id"}

    def test_a_new_property_gets_no_column(self) -> None:
        self.graph.query("CREATE (:A {name: 'a'})")
        self.graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE n.name IS UNIQUE")
        for name, code in ((":A", 1), ("A", "007")):
            self.graph.mutate([node("update", "a", name, set={"code": code})])
            (stored,) = self.graph.scan("type:A").read_all().to_pylist()
            self.assertEqual(json.loads(stored["_extra"]), {"code": code})
        self.graph.mutate([node("update", "a", ":A", set={"_extra": None})])
        self.assertEqual([row[0] for row in self.graph.query("MATCH (n:A) RETURN properties(n)")], [{"name": "a"}])

    def test_the_column_of_a_constraint_keeps_its_type(self) -> None:
        self.graph.query("CREATE CONSTRAINT FOR (n:A) REQUIRE n.id IS UNIQUE")
        for _ in range(2):
            self.graph.mutate([node("upsert", {"id": value}, ":A") for value in (1, "x")])
        self.assertEqual(self.columns("A")["id"], "string?")
        self.assertCountEqual([row[0] for row in self.graph.query("MATCH (n:A) RETURN n.id")], [1, "x"])
        self.clean()

    def test_an_alias_converts_no_value_of_a_property_that_a_mutation_has_added(self) -> None:
        with mock.patch.dict(os.environ, SLUICE_TEST_OWN_TYPES="0"):
            self.graph.mutate([node("insert", None, ":A", set={"code": 1})])
            self.graph.mutate([node("insert", None, "A", set={"code": "007"})])
        self.assertCountEqual([row[0] for row in self.graph.query("MATCH (n:A) RETURN n.code")], [1, "007"])

    def test_a_record_may_give_the_spilled_values_of_any_type(self) -> None:
        self.graph.mutate([node("insert", None, ":A", set={"_extra": {"x": 1}})])
        self.assertEqual([row[0] for row in self.graph.query("MATCH (n:A) RETURN n.x")], [1])


class DeclaredTypes(ProgramTest):
    def test_keys_and_row_ids_of_a_closed_schema(self) -> None:
        mail = {"labels": ["Person"], "unique": [["mail"]]}
        graph = self.enterContext(
            sluice.Graph.create(
                self.path("G"),
                {
                    "nodes": {
                        "P": {**mail, "key": ["a", "b"], "properties": {"a": "int32", "b": "date", "mail": "string?"}},
                        "N": {"unique": [["day"]], "properties": {"day": "date", "n": "int64?"}},
                    },
                    "edges": {"E": {"from": "P", "to": "N", "properties": {}}},
                },
            )
        )
        day = "2020-01-31"
        for n in (1, 2):
            graph.mutate(
                [node("upsert", {"day": day}, "N", set={"n": n}), node("upsert", [n, day], set={"mail": f"m{n}"})]
            )
        graph.mutate(
            [
                node("upsert", "m3", set={"a": 3, "b": day}),
                edge("E", {"mail": "m3"}, {"day": day}),
                edge(":E", [1, day], day),
            ]
        )
        self.assertCountEqual(map(tuple, graph.query("MATCH (p)-->(n) RETURN p.a, n.n")), [(1, 2), (3, 2)])
        for code, record in [
            ("CONSTRAINT_TYPE", node("delete", day, "N")),
            ("INPUT_SYNTAX", node("upsert", "m4")),
            ("INPUT_SYNTAX", node("update", "m1", set={"new": 1})),
        ]:
            with self.assertRaisesRegex(sluice.SluiceError, code):
                graph.mutate([record])

    def test_a_mutation_and_a_load_read_the_same_values(self) -> None:
        kinds = {"i": "int32?", "f": "float64?", "t": "timestamp?", "s": "string?", "l": "list<float64>?", "j": "json?"}
        schema = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", **kinds}}}}
        graph = self.enterContext(sluice.Graph.create(self.path("G"), schema))
        accepted = ['"i": 41.0', '"i": "41.0"', '"i": 3e+05', '"f": NaN', '"f": -Infinity', '"l": [NaN, 1]']
        accepted += ['"t": "2026-01-31 12:00:00 UTC"', '"j": "NaN"']
        refused = ['"i": 41.5', '"i": 41.000', '"i": NaN', '"f": "nan"', '"s": 1', '"s": NaN', '"j": [NaN]']
        for member in accepted + refused:
            with open(self.path("p.jsonl"), "w", encoding="utf-8") as file:
                file.write('{"id": 1.0, %s}\n' % member)
            record = '{"op": "upsert", "node": "P", "key": 2.0, "set": {%s}}' % member
            if member in refused:
                self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_TYPE", graph.mutate, record)
                with self.assertRaisesRegex(sluice.SluiceError, "CONSTRAINT_TYPE"):
                    graph.load({"P": file.name}, mode="upsert")
                continue
            graph.mutate(record)
            graph.load({"P": file.name}, mode="upsert")
            loaded, mutated = graph.query("MATCH (p:P) RETURN p.i, p.f, p.t, p.l, p.j ORDER BY p.id")
            self.assertEqual(repr(list(mutated)), repr(list(loaded)), member)


class SharedTypes(OwnTypes):
    switches = {"SLUICE_TEST_OWN_TYPES": "0"}


class InBatches(OwnTypes):
    switches = {"SLUICE_TEST_OWN_TYPES": "2", "SLUICE_TEST_BULK": "1"}


if __name__ == "__main__":
    main()
