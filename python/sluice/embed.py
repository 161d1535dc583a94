"""Graph.embed: fills a vector property from a function of the user's, in this process.

A row's property PROPERTY_source holds a hash of the model's name and the text from which its vector was made. Both are
written by one update, and only if the text is still the same. So a run that stops loses only what it has not committed,
and the next run does exactly the rows whose hash differs. _embed_writes.py makes the commits, and
_embed_columns.py moves the vectors that earlier runs have left outside their column.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import contextlib
import hashlib
import itertools
import json
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._embed_columns import check_lengths, find_lengths, move_stored
from ._embed_writes import (
    VECTOR_TYPES,
    Columns,
    Row,
    Target,
    commit_all,
    commit_batch,
    list_key,
    open_columns,
    read_rows,
)
from ._values import Document
from ._vectors import copy_vector, find_nonfinite, items_of
from .errors import SluiceError, refusal
from .table import text_type

if TYPE_CHECKING:
    import pyarrow

    from .graph import Graph
    from .snapshot import Snapshot

Embedder = Callable[[list[str]], Any]


def _check_property(
    type: str, declared: Document, name: str, types: tuple[str, ...], example: str, is_written: bool
) -> None:
    found = declared.get("properties", {}).get(name)
    found = found if found is None or isinstance(found, str) else found["type"]
    if found is None or not found.startswith(types):
        hint = f"declare it in the schema, as in {json.dumps(name)}: {json.dumps(example)}"
        raise refusal(
            "USAGE",
            "a property for embed is missing or has the wrong type",
            f"{hint}, or pass single_commit=True, which declares it" if found is None and is_written else hint,
            text=f"{type} has no property {name}"
            if found is None
            else f"{type}.{name} is {found}, which embed cannot use",
        )


class _NoSource(Exception):
    """No row of a label in an open graph has this source, and no type has a column for it."""


def _find_source_type(snapshot: Snapshot, label: str, source: str) -> str:
    """Of a source that the label's table omits, since no row has it."""
    try:
        kind = snapshot.scan(label, columns=[source], limit=0).schema[0].type
    except SluiceError as error:
        if error.code != "USAGE":
            raise
        raise _NoSource(label, source) from None
    return "string" if str(kind) == "string" else text_type(kind)


def _find_label_key(snapshot: Snapshot, label: str, columns: Container[str]) -> list[str]:
    """The generated key or a declared one, whichever all rows of the label have."""
    schema = snapshot.schema()
    types = {**schema.get("nodes", {}), **schema.get("edges", {})}
    for key in (["_id"], *(list_key(types[name]) for name in snapshot._resolve(label)["types"])):
        if key and all(name in columns and not _has_null(snapshot, label, name) for name in key):
            return key
    raise refusal("USAGE", "embed takes a label only if its rows have one key", "name each of its types, as type:NAME")


def _has_null(snapshot: Snapshot, label: str, name: str) -> bool:
    where = '"{}" = null'.format(name.replace('"', '""'))
    return bool(snapshot.to_arrow(label, columns=[name], where=where, limit=1).num_rows)


def _declare_label(
    snapshot: Snapshot, label: str, property: str, marker: str, sources: list[str]
) -> tuple[bool, Document]:
    """Whether its rows are edges, and a type like it. A label has no column for a property without values."""
    columns = {field.name: field.type for field in snapshot.scan(label, limit=0).schema}
    key = _find_label_key(snapshot, label, columns)
    types = {name: "string" if str(each) == "string" else text_type(each) for name, each in columns.items()}
    if (absent := [name for name in sources if name not in types]) and snapshot.schema().get("open"):
        types.update({name: _find_source_type(snapshot, label, name) for name in absent})
    if marker in types and types.get(property) in ("list<json>", "list<int64>"):
        del types[property]  # an earlier run has stored vectors of integers
    properties = {property: "list<float64>", marker: "string", **types}
    declared = {"key": key, "properties": properties, "new": marker not in types, "has_vectors": property in columns}
    return list(columns)[:2] == ["from", "to"], declared


def _declare(
    snapshot: Snapshot, type: str, property: str, marker: str, sources: list[str], adds_columns: bool = False
) -> tuple[bool, Document]:
    """Whether the name's rows are edges, and their type, which has the properties."""
    schema = snapshot.schema()
    is_edge = type in schema.get("edges", {})
    declared = schema.get("edges" if is_edge else "nodes", {}).get(type)
    if declared is None:
        is_edge, declared = _declare_label(snapshot, type, property, marker, sources)
    elif adds_columns:
        own = declared.get("properties", {})
        declared.update(properties={property: "list<float64>", marker: "string", **own}, new=marker not in own)
    _check_property(type, declared, property, VECTOR_TYPES, "vector<384>?", is_written=True)
    for name in (marker, *sources):
        _check_property(type, declared, name, ("string",), "string?", is_written=name == marker)
    return is_edge, declared


