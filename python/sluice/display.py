"""Rows as a table for people: text for a terminal, and HTML for Jupyter.

Every name and value passes through _cell, and in HTML through _tag, so that it stays text.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import html
import itertools
import numbers
import sys
import weakref
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pyarrow

ROWS = 20
_WIDTH = 60  # characters of a cell
_NOTE_WIDTH = 1000
_sql_results: weakref.WeakValueDictionary[int, pyarrow.Table] = weakref.WeakValueDictionary()


def _cell(value: Any, width: int = _WIDTH) -> str:
    text = "null" if value is None else f'"{value}"' if isinstance(value, str) and value in ("", "null") else str(value)
    shown = "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text[:width + 1])
    return shown if len(shown) <= width else shown[:width - 1] + "…"


def _tag(name: str, texts: Iterable[str]) -> str:
    return "".join(f"<{name}>{html.escape(text)}</{name}>" for text in texts)


class Preview:
    """The first rows of a table, which print, and show in Jupyter, as a table."""

    def __init__(self, columns: Sequence[str], rows: Sequence[Sequence[Any]], total: int | None,
                 title: str = "", notes: Sequence[str] = (), drawing: str | None = None) -> None:
        """`total` is None if there may be more rows than these, but their number is unknown.

        `notes` are lines below the table. With the HTML of a `drawing`, the table is folded away below that.
        """
        self._notes = [_cell(note, _NOTE_WIDTH) for note in notes]
        self._drawing = drawing
        self._lines = [[_cell(value) for value in line] for line in (columns, *rows)]
        self._right = [all(row[i] is None or isinstance(row[i], numbers.Number) for row in rows)
                       for i in range(len(columns))]
        count = len(rows) if total is None else total
        counted = f"{count:,} row{'' if count == 1 else 's'}"
        self._footer = title or (f"the first {counted}" if total is None else
                                 counted if total == len(rows) else f"{len(rows):,} of {counted}")

    def __repr__(self) -> str:
        widths = [max(map(len, column)) for column in zip(*self._lines)]
        lines = ["  ".join(text.rjust(width) if right else text.ljust(width)
                           for text, width, right in zip(line, widths, self._right)).rstrip() for line in self._lines]
        return "\n".join([*filter(None, lines), f"({self._footer})", *self._notes])

    def _repr_html_(self) -> str:
        return self.to_html(self._drawing)

    def to_html(self, drawing: str | None = None) -> str:
        """With the HTML of a drawing, the table is folded away below it."""
        head, *rows = self._lines
        body = "".join(f"<tr>{_tag('td', row)}</tr>" for row in rows)
        table = f"<table><thead><tr>{_tag('th', head)}</tr></thead><tbody>{body}</tbody></table>"
        content = (f"{drawing}<details>{_tag('summary', [self._footer])}{table}</details>" if drawing else
                   table + _tag("p", [self._footer]))
        content = (content if head or not self._notes else "") + _tag("p", self._notes)
        # The classes keep MathJax from typesetting what stands between two dollar signs.
        return f'<div class="tex2jax_ignore mathjax_ignore">{content}</div>'


def _values(column: pyarrow.ChunkedArray) -> list[Any]:
    try:
        return list(column.to_pylist())
    except (ValueError, OverflowError):  # Python has no year 0
        return [None if not value.is_valid else value.cast("string").as_py() if column.type.num_fields == 0 else
                str(value.values).replace("\n", "") for value in column]


def of_arrow(table: pyarrow.Table, limit: int, total: int | None) -> Preview:
    return Preview(table.column_names, list(zip(*map(_values, table.slice(0, limit).columns))), total)


def preview(rows: Any, limit: int = ROWS) -> Preview:
    """The first rows of a result, as an object that prints as a table.

    Takes a pyarrow table, a Table, a Result, or a list of dicts or named tuples, such as that of neighbors or log.
    """
    if limit < 0:
        raise ValueError("limit is at least 0")
    if hasattr(rows, "_preview"):
        found: Preview = rows._preview(limit)
        return found
    if hasattr(rows, "column_names"):
        return of_arrow(rows, limit, rows.num_rows)
    if not isinstance(rows, (list, tuple)) or not all(isinstance(row, Mapping) or hasattr(row, "_fields")
                                                      for row in rows[:limit]):
        raise TypeError("preview takes a pyarrow table, a Table, a Result, or a list of dicts or named tuples")
    first = [row._asdict() if hasattr(row, "_asdict") else dict(row) for row in rows[:limit]]
    columns = list(dict.fromkeys(itertools.chain.from_iterable(first)))
    return Preview(columns, [[row.get(name) for name in columns] for row in first], len(rows))


def _html_of_result(table: pyarrow.Table) -> str | None:
    return preview(table)._repr_html_() if id(table) in _sql_results else None


def shown_as_table(table: pyarrow.Table) -> pyarrow.Table:
    """Makes Jupyter show this one table in HTML. A pyarrow.Table takes no attribute, and no subclass can hold rows."""
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    if shell is not None:
        formatter = shell.display_formatter.formatters["text/html"]
        if type(table) not in formatter:  # the user's own comes first
            formatter.for_type(type(table), _html_of_result)
        _sql_results[id(table)] = table
    return table
