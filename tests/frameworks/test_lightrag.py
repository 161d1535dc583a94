"""LightRAG on Sluice gives what it gives on its default storage, and several processes lose nothing of each other."""

import asyncio
import contextlib
import json
import logging
import os
import random
import re
import sys
from typing import Any
from unittest import mock

import stand_ins
from support.manual import examples_in
from support.program import main, seed_of_run

stand_ins.require("lightrag")
import support.package  # noqa: E402, F401, I001
import numpy  # noqa: E402
import sluice  # noqa: E402
import sluice.lightrag  # noqa: E402
from lightrag import LightRAG, QueryParam  # noqa: E402
from lightrag.kg.factory import get_storage_class  # noqa: E402
from lightrag.kg.shared_storage import initialize_share_data  # noqa: E402
from lightrag.utils import EmbeddingFunc, Tokenizer  # noqa: E402

STORAGES = ("NetworkXStorage", "SluiceGraphStorage")
logging.disable(logging.WARNING)


class Characters:
    def encode(self, content: str) -> list[int]:
        return [*map(ord, content)]

    def decode(self, tokens: list[int]) -> str:
        return "".join(map(chr, tokens))


async def model(prompt: str, system_prompt: str | None = None, **_options: Any) -> str:
    if "---Input Text---" in prompt:
        facts = stand_ins.facts(prompt.rpartition("---Input Text---")[2])
        rows = [row for a, verb, b in facts for text in [f"{a} {verb} {b}"] for row in (
            ("entity", a, "concept", text), ("entity", b, "concept", text), ("relation", a, b, verb, text))]
        return "".join("<|#|>".join(row) + "\n" for row in rows) + "<|COMPLETE|>"
    if "User Query:" in prompt:
        words = re.findall(r"\w+", prompt.rpartition("User Query:")[2].partition("\n")[0])
        return json.dumps({"high_level_keywords": words, "low_level_keywords": words})
    known = re.findall(r"\w+ (?:knows|visits|studies|hosts|admires) \w+", system_prompt or "")
    return "; ".join(sorted(set(known)))


async def embed(texts: list[str], **_options: Any) -> Any:
    return numpy.array([*map(stand_ins.embedding, texts)])


MODELS = {"llm_model_func": model, "embedding_func": EmbeddingFunc(stand_ins.DIMENSIONS, embed, model_name="stand-in"),
          "tokenizer": Tokenizer("text", Characters()), "entity_extract_max_gleaning": 0,
          "force_llm_summary_on_merge": 1000, "summary_max_tokens": 10**4, "summary_context_size": 10**4}


async def started(directory: str, storage: str, **options: Any) -> Any:
    rag = LightRAG(working_dir=directory, graph_storage=storage, **MODELS, **options)
    await rag.initialize_storages()
    return rag


def canonical(value: Any) -> Any:
    """Without what a storage or the clock decides: order, an edge's direction, and times."""
    value = value.model_dump() if hasattr(value, "model_dump") else value
    if isinstance(value, dict):
        if "source" in value:
            value = {**value, **dict(zip(("source", "target"), sorted((value["source"], value["target"]))))}
        return {repr(name): canonical(item) for name, item in sorted(value.items())
                if name not in ("created_at", "reference_id")}
    return sorted(map(canonical, value), key=repr) if isinstance(value, (list, set)) else value


async def use(storage: str) -> dict[str, Any]:
    rag, seen = await started(storage, storage), {}

    async def look(step: str) -> None:
        graph = rag.chunk_entity_relation_graph
        seen[step] = {"nodes": await graph.get_all_nodes(), "edges": await graph.get_all_edges()}
        for mode in ("local", "global", "hybrid", "mix"):
            for question in stand_ins.QUESTIONS:
                options = QueryParam(mode=mode, enable_rerank=False)
                seen[step][mode + question] = [(await rag.aquery_data(question, options))["data"],
                                               await rag.aquery(question, options)]

    for number, text in enumerate(stand_ins.DOCUMENTS):
        await rag.ainsert(text, ids=f"doc-{number}", file_paths=f"{number}.txt")
    await look("ingested")
    assert (await rag.adelete_by_doc_id("doc-1")).status == "success"
    await look("deleted")
    await rag.aedit_entity("Bob", {"entity_name": "Robert"})
    await rag.amerge_entities(["Dee"], "Ada")
    await look("edited")
    await rag.finalize_storages()
    return {step: canonical(found) for step, found in seen.items()}


