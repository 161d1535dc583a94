"""The values of openCypher results and parameters that Python lacks, and their JSON (docs/guides/cypher.md)."""

import base64
import dataclasses
import datetime
import decimal
import functools
import json
import math
import re
import sys
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from ._quick_json import Floats, make_encoder, make_writer, pack_floats
from ._values import Document, as_list, format_datetime, is_a
from .point import Point


class _Element:
    """Equal to another by its id. `element["name"]`, `element.get("name")` and `dict(element)` read its properties."""

    __slots__ = ()
    id: str
    properties: Document

    def __getitem__(self, name: str | int) -> Any:
        # dict() asks for pairs by position. With keys() or __iter__, pandas would not treat an element as one value.
        return list(self.properties.items())[name] if isinstance(name, int) else self.properties[name]

    def __contains__(self, name: str) -> bool:
        return name in self.properties

    def get(self, name: str, default: Any = None) -> Any:
        """The value of a property, or `default` if the element does not have it."""
        return self.properties.get(name, default)

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and isinstance(other, _Element) and other.id == self.id

    def __hash__(self) -> int:
        return hash(self.id)


@dataclasses.dataclass(eq=False)
class Node(_Element):
    """A node as a statement saw it. `id` is its elementId()."""

    id: str
    labels: list[str]
    properties: Document


@dataclasses.dataclass(eq=False)
class Relationship(_Element):
    """A relationship as a statement saw it. `start` and `end` are the ids of its nodes."""

    id: str
    type: str
    start: str
    end: str
    properties: Document


@dataclasses.dataclass(frozen=True)
class Path:
    """A path. Relationship i joins nodes i and i + 1, in either direction."""

    nodes: tuple[Node, ...]
    relationships: tuple[Relationship, ...]


# ---- temporal values ----

@dataclasses.dataclass(frozen=True)
class Temporal:
    """A date or time that Python's types cannot hold, such as one beyond the year 9999. str() is its ISO 8601 text."""

    kind: str
    text: str

    def __str__(self) -> str:
        return self.text


_DURATION = re.compile(r"P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?T?(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?")


