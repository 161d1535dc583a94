"""Cognee on Sluice gives what it gives on its default database, and several processes lose nothing of each other.

Cognee reads its settings when it is imported, so each use of it is a process of its own.
"""

import asyncio
import glob
import importlib
import inspect
import json
import os
import re
import sys
import uuid
from typing import Any

import stand_ins
from support.program import main

stand_ins.require("cognee")
import support.package  # noqa: E402, F401, I001
import sluice  # noqa: E402

OFFLINE = {"TELEMETRY_DISABLED": "1", "LITELLM_LOCAL_MODEL_COST_MAP": "True", "HF_HUB_OFFLINE": "1",
           "RUNTIME__DLTHUB_TELEMETRY": "false", "COGNEE_SKIP_CONNECTION_TEST": "true", "LLM_API_KEY": "none",
           "GRAPH_DATABASE_SUBPROCESS_ENABLED": "false", "VECTOR_DB_SUBPROCESS_ENABLED": "false", "CACHING": "false",
           "EMBEDDING_PROVIDER": "openai", "EMBEDDING_MODEL": "stand-in", "LOG_LEVEL": "ERROR",
           "ALLOW_CYPHER_QUERY": "true", "EMBEDDING_DIMENSIONS": str(stand_ins.DIMENSIONS)}
SLUICE = {"GRAPH_DATABASE_PROVIDER": "sluice", "GRAPH_DATASET_DATABASE_HANDLER": "sluice"}


async def model(text_input: str, system_prompt: str, response_model: Any, **_options: Any) -> Any:
    facts = stand_ins.facts(text_input)
    if response_model is str:
        return "; ".join(sorted(set(map(" ".join, facts))))
    if "nodes" in response_model.model_fields:
        names = dict.fromkeys(name for a, _, b in facts for name in (a, b))
        return response_model(
            nodes=[{"id": name, "name": name, "type": "Thing", "description": "about " + name} for name in names],
            edges=[{"source_node_id": a, "target_node_id": b, "relationship_name": verb} for a, verb, b in facts])
    return response_model(summary="in short: " + text_input, description="")


def imported(directory: str) -> Any:
    """Cognee, with stand-ins for all that it would download or ask."""
    sys.stdout = sys.stderr  # Cognee prints, and the parent reads standard output
    os.makedirs(directory)
    os.environ.update(OFFLINE, HOME=os.path.abspath(directory), COGNEE_ENV_FILE=os.path.abspath(directory + "/env"), **{
        name: os.path.abspath(os.path.join(directory, name)) for name in
        ("SYSTEM_ROOT_DIRECTORY", "DATA_ROOT_DIRECTORY", "CACHE_ROOT_DIRECTORY", "COGNEE_LOGS_DIR")})
    open(os.environ["COGNEE_ENV_FILE"], "x").close()
    import tiktoken
    from cognee_db_workers import _kuzu_helpers as ladybug

    ranks = {bytes([i]): i for i in range(256)}
    tiktoken.get_encoding = tiktoken.encoding_for_model = lambda _name: tiktoken.Encoding(
        "bytes", pat_str=r"\S+|\s+", mergeable_ranks=ranks, special_tokens={})
    ladybug.load_json_extension = lambda run: run(f"LOAD EXTENSION '{ladybug.bundled_json_extension_path(run)}';")
    import cognee
    import sluice.cognee  # noqa: F401
    from cognee.infrastructure.databases.vector.embeddings.EmbeddingEngine import EmbeddingResult
    from cognee.infrastructure.llm.LLMGateway import LLMGateway
    from cognee.infrastructure.llm.tokenizer.TikToken import TikTokenTokenizer

    class Embeddings:
        model, dimensions, max_completion_tokens = "stand-in", stand_ins.DIMENSIONS, 4096
        tokenizer = TikTokenTokenizer()

        async def embed_text(self, text: list[str]) -> Any:
            return EmbeddingResult(map(stand_ins.embedding, text), 0)

        def get_vector_size(self) -> int:
            return self.dimensions

        def get_batch_size(self) -> int:
            return 100

    engines: Any = sys.modules["cognee.infrastructure.databases.vector.embeddings.get_embedding_engine"]
    engines.create_embedding_engine = lambda *_settings, **_more: Embeddings()
    LLMGateway.acreate_structured_output = model
    return cognee


