"""Results of openCypher statements, read from the format "typed" whatever runs them."""

from __future__ import annotations

import contextlib
import datetime
import functools
import itertools
import json
from typing import TYPE_CHECKING, Any, Generator, Iterator, Mapping, NamedTuple, Sequence

from ._values import Document, from_microseconds
from .display import ROWS, Preview
from .elements import Temporal, parse_lines, plain
from .results import Receipt

if TYPE_CHECKING:
    import pandas
    import polars
    import pyarrow

_CONSUMED = "a loop has consumed these rows; to use them again, call all() first"


class Changes(NamedTuple):
    """What a statement did, counted as it happened."""

    nodes_created: int = 0
    nodes_deleted: int = 0
    relationships_created: int = 0
    relationships_deleted: int = 0
    properties_set: int = 0
    labels_added: int = 0
    labels_removed: int = 0
    constraints_added: int = 0
    constraints_removed: int = 0


class Row(tuple[Any, ...]):
    """A tuple whose values are also row["name"] and row.name. dict(row) maps the column names to them."""

    __slots__ = ()
    _fields: tuple[str, ...] = ()
    _positions: dict[str, int] = {}

    def __getitem__(self, key: Any) -> Any:
        return tuple.__getitem__(self, self._positions[key] if type(key) is str else key)

    def keys(self) -> tuple[str, ...]:
        """The column names, in order."""
        return self._fields

    def __repr__(self) -> str:
        return f"Row({', '.join(f'{name}={value!r}' for name, value in zip(self._fields, self))})"

    def __reduce__(self) -> tuple[Any, ...]:
        return _row, (self._fields, tuple(self))


def _getter(position: int) -> property:
    return property(lambda row: tuple.__getitem__(row, position))


@functools.lru_cache(maxsize=1024)
def _row_class(*columns: str) -> type[Row]:
    """A column may hide the methods count and index of a tuple, but not those that Row needs."""
    positions = {name: position for position, name in enumerate(columns)}
    names = {name: _getter(at) for name, at in positions.items() if name != "keys" and not name.startswith("_")}
    return type("Row", (Row,), {**names, "__slots__": (), "_fields": columns, "_positions": positions})


@functools.lru_cache(maxsize=1024)
def _row_class_of_line(names: bytes) -> type[Row]:
    return _row_class(*json.loads(names))


def _row(columns: tuple[str, ...], values: tuple[Any, ...]) -> Row:
    return _row_class(*columns)(values)


def _typed_column(values: Sequence[Any]) -> pyarrow.Array | None:
    """None if the values share no Arrow type."""
    import pyarrow

    kinds = {(type(value), getattr(value, "kind", None)) for value in values if value is not None}
    if any(issubclass(kind, Temporal) or name == "time" for kind, name in kinds) and len(kinds) == 1:
        return pyarrow.array([None if value is None else str(value) for value in values])
    if len(kinds) <= 1 or kinds == {(int, None), (float, None)}:
        try:
            if {name for _, name in kinds} == {"datetime"}:
                return pyarrow.array(values, pyarrow.timestamp("us", "UTC"))
            return pyarrow.array(values)
        except (pyarrow.ArrowException, OverflowError):
            pass  # nodes, or lists of mixed values
    return None


class _ArrowColumn:
    """Converts the values of a column, batch by batch. Unless its type is given, the first batch sets it."""

    def __init__(self, name: str, type: pyarrow.DataType | None = None) -> None:
        self._name, self._type, self._json = name, type, False

    def convert(self, values: Sequence[Any]) -> pyarrow.Array:
        import pyarrow

        array = None if self._json else _typed_column(values)
        if self._type is None:
            self._type, self._json = (pyarrow.string(), True) if array is None else (array.type, False)
        if self._json:
            return pyarrow.array([None if value is None else json.dumps(value, default=plain, ensure_ascii=False)
                                  for value in values], self._type)
        if array is not None:
            with contextlib.suppress(pyarrow.ArrowException):  # a cast alone would also parse text and drop members
                schemas = [pyarrow.schema([("", type)]) for type in (self._type, array.type)]
                if pyarrow.unify_schemas(schemas, promote_options="permissive") == schemas[0]:
                    return array if array.type == self._type else pyarrow.array(values, self._type)
        raise ValueError(f"column {self._name!r} has values that do not fit its type {self._type}; name a wider one "
                         "in `types`, or convert the values in the statement")


