"""Boundary values of every Arrow type, and what it means for a stored value to equal one."""

import base64
import datetime
import json
import math
import struct
import uuid
from decimal import Decimal
from fractions import Fraction
from typing import Any, NamedTuple

import pyarrow as pa

# property type: its column in the table of docs/reference/conversions.md
PROPERTIES = {
    "bool": 0,
    "int32": 1,
    "int64": 1,
    "uint64": 1,
    "float32": 2,
    "float64": 2,
    "decimal(38,9)": 3,
    "string": 4,
    "bytes": 5,
    "date": 6,
    "timestamp": 7,
    "json": 8,
    "list<int64>": 9,
    "list<string>": 9,
    "list<float64>": 9,
    "vector<2>": 9,
}
NANOSECONDS = {"s": 10**9, "ms": 10**6, "us": 10**3, "ns": 1}
DAY = 86400 * 10**9


class Case(NamedTuple):
    row: str  # of the table
    array: Any  # one value, at an offset
    home: str | None  # a property type that must accept it


class Time(NamedTuple):
    nanoseconds: int


def _cases(row: str, kind: Any, home: str | None, *values: Any) -> list[Case]:
    array = kind if isinstance(kind, pa.Array) else pa.array([None, *values], kind)
    return [Case(row, array.slice(i, 1), home) for i in range(1, len(array))]


