"""A graph database for Cognee. After `import sluice.cognee`, the provider and the dataset handler "sluice" exist.

Labels and properties are named as in Cognee's default database, so that its openCypher searches find the same rows.
Each write is one commit, together with the source references that Cognee needs to forget a document.
"""

import asyncio
import json
import os
import shutil
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import networkx
from cognee.infrastructure.databases import provenance
from cognee.infrastructure.databases.dataset_database_handler import (DatasetDatabaseHandlerInterface,
                                                                      use_dataset_database_handler)
from cognee.infrastructure.databases.graph import get_graph_config, use_graph_adapter
from cognee.infrastructure.databases.graph.degree_seeds import cypher_degree_seeds
from cognee.infrastructure.databases.graph.get_graph_engine import graph_engine_cache
from cognee.infrastructure.databases.graph.graph_db_interface import GraphDBInterface, timestamp_overlaps
from cognee.infrastructure.databases.provenance import source_ref_state
from cognee.infrastructure.databases.provenance.markers import mark_graph_provenance_if_empty
from cognee.modules.graph.utils.prepare_edges_for_storage import get_edge_retrieval_text
from cognee.modules.storage.utils import JSONEncoder

from ._store import Key, Store, restored, stored_key, stored_text, threaded
from ._values import Document
from .elements import Node, Path, Relationship
from .snapshot import Snapshot

Edge = tuple[str, str, str, Document]
Subgraph = tuple[list[tuple[str, Document]], list[Edge]]

_NODE, _EDGE, _METADATA = "Node", "EDGE", "GraphMetadata"
_JSON = dict.fromkeys(("properties", "source_ref_keys", "source_run_refs", "originals"), "string?")
SCHEMA: Document = {
    "nodes": {_NODE: {"key": "id", "properties": {"id": "string", "name": "string?", "type": "string?", **_JSON}},
              _METADATA: {"key": "id", "properties": {"id": "string", "value": "string?"}}},
    "edges": {_EDGE: {"from": _NODE, "to": _NODE, "key": ["relationship_name"],
                      "properties": {"relationship_name": "string", **_JSON}}}}
_COLUMNS = ("id", "name", "type")
_LEARNED = ("feedback_weight", "truth_alignment", "truth_epoch")  # survive when a document is ingested again
_RUN_REFERENCE = (provenance.get_pipeline_run_id_from_source_run_ref, provenance.get_source_ref_key_from_source_run_ref)


def _properties(row: Document) -> Document:
    return dict(json.loads(row.get("properties", "{}")))


def _with_properties(row: Document, values: Mapping[str, Any]) -> Document:
    return {**row, "properties": json.dumps({**_properties(row), **values}, cls=JSONEncoder)}


def _node(row: Document) -> Document:
    return {**{name: row.get(name) for name in _COLUMNS}, **_properties(row)}


def _edge(key: Key, row: Document) -> Document:
    return {"relationship_name": key[2], **_properties(row)}


def _weight(properties: Document) -> float:
    weight = properties.get("feedback_weight")
    return 0.5 if weight is None else float(weight)


def _subgraph(nodes: Mapping[Key, Document], edges: Mapping[Key, Document]) -> Subgraph:
    return ([(key[0], _node(row)) for key, row in nodes.items()],
            [(a, b, name, _properties(row)) for (a, b, name), row in edges.items()])


def _keys(node_ids: Iterable[Any]) -> list[Key]:
    return [(str(each),) for each in node_ids]


def _edge_keys(edges: Iterable[Any]) -> list[Key]:
    return [(str(edge.source_id), str(edge.target_id), edge.relationship_name) for edge in edges]


def _identity(key: Key) -> Any:
    return key[0] if len(key) == 1 else provenance.EdgeIdentity(*key)


def _references(row: Document) -> tuple[list[str], list[str]]:
    return json.loads(row.get("source_ref_keys", "[]")), json.loads(row.get("source_run_refs", "[]"))


def _with_references(row: Document, transition: Callable[..., Any], *arguments: Any) -> Document:
    after = transition(*_references(row), *arguments)
    return {**row, "source_ref_keys": json.dumps(after.source_ref_keys),
            "source_run_refs": json.dumps(after.source_run_refs)}


def _provenance(row: Document) -> Document:
    return dict(source_ref_state.provenance_after_remove(*_references(row), [])._asdict())


