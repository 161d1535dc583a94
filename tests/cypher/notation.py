"""Values in the TCK's notation, and a normal form in which they compare with results."""

import math
import re
from typing import Any

import support.package  # noqa: F401

import sluice

TOKEN = re.compile(r"""'(?:\\.|[^'\\])*'|`[^`]*`|-?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?|-?\w+|->|<-|\S""", re.DOTALL)
WORDS = {"null": None, "true": True, "false": False, "NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}


class Parser:
    def __init__(self, text: str) -> None:
        self.tokens: list[str] = TOKEN.findall(text)[::-1]

    def take(self, token: str) -> bool:
        found = self.tokens[-1:] == [token]
        if found:
            self.tokens.pop()
        return found

    def name(self) -> str:
        return self.tokens.pop().strip("`")

    def element(self, end: str) -> tuple[list[str], dict[str, Any]]:
        names = []
        while self.take(":"):
            names.append(self.name())
        properties = self.value() if self.tokens[-1] == "{" else {}
        assert self.take(end)
        return names, properties

    def path(self) -> Any:
        nodes, relationships = [self.value()], []
        while not self.take(">"):
            backward = self.tokens.pop() == "<-"
            relationship = self.value()
            assert self.take("-" if backward else "->")
            nodes.append(self.value())
            nodes[-1].id = str(len(nodes))
            relationship.start = nodes[-1 if backward else -2].id
            relationships.append(relationship)
        return sluice.Path(tuple(nodes), tuple(relationships))

    def value(self) -> Any:
        token = self.tokens.pop()
        if token == "(":
            return sluice.Node("", *self.element(")"))
        if token == "[" and self.tokens[-1] == ":":
            (name,), properties = self.element("]")
            return sluice.Relationship("", name, "", "", properties)
        if token == "<":
            return self.path()
        if token in ("[", "{"):
            items: list[Any] = []
            while not self.take("]" if token == "[" else "}"):
                assert not items or self.take(",")
                items.append(self.value() if token == "[" else (self.name(), self.take(":") and self.value()))
            return items if token == "[" else dict(items)
        if token[0] == "'":
            return re.sub(r"\\(.)", lambda match: ESCAPES.get(match[1], match[1]), token[1:-1])
        return WORDS[token] if token in WORDS else int(token) if token.lstrip("-").isdigit() else float(token)


def parse(text: str) -> Any:
    parser = Parser(text)
    value = parser.value()
    assert not parser.tokens, text
    return value


def normal(value: Any, sort_lists: bool = False) -> str:
    """Text that is equal for values that the TCK counts as the same. It writes temporal values as strings."""
    if isinstance(value, (list, tuple)):
        items = [normal(item, sort_lists) for item in value]
        return f"[{', '.join(sorted(items) if sort_lists else items)}]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {normal(value[name], sort_lists)}" for name in sorted(value)) + "}"
    if isinstance(value, sluice.Node):
        return f"({':'.join(['', *sorted(value.labels)])} {normal(value.properties, sort_lists)})"
    if isinstance(value, sluice.Relationship):
        return f"[:{value.type} {normal(value.properties, sort_lists)}]"
    if isinstance(value, sluice.Path):
        steps = [
            ("-{}->{}" if relationship.start == before.id else "<-{}-{}").format(normal(relationship), normal(after))
            for before, relationship, after in zip(value.nodes, value.relationships, value.nodes[1:])
        ]
        return f"<{normal(value.nodes[0])}{''.join(steps)}>"
    if isinstance(value, float):
        return repr(value + 0.0)  # -0.0 equals 0.0
    return repr(str(value) if hasattr(value, "kind") or isinstance(value, sluice.Point) else value)
