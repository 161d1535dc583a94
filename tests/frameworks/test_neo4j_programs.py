"""Four frameworks that are written for Neo4j run unchanged on `sluice serve GRAPH`, with stand-ins for the models."""

import asyncio
import json
import types
from typing import Any

import stand_ins
from stand_ins import DIMENSIONS, DOCUMENTS, embedding, facts
from support.program import ProgramTest, main

stand_ins.require("neo4j-programs")
import neo4j  # noqa: E402

FACTS = sorted(fact for text in DOCUMENTS for fact in facts(text))
EMBEDDER = types.SimpleNamespace(embed_query=embedding, embed_documents=lambda texts: [*map(embedding, texts)])


class Programs(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        server = self.start("serve", "G", "--port", "0", "--as-neo4j", "--json")
        self.addCleanup(self.clean)
        self.addCleanup(self.finish, server)
        self.addCleanup(server.terminate)
        served = json.loads(server.stdout.readline())
        self.url, self.token = served["url"], served["token"]
        stand_ins.allow(self.url)
        self.driver = neo4j.GraphDatabase.driver(self.url, auth=("neo4j", self.token), telemetry_disabled=True)
        self.addCleanup(self.driver.close)

    def rows(self, text: str) -> list[tuple[Any, ...]]:
        return sorted(map(tuple, self.driver.execute_query(text).records))

    def test_neomodel(self) -> None:
        import neomodel

        class Since(neomodel.StructuredRel):
            year = neomodel.IntegerProperty(index=True)

        class Person(neomodel.StructuredNode):
            name = neomodel.StringProperty(unique_index=True)
            knows = neomodel.RelationshipTo("Person", "KNOWS", model=Since)

        class Author(Person):
            pass

        globals()["Person"] = Person  # where neomodel resolves the name
        neomodel.db.set_connection(driver=self.driver)
        for _ in range(2):
            neomodel.db.install_all_labels()
        with neomodel.db.transaction:
            Author(name="Ada").save().knows.connect(Person(name="Bob").save(), {"year": 1833})
        with self.assertRaises(neomodel.UniqueProperty), neomodel.db.transaction:
            Person(name="Ada").save()
        ada = Person.nodes.get(name__istartswith="a")
        self.assertEqual((type(ada), [each.name for each in ada.knows.match(year__lt=1900)]), (Author, ["Bob"]))
        neomodel.db.clear_neo4j_database(clear_constraints=True, clear_indexes=True)
        self.assertEqual((len(Person.nodes), neomodel.db.list_constraints(), neomodel.db.list_indexes()), (0, [], []))

    def test_graphiti(self) -> None:
        from graphiti_core.search.search_filters import SearchFilters
        from graphiti_core.search.search_utils import edge_fulltext_search
        from graphiti_stand_ins import add, connect

        async def scenario() -> None:
            graphiti = await connect(self.url, self.token)
            for text in DOCUMENTS:
                await add(graphiti, text, "ours")
            other = await add(graphiti, "Eve studies Logic.", "theirs")
            self.assertEqual((await graphiti.search("Paris hosts", group_ids=["ours"])).edges[0].fact,
                             "Paris hosts Louvre")
            found = await edge_fulltext_search(graphiti.driver, "Logic", SearchFilters(), ["ours"])
            self.assertCountEqual([edge.fact for edge in found], ["Ada studies Logic", "Dee studies Logic"])
            await graphiti.remove_episode(other.episode.uuid, "theirs")
            await graphiti.close()

        asyncio.run(scenario())
        self.assertEqual(self.rows("MATCH (a)-[r:RELATES_TO]->(b) RETURN a.name, toLower(r.name), b.name"), FACTS)
        self.assertEqual(self.rows("MATCH (n:Entity) RETURN count(n)"), [(8,)])

    def test_langchain(self) -> None:
        from langchain_core.language_models import FakeListLLM
        from langchain_neo4j import GraphCypherQAChain, Neo4jGraph, Neo4jVector
        from langchain_neo4j.graphs.graph_document import GraphDocument, Node, Relationship

        graph = Neo4jGraph(self.url, "neo4j", self.token)
        self.addCleanup(graph.close)
        nodes = {name: Node(id=name, type="Thing") for a, _, b in FACTS for name in (a, b)}
        edges = [Relationship(source=nodes[a], target=nodes[b], type=verb) for a, verb, b in FACTS]
        graph.add_graph_documents([GraphDocument(nodes=[*nodes.values()], relationships=edges)] * 2,
                                  baseEntityLabel=True)
        self.assertEqual(self.rows("MATCH (a:Thing)-[r]->(b) RETURN a.id, toLower(type(r)), b.id"), FACTS)
        graph.refresh_schema()
        self.assertIn("(:Thing)-[:HOSTS]->(:Thing)", graph.schema)
        model = FakeListLLM(responses=["MATCH (:Thing {id: 'Ada'})-[:KNOWS]->(b) RETURN b.id"])
        chain = GraphCypherQAChain.from_llm(model, graph=graph, return_direct=True, allow_dangerous_requests=True)
        self.assertEqual(chain.invoke("Whom does Ada know?")["result"], [{"b.id": "Bob"}])
        store = Neo4jVector.from_texts(DOCUMENTS, EMBEDDER, graph=graph, search_type="hybrid")
        self.assertEqual(store.similarity_search("Dee Zürich", k=1)[0].page_content, DOCUMENTS[2])

    def test_graphrag(self) -> None:
        from neo4j_graphrag import indexes, retrievers
        from neo4j_graphrag.experimental.components.kg_writer import Neo4jWriter
        from neo4j_graphrag.experimental.components.resolver import SinglePropertyExactMatchResolver
        from neo4j_graphrag.experimental.components.types import Neo4jGraph

        nodes = [{"id": f"{i}{name}", "label": "Thing", "properties": {"name": name},
                  "embedding_properties": {"vector": embedding(name)}}
                 for i, (a, _, b) in enumerate(FACTS) for name in (a, b)]
        edges = [{"start_node_id": f"{i}{a}", "end_node_id": f"{i}{b}", "type": verb}
                 for i, (a, verb, b) in enumerate(FACTS)]
        written = asyncio.run(Neo4jWriter(self.driver).run(Neo4jGraph(nodes=nodes, relationships=edges)))
        self.assertEqual(written.status, "SUCCESS")
        asyncio.run(SinglePropertyExactMatchResolver(self.driver).run())
        self.assertEqual(self.rows("MATCH (a:Thing)-[r]->(b) RETURN a.name, type(r), b.name"), FACTS)
        self.assertEqual(self.rows("MATCH (n) RETURN count(n)"), [(8,)])
        indexes.create_vector_index(self.driver, "vectors", "Thing", "vector", DIMENSIONS, "cosine")
        indexes.create_fulltext_index(self.driver, "words", "Thing", ["name"])
        retriever = retrievers.HybridRetriever(self.driver, "vectors", "words", EMBEDDER, return_properties=["name"])
        self.assertEqual([item.content for item in retriever.search("Louvre", top_k=1).items], ["{'name': 'Louvre'}"])


if __name__ == "__main__":
    main()
