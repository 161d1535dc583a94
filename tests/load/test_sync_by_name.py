"""A sync keeps and reports properties by name, whether their values lie in columns or in `_extra`."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

Row = dict[str, Any]
FILLER = {f"f{i}": i for i in range(40)}  # uses up the columns of a shared type
WIDE = {"SLUICE_TEST_LARGE_SCHEMAS": "1", "SLUICE_TEST_WIDE_TABLES": "1"}


class Labels:
    """Shop a, Shop and Outlet b, Cafe c, and a road from a to b. Subclasses choose where their properties lie."""

    FULL = False
    ENVIRONMENT: dict[str, str] = {}

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.ENVIRONMENT))
        self.graph = graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.addCleanup(lambda: self.assertEqual(graph.verify()["problems"], []))
        if self.FULL:
            graph.query("CREATE (n:Shop $row)-[:ROAD $row]->(n)", {"row": {"name": "z", **FILLER}})
            graph.query("MATCH (n) DETACH DELETE n")
        graph.query("CREATE (a:Shop {name: 'a'})-[:ROAD]->(:Shop:Outlet {name: 'b'}), (:Cafe {name: 'c'})")
        for label in ("Shop", "Cafe"):
            graph.query(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.name IS UNIQUE")

    def set(self, **values: Any) -> None:
        self.graph.query("MATCH (n) SET n += $values", {"values": values})

    def values(self, name: str) -> list[Any]:
        return [row[0] for row in self.graph.query(f"MATCH (n) RETURN n.{name} ORDER BY n.name")]

    def stored_members(self) -> str:
        types = [type for type, each in self.graph.schema()["nodes"].items() if "_extra" in each["properties"]]
        return "".join(cell or "" for type in types for cell in self.graph.to_arrow(type)["_extra"].to_pylist())

    def load(self, data: Any, **options: Any) -> tuple[int, list[str]]:
        emptied: list[str] = []
        receipt = self.graph.load(data, mode="sync", emptied=emptied, allow="values-removed", **options)
        return receipt.inserted + receipt.updated + receipt.deleted, sorted(emptied)

    def sync(self, a: Row | None = None, b: Row | None = None, **options: Any) -> tuple[int, list[str]]:
        shops = [{"name": "a", **(a or {})}, {"name": "b", **(b or {})}]
        return self.load({":Shop": shops, ":Cafe": [{"name": "c"}]}, **options)

    def test_only_the_named_properties_stay(self) -> None:
        self.set(score=1, note="n")
        self.graph.query("MATCH (n:Outlet) SET n.score = 'high', n.note = 2")
        self.assertEqual(self.sync(keep=["score", "note"]), (0, []))
        self.assertEqual(self.sync(keep="score"), (3, ["Cafe.note", "Shop.note"]))
        self.assertEqual((self.values("score"), self.values("note")), ([1, "high", 1], [None] * 3))
        self.assertEqual(self.sync(keep="Shop.score"), (1, ["Cafe.score"]))
        self.assertEqual(self.sync(keep="Shop.score"), (0, []))
        self.assertEqual(self.sync(keep=":Outlet.score"), (1, ["Shop.score"]))
        self.assertEqual(self.values("score"), [None, "high", None])
        with self.assertRaisesRegex(sluice.SluiceError, "keep scroe: no synced type"):
            self.sync(keep="scroe")

    def test_a_merge_rule_makes_a_name_known_before_its_first_value(self) -> None:
        self.graph.set_merge_rules({"mentions": "sum"})
        self.assertEqual(self.sync(keep="Shop.mentions"), (0, []))

    def test_a_given_value_or_null_wins(self) -> None:
        self.set(score=1, price=10)
        rows = {"price": 9.99, "score": None}, {"price": 10}
        self.assertEqual(self.sync(*rows, keep=["score", "Cafe.price"]), (1, []))
        self.assertEqual((self.values("score"), self.values("price")), ([None, 1, 1], [9.99, 10, 10]))
        self.assertEqual(self.sync(*rows, keep=["score", "price"]), (0, []))

    def test_neither_nulls_nor_the_order_of_fields_are_stored(self) -> None:
        self.set(x=1, y="y")
        for mode, name in (("upsert", "d"), ("sync", "e")):
            rows = [{"name": "c", "y": "y", "x": 1, "z": None}, {"name": name, "z": None}]
            receipt = self.graph.load({":Cafe": rows}, mode=mode)
            self.assertEqual((receipt.inserted, receipt.updated), (1, 0))
            self.assertNotIn("null", self.stored_members())
        for mode in ("upsert", "sync"):  # all rows are new
            self.graph.query("MATCH (n) DETACH DELETE n")
            self.graph.load({":Cafe": [{"name": "c", "x": 1, "z": None}]}, mode=mode)
            self.assertEqual((self.values("x"), "null" in self.stored_members()), ([1], False))

    def test_embeddings_stay_unless_a_half_is_given(self) -> None:
        self.set(vec=[0.5, 0.5], vec_source="hash", loose=[1.0, 2.0])
        self.graph.query("MATCH (n:Outlet) SET n.vec = [1, 0.5]")
        self.assertEqual(self.sync(), (3, ["Cafe.loose", "Shop.loose"]))
        self.assertEqual(self.sync(), (0, []))
        self.assertEqual(self.sync({"vec": None}, {"text": "new"}), (2, ["Shop.vec_source"]))
        self.assertEqual(self.values("vec"), [None, [1, 0.5], [0.5, 0.5]])
        self.assertEqual(self.values("vec_source"), [None, "hash", "hash"])

    def test_relationships(self) -> None:
        self.graph.query("MATCH ()-[r]->() SET r.toll = 2, r.note = duration('P1D'), r.km = 1")
        roads = {":ROAD": [{"from.name": "a", "to.name": "b", "km": 1.5}]}
        self.assertEqual(self.load(roads, keep="ROAD.toll"), (1, ["ROAD.note"]))
        self.assertEqual(self.load(roads, keep="toll"), (0, []))
        self.assertEqual(self.graph.query("MATCH ()-[r]->() RETURN properties(r)").single()[0], {"toll": 2, "km": 1.5})


class OwnTypes(Labels, ProgramTest):
    def test_the_label_has_two_types(self) -> None:
        self.assertEqual(sorted(self.graph.schema()["nodes"]), ["Cafe", "Outlet_Shop", "Shop"])


class SharedType(Labels, ProgramTest):
    ENVIRONMENT = {"SLUICE_TEST_OWN_TYPES": "0"}


class NoColumnsLeft(SharedType):
    FULL = True

    def test_the_values_are_members(self) -> None:
        self.set(score=1)
        (shared,) = self.graph.schema()["nodes"].values()
        self.assertNotIn("score", shared["properties"])


class Wide(NoColumnsLeft):
    ENVIRONMENT = {**SharedType.ENVIRONMENT, **WIDE}


class Types(ProgramTest):
    """Under a type's name, the input has `_extra` itself."""

    def make(self, name: str, keyed: bool) -> None:
        properties = {"id": "int64", "vec": "list<float64>?", "_extra": "json?"}
        schema = {"nodes": {"T": {**({"key": "id"} if keyed else {}), "properties": properties}}}
        self.graph = self.enterContext(sluice.Graph.create(self.path(name), schema))
        members = {"a": 1, "rank": 2, "vec_source": "hash"}
        self.graph.load({"T": [{"id": i, "vec": [0.5], "_extra": members} for i in (1, 2)]})

    def members(self) -> list[Row]:
        return [json.loads(cell or "{}") for cell in self.graph.to_arrow("T").sort_by("id")["_extra"].to_pylist()]

    def sync(self, *extras: Row, **options: Any) -> tuple[int, list[str]]:
        emptied: list[str] = []
        rows = [{"id": i, "_extra": extra} for i, extra in enumerate(extras, 1)]
        receipt = self.graph.load({"T": rows}, mode="sync", emptied=emptied, allow="values-removed", **options)
        return receipt.inserted + receipt.updated, emptied

    def test_with_and_without_a_key(self) -> None:
        for keyed in (True, False):
            self.make(f"G{keyed}", keyed)
            self.assertEqual(self.sync({"a": 1}, {"a": 1}, keep="rank"), (0, []))
            self.assertEqual(self.sync({"rank": 2, "a": 1}, {"rank": 2, "a": 1}, keep="rank"), (0, []))
            lost = [] if keyed else ["T.vec", "T.rank", "T.vec_source"]
            self.assertEqual(self.sync({"a": 1}, {"a": 5}, keep="T.rank", workers=2), (1, lost))
            self.assertEqual([each.get("rank") for each in self.members()], [2, 2 if keyed else None])
            self.assertIn("T.rank", self.sync({"a": 1}, {"a": 5})[1])

    def test_keeping_all_members(self) -> None:
        self.make("G", True)
        self.assertIsNone(self.graph.load({"T": [{"id": 1}, {"id": 2}]}, mode="sync", keep="_extra").commit)

    def test_in_parts(self) -> None:
        self.make("G", True)
        emptied: list[str] = []
        parts = [{"id": 1}], [{"id": 2, "_extra": {"rank": 3}}]
        with sluice.DistributedLoad(self.graph, 2) as load:
            staged = [sluice.stage(self.graph.path, load.ticket, i, {"T": parts[i]}, mode="sync") for i in (0, 1)]
            load.commit(staged, mode="sync", keep="rank", emptied=emptied, allow="values-removed")
        self.assertEqual(self.members(), [{"rank": rank, "vec_source": "hash"} for rank in (2, 3)])
        self.assertEqual(emptied, ["T.a"])

    def test_loads_of_dicts_displace_no_file(self) -> None:
        self.make("G", True)
        for key in range(10):
            self.graph.load({"T": [{"id": key, "vec": [1.5]}]}, mode="upsert")
        keys = self.write("keys.csv", "id\n" + "".join(f"{key}\n" for key in range(10)))
        self.assertEqual(self.graph.load({"T": self.path(keys)}, mode="sync").updated, 0)

    def test_after_a_conflict(self) -> None:
        self.make("G", True)
        changes = [{"op": "update", "node": "T", "key": i, "set": {"_extra": {"rank": 7, f"late{i}": 1}}}
                   for i in (1, 2)]
        other = self.enterContext(sluice.Graph.open(self.graph.path))

        def compete(*_: int) -> None:  # the sync has its base by its first report
            if changes:
                with ThreadPoolExecutor(1) as thread:
                    thread.submit(other.mutate, [changes.pop(), changes.pop()]).result()

        with mock.patch.dict(os.environ, SLUICE_NO_RESERVATIONS="1"):
            _, emptied = self.sync({"a": 1}, {"a": 5}, keep="rank", workers=0, progress=compete)
        self.assertEqual(self.members(), [{"a": 1, "rank": 7}, {"a": 5, "rank": 7}])
        self.assertEqual(emptied, ["T.vec", "T.late1", "T.late2"])


if __name__ == "__main__":
    main()
