"""What the adapters for frameworks share: a graph that creates itself, and changes that depend on the stored rows.

A change reads rows, computes new ones in Python, and commits them together with an `assert` of what it read. If another
writer was faster, it runs again. So it loses no update, and holds no lock while it computes.

A key is a tuple: a node's id, or the ids of an edge's endpoints followed by the edge's own key.

The graph holds no U+0000, no unpaired surrogate and no long key. Such text is stored as a substitute, and the row's
property `originals` has the real values as JSON. Keys and rows are real at this interface, except in statements.
"""

import asyncio
import contextlib
import functools
import hashlib
import json
import os
import random
import re
import threading
import time
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from typing import Any

from ._values import Document
from .errors import SluiceError, refusal
from .graph import Graph
from .remote import connect
from .result import Row
from .snapshot import Snapshot

Key = tuple[str, ...]

_KEYS_PER_STATEMENT = 128  # of the longest keys, fit a host's limit on parameters
_RETRY_SECONDS = 60
_CONFLICTS = ("WRITE_CONFLICT", "KEY_CONFLICT", "CONSTRAINT_ENDPOINT", "READ_SET_CHANGED")
_KEY_BYTES = 1020
_UNSTORABLE = re.compile("[\0\ud800-\udfff]")


def stored_text(text: str) -> str:
    return text if text.isascii() and "\0" not in text else _UNSTORABLE.sub("\ufffd", text)


def _is_substitute(key: str) -> bool:
    return key[-65:-64] == "\u2026"


def stored_key(text: str) -> str:
    """Distinct texts get distinct keys, so one that looks like a substitute is replaced too."""
    data, storable = text.encode(errors="surrogatepass"), stored_text(text)
    if len(data) <= _KEY_BYTES and storable == text and not _is_substitute(text):
        return text
    return f"{storable[:200]}\u2026{hashlib.sha256(data).hexdigest()}"


def restored(row: Document) -> Document:
    """Puts the real values into a stored row, except where another client has replaced the substitute."""
    if "originals" in row:
        for name, text in json.loads(row.pop("originals")).items():
            if row.get(name) in (stored_text(text), stored_key(text)):
                row[name] = text
    return row


def _stored_row(identity: Document, values: Document) -> Document:
    row = {**{name: stored_key(text) for name, text in identity.items()},
           **{name: stored_text(value) if isinstance(value, str) else value for name, value in values.items()}}
    originals = {name: text for name, text in {**identity, **values}.items()
                 if isinstance(text, str) and text != row[name]}
    return {**row, "originals": json.dumps(originals) if originals else None}


def threaded[**P, T](function: Callable[P, T]) -> Callable[P, Coroutine[Any, Any, T]]:
    """Makes a coroutine function that runs `function` outside the event loop."""
    @functools.wraps(function)
    async def run(*arguments: P.args, **options: P.kwargs) -> T:
        return await asyncio.to_thread(function, *arguments, **options)

    return run


def is_hosted(address: str) -> bool:
    return address.startswith(("http://", "https://"))


def _retried[T](attempt: Callable[[], T]) -> T:
    deadline, pause = time.monotonic() + _RETRY_SECONDS, 0.001
    while True:
        try:
            return attempt()
        except SluiceError as error:
            if error.code not in _CONFLICTS or time.monotonic() > deadline:
                raise
        time.sleep(random.uniform(0, pause))
        pause = min(2 * pause, 0.25)


def _open_or_create(address: str, schema: Document) -> Graph:
    if "://" not in address:
        os.makedirs(os.path.dirname(address), exist_ok=True)
    try:
        return Graph.open_or_create(address, schema)
    except SluiceError as error:
        if error.code != "USAGE":
            raise
        return Graph.open_or_create(address)  # it exists, and _add_types gives it the types that it lacks


def _add_types(graph: Graph, wanted: Document) -> None:
    with graph.snapshot() as snapshot:
        schema, commit, added = snapshot.schema(), snapshot.commit, False
    for kind, types in wanted.items():
        for name, definition in types.items():
            added |= name not in schema.setdefault(kind, {})
            found = schema[kind].setdefault(name, definition)
            if not definition["properties"].keys() <= found.get("properties", {}).keys():
                raise refusal("USAGE", "the graph has another type with a name that the framework needs",
                              "give the framework a graph of its own",
                              f"{graph.path}: the type {name} lacks properties that the framework needs")
    if added:
        graph._run("schema_apply", text=json.dumps(schema), if_schema=commit)


