"""Text and vector search from Python, for the parts "search" and "million" of scripts/bench.

  bench_search.py make SOURCE ROWS FILE       writes the rows, the queries, and for vectors their true neighbors
  bench_search.py ENGINE FILE DATABASE        loads the rows, builds an index, and asks for the ten best keys

SOURCE is glosses, fashion-mnist, clusters, duplicates, or a .npy file of float32 vectors. The last vectors
become the queries. LanceDB gets the least of its search settings that reaches a recall of 0.99.
"""

import gzip
import os
import pickle
import random
import re
import sqlite3
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy
import pyarrow
import pyarrow.ipc
from peers.python_peer import show

QUERIES, BEST, DIMENSIONS, CHUNK = 200, 10, 384, 20000
FILTERS = {"query": None, "filtered query": "part = 0"}  # 1% of the rows
LANCE_SETTINGS = (
    (2, 2),
    (2, 5),
    (5, 2),
    (5, 5),
    (10, 5),
    (20, 5),
    (40, 5),
    (80, 10),
    (160, 20),
    (1000, 50),
)  # probes, refinement
Ask = Callable[[Any, str | None], list[int]]


# ---- data ----


def make_glosses(count: int) -> tuple[pyarrow.Table, dict[str, Any]]:
    """A query is up to four consecutive words of a gloss."""
    texts = []
    for kind in ("noun", "verb", "adj", "adv"):
        with open("/usr/share/wordnet/data." + kind, encoding="latin-1") as file:
            texts += [line.partition("|")[2].strip() for line in file if not line.startswith(" ")]
    texts, chance = texts[:count], random.Random(1)
    queries = [" ".join(re.findall("[a-z]+", text.lower())[:4]) for text in chance.choices(texts, k=QUERIES)]
    return pyarrow.table({"id": numpy.arange(len(texts)), "body": texts}), {"queries": queries}