def _plain(value: Any) -> Any:
    if isinstance(value, (Node, Relationship)):
        return value.properties
    if isinstance(value, Path):
        return {"nodes": _plain(value.nodes), "relationships": _plain(value.relationships)}
    if isinstance(value, dict):
        return {name: _plain(item) for name, item in value.items()}
    return [*map(_plain, value)] if isinstance(value, (list, tuple)) else value


def _address(url: str, name: str) -> str:
    default: str = get_graph_config().graph_file_path
    return os.path.join(url or default + "_datasets", name) if name else url or default


class SluiceAdapter(GraphDBInterface):  # type: ignore[misc]
    """The graph `database_name` below `graph_database_url`, or without a name at it. The key is a host's token."""

    supports_per_row_source_refs = True
    supports_incremental_chunk_updates = True

    def __init__(self, graph_database_url: str = "", database_name: str = "", graph_database_key: str = "",
                 **_unused: Any) -> None:
        self._store = Store(_address(graph_database_url, database_name), SCHEMA, "cognee", graph_database_key or None)
        self._marked = False

    async def initialize(self) -> None:
        """Cognee marks an empty graph as having provenance only at its first write. Another process's write could
        come between its two checks, and this one would then record no sources."""
        if not self._marked:
            await mark_graph_provenance_if_empty(self)
            self._marked = True

    @threaded
    def close(self) -> None:
        self._store.close()

    @threaded
    def query(self, query: str, params: Document | None = None) -> list[tuple[Any, ...]]:
        return [tuple(_plain(row)) for row in self._store.graph.query(query, params, actor="cognee")]

    # ---- writing ----

    def _upsert(self, type: str, given: Mapping[Key, Document], source: Any, run: str | None) -> None:
        store = self._store

        def plan() -> list[Document]:
            rows, records = store.read(type, given), []
            endpoints = dict.fromkeys((each,) for key in given if type == _EDGE and key not in rows for each in key[:2])
            missing = {key[0] for key in endpoints.keys() - store.read(_NODE, endpoints).keys()}
            for key, new in given.items():
                if missing.intersection(key[:2]):
                    continue
                old = rows.get(key, {})
                learned = {name: value for name, value in _properties(old).items() if name in _LEARNED}
                new = _with_properties({**old, **new}, learned)
                if source is not None:
                    reference = source[key if type == _EDGE else key[0]] if isinstance(source, dict) else source
                    new = _with_references(new, source_ref_state.provenance_after_attach, [reference], run)
                records += store.records(type, key, rows.get(key), new)
            return records

        store.commit(plan)

    @threaded
    def add_nodes(self, nodes: list[Any], source_ref_key: Any = None, pipeline_run_id: str | None = None) -> None:
        rows: dict[Key, Document] = {}
        for node in nodes:
            values = ({**node[1], "id": node[0]} if isinstance(node, tuple) else
                      node.model_dump() if hasattr(node, "model_dump") else dict(vars(node)))
            row = {name: str(values.pop(name, "")) for name in _COLUMNS}
            for name in source_ref_state.ProvenanceColumns._fields:
                values.pop(name, None)
            rows[row["id"],] = _with_properties(row, values)
        self._upsert(_NODE, rows, source_ref_key, pipeline_run_id)

    async def add_node(self, node: Any, properties: Document | None = None) -> None:
        await self.add_nodes([(node, properties or {}) if isinstance(node, str) else node])

    @threaded
    def add_edges(self, edges: list[Any], source_ref_key: Any = None, pipeline_run_id: str | None = None) -> None:
        rows: dict[Key, Document] = {(str(a), str(b), str(name)): _with_properties({}, values or {})
                                     for a, b, name, values in edges}
        self._upsert(_EDGE, rows, source_ref_key, pipeline_run_id)

    async def add_edge(self, source_id: Any, target_id: Any, relationship_name: str,
                       properties: Document | None = None, edge_properties: Document | None = None) -> None:
        await self.add_edges([(source_id, target_id, relationship_name, properties or edge_properties)])

    @threaded
    def delete_nodes(self, node_ids: list[str]) -> None:
        self._store.delete(_NODE, _keys(node_ids))

    async def delete_node(self, node_id: str) -> None:
        await self.delete_nodes([node_id])

    @threaded
    def delete_edge_triples(self, edges: list[Any]) -> None:
        self._store.delete(_EDGE, _edge_keys(edges))

    @threaded
    def delete_graph(self) -> None:
        self._store.clear()
        self._marked = False

    def _set(self, values: Mapping[str, Document]) -> dict[str, bool]:
        found = self._store.update(_NODE, _keys(values), lambda key, row: _with_properties(row, values[key[0]]))
        return {node_id: (node_id,) in found for node_id in values}

    @threaded
    def update_node(self, node_id: str, values: Document) -> bool:
        return bool(values) and self._set({str(node_id): values})[str(node_id)]

    @threaded
    def update_chunk_index(self, chunk_indexes: dict[str, int]) -> None:
        self._set({node_id: {"chunk_index": index} for node_id, index in chunk_indexes.items()})

    @threaded
    def remove_belongs_to_set_tags(self, tags: list[str], node_ids: list[str] | None = None) -> None:
        def untagged(_key: Key, row: Document) -> Document:
            sets = _properties(row).get("belongs_to_set")
            return (_with_properties(row, {"belongs_to_set": [each for each in sets if each not in tags]})
                    if isinstance(sets, list) else row)

        self._store.update(_NODE, _keys(node_ids) if node_ids is not None else self._store.find(
            _NODE, "any(tag IN $tags WHERE row.properties CONTAINS tag)", tags=[*map(json.dumps, tags)]), untagged)

    # ---- reading ----

    @threaded
    def is_empty(self) -> bool:
        return not self._store.find(_NODE, rest="LIMIT 1")

    @threaded
    def get_nodes(self, node_ids: list[str]) -> list[Document]:
        return [*map(_node, self._store.read(_NODE, _keys(node_ids)).values())]

    async def get_node(self, node_id: str) -> Document | None:
        return next(iter(await self.get_nodes([node_id])), None)

    extract_node, extract_nodes = get_node, get_nodes

    async def has_node(self, node_id: str) -> bool:
        return await self.get_node(node_id) is not None

    @threaded
    def has_edges(self, edges: list[Any]) -> list[Key]:
        return list(self._store.read(_EDGE, (tuple(map(str, edge[:3])) for edge in edges)))

    async def has_edge(self, source_id: str, target_id: str, relationship_name: str) -> bool:
        return bool(await self.has_edges([(source_id, target_id, relationship_name)]))

    def _edges_at(self, nodes: Iterable[Key], at: Snapshot, arrow: str = "") -> dict[Key, Document]:
        found = self._store.each(f"MATCH (:Node {{id: key[0]}})-[r:EDGE]-{arrow}() "
                                 "RETURN [startNode(r).id, endNode(r).id], properties(r)", nodes, at)
        rows = [(endpoints, restored(row)) for endpoints, row in found]
        return {self._store.key(_EDGE, endpoints, row, at): row for endpoints, row in rows}

    def _star(self, node_ids: Iterable[Any]) -> tuple[dict[Key, Document], dict[Key, Document]]:
        """The edges of these nodes, with their endpoints."""
        with self._store.graph.snapshot() as at:
            edges = self._edges_at(_keys(node_ids), at)
            return self._store.read(_NODE, ((each,) for key in edges for each in key[:2]), at), edges

    def _induced(self, nodes: Mapping[Key, Document], at: Snapshot) -> Subgraph:
        return _subgraph(nodes, {key: row for key, row in self._edges_at(nodes, at, ">").items() if key[1:2] in nodes})

    @threaded
    def get_connections(self, node_id: Any) -> list[tuple[Document, Document, Document]]:
        """Each edge between its source and its target."""
        nodes, edges = self._star([node_id])
        return [(_node(nodes[key[:1]]), _edge(key, row), _node(nodes[key[1:2]])) for key, row in edges.items()]

    @threaded
    def get_edges(self, node_id: str) -> list[Edge]:
        return _subgraph(*self._star([node_id]))[1]

    @threaded
    def get_neighbors(self, node_id: str) -> list[Document]:
        found = self._store.each("MATCH (:Node {id: key})-[:EDGE]-(m) WITH DISTINCT m RETURN properties(m)",
                                 [str(node_id)])
        return [_node(restored(row)) for row, in found]

    @threaded
    def get_id_filtered_graph_data(self, target_ids: list[str]) -> Subgraph:
        return _subgraph(*self._star(target_ids))

    @threaded
    def get_graph_data(self) -> Subgraph:
        with self._store.graph.snapshot() as at:
            return _subgraph(self._store.find(_NODE, at=at), self._store.find(_EDGE, at=at))

    @threaded
    def get_neighborhood(self, node_ids: list[str], depth: int = 1, edge_types: list[str] | None = None) -> Subgraph:
        level = _keys(node_ids)
        found = dict.fromkeys(level)
        with self._store.graph.snapshot() as at:
            for _ in range(depth):
                reached = self._store.each("MATCH (:Node {id: key[0]})-[r:EDGE]-(m) WHERE $names IS NULL OR "
                                           "r.relationship_name IN $names RETURN DISTINCT m.id", level, at,
                                           names=[*map(stored_key, edge_types)] if edge_types else None)
                level = [key for each, in reached if (key := (self._store.name(_NODE, each, at),)) not in found]
                found.update(dict.fromkeys(level))
            return self._induced(self._store.read(_NODE, found, at), at)

    @threaded
    def get_nodeset_subgraph(self, node_type: type, node_name: list[str],
                             node_name_filter_operator: str = "OR") -> Subgraph:
        with self._store.graph.snapshot() as at:
            sets = self._store.find(_NODE, "row.type = $kind AND row.name IN $names", at, kind=node_type.__name__,
                                    names=[*map(stored_text, node_name)])
            sets = {key: row for key, row in sets.items() if row["name"] in node_name}
            members = [[self._store.name(_NODE, each, at) for each in ids] for ids, in self._store.each(
                "MATCH (n:Node {id: key[0]}) RETURN [(n)-[:EDGE]-(m) | m.id]", sets, at)]
            combined = (set.union if node_name_filter_operator == "OR" else set.intersection)
            chosen = sorted(combined(*map(set, members))) if members else []
            return self._induced({**sets, **self._store.read(_NODE, _keys(chosen), at)}, at)

    @threaded
    def get_filtered_graph_data(self, attribute_filters: list[dict[str, list[Any]]], *,
                                include_edges: bool = True) -> Subgraph:
        """The engine narrows the nodes down by one column; the other filters apply to what it finds."""
        filters = [(name, values) for each in attribute_filters for name, values in each.items() if values]
        if not filters:
            return [], []
        given = dict(filters)
        with self._store.graph.snapshot() as at:
            rows = (self._store.read(_NODE, _keys(given["id"]), at) if "id" in given else
                    self._store.find(_NODE, "row.type IN $kinds" if "type" in given else "true", at,
                                     kinds=[stored_text(str(each)) for each in given.get("type", ())]))
            rows = {key: row for key, row in rows.items()
                    if all((row if name in _COLUMNS else _node(row)).get(name) in values for name, values in filters)}
            return self._induced(rows, at) if include_edges else _subgraph(rows, {})

    @threaded
    def get_triplets_batch(self, offset: int, limit: int) -> list[Document]:
        with self._store.graph.snapshot() as at:
            edges = self._store.find(_EDGE, at=at, rest="ORDER BY key SKIP $offset LIMIT $limit", offset=offset,
                                     limit=limit)
            nodes = self._store.read(_NODE, ((each,) for key in edges for each in key[:2]), at)
        return [{"start_node": _node(nodes[key[:1]]), "relationship_properties": _edge(key, row),
                 "end_node": _node(nodes[key[1:2]])} for key, row in edges.items()]

    async def get_timestamps_in_range(self, start: int | None, end: int | None) -> list[Document]:
        nodes, _ = await self.get_filtered_graph_data([{"type": ["Timestamp"]}], include_edges=False)
        return sorted((node for _, node in nodes if timestamp_overlaps(node, start, end)),
                      key=lambda node: (int(node["time_at"]), node["id"]))

    async def get_top_degree_node_ids(self, top_k: int) -> list[str]:
        seeds = await cypher_degree_seeds(self, top_k, typed=True)
        return await asyncio.to_thread(lambda: [self._store.name(_NODE, each) for each in seeds])

    @threaded
    def get_graph_counts(self) -> tuple[int, int]:
        with self._store.graph.snapshot() as at:
            return at.count(_NODE), at.count(_EDGE)

    @threaded
    def get_graph_metrics(self, include_optional: bool = False) -> Document:
        with self._store.graph.snapshot() as at:
            pairs = [tuple(row) for row in at.query("MATCH (a:Node)-[:EDGE]->(b:Node) RETURN a.id, b.id")]
            graph = networkx.Graph(pairs)
            graph.add_nodes_from(each for each, in at.query("MATCH (n:Node) RETURN n.id"))
        nodes, sizes = len(graph), sorted(map(len, networkx.connected_components(graph)), reverse=True)
        optional: Document = {"num_selfloops": -1, "diameter": -1, "avg_shortest_path_length": -1, "avg_clustering": -1}
        if include_optional and nodes:
            optional.update(num_selfloops=sum(a == b for a, b in pairs),
                            avg_clustering=networkx.average_clustering(graph))
            paths = total = longest = 0
            for _, lengths in networkx.all_pairs_shortest_path_length(graph):
                paths, total = paths + len(lengths) - 1, total + sum(lengths.values())
                longest = max(longest, *lengths.values())
            if paths:
                optional.update(diameter=longest, avg_shortest_path_length=total / paths)
        return {"num_nodes": nodes, "num_edges": len(pairs), "mean_degree": 2 * len(pairs) / nodes if nodes else None,
                "edge_density": len(pairs) / (nodes * (nodes - 1)) if nodes > 1 else 0,
                "num_connected_components": len(sizes), "sizes_of_connected_components": sizes, **optional}

    # ---- what Cognee learns from feedback ----

    async def get_node_feedback_weights(self, node_ids: list[str]) -> dict[str, float]:
        return {node["id"]: _weight(node) for node in await self.get_nodes(node_ids)}

    @threaded
    def set_node_feedback_weights(self, node_feedback_weights: dict[str, float]) -> dict[str, bool]:
        return self._set({each: {"feedback_weight": float(weight)} for each, weight in node_feedback_weights.items()})

    async def get_node_truth_state(self, node_ids: list[str]) -> dict[str, Document]:
        return {node["id"]: {"truth_alignment": node.get("truth_alignment") or [],
                             "truth_epoch": node.get("truth_epoch")}
                for node in await self.get_nodes(node_ids)}

    @threaded
    def set_node_truth_state(self, node_truth_state: dict[str, Document]) -> dict[str, bool]:
        def values(state: Document) -> Document:
            epoch = {} if state.get("truth_epoch") is None else {"truth_epoch": int(state["truth_epoch"])}
            return {"truth_alignment": list(state.get("truth_alignment") or []), **epoch}

        return self._set({each: values(state) for each, state in node_truth_state.items()})

    def _by_object_id(self, object_ids: Iterable[str]) -> dict[Key, Document]:
        wanted = set(object_ids)
        rows = self._store.find(_EDGE, "any(id IN $ids WHERE row.properties CONTAINS id)",
                                ids=[*map(json.dumps, wanted)])
        return {key: values
                for key, row in rows.items() if (values := _properties(row)).get("edge_object_id") in wanted}

    @threaded
    def get_edge_feedback_weights(self, edge_object_ids: list[str]) -> dict[str, float]:
        return {edge["edge_object_id"]: _weight(edge) for edge in self._by_object_id(edge_object_ids).values()}

    @threaded
    def set_edge_feedback_weights(self, edge_feedback_weights: dict[str, float]) -> dict[str, bool]:
        ids = {key: edge["edge_object_id"] for key, edge in self._by_object_id(edge_feedback_weights).items()}
        updated = {ids[key] for key in self._store.update(_EDGE, ids, lambda key, row: _with_properties(
            row, {"feedback_weight": float(edge_feedback_weights[ids[key]])}))}
        return {each: each in updated for each in edge_feedback_weights}

    # ---- provenance ----

    @threaded
    def get_graph_metadata(self) -> dict[str, str]:
        return {key[0]: row["value"] for key, row in self._store.find(_METADATA).items()}

    @threaded
    def set_graph_metadata(self, metadata: dict[str, str]) -> None:
        self._store.commit(lambda: [{"op": "upsert", "node": _METADATA, "key": str(name), "set": {"value": str(value)}}
                                    for name, value in metadata.items()])

    @threaded
    def _change_references(self, type: str, keys: list[Key], *transition: Any) -> None:
        self._store.update(type, keys, lambda _key, row: _with_references(row, *transition))

    async def attach_node_source_refs(self, node_ids: list[str], source_ref_keys: list[str],
                                      pipeline_run_id: str | None = None) -> None:
        await self._change_references(_NODE, _keys(node_ids), source_ref_state.provenance_after_attach,
                                      source_ref_keys, pipeline_run_id)

    async def attach_edge_source_refs(self, edges: list[Any], source_ref_keys: list[str],
                                      pipeline_run_id: str | None = None) -> None:
        await self._change_references(_EDGE, _edge_keys(edges), source_ref_state.provenance_after_attach,
                                      source_ref_keys, pipeline_run_id)

    async def remove_node_source_refs(self, node_ids: list[str], source_ref_keys: list[str]) -> None:
        await self._change_references(_NODE, _keys(node_ids), source_ref_state.provenance_after_remove, source_ref_keys)

    async def remove_edge_source_refs(self, edges: list[Any], source_ref_keys: list[str]) -> None:
        await self._change_references(_EDGE, _edge_keys(edges), source_ref_state.provenance_after_remove,
                                      source_ref_keys)

    @threaded
    def get_node_delete_data(self, node_ids: list[str]) -> dict[str, Any]:
        found = {}
        for (node_id,), row in self._store.read(_NODE, _keys(node_ids)).items():
            node = _node(row)
            metadata = node.get("metadata")
            indexed = metadata.get("index_fields") if isinstance(metadata, dict) else None
            found[node_id] = provenance.NodeDeleteData(node_id, node["type"], indexed or [], node, **_provenance(row))
        return found

    @threaded
    def get_edge_delete_data(self, edges: list[Any]) -> dict[Any, Any]:
        return {_identity(key): provenance.EdgeDeleteData(
                    _identity(key), get_edge_retrieval_text(_properties(row).get("edge_text"), key[2]),
                    _properties(row), **_provenance(row))
                for key, row in self._store.read(_EDGE, _edge_keys(edges)).items()}

    @threaded
    def _owned(self, type: str, column: str, owner: Any, owner_of: Callable[[str], Any],
               source_of: Callable[[str], str] = str) -> dict[Any, list[str]]:
        """For each row that has references of `owner` in `column`, their source keys."""
        rows = self._store.find(type, f"row.{column} CONTAINS $owner", owner=str(owner))
        found = {_identity(key): [source_of(each)
                                  for each in json.loads(row[column]) if str(owner_of(each)) == str(owner)]
                 for key, row in rows.items()}
        return {identity: sources for identity, sources in found.items() if sources}

    async def find_nodes_by_source_ref(self, source_ref_key: str) -> list[str]:
        return list(await self._owned(_NODE, "source_ref_keys", source_ref_key, str))

    async def find_edges_by_source_ref(self, source_ref_key: str) -> list[Any]:
        return list(await self._owned(_EDGE, "source_ref_keys", source_ref_key, str))

    async def find_node_source_refs_by_dataset(self, dataset_id: str) -> dict[str, list[str]]:
        return await self._owned(_NODE, "source_ref_keys", dataset_id, provenance.get_dataset_id_from_source_ref_key)

    async def find_edge_source_refs_by_dataset(self, dataset_id: str) -> dict[Any, list[str]]:
        return await self._owned(_EDGE, "source_ref_keys", dataset_id, provenance.get_dataset_id_from_source_ref_key)

    async def find_node_source_refs_by_pipeline_run(self, pipeline_run_id: str) -> dict[str, list[str]]:
        return await self._owned(_NODE, "source_run_refs", pipeline_run_id, *_RUN_REFERENCE)

    async def find_edge_source_refs_by_pipeline_run(self, pipeline_run_id: str) -> dict[Any, list[str]]:
        return await self._owned(_EDGE, "source_run_refs", pipeline_run_id, *_RUN_REFERENCE)


