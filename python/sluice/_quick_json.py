"""The text that the module json would write, faster for many small values and for long lists of floats.

The text must stay the same to the byte, because its digest identifies a retry.
"""

import array
import json
import math
import sys
import uuid
from collections.abc import Callable, Iterable
from typing import Any

from . import _library
from ._library import ffi, lib

MANY_FLOATS = 16  # fewer do not repay a call of the library
_FLOAT_BYTES = 26  # the room that sluice_format_floats needs for each
_MARKER = uuid.uuid4().hex  # stands for a list of floats while json writes the rest

Encode = Callable[[Any, int], Iterable[str]]  # takes a value and 0


class Floats(array.array):  # type: ignore[type-arg]
    """A list of finite floats."""


def pack_floats(value: Any) -> Any:
    """A long list, tuple or NumPy vector of finite floats as Floats, and any other value as it is."""
    if type(value) in (list, tuple):
        if len(value) >= MANY_FLOATS and set(map(type, value)) == {float} and math.isfinite(sum(value)):
            return Floats("d", value)
    elif type(value) is getattr(sys.modules.get("numpy"), "ndarray", None):
        is_vector = value.ndim == 1 and value.dtype.char in "efd" and len(value) >= MANY_FLOATS
        if is_vector and sys.modules["numpy"].isfinite(value).all():
            return Floats("d", value.astype("d").tobytes())
    return value


def _format_floats(floats: Floats, comma: str) -> str:
    """The library stops at each float that needs an exponent, which it would not write as Python does."""
    if _library.missing:
        return comma.join(map(repr, floats))
    values, text = ffi.from_buffer("double[]", floats), ffi.new("char[]", len(floats) * _FLOAT_BYTES + 1)
    pieces, done = [], 0
    while done < len(floats):
        if count := lib.sluice_format_floats(values + done, len(floats) - done, comma != ",", text):
            pieces.append(ffi.string(text).decode())
        if done + count < len(floats):
            pieces.append(repr(floats[done + count]))
        done += count + 1
    return comma.join(pieces)


def make_encoder(comma: str, colon: str, default: Callable[[Any], Any] | None = None) -> Encode:
    """JSONEncoder.encode makes its C encoder again at each call, which takes longer than encoding a few values.

    A value that contains itself raises RecursionError.
    """
    usual = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False, separators=(comma, colon),
                             default=default)
    make: Any = getattr(json.encoder, "c_make_encoder", None)
    try:
        encode: Encode = make(None, usual.default, json.encoder.encode_basestring, None, colon, comma, False, False,
                              False)
    except TypeError:  # this Python has none, or another signature
        return lambda value, _level: usual.iterencode(value)
    return encode


def make_writer(comma: str, colon: str) -> Callable[[Any], str]:
    """A function that writes Floats and the values that JSON has. Only one thread may use it at a time."""
    def put_aside(value: Any) -> str:
        if type(value) is not Floats:
            raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
        lists.append(value)
        return _MARKER

    def write(value: Any) -> str:
        lists.clear()
        text = "".join(encode(value, 0))
        if not lists:
            return text
        first, *others = text.split(f'"{_MARKER}"')
        assert len(others) == len(lists)
        return first + "".join(f"[{_format_floats(floats, comma)}]{after}" for floats, after in zip(lists, others))

    lists: list[Floats] = []
    encode = make_encoder(comma, colon, put_aside)
    return write
