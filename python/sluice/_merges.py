"""What merge, undo, pull and push share: their rules and pairs, and the conflicts of their errors."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Unpack

from ._arguments import MergeOptions
from ._operation import Operation, strict_fields
from ._values import Document, choice
from .errors import MergeConflict
from .results import Conflict

if TYPE_CHECKING:
    from .graph import Graph


def rule_texts(rules: Mapping[str, str | None]) -> list[str]:
    if not isinstance(rules, Mapping):
        raise TypeError('rules must map properties to rules, such as {"mentions": "sum"}')
    return [f"{subject}={'none' if rule is None else rule}" for subject, rule in rules.items()]


def run_merge(graph: Graph, name: str, on_conflict: str | None, pair: str | Iterable[str],
              rules: Mapping[str, str] | None, **request: Any) -> Operation:
    if on_conflict is not None:
        request["on_conflict"] = choice(on_conflict, ("fail", "ours", "theirs", "ours-value", "theirs-value"))
    try:
        done = graph._run(name, pair=[pair] if isinstance(pair, str) else list(pair) or None,
                          rule=rule_texts(rules) if rules else None, **request)
    except MergeConflict as error:
        error.conflicts = []
        for each in error.report.get("conflicts", ()):
            conflict = Conflict(*map(each.get, Conflict._fields))
            conflict.values = each["values"]
            error.conflicts.append(conflict)
        error.by_property = {each["property"]: each["conflicts"] for each in error.report.get("by_property", ())}
        raise
    done.log_warnings("sluice.merge")
    return done


def exchange(graph: Graph, name: str, request: Document, **options: Unpack[MergeOptions]) -> Document:
    """Runs pull or push. An option that has its default is not sent, since a replica refuses those of a merge."""
    if unknown := options.keys() - MergeOptions.__annotations__.keys():
        raise TypeError(f"{name}() got an unexpected keyword argument {min(unknown)!r}")
    return run_merge(graph, name, options.get("on_conflict"), options.get("pair", ()), options.get("rules"), **request,
                     workers=options.get("workers"), memory=options.get("memory"), progress=options.get("progress"),
                     dry_run=bool(options.get("dry_run")) or None, keep_apart=bool(options.get("keep_apart")) or None,
                     **strict_fields(options.get("strict", True), options.get("allow", ()))).document
