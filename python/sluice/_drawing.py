"""The nodes and relationships of a small result as SVG, for Jupyter.

The drawing has no script, link or id, so it loads nothing and any number can share a page. Names and values enter it
only through _text. Points are complex numbers.
"""

import cmath
import collections
import html
import itertools
import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from ._appearance import COLORS, GREY, Key, color_by, default_caption, is_number, records, size_by
from .display import _cell
from .elements import Node, Path, Relationship

ROWS_MAX = EDGES_MAX = 300
NODES_MAX = 100
_LABELLED_EDGES = 12
_LENGTH = 110.0  # of an edge, ideally
_RADIUS = 11.0
_STEPS = 120
_WIDTH = 760


def _elements(values: Iterable[Any]) -> Iterator[Node | Relationship]:
    for value in values:
        if isinstance(value, (Node, Relationship)):
            yield value
        elif isinstance(value, Path):
            yield from _elements([value.nodes, value.relationships])
        elif isinstance(value, (list, tuple, dict)):
            yield from _elements(value.values() if isinstance(value, dict) else value)


def _text(value: Any, width: int = 60) -> str:
    text = _cell(value)
    return html.escape(text if len(text) <= width else text[:width - 1] + "…")


def _kind(node: Node) -> str:
    return ":".join(node.labels) or node.id.partition(":")[0]


def _tooltip(element: Node | Relationship) -> str:
    lines = [f"{_text(name)}: {_text(value)}" for name, value in list(element.properties.items())[:20]]
    return "<title>" + "\n".join([_text(element.id), *lines]) + "</title>"


def _lay_out(count: int, links: set[tuple[int, int]]) -> list[complex]:
    """Fruchterman and Reingold's layout, from a spiral. Gravity keeps components together, and the drawing wide."""
    points = [cmath.rect(_LENGTH * math.sqrt(i), 2.4 * i) for i in range(count)]
    for step in range(_STEPS):
        forces = [-complex(0.3 * point.real, 0.8 * point.imag) * (1 + abs(point) / _LENGTH) for point in points]
        for i, point in enumerate(points):
            for j in range(i):
                push = 0.6 * _LENGTH**2 / ((point - points[j]).conjugate() or 1)
                forces[i] += push
                forces[j] -= push
        for i, j in links:
            pull = (points[j] - points[i]) * abs(points[j] - points[i]) / _LENGTH
            forces[i] += pull
            forces[j] -= pull
        limit = _LENGTH * (1 - step / _STEPS) ** 2
        points = [point + force * min(0.2, limit / (abs(force) or 1)) for point, force in zip(points, forces)]
    return points


def _xy(*points: complex) -> str:
    return " ".join(f"{point.real:.1f},{point.imag:.1f}" for point in points)


def _label(at: complex, text: str, size: int) -> str:
    return f'<text x="{at.real:.1f}" y="{at.imag:.1f}" font-size="{size}">{text}</text>'


def _edge(edge: Relationship, start: complex, end: complex, bend: float, radius: float, color: str,
          labelled: bool) -> str:
    """A cubic curve with an arrowhead. `bend` tells the edges between two nodes apart."""
    if edge.start == edge.end:
        controls = [start + cmath.rect(70, side + bend - math.pi / 2) for side in (-0.5, 0.5)]
    else:
        aside = cmath.rect(30 * bend, cmath.phase(end - start) + math.pi / 2)
        controls = [start + (end - start) * part + aside for part in (0.3, 0.7)]
    back = cmath.rect(1, cmath.phase(controls[1] - end))
    tip = end + back * (radius + 1)
    middle = (start + 3 * sum(controls) + tip) / 8
    return (f'<g>{_tooltip(edge)}<path d="M{_xy(start)} C{_xy(*controls, tip)}" '
            f'fill="none" stroke="{color}" opacity="0.6"/>'
            f'<polygon points="{_xy(tip, tip + back * (8 + 3.5j), tip + back * (8 - 3.5j))}" fill="{color}"/>'
            f'{_label(middle - 3j, _text(edge.type, 18), 9) if labelled else ""}</g>')


