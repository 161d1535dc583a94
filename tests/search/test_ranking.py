"""Text, vector and hybrid rankings are those of their definitions, whatever the history and the index files."""

import collections
import math
import os
import random
import shutil
import tempfile
import unittest
from pathlib import Path
from typing import Any

import numpy
import pyarrow
from support.program import main, seed_of_run
from support.seeds import seeds_of

import support.package  # noqa: F401

import sluice  # noqa: E402

os.environ["SLUICE_TEST_INDEX_PART"] = "20000"  # every fragment gets a file, of several parts
SEED = seed_of_run()
WORDS = [f"w{i}" for i in range(60)]
Hits = list[tuple[int, float]]


def pairs(table: pyarrow.Table) -> Hits:
    return list(zip(table["id"].to_pylist(), table["_score"].to_pylist()))


def bm25(rows: list[dict[str, Any]], words: list[str]) -> dict[int, float]:
    texts = {
        row["id"]: " ".join([row["body"] or "", *(tag or "" for tag in row["tags"] or ())]).split() for row in rows
    }
    texts = {key: text for key, text in texts.items() if text}
    mean = sum(map(len, texts.values())) / len(texts)
    scores: dict[int, float] = collections.defaultdict(float)
    for word in words:
        having = [key for key, text in texts.items() if word in text]
        weight = math.log(1 + (len(texts) - len(having) + 0.5) / (len(having) + 0.5))
        for key in having:
            count = texts[key].count(word)
            scores[key] += weight * count / (count + 1.2 * (0.25 + 0.75 * len(texts[key]) / mean))
    return scores


def similarities(metric: str, vectors: Any, query: Any) -> Any:
    vectors, query = vectors.astype("float64"), query.astype("float64")
    if metric == "l2":
        return -numpy.linalg.norm(vectors - query, axis=1)
    return (
        vectors @ query / (numpy.linalg.norm(vectors, axis=1) * numpy.linalg.norm(query) if metric == "cosine" else 1)
    )