class Duration(Temporal):
    """A duration of months, days and nanoseconds, none of which converts exactly to another."""

    def _part(self, number: int) -> decimal.Decimal:
        parts = _DURATION.fullmatch(self.text)
        if not parts:
            raise ValueError(f"{self.text!r} is not a duration in normal form")
        return decimal.Decimal(parts[number] or 0)

    @property
    def months(self) -> int:
        """The months, including 12 for each year."""
        return int(12 * self._part(1) + self._part(2))

    @property
    def days(self) -> int:
        """The days, apart from the months and the hours."""
        return int(self._part(3))

    @property
    def nanoseconds(self) -> int:
        """The hours, minutes and seconds, in nanoseconds."""
        return int(3600 * self._part(4) + 60 * self._part(5)) * 10**9 + int(self._part(6) * 10**9)

    def to_timedelta(self) -> datetime.timedelta:
        """Counts a day as 24 hours. ValueError if there are months."""
        if self.months:
            raise ValueError("a month has no fixed length")
        return datetime.timedelta(days=self.days, microseconds=self.nanoseconds // 1000)


class _Exact:
    """Keeps the text of a value, with its nanoseconds and zone name. Results of arithmetic have none."""

    kind = text = ""

    def __str__(self) -> str:
        return self.text or super().__str__()

    def __reduce_ex__(self, protocol: Any) -> Any:
        return (temporal, (self.kind, self.text)) if self.text else super().__reduce_ex__(protocol)


class Date(_Exact, datetime.date):
    """A datetime.date from a result."""


class Time(_Exact, datetime.time):
    """A datetime.time from a result; str() keeps its nanoseconds."""


class DateTime(_Exact, datetime.datetime):
    """A datetime.datetime from a result; str() keeps its nanoseconds and its zone's name."""


_INSTANT = re.compile(r"(?:(\d{4})-(\d\d)-(\d\d)T?)?(?:(\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?)?"
                      r"(Z|([-+])(\d\d):(\d\d)(?::(\d\d))?)?(?:\[.*\])?")
_INSTANTS: dict[str, Any] = {"date": Date, "time": Time, "localtime": Time, "datetime": DateTime,
                             "localdatetime": DateTime}


def temporal(kind: str, text: str) -> Any:
    """The value of ISO 8601 text. `kind` is date, time, localtime, datetime, localdatetime or duration."""
    if kind == "duration":
        return Duration(kind, text)
    make, parts = _INSTANTS[kind], _INSTANT.fullmatch(text)
    if not parts or parts[1] == "0000" or bool(parts[1]) == (make is Time):
        return Temporal(kind, text)
    arguments: list[Any] = [] if make is Time else [int(parts[1]), int(parts[2]), int(parts[3])]
    if make is not Date:
        hours, minutes, seconds = (int(part or 0) for part in parts.group(10, 11, 12))
        offset = datetime.timedelta(0, (3600 * hours + 60 * minutes + seconds) * (-1 if parts[9] == "-" else 1))
        arguments += [*(int(part or 0) for part in parts.group(4, 5, 6)), int((parts[7] or "").ljust(6, "0")[:6]),
                      datetime.timezone(offset) if parts[8] else None]
    value = make(*arguments)
    value.kind, value.text = kind, text
    return value


# ---- from tagged JSON ----

def _untag_point(content: Any) -> Any:
    """With any other content, `$point` is the key of an ordinary map."""
    try:
        return Point.parse(content)
    except (TypeError, ValueError):
        return {"$point": content}


_TAGS: dict[str, Callable[[Any], Any]] = {
    "$node": lambda fields: Node(**fields),
    "$relationship": lambda fields: Relationship(**fields),
    "$path": lambda items: Path(tuple(items[::2]), tuple(items[1::2])),
    "$point": _untag_point,
    "$float": float,
    "$bytes": base64.b64decode,
    **{"$" + kind: functools.partial(temporal, kind) for kind in (*_INSTANTS, "duration")},
}


def _untag(members: Document) -> Any:
    if len(members) == 1:
        (name, value), = members.items()
        if name in _TAGS:
            return _TAGS[name](value)
    return members


def _untag_from_top(value: Any) -> Any:
    if type(value) is list:
        return [_untag_from_top(item) for item in value]
    if type(value) is not dict:
        return value
    literal = list(value) == ["$map"]
    members = {name: _untag_from_top(item) for name, item in (value["$map"] if literal else value).items()}
    return members if literal else _untag(members)


_Scanner = Callable[[str, int], tuple[list[Any], int]]
_parse_plain: _Scanner = json.JSONDecoder().scan_once  # type: ignore[attr-defined]
_parse_tagged: _Scanner = json.JSONDecoder(object_hook=_untag).scan_once  # type: ignore[attr-defined]


def parse_lines(lines: bytes) -> list[Any]:
    """The values of complete lines of tagged JSON."""
    text = "[" + lines.decode()[:-1].replace("\n", ",") + "]"
    if '{"$' not in text:
        return _parse_plain(text, 0)[0]
    if '{"$map"' not in text:
        return _parse_tagged(text, 0)[0]
    # A hook works from the inside, so it would take the escaped map for a tag.
    return [_untag_from_top(value) for value in _parse_plain(text, 0)[0]]


# ---- to tagged JSON ----

def _tag_date(value: datetime.date) -> Document:
    return {"$date": value.isoformat()}


def _tag_datetime(value: datetime.datetime) -> Document:
    zone, text = value.tzinfo, format_datetime(value)
    if zone is datetime.UTC:
        return {"$datetime": text}
    if value.utcoffset() is None:
        return {"$localdatetime": text}
    name = getattr(zone, "key", None)
    return {"$datetime": f"{text}[{name}]" if name else text}


def _tag_decimal(value: decimal.Decimal) -> Any:
    if value.is_finite() and value == value.to_integral_value():
        return int(value)
    if value.is_finite() and decimal.Decimal(repr(float(value))) != value:
        raise ValueError(f"no float is exactly {value}: pass it as float() or str()")
    return _tag(float(value))


# What _tag does with the common classes, which its other tests are slow to reach.
TAGGED_FORMS: dict[type, Callable[[Any], Any]] = {
    datetime.date: _tag_date, datetime.datetime: _tag_datetime, decimal.Decimal: _tag_decimal,
}


def _tag_temporal(value: Any) -> Document:
    if getattr(value, "text", ""):
        return {"$" + value.kind: value.text}
    if isinstance(value, datetime.timedelta):
        return {"$duration": f"P{value.days}DT{value.seconds}.{value.microseconds:06}S"}
    if isinstance(value, datetime.date):
        return _tag_datetime(value) if isinstance(value, datetime.datetime) else _tag_date(value)
    return {"$localtime" if value.utcoffset() is None else "$time": value.isoformat()}


def _collection(value: Any) -> Any:
    """A frame as a list of dicts, another collection as a list, and anything else as it is."""
    if is_a(value, "pandas", "DataFrame"):
        named = [name for name in value.index.names if name is not None and name not in value.columns]
        frame = value.reset_index(named) if named else value
        if not frame.columns.is_unique:
            raise ValueError("a frame with two columns of one name cannot be a parameter: rename one")
        columns = {name: _collection(column) for name, column in frame.items()}
        return [{name: column[row] for name, column in columns.items()} for row in range(len(frame))]
    if is_a(value, "pandas", "Series") or is_a(value, "pandas", "Index"):  # NaN marks a missing value
        return [None if isinstance(item, float) and math.isnan(item) else item for item in value.to_list()]
    return value.to_dicts() if hasattr(value, "to_dicts") else as_list(value)


_ESCAPED = frozenset({*_TAGS, "$map"})


class _PointTag(dict[str, str]):
    """The tag of a Point, as opposed to a dict with the same member."""


def _has_point_tag(tagged: Any) -> bool:
    parts = tagged.values() if isinstance(tagged, dict) else tagged if isinstance(tagged, list) else ()
    return isinstance(tagged, _PointTag) or any(map(_has_point_tag, parts))


def _escape(members: Document, escaped: frozenset[str]) -> Document:
    return {"$map": members} if len(members) == 1 and members.keys() & escaped else members


def _tag(value: Any, escaped: frozenset[str] = _ESCAPED) -> Any:
    if value is None or isinstance(value, (str, int)):
        return value
    if isinstance(value, float):
        return value if math.isfinite(value) else {"$float": json.dumps(value)}
    if form := TAGGED_FORMS.get(type(value)):
        return form(value)
    if isinstance(value, (dict, Mapping)):
        members = {name: item if type(item) in (str, int) else _tag(item, escaped) for name, item in value.items()}
        return _escape(members, escaped)
    if type(floats := pack_floats(value)) is Floats:
        return floats
    if isinstance(value, (list, tuple)):
        return [_tag(item, escaped) for item in value]
    pandas = sys.modules.get("pandas")  # another thread may still be importing it
    if value is getattr(pandas, "NA", None) or value is getattr(pandas, "NaT", None):
        return None
    if isinstance(value, (Temporal, datetime.date, datetime.time, datetime.timedelta)):
        return _tag_temporal(value)
    if isinstance(value, Point):
        return _PointTag({"$point": str(value)})
    if isinstance(value, (bytes, bytearray, memoryview)):
        return {"$bytes": base64.b64encode(value).decode("ascii")}
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, decimal.Decimal):
        return _tag_decimal(value)
    if is_a(value, "numpy", "ndarray") or is_a(value, "numpy", "generic"):
        unit = {"M": "datetime64[us]", "m": "timedelta64[us]"}.get(value.dtype.kind)  # finer ones would be integers
        return _tag((value.astype(unit) if unit and "n" in str(value.dtype) else value).tolist(), escaped)
    if isinstance(items := _collection(value), list):
        return _tag(items, escaped)
    hint = "; pass its id, and match it with elementId()" if isinstance(value, _Element) else ""
    raise TypeError(f"a value of type {type(value).__name__} cannot be a parameter{hint}")


