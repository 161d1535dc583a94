"""Turns what a user wants to load (files, directories, globs, frames, dicts) into files and Arrow streams."""

from __future__ import annotations

import glob
import itertools
import os
import re
import sys
import urllib.parse
from typing import TYPE_CHECKING, Any, Iterable, Iterator, Mapping, NamedTuple, Union

from ._values import Path, typed_sources

if TYPE_CHECKING:
    import pyarrow

Source = Union[Path, Any]
Sources = Union[Mapping[str, Source], Iterable[tuple[str, Source]]]

_BATCH_ROWS = 65536
_UNNAMED_INDEX = re.compile(r"__index_level_\d+__")  # pandas writes one for a filtered frame


class Input(NamedTuple):
    """Rows of one type: a path, a pyarrow.RecordBatchReader, or an iterator of mappings."""

    type: str
    rows: Any
    size: int = 0  # in bytes; 0 if unknown


def resolve(data: Sources) -> list[Input]:
    return [Input(name, rows, size) for name, source in typed_sources(data) for rows, size in _expand(source)]


def _is_a(value: Any, module: str, name: str) -> bool:
    """isinstance without importing an optional package, which another thread may be importing just now."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def _expand(source: Any) -> Iterator[tuple[Any, int]]:
    if isinstance(source, (str, os.PathLike)):
        yield from _files(os.fspath(source))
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
        yield _frame(source)


def _frame(source: Any) -> tuple[pyarrow.RecordBatchReader, int]:
    import pyarrow

    if _is_a(source, "polars", "LazyFrame"):
        source = source.collect()
    if _is_a(source, "pandas", "DataFrame"):
        source = _from_pandas(source)
    elif isinstance(source, pyarrow.RecordBatch):
        source = pyarrow.Table.from_batches([source])
    elif isinstance(source, dict) or _is_a(source, "polars", "DataFrame"):
        source = pyarrow.table(source)
    if isinstance(source, pyarrow.Table):
        empty = [name for name, column in zip(source.column_names, source.columns) if column.null_count == len(column)]
        if "_view" in str(source.schema.types):  # every slice would carry all of the column's text
            return _conform(source.to_batches(), source.schema, empty), source.get_total_buffer_size()
        return _conform(source.to_batches(_BATCH_ROWS), source.schema, empty), source.nbytes
    if isinstance(source, pyarrow.RecordBatchReader):
        return source, 0
    if hasattr(source, "__arrow_c_stream__"):
        return pyarrow.RecordBatchReader.from_stream(source), 0
    if hasattr(source, "fetch_record_batch"):  # a DuckDB cursor
        return source.fetch_record_batch(), 0
    raise TypeError(f"rows come from files, frames, dicts or an Arrow stream, not from {type(source).__name__}")


def _from_pandas(frame: Any) -> pyarrow.Table:
    import pyarrow

    named = [name for name in frame.index.names if name is not None and name not in frame.columns]
    frame = frame.reset_index(named) if named else frame.copy(deep=False)
    for name, column in frame.items():
        if column.dtype == object and len(column) and _is_a(column.iloc[column.notna().argmax()], "uuid", "UUID"):
            frame[name] = column.map(str, na_action="ignore")
    return pyarrow.Table.from_pandas(frame, preserve_index=False)


def _conform(batches: Iterable[pyarrow.RecordBatch], schema: pyarrow.Schema,
             empty: list[str]) -> pyarrow.RecordBatchReader:
    """Undoes two habits of pandas: an unnamed index as a column, and float as the type of a column without values."""
    import pyarrow

    fields = {i: pyarrow.field(field.name, pyarrow.null())
              if field.name in empty and pyarrow.types.is_floating(field.type) else field
              for i, field in enumerate(schema) if not _UNNAMED_INDEX.fullmatch(field.name)}
    wanted = pyarrow.schema(fields.values())

    def convert(batch: pyarrow.RecordBatch) -> pyarrow.RecordBatch:
        return pyarrow.RecordBatch.from_arrays(
            [pyarrow.nulls(len(batch)) if field.type == pyarrow.null() and batch[i].null_count == len(batch)
             else batch[i] for i, field in fields.items()], schema=wanted)

    return pyarrow.RecordBatchReader.from_batches(wanted, map(convert, batches))


def _walk(path: str) -> Iterator[str]:
    if not os.path.isdir(path):
        yield path
        return
    for name in sorted(os.listdir(path)):
        if not name.startswith((".", "_")):  # _SUCCESS, .crc
            yield from _walk(os.path.join(path, name))


def _files(pattern: str) -> Iterator[tuple[Any, int]]:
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
    parts = (_Part(path, root) for path in paths)
    for (schema, empty), group in itertools.groupby(parts, lambda part: (part.schema, part.empty)):
        alike = list(group)
        if schema is None:
            yield from ((part.path, part.size) for part in alike)
        else:
            batches = itertools.chain.from_iterable(map(_Part.batches, alike))
            yield _conform(batches, schema, empty), sum(part.size for part in alike)


class _Part:
    """A file. For Parquet also its columns, which include the directories named COLUMN=VALUE below the root."""

    def __init__(self, path: str, root: str) -> None:
        self.path = path
        self.size = os.path.getsize(path) if os.path.isfile(path) else 0
        self.schema: Any = None
        self.empty: list[str] = []
        directories = os.path.relpath(path or ".", root).split(os.sep)[:-1]
        self.partition = {name: None if value == "__HIVE_DEFAULT_PARTITION__" else urllib.parse.unquote(value)
                          for name, equals, value in (each.partition("=") for each in directories) if equals}
        if path.lower().endswith((".parquet", ".pq")):
            self._read_footer()
        elif self.partition:
            raise ValueError(f"{path}: directories named COLUMN=VALUE become columns only for Parquet; "
                             "pass a list of the files to ignore them")

    def _read_footer(self) -> None:
        import pyarrow.parquet

        with pyarrow.parquet.ParquetFile(self.path) as file:
            self.schema, footer = file.schema_arrow, file.metadata
        groups = [footer.row_group(i) for i in range(footer.num_row_groups)]
        self.empty = [footer.schema.column(i).path for i in range(footer.num_columns)
                      if all(getattr(group.column(i).statistics, "null_count", None) == group.num_rows
                             for group in groups)]
        self.partition = {name: value for name, value in self.partition.items() if name not in self.schema.names}
        for name in self.partition:
            self.schema = self.schema.append(pyarrow.field(name, pyarrow.string()))

    def batches(self) -> Iterator[pyarrow.RecordBatch]:
        import pyarrow.parquet

        values = [pyarrow.scalar(value, pyarrow.string()) for value in self.partition.values()]
        with pyarrow.parquet.ParquetFile(self.path) as file:
            for batch in file.iter_batches(_BATCH_ROWS):
                columns = batch.columns + [pyarrow.repeat(value, len(batch)) for value in values]
                yield pyarrow.RecordBatch.from_arrays(columns, schema=self.schema)
