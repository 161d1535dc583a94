"""Python values as the library takes them, and back."""

import base64
import datetime
import decimal
import json
import math
import operator
import os
import sys
import uuid
from collections.abc import Callable, Collection, Iterable, Iterator, KeysView, Mapping, ValuesView
from typing import Any

from ._quick_json import Floats
from .point import Point

Path = str | os.PathLike[str]
Place = str | int | datetime.date
Schema = Path | Mapping[str, Any]
Document = dict[str, Any]

_PLAIN_DIGITS = 20  # so that a decimal of 38 digits also holds any int64 that it is compared with
_TWO_DIGITS = [f"{number:02}" for number in range(60)]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


def is_a(value: Any, module: str, name: str) -> bool:
    return isinstance(value, class_of(module, name))


def class_of(module: str, name: str) -> Any:
    """A class of an optional package, which is not imported: another thread may be importing it just now."""
    return getattr(sys.modules.get(module), name, ())


def _as_base64(value: Any) -> str:
    return base64.b64encode(value).decode("ascii")


def format_datetime(value: datetime.datetime) -> str:
    """value.isoformat(), which takes up to three times as long."""
    zone = value.tzinfo
    if type(value) is not datetime.datetime or value.year < 1000 or (zone is not None and zone is not datetime.UTC):
        return value.isoformat()
    two, fraction = _TWO_DIGITS, f".{value.microsecond:06}" if value.microsecond else ""
    return (f"{value.year}-{two[value.month]}-{two[value.day]}T{two[value.hour]}:{two[value.minute]}:"
            f"{two[value.second]}{fraction}{'+00:00' if zone else ''}")


# How the classes that JSON lacks are written, and their subclasses.
JSON_FORMS: dict[type, Callable[[Any], Any]] = {
    bytes: _as_base64, bytearray: _as_base64, memoryview: _as_base64,
    datetime.datetime: format_datetime, datetime.date: operator.methodcaller("isoformat"),
    uuid.UUID: str, decimal.Decimal: "{:f}".format,
    Point: lambda point: {"$point": str(point)},
    Floats: Floats.tolist,
}


def as_json(value: Any) -> Any:
    """A value of a class that JSON lacks, as one that it has."""
    if form := JSON_FORMS.get(type(value)):
        return form(value)
    pandas, numpy = sys.modules.get("pandas"), sys.modules.get("numpy")  # another thread may still be importing them
    if any(value is getattr(pandas, name, None) for name in ("NA", "NaT")):
        return None
    for base, form in JSON_FORMS.items():
        if isinstance(value, base):
            return form(value)
    if isinstance(value, Mapping):
        return dict(value)
    if numpy and hasattr(numpy, "ndarray") and isinstance(value, numpy.ndarray):
        return value.tolist() if value.dtype.kind in "biuf" else list(value)
    if numpy and hasattr(numpy, "generic") and isinstance(value, numpy.generic):
        if value.dtype.kind == "M":
            return None if numpy.isnat(value) else str(value)
        if value.dtype.kind in "biuf":
            return float(value) if value.dtype.kind == "f" else value.item()
    raise TypeError(f"a value of type {type(value).__name__} cannot be stored in a graph")


_encode = json.JSONEncoder(default=as_json, ensure_ascii=False, allow_nan=False).encode


def to_json(value: Any) -> str:
    try:
        return str(value) if type(value) is int else _encode(value)
    except ValueError as error:
        if "float" not in str(error):
            raise
        raise ValueError('NaN and infinity are ambiguous here: use None for a missing value. For a float, write "NaN", '
                         '"Infinity" or "-Infinity" if the property is declared, and else {"$float": "NaN"}') from None


def _parameter_type(values: list[Any]) -> str | None:
    """The type that values share, if JSON cannot express it."""
    def all_are(*kinds: type) -> bool:
        return bool(values) and all(isinstance(value, kinds) for value in values)

    if all_are(bytes, bytearray, memoryview):
        return "bytes"
    if all_are(datetime.date):
        return "timestamp" if any(isinstance(value, datetime.datetime) for value in values) else "date"
    if all_are(decimal.Decimal):
        return f"decimal(38,{max(len(format(value, 'f').partition('.')[2]) for value in values)})"
    return None


def _literal(value: Any) -> str:
    """JSON with 0.00001 for 1e-05: in SQL, an exponent makes a number compare as a DOUBLE."""
    text = to_json(value)
    small = isinstance(value, float) and "e-" in text
    plain = format(decimal.Decimal(text), "f") if small else text
    return plain if len(plain) <= _PLAIN_DIGITS else text


