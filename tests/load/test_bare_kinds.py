"""If the columns of unique properties show no kinds, their values decide which property a bare value names."""

import os
from typing import Any
from unittest import mock

import support.package  # noqa: F401
from support.program import ProgramTest, main

import sluice


def person(**values: Any) -> dict[str, Any]:
    return {"op": "insert", "node": ":P", "set": values}


def edge(start: Any, end: Any) -> dict[str, Any]:
    return {"op": "insert", "edge": ":K", "from": start, "to": end}


class BareKinds(ProgramTest):
    def constrain(self, *names: str) -> None:
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        for name in names:
            self.graph.query(f"CREATE CONSTRAINT FOR (p:P) REQUIRE p.{name} IS UNIQUE")

    def take_edges(self) -> list[Any]:
        return [row[0] for row in self.graph.query("MATCH (a)-[e]->(b) DELETE e RETURN [a.id, b.id]")]

    def test_values_of_different_kinds_need_no_name(self) -> None:
        self.constrain("id", "mail")
        self.graph.mutate([person(id=1, mail="a@x", age=3), person(id=2, mail="b@x"), edge(1, "b@x")])
        self.assertEqual(self.take_edges(), [[1, 2]])
        self.graph.mutate([edge("b@x", 1)])
        self.assertEqual(self.take_edges(), [[2, 1]])
        for division in {}, {"SLUICE_TEST_BULK": "1"}:
            with mock.patch.dict(os.environ, division):
                self.graph.load({"[:K]": self.path(self.write("e.csv", "from,to\n2,a@x\n"))})
            self.assertEqual(self.take_edges(), [[2, 1]])
        self.assertEqual([self.graph.get(":P", key)["id"] for key in (1, "b@x")], [1, 2])
        self.assertEqual(self.graph.mutate([{"op": "delete", "node": ":P", "key": 2}]).deleted, 1)

    def test_any_value_of_the_same_kind_is_a_doubt(self) -> None:
        self.constrain("id", "badge")
        self.graph.mutate([person(id="a", badge=7)])
        other, delete = person(id=8), {"op": "delete", "node": ":P", "key": 7}
        self.assertRaisesRegex(sluice.SluiceError, "may mean", self.graph.mutate, [other, delete])
        self.graph.mutate([other])
        self.assertRaisesRegex(sluice.SluiceError, "may mean", self.graph.mutate, [delete])
        self.graph.mutate([{"op": "delete", "node": ":P", "key": {"id": 8}}])
        self.assertEqual(self.graph.mutate([delete]).deleted, 1)


if __name__ == "__main__":
    main()
