"""Runs openCypher statements on a graph of this machine.

Each running statement and each transaction has a C handle to itself, taken from a pool, so threads share no lock. An
idle handle keeps its compiled statements and open indexes. A lookup by key takes microseconds in C, so this path
bypasses _call.Call and allocates nothing in cffi.
"""

import functools
import re
import threading
import weakref
from collections.abc import Callable, Mapping
from typing import Any

from ._call import Call, Handle, Pool, c_text
from ._cancel import requested
from ._columns import take_batches
from ._library import ffi, lib, string
from ._operation import log_wait
from ._retries import RowGuard, receipt_without_rows
from ._values import from_microseconds
from .elements import parameters_text
from .errors import SluiceError, from_c, refusal
from .result import Pieces, Result
from .results import Receipt

_query, _read, _close = lib.sluice_query_importing, lib.sluice_result_read, lib.sluice_result_close
_unpack, _NULL = ffi.unpack, ffi.NULL
_WRITE_OPTIONS = ("branch", "message", "actor", "operation", "if_head")


class _Thread(threading.local):
    def __init__(self) -> None:
        self.writing: weakref.WeakSet[Handle] = weakref.WeakSet()  # the transactions in which it has written


_thread = _Thread()


def has_uncommitted_writes() -> bool:
    """Whether the calling thread has written in a transaction that is still open."""
    return bool(_thread.writing) and any(not transaction.closed for transaction in _thread.writing)


def _bytes_of(size: int | str) -> int:
    """Reads a size as store/value/quantity.c does."""
    parts = re.fullmatch(r"(\d+) *(?:B|bytes?)?|(\d+\.?\d*|\.\d+) *([KMGT])i?B?", str(size).strip(), re.IGNORECASE)
    count = 0
    if parts and parts[3]:
        count = int(float(parts[2]) * 1024 ** " KMGT".index(parts[3].upper()))
    elif parts:
        count = int(parts[1])
    if count == 0:
        raise ValueError(f"memory is a positive number of bytes, or a size such as '512M', not {size!r}")
    return count


class Session:
    """A C handle, with the memory that a call needs. One thread uses it at a time."""

    def __init__(self, handle: Handle) -> None:
        self.graph = handle.pointer()
        self._err = ffi.new("sluice_error *")
        self._result, self._lines = ffi.new("sluice_result **"), ffi.new("char **")
        self._length = ffi.new("size_t *")
        self._actor = c_text("python")
        self._interrupt = interrupt = Exception()  # receives what a callback raises, as in Call
        keep_raised = functools.partial(Exception.__init__, interrupt)
        self._poll = ffi.callback("bool(void *)", lambda _context: bool(interrupt.args) or requested(), error=True,
                                  onerror=keep_raised)
        self._on_wait = ffi.callback("void(void *, char *)", lambda _context, text: log_wait(string(text)),
                                     onerror=keep_raised)
        self.check(lib.sluice_report_waits(self.graph, self._on_wait, _NULL, self._err))
        self._defaults = self.options([])

    def close(self) -> None:
        self.graph = None

    def options(self, kept: list[Any], *, at: str | None = None, memory: int | str | None = None,
                timeout: float | None = None, dry_run: bool = False, **texts: str | None) -> Any:
        """sluice_query_options, whose strings live as long as `kept`."""
        if timeout is not None and not 0 < timeout < 2**32:
            raise ValueError("timeout is a positive number of seconds")
        options = ffi.new("sluice_query_options *", {
            "size": ffi.sizeof("sluice_query_options"),
            "memory": 0 if memory is None else _bytes_of(memory),
            "timeout_ms": max(round(timeout * 1000), 1) if timeout else 0,
            "write": {"actor": self._actor, "dry_run": bool(dry_run), "cancelled": self._poll}})
        for name, text in {**texts, "at": at}.items():
            if text is not None:
                kept.append(c_text(text))
                setattr(options.write if name in _WRITE_OPTIONS else options, name, kept[-1])
        return options

    def check(self, status: int) -> None:
        if self._interrupt.args:
            try:
                raise self._interrupt.args[1]
            finally:
                self._interrupt.args = ()
        if status:
            raise from_c(self._err)

    def run(self, text: str, parameters: Mapping[str, Any] | None, options: Any, pool: Sessions | None,
            directory: Any = _NULL) -> Result:
        """Returns this session to `pool` once the statement has ended."""
        slot, err, lines, length = self._result, self._err, self._lines, self._length
        streams = False
        try:
            if "\0" in text:
                raise ValueError("the statement contains U+0000")
            values = _NULL if parameters is None else parameters_text(parameters).encode()
            options = self._defaults if options is None else options
            status = (_query(self.graph, text.encode(), values, directory, options, slot, err)
                      or _read(slot[0], lines, length, err))
            if status or self._interrupt.args:
                self.check(status)
            first = _unpack(lines[0], length[0])
            if first[-2:] == b"}\n":  # the summary
                return Result(first)
            rest = self._rest(slot[0], pool)
            streams = True  # first, so that an interrupt cannot make both close the result
            next(rest)  # from here on it does
            return Result(first, rest)
        finally:
            result, slot[0] = slot[0], _NULL
            if not streams:
                _close(result)
                if pool is not None:
                    pool.put(self)

    def _read_columns(self, result: Any) -> list[Any]:
        stream = ffi.new("struct ArrowArrayStream *")
        status = lib.sluice_result_read_columns_with(result, lib.SLUICE_FLOAT_LISTS, stream, self._err)
        batches = [] if status else take_batches(stream)
        self.check(status)
        return batches

    def _rest(self, result: Any, pool: Sessions | None) -> Pieces:
        try:
            as_columns = yield b""
            while True:
                while as_columns and (batches := self._read_columns(result)):
                    as_columns = yield batches[0]
                self.check(_read(result, self._lines, self._length, self._err))
                if not self._length[0]:
                    return
                as_columns = yield _unpack(self._lines[0], self._length[0])
        finally:
            _close(result)
            if pool is not None:
                pool.put(self)


