#!/usr/bin/env python3
"""The calls that LightRAG makes to its graph storage for a document and for a query, on a graph that is already large.

    bench_lightrag.py SluiceGraphStorage|NetworkXStorage FOLDER NODES DOCUMENTS

The graph has as many edges as nodes, and a few hubs. A document has 30 entities, half of them new, and 30 relations.
"""

import asyncio
import json
import logging
import random
import statistics
import sys
import time
from typing import Any

import sluice.lightrag  # noqa: F401
from lightrag.kg.factory import get_storage_class
from lightrag.kg.shared_storage import initialize_share_data

ENTITIES, BATCH, QUERIES = 30, 5000, 9


def attributes(old: dict[str, Any] | None, chunk: int, **more: Any) -> dict[str, Any]:
    new = {"description": "What chunk %d says about it, in a sentence of an ordinary length." % chunk,
           "source_id": "chunk-%032x" % chunk, "file_path": "document-%d.txt" % chunk}
    return {**{name: old[name] + "<SEP>" + text if old else text for name, text in new.items()},
            "created_at": 1700000000 + chunk, "truncate": "", **more}


def entity(old: dict[str, Any] | None, chunk: int, name: str) -> dict[str, Any]:
    return attributes(old, chunk, entity_id=name, entity_type="concept")


def relation(old: dict[str, Any] | None, chunk: int) -> dict[str, Any]:
    return attributes(old, chunk, weight=old["weight"] + 1 if old else 1.0, keywords="related")


def known(draw: random.Random, nodes: int) -> str:
    return "Entity %d" % (nodes * draw.random() ** 3)


async def fill(storage: Any, draw: random.Random, nodes: int) -> None:
    for start in range(0, nodes, BATCH):
        numbers = range(start, min(start + BATCH, nodes))
        await storage.upsert_nodes_batch([("Entity %d" % i, entity(None, i // 15, "Entity %d" % i)) for i in numbers])
        await storage.upsert_edges_batch([("Entity %d" % i, known(draw, i), relation(None, i // 15))
                                          for i in numbers if i])
    await storage.index_done_callback()


async def add_document(storage: Any, draw: random.Random, nodes: int, chunk: int) -> None:
    names = [known(draw, nodes) if i % 2 else "New %d.%d" % (chunk, i) for i in range(ENTITIES)]
    for name in names:
        await storage.upsert_node(name, entity(await storage.get_node(name), chunk, name))
    for pair in zip(names, names[1:] + names[:1]):
        old = await storage.get_edge(*pair) if await storage.has_edge(*pair) else None
        for name in pair:
            await storage.get_node(name)
        await storage.upsert_edge(*pair, relation(old, chunk))
    await storage.index_done_callback()


async def query(storage: Any, draw: random.Random, nodes: int) -> int:
    """The mode "local": 40 entities, with their relations and all degrees."""
    names = ["Entity %d" % draw.randrange(nodes) for _ in range(40)]
    found, degrees = await storage.get_nodes_batch(names), await storage.node_degrees_batch(names)
    pairs = sorted({tuple(sorted(pair)) for each in (await storage.get_nodes_edges_batch(names)).values()
                    for pair in each})
    edges = await storage.get_edges_batch([{"src": a, "tgt": b} for a, b in pairs])
    return len(found) + len(edges) + sum(degrees.values()) + sum((await storage.edge_degrees_batch(pairs)).values())


def report(measure: str, unit: str, value: float) -> None:
    print(json.dumps({"measure": measure, "unit": unit, "value": value}), flush=True)


async def timed(measure: str, calls: list[Any]) -> list[Any]:
    """The mean, so that occasional maintenance counts."""
    times, results, cpu = [], [], time.process_time()
    for call in calls:
        started = time.perf_counter()
        results.append(await call)
        times.append(time.perf_counter() - started)
    report(measure, "ms", 1000 * statistics.mean(times))
    report(measure + ", CPU", "ms", 1000 * (time.process_time() - cpu) / len(calls))
    return results


async def main(name: str, folder: str, nodes: int, documents: int) -> None:
    logging.getLogger("lightrag").setLevel(logging.WARNING)
    initialize_share_data()
    storage, draw = get_storage_class(name)("graph", "", {"working_dir": folder}, None), random.Random(1)
    await storage.initialize()
    await timed("fill", [fill(storage, draw, nodes)])
    await timed("document", [add_document(storage, draw, nodes, nodes + i) for i in range(documents)])
    report("answer of query", "rows", sum(await timed("query", [query(storage, draw, nodes) for _ in range(QUERIES)])))
    await timed("popular labels", [storage.get_popular_labels()])
    await storage.finalize()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])))
