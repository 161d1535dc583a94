"""Turns what a user wants to load (files, directories, globs, frames, dicts) into paths and Arrow streams."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import itertools
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _frames
from ._dicts import Encoder, located
from ._paths import MARK, as_pattern
from ._values import Path, to_json, typed_sources
from .errors import SluiceError

if TYPE_CHECKING:
    import pyarrow

Source = Path | Any
Sources = Mapping[str, Source] | Iterable[tuple[str, Source]]

_BATCH_ROWS = 65536
OPEN_INPUTS = 128  # files that an upload keeps open


class Input(NamedTuple):
    """Rows of one type: a path, a pyarrow.RecordBatchReader, or an iterator of mappings."""

    type: str
    rows: Any
    size: int = 0  # of a stream, in bytes; 0 if unknown


def resolve(data: Sources) -> list[Input]:
    """Directories and patterns stay as they are, for the library to expand."""
    return [Input(name, rows, size) for name, source in typed_sources(data) for rows, size in _expand(source)]


def json_lines(given: Input, encoder: Encoder) -> Iterator[bytes]:
    """Mappings as JSON Lines. A value that JSON cannot hold is reported with its row and column."""
    for number, row in enumerate(given.rows, 1):
        try:
            line = encoder.row(given.type, row).encode()
        except SluiceError as error:
            raise located(error, f"dicts of {given.type}:{number}") from None
        except (TypeError, ValueError) as error:
            column = next((f" column {name}:" for name, value in row.items() if not _is_json(value)), "") \
                if isinstance(row, Mapping) else ""
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"dicts of {given.type}:{number}:{column} {error}") from None
        yield line + b"\n"


def _is_json(value: Any) -> bool:
    try:
        to_json(value).encode()
    except (TypeError, ValueError):
        return False
    return True


def _expand(source: Any) -> Iterator[tuple[Any, int]]:
    if isinstance(source, (str, os.PathLike)):
        yield as_pattern(os.fspath(source)), 0
    elif isinstance(source, (list, tuple, Iterator)) and not hasattr(source, "__arrow_c_stream__"):
        items = iter(source)
        first = list(itertools.islice(items, 1))
        if not first:
            # It might be a search that found no files, and mode="overwrite" would then empty the type.
            raise ValueError("an empty list is no source of rows; pass an empty table to load none")
        if isinstance(first[0], Mapping):
            yield itertools.chain(first, items), 0
        else:
            for item in itertools.chain(first, items):
                yield from _expand(item)
    else:
        yield frame(source)


def frame(source: Any) -> tuple[pyarrow.RecordBatchReader, int]:
    import pyarrow

    source = _frames.to_table(source)
    if isinstance(source, pyarrow.Table):
        if "_view" in str(source.schema.types):  # every slice would carry all of the column's text
            return source.to_reader(), source.get_total_buffer_size()
        return source.to_reader(_BATCH_ROWS), source.nbytes
    if isinstance(source, pyarrow.RecordBatchReader):
        return source, 0
    if hasattr(source, "__arrow_c_stream__"):
        return pyarrow.RecordBatchReader.from_stream(source), 0
    for method in ("to_arrow_reader", "fetch_record_batch"):  # a cursor of DuckDB or of ADBC
        if hasattr(source, method):
            return getattr(source, method)(), 0
    cure = "; sluice.dask.load takes it" if hasattr(type(source), "to_delayed") else ""
    raise TypeError(f"rows come from files, frames, dicts or an Arrow stream, not from {type(source).__name__}{cure}")


def upload_name(path: str) -> str:
    """A file's name for a host, below the directories named COLUMN=VALUE that supply its other columns."""
    path = path.replace(os.sep, "/")
    first = re.search(r"(?<![^/])[^/=]+=[^/]*/", path)
    if not first:
        return path.rpartition("/")[2]
    return (f".{MARK}" if MARK in path[: first.start()] else "") + path[first.start() :]
