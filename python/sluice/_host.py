"""What the transports to a host share: _http.py and _socket.py."""

import abc
import contextlib
import json
import os
import shutil
import stat
import tempfile
from collections.abc import Callable, Generator
from typing import IO, NamedTuple

from . import _command, _paths
from ._local import rows_in_files
from ._operation import WITH_ID, Operation, new_operation_id
from ._sources import Input, upload_name
from ._values import Document
from .errors import SluiceError, admit_doubt, advise, from_document, refusal
from .results import CodedWarning


class Spooled(NamedTuple):
    """The rows of an input that is open already, and can be sent repeatedly."""

    name: str
    file: IO[bytes]
    schema: None = None  # by which rows_in_files knows that these are no dicts


def scratch_file(files: contextlib.ExitStack) -> IO[bytes]:
    return files.enter_context(tempfile.TemporaryFile(dir=_command.scratch_directory()))


def open_input(given: Input, files: contextlib.ExitStack) -> tuple[str, IO[bytes]]:
    """A name that gives the format, and a regular file."""
    if isinstance(given.rows, Spooled):
        return given.rows.name, given.rows.file
    if not isinstance(given.rows, str):
        file = scratch_file(files)
        _command._spool(given, file)
        return "stream.arrows", file
    try:
        source = files.enter_context(open(given.rows, "rb"))
    except OSError as error:
        raise refusal("PERMISSION" if isinstance(error, PermissionError) else "USAGE", "an input cannot be opened",
                      text=f"{given.rows}: {error.strerror}") from None
    if stat.S_ISREG(os.fstat(source.fileno()).st_mode):
        return upload_name(given.rows), source
    file = scratch_file(files)
    shutil.copyfileobj(source, file)
    file.flush()
    return upload_name(given.rows), file


def inputs_of_plan(path: str) -> list[Input]:
    try:
        with open(path, "rb") as file:
            return [Input("", str(entry["file"])) for entry in json.load(file)["inputs"]]
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise refusal("INPUT_SYNTAX", "the plan is invalid", text=f"{path}: {error!r}") from None


def listing_warning(text: str) -> CodedWarning:
    """For a text that _paths.expand reports."""
    if isinstance(text, _paths.Overlap):
        return CodedWarning("files-overlap", "misread", text)
    return CodedWarning("file-skipped", "advice", text)


def refuse_doubts(operation: Operation, warnings: list[CodedWarning]) -> None:
    """As the host would, which never learns how the files were found. Only it knows of an earlier attempt's commit."""
    allow = operation.request.get("allow") or ()
    allowed = [allow] if isinstance(allow, str) else allow
    refused = next((each for each in warnings if each.risk != "advice" and each.code not in allowed), None)
    if refused is None or operation.request.get("no_strict"):
        return
    message = f"Sluice refuses the warning {refused.code}"
    may_be_retry = operation.idempotent
    committed = None if may_be_retry else False
    raise SluiceError({"code": "CONSTRAINT_CHECK", "reason": "strict", "message": message,
                       "text": f"{message}: {refused.text}",
                       "hint": f"remove the cause; or, if the data is as you intend, add: allow='{refused.code}'",
                       "committed": committed, "acknowledged": committed, "details": {"warning": refused.code},
                       "operation_id": operation.request["op_id"] if may_be_retry else None})


def _is_stream(rows: object) -> bool:
    """Does reading these rows use them up?"""
    if isinstance(rows, str):
        return os.path.exists(rows) and not os.path.isfile(rows)
    return hasattr(rows, "__next__")


def _mark_declarations(files: list[Input]) -> list[Input]:
    """The schema files that declare the types and marks of these files, as inputs (ops/input/import/exported.c)."""
    beside = {os.path.join(os.path.dirname(file.rows), f".schema.{form}.json"): file.type
              for file in files for form in ("csv", "jsonl")
              if isinstance(file.rows, str) and file.rows.endswith((f".{form}", f".{form}.gz", f".{form}.zst"))}
    return [Input(type_name or "Schema", path) for path, type_name in beside.items() if os.path.isfile(path)]


