"""Graph.embed with a stand-in function, and under SLUICE_LONG with a real model."""

import os
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

from support.program import main

import support.package  # noqa: F401

import sluice  # noqa: E402

EMBEDDED = {"title": "string?", "body": "string?", "v": "vector<2>?", "v_source": "string?"}
SCHEMA = {
    "nodes": {
        "Doc": {"key": "id", "properties": {"id": "int64", **EMBEDDED}},
        "Note": {"properties": EMBEDDED},
        "Day": {"key": ["day", "n"], "properties": {"day": "date", "n": "int32", **EMBEDDED}},
    },
    "edges": {
        "Many": {"from": "Doc", "to": "Doc", "properties": EMBEDDED},
        "One": {"from": "Doc", "to": "Day", "key": [], "properties": EMBEDDED},
        "Keyed": {"from": "Doc", "to": "Doc", "key": "n", "properties": {"n": "int32", **EMBEDDED}},
    },
}


class Embedding(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()
        self.graph = self.enterContext(sluice.Graph.create(self.directory / "g", SCHEMA))
        self.graph.mutate({"op": "insert", "node": "Doc", "set": {"id": i, "body": "x" * i or None}} for i in range(7))
        self.asked: list[list[str]] = []

    def lengths(self, texts: list[str]) -> list[list[float]]:
        self.asked.append(texts)
        return [[len(text), 1] for text in texts]

    def embed(self, type: str = "Doc", **options: Any) -> int:
        return self.graph.embed(type, "v", **{"source": "body", "using": self.lengths, "model": "m", **options})

    def vectors(self) -> dict[int, Any]:
        return {row["id"]: row["v"] and row["v"][0] for row in self.graph.to_arrow("Doc").to_pylist()}

    def update(self, key: int, **values: Any) -> None:
        self.graph.mutate([{"op": "update", "node": "Doc", "key": key, "set": values}])

    def test_only_rows_with_another_text_or_model_are_done_again(self) -> None:
        self.assertEqual(self.embed(batch_size=4), 6)
        self.assertEqual(list(map(len, self.asked)), [4, 2])
        self.assertEqual(self.vectors(), {0: None, **{i: i for i in range(1, 7)}})
        self.assertEqual((self.embed(), len(self.asked)), (0, 2))
        self.update(1, body="longer")
        self.update(2, body=None)
        self.update(3, title="unused")
        self.assertEqual((self.embed(), self.asked[2:]), (2, [["longer"]]))
        self.assertEqual(self.vectors(), {0: None, 1: 6, 2: None, 3: 3, 4: 4, 5: 5, 6: 6})
        self.assertEqual((self.embed(source=["title", "body"]), self.asked[3:]), (1, [["unused\nxxx"]]))
        self.assertEqual(self.embed(model="other", where="id in $ids", parameters={"ids": {4, 5}}), 2)

    def test_a_run_that_failed_resumes(self) -> None:
        def once(texts: list[str]) -> list[list[float]]:
            if self.asked:
                raise OSError("the model is gone")
            return self.lengths(texts)

        self.assertRaises(OSError, self.embed, using=once, batch_size=4)
        self.assertEqual(self.embed(), 2)

    def test_a_row_that_changes_meanwhile_gets_no_stale_vector(self) -> None:
        def racing(texts: list[str]) -> list[list[float]]:
            self.update(1, body="changed")
            self.graph.mutate([{"op": "delete", "node": "Doc", "key": 5}])
            return self.lengths(texts)

        self.assertEqual(self.embed(using=racing), 4)
        self.assertEqual(self.vectors(), {0: None, 1: None, 2: 2, 3: 3, 4: 4, 6: 6})
        self.assertEqual((self.embed(), self.vectors()[1]), (1, 7))

    def test_every_kind_of_identity_on_a_branch(self) -> None:
        self.graph.create_branch("b")
        body = {"body": "abc"}
        self.graph.mutate(
            [
                {"op": "insert", "node": "Note", "set": body},
                {"op": "insert", "node": "Day", "set": {"day": "2024-01-31", "n": 1, **body}},
                {"op": "insert", "edge": "Many", "from": 1, "to": 2, "set": body},
                {"op": "insert", "edge": "One", "from": 1, "to": ["2024-01-31", 1], "set": body},
                {"op": "insert", "edge": "Keyed", "from": 1, "to": 2, "set": {"n": 1, **body}},
            ],
            branch="b",
        )
        for type in ("Note", "Day", "Many", "One", "Keyed"):
            self.assertEqual(self.embed(type, branch="b"), 1, type)
            self.assertEqual(self.graph.to_arrow(type, branch="b")["v"].to_pylist(), [[3, 1]], type)

    def test_a_label_takes_its_vectors_of_integers_again(self) -> None:
        for name in (":Doc", "Doc"):
            with sluice.Graph.temporary() as self.graph:
                self.graph.query("CREATE (:Doc {body: 'one'})")
                self.assertEqual(self.embed(name), 1)
                self.graph.query("CREATE (:Doc {body: 'another'})")
                self.assertEqual(self.embed(name), 1)

    def test_mistakes_write_nothing(self) -> None:
        for options, said in (
            ({"source": "id"}, "Doc.id is int64"),
            ({"source": "text"}, "no property text"),
            ({"type": "Dog"}, "Dog"),
            ({"using": lambda texts: [[1, 2, 3]] * len(texts)}, "vector<2>"),
            ({"using": lambda texts: [[1, 2]]}, "one vector for each"),
            ({"model": ""}, "model"),
        ):
            with self.assertRaisesRegex((sluice.SluiceError, ValueError), said):
                self.embed(**options)
        self.assertEqual(set(self.vectors().values()), {None})

    @unittest.skipUnless(os.environ.get("SLUICE_LONG"), "slow")
    def test_a_real_model(self) -> None:
        os.environ["HF_HUB_DISABLE_TELEMETRY"] = "1"
        os.environ["HF_HUB_ETAG_TIMEOUT"] = "300"  # the client overflows on an inherited value of many days
        sys.path.append(os.path.join(os.environ["SLUICE_SOURCE_DIR"], "build/embedding"))  # from scripts/setup --long
        import huggingface_hub
        import numpy
        import onnxruntime
        import tokenizers

        name = "Xenova/all-MiniLM-L6-v2"
        onnxruntime.disable_telemetry_events()
        tokenizer = tokenizers.Tokenizer.from_file(huggingface_hub.hf_hub_download(name, "tokenizer.json")).compile()
        model = onnxruntime.InferenceSession(huggingface_hub.hf_hub_download(name, "onnx/model.onnx"))

        def encode(texts: list[str]) -> Any:
            vectors = []
            for tokens in map(tokenizer.encode, texts):
                ids = numpy.array([tokens.ids], numpy.int64)[:, : sum(tokens.attention_mask)]
                inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": 0 * ids}
                vectors.append(model.run(None, inputs)[0][0].mean(axis=0))
            return numpy.array(vectors)

        topics = {
            "pets": "kitten puppy hamster parrot",
            "vehicles": "truck bicycle bus scooter",
            "fruit": "banana peach mango apricot",
        }
        rows = [
            {"topic": topic, "body": form.format(word)}
            for topic, words in topics.items()
            for word in words.split()
            for form in ("I saw a {}.", "The {} is here.", "A story about a {}.")
        ]
        schema = {"nodes": {"Doc": {"properties": {"topic": "string", **EMBEDDED, "v": "vector<384>?"}}}}
        with sluice.Graph.create(self.directory / "real", schema) as graph:
            graph.load({"Doc": rows})
            for expected in (36, 0):
                self.assertEqual(graph.embed("Doc", "v", source="body", using=encode, model=name), expected)
            for topic in topics:
                nearest = graph.sql(
                    "SELECT topic FROM Doc ORDER BY array_cosine_distance(v, $v::FLOAT[384]) LIMIT 3",
                    {"v": encode([topic])[0].tolist()},
                )
                self.assertEqual(nearest["topic"].to_pylist(), [topic] * 3)


if __name__ == "__main__":
    main()