async def use(directory: str) -> dict[str, Any]:
    """With Cognee's defaults, so with access control and a graph for each dataset."""
    cognee, seen = imported(directory), {}
    from cognee.context_global_variables import set_database_global_context_variables
    from cognee.infrastructure.databases.graph import get_graph_engine

    async def look(step: str) -> None:
        async with set_database_global_context_variables(dataset.id, dataset.owner_id):
            nodes, edges = await (await get_graph_engine()).get_graph_data()
        names = {node_id: f"{node['type']} {node.get('text') or node['name']}" for node_id, node in nodes}
        seen[step] = {"nodes": sorted(names.values()),
                      "edges": sorted([names[a], name, names[b]] for a, b, name, _ in edges)}
        for question in stand_ins.QUESTIONS:
            for context in (True, False):
                found = await cognee.search(question, cognee.SearchType.GRAPH_COMPLETION, datasets=["facts"], top_k=5,
                                            only_context=context)
                text = re.sub(r"[0-9a-f-]{36}", "ID", str(found[0]["search_result"]))
                seen[step][f"{question} {context}"] = sorted(re.split(r"\n|\\n", text))
        found = await cognee.search("MATCH (n:Node)-[r:EDGE]->(m:Node) WHERE r.relationship_name = 'visits' "
                                    "RETURN n.name, m.name ORDER BY n.name", cognee.SearchType.CYPHER,
                                    datasets=["facts"])
        seen[step]["cypher"] = str(found[0]["search_result"])

    await cognee.add("Eve knows Zed.")  # to the default dataset, as the example does
    assert "Ada knows Bob" in str(await stand_ins.example("cognee")())
    for text in stand_ins.DOCUMENTS:
        await cognee.add(text, "facts", node_set=["people"])
        await cognee.cognify(["facts"])
    dataset, = (each for each in await cognee.datasets.list_datasets() if each.name == "facts")
    await look("ingested")
    data = sorted(await cognee.datasets.list_data(dataset.id), key=lambda each: each.created_at)
    await cognee.forget(data_id=data[1].id, dataset_id=dataset.id)
    await look("forgotten")
    graphs = glob.glob(directory + "/**/*.sluice", recursive=True)
    for path in graphs:
        sluice.Graph.open(path).verify()
    await cognee.prune.prune_system()
    return {"steps": seen, "graphs": [len(graphs), sum(map(os.path.exists, graphs))]}


async def ingest(writer: str) -> None:
    cognee = imported(writer)
    await cognee.add(stand_ins.document_of(writer, 0))  # makes its other databases, which takes a while
    for number in stand_ins.numbers_of(writer):
        await cognee.add(stand_ins.document_of(writer, number))
        await cognee.cognify()
        print(f"{writer}{number}", file=sys.__stdout__, flush=True)


def canonical(value: Any) -> Any:
    if isinstance(value, dict):
        return {repr(name): canonical(item) for name, item in sorted(value.items(), key=repr)}
    if isinstance(value, tuple):
        return [*map(canonical, value)]
    return sorted(map(canonical, value), key=repr) if isinstance(value, (list, set)) else value


