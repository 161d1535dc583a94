"""Results of openCypher statements, read from the format "typed" whatever runs them."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import functools
import itertools
import json
import logging
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _library
from ._columns import ArrowColumn, batches_of, chunks_of, in_groups, series
from ._values import Document, from_microseconds
from .display import ROWS, Preview
from .elements import parse_lines
from .errors import SluiceError
from .results import Receipt

if TYPE_CHECKING:
    import pandas
    import polars
    import pyarrow

_CONSUMED = "a loop has consumed these rows; to use them again, call all() first"
_SHORT_BYTES = 2048  # a shorter result with an empty summary becomes rows at once
_EMPTY_SUMMARY = b"{}\n"  # no other line ends so
EXPLAIN_SECONDS = 5  # on a host, EXPLAIN may wait behind the statement that it explains
_FEW_ROWS = 128  # a smaller batch is made faster from rows

# Yields complete lines. If it is sent True, it may yield a batch of columns instead.
Pieces = Generator[Any, bool | None]


@functools.lru_cache(maxsize=1024)  # so that a statement in a loop logs its warning once
def _log_warning(text: str) -> None:
    """As one of Python's warnings, it could become an error and hide a commit."""
    logging.getLogger("sluice.query").warning("%s", text)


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

    if TYPE_CHECKING:  # each column is a property of a subclass
        def __getattr__(self, name: str) -> Any: ...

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


