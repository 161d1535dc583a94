"""One operation of the library's table, independent of what runs it: a request, its events and its result."""

import dataclasses
import json
import logging
import re
import time
import uuid
import warnings
from collections.abc import Callable, Iterable, Sequence
from typing import IO, Any

from ._paths import log
from ._sources import Input
from ._values import Document, from_microseconds
from .results import CodedWarning, Receipt, Reject

Progress = Callable[[int, int], Any]
WITH_ID = ("load", "import", "mutate", "merge", "revert", "undo", "schema_apply", "optimize", "index",
           "branch_create", "branch_delete", "checkpoint_create", "checkpoint_delete", "imports_forget", "schema_open")
REPORTING = ("merge", "pull", "push", "undo", "verify")  # their failures come with a document
_MAY_WRITE = re.compile(r"\b(create|merge|set|delete|remove|drop)\b|^commit$", re.IGNORECASE)


class _GeneratedId(str):
    """An operation id that the caller did not choose, and that a repeated call would therefore not have."""


def new_operation_id() -> str:
    """A UUIDv7 with the tag of platform/ids.h, so that the branch does not remember it for good."""
    time_digits, random = f"{time.time_ns() // 10**6:012x}", uuid.uuid4().hex
    return _GeneratedId(f"{time_digits[:8]}-{time_digits[8:]}-751c-{random[16]}e1d-{random[20:]}")


def names_field(names: str | Iterable[str] | None) -> str | list[str] | None:
    """The value of a repeatable flag. It is None without names, so that the flag does not count as given."""
    return names if names is None or isinstance(names, str) else list(names) or None


def strict_fields(strict: bool, allow: str | Iterable[str] | None) -> Document:
    return {"no_strict": not strict or None, "allow": names_field(allow)}


def log_wait(text: str) -> None:
    """Reports a wait for an open transaction. As a warning, it could become an error and end a write that is sound."""
    logging.getLogger("sluice.waits").warning("%s", text)


@dataclasses.dataclass
class Operation:
    name: str
    request: Document
    inputs: Sequence[Input] = ()
    actor: str | None = None
    progress: Progress | None = None
    rejects: list[Reject] | None = None
    output: bytes = b""
    sink: IO[bytes] | None = None  # a file that receives the output instead
    info: list[str] = dataclasses.field(default_factory=list)  # decisions and warnings
    reported: set[int] = dataclasses.field(default_factory=set)  # the places in `info` of those that the user has
    read_schema: Callable[[], Document] | None = None  # of the graph that receives the inputs
    listing: list[CodedWarning] = dataclasses.field(default_factory=list)  # of finding the files for a host
    has_reached_command: bool = False  # before that, the command cannot have done any of it
    receipt: Receipt = dataclasses.field(init=False, repr=False)  # of operations that commit

    def __post_init__(self) -> None:
        if self.rejects is not None and not hasattr(self.rejects, "append"):
            raise TypeError(f"rejects is a list that receives the skipped rows, not a {type(self.rejects).__name__}")

    def on_event(self, event: Document) -> None:
        if event["event"] == "receipt":
            event["time"] = from_microseconds(event["time_us"])
            self.receipt = Receipt(*(event[name] for name in Receipt._fields))
        elif event["event"] == "note" and "holder_pid" in event:
            log_wait(event["text"])
        elif event["event"] in ("info", "note"):
            if event.keys() & {"input", "option", "emptied"}:  # the last is in the result too
                self.reported.add(len(self.info))
            self.info.append(event["text"])
            if "input" in event:
                log(event["text"].removeprefix("warning: "))
            elif "option" in event:  # as a Python warning, it could become an error and hide the commit
                logging.getLogger("sluice.schema").warning("%s", event["text"].removeprefix("warning: "))
        elif event["event"] == "reject" and self.rejects is not None:
            self.rejects.append(Reject(*(event[name] for name in Reject._fields)))
        elif event["event"] == "progress" and self.progress is not None:
            self.progress(event["rows" if "rows" in event else "done"], event["bytes"])

    def warn(self) -> Operation:
        """Raises its warnings as Python's."""
        for text in self.info:
            if text.startswith("warning: "):
                warnings.warn(text.removeprefix("warning: "), RuntimeWarning, stacklevel=3)
        return self

    def log_warnings(self, logger: str) -> None:
        """For a write: as Python's, a warning could become an error and hide the commit."""
        for place, text in enumerate(self.info):
            if text.startswith("warning: ") and place not in self.reported:
                logging.getLogger(logger).warning("%s", text.removeprefix("warning: "))

    def receipt_with_warnings(self) -> Receipt:
        coded = self.document["coded_warnings"]
        self.receipt.coded_warnings = tuple(CodedWarning(each["code"], each["risk"], each["text"]) for each in coded)
        return self.receipt

    @property
    def writes(self) -> bool:
        if self.name == "query":  # the host decides; this errs only towards caution
            return bool(_MAY_WRITE.search(self.request["query"]))
        return self.name in (*WITH_ID, "load_commit", "gc", "recover") or self.name.startswith("parts_")

    @property
    def idempotent(self) -> bool:
        chosen = (self.request.get("transaction") or {}).get("operation") or self.request.get("op_id")
        return not isinstance(chosen, _GeneratedId) if chosen else self.name not in (*WITH_ID, "query")

    @property
    def fields(self) -> Document:
        """A copy of the request without its defaults. Only optimize's `compress` has a default other than False."""
        return {
            name: value
            for name, value in self.request.items()
            if value is not None and (value is not False or (self.name, name) == ("optimize", "compress"))
        }

    @property
    def document(self) -> Document:
        document = dict(json.loads(self.output))
        if self.listing and "coded_warnings" in document:
            document["coded_warnings"][:0] = [each._asdict() for each in self.listing]
        return document

    @property
    def lines(self) -> list[Document]:
        return [json.loads(line) for line in self.output.splitlines()]