def _list_files(operation: Operation, by_time: bool = False) -> list[Input]:
    said = {warning.text for warning in operation.listing}

    def warn(text: str) -> None:
        if text in said:
            return
        said.add(text)
        operation.listing.append(listing_warning(text))
        operation.reported.add(len(operation.info))
        operation.info.append(f"warning: {text}")
        _paths.log(text)

    plan = operation.request.get("plan")
    paths = _paths.expand([(given.type, given.rows) for given in operation.inputs], warn,
                          operation.name == "import" or bool(plan), plan, operation.request.get("mode") == "upsert",
                          by_time)
    refuse_doubts(operation, operation.listing)
    files = [given._replace(rows=rows) for number, given in enumerate(operation.inputs)
             for rows in paths.get(number, [given.rows])]
    return files + _mark_declarations(files)


class Host(abc.ABC):
    def __init__(self, environment: dict[str, str], make_another: Callable[[], Host]) -> None:
        self.make_another = make_another  # can be pickled; its repr shows the token
        self.environment = environment  # with which the command reaches the same host
        self.closed = False

    def close(self) -> None:
        self.closed = True

    def locate(self) -> str | None:
        """The graph's URL on the host that gets the next request; None for a socket."""
        return None

    def locate_primary(self) -> str | None:
        """The same after asking the hosts for their roles: for the command, which takes one address."""
        return None

    @abc.abstractmethod
    def _exchange(self, operation: Operation, files: contextlib.ExitStack) -> Generator[bytes, None, Document]:
        """Yields the output, and returns the last event, "end" or "error"."""

    def _send(self, operation: Operation) -> Generator[bytes, None, Document]:
        with rows_in_files(operation), contextlib.ExitStack() as files:
            return (yield from self._exchange(operation, files))

    def stream(self, operation: Operation) -> Generator[bytes]:
        """The output in pieces. Closing the generator early cancels a read."""
        if operation.request.get("workers") == 0:
            del operation.request["workers"]
        if operation.name in WITH_ID or (operation.name == "query" and operation.writes):
            operation.request.setdefault("op_id", new_operation_id())
        given = operation.inputs
        if given:
            operation.inputs = _list_files(operation)
        listed = operation.inputs
        try:
            last = yield from self._send(operation)
            if given and last.get("code") == "IDEMPOTENCY_CONFLICT" and not last.get("committed"):
                operation.inputs = given  # it may be the retry of an upsert that ordered its files by time
                operation.inputs = _list_files(operation, by_time=True)
                if operation.inputs != listed and not any(_is_stream(each.rows) for each in listed):
                    last = yield from self._send(operation)
            if last["event"] == "error":
                raise from_document(last)
        except SluiceError as error:
            advise(error, operation.idempotent)
            if operation.idempotent:
                admit_doubt(error)
            raise

    def run(self, operation: Operation) -> Operation:
        pieces: list[bytes] = []
        try:
            with contextlib.closing(self.stream(operation)) as output:
                (operation.sink.writelines if operation.sink else pieces.extend)(output)
        except SluiceError as error:
            if pieces and error.code in ("MERGE_CONFLICT", "CORRUPT") and operation.name in ("merge", "undo", "verify"):
                error.report = json.loads(b"".join(pieces))
            raise
        operation.output = b"".join(pieces)
        return operation


def lost(operation: Operation, error: Exception) -> SluiceError:
    writes = operation.writes
    return SluiceError({"code": "IO", "message": "the request to the host failed",
                        "text": f"the request to the host failed: {error}", "committed": None if writes else False,
                        "acknowledged": None if writes else False, "operation_id": operation.request.get("op_id"),
                        "hint": "retry with this error's operation_id to learn the outcome" if writes else ""})
