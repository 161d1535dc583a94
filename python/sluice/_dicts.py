"""Dicts as JSON Lines, under the rules of the conversion table (docs/reference/conversions.md).

JSON has no bytes, dates, UUIDs or decimals, and the library would read their text as that of any type. So each is
compared here with the type of its property. Rows without such values need no schema.

That comparison is slow, and depends on little but a value's class and column. So the first row with such a pair adds
a conversion for it (_Conversions), and later rows only apply that. A row that this leaves in doubt is compared in full,
which also makes every error. Both ways write the same bytes. Each row is written before the next is taken, since a
generator may reuse its dict or array.
"""

import collections
import decimal
import functools
import itertools
import json
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from . import _frames
from ._quick_json import MANY_FLOATS, Floats, make_writer, pack_floats
from ._values import JSON_FORMS, Document, as_json, class_of, to_json
from .elements import _ESCAPED, TAGGED_FORMS, _tag
from .errors import SluiceError, refusal

Target = str | Mapping[str, Any] | None  # a property type, the targets of members by name, or unknown

_HEAD_ROWS = 10000
_LONG_LINE = 10 * MANY_FLOATS  # the characters of a short vector
_NUMBERS = ("int32", "int64", "uint64", "float32", "float64", "decimal")
# The property types that take a kind of value. The first is its own. Text takes all but bytes, which would be base64.
_TAKERS = {
    "bytes": ("bytes",),
    "date": ("date", "timestamp", "string", "json"),
    "datetime": ("timestamp", "date", "string", "json"),
    "datetime64": ("timestamp", "date", "string", "json"),
    "UUID": ("string", "bytes", "json"),
    "Decimal": ("decimal", "string", "json", *_NUMBERS),
}
_NEW = "new"  # the target of a column whose type will be inferred from its text
_TAGGED = "tagged"  # the target of a property that no column converts
_ENDPOINTS = {"from": ("from", "src", "source"), "to": ("to", "dst", "target")}
_ESCAPED_IN_ROWS = _ESCAPED - {"$point"}  # the library decides what a dict with that key means
_PLAIN = (str, int, float, bool, type(None))
_plain_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False).encode


def _kind(value: Any) -> str:
    own: type = type(value)
    return _frames.family_of(own)


def _mentions_point(line: str) -> bool:
    return "$" in line and "$point" in line  # a single character is found many times faster


def _prints_alike(value: decimal.Decimal, type: str) -> bool:
    """Whether the shortest text of the nearest float is the same number."""
    if type == "float64":
        return decimal.Decimal(repr(float(value))) == value
    try:
        single = struct.pack("f", float(value))
        texts = (f"{struct.unpack('f', single)[0]:.{digits}g}" for digits in range(1, 10))
        return decimal.Decimal(next(text for text in texts if struct.pack("f", float(text)) == single)) == value
    except OverflowError:
        return False


def _scalar(value: Any, kind: str, target: str, column: str) -> Any:
    """The value in the form in which its target takes it."""
    type = target.partition("(")[0].partition("<")[0]
    if target == _NEW and kind == "bytes":
        problem, hint = "has no inferred type so late in the input", "pass a frame, or create the type first"
    elif target != _NEW and type not in _TAKERS[kind]:
        problem = f"cannot be stored in a property of type {target}"
        hint = f"convert the value first, or give the property the type {_TAKERS[kind][0]}"
    elif kind == "Decimal" and type.startswith("float") and value.is_finite() and not _prints_alike(value, type):
        problem, hint = f"would be rounded as {type}", "pass float(value), or give the property a decimal type"
    else:
        return as_json(value.bytes if (kind, type) == ("UUID", "bytes") else value)
    text = f"column {column}: {value!r:.60} {problem}"
    raise refusal("CONSTRAINT_TYPE", "a value does not fit its property", hint, text=text)


