"""The directories of temporary graphs.

Each has a random name and mode 0700, and lies directly in a temporary or cache directory, so another user can neither
enter it nor take its name first. Its owner holds a claim on it, which the system releases when the process dies.

Only the holder of the claim fills or removes a directory. One of this user that can be claimed is thus orphaned, or so
new that it is empty, in which case its creator starts again. An interrupted removal leaves an orphan like any other.
A forked child shares the claim, but never removes the directory. Nothing is an orphan on an unsupported filesystem:
through NFS or a virtual machine's shared folder, the claims of the machine that has the disk are invisible.
"""

import contextlib
import logging
import os
import re
import shutil
import stat
import sys
from collections.abc import Callable

from ._local import Local
from .errors import SluiceError, refusal

_PREFIX = "sluice-temporary-"
_NAME = re.compile(_PREFIX + "[0-9a-f]{32}")
_SHARED = ("/tmp", "/var/tmp")
_ATTEMPTS = 100

if sys.platform == "win32":

    def _claim(path: str) -> int:
        """An open file cannot be deleted."""
        if os.lstat(path).st_reparse_tag:
            raise NotADirectoryError(path)
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(path, "claim"))
        return os.open(os.path.join(path, "claim"), os.O_CREAT | os.O_EXCL | os.O_WRONLY)

    def _parents() -> list[str | None]:
        return [os.environ.get(name) for name in ("TMPDIR", "TMP", "TEMP", "LOCALAPPDATA")]

else:
    import fcntl

    def _claim(path: str) -> int:
        """A lock on the directory itself, which systemd-tmpfiles respects too."""
        descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        try:
            if os.fstat(descriptor).st_uid != os.geteuid():
                raise PermissionError("the directory belongs to another user")
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            os.lstat(path)  # the last holder may have removed it
        except BaseException:
            os.close(descriptor)
            raise
        return descriptor

    def _parents() -> list[str | None]:
        return [os.environ.get("TMPDIR"), *_SHARED, os.environ.get("XDG_CACHE_HOME"), os.path.expanduser("~/.cache")]


class Directory:
    """A claimed directory. OSError if it cannot be claimed."""

    def __init__(self, path: str) -> None:
        self._path, self._pid, self._claim = path, os.getpid(), _claim(path)
        self.graph = os.path.join(path, "graph")

    def remove(self) -> None:
        """Call it once."""
        if self._pid != os.getpid():
            os.close(self._claim)
            return
        try:
            shutil.rmtree(self._path, ignore_errors=True)
        finally:
            os.close(self._claim)
        if sys.platform == "win32":
            with contextlib.suppress(OSError):
                os.remove(os.path.join(self._path, "claim"))
                os.rmdir(self._path)
        if os.path.lexists(self.graph):
            logging.getLogger("sluice").warning("cannot remove %s; the next temporary graph tries again", self._path)


def _is_supported(directory: str) -> bool:
    """Opening for writing checks the filesystem before it looks for a graph."""
    try:
        Local(directory, True).close()
    except SluiceError as error:
        return error.code != "UNSUPPORTED_FILESYSTEM"
    return True


def _remove_orphans(parent: str) -> None:
    with contextlib.suppress(PermissionError):  # a shared directory need not be readable
        names = list(filter(_NAME.fullmatch, os.listdir(parent)))
        for name in names if names and _is_supported(parent) else ():
            with contextlib.suppress(OSError):  # in use, gone, or not this user's
                Directory(os.path.join(parent, name)).remove()


def _make_directory(parent: str) -> Directory:
    with contextlib.suppress(FileExistsError):  # a new account has no ~/.cache
        if parent not in _SHARED:
            os.mkdir(parent, 0o700)
    if os.name == "posix" and os.stat(parent).st_mode & (stat.S_IWOTH | stat.S_ISVTX) == stat.S_IWOTH:
        raise PermissionError("any user can replace its files, since it lacks the sticky bit")
    _remove_orphans(parent)
    for _ in range(_ATTEMPTS):
        path = os.path.join(parent, _PREFIX + os.urandom(16).hex())
        os.mkdir(path, 0o700)
        try:
            return Directory(path)
        except OSError as error:  # usually because another process took it for an orphan
            failure = error
            with contextlib.suppress(OSError):
                os.rmdir(path)
    raise failure


def create[T](create_graph: Callable[[str], T]) -> tuple[T, Directory]:
    """Calls `create_graph` with a new path in each usual directory, until one supports a graph."""
    causes = []
    for parent in dict.fromkeys(os.path.realpath(each) for each in _parents() if each):
        try:
            directory = _make_directory(parent)
        except OSError as error:
            causes.append(f"{parent}: {error.strerror or error}")
            continue
        try:
            return create_graph(directory.graph), directory
        except BaseException as error:
            directory.remove()
            if not isinstance(error, SluiceError) or error.code not in ("UNSUPPORTED_FILESYSTEM", "NO_SPACE"):
                raise
            causes.append(f"{parent}: {error.message}")
    message = "no temporary or cache directory can store a graph"
    hint = "set TMPDIR to a directory of your own on a local disk, in a container on a volume"
    raise refusal("UNSUPPORTED_FILESYSTEM", message, hint, f"{message} ({'; '.join(causes)})")
