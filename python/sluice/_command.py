"""Runs an operation in the `sluice` command, which unlike the library may fork workers. See cli/delegate.h."""

import contextlib
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from typing import IO

from . import _library
from ._operation import REPORTING, Operation
from ._sources import Input
from ._values import to_json
from .errors import SluiceError, admit_doubt, from_document, refusal

HAS_WORKERS = hasattr(os, "fork")  # without them everything runs in the library, which refuses workers=2


def find() -> str | None:
    """The command that was built or installed with the library, if it can do more than the library."""
    if _library.missing or not HAS_WORKERS:
        return None
    directory = _library.directory
    beside = directory and os.pathsep.join(os.path.join(directory, each) for each in ("", "../bin", "../../bin"))
    return shutil.which("sluice", path=beside)


@functools.lru_cache(maxsize=1)
def _read_version(command: str, *identity: int) -> bytes:
    """`identity` tells a replaced file from the one that has answered."""
    printed = subprocess.run([command, "--version"], stdin=subprocess.DEVNULL, capture_output=True, check=True).stdout
    return printed.partition(b"\n")[0]


def is_usable() -> bool:
    """Whether the command starts and has the library's version. An upgrade may replace it while a program runs."""
    command = find()
    if command is None:
        return False
    try:
        file = os.stat(command)
        return _read_version(command, file.st_ino, file.st_mtime_ns) == f"sluice {_library.version()}".encode()
    except (OSError, subprocess.CalledProcessError):
        return False


def scratch_directory() -> str:
    """As in the library, since /tmp is often in memory."""
    usual = "/var/tmp"
    if not _library.missing:
        usual = os.fsdecode(_library.ffi.string(_library.lib.sluice_temporary_directory()))
    is_usable = os.name == "posix" and os.access(usual, os.W_OK)
    return os.environ.get("TMPDIR") or (usual if is_usable else tempfile.gettempdir())


def _spool(given: Input, file: IO[bytes]) -> None:
    import pyarrow.ipc

    try:
        with pyarrow.ipc.new_stream(file, given.rows.schema) as writer:
            for batch in given.rows:
                writer.write_batch(batch)
        file.flush()
    except (OSError, pyarrow.ArrowException) as error:
        raise refusal("IO", "a stream could not be copied to a temporary file",
                      text=f"copying the stream of {given.type} to {scratch_directory()}: {error}") from error


@contextlib.contextmanager
def started(words: list[str], records: IO[bytes] | None, output: IO[bytes], descriptors: list[int],
            environment: Mapping[str, str] | None, cwd: str | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """An exception in the block cancels the command and waits for it. The end of this program also cancels it."""
    variables = {**os.environ, **(environment or {}), "SLUICE_ENDS_WITH_PARENT": "1"}
    # In its own session, or the terminal's Ctrl-C and ours would make the two signals that kill without cleaning up.
    with subprocess.Popen(words, stdin=records, stdout=output, stderr=subprocess.PIPE, pass_fds=descriptors,
                          start_new_session=True, env=variables, cwd=cwd) as process:
        try:
            yield process
        except BaseException:
            try:
                process.send_signal(signal.SIGTERM)
                process.communicate()
            finally:
                process.kill()  # still running only after a second interrupt
            raise


def _follow(process: subprocess.Popen[bytes], operation: Operation) -> None:
    assert process.stderr
    failure, other = None, b""
    for line in process.stderr:
        if not (line.startswith(b'{"event":') and line.endswith(b"}\n")):
            other = line
        elif (event := json.loads(line))["event"] == "error":
            failure = from_document(event)
            if operation.idempotent:
                admit_doubt(failure)
        else:
            operation.on_event(event)
    # A statement's receipt is in its output, and a part has none.
    needs_receipt = operation.writes and operation.name not in ("query", "parts_stage")
    if process.wait() != 0 or failure or (needs_receipt and not hasattr(operation, "receipt")):
        message = f"the sluice command exited with status {process.returncode} and no result"
        raise failure or SluiceError({"code": "INTERNAL", "message": message,
                                      "text": f"{message} {other.decode(errors='replace')}".strip(),
                                      "hint": "log() shows whether the write was committed"})


def run(operation: Operation, path: str, environment: Mapping[str, str] | None = None) -> None:
    """`environment` has the credentials for a URL."""
    command = find()
    if _library.missing:
        raise ImportError(_library.missing)
    if command is None:
        raise refusal("NOT_FOUND", "worker processes need the sluice command, which is not installed with the library",
                      "install the package with pip, or pass workers=0")
    request, records, descriptors = dict(operation.request), None, []
    with contextlib.ExitStack() as files:
        if operation.name == "mutate":  # too long for an argument
            records = files.enter_context(tempfile.TemporaryFile(dir=scratch_directory()))
            records.write(request.pop("text").encode())
            records.seek(0)
            request["file"] = "-"
        text = to_json(request)
        if operation.name in ("load_commit", "query", "schema_apply"):  # so are parts' results, parameters and schemas
            records = files.enter_context(tempfile.TemporaryFile(dir=scratch_directory()))
            records.write(text.encode())
            records.seek(0)
            text = "-"
        words = [command, "--delegate", _library.version(), path, operation.actor or "python", operation.name, text]
        for given in operation.inputs:
            if isinstance(given.rows, str):
                descriptors += [int(own) for own in re.findall(r"^/(?:dev|proc/self)/fd/(\d+)$", given.rows)]
                words += [given.type, "file", given.rows]
            else:
                file = files.enter_context(tempfile.TemporaryFile(dir=scratch_directory()))
                _spool(given, file)
                descriptors.append(file.fileno())
                words += [given.type, "arrow", str(file.fileno())]
        output = operation.sink or files.enter_context(tempfile.TemporaryFile())
        try:
            with started(words, records, output, descriptors, environment) as process:
                operation.has_reached_command = True
                _follow(process, operation)
        except SluiceError as error:
            output.seek(0)
            if operation.name in REPORTING and error.code in ("MERGE_CONFLICT", "CORRUPT"):
                error.report = json.loads(output.read() or "{}")
            raise
        if not operation.sink:
            output.seek(0)
            operation.output = output.read()
