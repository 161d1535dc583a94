"""Graph storage for LightRAG. After `import sluice.lightrag`, pass graph_storage="SluiceGraphStorage".

Each write is a commit. An edge is undirected, and stored from the smaller name to the larger.

LightRAG reads an entity, asks the model, and writes the entity back, under locks that do not reach other processes.
So the storage remembers what each asyncio task has read, and merges the task's write with what others wrote meanwhile.
If another has deleted an entity that the task saw, the task's relations to it are dropped, as if written just before.
"""

import asyncio
import dataclasses
import heapq
import json
import math
import os
import secrets
import weakref
from collections.abc import Iterable, Mapping
from typing import Any

from lightrag import kg
from lightrag.base import BaseGraphStorage
from lightrag.constants import GRAPH_FIELD_SEP
from lightrag.types import KnowledgeGraph, KnowledgeGraphEdge, KnowledgeGraphNode
from lightrag.utils import validate_workspace

from ._store import Key, Store, restored, threaded
from ._values import Document
from .errors import SluiceError
from .snapshot import Snapshot

_NODE, _EDGE = "Entity", "RELATED"
_COMMON = {"description": str, "source_id": str, "file_path": str, "created_at": int, "truncate": str}
_COLUMNS: dict[str, dict[str, type]] = {_NODE: {"entity_id": str, "entity_type": str, **_COMMON},
                                        _EDGE: {"weight": float, "keywords": str, **_COMMON}}
_SEPARATORS = {"description": GRAPH_FIELD_SEP, "source_id": GRAPH_FIELD_SEP, "file_path": GRAPH_FIELD_SEP,
               "keywords": ","}
_REMEMBERED_READS = 1024  # of one task; LightRAG writes a row soon after it has read it
_DEGREE = "COUNT { (n)-[:RELATED]->() } + COUNT { (n)<-[:RELATED]-() }"  # counts a loop twice


def _properties(type: str) -> dict[str, str]:
    """`other` has the attributes that fit no column, and `writers` the writer of each source id, both as JSON."""
    names = {str: "string?", int: "int64?", float: "float64?"}
    return {**{name: names[kind] for name, kind in _COLUMNS[type].items()},
            **dict.fromkeys(("other", "writers", "originals"), "string?")}


SCHEMA: Document = {"nodes": {_NODE: {"key": "id", "properties": {"id": "string", **_properties(_NODE)}}},
                    "edges": {_EDGE: {"from": _NODE, "to": _NODE, "key": [], "properties": _properties(_EDGE)}}}


def _fits(value: Any, kind: type | None) -> bool:
    if kind is int:
        return type(value) is int and -2**63 <= value < 2**63
    if kind is float:
        return type(value) is float and math.isfinite(value)
    return type(value) is kind


def _row(type: str, attributes: Document) -> Document:
    other = {name: value for name, value in attributes.items() if not _fits(value, _COLUMNS[type].get(name))}
    return {**{name: value for name, value in attributes.items() if name not in other},
            "other": json.dumps(other) if other else None}


def _attributes(type: str, row: Document) -> Document:
    return {**{name: row[name] for name in _COLUMNS[type] if name in row}, **json.loads(row.get("other", "{}"))}


def _pair(a: str, b: str) -> Key:
    return (a, b) if a <= b else (b, a)


def _items(attributes: Document, name: str) -> list[str]:
    return [item for item in str(attributes.get(name, "")).split(_SEPARATORS[name]) if item]


def _merged(base: Document, mine: Document, stored: Document) -> Document:
    """Applies the changes from `base` to `mine` to `stored`."""
    merged = dict(stored)
    for name, value in mine.items():
        if name not in stored or stored[name] == base.get(name):
            merged[name] = value
        elif value == base.get(name) or (name, value) == ("entity_type", "UNKNOWN"):
            continue
        elif name in _SEPARATORS:
            old, new = set(_items(base, name)), dict.fromkeys(_items(mine, name))
            kept = [item for item in _items(stored, name) if item in new or item not in old]
            merged[name] = _SEPARATORS[name].join(dict.fromkeys([*kept, *(item for item in new if item not in old)]))
        elif name == "weight":  # a sum over the sources, of which both sides may have counted some
            twice = {*_items(mine, "source_id")} & {*_items(stored, "source_id")} - {*_items(base, "source_id")}
            gain = float(value) - float(base.get(name, 0))
            merged[name] = float(stored[name]) + (max(gain - len(twice), 0) if gain > 0 else gain)
        else:
            merged[name] = value
    return merged


