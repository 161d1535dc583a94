#!/usr/bin/env python3
"""neighbors and path take labels, relationship types and unique values, whichever types hold the rows."""

import os
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice

FACTS = """
CREATE (ada:Person {name: 'Ada', price: 10}), (bob:Person {name: 'Bob', price: 9.5}),
       (cy:Actor:Person {name: 'Cy', price: 'free'}), (rome:City {name: 'Rome', price: 3, `_odd name`: 1}),
       (ada)-[:HATES]->(bob), (ada)-[:LIKES]->(bob), (ada)-[:KNOWS]->(bob), (bob)-[:KNOWS]->(cy), (cy)-[:KNOWS]->(rome),
       (ada)-[:LIKES]->(rome)
WITH bob UNWIND range(1, 40) AS i CREATE (bob)-[:HATES]->(bob)
"""


class LabeledTraversals(ProgramTest):
    def reached(self, *start: Any, column: str = "name", **options: Any) -> list[Any]:
        found = self.graph.neighbors(*start, columns=[column], **options)
        return sorted((each.properties[column] for each in found), key=str)

    def check(self, **switches: str) -> None:
        self.enterContext(mock.patch.dict(os.environ, switches))
        graph = self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        graph.query(FACTS)
        graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE")
        graph.query("MATCH ({name: 'Ada'})-[e:HATES]->() DELETE e")
        for edge, names in (
            ("KNOWS", ["Bob", "Cy", "Rome"]),
            (":LIKES", ["Bob", "Rome"]),
            ("HATES", []),
            (["Person_KNOWS_Person", "Person_LIKES_City"], ["Bob", "Rome"]),
        ):
            self.assertEqual(self.reached("Person", "Ada", edge=edge, depth=9), names, edge)
        self.assertEqual(self.reached(":Actor:Person", {"name": "Cy"}, direction="both"), ["Bob", "Rome"])
        [cy] = graph.neighbors(":Person", "Bob", edge="KNOWS")
        self.assertEqual(cy.type, "Actor_Person")
        self.assertEqual([each.type for each in graph.neighbors(cy.type, cy.key)], ["City"])

        steps = self.done("path", "G", ":Person", "Ada", ":Person", "Cy", "--edge", "KNOWS", "--json").lines
        self.assertEqual([step["edge"] for step in steps], [None, "Person_KNOWS_Person", "Person_KNOWS_Actor_Person"])
        steps = self.done("path", "G", ":Person", "Ada", ":Person", "Cy", "--edge", "LIKES", "--edge",
                          "Actor_Person_KNOWS_City", "--direction", "both", "--json").lines
        self.assertEqual([step["edge"] for step in steps], [None, "Person_LIKES_City", "Actor_Person_KNOWS_City"])

        self.assertEqual(self.reached("Person", "Ada", depth=2, column="price"), [3, 9.5, "free"])
        self.assertEqual(self.reached("Person", "Ada", column="_odd name"), [1, None])
        for where, names in (("price > 9", ["Bob"]), ("price = 'free'", ["Cy"]), ('"_odd name" = 1', ["Rome"])):
            self.assertEqual(self.reached("Person", "Ada", depth=2, where=where), names, where)
        self.assertEqual(self.reached("Person", "Ada", where="price > 2.5"), ["Bob", "Rome"])
        table = self.done("neighbors", "G", "Person", "Bob", "--columns", "price").out
        self.assertEqual(table.split()[-1], "free")
        graph.query("CREATE (:Actor {name: 'Di'})")
        self.assertEqual(self.reached(":Actor", "Cy"), ["Rome"])  # by the constraint of its other label
        self.assertEqual(graph.get(":Actor", {"name": "Cy"})["price"], "free")
        for start, options, message in (
            ((":Actor", "Ada"), {}, "not found"),
            ((":Actor", "Di"), {}, "Di.* is the name of a node without the label Person"),
            ((":Actor:Person", "Ada"), {}, "not found"),
            (("Person", "Ada"), {"edge": "KNOW"}, "KNOW"),
            (("Person", "Ada"), {"columns": ["prize"]}, "prize"),
            (("Person", "Ada"), {"where": "prize > 1"}, "prize"),
        ):
            with self.assertRaisesRegex(sluice.SluiceError, message):
                graph.neighbors(*start, **options)

    def test_own_types(self) -> None:
        self.check()
        self.graph.query("MATCH (p {name: 'Ada'}) SET p.age = 36")
        self.assertEqual(self.reached("Person", "Ada", where="age = null"), ["Bob", "Rome"])
        self.assertEqual(self.reached("Person", "Cy"), self.reached(":Person", "Cy"))

    def test_some_shared_types_by_their_runs(self) -> None:
        self.check(SLUICE_TEST_OWN_TYPES="2", SLUICE_NO_ATTACH="1")

    def test_shared_types_by_scans(self) -> None:
        self.check(SLUICE_TEST_OWN_TYPES="0", SLUICE_TEST_WITHOUT="topology")

    def test_shared_types_by_their_topology(self) -> None:
        self.check(SLUICE_TEST_OWN_TYPES="0", SLUICE_TEST_TOPOLOGY="1")


if __name__ == "__main__":
    main()
