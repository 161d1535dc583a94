"""Text and vector search: the request of the operation `search`, and its result."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import array
import base64
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._operation import Operation
from ._values import Document, filter_parameters, to_json
from .display import shown_as_table

if TYPE_CHECKING:
    import pyarrow


def _as_list(values: Any) -> Any:
    """Also the columns of pyarrow, pandas and polars, and the arrays of numpy and torch."""
    for method in ("to_pylist", "as_py", "to_list", "tolist"):
        if hasattr(values, method):
            return getattr(values, method)()
    return values


def _vector(vector: Any) -> str:
    """Floats in base64, because printing and parsing them would take longer than the search."""
    if hasattr(vector, "astype") and getattr(vector, "ndim", 0) == 1 and vector.dtype == "float32":
        return base64.b64encode(vector.to_numpy().tobytes() if hasattr(vector, "iloc") else vector.tobytes()).decode()
    try:
        if isinstance(vector, (str, bytes, bytearray, Mapping, set)):
            raise TypeError
        return base64.b64encode(array.array("f", _as_list(vector))).decode()
    except TypeError:
        raise TypeError("vector is one flat sequence of numbers; words go in text=") from None


def _names(option: str, names: str | Sequence[str] | None) -> str | None:
    if names is None or isinstance(names, str):
        return names
    if not all(isinstance(name, str) for name in names):
        raise TypeError(f"{option} is a name or a list of names")
    return ",".join(names)


def request(type: str, text: str | None = None, *, vector: Any = None, where: str | None = None,
            parameters: Mapping[str, Any] | None = None, keys: Iterable[Any] | None = None, limit: int = 10,
            columns: Sequence[str] | None = None, using: str | Sequence[str] | None = None,
            on: str | Sequence[str] | None = None, language: str | None = None, metric: str | None = None,
            literal: bool = False, lucene: bool = False, exact: bool = False) -> Document:
    if text is not None and not isinstance(text, str):
        raise TypeError("text is a str; numbers go in vector=")
    if isinstance(keys, (str, bytes, Mapping)):
        raise TypeError("keys is a list of keys; put a single key in a list")
    fields = {"type": type, "text": text and text.replace("\0", " "), "where": where, "limit": limit, "format": "arrow",
              "vector": None if vector is None else _vector(vector),
              "params": filter_parameters(parameters),
              "keys": None if keys is None else to_json(list(_as_list(keys))),
              "columns": None if columns is None else _names("columns", columns) or "_score",
              "using": _names("using", using), "on": _names("on", on), "language": language, "metric": metric,
              "literal": bool(literal) or None, "lucene": bool(lucene) or None, "exact": bool(exact) or None}
    return {name: value for name, value in fields.items() if value is not None}


def hits(done: Operation) -> pyarrow.Table:
    import pyarrow.ipc

    return shown_as_table(pyarrow.ipc.open_stream(done.warn().output).read_all())