def cases() -> list[Case]:
    found = _cases("null", pa.null(), "date", None) + _cases("bool", pa.bool_(), "bool", True, False)
    found += _cases("`arrow.bool8`", pa.array([0, 1, 0], pa.int8()).view(pa.bool8()), "bool")
    for bits in (8, 16, 32, 64):
        found += _cases("integers", pa.type_for_alias(f"int{bits}"), "int64", -(2 ** (bits - 1)), 2 ** (bits - 1) - 1)
        found += _cases("integers", pa.type_for_alias(f"uint{bits}"), "uint64", 2**bits - 1)
    found += _cases("integers", pa.int64(), "int64", 0, 2**53 + 1, None)
    found += _cases("floats", pa.array([0, 65504, 2**-24], pa.float32()).cast(pa.float16()), "float32")
    found += _cases("floats", pa.float32(), "float32", 0.1, 2.0**24, 3.4028234e38, 1e-45, -math.inf)
    found += _cases(
        "floats",
        pa.float64(),
        "float64",
        -0.0,
        1 / 3,
        7.0,
        2.0**53,
        1.7976931348623157e308,
        5e-324,
        math.inf,
        math.nan,
        None,
    )
    for kind, text in (
        (pa.decimal32(9, 2), "-9999999.99"),
        (pa.decimal64(18, 2), "1234567890123456.78"),
        (pa.decimal128(38, 9), "9" * 29 + "." + "9" * 9),
        (pa.decimal128(5, 2), "0.10"),
        (pa.decimal128(20, 0), "9007199254740993"),
    ):
        found += _cases("decimals", kind, "decimal(38,9)", Decimal(text))
    found += _cases("decimals", pa.decimal128(38, 38), "string", Decimal("1e-38"))
    found += _cases("decimal256", pa.decimal256(76, 38), None, Decimal("1234567890123456.78"))
    for kind in (pa.string(), pa.large_string(), pa.string_view(), pa.dictionary(pa.int8(), pa.string())):
        found += _cases("text", kind, "string", "", ' "\\N,\r\n\U0001f600 and more than twelve bytes ')
    found += _cases("text", pa.string(), "string", "NULL", "007") + _cases("text", pa.string(), None, "a\0b")
    found += _cases("`arrow.uuid`", pa.uuid(), "bytes", bytes(range(240, 256)))
    for kind in (pa.binary(), pa.large_binary(), pa.binary_view()):
        found += _cases("binary", kind, "bytes", b"", b"\0\xff" * 9)
    found += _cases("binary", pa.binary(4), "bytes", b"abcd")
    found += _cases("dates", pa.date32(), "date", -719162, -1, 2932896)
    found += _cases("dates", pa.date32(), None, -(2**31), 2**31 - 1) + _cases("dates", pa.date64(), "date", -86400000)
    for unit, size in NANOSECONDS.items():
        for zone in (None, "Asia/Kolkata"):
            found += _cases("timestamps", pa.timestamp(unit, zone), "timestamp", -max(1, 1000 // size), DAY // size)
        found += _cases("timestamps", pa.timestamp(unit, "UTC"), None, 1, 2**62, 2**63 - 1, 1 - 2**63)
    found += _cases("timestamps", pa.timestamp("us"), "timestamp", -62135596800 * 10**6, 253402300800 * 10**6 - 1)
    lists = "lists of the above"
    found += _cases(lists, pa.list_(pa.int64()), "list<int64>", [], [2**63 - 1, None, -(2**63)])
    found += _cases(lists, pa.large_list(pa.float64()), "list<float64>", [1 / 3, math.inf])
    found += _cases(lists, pa.list_(pa.dictionary(pa.int8(), pa.string())), "list<string>", ["a", None, '"', "a"])
    found += _cases(lists, pa.array([[1, 2], [0.1, -3e38]], pa.list_(pa.float32(), 2)), "vector<2>")
    nested = "structs, maps, other lists"
    members = pa.struct(
        {
            "n": pa.uint64(),
            "N": pa.decimal128(30, 2),
            "s": pa.string(),
            "b": pa.binary(),
            "d": pa.date32(),
            "f": pa.float64(),
        }
    )
    found += _cases(
        nested,
        members,
        "json",
        dict.fromkeys("nNsbdf"),
        None,
        {
            "n": 2**64 - 1,
            "N": Decimal("1" * 28 + ".25"),
            "s": '"\\\n',
            "b": b"\xff",
            "d": datetime.date(1, 1, 1),
            "f": 0.1,
        },
    )
    found += _cases(nested, pa.map_(pa.string(), pa.list_(pa.int8())), "json", [], [("a", [1]), ("", None)])
    found += _cases(nested, pa.map_(pa.int64(), pa.bool_()), "json", [(-1, True)])
    found += _cases(nested, pa.map_(pa.string(), pa.int8()), None, [("a", 1), ("a", 2)])
    found += _cases(nested, pa.list_(pa.list_(pa.int32())), "json", [[1, None], [], None])
    found += _cases(
        nested, pa.list_(pa.struct({"r": pa.dictionary(pa.int8(), pa.string())})), "json", [{"r": "u"}, None]
    )
    found += _cases("times", pa.time32("s"), None, 86399) + _cases("times", pa.time64("ns"), None, 1)
    found += _cases("times", pa.struct({"at": pa.time64("us")}), None, {"at": 1})
    found += _cases("durations", pa.duration("s"), None, 5) + _cases(
        "durations", pa.list_(pa.duration("ns")), None, [5]
    )
    found += _cases("opaque extension types", pa.array([0, 648]).view(pa.opaque(pa.int64(), "month", "test")), None)
    found += _cases("list views, run-end encoding", pa.list_view(pa.int64()), None, [1])
    found += _cases("list views, run-end encoding", pa.RunEndEncodedArray.from_arrays([2], [7]), None)
    found += _cases("intervals, unions, any other", pa.month_day_nano_interval(), None, (1, 2, 3))
    union = pa.UnionArray.from_sparse(pa.array([0, 0], pa.int8()), [pa.array([1, 2])])
    return found + _cases("intervals, unions, any other", union, None)


def value_of(scalar: Any) -> Any:
    """As Python's own value, but a Time for dates and timestamps, which may be beyond its range."""
    kind = scalar.type
    if not scalar.is_valid:
        return None
    if pa.types.is_timestamp(kind):
        return Time(scalar.value * NANOSECONDS[kind.unit])
    if pa.types.is_date(kind):
        return Time(scalar.value * (DAY if kind == pa.date32() else 10**6))
    return scalar.as_py()


def as_json(value: Any, kind: Any) -> Any:
    if value is None:
        return None
    if pa.types.is_map(kind):
        return (
            {str(key): as_json(item, kind.item_type) for key, item in value} if len(dict(value)) == len(value) else ...
        )
    if isinstance(value, dict):
        return {name: as_json(item, kind[name].type) for name, item in value.items()}
    if isinstance(value, list):
        return [as_json(item, kind.value_type) for item in value]
    if isinstance(value, float):
        return value if math.isfinite(value) else json.dumps(value)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value.isoformat() if isinstance(value, datetime.date) else value


def _single(number: Any) -> float:
    return float(struct.unpack("f", struct.pack("f", float(number)))[0])


def equal(given: Any, stored: Any, single: bool = False) -> bool:
    """A float equals the decimal that it prints as. With `single`, it was printed as a float32."""
    if isinstance(given, Time) or isinstance(stored, Time) or given is None or stored is None:
        return type(given) is type(stored) and given == stored
    if isinstance(given, list):
        return (
            isinstance(stored, list)
            and len(given) == len(stored)
            and all(equal(one, other, single) for one, other in zip(given, stored))
        )
    if isinstance(given, dict):
        return (
            isinstance(stored, dict)
            and list(given) == list(stored)
            and all(equal(given[name], stored[name], single) for name in given)
        )
    if isinstance(given, uuid.UUID):
        return stored in (str(given), given.bytes)
    if isinstance(given, float) and isinstance(stored, float):
        return repr(given) == repr(stored) or (single and repr(given) == repr(_single(stored)))
    if isinstance(given, float) and isinstance(stored, Decimal):
        return _single(stored) == given if single else Decimal(repr(given)) == stored
    if isinstance(given, Decimal) and isinstance(stored, (float, str)):
        return Fraction(given) == Fraction(str(stored)) or (single and _single(given) == stored)
    return bool(given == stored)


def nearest(value: Any, type: str) -> Any:
    if isinstance(value, list):
        return [nearest(item, type) for item in value]
    if not isinstance(value, (int, float)):
        return value
    return float(value) if "float64" in type else _single(value)