def _text(value: Any, target: Target, column: str) -> str:
    """What to_json gives, but for the values that their target takes in another form, or refuses."""
    if target is None or type(value) in _PLAIN:
        return to_json(value)
    kind = _kind(value)
    if target == _TAGGED:
        return to_json(value if kind == "dict" else _tag(value, _ESCAPED_IN_ROWS))
    if target == "json" and kind in ("dict", "list", "Decimal"):
        return _json(value)
    if kind == "dict" and isinstance(target, Mapping):
        return "{%s}" % ", ".join(
            to_json({name: 0})[1:-2] + _text(item, target.get(str(name).partition(":")[0]), str(name))
            for name, item in value.items()
        )
    if kind == "list":
        if isinstance(target, Mapping):  # the members of a key, in order
            items: Iterable[Target] = itertools.chain(target.values(), itertools.repeat(None))
        else:
            inner = "float32" if target.startswith("vector") else target.partition("<")[2].rstrip(">")
            items = itertools.repeat(inner or (_NEW if target == _NEW else None))
        return "[%s]" % ", ".join(_text(item, each, column) for item, each in zip(value, items))
    if kind in _TAKERS and isinstance(target, str) and as_json(value) is not None:
        return to_json(_scalar(value, kind, target, column))
    return to_json(value)


def _json(value: Any) -> str:
    """The value of a json property, in which a decimal is a number."""
    if isinstance(value, Mapping):
        return "{%s}" % ", ".join(to_json({name: 0})[1:-2] + _json(item) for name, item in value.items())
    if isinstance(value, (list, tuple)):
        return "[%s]" % ", ".join(map(_json, value))
    return format(value, "f") if isinstance(value, decimal.Decimal) and value.is_finite() else to_json(value)


def _convert_array(value: Any) -> Any:
    """An array of anything but numbers stays, and is then refused by the writer."""
    packed = pack_floats(value)
    is_plain = packed is value and value.ndim == 1 and value.dtype.kind in "biuf"
    return value.tolist() if is_plain else packed


def _choose_conversion(value: Any, target: Target) -> Callable[[Any], Any] | None:
    """The function that prepares any value of this one's class for JSON, as _text would. None if there is none."""
    kind, own = _kind(value), type(value)
    if own in (list, tuple):
        return pack_floats if type(pack_floats(value)) is Floats else None
    if own is class_of("numpy", "ndarray"):
        return _convert_array
    if isinstance(value, (str, int, float)):
        return None
    if kind in ("bool", "int", "float") or own.__name__ in ("NAType", "NaTType"):  # of NumPy and pandas
        return as_json
    if kind not in _TAKERS or not isinstance(target, str) or as_json(value) is None:
        return None
    if target == _TAGGED:
        return TAGGED_FORMS.get(own) or _tag
    if kind == "Decimal" and target == "json":
        return None
    if (kind == "Decimal" and target.startswith("float")) or (kind, target) == ("UUID", "bytes"):
        return functools.partial(_scalar, kind=kind, target=target, column="")
    return JSON_FORMS.get(own) or as_json


class _Conversions:
    """How the members of one type's dicts are prepared for JSON, by name and class."""

    def __init__(self) -> None:
        self.by_name: dict[str, dict[type, Callable[[Any], Any]]] = {}
        self.long_line = _LONG_LINE  # a longer one may hold a vector that no earlier one had
        self._nested: dict[str, _Conversions] = {}

    def learn(self, members: dict[Any, Any], targets: Target) -> None:
        """Adds the conversions for members that _text has accepted. Without targets, only those that need none."""
        for name, value in members.items():
            if type(value) in _PLAIN or type(name) is not str or ":" in name:  # with a colon, other names matter too
                continue
            target = targets.get(name) if isinstance(targets, Mapping) else None
            conversion: Callable[[Any], Any] | None
            if type(value) is dict:
                nested = self._nested.setdefault(name, _Conversions())
                nested.learn(value, target)
                conversion = nested.apply if nested.by_name else None
            else:
                conversion = _choose_conversion(value, target)
            if conversion:
                self.by_name.setdefault(name, {})[type(value)] = conversion

    def apply(self, members: dict[Any, Any]) -> dict[Any, Any]:
        by_name, converted = self.by_name, members.copy()
        for name in by_name if len(by_name) <= len(members) else by_name.keys() & members:
            value = members.get(name)
            if conversion := by_name[name].get(type(value)):
                converted[name] = conversion(value)
        return converted


def _properties(definition: Document) -> dict[str, Target]:
    return {
        name: (each if isinstance(each, str) else each["type"]).rstrip("?")
        for name, each in definition.get("properties", {}).items()
    }


def _key(definition: Document) -> Target:
    key, properties = definition.get("key") or [], _properties(definition)
    members = {name: properties[name] for name in ([key] if isinstance(key, str) else key)}
    return members if len(members) != 1 else members.popitem()[1]


