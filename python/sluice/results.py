"""What the calls of the package give back: plain values, which hold nothing of the library."""

from __future__ import annotations

import dataclasses
import datetime
from typing import Any, Dict, List, NamedTuple, Optional, Tuple


class CodedWarning(NamedTuple):
    """A warning of a write. `allow` takes its code. Its risk is "misread", "united", "dropped" or "advice"."""

    code: str
    risk: str
    text: str


class _ReceiptFields(NamedTuple):
    commit: Optional[str]
    operation: Optional[str]
    generation: int
    index: int  # type: ignore[assignment]  # not tuple's
    time: datetime.datetime
    inserted: int
    updated: int
    deleted: int
    skipped: int
    repeated: bool
    acknowledged: bool
    restarts: int


class Receipt(_ReceiptFields):
    """What a write did. commit is None when there was nothing to do.

    `coded_warnings` has the warnings of a load, merge, undo, revert or change of schema. It is not part of the tuple."""

    coded_warnings: Tuple[CodedWarning, ...] = ()


class Commit(NamedTuple):
    """A commit of a branch's history."""

    commit: str
    parents: Tuple[str, ...]
    operation: Optional[str]
    generation: int
    index: int  # type: ignore[assignment]  # not tuple's
    time: datetime.datetime
    kind: str
    actor: str
    message: Optional[str]
    inserted: int
    updated: int
    deleted: int


class _MergeFields(NamedTuple):
    outcome: str
    receipt: Receipt
    source_deleted: bool


class MergeReceipt(_MergeFields):
    """What a merge did: outcome "merged", "fast-forward" or "up-to-date" (then there is no commit).

    `settled` counts the values that merge rules decided. It is not part of the tuple, which programs unpack."""

    settled: int = 0

    @property
    def coded_warnings(self) -> Tuple[CodedWarning, ...]:
        """Those of its receipt."""
        return self.receipt.coded_warnings


class Difference(NamedTuple):
    """How one type differs between two states. schema is "added", "dropped", "replaced" (both), "changed" or None."""

    inserted: int
    updated: int
    deleted: int
    schema: Optional[str]


class _ConflictFields(NamedTuple):
    kind: str
    type: Optional[str]
    key: Any
    property: Optional[str]
    text: Optional[str]
    ours: Optional[str]
    theirs: Optional[str]


class Conflict(_ConflictFields):
    """What stood in the way of a merge; `ours` and `theirs` are the commits that last wrote it.

    `values` maps "base", "ours" and "theirs" to each side's value. It is not part of the tuple, which programs unpack."""

    values: Dict[str, Any] = {}


class _ChangeFields(NamedTuple):
    change: str
    type: Optional[str]
    name: Dict[str, Any]
    before: Optional[Dict[str, Any]]
    after: Optional[Dict[str, Any]]
    commit: Optional[str] = None
    generation: int = 0
    index: int = 0  # type: ignore[assignment]
    time: Optional[datetime.datetime] = None
    operation: Optional[str] = None
    kind: Optional[str] = None
    cursor: Optional[str] = None


class Change(_ChangeFields):
    """A change between two states, or (with what comes behind `after`) of a commit of a feed.

    change is "insert", "update" (before and after hold the properties that changed), "delete", and in feeds "schema" and "commit" (behind
    all changes of one). name is what a row is known by: {"key": 7}; of an edge {"from": 7, "to": 8}.
    Of a schema change that renames, it is {"renamed_from": {"types": {new: old}, "properties": {type: {new: old}}}}.

    If a generated key has a part in `name`, `caption` names the row for people, as in (:Person {name: "Ada"}). It is not part of
    the tuple.
    """

    caption: Optional[str] = None


class Checkpoint(NamedTuple):
    """A name for a commit, which then stays."""

    name: str
    commit: str
    generation: int
    index: int  # type: ignore[assignment]  # not tuple's
    time: datetime.datetime


class Reject(NamedTuple):
    """A row that a load left out."""

    input: str
    line: int
    code: str
    text: str


class Collected(NamedTuple):
    """What gc removed, or in a dry run would."""

    files: int
    bytes: int
    generations: int


class Copied(NamedTuple):
    """What a backup did: copied files, those that were there, those that went."""

    first: bool
    branches: int
    files: int
    bytes: int
    reused_files: int
    reused_bytes: int
    removed_files: int


class Finding(NamedTuple):
    """What salvage lost, or guessed."""

    lost: bool
    object: str
    what: str


class Salvaged(NamedTuple):
    """What salvage made: rows of the type in the new graph, and what became of the others."""

    rows: int
    whole: bool
    lost_rows: Optional[int]
    rejected: int
    doubled: int
    generation: Optional[int]
    older: bool
    deletions_unknown: bool
    findings: List[Finding]


class Branch(NamedTuple):
    """A branch; name None, or head None: its records cannot be read."""

    name: Optional[str]
    head: Optional[str]
    generation: int
    time: Optional[datetime.datetime]


class _NeighborFields(NamedTuple):
    type: str
    key: Any
    depth: int


class Neighbor(_NeighborFields):
    """A node that was reached, and over how many edges. `properties`, not part of the tuple, has the requested columns.

    If its key is generated, `caption` names it for people, as in (:Person {name: "Ada"}). That is not part of the tuple either."""

    properties: Optional[Dict[str, Any]] = None
    caption: Optional[str] = None


@dataclasses.dataclass(init=False, repr=False, eq=False)
class NeighborWithColumns(Neighbor):  # type: ignore[misc]
    """Still unpacks into three values. It is also a dataclass, from which pandas takes all four fields."""

    type: str
    key: Any
    depth: int
    properties: Optional[Dict[str, Any]] = None
    ndim = 0  # one record, as numpy has it; pandas 3.1 would otherwise read it as a sequence of three

    def _asdict(self) -> Dict[str, Any]:
        return {**super()._asdict(), "properties": self.properties}

    def __repr__(self) -> str:
        return f"Neighbor({', '.join(f'{name}={value!r}' for name, value in self._asdict().items())})"


class _HopFields(NamedTuple):
    type: str
    key: Any
    depth: int
    edge: Optional[str]
    direction: Optional[str]
    properties: Optional[Dict[str, Any]]


class Hop(_HopFields):
    """A node of a path, with the edge that led there and its direction ("out" or "in"); both None at the start.

    `caption` is as in Neighbor, and not part of the tuple."""

    caption: Optional[str] = None

    @property
    def cost(self) -> float:
        """The sum of the weights up to this node; without `weight`, its depth. It is not part of the tuple."""
        return float(self.depth)


@dataclasses.dataclass(init=False, eq=False)
class WeightedHop(Hop):  # type: ignore[misc]
    """Still unpacks into six values. Like NeighborWithColumns, it gives pandas one more."""

    type: str
    key: Any
    depth: int
    edge: Optional[str]
    direction: Optional[str]
    properties: Optional[Dict[str, Any]]
    cost: float = 0.0
    ndim = 0

    @classmethod
    def _of(cls, line: Dict[str, Any]) -> Hop:
        hop = cls._make(map(line.get, cls._fields))
        hop.cost = float(line["cost"])
        return hop

    def _replace(self, **changes: Any) -> Any:
        return self._of({**super()._replace(**changes)._asdict(), "cost": self.cost})

    def _asdict(self) -> Dict[str, Any]:
        return {**super()._asdict(), "cost": self.cost}