class Store:
    """The graph at a directory, an s3:// address or a host's URL. All methods block, and threads may share them.

    Each node type of `schema` has the key "id", and each type that `records` writes has the property `originals`.
    The graph is opened at its first use, so a server may fork before that.
    """

    def __init__(self, address: str, schema: Document, actor: str, token: str | None = None) -> None:
        self.address = address if "://" in address else os.path.abspath(address)
        self._schema, self._actor, self._token = schema, actor, token
        self._graph: Graph | None = None
        self._opening = threading.Lock()

    @property
    def graph(self) -> Graph:
        with self._opening, contextlib.ExitStack() as on_failure:
            if self._graph is None:
                graph = on_failure.enter_context(connect(self.address, token=self._token) if is_hosted(self.address)
                                                 else _open_or_create(self.address, self._schema))
                _retried(lambda: _add_types(graph, self._schema))
                self._graph = graph
                on_failure.pop_all()
            return self._graph

    def close(self) -> None:
        """A later use opens the graph again."""
        with self._opening:
            if self._graph:
                self._graph.close()
            self._graph = None

    def each(self, statement: str, keys: Iterable[Any], at: Snapshot | None = None, **parameters: Any) -> Iterator[Row]:
        """Runs a statement for each distinct one of `keys`, whose stored form it knows as `key`."""
        distinct = [stored_key(key) if isinstance(key, str) else [*map(stored_key, key)] for key in dict.fromkeys(keys)]
        for start in range(0, len(distinct), _KEYS_PER_STATEMENT):
            yield from (at or self.graph).query("UNWIND $keys AS key " + statement,
                                                {"keys": distinct[start:start + _KEYS_PER_STATEMENT], **parameters})

    def name(self, type: str, id: str, at: Snapshot | None = None) -> str:
        """The real id of the node for which a statement returned `id`."""
        if not _is_substitute(id):
            return id
        found = (at or self.graph).query(f"MATCH (row:{type} {{id: $id}}) RETURN row.originals", {"id": id}).all()
        return str(json.loads(found[0][0]).get("id", id)) if found and found[0][0] else id

    def key(self, type: str, stored: list[str], row: Document, at: Snapshot | None = None) -> Key:
        """The real key of a restored row."""
        if not (edge := self._schema["edges"].get(type)):
            return (row["id"],)
        return (self.name(edge["from"], stored[0], at), self.name(edge["to"], stored[1], at),
                *(row[name] for name in edge["key"]))

    def _pattern(self, type: str) -> tuple[str, list[str]]:
        """A pattern that binds `row`, and the expressions of its key."""
        if not (edge := self._schema["edges"].get(type)):
            return f"(row:{type})", ["row.id"]
        return (f"(a:{edge['from']})-[row:{type}]->(b:{edge['to']})",
                ["a.id", "b.id", *("row." + name for name in edge["key"])])

    def read(self, type: str, keys: Iterable[Key], at: Snapshot | None = None) -> dict[Key, Document]:
        """The rows that exist, without their nulls."""
        pattern, parts = self._pattern(type)
        condition = " AND ".join(f"{part} = key[{i}]" for i, part in enumerate(parts))
        real = {tuple(map(stored_key, key)): key for key in keys}
        found = self.each(f"MATCH {pattern} WHERE {condition} RETURN key, properties(row)", real.values(), at)
        return {real[tuple(key)]: restored(row) for key, row in found}

    def find(self, type: str, condition: str = "true", at: Snapshot | None = None, rest: str = "",
             **parameters: Any) -> dict[Key, Document]:
        """The rows for which `condition` on `row` holds. `rest` may order them by `key`, and limit them."""
        pattern, parts = self._pattern(type)
        statement = f"MATCH {pattern} WHERE {condition} RETURN [{', '.join(parts)}] AS key, properties(row) {rest}"
        found = [(key, restored(row)) for key, row in (at or self.graph).query(statement, parameters)]
        return {self.key(type, key, row, at): row for key, row in found}

    def records(self, type: str, key: Key, old: Document | None, new: Mapping[str, Any] | None) -> list[Document]:
        """The mutation records that replace a row if it is still `old`. None stands for no row."""
        edge = self._schema["edges"].get(type)
        definition = edge or self._schema["nodes"][type]
        identity = dict(zip(edge["key"], key[2:])) if edge else {"id": key[0]}
        named: Document = ({"edge": type, "from": stored_key(key[0]), "to": stored_key(key[1])} if edge else
                           {"node": type})
        columns = [name for name in definition["properties"] if name not in (*identity, "originals")]
        before, after = (_stored_row(identity, {name: (row or {}).get(name) for name in columns}) for row in (old, new))
        if old is None:
            return [] if new is None else [{"op": "insert", **named, "set": after}]
        if identity:
            named["key"] = [before[name] for name in identity]
        guard = {"op": "assert", **named, "equals": {name: before[name] for name in columns}}
        if new is None:
            return [guard, {"op": "delete", **named, **({} if edge else {"detach": True})}]
        changed = {name: value for name, value in after.items() if value != before[name]}
        return [guard, {"op": "update", **named, "set": changed}] if changed else []

    def commit(self, plan: Callable[[], list[Document]]) -> None:
        """Commits the records that `plan` returns, and calls it again after a conflict."""
        def attempt() -> None:
            if records := plan():
                self.graph.mutate(records, actor=self._actor)

        _retried(attempt)

    def update(self, type: str, keys: Iterable[Key], change: Callable[[Key, Document], Document | None]) -> set[Key]:
        """Replaces each row that exists with what `change` returns, or deletes it for None. Returns their keys."""
        wanted, rows = list(keys), dict[Key, Document]()

        def plan() -> list[Document]:
            nonlocal rows
            rows = self.read(type, wanted)
            return [record for key, row in rows.items() for record in self.records(type, key, row, change(key, row))]

        self.commit(plan)
        return set(rows)

    def delete(self, type: str, keys: Iterable[Key]) -> None:
        """Deletes the rows that exist, and the edges of nodes."""
        self.update(type, keys, lambda _key, _row: None)

    def clear(self) -> None:
        """Deletes all rows of the schema's types, as one commit."""
        import pyarrow

        def no_rows(*columns: str) -> pyarrow.Table:
            return pyarrow.table({name: pyarrow.array([], pyarrow.string()) for name in columns})

        self.graph.load({**{name: no_rows("id") for name in self._schema["nodes"]},
                         **{name: no_rows("from", "to", *edge["key"]) for name, edge in self._schema["edges"].items()}},
                        mode="overwrite", max_deleted="100%", actor=self._actor)
