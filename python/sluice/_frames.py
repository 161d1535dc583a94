"""Frames as Arrow tables with the same values. The library decides which of those it can store.

Typed columns pass as they are. For a column of Python objects pyarrow would choose a type from the first values and
force the others into it, so the type is chosen here, from all of them.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import datetime
import decimal
import functools
import itertools
import json
import math
import sys
import uuid
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any

from ._values import class_of, is_a, to_json
from .errors import refusal
from .point import Point

if TYPE_CHECKING:
    import pyarrow

_JSON = {"ARROW:extension:name": "arrow.json", "ARROW:extension:metadata": ""}
_POINTS = "sluice:points"  # in the metadata of a JSON column that was made from points
_ENDPOINTS = ("from", "to")  # their dicts are composite keys


def to_table(source: Any) -> Any:
    """A frame, record batch or dict of columns as a pyarrow.Table. Anything else is returned as it is."""
    import pyarrow

    if is_a(source, "polars", "LazyFrame"):
        source = source.collect()
    if isinstance(source, pyarrow.RecordBatch):
        return pyarrow.Table.from_batches([source])
    if is_a(source, "pandas", "DataFrame"):
        named = [name for name in source.index.names if name is not None and name not in source.columns]
        return _table([*(source.reset_index(named) if named else source).items(), *_unnamed_levels(source.index)])
    if is_a(source, "polars", "DataFrame"):
        return _table((column.name, column) for column in source.get_columns())
    return _table(source.items()) if isinstance(source, dict) else source


def _unnamed_levels(index: Any) -> list[tuple[str, Any]]:
    """The levels of a pandas index that may hold data, named as in a Parquet file. The library renames them."""
    levels = [(i, index.get_level_values(i)) for i, name in enumerate(index.names) if name is None]
    return [(f"__index_level_{i}__", level.to_series()) for i, level in levels if level.dtype.kind not in "iu"]


def _table(columns: Iterable[tuple[Any, Any]]) -> pyarrow.Table:
    import pyarrow

    fields, arrays = [], []
    for name, column in columns:
        try:
            array, metadata = _column(str(name), column)
        except (TypeError, ValueError, OverflowError, pyarrow.ArrowNotImplementedError) as error:
            raise refusal(
                "CONSTRAINT_TYPE",
                "a column of a frame cannot be converted",
                "give all its values one type that a property can hold, for example str",
                text=f"column {name}: {error.args[0] if error.args else error}",
            ) from error
        fields.append(pyarrow.field(str(name), array.type, metadata=metadata))
        arrays.append(array)
    return pyarrow.Table.from_arrays(arrays, schema=pyarrow.schema(fields))


def _column(name: str, column: Any) -> tuple[Any, dict[str, str] | None]:
    """An array, and the metadata of its field."""
    import pyarrow

    from_pandas = is_a(column, "pandas", "Series")
    if isinstance(column, (pyarrow.Array, pyarrow.ChunkedArray)):
        return column, None
    if isinstance(column, (str, bytes, Mapping)) or not issubclass(type(column), Iterable):
        raise TypeError(f"a dict is read as columns, and {column!r:.60} is no column; pass one row as [row]")
    if is_a(column, "polars", "Series"):
        kind = str(column.dtype)
        if "Struct" in kind or "Array" in kind:  # polars 1, which pip may leave in place, exports their slices wrongly
            column = column.gather(sys.modules["polars"].int_range(len(column), eager=True))
        if kind not in ("Object", "Int128", "UInt128"):  # Arrow has none of these
            return pyarrow.table(column.to_frame()).column(0), None
        values = column.to_list()
    elif str(getattr(column, "dtype", "object")) != "object":
        array = pyarrow.array(column)
        if from_pandas and str(column.dtype) == "float64" and 0 < len(array) == array.null_count:
            return pyarrow.nulls(len(array)), None  # pandas gives that type to any column without values
        return array, None
    elif from_pandas:
        if sys.modules["pandas"].api.types.infer_dtype(column) == "string":
            return pyarrow.array(column), None
        values = [None if absent else value for value, absent in zip(column.tolist(), column.isna().tolist())]
    else:
        values = list(column)
    return _from_objects(name, values, from_pandas)


@functools.lru_cache(maxsize=256)
def family_of(kind: type) -> str:
    """The kind of a class's values. Those of one kind share an Arrow type without loss."""
    families: dict[str, Any] = {
        "bool": (bool, class_of("numpy", "bool_")),
        "int": (int, class_of("numpy", "integer")),
        "float": (float, class_of("numpy", "floating")),
        "str": str,
        "bytes": (bytes, bytearray, memoryview),
        "datetime": datetime.datetime,
        "date": datetime.date,
        "UUID": uuid.UUID,
        "dict": Mapping,
        "list": (list, tuple, set, frozenset, class_of("numpy", "ndarray")),
    }
    return next((name for name, classes in families.items() if issubclass(kind, classes)), kind.__name__)


