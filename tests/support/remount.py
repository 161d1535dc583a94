"""What Kubernetes does to a volume with fsGroup each time it mounts it."""

import contextlib
import stat
from pathlib import Path


def _tree(directory: str) -> list[Path]:
    return [path for path in (Path(directory), *sorted(Path(directory).rglob("*"))) if path.is_dir() or path.is_file()
            if not path.is_symlink()]


def remount(directory: str) -> None:
    for path in reversed(_tree(directory)):
        with contextlib.suppress(FileNotFoundError):  # a running server may have replaced it
            path.chmod(stat.S_IMODE(path.stat().st_mode) | (0o2770 if path.is_dir() else 0o660))


def writable_by_group(directory: str) -> list[str]:
    found = []
    for path in _tree(directory):
        with contextlib.suppress(FileNotFoundError):
            if path.stat().st_mode & stat.S_IWGRP:
                found.append(str(path))
    return found
