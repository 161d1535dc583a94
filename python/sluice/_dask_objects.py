"""Gets back the Python objects that Dask, by default, replaces with their text in the sources of a frame.

A frame is still an expression over its unconverted sources, so the conversion can be left out. That must not change
which rows and values the frame has otherwise. So it is done only if every operation that would see a difference just
passes columns on.
"""

import re
from collections.abc import Collection, Iterator
from typing import Any

import dask.dataframe.dask_expr
import pandas

from .errors import refusal

_dask: Any = dask  # its functions are not typed
_expressions: Any = dask.dataframe.dask_expr
_PASS_COLUMNS_ON = ("Assign", "Concat", "Drop", "Filter", "Partitions", "Projection", "RenameFrame", "Repartition",
                    "ResetIndex", "ToFrame")
_DELAYED = ("DelayedsExpr", "_DelayedExpr")
_RENAME_COLUMNS = ("AddPrefix", "AddSuffix", "ColumnsSetter", "RenameFrame", "RenameSeries", "ToFrame")
# How Python prints a list, an array, a dict or bytes. Unlike JSON, it prefers single quotes.
_PRINTED = re.compile(r"\[[\[ ]*(['\d-].*|\{'.*|(None|True|False|nan)\b.*|[\w.]+\(.*)?\]|\{('.*)?\}|b'.*'", re.DOTALL)


class _ComputesWithText(Exception):
    pass


def _dtypes(expression: Any) -> list[Any]:
    """Those of its columns, and of its index if that has objects."""
    meta = expression._meta
    if not isinstance(meta, (pandas.DataFrame, pandas.Series)):
        return [getattr(meta, "dtype", None)]
    kinds = list(meta.dtypes) if isinstance(meta, pandas.DataFrame) else [meta.dtype]
    if pandas.api.types.is_object_dtype(meta.index):
        kinds.append(meta.index.dtype)
    return kinds


def _unconverted(expression: Any) -> Any:
    """If the expression converts a source that has objects, that source. Otherwise None."""
    if type(expression).__name__ == "ArrowStringConversion":
        source = expression.frame
    elif type(expression).__name__ == "FromPandas" and expression.pyarrow_strings_enabled:
        source = expression.substitute_parameters({"pyarrow_strings_enabled": False})
    else:
        return None
    return source if any(map(pandas.api.types.is_object_dtype, _dtypes(source))) else None


def _restore(expression: Any, restored: dict[str, Any]) -> Any:
    """`restored` has the result for each expression that was visited, by its name."""
    if expression._name in restored:
        return restored[expression._name]
    result = _unconverted(expression)
    if result is None:
        inputs = [(each, _restore(each, restored)) for each in expression.dependencies()]
        changed = {old._name: new for old, new in inputs if old._name != new._name}
        sees_difference = any(_dtypes(old) != _dtypes(new) for old, new in inputs if old._name in changed)
        if sees_difference and type(expression).__name__ not in _PASS_COLUMNS_ON:
            raise _ComputesWithText
        operands = [changed.get(each._name, each) if isinstance(each, _expressions.expr.Expr) else each
                    for each in expression.operands]
        result = type(expression)(*operands) if changed else expression
    restored[expression._name] = result
    return result


def with_objects(frame: Any) -> Any:
    """The frame with the objects of its sources, if they only pass through it. Otherwise the frame itself."""
    try:
        expression = _restore(frame.expr, {})
    except _ComputesWithText:
        return frame
    return frame if expression._name == frame.expr._name else _expressions.new_collection(expression)


def _list_inputs(expression: Any) -> list[Any]:
    """Without delayed values, which have no columns."""
    return [each for each in expression.dependencies() if type(each).__name__ not in _DELAYED]


def _find_origins(expression: Any, source: Any, names: frozenset[Any]) -> frozenset[Any]:
    """The columns of one input of an expression from which these columns of its result may come."""
    kind, own, given = type(expression).__name__, list(expression.columns), list(source.columns)
    if kind in _RENAME_COLUMNS:
        return frozenset(old for old, new in zip(given, own) if new in names) | names.difference(own)
    if kind == "Assign":
        values = dict(zip(expression.operands[1::2], expression.operands[2::2]))
        if source._name == expression.frame._name:
            return names.difference(values)
        is_used = any(getattr(values.get(name), "_name", None) == source._name for name in names)
        return frozenset(given if is_used else ())
    if kind == "Filter" and source._name != expression.frame._name:
        return frozenset()
    inherited = {name for each in _list_inputs(expression) for name in each.columns}
    if names <= inherited:
        return names.intersection(given)
    renamed = frozenset(name for name in given if name in names or name not in own)  # as by the suffixes of a merge
    return renamed | (names - inherited)  # which may come from the index


def _trace(expression: Any, names: frozenset[Any], seen: set[Any]) -> Iterator[tuple[Any, frozenset[Any]]]:
    """The expressions through which these columns have passed, each with the names that they had there."""
    if not names or (expression._name, names) in seen:
        return
    seen.add((expression._name, names))
    yield expression, names
    for source in _list_inputs(expression):
        yield from _trace(source, _find_origins(expression, source, names), seen)


def _find_objects(part: Any) -> list[Any]:
    return [name for name, column in part.items()
            if pandas.api.types.infer_dtype(column) not in ("string", "empty") and column.notna().any()]


def _find_printed(part: Any) -> list[Any]:
    return [name for name, column in part.items()
            if column.notna().any() and all(map(_PRINTED.fullmatch, column.dropna()))]


def _plan_search(expression: Any, names: frozenset[Any]) -> list[Any]:
    """The tasks that list those of the columns that have lost objects in this expression, if it is a source."""
    source, find, has_kind = _unconverted(expression), _find_objects, pandas.api.types.is_object_dtype
    if type(expression).__name__ == "FromGraph":  # it was persisted, so only the text remains
        source, find, has_kind = expression, _find_printed, lambda kind: isinstance(kind, pandas.StringDtype)
    if source is None or source.ndim == 0:
        return []
    frame = _expressions.new_collection(source)
    if source.ndim == 1:
        frame, names = frame.to_frame(), frozenset(frame.to_frame().columns)
    chosen = [name for name, kind in frame.dtypes.items() if name in names and has_kind(kind)]
    return list(map(_dask.delayed(find), frame[chosen].to_delayed())) if chosen else []


def refuse_converted(frame: Any, columns: Collection[Any], client: Any) -> None:
    """Fails if one of these columns of text comes from other objects in a source, which it reads to see that."""
    tasks = [task for step in _trace(frame.expr, frozenset(columns), set()) for task in _plan_search(*step)]
    for names in _dask.compute(*tasks, scheduler=client):
        if names:
            raise refusal("CONSTRAINT_TYPE", "Dask seems to have converted the values of a column to text",
                          'call dask.config.set({"dataframe.convert-string": False}) before creating the frame',
                          text=f"column {names[0]}: Dask seems to have converted its values to text")
