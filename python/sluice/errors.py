"""Exceptions, made from the library's errors or from the error documents of the command."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Iterator

from ._library import ffi, lib, string
from ._values import Document
from .results import Conflict

if TYPE_CHECKING:
    import pyarrow

_TRUTHS = {lib.SLUICE_FALSE: False, lib.SLUICE_TRUE: True, lib.SLUICE_UNKNOWN: None}


class SluiceError(Exception):
    """A failed operation.

    `code` is a name such as "KEY_CONFLICT". `text` and `hint` are for people; `message` has no names or values and may
    be logged. `committed` and `acknowledged` are None when unknown. `report` is what verify or merge found.
    """

    def __init__(self, err: Document) -> None:
        self.code: str = err["code"]
        self.message: str = err["message"]
        status = getattr(lib, "SLUICE_" + self.code)
        spelled = ffi.new("sluice_error *", {"code": status})
        spelled.text = (err.get("text") or self.message).encode()[:len(spelled.text) - 1]
        spelled.hint = (err.get("hint") or "").encode()[:len(spelled.hint) - 1]
        lib.sluice_error_spell(spelled, lib.SLUICE_SPELL_PYTHON)
        self.text: str = string(spelled.text)
        self.hint: str = string(spelled.hint)
        self.committed: bool | None = err.get("committed")
        self.acknowledged: bool | None = err.get("acknowledged")
        self.operation_id: str | None = err.get("operation_id") or None
        self.commit_id: str | None = err.get("commit_id") or None
        self.phase: str = err.get("phase") or "none"
        self.retryable: bool = lib.sluice_status_retryable(status)
        self.action: str = string(lib.sluice_action_name(lib.sluice_status_action(status)))
        self.details: Document = err.get("details") or {}
        self.report: Document = {}
        head, *excerpt = self.text.rsplit("\n", 2 if "class" in self.details and "line" in self.details else 0)
        super().__init__("\n".join([f"{head} ({self.code})" + (f"; {self.hint}" if self.hint else ""), *excerpt]))

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickled, (type(self), self.args), self.__dict__


def _unpickled(kind: type[SluiceError], args: tuple[Any, ...]) -> SluiceError:
    return kind.__new__(kind, *args)


class MergeConflict(SluiceError):
    """Both branches changed the same objects, listed in `conflicts`. Nothing was committed."""

    conflicts: list[Conflict] = []


class GapError(SluiceError):
    """The history that a feed needs has expired. Start again with a scan, and a feed from that scan's commit."""


def from_document(err: Document) -> SluiceError:
    if err["code"] == "MERGE_CONFLICT":
        return MergeConflict(err)
    return GapError(err) if (err.get("details") or {}).get("gap") else SluiceError(err)


def from_c(err: Any) -> SluiceError:
    return from_document({
        **{name: string(getattr(err, name)) for name in ("message", "text", "hint", "operation_id", "commit_id")},
        "code": string(lib.sluice_status_name(err.code)), "phase": string(lib.sluice_phase_name(err.phase)),
        "committed": _TRUTHS[err.committed], "acknowledged": _TRUTHS[err.acknowledged],
        "details": json.loads(string(err.details) or "{}")})


def batches(reader: pyarrow.RecordBatchReader) -> Iterator[pyarrow.RecordBatch]:
    """Reads a scan. Arrow passes on only the text of a stream's error, "TEXT (CODE); HINT", so it is parsed here."""
    try:
        yield from reader
    except (OSError, MemoryError) as error:
        found = re.fullmatch(r"(.*) \(([A-Z_]+)\)(?:; (.*))?", str(error), re.DOTALL)
        if not found or not hasattr(lib, "SLUICE_" + found[2]):
            raise
        raise refusal(found[2], "a scan failed", found[3] or "", found[1]) from None


def refusal(code: str, message: str, hint: str = "", text: str = "") -> SluiceError:
    """An error that the package finds before anything is written."""
    return SluiceError({"code": code, "message": message, "text": text, "hint": hint, "committed": False,
                        "acknowledged": False})