async def calls(directory: str) -> dict[str, Any]:
    """Runs Cognee's own contract tests for adapters, and then the same calls on both adapters."""
    imported(directory)
    from cognee.infrastructure.databases.graph.ladybug.adapter import LadybugAdapter
    from cognee.infrastructure.engine import DataPoint
    from sluice.cognee import SluiceAdapter

    contract = importlib.import_module(
        "cognee.tests.integration.infrastructure.graph.test_graph_provenance_adapter_contract")
    tests = [test for name, test in vars(contract).items()
             if name.startswith("test_") and len(inspect.signature(test).parameters) == 1]
    ours, default = SluiceAdapter(directory + "/G"), LadybugAdapter(directory + "/default")
    for test in tests:
        await test(ours)
        await ours.delete_graph()

    class Thing(DataPoint):  # type: ignore[misc]
        name: str

    class Group(Thing):
        pass

    things = [(Group if i < 2 else Thing)(id=uuid.UUID(int=i), name=name, belongs_to_set=["x", "y"]) for i, name in
              enumerate(["x", "y", "'}) DETACH DELETE n //", "é\U0001f600\0", "d", "e", "alone"])]
    x, y, a, b, c, d, alone, absent = (str(uuid.UUID(int=i)) for i in range(8))
    edges = [(*edge, {"edge_object_id": f"edge {i}"}) for i, edge in enumerate(
        [(a, x, "in"), (a, y, "in"), (b, x, "in"), (a, b, "to"), (a, b, "`too`" + "長" * 345),
         (c, b, "to"), (c, d, "to"),
         (a, absent, "to")])]
    found = []
    for name, *arguments in (
            ("is_empty",), ("add_nodes", things), ("add_edges", edges), ("is_empty",), ("get_graph_counts",),
            ("get_node", a), ("get_node", absent), ("get_nodes", [b, absent, a]), ("has_node", alone),
            ("get_neighbors", b),
            ("has_edge", a, b, "to"), ("has_edge", b, a, "to"), ("has_edges", [edge[:3] for edge in edges]),
            ("get_connections", c), ("get_graph_data",), ("get_id_filtered_graph_data", [c, alone]),
            ("get_neighborhood", [d, absent], 2), ("get_neighborhood", [a], 3, ["to"]), ("get_neighborhood", []),
            ("get_filtered_graph_data", [{"type": ["Thing"], "name": [things[2].name, "d", "e", "x"]}]),
            ("get_filtered_graph_data", [{"id": [a, b, x]}, {"type": ["Thing"]}]), ("get_filtered_graph_data", []),
            ("get_nodeset_subgraph", Group, ["x", "y"]), ("get_nodeset_subgraph", Group, ["x", "y"], "AND"),
            ("get_nodeset_subgraph", Group, ["z"]), ("get_triplets_batch", 1, 3), ("get_top_degree_node_ids", 2),
            ("set_node_feedback_weights", {a: 0.9, absent: 1}),
            ("set_edge_feedback_weights", {"edge 3": 0.1, "edge": 1}),
            ("set_node_truth_state", {a: {"truth_alignment": [0.5], "truth_epoch": 2}}),
            ("add_nodes", things), ("add_edges", edges), ("get_node_feedback_weights", [a, b, absent]),
            ("get_node_truth_state", [a, b]), ("get_edge_feedback_weights", ["edge 3", "edge 4", "edge"]),
            ("update_node", b, {"note": "n"}), ("update_node", absent, {"note": "n"}), ("update_chunk_index", {c: 3}),
            ("remove_belongs_to_set_tags", ["x"], [a]), ("remove_belongs_to_set_tags", ["y"]),
            ("delete_nodes", [b, absent]), ("get_graph_data",),
            ("query", "MATCH (n:Node) WHERE n.name = $name RETURN n.id, n.type", {"name": things[2].name})):
        results = [await getattr(adapter, name)(*arguments) for adapter in (default, ours)]
        for i, result in enumerate(results):
            if name.endswith(("_data", "_subgraph",
                              "_neighborhood")):  # the default omits ids, or lists edges both ways
                pair = (lambda edge: sorted(edge[:2])) if name == "get_nodeset_subgraph" else (lambda edge: edge[:2])
                results[i] = ([{**node, "id": node_id} for node_id, node in result[0]],
                              {json.dumps([*pair(edge), *edge[2:]], sort_keys=True) for edge in result[1]})
        found.append([name, *map(canonical, results)])
    return {"contract tests": len(tests), "calls": found, "metrics": await ours.get_graph_metrics(True)}


