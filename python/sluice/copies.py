"""Backup and salvage, which work on directories of this machine."""

from collections.abc import Callable
from typing import Any

from ._call import Call, Handle, c_text
from ._library import ffi, lib, string
from ._values import Path
from .results import Copied, Finding, Salvaged


def _copied(result: Any) -> Copied:
    return Copied(*(getattr(result, name) for name in Copied._fields))


def backup(graph: Handle, destination: Path, progress: Callable[[Copied], Any] | None) -> Copied:
    def report(so_far: Any) -> bool:
        if progress is not None:
            progress(_copied(so_far))
        return True

    call, result = Call(), ffi.new("sluice_backup_result *")
    call.run(lib.sluice_backup, graph, c_text(destination), call.callback("sluice_backup_fn", report, False), ffi.NULL,
             result)
    return _copied(result)


def salvage(path: Path, type: str, into: Path, *, branch: str | None = None) -> Salvaged:
    """Creates a graph at `into` from the intact rows of one type of the damaged graph at `path`."""
    findings = []

    def add(lost: bool, name: Any, what: Any) -> bool:
        findings.append(Finding(lost, string(name), string(what)))
        return True

    call, result = Call(), ffi.new("sluice_salvage_result *")
    call.run(lib.sluice_salvage, *map(c_text, (path, branch, type, into)),
             call.callback("sluice_finding_fn", add, False), ffi.NULL, result)
    return Salvaged(result.rows, result.whole, None if result.from_files else result.lost_rows, result.rejected,
                    result.doubled, result.generation or None, result.older, result.deletions_unknown, findings)