class Encoder:
    """Writes the dicts of one operation. It reads the schema once, when a value first needs it."""

    def __init__(self, read_schema: Callable[[], Document] | None, infers: bool = False,
                 has_tags: bool = True) -> None:
        """`has_tags` is False for an operation that reads no tagged JSON, even in an open graph."""
        self._read_schema, self._infers, self._has_tags = read_schema, infers, has_tags
        self._columns: dict[str, dict[str, Target]] = {}
        self._converted: dict[str, set[str] | None] = {}
        self._point_columns: set[tuple[str, str]] = set()  # that check_points has accepted
        self._conversions: dict[str, _Conversions] = collections.defaultdict(_Conversions)  # by type
        self._write = make_writer(", ", ": ")

    @functools.cached_property
    def _schema(self) -> Document:
        return self._read_schema() if self._read_schema else {}

    def _definition(self, name: str) -> Document | None:
        """The type of that name. In an open graph, a colon makes no difference."""
        type = name.removeprefix("type:")
        if self._schema.get("open"):
            type = type.strip("[:]")
        return next(
            (self._schema[part][type] for part in ("nodes", "edges") if type in self._schema.get(part, ())), None
        )

    def _columns_of(self, type: str) -> dict[str, Target]:
        if type not in self._columns:
            definition, columns = self._definition(type) or {}, self._columns.setdefault(type, {})
            for end, names in _ENDPOINTS.items() if "from" in definition else ():
                key = _key(self._schema["nodes"][definition[end]])
                columns.update(dict.fromkeys(names, key))
                if isinstance(key, Mapping):
                    columns.update({f"{name}.{member}": each for name in names for member, each in key.items()})
            columns.update(_properties(definition))
        return self._columns[type]

    def _under_label(self, name: str, values: Any) -> dict[str, Target] | None:
        """The targets of properties in an open graph, where a JSON string stays a string. Otherwise None."""
        if name not in self._converted:
            self._converted[name] = self._find_converted(name)
        converted = self._converted[name]
        if converted is None or not isinstance(values, Mapping):
            return None
        tagged = {each: _TAGGED for each in values if str(each).partition(".")[0] not in converted}
        return {**self._columns_of(name), **tagged}

    def _list_types(self, labels: set[str]) -> list[Document]:
        return [each for part in ("nodes", "edges") for own, each in self._schema.get(part, {}).items()
                if labels.intersection(each.get("labels", [each.get("label", own)]))]

    def _find_converted(self, name: str) -> set[str] | None:
        schema, labels, own = self._schema, set(name.strip("[:]").split(":")), self._definition(name)
        types = self._list_types(labels) + ([own] if own else [])
        edge = any("from" in each for each in types) or labels.intersection(schema.get("shared_labels", ()))
        nodes = schema.get("nodes", {}).values()
        is_known = types or edge or any(name in each.get("other_labels", ()) for each in nodes)
        adds_type = self._infers and not is_known and not name.startswith((":", "["))
        if not schema.get("open") or not self._has_tags or adds_type:
            return None
        return {column for each in types for column, type in each.get("properties", {}).items()
                if column not in each.get("inferred", ()) or not str(type).endswith("?")
                }.union(_ENDPOINTS if edge or not types else ())

    @property
    def has_points(self) -> bool:
        """Whether the rows so far hold a Point, which the request must then declare."""
        return bool(self._point_columns)

    def check_points(self, name: str, column: str) -> None:
        """Refuses points that would be stored as maps or text. The library cannot tell them from such values."""
        if (name, column) in self._point_columns:
            return
        own, bare = self._definition(name), name.removeprefix("type:").strip("[:]")
        types = [own] if own else self._list_types(set(bare.split(":")))
        label = ":" + ":".join((own or {}).get("labels", [(own or {}).get("label", bare)]))
        if self._read_schema is None and not self._infers:  # only a plan does without both
            hint = f"load the rows into an open graph under the label {label!r}, without a plan"
        elif not self._schema.get("open"):
            hint = (f"create an open graph with Graph.create(path), or run `sluice schema open GRAPH`, "
                    f"and then load the rows under the label {label!r}")
        elif any(column in _properties(each) and column not in each.get("inferred", ()) for each in types):
            hint = "the schema declares another type for this property, so put the points into a new one"
        elif self._under_label(name, {}) is None or (
            name.startswith("type:") and self._columns_of(name).get(column) == "json"
        ):
            hint = f"name the label {label!r} instead of the type"
        else:
            self._point_columns.add((name, column))
            return
        raise refusal("CONSTRAINT_TYPE", "a property cannot hold points", f"{hint}; str(point) gives a point's text",
                      text=f"column {column}: {name} cannot hold points in this property")

    def _check_values(self, name: str, values: Any) -> None:
        for column, value in values.items() if isinstance(values, Mapping) else ():
            if type(value) not in _PLAIN and _frames.holds_point(column, value):
                self.check_points(name, column)

    def _is_new(self, type: str) -> bool:
        return self._infers and self._definition(type) is None

    def as_table(self, type: str, rows: Iterable[Any]) -> Any:
        """The rows of a new type as a table, if their first values have a type that inference from text would miss."""
        rest = iter(rows)
        head = list(itertools.islice(rest, _HEAD_ROWS if self._infers else 0))
        values: dict[str, list[Any]] = {}
        for row in head:
            for name, value in row.items() if isinstance(row, Mapping) else ():
                values.setdefault(name, []).extend(value if isinstance(value, (list, tuple)) else [value])
        kinds = [_frames._families(each) for each in values.values()]
        times = {"date", "datetime", "datetime64"}
        typed = any(each & {"bytes", "Decimal"} or (each & times and each - times) for each in kinds)
        if not typed or not self._is_new(type):
            return itertools.chain(head, rest)
        head += rest
        names = dict.fromkeys(itertools.chain.from_iterable(head))
        try:
            return _frames.to_table({name: [row.get(name) for row in head] for name in names})
        except SluiceError:
            if any("bytes" in each for each in kinds):
                raise
        return head  # a column has no common type, but its text loses nothing

    def _line(self, name: str, value: Any, find_targets: Callable[[str, Any], Target]) -> str:
        """The JSON of a row or change of that type."""
        conversions = self._conversions[name]
        is_converted = conversions.by_name and type(value) is dict
        try:
            line = self._write(conversions.apply(value) if is_converted else value)
        except (TypeError, ValueError, RecursionError, SluiceError):
            return self._compare_line(name, value, find_targets)
        if is_converted and "$" in line and ("[{" in line or ", {" in line):  # a dict in a list may need an escape
            return self._compare_line(name, value, find_targets)
        if len(line) > conversions.long_line and type(value) is dict:  # JSON has a list of floats, but is slow
            conversions.long_line = len(line) + _LONG_LINE
            conversions.learn(value, None)
        return line

    def _compare_line(self, name: str, value: Any, find_targets: Callable[[str, Any], Target]) -> str:
        try:
            return _plain_json(value)
        except (TypeError, ValueError):
            text = to_json(value)  # reports what no property takes
        if not isinstance(value, Mapping):
            return text
        targets = find_targets(name, value)
        text = _text(value, targets, "")
        if type(value) is dict:
            self._conversions[name].learn(value, targets)
        return text

    def _row_targets(self, type: str, row: Mapping[str, Any]) -> Target:
        return self._under_label(type, row) or (
            dict.fromkeys(row, _NEW) if self._is_new(type) else self._columns_of(type))

    def row(self, type: str, row: Any) -> str:
        line = self._line(type, row, self._row_targets)
        if _mentions_point(line):
            self._check_values(type, row)
        return line

    def _change_targets(self, type: str, change: Mapping[str, Any]) -> Target:
        columns = self._columns_of(type)
        return {
            **{part: self._under_label(type, change.get(part)) or columns for part in ("set", "if", "equals")},
            **{end: columns.get(end) for end in _ENDPOINTS},
            "key": self._under_label(type, change.get("key")) or _key(self._definition(type) or {}),
        }

    def changes(self, changes: Iterable[Any]) -> Iterator[str]:
        for number, change in enumerate(changes, 1):
            try:
                is_mapping = isinstance(change, (dict, Mapping))
                type = str(change.get("node") or change.get("edge")) if is_mapping else ""
                line = self._line(type, change, self._change_targets)
                if _mentions_point(line) and is_mapping and _frames._contains_point(change):
                    self._check_values(type, change.get("set"))
                    line = self._line(type, {**change, "points": True}, self._change_targets)
                yield line
            except SluiceError as error:
                raise located(error, f"batch:{number}") from None


def located(error: SluiceError, place: str) -> SluiceError:
    """The refusal of a value, with its place. Any other error is about reading the schema."""
    if error.code != "CONSTRAINT_TYPE":
        return error
    return refusal(error.code, error.message, error.hint, text=f"{place}: {error.text}")