class Ranking(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir="."))).resolve()

    def create(self, properties: dict[str, str], indexes: dict[str, Any]) -> sluice.Graph:
        self.path = self.folder / str(len(os.listdir(self.folder)))
        node = {"key": "id", "properties": {"id": "int64", **properties}, "indexes": indexes}
        graph: sluice.Graph = self.enterContext(sluice.Graph.create(self.path, {"nodes": {"N": node}}))
        return graph

    def files(self) -> list[Path]:
        found = sorted(path for path in self.path.glob("derived/**/*") if path.is_file())
        self.assertTrue(found)
        return found

    def of_vectors(self, vectors: Any, metric: str, **flags: Any) -> sluice.Graph:
        size = vectors.shape[1]
        graph = self.create({"v": f"vector<{size}>"}, {"near": {"kind": "vector", "on": "v", "metric": metric}})
        column = pyarrow.FixedSizeListArray.from_arrays(vectors.reshape(-1), size)
        graph.load({"N": pyarrow.table({"id": numpy.arange(len(vectors)), "v": column})}, **flags)
        self.files()
        return graph

    def test_histories_give_bm25_with_any_files(self) -> None:
        for seed in seeds_of("search.test_ranking", 20 if "SLUICE_LONG" in os.environ else 1):
            with self.subTest(seed=seed):
                self.run_history(random.Random(seed))

    def run_history(self, chance: random.Random) -> None:
        def words(most: int) -> list[str]:
            return chance.choices(WORDS, [1 / (i + 1) for i in range(len(WORDS))], k=chance.randrange(most))

        def rows(keys: Any) -> list[dict[str, Any]]:
            return [
                {
                    "id": key,
                    "body": chance.choice([None, *[" ".join(words(400 if key == 5 else 12))] * 9]),
                    "tags": chance.choice([None, [*words(3), None]]),
                    "v": [chance.gauss(0, 1) for _ in range(5)],
                }
                for key in keys
            ]

        graph = self.create(
            {"body": "string?", "tags": "list<string>?", "v": "vector<5>"},
            {
                "words": {"kind": "text", "on": ["body", "tags"], "language": "none"},
                "near": {"kind": "vector", "on": "v"},
            },
        )
        graph.load({"N": rows(range(2500))})
        graph.create_branch("side")
        graph.load({"N": rows(range(2500, 2800))}, branch="side", compress=True)
        graph.load({"N": rows(chance.sample(range(2500), 200))}, mode="upsert")
        graph.mutate([{"op": "delete", "node": "N", "key": key} for key in chance.sample(range(2500), 300)])
        graph.merge("side")
        for row in rows(range(3000, 3004)):
            graph.mutate([{"op": "insert", "node": "N", "set": row}])
        self.assertGreater(graph.status()["branches"][0]["types"][0]["fragments"], 2)
        graph.create_checkpoint("before")
        graph.optimize()
        graph.mutate([{"op": "delete", "node": "N", "key": 3001}])

        places: list[dict[str, Any]] = [{}, {"branch": "side"}, {"at": "before"}]
        queries = [[chance.choice(WORDS), *words(4)] for _ in range(3)]
        keys = chance.sample(range(3010), 500)
        limits: list[tuple[dict[str, Any], Any]] = [
            ({}, range(9999)),
            ({"where": "id >= 2000"}, range(2000, 9999)),
            ({"keys": keys}, set(keys)),
        ]

        def answers() -> list[Hits]:
            with sluice.Graph.open(self.path, write=False) as fresh:
                return [
                    pairs(fresh.search("N", text, vector=vector, limit=25, columns=["id"], **place, **choice))
                    for place in places
                    for query, (choice, _) in zip(queries, limits)
                    for text, vector in ((" ".join(query), None), (None, [1, 2, 3, 4, 5]), ('"w1 w0" w7', None))
                ]

        first = answers()
        found = iter(first)
        for place in places:
            stored = graph.to_arrow("N", columns=["_row_id", "id", "body", "tags", "v"], **place).to_pylist()
            order = {row["id"]: row["_row_id"] for row in stored}
            near = dict(
                zip(order, similarities("cosine", numpy.array([row["v"] for row in stored]), numpy.arange(1, 6)))
            )
            phrased = {row["id"] for row in stored if " w1 w0 " in f" {row['body']} "}
            by_phrase = {key: score for key, score in bm25(stored, ["w1", "w0", "w7"]).items() if key in phrased}
            for query, (_, allowed) in zip(queries, limits):
                for scores in (bm25(stored, query), near, by_phrase):
                    best = sorted(
                        (key for key in scores if key in allowed), key=lambda key: (-round(scores[key], 11), order[key])
                    )[:25]  # noqa: B023
                    hits = next(found)
                    self.assertTrue(best)
                    self.assertEqual([key for key, _ in hits], best)
                    numpy.testing.assert_allclose([score for _, score in hits], [scores[key] for key in best], 1e-12)

        for file in self.files():
            content = bytearray(file.read_bytes())
            content[chance.randrange(len(content) // 2)] ^= 0x10
            file.unlink()
            file.write_bytes(content[: chance.choice([None, None, None, len(content) // 2])])
        self.assertEqual(answers(), first)
        shutil.rmtree(self.path / "derived")
        self.assertEqual(answers(), first)

    def test_the_index_finds_the_nearest_vectors(self) -> None:
        chance = numpy.random.default_rng(SEED)

        def clustered(count: int, size: int, clusters: int, spread: float) -> Any:
            centers = chance.normal(size=(clusters, size))
            return centers[chance.integers(clusters, size=count)] + spread * chance.normal(size=(count, size))

        cases = {
            "clusters": clustered(1520, 100, 20, 0.7),
            "near duplicates": clustered(1520, 64, 5, 1e-3),
            "far from the origin": clustered(1520, 24, 20, 1) + 300,
            "two dimensions": clustered(1520, 2, 3, 1),
            "of all lengths": clustered(1520, 48, 20, 1) * 10 ** chance.uniform(-3, 3, size=(1520, 1)),
            "wide": clustered(220, 4100, 5, 1),
        }
        missed = 0  # the index is approximate: of 3,600 neighbors, most seeds miss none and some miss one
        for name, vectors in cases.items():
            queries, vectors = vectors[:20].astype("float32"), vectors[20:].astype("float32")
            for metric in ("cosine", "l2", "dot"):
                with self.subTest(name, metric=metric):
                    graph, right = self.of_vectors(vectors, metric, compress=name == "clusters"), 0
                    for number, query in enumerate(queries):
                        scores = similarities(metric, vectors, query)
                        keys = numpy.arange(0, len(vectors), (1, 3, 19)[number % 3])
                        hits = pairs(graph.search("N", vector=query, columns=["id"], keys=keys if number % 3 else None))
                        numpy.testing.assert_allclose(
                            [score for _, score in hits], scores[[key for key, _ in hits]], 1e-9
                        )
                        right += sum(scores[key] >= numpy.sort(scores[keys])[-10] for key, _ in hits)
                    self.assertGreaterEqual(right, 195)
                    missed += 200 - right
        self.assertLessEqual(missed, 8)

    def test_extreme_vectors_rank_as_without_the_index(self) -> None:
        vectors = numpy.random.default_rng(SEED).normal(size=(300, 3)).astype("float32")
        vectors[:10] = [
            [0, 0, 0],
            [math.nan, 1, 1],
            [math.inf, 1, 1],
            [3e38, 3e38, 3e38],
            [1e-44, 0, 0],
            [1e-20, 1e-20, 0],
            [1e11, 0, 0],
            [1, 1, 1],
            [1, 1, 1],
            [-1e30, 0, 0],
        ]
        vectors[200:] = [1, 1, 1]
        for metric in ("cosine", "l2", "dot"):
            graph = self.of_vectors(vectors, metric)
            everything = graph.search("N", vector=[1, 0, 0], limit=1000)["id"].to_pylist()
            self.assertEqual(set(range(300)) - set(everything), {0, 1, 2} if metric == "cosine" else {1, 2})
            for query in (*vectors[3:10], [-1, 2, 0]):
                self.assertEqual(
                    pairs(graph.search("N", vector=query, limit=5)),
                    pairs(graph.search("N", vector=query, limit=5, exact=True)),
                    (metric, query),
                )

    def test_a_hybrid_search_adds_reciprocal_ranks(self) -> None:
        chance = random.Random(SEED)
        graph = self.create({"body": "string", "v": "vector<2>?"}, {})
        graph.load(
            {
                "N": [
                    {
                        "id": i,
                        "body": " ".join(chance.choices(WORDS, k=20)),
                        "v": [chance.random(), chance.random()] if i % 7 else None,
                    }
                    for i in range(400)
                ]
            }
        )
        scores: dict[int, float] = collections.defaultdict(float)
        for hits in (
            graph.search("N", "w1 w2", on="body", limit=100),
            graph.search("N", vector=[1, 2], on="v", limit=100),
        ):
            for rank, (key, _) in enumerate(pairs(hits), 1):
                scores[key] += 1 / (60 + rank)
        self.assertEqual(
            pairs(graph.search("N", "w1 w2", vector=[1, 2], on=["body", "v"], limit=40)),
            sorted(scores.items(), key=lambda hit: (-hit[1], hit[0]))[:40],
        )


if __name__ == "__main__":
    main()
