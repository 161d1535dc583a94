"""Scans written as Parquet files."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import os
import shutil
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ._values import Path
from .errors import batches

if TYPE_CHECKING:
    import pyarrow


def to_parquet(reader: pyarrow.RecordBatchReader, path: Path, **options: Any) -> int:
    """Writes a scan batch by batch and returns the number of rows. Options are pyarrow.parquet.ParquetWriter's.

    A local file gets its name only once it is complete.
    """
    if hasattr(path, "write"):
        return _write_parquet(reader, path, options)
    if options.get("filesystem") or "://" in os.fspath(path) or os.path.exists(path) and not os.path.isfile(path):
        return _write_parquet(reader, os.fspath(path), options)
    whole = os.path.realpath(path)
    part = "%s.%s.part" % (whole, os.urandom(4).hex())
    try:
        rows = _write_parquet(reader, part, options)
        if os.path.exists(whole):
            shutil.copymode(whole, part)
        os.replace(part, whole)
        return rows
    finally:
        if os.path.exists(part):
            os.remove(part)


def _write_parquet(reader: pyarrow.RecordBatchReader, path: Any, options: Mapping[str, Any]) -> int:
    import pyarrow.parquet

    # Not every reader of Parquet takes a null fixed-size list, so nullable vectors are written as plain lists.
    schema = reader.schema
    vectors = [i for i, field in enumerate(schema) if field.nullable and pyarrow.types.is_fixed_size_list(field.type)]
    for i in vectors:
        schema = schema.set(i, schema[i].with_type(pyarrow.list_(schema[i].type.value_field)))
    rows = 0
    with pyarrow.parquet.ParquetWriter(path, schema, **options) as writer:
        for batch in batches(reader):
            columns = batch.columns
            for i in vectors:  # take drops the values below nulls, which the writer refuses
                every_row = pyarrow.array(range(batch.num_rows), pyarrow.int64())
                columns[i] = columns[i].cast(schema[i].type).take(every_row)
            writer.write_batch(pyarrow.RecordBatch.from_arrays(columns, schema=schema))
            rows += batch.num_rows
    return rows
