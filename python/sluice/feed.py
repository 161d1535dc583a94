"""Change feeds.

A feed has a lock of its own, taken before the graph's, so that it can wait without blocking the graph. Changes pass
through a buffer, so that an interrupted read skips none.
"""

from __future__ import annotations  # or inspect.signature() fails on the names under TYPE_CHECKING

import json
import math
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from ._call import Call, Handle, Lock, c_text
from ._library import ffi, lib, string
from ._values import Document, Place, from_microseconds, place
from .errors import SluiceError
from .results import Change

if TYPE_CHECKING:
    from .graph import Graph

_KINDS = {getattr(lib, "SLUICE_CHANGE_" + kind.upper()): kind
          for kind in ("insert", "update", "delete", "schema", "commit")}
_CURSOR_BYTES = 68  # SLUICE_CURSOR_TEXT
_WAIT_SECONDS = 0.2  # between checks for a close or an interrupt
_READ_AHEAD = 1000
_PATIENCE_SECONDS = 120  # for a host or an object store to come back


def change_from_c(change: Any, caption: Any) -> Change:
    name, before, after = (json.loads(string(text)) if text else None
                           for text in (change.name, change.before, change.after))
    row = (_KINDS[change.kind], string(change.type) or None, name or {}, before, after)
    if change.cursor:
        made = Change(*row, string(change.commit), change.generation, change.index, from_microseconds(change.time_us),
                      string(change.operation) or None, string(change.commit_kind), string(change.cursor))
    else:
        made = Change(*row)
    if caption:
        made.caption = string(caption)
    return made


def row_name(line: Document) -> Document:
    members = ("key", "from", "to", "stored_in", "_row_id", "renamed_from")
    return {member: line[member] for member in members if member in line}


def change_from_json(line: Document, **of_commit: Any) -> Change:
    change = Change(line["change"], line.get("type"), row_name(line), line.get("before"), line.get("after"),
                    **of_commit)
    if "caption" in line:
        change.caption = line["caption"]
    return change


class Feed:
    """The changes of a branch after a cursor. A context manager. Iterating waits for more changes; `read` does not.

        for change in graph.changes(since=saved):
            ...
            saved = change.cursor      # any later process can resume from here
    """

    def __init__(self, graph: Graph, branch: str | None, since: Place | None) -> None:
        self._handle = Handle("feed", graph._local.reader.lock).open(
            lib.sluice_feed_open, graph._local.reader, c_text(branch), c_text(place(since)))
        self._lock = Lock()
        self._buffer: list[Change] = []
        self._watching = False
        cursor = ffi.new("char[]", _CURSOR_BYTES)
        lib.sluice_feed_cursor(self._handle.pointer(), cursor)
        self._cursor = string(cursor)

    def close(self) -> None:
        """Releases the feed's pin."""
        self._handle.close()

    def __enter__(self) -> Feed:
        return self

    def __exit__(self, *exception: Any) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Feed at cursor {self._cursor!r}>"

    def _check_open(self) -> None:
        self._handle.pointer()

    @property
    def cursor(self) -> str:
        """The position after the last change that was returned."""
        self._check_open()
        return self._cursor

    def _fill(self, limit: int | None) -> None:
        def add(found: Any, caption: Any) -> bool:
            if limit is not None and len(self._buffer) >= limit:
                return False
            change = change_from_c(found, caption)
            if change.cursor != (self._buffer[-1].cursor if self._buffer else self._cursor):
                self._buffer.append(change)  # unless C repeats it because its callback was interrupted
            return True

        call = Call()
        try:
            call.run(lib.sluice_feed_read_captioned, self._handle,
                     call.callback("sluice_captioned_change_fn", add, False), ffi.NULL)
        except SluiceError as error:
            # A deleted branch delivers its last changes first; the next read reports the deletion again.
            if not self._buffer or error.code != "NOT_FOUND":
                raise

    def _take(self, limit: int | None) -> list[Change]:
        self._check_open()
        changes = self._buffer[:limit]
        if changes:
            self._cursor = changes[-1].cursor or ""
            del self._buffer[:limit]
        return changes

    def read(self, limit: int | None = None) -> list[Change]:
        """The changes committed so far, at most `limit` of them."""
        with self._lock.mutex:
            self._fill(limit)
            return self._take(limit)

    def wait(self, seconds: float) -> bool:
        """Waits until the branch may have changed since the last read. Returns False after `seconds`."""
        deadline, changed = time.monotonic() + seconds, ffi.new("bool *")
        while True:
            left = deadline - time.monotonic()
            with self._lock.mutex:
                if self._buffer:
                    return True
                # Only the first wait uses the graph, and it returns at once.
                Call().run(lib.sluice_feed_wait, self._handle.pointer() if self._watching else self._handle,
                           int(min(left, _WAIT_SECONDS) * 1000), changed)
                self._watching = True
            if changed[0] or left <= 0:
                return bool(changed[0])

    def _may_pass(self, error: SluiceError) -> bool:
        return error.retryable

    def __iter__(self) -> Iterator[Change]:
        deadline, idle = math.inf, False
        while True:
            try:
                idle = idle and not self.wait(_WAIT_SECONDS)
                with self._lock.mutex:
                    if not self._buffer and not idle:
                        self._fill(_READ_AHEAD)
                    changes = self._take(1)
            except SluiceError as error:
                deadline = min(deadline, time.monotonic() + _PATIENCE_SECONDS)
                if not self._may_pass(error) or time.monotonic() > deadline:
                    raise
                time.sleep(_WAIT_SECONDS)
                idle = False
                continue
            deadline, idle = math.inf, not changes
            yield from changes
