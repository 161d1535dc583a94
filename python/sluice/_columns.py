"""The columns of a statement's result, for Arrow and pandas.

The library turns rows into batches that keep every value (sluice/query.h). A column whose values are of one plain kind
never becomes Python objects. Any other does, and they decide its type. Both ways give the same type and values.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import contextlib
import datetime
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from ._library import ffi, lib
from .elements import DateTime, Temporal, Time, parse_lines, plain
from .point import Point
from .errors import from_c

if TYPE_CHECKING:
    import pyarrow

_TEXT_BYTES = 1 << 18  # of the lines of one batch
_DAY, _CLOCK = r"[1-8]\d{3}-\d\d-\d\d", r"T\d\d:\d\d(:\d\d(\.\d{1,6})?)?"  # what Arrow parses as Python does
_BELOW_MICROSECONDS = re.compile(r"\.\d{6}(\d+)")


# ---- batches ----

def take_batches(stream: Any) -> list[pyarrow.RecordBatch]:
    """Consumes a struct ArrowArrayStream."""
    import pyarrow

    with pyarrow.RecordBatchReader._import_from_c(int(ffi.cast("uintptr_t", stream))) as reader:
        return list(reader)


def batches_of(pieces: Iterable[bytes | pyarrow.RecordBatch], count: int) -> Iterator[pyarrow.RecordBatch]:
    """Converts the pieces that are lines of `count` values."""
    stream, err = ffi.new("struct ArrowArrayStream *"), ffi.new("sluice_error *")
    for piece in pieces:
        if not isinstance(piece, bytes):
            yield piece
            continue
        start = 0
        while start < len(piece):
            end = piece.find(b"\n", start + _TEXT_BYTES) + 1 or len(piece)
            if lib.sluice_lines_to_columns_with(piece[start:end], end - start, count, lib.SLUICE_FLOAT_LISTS, stream,
                                                err):
                raise from_c(err)
            yield from take_batches(stream)
            start = end


def in_groups(batches: Iterable[pyarrow.RecordBatch], rows: int) -> Iterator[list[pyarrow.RecordBatch]]:
    """Slices of the batches, with `rows` rows in each group but the last."""
    group, room = [], rows
    for batch in batches:
        while len(batch):
            group.append(batch[:room])
            batch, room = batch[room:], room - len(group[-1])
            if not room:
                yield group
                group, room = [], rows
    if group:
        yield group


def _list_floats(array: pyarrow.ListArray) -> list[Any]:
    """What to_pylist gives, several times faster. The library's lists have items, none of which is null."""
    floats = memoryview(array.values.buffers()[1]).cast("B").cast("d")
    offsets = array.offsets.to_pylist()
    return [floats[start:end].tolist() or None for start, end in zip(offsets, offsets[1:])]


class Chunks(tuple[Any, ...]):
    """The arrays of one column in consecutive batches. Their types may differ."""

    def values(self) -> list[Any]:
        values: list[Any] = []
        for array in self:
            items = _list_floats(array) if str(array.type).startswith("list") else array.to_pylist()
            values += parse_lines(b"\n".join(x or b"null" for x in items) + b"\n") if array.type == "binary" else items
        return values

    def typed(self) -> pyarrow.ChunkedArray | None:
        """None if only the values can decide the type."""
        import pyarrow

        types = {array.type for array in self if array.null_count < len(array)}
        if len(types) != 1:
            return None
        type = types.pop()
        whole = pyarrow.chunked_array([each if each.type == type else pyarrow.nulls(len(each), type) for each in self])
        return _parse_instants(whole) if type == "binary" else whole


def chunks_of(batches: Iterable[pyarrow.RecordBatch]) -> list[Chunks]:
    return [*map(Chunks, zip(*(batch.columns for batch in batches)))]


def _parse_instants(tagged: pyarrow.ChunkedArray) -> pyarrow.ChunkedArray | None:
    import pyarrow
    from pyarrow import compute

    for kind, form, type in (("datetime", _DAY + _CLOCK + r"(Z|[-+]\d\d:\d\d)", pyarrow.timestamp("us", "UTC")),
                             ("localdatetime", _DAY + _CLOCK, pyarrow.timestamp("us")),
                             ("date", _DAY, pyarrow.date32())):
        tag = f'{{"${kind}":"'
        if (compute.all(compute.starts_with(tagged, tag)).as_py()
                and compute.all(compute.match_substring_regex(tagged, f'^{re.escape(tag)}{form}"}}$')).as_py()):
            return compute.utf8_slice_codeunits(tagged.cast("string"), len(tag), -2).cast(type)
    return None