_encode = make_encoder(",", ":")


def parameters_text(parameters: Mapping[str, Any]) -> str:
    """Parameters as a tagged JSON object."""
    if type(parameters) is not dict and not isinstance(parameters, Mapping):
        raise TypeError(f"parameters are a dict by name, not a {type(parameters).__name__}")
    try:
        text = "".join(_encode(parameters, 0))
        if '{"$' not in text:
            return text
    except (TypeError, ValueError):
        pass  # some value needs a tag
    members = {name: _tag(value) for name, value in parameters.items()}
    write = make_writer(",", ":")
    text = write(_escape(members, _ESCAPED))
    if '{"$point"' not in text:
        return text
    # Under its plain name, a point would be a map in a graph that has none yet.
    members = {f"{name}:point" if _has_point_tag(value) else name: value for name, value in members.items()}
    return write(_escape(members, _ESCAPED))


def plain(value: Any) -> Any:
    """A value as `--format jsonl` writes it, for json.dumps(default=plain)."""
    if isinstance(value, Path):
        return [value.nodes[0], *(each for pair in zip(value.relationships, value.nodes[1:]) for each in pair)]
    if isinstance(value, _Element):
        return vars(value)
    return base64.b64encode(value).decode("ascii") if isinstance(value, bytes) else str(value)
