"""Exceptions, made from the library's errors or from the error documents of the command."""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import errno
import json
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from ._library import ffi, lib, missing, string
from ._values import Document
from .results import Conflict

if TYPE_CHECKING:
    import pyarrow

_TRUTHS = {lib.SLUICE_FALSE: False, lib.SLUICE_TRUE: True, lib.SLUICE_UNKNOWN: None}

# Whether each code is retryable, and its action, as in sluice/error.h. A test compares the two.
_CODES = {code: advice for advice, codes in {
    (True, "retry"): "WRITE_CONFLICT WRITER_BUSY REBASE_EXHAUSTED LIVE_WRITER_CONTENTION QUEUE_FULL INPUT_CHANGED "
                     "TIMEOUT",
    (True, "refresh"): "READ_SET_CHANGED",
    (True, "fix"): "NO_SPACE QUOTA",
    (True, "none"): "CANCELLED",
    (False, "fix"): "MERGE_CONFLICT KEY_CONFLICT CONSTRAINT_TYPE CONSTRAINT_NULL CONSTRAINT_UNIQUE CONSTRAINT_ENDPOINT "
                    "CONSTRAINT_CARDINALITY CONSTRAINT_CHECK INPUT_SYNTAX UNSUPPORTED_FILESYSTEM UNSUPPORTED_FORMAT "
                    "NOT_FOUND ALREADY_EXISTS IDEMPOTENCY_CONFLICT RESOURCE_LIMIT USAGE INVALID_NAME PERMISSION",
    (False, "recover"): "RECOVERY_REQUIRED SUSPECT FENCED CORRUPT",
    (False, "none"): "IO INTERNAL",
}.items() for code in codes.split()}


def _spelled(code: str, text: str, hint: str) -> tuple[str, str]:
    """With arguments in place of the command's flags. Over HTTP the host has done that already."""
    if missing or code not in _CODES:
        return text, hint
    err = ffi.new("sluice_error *", {"code": getattr(lib, "SLUICE_" + code)})
    err.text, err.hint = text.encode()[:len(err.text) - 1], hint.encode()[:len(err.hint) - 1]
    lib.sluice_error_spell(err, lib.SLUICE_SPELL_PYTHON)
    return string(err.text), string(err.hint)


class SluiceError(Exception):
    """A failed operation.

    `code` is a name such as "KEY_CONFLICT". `text` and `hint` are for people; `message` has no names or values and may
    be logged. `committed` and `acknowledged` are None when unknown. `report` is what verify, merge or undo found.
    `reason` is a name such as "no_branch" that distinguishes errors with the same code, or None.
    """

    def __init__(self, err: Document) -> None:
        self.code: str = err["code"]
        self.reason: str | None = err.get("reason")
        self.message: str = err["message"]
        text, hint = _spelled(self.code, err.get("text") or self.message, err.get("hint") or "")
        retryable, action = _CODES.get(self.code) or (bool(err.get("retryable")), err.get("action", "none"))
        self.text: str = text
        self.hint: str = hint
        self.committed: bool | None = err.get("committed")
        self.acknowledged: bool | None = err.get("acknowledged")
        self.operation_id: str | None = err.get("operation_id") or None
        self.commit_id: str | None = err.get("commit_id") or None
        self.phase: str = err.get("phase") or "none"
        self.retryable: bool = retryable
        self.action: str = action
        self.details: Document = dict(err.get("details") or {})
        self._unchecked = self.details.pop("looked_up", None) is False  # until admit_doubt()
        self.report: Document = {}
        advise(self, idempotent=False)
        head, *excerpt = self.text.rsplit("\n", 2 if "class" in self.details and "line" in self.details else 0)
        super().__init__("\n".join([f"{head} ({self.code})" + (f"; {self.hint}" if self.hint else ""), *excerpt]))

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickled, (type(self), self.args), self.__dict__


def advise(error: SluiceError, idempotent: bool) -> None:
    """Applies the rule of ops/advice.c. A host cannot tell whether the caller or this package chose an id."""
    fenced = error.code == "FENCED"
    unanswered = error.committed is None or error.reason in ("response_lost", "output_incomplete")
    if (error.details.get("connected") is False or error.details.get("copied") is False
          or (fenced and ("role" in error.details or error.reason == "lease_lost"))
          or (error.code in ("IO", "INTERNAL") and unanswered)):
        error.retryable = idempotent or error.committed is False
        error.action = "retry" if error.retryable else "fix"
    elif fenced and error.reason == "other_owner":
        error.action = "fix"


def admit_doubt(error: SluiceError) -> None:
    """After advise(), if the caller chose the operation id: an earlier attempt may have committed (ops/unchecked.h)."""
    if error._unchecked and error.committed is False:
        error.committed = error.acknowledged = None
        error.details["looked_up"] = False


def withdraw_doubt(error: SluiceError) -> None:
    """Undoes admit_doubt(), for code that decides by the attempt, or knows better who chose the id."""
    if error.details.pop("looked_up", None) is False:
        error.committed = error.acknowledged = False


def attempt_has_failed(error: SluiceError) -> bool:
    """Whether this attempt has certainly committed nothing."""
    return error.committed is False or error.details.get("looked_up") is False


def _unpickled(kind: type[SluiceError], args: tuple[Any, ...]) -> SluiceError:
    return kind.__new__(kind, *args)


class MergeConflict(SluiceError):
    """Both branches changed the same objects, listed in `conflicts`. Nothing was committed.

    `by_property` counts the conflicts about each property's values, including those that are not listed."""

    conflicts: list[Conflict] = []
    by_property: dict[str, int] = {}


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
        "details": json.loads(string(err.details) or "{}"), "reason": string(lib.sluice_error_reason(err)) or None})


def batches(reader: pyarrow.RecordBatchReader) -> Iterator[pyarrow.RecordBatch]:
    """Reads a scan. Arrow passes on only the text of a stream's error, "TEXT (CODE); HINT", so it is parsed here."""
    try:
        yield from reader
    except (OSError, MemoryError) as error:
        found = re.fullmatch(r"(.*) \(([A-Z_]+)\)(?:; (.*))?", str(error), re.DOTALL)
        if not found or found[2] not in _CODES:
            raise
        raise refusal(found[2], "a scan failed", found[3] or "", found[1]) from None


def unreachable(cause: OSError, hint: str, code: str = "IO") -> SluiceError:
    """No request was sent. It is retryable if the host may be restarting, unlike after a wrong name or certificate."""
    absent = isinstance(cause, (ConnectionError, FileNotFoundError, TimeoutError)) or cause.errno in (
        errno.EHOSTUNREACH, errno.ENETUNREACH)
    return SluiceError({"code": code, "message": "the host cannot be reached", "hint": hint, "committed": False,
                        "text": f"the host cannot be reached: {cause}", "acknowledged": False,
                        "details": {"connected": False} if absent else None})


def refusal(code: str, message: str, hint: str = "", text: str = "") -> SluiceError:
    """An error that the package finds before anything is written."""
    return SluiceError({"code": code, "message": message, "text": text, "hint": hint, "committed": False,
                        "acknowledged": False})