async def ingest(writer: str) -> None:
    numbers = stand_ins.numbers_of(writer)
    rag = await started(writer, "SluiceGraphStorage", rebuilding_vector_storage=True)  # the graph may be ahead of it
    for number in numbers:
        await rag.ainsert(stand_ins.document_of(writer, number), file_paths=f"{writer}{number}")
        print(f"{writer}{number}", flush=True)
    await rag.finalize_storages()


class LightRag(stand_ins.FrameworkTest):
    def storage(self, name: str = STORAGES[1], directory: str = "work", workspace: str = "") -> Any:
        initialize_share_data()
        config = {"working_dir": self.path(directory), "kv_storage": "JsonKVStorage"}
        return get_storage_class(name)("graph", workspace, config, None)

    def test_ingesting_querying_deleting_and_editing_give_the_same_results(self) -> None:
        default, ours = map(self.answer, [self.child("use", storage) for storage in STORAGES])
        self.assertEqual([len(step["'nodes'"]) for step in ours.values()], [8, 6, 5])
        self.assertIn("Cyd knows Ada", ours["ingested"][repr("local" + stand_ins.QUESTIONS[0])][0])
        for step in default:
            for name, expected in default[step].items():
                self.assertEqual(ours[step][name], expected, (step, name))
        self.clean("SluiceGraphStorage/graph_chunk_entity_relation.sluice")

    def test_the_example_of_the_manual(self) -> None:
        self.assertEqual(self.answer(self.child("example")), "Ada knows Bob")
        self.clean("rag/graph_chunk_entity_relation.sluice")
        with contextlib.chdir(self.path("")):
            exec(*examples_in("docs/clients/frameworks.md", "Stored types"), {})

    def test_four_processes_ingest_at_once_and_one_is_killed(self) -> None:
        visitors = self.ingest_at_once(SLUICE_LIGHTRAG_GRAPH=self.path("G"))
        with sluice.Graph.open(self.path("G")) as graph:
            paris, edge = graph.query("MATCH ({id: 'Louvre'})-[r]-(p {id: 'Paris'}) RETURN p, r").single()
            names = {name for name, in graph.query("MATCH (:Entity {id: 'Paris'})--(n) RETURN n.id")}
        self.assertLessEqual(set(visitors), names)
        self.assertLessEqual({f"{name} visits Paris" for name in visitors}, set(paris["description"].split("<SEP>")))
        for element in (paris, edge):
            files = element["file_path"].split("<SEP>")
            self.assertLessEqual(set(visitors), set(files))
            self.assertEqual(len(element["source_id"].split("<SEP>")), len(files))
        self.assertEqual(edge["weight"], len(files))

    def test_random_calls_give_what_the_default_storage_gives(self) -> None:
        draw = random.Random(seed_of_run())
        names = ["a", "A b", "b_a", "ba", "é", "\U0001f600", "\uffee", "'}) DETACH DELETE n //", "$keys", "x" * 512,
                 "長" * 345, "長" * 345 + "a", "n\0"]
        values = ["", "text", "a<SEP>b", 7, 2**70, 1.5, float("inf"), True]

        def name() -> str:
            return draw.choice(names)

        def some(make: Any) -> list[Any]:
            return [make() for _ in range(draw.randrange(4))]

        def data() -> dict[str, Any]:
            return dict(some(lambda: (draw.choice(("description", "weight", "truncate", "other", "a b", "id")),
                                      draw.choice(values))))

        calls = {
            "upsert_node": lambda: (name(), data()), "upsert_edge": lambda: (name(), name(), data()),
            "upsert_nodes_batch": lambda: (some(lambda: (name(), data())),),
            "upsert_edges_batch": lambda: (some(lambda: (name(), name(), data())),),
            "remove_edges": lambda: (some(lambda: (name(), name())),), "remove_nodes": lambda: (some(name)[:1],),
            "edge_degrees_batch": lambda: (some(lambda: (name(), name())),),
            "get_edges_batch": lambda: (some(lambda: {"src": name(), "tgt": name()}),),
            "get_knowledge_graph": lambda: (draw.choice(("*", name(), name())), draw.randrange(3), draw.randint(1, 11)),
            "get_popular_labels": lambda: (draw.randrange(11),), "search_labels": lambda: (draw.choice(" aAbé'"), 3),
            **dict.fromkeys(("has_node", "get_node", "node_degree", "get_node_edges", "delete_node"),
                            lambda: (name(),)),
            **dict.fromkeys(("has_edge", "get_edge", "edge_degree"), lambda: (name(), name())),
            **dict.fromkeys(("get_nodes_batch", "has_nodes_batch", "node_degrees_batch", "get_nodes_edges_batch"),
                            lambda: (some(name),)),
            **dict.fromkeys(("get_all_labels", "get_all_nodes", "get_all_edges"), tuple)}

        async def compare() -> None:
            storages = [*map(self.storage, STORAGES)]
            for storage in storages:
                await storage.initialize()
            for step in range(1500):
                call = "drop" if step % 500 == 499 else draw.choice([*calls, "upsert_edges_batch"])
                arguments = calls.get(call, tuple)()
                results = [await getattr(storage, call)(*arguments) for storage in storages]
                default, ours = results if call.endswith("labels") else map(canonical, results)
                self.assertEqual(repr(ours), repr(default), (step, call, arguments))
            await storages[1].finalize()

        asyncio.run(compare())

    def test_text_that_the_graph_cannot_hold_comes_back_and_sorts_as_given(self) -> None:
        names = ["n\0", "n!", "n\ud800", *("長" * 345 + last for last in "abcd")]

        async def steps() -> None:
            storage = self.storage()
            nodes = {name: {"description": name, "further": name} for name in names}
            await storage.upsert_nodes_batch(list(nodes.items()))
            self.assertEqual(await storage.get_nodes_batch(names), nodes)
            for limit in range(len(names) + 1):
                self.assertEqual(await storage.get_popular_labels(limit), names[:limit])
            await storage.finalize()

        asyncio.run(steps())

    def test_a_write_is_merged_with_what_another_wrote_since_its_read(self) -> None:
        async def race(base: Any, theirs: Any, mine: Any) -> Any:
            await one.drop()
            if base:
                await one.upsert_edge("a", "b", base)
            await one.has_edge("a", "b")
            await other.upsert_edge("b", "a", theirs)
            await one.upsert_edge("a", "b", mine)
            return await other.get_edge("a", "b")

        def edge(sources: str, weight: float) -> dict[str, Any]:
            return {"source_id": "<SEP>".join(sources), "keywords": ",".join(sources), "weight": weight}

        one, other = self.storage(), self.storage()
        for base, theirs, mine, merged in (
                (None, edge("b", 1), edge("c", 1), edge("bc", 2)),
                (None, edge("b", 1), edge("b", 1), edge("b", 1)),
                (edge("a", 1), edge("ab", 2), edge("ac", 2), edge("abc", 3)),
                (edge("a", 1), edge("ab", 2), edge("abc", 3), edge("abc", 3)),
                (edge("ab", 2), edge("abc", 3), edge("a", 1), edge("ac", 2)),
                (edge("ab", 2), edge("a", 1), edge("abc", 3), edge("ac", 2)),
                (None, {"entity_type": "person"}, {"entity_type": "UNKNOWN"}, {"entity_type": "person"})):
            self.assertEqual(asyncio.run(race(base, theirs, mine)), merged, (base, theirs, mine))

    def test_a_check_for_existence_does_not_hide_what_another_wrote(self) -> None:
        async def race() -> list[str]:
            for description, storage in (("old", one), ("old<SEP>theirs", other), ("old<SEP>mine", one)):
                self.assertEqual(len(await storage.has_nodes_batch(["a"])), await storage.has_edge("a", "b"))
                await storage.upsert_node("a", {"description": description})
                await storage.upsert_edge("a", "b", {"description": description})
                if storage is one:
                    found = [await one.get_node("a"), await one.get_edge("a", "b")]
            return [each["description"] for each in found]

        one, other = self.storage(), self.storage()
        self.assertEqual(asyncio.run(race()), ["old<SEP>theirs<SEP>mine"] * 2)

    def test_a_relation_does_not_bring_back_an_entity_that_another_has_deleted(self) -> None:
        async def race(look: Any) -> Any:
            await one.drop()
            await other.upsert_edge("X", "Y", {"weight": 1.0})
            await look()
            await other.delete_node("Y")
            await one.upsert_edges_batch([("X", "Y", {"weight": 2.0}), ("X", "Z", {})])
            return await other.get_all_labels(), await other.has_edge("X", "Y")

        one, other = self.storage(), self.storage()
        for look in (lambda: one.get_edge("X", "Y"), lambda: one.has_node("Y"), lambda: one.upsert_node("Y", {})):
            self.assertEqual(asyncio.run(race(look)), (["X", "Z"], False))
        self.assertEqual(asyncio.run(race(lambda: one.has_node("X"))), (["X", "Y", "Z"], True))

    def test_a_working_directory_removes_only_its_own_source_ids(self) -> None:
        async def steps() -> list[str]:
            found = []
            for directory, sources in (("one", "a"), ("two", "b"), ("one", "c"), ("two", "")):
                storage = self.storage(directory=directory)
                await storage.upsert_node("n", {"source_id": sources})
                found.append((await storage.get_node("n"))["source_id"])
            return found

        with mock.patch.dict(os.environ, SLUICE_LIGHTRAG_GRAPH=self.path("G")):
            self.assertEqual(asyncio.run(steps()), ["a", "a<SEP>b", "b<SEP>c", "c"])

    def test_workspaces_have_graphs_of_their_own(self) -> None:
        with mock.patch.dict(os.environ, SLUICE_LIGHTRAG_GRAPH=self.path("G")):
            self.assertRaisesRegex(ValueError, "{workspace}", self.storage, workspace="w")
        with mock.patch.dict(os.environ, SLUICE_LIGHTRAG_GRAPH=self.path("graphs/{workspace}")):
            self.assertRaises(ValueError, self.storage, workspace="../w")
            for workspace in ("", "w"):
                asyncio.run(self.storage(workspace=workspace).initialize())
        self.assertEqual(sorted(os.listdir(self.path("graphs"))), ["default", "w"])

    def test_the_launcher_gives_its_own_server_the_graph(self) -> None:
        self.answer(self.child("example"))
        self.assertEqual(self.launched("lightrag", WORKING_DIR="rag", LLM_BINDING="openai", EMBEDDING_BINDING="openai",
                                       EMBEDDING_MODEL="stand-in", EMBEDDING_DIM=str(stand_ins.DIMENSIONS)),
                         ["Ada", "Bob"])


if __name__ == "__main__":
    if sys.argv[1:3] == ["--child", "use"]:
        print(json.dumps(asyncio.run(use(sys.argv[3]))))
    elif sys.argv[1:3] == ["--child", "ingest"]:
        asyncio.run(ingest(sys.argv[3]))
    elif sys.argv[1:3] == ["--child", "example"]:
        print(json.dumps(asyncio.run(stand_ins.example("lightrag")(**MODELS))))
    else:
        main()