def as_list(value: Any) -> Any:
    """A set, a range or a frame's column as a list; anything else as it is."""
    if isinstance(value, (set, frozenset, range, KeysView, ValuesView)):
        return list(value)
    if hasattr(value, "to_pylist"):  # a column of pyarrow
        return value.to_pylist()
    return value.to_list() if hasattr(value, "to_list") else value  # of pandas or polars


def filter_parameters(parameters: Mapping[str, Any] | None) -> str | None:
    """The values of a filter's $names, as a JSON object."""
    if parameters is None:
        return None
    if not isinstance(parameters, Mapping):
        raise TypeError(f"the parameters of a filter are a dict by name, not a {type(parameters).__name__}")
    return to_json({name: as_list(value) for name, value in parameters.items()})


def sql_parameter(name: str | int, value: Any) -> str:
    """A value as `sluice sql --param` takes it."""
    if isinstance(value, (str, Point)):
        return f"{name}:string={value}"
    if isinstance(value, float) and not math.isfinite(value):
        return f"{name}:float64={json.dumps(value)}"
    value = as_list(value)
    text = to_json(value)
    if isinstance(value, (list, tuple)):
        item = _parameter_type([each for each in value if each is not None])
        return f"{name}:list<{item}>={text}" if item else f"{name}=[{', '.join(map(_literal, value))}]"
    kind = None if text == "null" else _parameter_type([value])  # pandas.NaT is a datetime
    return f"{name}:{kind}={json.loads(text)}" if kind else f"{name}={_literal(value)}"


def from_microseconds(microseconds: int) -> datetime.datetime:
    return EPOCH + datetime.timedelta(microseconds=microseconds)


_FROM_TEXT: dict[str, Callable[[str], Any]] = {
    "timestamp": datetime.datetime.fromisoformat, "date": datetime.date.fromisoformat, "bytes": base64.b64decode,
    "decimal": decimal.Decimal, "float32": float, "float64": float,
}


def from_json(value: Any, type_name: str) -> Any:
    """A property's value as Python's own type."""
    if value is None:
        return None
    kind, _, item = type_name.rstrip("?>").partition("<")
    if item:
        return [from_json(each, item if kind == "list" else "float32") for each in value]
    convert = _FROM_TEXT.get(kind.partition("(")[0])
    return convert(value) if convert else value


def place(at: Place | None) -> str | None:
    if isinstance(at, datetime.datetime):  # without a zone it is local time; combine makes pandas' Timestamp agree
        moment = datetime.datetime.combine(at.date(), at.timetz())
        return (moment if moment.utcoffset() is not None else moment.astimezone(datetime.UTC)).isoformat()
    if isinstance(at, datetime.date):
        return at.isoformat()
    if isinstance(at, float) or hasattr(at, "commit"):
        cure = "datetime.fromtimestamp() converts a time" if isinstance(at, float) else "pass its .commit"
        raise TypeError(f"a place is a str, generation number or datetime, not a {type(at).__name__}: {cure}")
    return None if at is None else str(at)


def typed_sources(data: Any) -> Iterator[tuple[str, Any]]:
    """The pairs of a type and its source. A frame, a path or rows can be iterated too, but have no type."""
    def untyped(found: Any) -> TypeError:
        return TypeError(f"each source needs the name of its type, as in {{'Person': source}}; found {found}")

    if isinstance(data, (str, bytes)) or not isinstance(data, Iterable) or any(
            hasattr(data, name) for name in ("__arrow_c_stream__", "columns")):
        raise untyped(f"only a {type(data).__name__}")
    for pair in data.items() if isinstance(data, Mapping) else data:
        if not isinstance(pair, (tuple, list)) or len(pair) != 2 or not isinstance(pair[0], str):
            raise untyped(f"a {type(pair).__name__} that is not a pair of a name and a source")
        name, source = pair
        if isinstance(source, (int, float)) or (isinstance(source, (list, tuple, range)) and len(source) > 0
                                                and isinstance(source[0], (int, float))):
            raise untyped(f"the values of a column {name!r}")
        yield name, source


def choice(word: str, choices: Collection[str]) -> str:
    if word not in choices:
        raise ValueError(f"{word!r} is none of {', '.join(choices)}")
    return word


def schema_text(schema: Schema) -> bytes:
    """A schema file, from a mapping, JSON text or a path."""
    if isinstance(schema, str) and schema.lstrip("\ufeff \t\r\n").startswith("{"):
        return schema.encode()
    if isinstance(schema, (str, os.PathLike)):
        with open(schema, "rb") as file:
            return file.read()
    return to_json(schema).encode()