def _remember(recent: dict[Any, Any], key: Any, value: Any) -> None:
    recent.pop(key, None)
    recent[key] = value
    if len(recent) > _REMEMBERED_READS:
        del recent[next(iter(recent))]


def _writer_of(directory: str) -> str:
    """A name for a working directory, which stays when that is moved. The first name that is appended counts."""
    os.makedirs(directory, exist_ok=True)
    with open(os.path.join(directory, "sluice_writer"), "a+") as file:
        if not file.tell():
            print(secrets.token_hex(6), file=file, flush=True)
            os.fsync(file.fileno())
        file.seek(0)
        return file.readline().strip()


@dataclasses.dataclass
class SluiceGraphStorage(BaseGraphStorage):  # type: ignore[misc]
    """The graph is at SLUICE_LIGHTRAG_GRAPH, in which {workspace} is replaced, or else in the working directory."""

    def __post_init__(self) -> None:
        workspace = validate_workspace(self.workspace or "")
        directory = os.path.join(self.global_config["working_dir"], workspace)
        address = os.environ.get("SLUICE_LIGHTRAG_GRAPH", "")
        if address and workspace and "{workspace}" not in address:
            raise ValueError("workspaces would share one graph: put {workspace} into SLUICE_LIGHTRAG_GRAPH")
        self._store = Store(address.replace("{workspace}", workspace or "default")
                            or os.path.join(directory, f"graph_{self.namespace}.sluice"), SCHEMA, "lightrag")
        # LightRAG rewrites source_id from its key-value storage, which if it is JSON lacks the others' chunks.
        private = address and self.global_config.get("kv_storage") == "JsonKVStorage"
        self._writer = _writer_of(directory) if private else None
        self._reads: weakref.WeakKeyDictionary[Any, dict[Key, Document]] = weakref.WeakKeyDictionary()
        self._seen: weakref.WeakKeyDictionary[Any, dict[str, bool]] = weakref.WeakKeyDictionary()  # whether it existed

    @threaded
    def initialize(self) -> None:
        self._store.graph  # noqa: B018

    @threaded
    def finalize(self) -> None:
        self._store.close()

    async def index_done_callback(self) -> bool:
        return True

    async def drop(self) -> dict[str, str]:
        self._seen.clear()
        try:
            await asyncio.to_thread(self._store.clear)
        except SluiceError as error:
            return {"status": "error", "message": str(error)}
        return {"status": "success", "message": "data dropped"}

    # ---- rows ----

    def _note(self, names: Iterable[str], exist: bool) -> None:
        seen = self._seen.setdefault(asyncio.current_task(), {})
        for name in names:
            _remember(seen, name, exist)

    async def _read(self, type: str, keys: list[Key], shown: bool = True) -> dict[Key, Document]:
        """Unless the caller is `shown` the attributes, its next write still builds on those that it got before."""
        rows = await asyncio.to_thread(self._store.read, type, keys)
        reads = self._reads.setdefault(asyncio.current_task(), {})
        for key in keys[-_REMEMBERED_READS:]:
            _remember(reads, key, rows.get(key, {}) if shown or key not in reads else reads[key])
            if type == _NODE or key in rows:
                self._note(key, key in rows)
        return {key: _attributes(type, row) for key, row in rows.items()}

    def _upserted(self, type: str, read: Document | None, mine: Document, row: Document) -> Document:
        stored, writers = _attributes(type, row), json.loads(row.get("writers", "{}"))
        merged = _merged(stored if read is None else _attributes(type, read), mine, stored)
        if self._writer:
            sources = _items(merged, "source_id")
            present = set(sources)
            if foreign := [each for each, writer in writers.items() if writer != self._writer and each not in present]:
                sources = foreign + sources
                merged["source_id"] = GRAPH_FIELD_SEP.join(sources)
            writers = {each: writers.get(each, self._writer) for each in sources}
        return {**_row(type, merged), "writers": json.dumps(writers) if self._writer else None}

    async def _upsert(self, type: str, given: Iterable[tuple[Key, Mapping[str, Any]]]) -> None:
        wanted: dict[Key, Document] = {}
        for key, attributes in given:
            wanted.setdefault(key, {}).update(attributes)
        store, reads = self._store, self._reads.get(asyncio.current_task(), {})
        bases = {key: reads.pop(key, None) for key in wanted}
        seen = self._seen.get(asyncio.current_task(), {})

        def plan() -> list[Document]:
            rows = store.read(type, wanted)
            endpoints = {(name,) for key in wanted if type == _EDGE and key not in rows for name in key}
            missing = {name for name, in endpoints - store.read(_NODE, endpoints).keys()}
            kept = {key: mine for key, mine in wanted.items()
                    if not any(name in missing and seen.get(name) for name in key)}
            created = dict.fromkeys(name for key in kept for name in key if name in missing)
            records = [each for name in created for each in store.records(_NODE, (name,), None, {})]
            for key, mine in kept.items():
                new = self._upserted(type, bases[key], mine, rows.get(key, {}))
                records += store.records(type, key, rows.get(key), new)
            return records

        await asyncio.to_thread(store.commit, plan)
        if type == _NODE:
            self._note((name for name, in wanted), True)

    async def get_nodes_batch(self, node_ids: list[str]) -> dict[str, Document]:
        return {key[0]: node for key, node in (await self._read(_NODE, [(name,) for name in node_ids])).items()}

    async def get_node(self, node_id: str) -> Document | None:
        return (await self.get_nodes_batch([node_id])).get(node_id)

    async def has_nodes_batch(self, node_ids: list[str]) -> set[str]:
        return {name for name, in await self._read(_NODE, [(name,) for name in node_ids], shown=False)}

    async def has_node(self, node_id: str) -> bool:
        return bool(await self.has_nodes_batch([node_id]))

    async def get_edges_batch(self, pairs: list[dict[str, str]]) -> dict[tuple[str, str], Document]:
        keys = {(pair["src"], pair["tgt"]): _pair(pair["src"], pair["tgt"]) for pair in pairs}
        found = await self._read(_EDGE, list(keys.values()))
        return {pair: dict(found[key]) for pair, key in keys.items() if key in found}

    async def get_edge(self, source_node_id: str, target_node_id: str) -> Document | None:
        key = _pair(source_node_id, target_node_id)
        return (await self._read(_EDGE, [key])).get(key)

    async def has_edge(self, source_node_id: str, target_node_id: str) -> bool:
        return bool(await self._read(_EDGE, [_pair(source_node_id, target_node_id)], shown=False))

    async def upsert_nodes_batch(self, nodes: list[tuple[str, Document]]) -> None:
        await self._upsert(_NODE, (((name,), attributes) for name, attributes in nodes))

    async def upsert_node(self, node_id: str, node_data: Document) -> None:
        await self.upsert_nodes_batch([(node_id, node_data)])

    async def upsert_edges_batch(self, edges: list[tuple[str, str, Document]]) -> None:
        await self._upsert(_EDGE, ((_pair(a, b), attributes) for a, b, attributes in edges))

    async def upsert_edge(self, source_node_id: str, target_node_id: str, edge_data: Document) -> None:
        await self.upsert_edges_batch([(source_node_id, target_node_id, edge_data)])

    async def remove_nodes(self, nodes: list[str]) -> None:
        await asyncio.to_thread(self._store.delete, _NODE, [(name,) for name in nodes])
        for seen in self._seen.values():  # within one storage, calls act as on the default storage
            for name in nodes:
                seen.pop(name, None)

    async def delete_node(self, node_id: str) -> None:
        await self.remove_nodes([node_id])

    @threaded
    def remove_edges(self, edges: list[tuple[str, str]]) -> None:
        self._store.delete(_EDGE, (_pair(a, b) for a, b in edges))

    @threaded
    def get_all_nodes(self) -> list[Document]:
        return [{**_attributes(_NODE, row), "id": name} for (name,), row in self._store.find(_NODE).items()]

    @threaded
    def get_all_edges(self) -> list[Document]:
        return [{**_attributes(_EDGE, row), "source": a, "target": b}
                for (a, b), row in self._store.find(_EDGE).items()]

    # ---- structure ----

    def _name(self, key: str, at: Snapshot | None) -> str:
        return self._store.name(_NODE, key, at)

    def _neighbors(self, names: Iterable[str], at: Snapshot | None = None) -> dict[str, list[str]]:
        found = self._store.each("MATCH (n:Entity {id: key}) RETURN key, [(n)-[:RELATED]-(m) | m.id]", names, at)
        return {self._name(key, at): sorted(self._name(other, at) for other in others) for key, others in found}

    def _degrees(self, names: list[str], at: Snapshot | None = None) -> dict[str, int]:
        found = self._store.each(f"MATCH (n:Entity {{id: key}}) RETURN key, {_DEGREE}", names, at)
        return {**dict.fromkeys(names, 0), **{self._name(key, at): degree for key, degree in found}}

    @threaded
    def get_nodes_edges_batch(self, node_ids: list[str]) -> dict[str, list[tuple[str, str]]]:
        found = self._neighbors(node_ids)
        return {name: [(name, other) for other in found.get(name, ())] for name in node_ids}

    @threaded
    def get_node_edges(self, source_node_id: str) -> list[tuple[str, str]] | None:
        others = self._neighbors([source_node_id]).get(source_node_id)
        return None if others is None else [(source_node_id, other) for other in others]

    @threaded
    def node_degrees_batch(self, node_ids: list[str]) -> dict[str, int]:
        return self._degrees(node_ids)

    async def node_degree(self, node_id: str) -> int:
        return (await self.node_degrees_batch([node_id]))[node_id]

    @threaded
    def edge_degrees_batch(self, edge_pairs: list[tuple[str, str]]) -> dict[tuple[str, str], int]:
        degrees = self._degrees([name for pair in edge_pairs for name in pair])
        return {(a, b): degrees[a] + degrees[b] for a, b in edge_pairs}

    async def edge_degree(self, src_id: str, tgt_id: str) -> int:
        return (await self.edge_degrees_batch([(src_id, tgt_id)]))[src_id, tgt_id]

    def _names(self) -> list[str]:
        with self._store.graph.snapshot() as at:
            return [self._name(key, at) for key, in at.query("MATCH (n:Entity) RETURN n.id")]

    @threaded
    def get_all_labels(self) -> list[str]:
        return sorted(self._names())

    @threaded
    def search_labels(self, query: str, limit: int = 50) -> list[str]:
        """Ranks as the default storage does: equal names, prefixes, and then short names and starts of words."""
        text = query.lower().strip()

        def rank(name: str) -> tuple[int, str]:
            lower = name.lower()
            if lower.startswith(text):
                return -1000 if lower == text else -500, name
            return len(name) - (150 if " " + text in lower or "_" + text in lower else 100), name

        return heapq.nsmallest(limit, (name for name in self._names() if text and text in name.lower()), rank)

    def _popular(self, limit: int, at: Snapshot | None = None) -> list[str]:
        """By degree, then by name. A substitute does not sort as its name does, so all of those are ranked here."""
        columns = f"n.id AS id, n.originals AS originals, {_DEGREE} AS degree"
        found = (at or self._store.graph).query(
            f"MATCH (n:Entity) WHERE n.originals IS NULL RETURN {columns} ORDER BY degree DESC, id LIMIT $limit "
            f"UNION ALL MATCH (n:Entity) WHERE n.originals IS NOT NULL RETURN {columns}", {"limit": limit})
        ranked = sorted((-degree, restored({"id": id, "originals": originals or "{}"})["id"])
                        for id, originals, degree in found)
        return [name for _, name in ranked[:limit]]

    @threaded
    def get_popular_labels(self, limit: int = 300) -> list[str]:
        return self._popular(limit)

    def _around(self, start: str, depth: int, limit: int, at: Snapshot) -> list[str]:
        """Names by distance, then by degree, until there are more than `limit`."""
        level = list(self._neighbors([start], at))
        found = dict.fromkeys(level)
        for distance in range(depth + 1):
            if not level or len(found) > limit or (distance == depth and len(found) < limit):
                break
            reached = {other for others in self._neighbors(level, at).values() for other in others} - found.keys()
            degrees = self._degrees(list(reached), at)
            level = [name for _, name in sorted((-degree, name) for name, degree in degrees.items())]
            found.update(dict.fromkeys(level))
        return list(found)

    @threaded
    def get_knowledge_graph(self, node_label: str, max_depth: int = 3, max_nodes: int | None = None) -> Any:
        most = self.global_config.get("max_graph_nodes", 1000)
        limit = most if max_nodes is None else min(max_nodes, most)
        with self._store.graph.snapshot() as at:
            names = (self._popular(limit + 1, at) if node_label == "*" else
                     self._around(node_label, max_depth, limit, at))
            nodes = self._store.read(_NODE, ((name,) for name in names[:limit]), at)
            pairs = [(name, other) for name, others in self._neighbors(names[:limit], at).items() for other in others
                     if name <= other and (other,) in nodes]
            edges = self._store.read(_EDGE, pairs, at)
        return KnowledgeGraph(
            nodes=[KnowledgeGraphNode(id=name, labels=[name], properties=_attributes(_NODE, row))
                   for (name,), row in nodes.items()],
            edges=[KnowledgeGraphEdge(id=f"{a}-{b}", type="DIRECTED", source=a, target=b,
                                      properties=_attributes(_EDGE, row)) for (a, b), row in edges.items()],
            is_truncated=len(names) > limit)


kg.STORAGES["SluiceGraphStorage"] = __name__
kg.STORAGE_IMPLEMENTATIONS["GRAPH_STORAGE"]["implementations"].append("SluiceGraphStorage")
