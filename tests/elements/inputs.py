"""Writes the inputs of a case as files."""

import json
import re
from pathlib import Path
from typing import Any

import pyarrow.ipc

from elements.case_text import Input


def kinds_of(values: list[Any]) -> set[type]:
    return {type(value) for value in values if value is not None}


def fits_csv(column: list[Any]) -> bool:
    """Whether untyped cells say what the values are."""
    kinds = kinds_of(column)
    if kinds == {str}:
        return all(value is None or re.fullmatch(r"(?!true|false|nan|inf)[a-z].*", value, re.I) for value in column)
    return kinds <= {int, float} or kinds == {bool}


def fits_arrow(column: list[Any]) -> bool:
    if kinds_of(column) == {list}:
        return fits_arrow([item for value in column for item in value or ()]) and any(column)
    return len(kinds_of(column)) <= 1


def choose_format(given: Input, wanted: str) -> str:
    fits = {"csv": fits_csv, "arrow": fits_arrow}.get(wanted)
    if given.format:
        return given.format
    if not given.rows:
        return "csv" if wanted == "jsonl" else wanted  # JSON Lines would lose the columns
    return wanted if fits and all(fits(list(column)) for column in zip(*given.rows)) else "jsonl"


def csv_cell(value: Any) -> str:
    if isinstance(value, str):
        return '"' + value.replace('"', '""') + '"' if re.search(r'[",\n]', value) else value
    return "" if value is None else json.dumps(value)


def halves(given: Input) -> list[tuple[int, int]]:
    """Two ranges of its rows, unless it has fewer than two."""
    count = len(given.rows) - (given.format == "csv")
    return [(0, count // 2), (count // 2, count)] if count > 1 else [(0, count)]


def write(given: Input, wanted_format: str, stem: Path, rows: slice = slice(None)) -> Path:
    chosen = choose_format(given, wanted_format)
    path = stem.with_suffix(f".{chosen}")
    if chosen == "arrow":
        table = pyarrow.table({name: [row[i] for row in given.rows] for i, name in enumerate(given.columns)})[rows]
        with pyarrow.ipc.new_file(path, table.schema) as writer:
            writer.write_table(table, max_chunksize=2)
        return path
    if given.format:
        lines = [given.rows[0], *given.rows[1:][rows]] if chosen == "csv" else given.rows[rows]
    elif chosen == "csv":
        lines = [",".join(map(csv_cell, row)) for row in [given.columns, *given.rows[rows]]]
    else:
        lines = [json.dumps(dict(zip(given.columns, row))) for row in given.rows[rows]]
    path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    return path