def _resolve(snapshot: Snapshot, name: str, written: set[str]) -> str:
    """What the name means. A label that is all rows of a declared type with the `written` columns means that type."""
    schema, meant = snapshot.schema(), snapshot._resolve(name)
    label = meant["name"]
    own = label[2:-1] if label.startswith("[:") else label.removeprefix(":")
    declared = {**schema.get("nodes", {}), **schema.get("edges", {})}.get(own)
    if declared is None or list_key(declared) == ["_id"] or set(meant["types"]) - {own}:
        return str(label)
    if list_key(declared) and not written <= declared.get("properties", {}).keys():
        return str(label)
    return str(own if snapshot.count(label) == snapshot.count(f"type:{own}") else label)


def _find_stale(
    target: Target, reader: pyarrow.RecordBatchReader, model: str, columns: Columns | None
) -> Iterator[Row]:
    prefix = f"[{json.dumps(model)}, "  # the hash is that of [model, text] as JSON
    for values in read_rows(reader):
        text = "\n".join([values[name] for name in target.sources if values[name]])
        digest = hashlib.sha256(f"{prefix}{json.dumps(text)}]".encode()).hexdigest()[:32] if text else None
        if digest != values.get(target.marker):
            row = Row(values, text, digest)
            if columns:
                columns.locate(row)
            yield row


def _run_model(target: Target, using: Embedder, rows: Iterator[Row], batch_size: int) -> Iterator[list[Row]]:
    for batch in map(list, itertools.batched(rows, batch_size, strict=False)):
        texts = list(dict.fromkeys(row.text for row in batch if row.text))
        made = list(map(copy_vector, using(texts))) if texts else []
        if len(made) != len(texts) or any(each is None for each in made):
            raise ValueError(f"`using` must return one vector for each of the {len(texts)} texts")
        vectors = dict(zip(texts, made))
        for row in batch:
            row.vector = vectors.get(row.text)
            if (index := find_nonfinite(row.vector)) is not None:
                raise ValueError(
                    f"`using` returned {items_of(row.vector)[index]} as item {index + 1} of the vector for "
                    f"{target.show(row)}: all items must be finite; correct the function, "
                    "or exclude the row with `where`"
                )
        yield batch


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
    single_commit: bool,
    has_moved: bool = False,
) -> int:
    sources, marker = [source] if isinstance(source, str) else list(source), f"{property}_source"
    if not sources or marker in sources or batch_size < 1 or not isinstance(model, str) or not model:
        raise ValueError(f"embed needs a source other than {marker}, a model's name and a batch_size of at least 1")
    with graph.snapshot(branch) as snapshot, contextlib.ExitStack() as stack:
        given, type = type, _resolve(snapshot, type, set() if single_commit else {property, marker})
        try:
            is_edge, declared = _declare(snapshot, type, property, marker, sources, single_commit)
        except _NoSource as missing:
            label, name = missing.args
            if snapshot.count(label) == 0:
                return 0
            raise refusal(
                "USAGE",
                "no row has the source of embed",
                "check the spelling of `source`, or call embed once a row has that text",
                text=f"no row of {label} has the property {name}",
            ) from None
        target = Target(graph, branch, type, is_edge, list_key(declared), property, marker, sources)
        names = dict.fromkeys([*target.list_naming_columns(), *sources, *([] if declared.get("new") else [marker])])
        reader = stack.enter_context(snapshot.scan(given, columns=list(names), where=where, parameters=parameters))
        if columns := open_columns(target, snapshot, reader.schema, single_commit):
            stack.callback(columns.close)
        if columns and single_commit and not has_moved and move_stored(target, snapshot, columns):
            stack.close()  # the types may have other columns now
            snapshot.close()
            return embed(
                graph, given, property, sources, using, model, where, parameters, batch_size, branch, True, True
            )
        lengths = find_lengths(target, snapshot.schema())
        snapshot.close()
        embedded = _run_model(target, using, _find_stale(target, reader, model, columns), batch_size)
        embedded = check_lengths(target, lengths, embedded)
        if not single_commit:
            return sum(commit_batch(target, columns, rows) for rows in embedded)
        assert columns is not None
        return commit_all(target, columns, "list<float64>" if declared.get("has_vectors") else None, embedded)
