"""Gets back the Python objects that Dask, by default, replaces with their text in the sources of a frame.

A frame is still an expression over its unconverted sources, so the conversion can be left out. That must not change
which rows and values the frame has otherwise. So it is done only if every operation that would see a difference just
passes columns on.
"""

from collections.abc import Collection
from typing import Any

import dask.dataframe.dask_expr
import pandas

from .errors import refusal

_dask: Any = dask  # its functions are not typed
_expressions: Any = dask.dataframe.dask_expr
_PASS_COLUMNS_ON = ("Assign", "Concat", "Drop", "Filter", "Partitions", "Projection", "RenameFrame", "Repartition",
                    "ResetIndex", "ToFrame")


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


def _find_objects(part: Any) -> list[Any]:
    return [name for name, column in part.items()
            if pandas.api.types.infer_dtype(column) not in ("string", "empty") and column.notna().any()]


def refuse_converted(frame: Any, columns: Collection[Any], client: Any) -> None:
    """Fails if one of these columns of text has other objects in a source of the frame, which it reads to see that."""
    tasks: list[Any] = []
    for source in map(_unconverted, frame.expr.walk() if columns else ()):
        if source is None or source.ndim != 2:
            continue
        names = [name for name, kind in source._meta.dtypes.items()
                 if name in columns and pandas.api.types.is_object_dtype(kind)]
        if names:
            tasks += map(_dask.delayed(_find_objects), _expressions.new_collection(source)[names].to_delayed())
    for names in _dask.compute(*tasks, scheduler=client):
        if names:
            raise refusal("CONSTRAINT_TYPE", "Dask has converted the values of a column to text",
                          'call dask.config.set({"dataframe.convert-string": False}) before creating the frame',
                          text=f"column {names[0]}: Dask has converted its values to text")