class Sessions(Pool[Session]):
    """The pool of a graph."""

    def __init__(self, open_handle: Callable[[], Handle]) -> None:
        super().__init__()
        self._open_handle = open_handle

    def take(self) -> Session:
        try:
            return self.idle.pop()
        except IndexError:
            return Session(self._open_handle())

    def run(self, text: str, parameters: Mapping[str, Any] | None, options: dict[str, Any] | None) -> Result:
        try:
            session = self.idle.pop()
        except IndexError:
            session = self.take()
        if options is None:
            return session.run(text, parameters, None, self)
        kept: list[Any] = []
        try:
            directory = c_text(options.pop("import_dir")) if "import_dir" in options else _NULL
            converted = session.options(kept, **options)
        except BaseException:
            self.put(session)
            raise
        return session.run(text, parameters, converted, self, directory)


class Transaction:
    """Statements that commit together, made by Graph.transaction. Only one thread may use it at a time.

    As a context manager, it commits when its block ends, and rolls back at an exception.
    """

    def __init__(self, sessions: Sessions, branch: str | None, operation: str | None, defer_unique: bool = False,
                 **commit: Any) -> None:
        self._pool, self._session, self._commit = sessions, sessions.take(), commit
        try:
            self._handle = Handle("transaction").open(
                lambda *arguments: lib.sluice_transaction_begin(self._session.graph, *arguments),
                c_text(branch), c_text(operation))  # as an argument, the graph would stay open in a traceback
            if defer_unique:
                Call().run(lib.sluice_transaction_defer_unique, self._handle)
        except BaseException:
            sessions.put(self._session)
            raise
        self._open, self._failed = True, False
        self._guard = None if operation is None else RowGuard()
        self.receipt: Receipt | None = None

    def _check_active(self) -> None:
        if not self._open:
            raise ValueError("the transaction is closed")
        if self._failed:
            raise refusal("USAGE", "the transaction has ended: a statement in it failed", "begin a new one")

    def query(self, text: str, parameters: Mapping[str, Any] | None = None, *, memory: int | str | None = None,
              timeout: float | None = None) -> Result:
        """Runs a statement, which sees the earlier ones' writes. If it fails, the transaction can only roll back."""
        self._check_active()
        transaction = self._handle.pointer()
        try:
            options = self._session.options([], memory=memory, timeout=timeout)
            options.transaction = transaction
            result = self._session.run(text, parameters, options, None)
            if "changes" in result._summarized():  # which reads all rows, so they outlive this use of the session
                _thread.writing.add(self._handle)
            return self._guard.watch(result) if self._guard else result
        except BaseException:  # also one that the library has not seen, such as a parameter's TypeError
            self._failed = True
            self._handle.close()
            raise
        finally:
            del transaction  # a traceback would keep it open

    def commit(self) -> Receipt:
        """Commits the writes as one commit. After WRITE_CONFLICT, run the whole transaction again."""
        try:
            self.receipt = self._send_commit()
        except SluiceError as error:
            if self._guard is None or not self._guard.excuses(error):
                raise
            self.receipt = receipt_without_rows(error)
        finally:
            self.rollback()
        assert self.receipt is not None
        return self.receipt

    def _send_commit(self) -> Receipt:
        kept: list[Any] = []
        done = ffi.new("sluice_receipt *")
        self._check_active()
        options = self._session.options(kept, **self._commit)
        try:
            Call().run(lib.sluice_transaction_commit, self._handle, ffi.addressof(options, "write"), done)
        finally:
            self._session.check(0)
        return Receipt(string(done.commit) or None, string(done.operation) or None, done.generation, done.index,
                       from_microseconds(done.time_us), done.inserted, done.updated, done.deleted, done.skipped,
                       done.repeated, done.acknowledged, done.restarts)

    def rollback(self) -> None:
        """Discards the writes, unless they are committed."""
        self._handle.close()
        if self._open:
            self._open = False
            self._pool.put(self._session)

    def __repr__(self) -> str:
        return f"<Transaction, {'open' if self._open else 'committed' if self.receipt else 'rolled back'}>"

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, kind: Any, *exception: Any) -> None:
        if kind is None and self._open:
            self.commit()
        self.rollback()
