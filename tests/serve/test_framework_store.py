"""The store under the adapters for frameworks: it creates its graph, and loses no update. Needs no framework."""

import concurrent.futures
import os
from typing import Any
from unittest import mock

import support.package  # noqa: F401
import sluice
from gateway import ApiTest
from sluice._store import Store, stored_key
from support.program import main
from support.s3 import shared_server, without_aws

SCHEMA = {"nodes": {"N": {"key": "id", "properties": {"id": "string", "count": "int64?", "text": "string?",
                                                      "originals": "string?"}}},
          "edges": {"L": {"from": "N", "to": "N", "key": ["name"],
                          "properties": {"name": "string", "count": "int64?", "originals": "string?"}}}}
ODD = "'}) DETACH DELETE n //" + "é" * 480


class Stores(ApiTest):
    real_time = True  # its clients run freely

    def store(self, address: str, token: str | None = None) -> Store:
        store = Store(address, SCHEMA, "test", token)
        self.addCleanup(store.close)
        return store

    def count_up(self, store: Store, type: str, key: tuple[str, ...]) -> None:
        def plan() -> list[Any]:
            old = store.read(type, [key]).get(key)
            return store.records(type, key, old, {"count": (old or {}).get("count", 0) + 1})

        store.commit(plan)

    def exercise(self, address: str, token: str | None, rounds: int) -> None:
        def writer(store: Store) -> None:
            for _ in range(rounds):
                self.count_up(store, "N", (ODD,))
                self.count_up(store, "L", (ODD, ODD, "loop"))

        stores = [self.store(address, token) for _ in range(4)]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(writer, stores))
        store, many = stores[0], [(f"{i}{ODD}",) for i in range(600)]  # more than a host takes in one statement
        self.assertEqual(store.read("N", [*many, (ODD,)]), {(ODD,): {"id": ODD, "count": 4 * rounds}})
        self.assertEqual(store.find("L"), {(ODD, ODD, "loop"): {"name": "loop", "count": 4 * rounds}})
        self.assertEqual(store.update("N", [(ODD,), ("absent",)], lambda _key, row: {"text": ODD}), {(ODD,)})
        self.assertEqual(store.find("N", "row.text = $text", text=ODD), {(ODD,): {"id": ODD, "text": ODD}})
        store.delete("N", [(ODD,), ("absent",)])
        self.assertEqual((store.find("N"), store.find("L")), ({}, {}))
        writer(store)
        store.clear()
        self.assertEqual((store.find("N"), store.find("L")), ({}, {}))

    def test_writers_create_the_graph_at_once_and_lose_no_update(self) -> None:
        self.exercise(self.path("new/G"), None, 10)
        self.clean("new/G")

    def test_a_hosted_graph_gets_the_types_that_it_lacks(self) -> None:
        self.host("G")
        with self.assertRaisesRegex(sluice.SluiceError, "PERMISSION"):
            self.store(self.url(), "G-write").find("N")
        self.exercise(self.url(), "G-admin", 2)
        self.count_up(self.store(self.url(), "G-write"), "N", ("a",))
        self.assertEqual(self.store(self.url(), "G-read").find("N"), {("a",): {"id": "a", "count": 1}})
        self.end()

    def test_writers_share_a_graph_on_an_object_store(self) -> None:
        server = shared_server()
        environment = {**without_aws(os.environ), **server.environment, "SLUICE_CACHE_DIR": self.path("cache")}
        with mock.patch.dict(os.environ, environment, clear=True):
            self.exercise(f"s3://{server.make_bucket()}/G", None, 1)

    def test_text_that_the_graph_cannot_hold_is_kept(self) -> None:
        long = "長" * 345
        texts = ["x" * 1020, "x" * 1021, long, long + "!", stored_key(long), "a\0", "a\ud83d", "a\ufffd"]
        store = self.store(self.path("G"))
        for text in 2 * texts:
            self.count_up(store, "N", (text,))
            self.count_up(store, "L", (text, text, text))
        self.assertEqual(store.find("L"), {(text, text, text): {"name": text, "count": 2} for text in texts})
        keys = [(text,) for text in texts]
        for value in ("b\0", "b\udc00", "b\ufffd"):
            store.update("N", keys, lambda _key, _row, value=value: {"text": value})  # type: ignore[misc]
            expected = {(text,): {"id": text, "text": value} for text in texts}
            self.assertEqual((store.read("N", keys), store.find("N")), (expected, expected))
        self.assertEqual(store.graph.get("N", texts[0])["id"], texts[0])
        store.delete("N", keys)
        self.assertEqual((store.find("N"), store.find("L")), ({}, {}))

    def test_another_type_of_the_same_name_or_another_directory_is_refused(self) -> None:
        sluice.Graph.create(self.path("G"), {"nodes": {"N": {"key": "id", "properties": {"id": "int64"}}}}).close()
        self.assertRaisesRegex(sluice.SluiceError, "the type N lacks properties", self.store(self.path("G")).clear)
        self.assertRaisesRegex(sluice.SluiceError, "UNSUPPORTED_FORMAT", self.store(self.folder).clear)


if __name__ == "__main__":
    main()