def _families(values: Iterable[Any]) -> set[str]:
    """The kinds of values that are present."""
    return set(map(family_of, set(map(type, values)))) - {"NoneType", "NAType", "NaTType"}


def _items(lists: list[Any]) -> list[Any]:
    """One item stands for all of a typed NumPy array."""
    array = class_of("numpy", "ndarray")
    return list(
        itertools.chain.from_iterable(
            each[:1] if isinstance(each, array) and each.dtype != object else each for each in lists if each is not None
        )
    )


def _contains_point(value: Any) -> bool:
    if isinstance(value, (str, int, float)) or getattr(getattr(value, "dtype", None), "hasobject", None) is False:
        return False  # at once, since an embedding has thousands of items
    if isinstance(value, Mapping):
        return any(map(_contains_point, value.values()))
    return isinstance(value, Point) or (_families([value]) == {"list"} and any(map(_contains_point, value)))


def holds_point(column: str, value: Any) -> bool:
    """Whether a value is a point or a list with one. Refuses a point in a nested value, which is stored as JSON."""
    if isinstance(value, Point):
        return True
    if not _contains_point(value):
        return False
    if isinstance(value, Mapping) or _families(value) & {"dict", "list"}:
        problem = "a map or a nested list cannot hold a point"
        hint = "give the point a property of its own, or pass str(point)"
        raise refusal("CONSTRAINT_TYPE", problem, hint, text=f"column {column}: {problem}")
    return True


def list_point_columns(schema: Iterable[pyarrow.Field]) -> list[str]:
    """The columns in which to_table found points."""
    return [field.name for field in schema if _POINTS.encode() in (field.metadata or ())]


def _from_objects(name: str, values: list[Any], from_pandas: bool) -> tuple[Any, dict[str, str] | None]:
    import pyarrow

    families = _families(values)
    scalars = _items(values) if families == {"list"} else values
    kinds = _families(scalars) if families == {"list"} else families
    if kinds == {"dict"} and name in _ENDPOINTS:
        return pyarrow.array(values), None
    mixed = len(kinds) > 1 and kinds not in (
        {"int", "float"},
        {"int", "Decimal"},
        {"date", "datetime"},
        {"str", "UUID"},
    )
    # A struct would give every row the keys of all.
    if kinds & {"dict", "list", "Point"} or (mixed and families == {"list"}):
        texts = [None if each is None else _json(each, from_pandas) for each in values]
        points = [holds_point(name, each) for each, text in zip(values, texts) if text and "$point" in text]
        return pyarrow.array(texts, pyarrow.string()), {**_JSON, _POINTS: ""} if any(points) else _JSON
    if mixed:
        first = next(each for each in values if _families([each]))
        other = next(each for each in values if _families([each]) - _families([first]))
        raise TypeError(f"{first!r:.60} and {other!r:.60} have no common type")
    for each in scalars if "datetime" in kinds else ():
        if getattr(each, "nanosecond", 0) > 0:
            raise ValueError(f"{each} is finer than microseconds")
    for each in scalars if "Decimal" in kinds else ():
        if isinstance(each, decimal.Decimal) and not each.is_finite() and not (from_pandas and each.is_qnan()):
            raise ValueError(f"{each!r} is not finite, so no decimal holds it")
    if "UUID" in kinds or kinds == {"date", "datetime"}:
        values = [_unified(each) for each in values]
    try:
        return pyarrow.array(values, from_pandas=from_pandas), None
    except (OverflowError, pyarrow.ArrowInvalid):
        if families != {"int"}:
            raise
    exact = [None if each is None else int(each) for each in values]
    if all(each is None or 0 <= each < 2**64 for each in exact):
        return pyarrow.array(exact, pyarrow.uint64()), None
    return pyarrow.array([None if each is None else decimal.Decimal(each) for each in exact]), None


def _json(value: Any, from_pandas: bool) -> str:
    """As the library writes a nested Arrow value: a decimal is a number, and NaN is null only in pandas."""
    if isinstance(value, Mapping):
        return "{%s}" % ",".join(to_json({key: 0})[1:-2] + _json(item, from_pandas) for key, item in value.items())
    if isinstance(value, (list, tuple, class_of("numpy", "ndarray"))):
        return "[%s]" % ",".join(_json(item, from_pandas) for item in value)
    if isinstance(value, (float, decimal.Decimal, class_of("numpy", "floating"))):
        if not math.isfinite(value):
            return "null" if from_pandas and math.isnan(value) else f'"{json.dumps(float(value))}"'
        return str(value)
    return to_json(value)


def _unified(value: Any) -> Any:
    """A UUID as text and a date as its midnight, also in a list."""
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, datetime.date) and not isinstance(value, datetime.datetime):
        return datetime.datetime.combine(value, datetime.time())
    return [_unified(each) for each in value] if _families([value]) == {"list"} else value
