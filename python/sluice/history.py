"""The results of Graph.history: plain values, made from the documents of the operation."""

import datetime
from typing import Any, NamedTuple

from ._values import Document
from .feed import row_name


class RowChange(NamedTuple):
    """What one commit did to a row. `name`, `before` and `after` are as in a Change, but an insert or a delete
    omits nulls.

    `change` is "insert", "update", "delete", or "schema" if the row's properties were only added, dropped, converted
    or renamed. `renamed_from` maps new names to old ones. A last entry "expired" has no row: `gc` has expired the
    changes of its commit and of all earlier ones.
    """

    change: str
    type: str | None
    name: dict[str, Any]
    before: dict[str, Any] | None
    after: dict[str, Any] | None
    renamed_from: dict[str, str]
    commit: str
    generation: int
    time: datetime.datetime
    kind: str
    actor: str
    message: str | None


class Blame(NamedTuple):
    """A property of a row, with the commit that last changed its value.

    If that change has expired, `commit` and its details are None, and `unchanged_since` is the oldest retained commit.
    """

    type: str
    name: dict[str, Any]
    property: str
    value: Any
    commit: str | None
    generation: int | None
    time: datetime.datetime | None
    kind: str | None
    actor: str | None
    message: str | None
    unchanged_since: str | None


def row_change_from_json(line: Document) -> RowChange:
    renamed = line.pop("renamed_from", {})
    return RowChange(line["change"], line.get("type"), row_name(line), line.get("before"), line.get("after"), renamed,
                     line["commit"], line["generation"], datetime.datetime.fromisoformat(line["time"]), line["kind"],
                     line["actor"], line["message"])


def blame_from_json(line: Document) -> Blame:
    time = datetime.datetime.fromisoformat(line["time"]) if line["commit"] else None
    return Blame(line["type"], row_name(line), line["property"], line["value"], line["commit"], line.get("generation"),
                 time, line.get("kind"), line.get("actor"), line.get("message"), line.get("unchanged_since"))
