"""Graph.embed: fills a vector property from a function of the user's, in this process.

A row's property PROPERTY_source holds a hash of the model's name and the text from which its vector was made. Both are
written by one update, and only if the text is still the same. So a run that stops loses at most one batch, and the next
run does exactly the rows whose hash differs.
"""

from __future__ import annotations

import hashlib
import itertools
import json
import math
from typing import TYPE_CHECKING, Any, Callable, Iterator, Mapping, Sequence

from ._values import Document
from .errors import SluiceError, batches, refusal
from .table import text_type

if TYPE_CHECKING:
    from .graph import Graph
    from .snapshot import Snapshot

Embedder = Callable[[list[str]], Any]


def _check_property(type: str, declared: Document, name: str, types: tuple[str, ...], example: str) -> None:
    found = declared.get("properties", {}).get(name)
    found = found if found is None or isinstance(found, str) else found["type"]
    if found is None or not found.startswith(types):
        raise refusal(
            "USAGE",
            "a property for embed is missing or has the wrong type",
            f"declare it in the schema, as in {json.dumps(name)}: {json.dumps(example)}",
            text=f"{type} has no property {name}"
            if found is None
            else f"{type}.{name} is {found}, which embed cannot use",
        )


def _declare_label(snapshot: Snapshot, label: str, property: str, marker: str) -> tuple[bool, Document]:
    """Whether its rows are edges, and a type like it. A label has no column for a property without values."""
    columns = {field.name: field.type for field in snapshot.scan(label, limit=0).schema}
    if "_id" not in columns or snapshot.to_arrow(label, columns=["_id"], where="_id = null", limit=1).num_rows:
        raise refusal("USAGE", "embed takes a label only if its keys are generated", "name each of its types")
    types = {name: "string" if str(each) == "string" else text_type(each) for name, each in columns.items()}
    if marker in types and types.get(property) in ("list<json>", "list<int64>"):
        del types[property]  # an earlier run has stored vectors of integers
    properties = {property: "list<float64>", marker: "string", **types}
    return list(columns)[:2] == ["from", "to"], {"key": "_id", "properties": properties, "new": marker not in types}


def _declare(snapshot: Snapshot, type: str, property: str, marker: str, sources: list[str]) -> tuple[bool, Document]:
    """Whether the name's rows are edges, and their type, which has the properties."""
    schema = snapshot.schema()
    is_edge = type in schema.get("edges", {})
    declared = schema.get("edges" if is_edge else "nodes", {}).get(type)
    if declared is None:
        is_edge, declared = _declare_label(snapshot, type, property, marker)
    _check_property(type, declared, property, ("vector<", "list<float"), "vector<384>?")
    for name in (marker, *sources):
        _check_property(type, declared, name, ("string",), "string?")
    return is_edge, declared


def _choose(snapshot: Snapshot, type: str, property: str, marker: str,
            sources: list[str]) -> tuple[str, bool, Document]:
    """The name to embed, and its `_declare`. In an open graph, a type that cannot serve yields to its label."""
    try:
        return type, *_declare(snapshot, type, property, marker, sources)
    except SluiceError as refused:
        schema = snapshot.schema()
        if refused.code != "USAGE" or not schema.get("open"):
            raise
        label = f"[:{type}]" if type in schema.get("edges", {}) else f":{type}"
        try:
            return label, *_declare(snapshot, label, property, marker, sources)
        except SluiceError as error:
            raise (refused if error.code == "USAGE" else error) from None


def _key(declared: Document) -> list[str] | None:
    key = declared.get("key")
    return [key] if isinstance(key, str) else key


def _identity(type: str, is_edge: bool, key: list[str] | None, row: Document) -> Document:
    """The members of a change that name the row."""
    kind = {"edge" if is_edge else "node": type}
    if key is None:
        return {**kind, "_row_id": row["_row_id"]}
    ends = {end: row[end] for end in ("from", "to") if is_edge}
    return {**kind, **ends, **({"key": {name: row[name] for name in key}} if key else {})}


def _check_finite(vector: Any, identity: Document) -> None:
    for number, item in enumerate(vector if isinstance(vector, (list, tuple)) else (), 1):
        if hasattr(item, "__float__") and not math.isfinite(item):
            raise ValueError(
                f"`using` returned {item} as item {number} of the vector for {json.dumps(identity, default=str)}: "
                "all items must be finite; correct the function, or exclude the row with `where`"
            )


def _commit(graph: Graph, changes: list[Document], branch: str | None) -> int:
    """Skips the rows that another writer has deleted, or is embedding too."""
    try:
        return graph.mutate(changes, branch=branch, message="embed").updated
    except SluiceError as error:
        if error.code not in ("NOT_FOUND", "WRITE_CONFLICT"):
            raise
    if len(changes) == 1:
        graph.schema(branch=branch)  # raises if it is the branch that is missing
        return 0
    half = len(changes) // 2
    return _commit(graph, changes[:half], branch) + _commit(graph, changes[half:], branch)


def embed(
    graph: Graph,
    type: str,
    property: str,
    source: str | Sequence[str],
    using: Embedder,
    model: str,
    where: str | None,
    parameters: Mapping[str, Any] | None,
    batch_size: int,
    branch: str | None,
) -> int:
    sources, marker = [source] if isinstance(source, str) else list(source), f"{property}_source"
    if not sources or marker in sources or batch_size < 1 or not isinstance(model, str) or not model:
        raise ValueError(f"embed needs a source other than {marker}, a model's name and a batch_size of at least 1")
    with graph.snapshot(branch) as snapshot:
        snapshot.count(type)  # refuses an unknown type
        type = snapshot._name_read(type, where=where, parameters=parameters) if where else type
        type, is_edge, declared = _choose(snapshot, type, property, marker, sources)
        key = _key(declared)
        naming = ["_row_id"] if key is None else ["from", "to", *key] if is_edge else key
        columns = dict.fromkeys([*naming, *sources, *([] if declared.get("new") else [marker])])
        reader = snapshot.scan(type, columns=list(columns), where=where, parameters=parameters)

    def stale() -> Iterator[tuple[Document, str, str | None]]:
        for batch in batches(reader):
            for first in range(0, batch.num_rows, 1024):
                for row in batch.slice(first, 1024).to_pylist():
                    text = "\n".join(row[name] for name in sources if row[name])
                    digest = hashlib.sha256(json.dumps([model, text]).encode()).hexdigest()[:32] if text else None
                    if digest != row.get(marker):
                        yield row, text, digest

    updated, rows = 0, stale()
    with reader:
        while batch := list(itertools.islice(rows, batch_size)):
            texts = list(dict.fromkeys(text for _, text, _ in batch if text))
            made = [each.tolist() if hasattr(each, "tolist") else each for each in using(texts)] if texts else []
            if len(made) != len(texts) or any(each is None for each in made):
                raise ValueError(f"`using` must return one vector for each of the {len(texts)} texts")
            vectors = dict(zip(texts, made))
            for row, text, _ in batch:
                _check_finite(vectors.get(text), _identity(type, is_edge, key, row))
            updated += _commit(
                graph,
                [
                    {
                        "op": "update",
                        **_identity(type, is_edge, key, row),
                        "set": {property: vectors.get(text), marker: digest},
                        "if": {name: row[name] for name in sources},
                    }
                    for row, text, digest in batch
                ],
                branch,
            )
    return updated
