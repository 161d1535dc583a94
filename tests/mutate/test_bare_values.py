"""The schema decides which property a bare value names, so a missing node is never replaced by another."""

import os
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

PEOPLE = "CREATE (:P {id: 1, badge: 7, mail: 'a@x'})-[:K]->(:P {id: 2, badge: 8, mail: 'b@x'})"
# With the switch, a load lists the nodes in an index, and takes the quick search.
DIVISIONS: tuple[dict[str, str], ...] = {}, {"SLUICE_TEST_BULK": "1"}


def record(op: str, key: Any, name: str = ":P", **members: Any) -> dict[str, Any]:
    return {"op": op, "node": name, "key": key, **members}


def edge(start: Any, end: Any, name: str = ":K") -> dict[str, Any]:
    return {"op": "insert", "edge": name, "from": start, "to": end}


class BareValues(ProgramTest):
    def keyed(self, is_open: bool, key: str = "id") -> None:
        columns = {"id": "int64?", "badge": "int64?", "mail": "string?", "nick": "string?"}
        columns[key] = columns[key].removesuffix("?")
        node = {"key": key, "properties": columns, "unique": [[name] for name in columns if name not in (key, "nick")]}
        schema = {"open": is_open, "nodes": {"P": node}, "edges": {"K": {"from": "P", "to": "P"}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path(f"G{is_open}"), schema))
        self.graph.query(PEOPLE)

    def constrained(self, statement: str, *names: str) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.query(statement)
        for name in names:
            self.graph.query(f"CREATE CONSTRAINT FOR (p:P) REQUIRE p.{name} IS UNIQUE")

    def ask(self, text: str) -> list[Any]:
        return [row[0] for row in self.graph.query(text)]

    def id_of(self, key: Any, name: str = ":P") -> Any:
        node = self.graph.get(name, key)
        return node and node["id"]

    def refuses(self, pattern: str, *records: dict[str, Any]) -> None:
        self.assertRaisesRegex(sluice.SluiceError, pattern, self.graph.mutate, records)

    def connect(self, text: str, name: str = "[:K]") -> list[Any]:
        """Loads edges in each way, and returns the ids of their endpoints, or the errors."""
        self.graph.query("MATCH ()-[e]->() DELETE e")
        outcomes = []
        for division in DIVISIONS:
            with mock.patch.dict(os.environ, division):
                try:
                    self.graph.load({name: self.path(self.write("e.csv", text))})
                    outcomes.append(sorted(self.ask("MATCH (a)-[e]->(b) DELETE e RETURN [a.id, b.id]")))
                except sluice.SluiceError as error:
                    outcomes.append([error.code, error.hint])
        self.assertEqual(outcomes[0], outcomes[1])
        return outcomes[0]

    def test_a_value_that_can_be_the_key_is_nothing_else(self) -> None:
        for is_open in False, True:
            with self.subTest(is_open=is_open):
                self.keyed(is_open)
                for missing in 7, 7.0, "7":
                    self.refuses("NOT_FOUND", record("delete", missing, detach=True))
                self.assertEqual([self.id_of(key) for key in (7, 1, "b@x", {"badge": 7})], [None, 1, 2, 1])
                self.assertRaisesRegex(sluice.SluiceError, "not found", self.graph.neighbors, ":P", 7)
                for name in (":K", ":New") if is_open else (":K",):
                    self.refuses("CONSTRAINT_ENDPOINT", edge(7, 2, name))
                    self.assertEqual(self.connect("from,to\n7,2\n", f"[{name}]")[0], "CONSTRAINT_ENDPOINT")
                    self.assertEqual(self.connect("from.badge,to\n7,2\n", f"[{name}]"), [[1, 2]])
                self.graph.mutate([record("assert", 7, absent=True), record("upsert", 7, set={"nick": "new"})])
                self.assertEqual(self.ask("MATCH (p {nick: 'new'}) RETURN [p.id, p.badge]"), [[7, None]])

    def test_a_missing_key_gets_a_hint_at_another_unique_property(self) -> None:
        self.keyed(True)
        for each in record("delete", 7), edge(7, 2, ":New"):
            with self.assertRaises(sluice.SluiceError) as caught:
                self.graph.mutate([each])
            self.assertIn('{"badge": ...}', caught.exception.hint)
        self.assertIn("as in to.badge", self.connect("from,to\n2,7\n", "[:New]")[1])
        for command in "get", "neighbors":
            self.assertIn('{"badge": ...}', self.run_program(command, "GTrue", "P", "7").err)

    def test_any_value_can_be_a_key_of_strings(self) -> None:
        self.keyed(False, "mail")
        self.assertEqual([self.id_of(key) for key in (7, "a@x", {"badge": 7})], [None, 1, 1])
        self.refuses("NOT_FOUND", record("delete", 7, detach=True))

    def test_the_key_of_a_table_whose_nodes_gained_the_label(self) -> None:
        self.keyed(True)
        self.graph.query("MATCH (p:P) SET p:S, p.desk = 3 - p.id")
        self.assertEqual([self.id_of(key, ":S") for key in (7, 1, "b@x")], [None, 1, 2])
        self.graph.query("CREATE CONSTRAINT FOR (s:S) REQUIRE s.desk IS UNIQUE")
        self.refuses("several nodes", record("delete", 1, ":S", detach=True))
        self.graph.query("MATCH (p:P) SET p.desk = p.desk + 10")
        self.refuses("the desk or the id", record("delete", 1, ":S", detach=True))
        self.assertRaisesRegex(sluice.SluiceError, "the desk or the id", self.id_of, 1, ":S")
        self.assertEqual(self.connect("from:START_ID(S),to:END_ID(S)\n1,12\n", "[:New]")[0], "CONSTRAINT_ENDPOINT")
        self.assertEqual(self.connect("from:START_ID(S),to:END_ID(S)\n11,12\n", "[:New]"), [[2, 1]])
        self.graph.mutate([record("upsert", 13, ":S")])
        self.assertEqual(self.ask("MATCH (s:S) RETURN s.desk ORDER BY s.desk"), [11, 12, 13])

    def test_two_unique_properties_of_one_kind_need_a_name(self) -> None:
        self.constrained(PEOPLE, "id", "badge", "mail")
        for key in 1, 7:
            for each in record("delete", key, detach=True), record("upsert", key), edge(key, "b@x"):
                self.refuses("may mean the (id|badge) or the (id|badge)", each)
            self.assertRaisesRegex(sluice.SluiceError, "may mean", self.id_of, key)
            self.assertRaisesRegex(sluice.SluiceError, "may mean", self.graph.to_arrow, ":K", where=f"from = {key}")
        self.assertEqual([self.id_of(key) for key in (9, "b@x", {"badge": 7})], [None, 2, 1])
        self.assertIn("as in from.id", self.connect("from,to\n7,b@x\n")[1])
        self.assertEqual(self.connect("from.id,to\n1,b@x\n"), [[1, 2]])

    def test_an_import_can_name_the_property(self) -> None:
        self.constrained(PEOPLE, "id", "badge")
        self.write("N.csv", "from.badge,to.id\n7,2\n")
        self.done("import", "G", "N.csv", "--endpoints", "N=P:from.badge,P:to.id")
        self.assertEqual(self.ask("MATCH (a)-[:N]->(b) RETURN [a.id, b.id]"), [[1, 2]])
        self.graph.query("MATCH (p:P) SET p.boss = 0")
        self.write("P.csv", "id,boss\n3,7\n")
        self.assertIn("as in P.id", self.run_program("import", "G", "P.csv", "--link", "P.boss=P:BOSS").err)
        self.done("import", "G", "P.csv", "--link", "P.boss=P.badge:BOSS")
        self.assertEqual(self.ask("MATCH (a)-[:BOSS]->(b) RETURN [a.id, b.id]"), [[3, 1]])

    def test_the_kind_of_a_value_chooses_among_unique_properties(self) -> None:
        coded = "CREATE (:P {id: 1, code: '1'}), (:P {id: 2, code: '7'}), (:P {id: 3, code: 'Nan'})"
        self.constrained(coded, "id", "code")
        self.assertEqual([self.id_of(key) for key in (2, "7", 7, "Nan")], [2, 2, None, 3])
        self.assertEqual(self.connect("from,to\n1,2\n3,Nan\n"), [[1, 2], [3, 3]])
        self.assertIn("as in to.id", self.connect("from,to\n1,2\n1,7\n")[1])
        self.assertEqual(self.connect("from,to.code\n1,7\n"), [[1, 2]])

    def test_the_columns_of_the_same_load_count(self) -> None:
        self.constrained("RETURN 1", "id", "mail")
        edges = self.path(self.write("k.csv", "from,to\n1,b@x\n"))
        nodes = self.path(self.write("p.csv", "id,mail\n1,a@x\n2,b@x\n"))
        for number, rows in enumerate((nodes, [{"id": 1, "mail": "a@x"}, {"id": 2, "mail": "b@x"}])):
            self.graph.create_branch(f"b{number}")
            self.graph.load({":P": rows, "[:K]": edges}, branch=f"b{number}")
            found = self.graph.query("MATCH (a)-->(b) RETURN a.id, b.id", branch=f"b{number}")
            self.assertEqual([tuple(row) for row in found], [(1, 2)])

    def test_a_column_whose_values_have_spilled_shows_no_kind(self) -> None:
        self.constrained("RETURN 1", "id", "badge")
        self.graph.mutate([record("upsert", {"id": 1})])
        self.graph.query("MATCH (p:P) SET p.badge = 7")
        self.refuses("may mean", record("delete", 7))

    def test_a_relationship(self) -> None:
        self.constrained("CREATE (a:P)-[:K {id: 1, ticket: 7}]->(a)")
        for name in "id", "ticket":
            self.graph.query(f"CREATE CONSTRAINT FOR ()-[k:K]-() REQUIRE k.{name} IS UNIQUE")
        self.refuses("may mean", {"op": "delete", "edge": ":K", "key": 7})
        self.assertEqual(self.graph.mutate([{"op": "delete", "edge": ":K", "key": {"ticket": 7}}]).deleted, 1)


if __name__ == "__main__":
    main()
