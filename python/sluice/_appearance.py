"""The captions, colors and sizes of a drawing's nodes, by the explorer's rules (appearance.js and values.js).

Each follows a field: a column of the result, or else a property of that name. Nothing here is HTML.
"""

import collections
import contextlib
import json
import math
import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from .elements import Node

COLORS = ("#0f8b8d", "#d9711a", "#7a5cc7", "#c2417c", "#3d7dd8", "#5f8c18", "#a9801a", "#c9473f", "#4c6a87", "#8d5a3b")
GREY = "#a5b1c0"
_RAMP = ("#e9c13c", "#86b84a", "#2a9d8f", "#33689e", "#6a3d9a")
_RADIUS_MIN, _RADIUS_MAX = 6, 20
_OPAQUE = re.compile(r"[\W\d_]*|(0x)?[\da-f-]{16,}", re.I)  # a number, a UUID or a digest


class Key(NamedTuple):
    """An entry of the legend; without a color, a title."""

    value: Any
    color: str = ""
    mark: str = "●"


def _readable(value: Any) -> bool:
    return isinstance(value, str) and not _OPAQUE.fullmatch(value)


def _named(properties: dict[str, Any], *patterns: str) -> list[Any]:
    return [value for pattern in patterns for name, value in properties.items() if re.search(pattern, name, re.I)]


def default_caption(node: Node) -> Any:
    key = node.id.partition(":")[2]
    with contextlib.suppress(ValueError):  # a node without a key has no JSON there before its commit
        key = json.loads(key)
    filled = {name: value for name, value in node.properties.items() if value != ""}
    strings = [value for value in filled.values() if isinstance(value, str)]
    texts = {name: value for name, value in filled.items() if _readable(value)}
    keyed = isinstance(key, list) or key in node.properties.values() or str(key) in strings
    return [*_named(filled, "^name$"),
            *map(" ".join, zip(_named(texts, "^(first|given).?name$"), _named(texts, "^(last|family|sur).?name$"))),
            *_named(filled, "^title$", "^label$", "^caption$"),
            *_named(texts, "name$"),
            *([key] if keyed and any(map(_readable, key if isinstance(key, list) else [key])) else []),
            *_named(texts, "^(code|symbol)$", "(title|subject|summary|desc|description|text|content)$", ""),
            *([] if keyed else strings), key][0]


def records(nodes: Iterable[Node], columns: Sequence[str], rows: Sequence[Sequence[Any]]) -> list[dict[str, Any]]:
    """Each node's fields. A column describes the nearest node to its left, or else the first. The first row counts."""
    fields = {node.id: dict(node.properties) for node in nodes}
    owners = [i for i in range(len(columns)) if any(isinstance(row[i], Node) for row in rows)]
    for i, column in enumerate(columns):
        if owners and i not in owners:
            owner = max((each for each in owners if each < i), default=owners[0])
            for row in reversed(rows):
                if isinstance(row[owner], Node):
                    fields[row[owner].id][column] = row[i]
    return list(fields.values())


def is_number(value: Any) -> bool:
    return type(value) in (int, float) and math.isfinite(value)


def _scale(values: list[Any], marks: Iterable[float]) -> tuple[list[float | None], list[str]]:
    """Each value's place from 0 to 1 between the least and greatest number, and the numbers at the places `marks`."""
    low, high = min(filter(is_number, values)), max(filter(is_number, values))
    parts = [(value / 2 - low / 2) / (high / 2 - low / 2 or 1) if is_number(value) else None for value in values]
    numbers = [low * (1 - mark) + high * mark for mark in marks]
    return parts, [format(number, ".0f" if 1000 <= abs(number) < 1e21 else ".4g") for number in numbers]


def color_by(field: str, values: list[Any]) -> tuple[list[str], list[Key]]:
    present = {repr(value): value for value in values if value is not None}
    distinct, steps = present.values(), len(_RAMP)
    if (len(present) > 1 and all(map(is_number, distinct))
            and (len(present) > len(COLORS) or any(value % 1 for value in distinct))
            and not re.search("community|component|cluster|group", field, re.I)):
        parts, bounds = _scale(values, (i / steps for i in range(steps)))
        colors = [GREY if part is None else _RAMP[min(int(part * steps), steps - 1)] for part in parts]
        keys = [Key(f"≥ {bound}", color) for bound, color in zip(bounds, _RAMP)]
    else:
        tally = collections.Counter(repr(value) for value in values if value is not None)
        chosen = {text: color for (text, _), color in zip(tally.most_common(), COLORS)}
        colors = [chosen.get(repr(value), GREY) for value in values]
        keys = [Key(present[text], color) for text, color in chosen.items()]
    return colors, [Key(field), *keys, *([Key("(other)", GREY)] if GREY in colors else [])]


def size_by(field: str, values: list[Any]) -> tuple[list[float], list[Key]]:
    """The radii. The area grows linearly with the value."""
    if not any(map(is_number, values)):
        raise ValueError(f"`size` needs numbers, but {field!r} has none; return it as a column, with toFloat()")
    parts, (low, high) = _scale(values, (0, 1))
    radii = [math.sqrt(_RADIUS_MIN**2 + (part or 0) * (_RADIUS_MAX**2 - _RADIUS_MIN**2)) for part in parts]
    return radii, [Key(field), Key(low, GREY, "•"), *([Key(high, GREY, "⬤")] if any(parts) else [])]