class Cognee(stand_ins.FrameworkTest):
    def test_ingesting_searching_and_forgetting_give_the_same_results(self) -> None:
        default, ours = map(self.answer, [self.child("use", "default"), self.child("use", "ours", **SLUICE)])
        self.assertEqual((default["graphs"], ours["graphs"]), ([0, 0], [2, 0]))
        self.assertEqual([("Entity cyd" in step["nodes"], "Entity paris" in step["nodes"],
                           "Entity eve" in step["nodes"])
                          for step in ours["steps"].values()], [(True, True, False), (False, True, False)])
        self.assertIn("louvre", str(ours["steps"]["ingested"][stand_ins.QUESTIONS[1] + " True"]))
        for step, expected in default["steps"].items():
            for name in expected:
                self.assertEqual(ours["steps"][step][name], expected[name], (step, name))

    def test_calls_give_what_the_default_database_gives(self) -> None:
        found = self.answer(self.child("calls", "calls"))
        self.assertGreater(found["contract tests"], 10)
        for name, default, ours in found["calls"]:
            with self.subTest(name):
                self.assertEqual(ours, default)
        self.assertEqual(found["metrics"], {
            "num_nodes": 6, "num_edges": 3, "mean_degree": 1, "edge_density": 0.1, "num_connected_components": 3,
            "sizes_of_connected_components": [3, 2, 1], "num_selfloops": 0, "diameter": 2,
            "avg_shortest_path_length": 1.25, "avg_clustering": 0})

    def test_four_processes_ingest_at_once_and_one_is_killed(self) -> None:
        visitors = self.ingest_at_once(**SLUICE, ENABLE_BACKEND_ACCESS_CONTROL="false",
                                       GRAPH_DATABASE_URL=self.path("G"))
        with sluice.Graph.open(self.path("G")) as graph:
            names = graph.query("MATCH (n)-[:EDGE {relationship_name: 'visits'}]->({name: 'paris'}) RETURN n.name")
            paris = graph.query("MATCH (n:Node {name: 'paris'}) RETURN n.source_ref_keys").single()[0]
            own = graph.query("MATCH (n:Node) WHERE n.name IN $names RETURN n.source_ref_keys",
                              {"names": [name.lower() for name in visitors]})
        self.assertLessEqual({name.lower() for name in visitors}, {name for name, in names})
        sources = {key for keys, in own for key in json.loads(keys)}
        self.assertGreaterEqual(len(sources), len(visitors))
        self.assertLessEqual(sources, set(json.loads(paris)))

    def test_the_launcher_gives_its_own_server_a_graph(self) -> None:
        paths = {name: self.path(name) for name in ("HOME", "COGNEE_ENV_FILE", "COGNEE_LOGS_DIR", "DATA_ROOT_DIRECTORY",
                                                    "SYSTEM_ROOT_DIRECTORY", "CACHE_ROOT_DIRECTORY")}
        open(paths["COGNEE_ENV_FILE"], "x").close()
        health = self.launched("cognee", **OFFLINE, **paths, ENABLE_BACKEND_ACCESS_CONTROL="false",
                               GRAPH_DATABASE_URL=self.path("G"))
        self.assertEqual(health["health"], "healthy")
        self.clean()


if __name__ == "__main__":
    if sys.argv[1:3] == ["--child", "ingest"]:
        asyncio.run(ingest(sys.argv[3]))
    elif sys.argv[1:2] == ["--child"]:
        print(json.dumps(asyncio.run({"use": use, "calls": calls}[sys.argv[2]](sys.argv[3]))), file=sys.__stdout__)
    else:
        main()