class Result:
    """The rows of a statement. A context manager.

    A `for` loop or batches() streams a large result, and so can read it only once. len(), indexing, list() and the
    other methods first read all rows, and keep them.
    """

    __slots__ = ("_class", "_rows", "_pieces", "_summary", "_streamed")

    def __init__(self, first: bytes, pieces: Generator[bytes, None, None] | None = None) -> None:
        """`first` and each of `pieces` are complete lines. Without pieces, `first` is the whole result."""
        names, _, rest = first.partition(b"\n")
        lines = parse_lines(rest)
        self._class = row = _row_class_of_line(names)
        self._pieces = pieces
        self._streamed = False
        self._summary: Document | None = None if pieces else lines.pop()
        self._rows = self._take(lines) if pieces else [*map(row, lines)]

    @property
    def columns(self) -> list[str]:
        """The names of the columns."""
        return list(self._class._fields)

    def _take(self, lines: list[Any]) -> list[Row]:
        if lines and type(lines[-1]) is dict:
            self._summary = lines.pop()
            if self._pieces:
                next(self._pieces, None)  # to its end, which releases what it holds
        return list(map(self._class, lines))

    def _read(self) -> list[Row]:
        lines = next(self._pieces, None) if self._pieces else None
        if lines is None:
            raise ValueError("the result is closed, or its statement has failed")
        return self._take(parse_lines(lines))

    def __iter__(self) -> Iterator[Row]:
        if self._streamed:
            raise ValueError(_CONSUMED)
        return iter(self._rows) if self._summary is not None else self._stream()

    def _stream(self) -> Iterator[Row]:
        if self._summary is not None:  # list() asks for the length after it has the iterator
            yield from self._rows
            return
        self._streamed, rows, self._rows = True, self._rows, []
        yield from rows
        while self._summary is None:
            yield from self._read()

    def all(self) -> list[Row]:
        """All rows."""
        if self._streamed:
            raise ValueError(_CONSUMED)
        while self._summary is None:
            self._rows += self._read()
        return self._rows

    def __len__(self) -> int:
        return len(self.all())

    def __bool__(self) -> bool:
        return bool(self._rows) or self._streamed or bool(self.all())

    def __getitem__(self, position: int) -> Row:
        return self.all()[position]

    def single(self) -> Row:
        """The only row; ValueError if there is none, or more."""
        if len(self.all()) != 1:
            raise ValueError(f"the statement returned {len(self._rows)} rows, not one")
        return self._rows[0]

    def close(self) -> None:
        """Stops a read whose remaining rows are not wanted, and releases its snapshot."""
        if self._pieces:
            self._pieces.close()

    def __enter__(self) -> Result:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()

    def __repr__(self) -> str:
        rows = f"{len(self._rows)} rows" if self._summary is not None and not self._streamed else "streaming"
        return f"<Result {self.columns}, {rows}>"

    def _read_ahead(self, limit: int) -> None:
        """Consumes no row."""
        while len(self._rows) <= limit and self._summary is None and not self._streamed:
            self._rows += self._read()

    def _preview(self, limit: int) -> Preview:
        self._read_ahead(limit)
        whole = self._summary is not None and not self._streamed
        return Preview(self.columns, self._rows[:limit], len(self._rows) if whole else None)

    def _repr_html_(self) -> str | None:
        if not self.columns or self._streamed:
            return None
        from . import _drawing

        self._read_ahead(_drawing.ROWS_MAX)
        drawing = _drawing.draw(self._rows) if len(self._rows) <= _drawing.ROWS_MAX else None
        return self._preview(ROWS).to_html(drawing)

    def _summarized(self) -> Document:
        if self._summary is None:
            self.all()
        assert self._summary is not None
        return self._summary

    @property
    def changes(self) -> Changes:
        """The counts of what the statement did."""
        return Changes(**self._summarized().get("changes", {}))

    @property
    def warnings(self) -> list[str]:
        """Such as a label or property that the graph does not have."""
        return list(self._summarized().get("warnings", ()))

    @property
    def receipt(self) -> Receipt | None:
        """What a write committed; None for a read, or within a transaction."""
        summary = self._summarized()
        if "commit" not in summary:
            return None
        commit = summary["commit"] or {}
        return Receipt(commit.get("id"), summary["operation_id"], commit.get("generation", 0), commit.get("index", 0),
                       from_microseconds(summary["time_us"]), summary["inserted"], summary["updated"],
                       summary["deleted"], 0, summary["repeated"], summary["acknowledged"], summary["restarts"])

    def _by_column(self) -> dict[str, list[Any]]:
        return dict(zip(self.columns, map(list, zip(*self.all()) if self.all() else [()] * len(self.columns))))

    def to_arrow(self) -> pyarrow.Table:
        """The rows as a table. Nodes, relationships, paths and mixed values become JSON text."""
        import pyarrow

        return pyarrow.table({name: _ArrowColumn(name).convert(values) for name, values in self._by_column().items()})

    def batches(self, rows: int = 65536,
                types: Mapping[str, pyarrow.DataType] | None = None) -> Iterator[pyarrow.RecordBatch]:
        """Streams the rows, as a `for` loop does, in batches with one schema and the columns of to_arrow.

        The first batch sets the type of each column that `types` does not name. A later value that does not fit is a
        ValueError.
        """
        import pyarrow

        names, types, remaining = self.columns, types or {}, iter(self)
        if rows < 1 or types.keys() - set(names):
            raise ValueError(f"`rows` must be positive, and `types` can name only the columns {names}")
        columns = [_ArrowColumn(name, types.get(name)) for name in names]
        return (pyarrow.record_batch([column.convert(values) for column, values in zip(columns, zip(*batch))], names)
                for batch in iter(lambda: list(itertools.islice(remaining, rows)), []))

    def to_polars(self) -> polars.DataFrame:
        """The rows as a polars frame, with the columns of to_arrow."""
        import polars

        return polars.DataFrame(self.to_arrow())

    def to_pandas(self) -> pandas.DataFrame:
        """The rows as a pandas frame with nullable integers and booleans. Nodes and the like stay objects."""
        import pandas

        def series(values: list[Any]) -> Any:
            kinds = {type(value) for value in values if value is not None}
            kind = kinds.pop() if len(kinds) == 1 else object
            if issubclass(kind, datetime.datetime) and len({value.kind for value in values if value}) == 1:
                return pandas.Series(pandas.to_datetime(values, utc=any(value and value.tzinfo for value in values)))
            dtypes: dict[type, Any] = {int: "Int64", bool: "boolean", float: "float64", str: None}
            return pandas.Series(values, dtype=dtypes.get(kind, object))

        return pandas.DataFrame({name: series(values) for name, values in self._by_column().items()})


def from_pieces(pieces: Generator[bytes, None, None]) -> Result:
    """The result of output that is split anywhere."""
    def lines() -> Generator[bytes, None, None]:
        held: list[bytes] = []
        try:
            for piece in pieces:
                end = piece.rfind(b"\n") + 1
                if end:
                    yield b"".join([*held, piece[:end]])
                    held = []
                held.append(piece[end:])
        finally:
            pieces.close()

    whole = lines()
    return Result(next(whole), whole)
