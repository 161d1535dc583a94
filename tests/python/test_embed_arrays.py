"""Graph.embed with batches that go as arrays, its single commit, and the conditional upsert behind both."""

import hashlib
import json
import math
import os
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import numpy
import support.package  # noqa: F401
from support.program import main
from support.seeds import noise_text

import sluice

WIDTH, ROWS = 1024, 8
TEXT = {"n": "int64", "t": "string?", "other": "int64?"}
EMBEDDED = {**TEXT, "v": f"vector<{WIDTH}>?", "v_source": "string?"}


def encode(texts: list[str]) -> Any:
    return numpy.array([numpy.arange(WIDTH) / 4 + len(text) for text in texts], "float32")


def racing(write: Callable[[], Any]) -> Callable[[list[str]], Any]:
    return lambda texts: (write(), encode(texts))[1]


class Arrays(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch("sluice._embed_writes._LOAD_COST", 4096))  # so that a few rows go as arrays

    def create(self, properties: dict[str, str] = EMBEDDED, rows: int = ROWS, key: Any = "n", **more: Any) -> None:
        declared = {"properties": properties, **({"key": key} if key else {})}
        self.graph = self.enterContext(sluice.Graph.temporary({"nodes": {"D": declared}, **more}))
        self.graph.load({"D": [{"n": n, "t": "x" * (n + 1), "other": 0} for n in range(rows)]})

    def embed(self, name: str = "D", **options: Any) -> int:
        return self.graph.embed(name, "v", **{"source": "t", "using": encode, "model": "m", **options})

    def check(self, name: str, missing: list[int], rows: int, kind: str = "load") -> None:
        """Each vector is that of its row's present text."""
        found = self.graph.to_arrow(name).to_pylist()
        self.assertEqual((sorted(row["n"] for row in found if not row["v"]), len(found)), (missing, rows))
        for row in filter(lambda row: row["v"], found):
            self.assertEqual(row["v"], encode([row["t"]])[0].tolist())
        self.assertEqual(self.graph.log(limit=1)[0].kind, kind)

    def interfere(self) -> None:
        self.graph.query(
            "MATCH (a:D {n: 1}), (b:D {n: 2}), (c:D {n: 3}) SET a.t = 'changed', c.other = 7 DETACH DELETE b"
        )

    def test_rows_that_change_while_the_model_runs(self) -> None:
        for single_commit in (False, True):
            self.create()
            self.assertEqual(self.embed(using=racing(self.interfere), single_commit=single_commit), ROWS - 2)
            self.check("D", [1], ROWS - 1)
            row = self.graph.get("D", 3)
            self.assertEqual(row["other"], 7)
            self.assertEqual(row["v_source"], hashlib.sha256(json.dumps(["m", "xxxx"]).encode()).hexdigest()[:32])
            self.graph.query("MATCH (d:D {n: 4}) REMOVE d.t")
            self.assertEqual([self.embed(single_commit=single_commit) for _ in range(2)], [2, 0])
            self.check("D", [4], ROWS - 1, "load" if single_commit else "mutate")

    def test_rows_that_change_while_the_commit_runs(self) -> None:
        self.create(rows=64)
        with sluice.Graph.open(self.graph.path) as loader:
            rows = [{"n": n, "t": "x" * (n + 1), "v": encode(["x" * (n + 1)])[0]} for n in range(64)]
            receipt = loader.load({"D": rows}, mode="upsert", if_same=["t"], progress=lambda *_: self.interfere())
        self.assertEqual((receipt.inserted, receipt.updated, receipt.restarts), (0, 62, 1))
        self.check("D", [1], 63)
        self.assertEqual(self.graph.get("D", 3)["other"], 7)

    def test_rows_that_change_while_a_commit_by_column_runs(self) -> None:
        with mock.patch.dict(os.environ, SLUICE_TEST_BORROW="1"):
            self.test_rows_that_change_while_the_commit_runs()

    def test_a_single_commit_copies_no_text(self) -> None:
        def measure() -> int:
            return sum(path.stat().st_size for path in Path(self.graph.path, "tables").rglob("*.*"))

        self.create(TEXT, rows=1)
        self.graph.load({"D": [{"n": n, "t": noise_text(1000)} for n in range(1, 1500)]})
        before = measure()
        self.assertEqual(self.embed(using=None, where="n < 0", single_commit=True), 0)
        self.assertEqual(self.embed(using=lambda texts: [[1, 2]] * len(texts), single_commit=True), 1500)
        self.assertLess(measure() - before, before / 10)

    def test_forms_of_vectors_and_columns(self) -> None:
        forms = (lambda v: v, lambda v: v.tolist(), lambda v: iter(v.astype(float)), numpy.asfortranarray)
        for column in (f"vector<{WIDTH}>?", "list<float32>?", "list<float64>?"):
            self.create({**EMBEDDED, "v": column})
            for number, form in enumerate(forms):
                self.assertEqual(self.embed(using=lambda t, form=form: form(encode(t)), model=str(number)), ROWS)
                self.check("D", [], ROWS)

    def test_edges_between_composite_keys(self) -> None:
        edges = {"E": {"from": "D", "to": "D", "key": [], "properties": EMBEDDED}}
        self.create({**TEXT, "other": "int64"}, key=["n", "other"], edges=edges)
        self.graph.query("MATCH (d:D) CREATE (d)-[:E {n: d.n, t: d.t}]->(d)")
        self.embed("E", using=racing(lambda: self.graph.query("MATCH (d:D {n: 2}) DETACH DELETE d")))
        self.check("E", [], ROWS - 1)

    def test_labels_in_several_types(self) -> None:
        for schema in ({"open": True}, {"shared_types": True}):
            self.graph = self.enterContext(sluice.Graph.temporary(schema))
            self.graph.query("CREATE CONSTRAINT FOR (o:Other) REQUIRE o.t IS UNIQUE")
            self.graph.query("CREATE (:Other {t: 'none'}), (:D:Late {n: 8})")
            late = self.graph.to_arrow(":Late")["_id"][0].as_py()  # a mutation adds no column for its text
            self.graph.mutate([{"op": "update", "node": ":D", "key": {"_id": late}, "set": {"t": "spilled"}}])
            for first, labels in enumerate((":D", ":D:X")):
                self.graph.query(
                    f"MATCH (o:Other) UNWIND range({first}, 7, 2) AS n WITH o, n, left('abcdefgh', n + 1) AS t "
                    f"CREATE ({labels} {{n: n, t: t}})-[:E {{n: n, t: t}}]->(o)"
                )
            self.assertEqual(self.embed(":D", where="n > 3"), 5)
            self.assertFalse(any("v" in each["properties"] for each in self.graph.schema()["nodes"].values()))
            self.assertEqual(self.embed(":D", model="2", using=racing(self.interfere), single_commit=True), 7)
            self.check(":D", [1], 8)
            self.assertEqual(self.embed(":D", model="3", where="n != 1"), 7)
            self.check(":D", [1], 8)
            self.assertEqual(self.embed("[:E]", single_commit=True, batch_size=3), 7)
            self.check("[:E]", [], 7)
            self.assertEqual([row[0] for row in self.graph.query("MATCH (o:Other) RETURN o.v")], [None])
            self.graph.verify()

    def test_nodes_that_lose_their_label(self) -> None:
        def relabel(n: int) -> Callable[..., Any]:
            return lambda *_: self.graph.query(f"MATCH (a:D {{n: {n}}}), (b:D {{n: 9}}) REMOVE a:D SET b:Also{n}")

        for schema, name in (({"open": True}, ":D"), ({"shared_types": True}, "D")):
            self.graph = self.enterContext(sluice.Graph.temporary(schema))
            self.graph.query("UNWIND range(0, 9) AS n CREATE (:D:X {n: n, t: 'x'})")
            self.assertEqual(self.embed(name, using=racing(relabel(0)), single_commit=True), 9)
            self.assertEqual(self.embed(name, using=racing(relabel(1)), model="2"), 8)
            self.check(":X", [0], 10)
            (type,) = self.graph.schema()["nodes"]
            ids = self.graph.to_arrow(":D")["_id"].to_pylist()
            for n, switches in ((2, {}), (3, {"SLUICE_TEST_BORROW": "1"})):  # while the commit runs
                with sluice.Graph.open(self.graph.path) as loader, mock.patch.dict(os.environ, switches):
                    rows = [{"_id": id, "t": str(n)} for id in ids]
                    receipt = loader.load({type: rows}, mode="upsert", if_same=[":D"], progress=relabel(n))
                self.assertEqual(receipt.updated, 9 - n)

    def test_a_label_without_columns_stores_the_same_text_from_any_batch(self) -> None:
        random = numpy.random.default_rng(1)
        scaled = random.standard_normal(5000) * 10.0 ** random.integers(-8, 20, 5000)
        wide = numpy.array([0, -0.0, 1, 1e-4, 1e9 - 0.5, 1e16, 5e-324, *scaled])
        for vector in (wide, wide.astype("float32"), wide.tolist(), [1, *wide.tolist()]):
            stored = []
            for cost in (1, 10**6):
                with sluice.Graph.temporary() as graph, mock.patch("sluice._embed_writes._LOAD_COST", cost):
                    graph.query("CREATE (:D {t: 'x'}), (:D {t: '', v_source: 'old'})")
                    model = mock.Mock(return_value=[vector])
                    self.assertEqual(graph.embed(":D", "v", source="t", using=model, model="m"), 2)
                    stored.append((graph.schema(), graph.to_arrow("type:D").sort_by("t")["_extra"].to_pylist()))
            self.assertTrue(stored[0] == stored[1])

    def test_batches_build_no_index_files(self) -> None:
        declared = {"key": "n", "properties": EMBEDDED, "indexes": {"words": {"kind": "text", "on": "t"}}}
        self.graph = self.enterContext(sluice.Graph.temporary({"nodes": {"D": declared}}))
        self.graph.load({"D": [{"n": n, "t": "x"} for n in range(80)]})
        for single_commit in (False, True):
            self.assertEqual(self.embed(model=str(single_commit), single_commit=single_commit), 80)
            self.assertEqual(any(Path(self.graph.path).glob("derived/*/*/*")), single_commit)

    def test_a_single_commit_adds_the_column_and_waits_for_a_busy_graph(self) -> None:
        self.create(TEXT)
        busy, model = sluice.SluiceError({"code": "WRITER_BUSY", "message": "busy"}), mock.Mock(wraps=encode)
        with mock.patch.object(self.graph, "load", wraps=self.graph.load, side_effect=[busy, mock.DEFAULT]) as load:
            self.assertEqual(self.embed(using=model, batch_size=3, single_commit=True), ROWS)
        self.assertEqual((model.call_count, load.call_count), (3, 2))
        self.assertFalse(os.path.exists(load.call_args[0][0][0][1]))
        self.assertEqual(self.graph.schema()["nodes"]["D"]["properties"], EMBEDDED)
        self.assertEqual([each.updated for each in self.graph.log() if each.message == "embed"], [ROWS, 0])
        self.check("D", [], ROWS)

    def test_mistakes_write_nothing(self) -> None:
        self.create()
        for single_commit in (False, True):
            for using, said in (
                (lambda texts: encode(texts)[:, 1:], f"vector<{WIDTH}>"),
                (lambda texts: encode(texts) * -math.inf, '-inf as item 1 .*"n": 0'),
                (lambda texts: encode(texts).astype(float) * 1e60, "CONSTRAINT_TYPE"),
                (lambda texts: [[None] * WIDTH] * len(texts), "CONSTRAINT_TYPE"),
            ):
                with self.assertRaisesRegex((sluice.SluiceError, ValueError), said):
                    self.embed(using=using, single_commit=single_commit)
        failing = mock.Mock(wraps=encode, side_effect=[mock.DEFAULT, OSError])
        self.assertRaises(OSError, self.embed, using=failing, batch_size=4, single_commit=True)
        self.check("D", list(range(ROWS)), ROWS)

    def test_a_type_without_a_key_takes_only_batches(self) -> None:
        self.create(key=None)
        self.assertRaisesRegex(sluice.SluiceError, "D has no key", self.embed, using=None, single_commit=True)
        self.assertEqual(self.embed(), ROWS)
        self.check("D", [], ROWS, "mutate")

    def test_conditional_upserts(self) -> None:
        def load(rows: Any, name: str = "D", **options: Any) -> Any:
            return self.graph.load({name: rows}, **{"mode": "upsert", "if_same": ["t", "v_source"], **options})

        self.create()
        rows = [{"n": n, "t": "x", "v_source": None, "other": 1} for n in (0, 1, 50, 51, 52)]
        with mock.patch.dict(os.environ, SLUICE_TEST_SLICE="2"):
            self.assertIsNone(load(rows[2:]).commit)
            self.assertEqual(load(rows[::-1], operation="once", workers=2, compress=True).updated, 1)
        self.graph.query("MATCH (d:D {n: 1}) SET d.t = 'x'")  # a retry must not apply to it
        self.assertEqual(load(rows[::-1], operation="once", compress=True).updated, 1)
        self.assertEqual(self.graph.to_arrow("D", where="other = 1")["n"].to_pylist(), [0])
        for options, said in (
            ({"if_same": ["t"], "operation": "once"}, "IDEMPOTENCY_CONFLICT"),
            ({"if_same": ["v"]}, "lacks v"),
            ({"if_same": ["w"]}, "no column w"),
            ({"if_same": [":Unknown"]}, "Unknown"),
            ({"mode": "sync"}, "requires"),
            ({"on_error": "skip"}, "cannot be combined"),
            ({"name": ":D"}, "USAGE"),
        ):
            self.assertRaisesRegex(sluice.SluiceError, said, load, rows[::-1], **options)


if __name__ == "__main__":
    main()