def _key(key: Key) -> str:
    text = _text(key.value)
    return f'<span style="color:{key.color}">{key.mark}</span>\xa0{text}' if key.color else f"<b>{text}</b>"


def draw(columns: Sequence[str], rows: Sequence[Sequence[Any]], caption: str | None = None, color: str | None = None,
         size: str | None = None) -> str | None:
    """HTML with the drawing and its legend; None if there is nothing to draw, or too much."""
    elements = list(_elements(rows)) if len(rows) <= ROWS_MAX else []
    edges = list({each.id: each for each in elements if isinstance(each, Relationship)}.values())
    nodes = {end: Node(end, [], {}) for edge in edges for end in (edge.start, edge.end)}  # the result may lack them
    nodes.update((each.id, each) for each in elements if isinstance(each, Node))
    if not 0 < len(nodes) <= NODES_MAX or len(edges) > EDGES_MAX:
        return None
    fields = records(nodes.values(), columns, rows)
    known = {name for record in fields for name in record}
    for field in (caption, color, size):
        if field and field not in known:
            raise ValueError(f"no node has a property or column {field!r}; choose one of {sorted(known)}")
    if color is None:  # the columns of the algo procedures
        color = next((name for name in ("community", "component") if name in columns and name in known), None)
    if size is None and "score" in columns and any(is_number(record.get("score")) for record in fields):
        size = "score"
    numbers = {id: number for number, id in enumerate(nodes)}
    between = collections.defaultdict(list)
    for edge in edges:
        first, second = sorted((numbers[edge.start], numbers[edge.end]))
        between[first, second].append(edge)
    points = dict(zip(nodes, _lay_out(len(nodes), set(between))))
    kinds = [*(("●", _kind(node)) for node in nodes.values()), *(("→", edge.type) for edge in edges)]
    colors = dict(zip(dict.fromkeys(kinds), itertools.cycle([GREY] if color else COLORS)))
    fills, color_keys = color_by(color, [record.get(color) for record in fields]) if color else (
        [colors[kind] for kind in kinds[:len(nodes)]], [Key(name, each, mark) for (mark, name), each in colors.items()])
    radii, size_keys = size_by(size, [record.get(size) for record in fields]) if size else ([_RADIUS] * len(nodes), [])
    shapes = [_edge(edge, points[edge.start], points[edge.end],
                    (i - (len(group) - 1) / 2) * (1 if numbers[edge.start] == first else -1),
                    radii[numbers[edge.end]], colors["→", edge.type], len(edges) <= _LABELLED_EDGES)
              for (first, _), group in between.items() for i, edge in enumerate(group)]
    labels = []  # last, so that no node covers one
    for node, at, record, fill, radius in zip(nodes.values(), points.values(), fields, fills, radii):
        text = record.get(caption) if caption else None
        shapes.append(f'<g>{_tooltip(node)}<circle cx="{at.real:.1f}" cy="{at.imag:.1f}" r="{radius:.3g}" '
                      f'fill="{fill}"/></g>')
        labels.append(_label(at + (radius + 13) * 1j, _text(default_caption(node) if text is None else text, 20), 12))
    xs, ys = [at.real for at in points.values()], [at.imag for at in points.values()]
    width, height = max(xs) - min(xs) + 170, max(ys) - min(ys) + 110
    legend = "\u2003".join(map(_key, color_keys + size_keys))
    return (f'<svg role="img" aria-label="nodes: {len(nodes)}, relationships: {len(edges)}" '
            f'viewBox="{min(xs) - 85:.0f} {min(ys) - 65:.0f} {width:.0f} {height:.0f}" '
            f'width="{min(width, _WIDTH):.0f}" style="max-width:100%;height:auto" font-family="sans-serif" '
            f'text-anchor="middle" fill="currentColor">{"".join(shapes + labels)}</svg><p>{legend}</p>')
