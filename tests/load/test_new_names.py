#!/usr/bin/env python3
"""A load under a new name without a colon makes no nodes of rows that seem to be relationships."""

import re
import shlex
from typing import Any

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

EDGES = "MATCH (a)-[r]->(b) RETURN a.name, type(r), b.name ORDER BY type(r)"


class NewNames(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        for label, name in ("Person", "id"), ("Place", "id"), ("Order", "orderID"), ("Item", "sku"), ("Item", "id"):
            self.ask(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.{name} IS UNIQUE")
        self.ask("CREATE (:Person {id: 1, name: 'Ada'}), (:Person {id: 2, name: 'Bo'}), (:Place {id: 2, name: 'Oslo'}),"
                 " (:Order {orderID: 1, name: 'first'}), (:Item {id: 9, sku: 2, name: 'pen'}),"
                 " (:Item {id: 2, sku: 9, name: 'ink'})")

    def ask(self, text: str) -> list[tuple[Any, ...]]:
        return [tuple(row) for row in self.graph.query(text)]

    def input(self, name: str, header: str) -> str:
        row = ",".join(str(i + 1) for i in range(header.count(",") + 1))
        return f"{name}=" + self.write("rows.csv", f"{header}\n{row}\n")

    def test_likely_relationships_are_refused(self) -> None:
        for name, header in (("IS_IN", "Person.id,Place.id"), ("Visit", "person_id,days,placeId"),
                             ("Line", "orderID,item_sku,count"), ("knows", "person1_id,person2_id"),
                             ("VISITED", "days,nights,Person.id,Place.id"), ("LIVES_IN", "person,place"),
                             ("FOLLOWS", "follower_id,followee_id"), ("RATING", "personID,sku,rating"),
                             ("PAID", "Person.id,Place.id,session_id"), ("ROLE", "Person.id,Place.id,role_code"),
                             ("WAS_AT", "Person.id,Place.id,_loaded_at")):
            with self.subTest(name):
                said = self.refused(4, "load", "G", self.input(name, header)).err
                self.assertRegex(said, rf"for nodes, write :{name} \[kind-doubtful\]")
        self.assertEqual(self.ask("MATCH (n) RETURN count(*)"), [(6,)])

    def test_likely_nodes_are_loaded(self) -> None:
        self.ask("CREATE CONSTRAINT FOR (n:Tag) REQUIRE n.name IS UNIQUE")
        for name, header in (("Visit", "id,person_id,place_id"), ("Trip", "personID,placeID,tripID"),
                             ("Parcel", "number,orderID,placeID"), ("Note", "person_id,text"),
                             ("Photo", "person,place"), ("Q1", "person,place"),
                             ("FAQ", "question,person,place"), ("STAFF", "EMP_ID,DEPT_ID"),
                             ("BILL", "person_id,place_id,no:ID"), ("Stay", "person_id,place_id:IGNORE"),
                             ("Invoice", "person_id,invoice_number,orderID"), ("Line", "orderID,place_id,pay_id"),
                             ("SKU", "sku,name"), ("BOOKING", "BOOKING_NO,PERSON_ID,PLACE_ID"),
                             ("A:B", "Person.id,Place.id")):
            with self.subTest(name):
                self.assertNotIn("warning", self.done("load", "G", self.input(name, header)).err)
                self.assertEqual(self.graph.count(":" + name), 1)

    def test_a_stated_or_known_label_has_nodes(self) -> None:
        for name in ":IS_IN", "IS_IN":
            self.done("load", "G", self.input(name, "Person.id,Place.id"))
        self.done("load", "G", self.input("WAS_IN", "Person.id,Place.id"), "--allow", "kind-doubtful")
        self.assertEqual(self.ask("MATCH (n:IS_IN|WAS_IN) RETURN count(*)"), [(3,)])

    def test_the_suggested_import_loads_relationships(self) -> None:
        for name, header in ("IS_IN", "Person.id,Place.id"), ("KNOWS", "Person.id,Person.id,since"):
            given = self.input(name, header)
            (flags,) = set(re.findall(r"`import` with (.*?);", self.refused(4, "load", "G", given).err))
            self.done("import", "G", given, *shlex.split(flags))
        self.assertEqual(self.ask(EDGES), [("Ada", "IS_IN", "Oslo"), ("Ada", "KNOWS", "Bo")])

    def test_the_suggested_names_choose_the_property(self) -> None:
        with self.assertRaisesRegex(sluice.SluiceError, "kind-doubtful") as caught:
            self.graph.load({"HAS": [{"orderID": 1, "Item.sku": 2}]})
        self.assertNotIn("--endpoints", str(caught.exception))  # that cannot choose between id and sku
        ((start, end),) = re.findall(r"rename the two to (\S+) and (\S+);", str(caught.exception))
        self.graph.load({"HAS": [{start: 1, end: 2}]})
        self.done("load", "G", self.input("HOLDS", f"{start},{end}"))
        self.assertEqual(self.ask(EDGES), [("first", "HAS", "pen"), ("first", "HOLDS", "pen")])


main()