# ---- Arrow ----

def _nanoseconds(value: Any) -> int:
    """Those that Python's types drop from a time or datetime; for a list or map, the most of any item."""
    if isinstance(value, (list, dict)):
        return max(map(_nanoseconds, value.values() if isinstance(value, dict) else value), default=0)
    digits = _BELOW_MICROSECONDS.search(value.text) if isinstance(value, (DateTime, Time)) else None
    return int(digits[1].ljust(3, "0")) if digits else 0


def _as_text(values: Sequence[Any]) -> pyarrow.Array:
    import pyarrow

    return pyarrow.array([None if value is None else str(value) for value in values])


def _with_nanoseconds(array: pyarrow.Array, values: Sequence[Any]) -> pyarrow.Array | None:
    import pyarrow

    if pyarrow.types.is_nested(array.type):
        return None
    type = pyarrow.time64("ns") if pyarrow.types.is_time(array.type) else pyarrow.timestamp("ns", array.type.tz)
    counts = [None if value is None else 1000 * microseconds + _nanoseconds(value)
              for microseconds, value in zip(array.view(pyarrow.int64()).to_pylist(), values)]
    return pyarrow.array(counts, type) if all(abs(count or 0) < 2**63 for count in counts) else _as_text(values)


def _typed_column(values: Sequence[Any], exact: bool = True) -> pyarrow.Array | None:
    """None if the values share no Arrow type. Unless `exact`, times end at microseconds."""
    import pyarrow

    kinds = {(type(value), getattr(value, "kind", None)) for value in values if value is not None}
    if any(issubclass(kind, (Temporal, Point)) or name == "time" for kind, name in kinds) and len(kinds) == 1:
        return _as_text(values)
    if len(kinds) > 1 and kinds != {(int, None), (float, None)}:
        return None
    try:
        array = pyarrow.array(values, pyarrow.timestamp("us", "UTC") if kinds == {(DateTime, "datetime")} else None)
    except (pyarrow.ArrowException, OverflowError):
        return None  # nodes, or lists of mixed values
    finer = exact and "[us" in str(array.type) and any(map(_nanoseconds, values))
    return _with_nanoseconds(array, values) if finer else array


class ArrowColumn:
    """Converts the values of a column, batch by batch. Unless its type is given, the first batch sets it."""

    def __init__(self, name: str, type: pyarrow.DataType | None = None) -> None:
        self._name, self._type, self._json = name, type, False
        self._exact = "[us" not in str(type)  # a caller who names microseconds asks for them

    def convert(self, values: Chunks | Sequence[Any]) -> pyarrow.Array:
        import pyarrow

        if isinstance(values, Chunks):
            whole = None if self._json else values.typed()
            if whole is not None and (self._type is None or self._type == whole.type):
                self._type = whole.type
                return whole.combine_chunks() if whole.nbytes < 2**31 else whole
            values = values.values()
        array = None if self._json else _typed_column(values, self._exact)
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


# ---- pandas ----

def _series_of_array(array: Any) -> Any:
    """None if the column keeps its objects. The series may be read-only until a DataFrame copies it."""
    import pandas
    import pyarrow

    if array is None or pyarrow.types.is_date(array.type) or pyarrow.types.is_list(array.type):
        return None
    if masked := {"int64": pandas.Int64Dtype, "bool": pandas.BooleanDtype}.get(str(array.type)):
        return pandas.Series(masked().__from_arrow__(array))
    items = array.to_numpy(zero_copy_only=False)
    if pyarrow.types.is_timestamp(array.type):
        items = pandas.to_datetime(items, utc=bool(array.type.tz)).as_unit("ns" if array.type.unit == "ns" else "us")
    return pandas.Series(items)


def series(values: Chunks | Sequence[Any]) -> Any:
    import pandas

    if isinstance(values, Chunks) and (made := _series_of_array(values.typed())) is not None:
        return made
    values = values.values() if isinstance(values, Chunks) else list(values)
    kinds = {type(value) for value in values if value is not None}
    kind = kinds.pop() if len(kinds) == 1 else object
    if issubclass(kind, datetime.datetime) and len({value.kind for value in values if value}) == 1:
        if not any(map(_nanoseconds, values)):
            return pandas.Series(pandas.to_datetime(values, utc=any(value and value.tzinfo for value in values)))
        if (array := _typed_column(values)) is not None and array.type != "string":
            return _series_of_array(array)
    dtypes: dict[type, Any] = {int: "Int64", bool: "boolean", float: "float64", str: None}
    return pandas.Series(values, dtype=dtypes.get(kind, object))