class SluiceDatasetHandler(DatasetDatabaseHandlerInterface):  # type: ignore[misc]
    """A graph for each dataset, which Cognee's access control needs."""

    @classmethod
    async def create_dataset(cls, dataset_id: Any, user: Any) -> Document:
        url = get_graph_config().graph_database_url
        if "://" in url:
            raise ValueError("a graph for each dataset needs a directory in GRAPH_DATABASE_URL; for one graph on a "
                             "host or on S3, set ENABLE_BACKEND_ACCESS_CONTROL=false")
        return {"graph_database_provider": "sluice", "graph_dataset_database_handler": "sluice",
                "graph_database_url": url and os.path.abspath(url), "graph_database_name": f"{dataset_id}.sluice",
                "graph_database_key": "", "graph_database_connection_info": {}}

    @classmethod
    async def delete_dataset(cls, dataset_database: Any) -> None:
        await graph_engine_cache.aevict_for_database(dataset_database.graph_database_name)  # refuses an empty name
        path = _address(dataset_database.graph_database_url, dataset_database.graph_database_name)
        if os.path.exists(path):
            await asyncio.to_thread(shutil.rmtree, path)


use_graph_adapter("sluice", SluiceAdapter)
use_dataset_database_handler("sluice", SluiceDatasetHandler, "sluice")
