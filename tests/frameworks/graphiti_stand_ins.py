"""Graphiti with stand-ins for its models, for the tests and the benchmark."""

import datetime
import re
from typing import Any

import stand_ins
from graphiti_core import Graphiti
from graphiti_core.cross_encoder.client import CrossEncoderClient
from graphiti_core.driver.neo4j_driver import Neo4jDriver
from graphiti_core.embedder import EmbedderClient
from graphiti_core.llm_client import LLMClient, LLMRuntime, LLMTransport


class Model(LLMClient):
    async def _generate_response(self, messages: Any, response_model: Any = None, *_more: Any, **_options: Any) -> Any:
        episode = re.search(r"^<CURRENT.MESSAGE>\n(.*)", messages[-1].content, re.M)
        facts = stand_ins.facts(episode[1] if episode else "")
        names = dict.fromkeys(name for a, _, b in facts for name in (a, b))
        answers = {"extracted_entities": [{"name": name, "entity_type_id": 0} for name in names],
                   "edges": [{"source_entity_name": a, "target_entity_name": b, "relation_type": verb.upper(),
                              "fact": f"{a} {verb} {b}"} for a, verb, b in facts]}
        return {name: answers.get(name, []) for name, field in response_model.model_fields.items()
                if field.is_required()}


class Embedder(EmbedderClient):
    def __init__(self, repeats: int) -> None:
        self.repeats = repeats

    async def create(self, input_data: Any) -> list[float]:
        return stand_ins.embedding("".join(input_data)) * self.repeats

    async def create_batch(self, input_data_list: list[str]) -> list[list[float]]:
        return [await self.create(text) for text in input_data_list]


class Ranker(CrossEncoderClient):
    async def rank(self, query: str, passages: list[str]) -> list[tuple[str, float]]:
        return [(passage, 1.0) for passage in passages]


async def connect(url: str, token: str, dimensions: int = stand_ins.DIMENSIONS) -> Any:
    graphiti = Graphiti(Neo4jDriver(url, "neo4j", token), embedder=Embedder(dimensions // stand_ins.DIMENSIONS),
                        cross_encoder=Ranker(), llm_runtime=LLMRuntime(LLMTransport(Model(None)).model("stand-in")))
    await graphiti.build_indices_and_constraints()
    return graphiti


async def add(graphiti: Any, text: str, group: str) -> Any:
    now = datetime.datetime.now(datetime.UTC)
    return await graphiti.add_episode(text, text, "a test", now, group_id=group)