class Result:
    """The rows of a statement. A context manager.

    A `for` loop or batches() streams a large result, and so can read it only once. len(), indexing, list() and the
    other methods first read all rows, and keep them.
    """

    # Rows that were read wait in _held, as lines or batches, until the caller wants rows or columns. Once _rows has
    # any, _held stays empty. The summary too remains a line until it is wanted.
    __slots__ = ("_class", "_rows", "_held", "_pieces", "_summary", "_streamed", "_explain")

    def __init__(self, first: bytes, pieces: Pieces | None = None) -> None:
        """`first` and each of `pieces` are complete lines. Without pieces, `first` is the whole result."""
        names, _, rest = first.partition(b"\n")
        self._class = row = _row_class_of_line(names)
        self._pieces = pieces
        self._streamed = False
        self._held: list[Any] = []
        if pieces or len(rest) > _SHORT_BYTES or not rest.endswith(_EMPTY_SUMMARY):
            self._summary: Document | bytes | None = None
            self._explain: Callable[[], Result] | None = None  # runs EXPLAIN on the statement
            self._rows: list[Row] = []
            self._take(rest)
        else:
            self._summary = _EMPTY_SUMMARY
            self._rows = [*map(row, parse_lines(rest.removesuffix(_EMPTY_SUMMARY)))]

    @property
    def columns(self) -> list[str]:
        """The names of the columns."""
        return list(self._class._fields)

    def _rows_of(self, piece: Any) -> Iterator[Row]:
        is_text = type(piece) is bytes
        return map(self._class, parse_lines(piece) if is_text else zip(*(each.values() for each in chunks_of([piece]))))

    def _take(self, piece: Any) -> None:
        summary = None
        if type(piece) is bytes and piece.endswith(b"}\n"):
            start = piece.rfind(b"\n", 0, -1) + 1
            piece, summary = piece[:start], piece[start:]
            if b'"warnings"' in summary:
                for text in parse_lines(summary)[0].get("warnings", ()):
                    _log_warning(text)
        if self._rows:
            self._rows += self._rows_of(piece)
        elif len(piece):
            self._held.append(piece)
        self._summary = summary
        if summary is not None and self._pieces:
            self._explain = None
            next(self._pieces, None)  # to its end, which releases what it holds

    def _read(self, as_columns: bool = False) -> None:
        try:
            piece = self._pieces.send(as_columns) if self._pieces else None
        except StopIteration:
            piece = None
        if piece is None:
            raise ValueError("the result is closed, or its statement has failed")
        self._take(piece)

    def _read_all(self, as_columns: bool = False) -> None:
        if self._streamed:
            raise ValueError(_CONSUMED)
        while self._summary is None:
            self._read(as_columns)

    def _make_rows(self) -> list[Row]:
        if held := self._held:
            self._rows = [*itertools.chain.from_iterable(map(self._rows_of, held))]
            self._held = []
        return self._rows

    def _count(self) -> int:
        return sum(each.count(b"\n") if type(each) is bytes else len(each) for each in self._held) or len(self._rows)

    def __iter__(self) -> Iterator[Row]:
        if self._streamed:
            raise ValueError(_CONSUMED)
        if self._summary is None:
            return self._stream()
        return iter(self._make_rows() if self._held else self._rows)

    def _stream(self) -> Iterator[Row]:
        if self._summary is not None:  # list() asks for the length after it has the iterator
            yield from self._make_rows()
            return
        self._streamed, rows, self._rows = True, self._rows, []
        yield from rows
        for piece in self._consume(as_columns=False):
            yield from self._rows_of(piece)

    def _consume(self, as_columns: bool) -> Iterator[Any]:
        self._streamed = True
        while self._held or self._summary is None:
            if self._held:
                yield self._held.pop(0)
            else:
                self._read(as_columns)

    def all(self) -> list[Row]:
        """All rows."""
        if self._streamed:
            raise ValueError(_CONSUMED)
        while self._summary is None:
            self._make_rows()
            self._read()
        return self._make_rows() if self._held else self._rows

    def __len__(self) -> int:
        if self._held or self._streamed or self._summary is None:
            self._read_all()
            return self._count()
        return len(self._rows)

    def __bool__(self) -> bool:
        return bool(self._held or self._rows or self._streamed or len(self))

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
        rows = f"{self._count()} rows" if self._summary is not None and not self._streamed else "streaming"
        return f"<Result {self.columns}, {'; '.join([rows, *self._notes()])}>"

    def _notes(self) -> list[str]:
        """The changes and warnings, which arrive after the last row."""
        summary = {} if self._summary is None else self._summarized()
        counts = [f"{name.replace('_', ' ')}: {count:,}" for name, count in summary.get("changes", {}).items() if count]
        changes = [", ".join(counts) or "no data changed"] if "changes" in summary else []
        return [*changes, *(f"warning: {text}" for text in summary.get("warnings", ()))]

    def _early_notes(self) -> list[str]:
        """Before the last row. EXPLAIN warns of the same unknown names, but runs no procedure."""
        try:
            warnings = self._explain().warnings if self._explain else []
        except (SluiceError, ValueError):  # the rows can outlive their graph's handle, branch or host
            return ["the warnings are not known yet; .warnings reads all rows and returns them"]
        return [f"warning: {text}" for text in warnings]

    def _read_ahead(self, limit: int) -> None:
        """Consumes no row."""
        while not self._streamed and len(self._make_rows()) <= limit and self._summary is None:
            self._read()

    def _preview(self, limit: int, drawing: str | None = None) -> Preview:
        self._read_ahead(limit)
        whole = self._summary is not None and not self._streamed
        notes = self._early_notes() if self._summary is None else self._notes()
        return Preview(self.columns, self._rows[:limit], len(self._rows) if whole else None, notes=notes,
                       drawing=drawing)

    def _repr_html_(self) -> str | None:
        if self._streamed:
            return None
        from . import _drawing

        self._read_ahead(_drawing.ROWS_MAX)
        return self._preview(ROWS, _drawing.draw(self.columns, self._rows))._repr_html_()

    def draw(self, *, caption: str | None = None, color: str | None = None, size: str | None = None) -> Preview:
        """A drawing for Jupyter. Each argument names a column, or a property of the nodes."""
        from . import _drawing

        if self._streamed:
            raise ValueError(_CONSUMED)
        self._read_ahead(_drawing.ROWS_MAX)
        drawing = _drawing.draw(self.columns, self._rows, caption, color, size)
        if drawing is None:
            raise ValueError(f"a drawing needs 1 to {_drawing.NODES_MAX} nodes, and at most {_drawing.EDGES_MAX} "
                             f"relationships and {_drawing.ROWS_MAX} rows; return nodes, with a LIMIT")
        return self._preview(ROWS, drawing)

    def _summarized(self) -> Document:
        if self._summary is None:
            self._read_all()
        if isinstance(self._summary, bytes):
            self._summary = parse_lines(self._summary)[0]
        assert isinstance(self._summary, dict)
        return self._summary

    @property
    def changes(self) -> Changes:
        """The counts of what the statement did."""
        return Changes(**self._summarized().get("changes", {}))

    @property
    def warnings(self) -> list[str]:
        """Such as an unknown label, or a condition that the schema rules out. Each text is also logged once."""
        return list(self._summarized().get("warnings", ()))

    @property
    def memory(self) -> Document | None:
        """After PROFILE: the statement's `limit` and `peak` in bytes, and the peaks of its `consumers`; else None."""
        memory: Document | None = self._summarized().get("memory")
        return memory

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

    def _by_column(self) -> dict[str, Sequence[Any]]:
        names = self.columns
        self._read_all(as_columns=not self._rows)
        if (held := self._held) and not _library.missing:
            return dict(zip(names, chunks_of(batches_of(held, len(names)))))
        return dict(zip(names, zip(*self.all()) if self.all() else [()] * len(names)))

    def _in_groups(self, rows: int) -> Iterator[Sequence[Sequence[Any]]]:
        """Streams the columns of `rows` rows at a time."""
        if self._rows or rows < _FEW_ROWS or _library.missing:
            for group in itertools.batched(self, rows, strict=False):
                yield list(zip(*group))
        else:
            pieces = self._consume(as_columns=True) if self._summary is None else self._held
            yield from map(chunks_of, in_groups(batches_of(pieces, len(self.columns)), rows))

    def to_arrow(self) -> pyarrow.Table:
        """The rows as a table. Nodes, relationships, paths and mixed values become JSON text."""
        import pyarrow

        return pyarrow.table({name: ArrowColumn(name).convert(values) for name, values in self._by_column().items()})

    def batches(self, rows: int = 65536,
                types: Mapping[str, pyarrow.DataType] | None = None) -> Iterator[pyarrow.RecordBatch]:
        """Streams the rows, as a `for` loop does, in batches with one schema and the columns of to_arrow.

        The first batch sets the type of each column that `types` does not name. A later value that does not fit is a
        ValueError.
        """
        import pyarrow

        names, types = self.columns, types or {}
        if self._streamed:
            raise ValueError(_CONSUMED)
        if rows < 1 or types.keys() - set(names):
            raise ValueError(f"`rows` must be positive, and `types` can name only the columns {names}")
        columns = [ArrowColumn(name, types.get(name)) for name in names]
        return (pyarrow.record_batch([column.convert(values) for column, values in zip(columns, group)], names)
                for group in self._in_groups(rows))

    def to_polars(self) -> polars.DataFrame:
        """The rows as a polars frame, with the columns of to_arrow."""
        import polars

        return polars.DataFrame(self.to_arrow())

    def to_pandas(self) -> pandas.DataFrame:
        """The rows as a pandas frame with nullable integers and booleans. Nodes and the like stay objects."""
        import pandas

        return pandas.DataFrame({name: series(values) for name, values in self._by_column().items()})


def from_pieces(pieces: Generator[bytes]) -> Result:
    """The result of output that is split anywhere."""
    def lines() -> Pieces:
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