def read_vectors(source: str, count: int) -> Any:
    if source.endswith(".npy"):
        return numpy.load(source, mmap_mode="r")[:count]
    if source == "fashion-mnist":
        with gzip.open("/usr/share/datasets/fashion-mnist/train-images-idx3-ubyte.gz") as file:
            return numpy.frombuffer(file.read(16 + 784 * count), "uint8", offset=16).reshape(-1, 784).astype("float32")
    # Like embeddings of text: overlapping topics, with most of the variance in a few dozen directions.
    chance = numpy.random.default_rng(1)
    decay = (numpy.arange(DIMENSIONS, dtype="float32") + 8) ** -0.5
    centers = chance.standard_normal((count // 200 + 2, DIMENSIONS), "float32")
    vectors = numpy.empty((count, DIMENSIONS), "float32")
    for first in range(0, count, CHUNK):
        chunk = vectors[first : first + CHUNK]
        chance.standard_normal(dtype="float32", out=chunk)
        chunk *= 0.01 if source == "duplicates" else 1
        chunk += centers[chance.integers(len(centers), size=len(chunk))]
        chunk *= decay
        chunk /= numpy.linalg.norm(chunk, axis=1, keepdims=True)
    return vectors


def nearest(vectors: Any, queries: Any, step: int, metric: str) -> list[set[int]]:
    """Among every step-th row. Candidates are found in single precision, and ranked in double."""

    def costs(rows: Any, to: Any) -> Any:
        squares = numpy.einsum("ij,ij->i", rows, rows)
        return squares - 2 * to @ rows.T if metric == "l2" else -(to @ rows.T) / numpy.sqrt(squares)

    rows, found = vectors[::step], []
    for first in range(0, len(rows), CHUNK):
        cost = costs(numpy.ascontiguousarray(rows[first : first + CHUNK]), queries)
        found.append(first + numpy.argpartition(cost, min(5 * BEST, cost.shape[1] - 1), axis=1)[:, : 5 * BEST])
    return [
        set((step * some[numpy.argsort(costs(rows[some].astype("float64"), query.astype("float64")))[:BEST]]).tolist())
        for query, some in zip(queries, numpy.hstack(found))
    ]


def make_vectors(source: str, count: int) -> tuple[pyarrow.Table, dict[str, Any]]:
    asked = min(QUERIES, count // 20)
    vectors, metric = read_vectors(source, count + asked), "l2" if source == "fashion-mnist" else "cosine"
    vectors, queries = vectors[:-asked], numpy.array(vectors[-asked:])
    ids = numpy.arange(len(vectors))
    column = pyarrow.FixedSizeListArray.from_arrays(vectors.reshape(-1), vectors.shape[1])
    truth = {name: nearest(vectors, queries, 100 if where else 1, metric) for name, where in FILTERS.items()}
    return pyarrow.table({"id": ids, "part": ids % 100, "v": column}), {
        "queries": queries,
        "truth": truth,
        "metric": metric,
    }


def make(source: str, count: str, path: str) -> None:
    table, about = make_glosses(int(count)) if source == "glosses" else make_vectors(source, int(count))
    with pyarrow.ipc.new_file(path, table.schema) as file:
        file.write_table(table, CHUNK)
    with open(path + ".queries", "wb") as queries:
        pickle.dump(about, queries)


# ---- engines: each builds its index, and returns the ways to ask it, quickest first ----


def size_of(path: str) -> int:
    return sum(os.path.getsize(os.path.join(folder, name)) for folder, _, names in os.walk(path) for name in names)


def build(work: Callable[[], Any], folder: str | None) -> None:
    began, cpu = time.perf_counter(), sum(os.times()[:4])
    work()
    show("build", "s", time.perf_counter() - began)
    show("build, CPU", "s", sum(os.times()[:4]) - cpu)
    if folder:
        show("index", "MiB", size_of(folder) / 2**20)


def with_sluice(table: pyarrow.Table, metric: str | None, path: str) -> list[Ask]:
    import sluice

    properties = {"part": "int64", "v": f"vector<{table['v'].type.list_size}>"} if metric else {"body": "string"}
    node = {"key": "id", "properties": {"id": "int64", **properties}}
    index = {"kind": "vector", "on": "v", "metric": metric} if metric else {"kind": "text", "on": "body"}
    graph = sluice.Graph.create(path, {"nodes": {"N": node}})
    graph.load({"N": table}, workers=0)
    build(lambda: graph.apply_schema({"nodes": {"N": {**node, "indexes": {"i": index}}}}), path + "/derived")
    argument = "vector" if metric else "text"
    return [lambda query, where: graph.search("N", where=where, columns=["id"], **{argument: query})["id"].to_pylist()]


def with_lancedb(table: pyarrow.Table, metric: str | None, path: str) -> list[Ask]:
    import lancedb.index

    stored = lancedb.connect(path).create_table("N", table)

    def nearest_with(probes: int, refinement: int) -> Ask:
        def ask(query: Any, where: str | None) -> list[int]:
            search = stored.search(query).distance_type(metric).nprobes(probes).refine_factor(refinement)
            search = search.where(where, prefilter=True) if where else search
            return list(search.select(["id", "_distance"]).limit(BEST).to_arrow()["id"].to_pylist())

        return ask

    if metric:
        build(lambda: stored.create_index("v", config=lancedb.index.IvfRq(metric)), path + "/N.lance/_indices")
        return [nearest_with(*settings) for settings in LANCE_SETTINGS]
    build(lambda: stored.create_index("body", config=lancedb.index.FTS()), path + "/N.lance/_indices")
    return [
        lambda query, _: (
            stored.search(query, query_type="fts").select(["id", "_score"]).limit(BEST).to_arrow()["id"].to_pylist()
        )
    ]


def with_tantivy(table: pyarrow.Table, _: str | None, path: str) -> list[Ask]:
    import tantivy

    schema = tantivy.SchemaBuilder().add_integer_field("id", stored=True)
    os.mkdir(path)
    index = tantivy.Index(schema.add_text_field("body", tokenizer_name="en_stem", index_option="freq").build(), path)
    rows = table.to_pylist()

    def write() -> None:
        writer = index.writer()
        for row in rows:
            writer.add_document(tantivy.Document(**row))
        writer.commit()
        writer.wait_merging_threads()

    build(write, path)
    index.reload()
    searcher = index.searcher()
    return [
        lambda query, _: [
            searcher.doc(hit)["id"][0]
            for _, hit in searcher.search(index.parse_query(query, ["body"]), BEST, count=False).hits
        ]
    ]


def with_sqlite(table: pyarrow.Table, _: str | None, path: str) -> list[Ask]:
    db = sqlite3.connect(path, isolation_level=None)
    db.execute("CREATE TABLE N(id INTEGER PRIMARY KEY, body)")
    db.execute("BEGIN")
    db.executemany("INSERT INTO N VALUES (:id, :body)", table.to_pylist())
    db.execute("COMMIT")
    before = os.path.getsize(path)
    db.execute("CREATE VIRTUAL TABLE F USING fts5(body, content=N, content_rowid=id, tokenize=porter)")
    build(lambda: db.execute("INSERT INTO F(F) VALUES ('rebuild')"), None)
    show("index", "MiB", (os.path.getsize(path) - before) / 2**20)
    return [
        lambda query, _: [
            row[0]
            for row in db.execute(f"SELECT rowid FROM F(?) ORDER BY rank LIMIT {BEST}", [" OR ".join(query.split())])
        ]
    ]


ENGINES = {"sluice": with_sluice, "lancedb": with_lancedb, "tantivy": with_tantivy, "sqlite": with_sqlite}


def measure(engine: str, data: str, path: str) -> None:
    with open(data + ".queries", "rb") as file:
        about = pickle.load(file)
    ways = ENGINES[engine](pyarrow.ipc.open_file(pyarrow.memory_map(data)).read_all(), about.get("metric"), path)
    for name, where in FILTERS.items():
        truth = about.get("truth", {}).get(name)
        if where and not truth:
            continue
        for ask in ways:  # also warms the caches
            found = [ask(query, where) for query in about["queries"]]
            if sum(map(bool, found)) < 0.9 * len(found):  # LanceDB finds nothing for a query of stop words
                sys.exit("many queries found nothing")
            recall = truth and sum(len(best.intersection(keys)) for best, keys in zip(truth, found)) / sum(
                map(len, truth)
            )
            if not truth or recall >= 0.99:
                break
        times, cpu = [], time.process_time()
        for query in about["queries"]:
            began = time.perf_counter()
            ask(query, where)
            times.append(time.perf_counter() - began)
        show(name, "ms", statistics.median(times) * 1e3)
        show(name + ", CPU", "ms", (time.process_time() - cpu) / len(times) * 1e3)
        if truth:
            show(name + ", recall", "", recall)


if __name__ == "__main__":
    if sys.argv[1] == "make":
        make(*sys.argv[2:])
    else:
        measure(*sys.argv[1:])
