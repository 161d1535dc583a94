"""Cheap copies of graphs that no process has open, and the deletion of a directory that one has.

A small graph is mostly directories and preallocated zeros. Creating, flushing and deleting those costs more than the
commands that a test runs on it, so zeros are allocated without being written, and what is already equal stays.
"""

import errno
import functools
import os
import shutil
import stat
import tarfile
from pathlib import Path
from typing import IO

ZEROS = bytes(32768)


def trimmed(file: IO[bytes]) -> bytes:
    """The content without its trailing blocks of zeros."""
    blocks = [ZEROS if block == ZEROS else block for block in iter(lambda: file.read(len(ZEROS)), b"")]
    while blocks and ZEROS.startswith(blocks[-1]):
        blocks.pop()
    return b"".join(blocks)


def create(path: str, head: bytes, size: int) -> None:
    """A file of `size` bytes, with zeros after `head`."""
    with open(path, "wb") as file:
        if size > len(head):
            os.posix_fallocate(file.fileno(), 0, size)
        file.write(head)


def head_of(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:
        return trimmed(file)


def mirror(source: str, target: str) -> None:
    """Gives the directory `target`, which may exist, exactly the names, contents and permissions of `source`."""
    if not os.path.isdir(target):
        os.mkdir(target)
    wanted, kept = {entry.name: entry for entry in os.scandir(source)}, set()
    for entry in list(os.scandir(target)):
        model = wanted.get(entry.name)
        if entry.is_dir(follow_symlinks=False):
            if not (model and model.is_dir()):
                shutil.rmtree(entry.path)
        elif model and is_copy(entry, model):
            kept.add(entry.name)
        else:
            os.unlink(entry.path)
    for name, model in wanted.items():
        path = f"{target}/{name}"
        if model.is_dir():
            mirror(model.path, path)
        elif name not in kept:
            create(path, head_of(model.path), model.stat().st_size)
            os.chmod(path, stat.S_IMODE(model.stat().st_mode))
    if os.stat(source).st_mode != os.stat(target).st_mode:
        shutil.copymode(source, target)


def is_copy(entry: os.DirEntry[str], model: os.DirEntry[str]) -> bool:
    has, wants = entry.stat(follow_symlinks=False), model.stat()
    alike = (has.st_mode, has.st_size, has.st_nlink) == (wants.st_mode, wants.st_size, 1)
    return alike and head_of(entry.path) == head_of(model.path)


@functools.cache
def members_of(archive: Path) -> list[tuple[tarfile.TarInfo, bytes]]:
    with tarfile.open(archive) as opened:
        return [(each, trimmed(file) if (file := opened.extractfile(each)) else b"") for each in opened]


def loose_files(archive: Path) -> list[str]:
    """The files of a tar archive that are in no directory."""
    return [member.name for member, _ in members_of(archive) if member.isfile() and "/" not in member.name]


def extract(archive: Path, target: str, prefixes: str | tuple[str, ...]) -> None:
    """Extracts the members of a tar archive whose names begin with one of the prefixes."""
    for member, head in members_of(archive):
        assert member.isdir() or member.isfile(), member.name
        if not member.name.startswith(prefixes):
            continue
        path = os.path.join(target, member.name)
        if member.isdir():
            os.makedirs(path, exist_ok=True)
        else:
            create(path, head, member.size)
        os.chmod(path, member.mode)


def remove_in_use(directory: str) -> None:
    """Deletes a directory of a running host, which may create or delete files there even after it has replied."""
    assert os.path.isdir(directory), directory
    for _ in range(100):
        try:
            shutil.rmtree(directory)
            return
        except OSError as error:
            if error.errno not in (errno.ENOTEMPTY, errno.ENOENT):
                raise
    raise AssertionError(f"{directory} keeps changing")
