"""Turns what a user wants to load (files, directories, globs, frames, dicts) into files and Arrow streams."""

from __future__ import annotations

import glob
import itertools
import os
import re
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Callable, Iterable, Iterator, Mapping, NamedTuple, Union

from . import _frames
from ._dicts import Encoder, located
from ._values import Path, to_json, typed_sources
from .errors import SluiceError

if TYPE_CHECKING:
    import pyarrow

Source = Union[Path, Any]
Sources = Union[Mapping[str, Source], Iterable[tuple[str, Source]]]

_BATCH_ROWS = 65536
OPEN_INPUTS = 128  # files that an upload keeps open


class Input(NamedTuple):
    """Rows of one type: a path, a pyarrow.RecordBatchReader, or an iterator of mappings."""

    type: str
    rows: Any
    size: int = 0  # in bytes; 0 if unknown


def resolve(data: Sources, flags: Mapping[str, Any] = MappingProxyType({}), imports: bool = False) -> list[Input]:
    """`flags` are those of the request. They decide which files may be below directories named COLUMN=VALUE."""
    def keeps_partitions(path: str) -> bool:
        name = path.lower()
        return bool(flags.get("ignore_unknown") or name.endswith((".parquet", ".pq")) or (
            (imports or flags.get("plan")) and not name.endswith((".arrow", ".arrows", ".feather", ".ipc"))))

    return [Input(name, rows, size) for name, source in typed_sources(data)
            for rows, size in _expand(source, keeps_partitions)]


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


def _expand(source: Any, keeps_partitions: Callable[[str], bool]) -> Iterator[tuple[Any, int]]:
    if isinstance(source, (str, os.PathLike)):
        yield from _files(os.fspath(source), keeps_partitions)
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
                yield from _expand(item, keeps_partitions)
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
    for method in ("to_arrow_reader", "fetch_record_batch"):  # a cursor of DuckDB 2, or of DuckDB 1 or ADBC
        if hasattr(source, method):
            return getattr(source, method)(), 0
    cure = "; sluice.dask.load takes it" if hasattr(type(source), "to_delayed") else ""
    raise TypeError(f"rows come from files, frames, dicts or an Arrow stream, not from {type(source).__name__}{cure}")


def _walk(path: str) -> Iterator[str]:
    if not os.path.isdir(path):
        yield path
        return
    for name in sorted(os.listdir(path)):
        if not name.startswith((".", "_")):  # _SUCCESS, .crc
            yield from _walk(os.path.join(path, name))


def _files(pattern: str, keeps_partitions: Callable[[str], bool]) -> Iterator[tuple[Any, int]]:
    """A pattern without a match is passed on as a path, which the library then reports."""
    if pattern.startswith("s3://"):  # the library lists and fetches it
        yield pattern, 0
        return
    root, matches = pattern, [pattern]
    if not os.path.lexists(pattern):
        root = os.path.dirname(re.split(r"[*?[]", pattern)[0]) or "."
        matches = [path for path in sorted(glob.glob(pattern, recursive=True))
                   if os.path.basename(path) != "_SUCCESS"]
    paths = dict.fromkeys(path for match in matches for path in _walk(match)) or [pattern]
    for path in paths:
        partitioned = "=" in os.path.dirname(os.path.relpath(path or ".", root))
        if partitioned and not keeps_partitions(path):
            raise ValueError(f"{path}: directories named COLUMN=VALUE become columns only for Parquet, and for CSV and "
                             "JSON with import_graph; ignore_unknown=True skips these columns")
        yield path, os.path.getsize(path) if os.path.isfile(path) else 0


def upload_name(path: str) -> str:
    """A file's name for a host, below the directories named COLUMN=VALUE that supply its other columns."""
    *directories, name = path.replace(os.sep, "/").split("/")
    partition = list(itertools.takewhile(lambda directory: "=" in directory[1:], reversed(directories)))
    return "/".join([*reversed(partition), name])
