"""Retries whose rows cannot be reproduced.

The write is committed, so only a program that reads those rows gets an error.
"""

from typing import Any

from ._values import from_microseconds
from .errors import SluiceError
from .result import Result
from .results import Receipt


def receipt_without_rows(error: SluiceError) -> Receipt | None:
    """The receipt of a retry that lacks nothing but its rows; None for any other error."""
    stored = error.details.get("receipt") if error.details.get("rows_lost") else None
    if stored is None:
        return None
    return Receipt(error.commit_id, error.operation_id, stored["generation"], stored["index"],
                   from_microseconds(stored["time_us"]), stored["inserted"], stored["updated"], stored["deleted"], 0,
                   True, bool(error.acknowledged), 0)


class LostResult(Result):
    """Of a repeated statement: it has a receipt, but asking for its rows or columns raises the error."""

    __slots__ = ("_error", "_receipt")

    def __init__(self, error: SluiceError, receipt: Receipt) -> None:
        self._error, self._receipt = error.with_traceback(None), receipt  # whose frames would keep the graph open
        self._pieces, self._streamed, self._summary = None, False, {"changes": {}}

    def __getattr__(self, name: str) -> Any:
        raise self._error if name in ("_class", "_rows", "_held") else AttributeError(name)

    def __repr__(self) -> str:
        return "<Result, rows lost>"

    @property
    def receipt(self) -> Receipt:
        return self._receipt


class RowGuard:
    """Notes whether the program reads any rows of a transaction under an operation id."""

    def __init__(self) -> None:
        self.was_read = False
        self.error: SluiceError | None = None

    def watch(self, result: Result) -> Result:
        """Replaces a result whose summary has arrived."""
        return _WatchedResult(result, self) if result.columns else result

    def excuses(self, error: SluiceError) -> bool:
        """Whether a commit has failed only over unread rows. From then on, reading them raises the error."""
        if self.was_read or receipt_without_rows(error) is None:
            return False
        self.error = error.with_traceback(None)
        return True


class _WatchedResult(Result):
    """Its slots for rows stay unset until their first use, so that __getattr__ sees it."""

    __slots__ = ("_guard", "_unread")

    def __init__(self, result: Result, guard: RowGuard) -> None:
        self._class, self._pieces, self._streamed, self._summary = result._class, None, False, result._summarized()
        self._guard, self._unread = guard, (result._rows, result._held)

    def __getattr__(self, name: str) -> Any:
        if name not in ("_rows", "_held"):
            raise AttributeError(name)
        if self._guard.error is not None:
            raise self._guard.error
        self._guard.was_read = True
        self._rows, self._held = self._unread
        del self._unread
        return getattr(self, name)

    def __repr__(self) -> str:
        return super().__repr__() if self._guard.error is None else f"<Result {self.columns}, rows lost>"
