"""The files that local paths stand for, where the library cannot be asked: a client of a host may not have it.

The rules are those of platform/files/expand.c and ops/input/import/inputs.c, which list the files of every other load.
tests/python/test_paths.py requires the same files, order and warnings of both.
"""

import collections
import contextlib
import dataclasses
import errno
import gzip
import logging
import os
import re
import stat
import string
import zlib
from collections.abc import Callable, Generator, Iterable, Iterator
from compression import zstd
from typing import Any

from .errors import refusal

_DATA = (".csv", ".tsv", ".jsonl", ".ndjson", ".parquet", ".pq", ".arrow", ".arrows", ".feather", ".ipc", ".gz", ".zst")
_AUXILIARY = re.compile(
    r"^(readme|licen[sc]e|copying|notice|makefile|schema)([.-]|$)|^(desktop\.ini|thumbs\.db)$"
    r"|\.(md|rst|pdf|html|png|jpg|svg|py|sh|ipynb|sql|cypher|ya?ml|crc)$"
)
_LEFTOVER = re.compile(r"~$|^~\$|^#(.*#)?$|\.(bak|tmp|orig|old|swp|crdownload)$")
_MARKER = re.compile(r"_(success|(common_)?metadata|manifest|schema|committed|started|temporary|tmp)([._-]|\Z)")
_SPECIAL = re.compile(r"[*?[\\]")
_MEMBER = r"\[:([a-z]{1,7}):\]|\\?(.)(?:-(?!\])\\?(.))?"
_CLASSES = {
    "alnum": "0-9A-Za-z", "alpha": "A-Za-z", "blank": r" \t", "cntrl": r"\0-\x1f\x7f", "digit": "0-9", "graph": "!-~",
    "lower": "a-z", "print": " -~", "punct": re.escape(string.punctuation), "space": r" \t-\r", "upper": "A-Z",
    "xdigit": "0-9A-Fa-f",
}  # fmt: skip
_UNSEEN = 0x2 | 0x4  # the attributes HIDDEN and SYSTEM of Explorer's own files
_PIECE = 1 << 16  # bytes that are compared at a time
_OPENERS: dict[str, Callable[..., Any]] = {".gz": gzip.open, ".zst": zstd.open}
_LINE_ENDS = b"\r\n"
MARK = "/./"  # a search has found the directories named COLUMN=VALUE after it, so they must fill properties


class Overlap(str):
    """A warning that a file was read although another may hold the same rows. Every other is of a skipped file."""


@dataclasses.dataclass
class File:
    path: str
    named: int  # the length of the prefix that the user spelled out
    matched: int  # and of the prefix that a pattern chose
    linked: bool = False
    status: os.stat_result | None = None
    argument: int = 0
    type: str = ""
    skipped: str = ""  # the reason

    @property
    def name(self) -> str:
        return os.path.basename(self.path).lower()

    @property
    def listed(self) -> bool:
        return self.matched < len(self.path)

    @property
    def regular(self) -> bool:
        return self.status is not None and stat.S_ISREG(self.status.st_mode)

    @property
    def size(self) -> int:
        return self.status.st_size if self.status and self.regular else 0

    def marked(self, planned: bool) -> str:
        """The path with which it gets the same partitions when it is named alone (ops/input/formats/partitions.c)."""
        if ".parquet" in self.name or self.name.endswith(".pq"):
            own = not self.name.endswith((".gz", ".zst"))
        else:
            own = planned and not self.name.endswith((".arrow", ".arrows", ".feather", ".ipc"))
        others = re.sub(r"(?<![^/])([^/=]+=[^/]*/)*[^/]*\Z", "", self.path) if own else self.path
        first = re.compile(r"(?<![^/])[^/=]+=[^/]*/").search(others, self.named)
        if not first or MARK in self.path:
            return self.path
        return (self.path[: first.start()] or "./")[:-1] + MARK + self.path[first.start() :]


def log(text: str) -> None:
    """Names a skipped input. A warning would fail the load in a program that turns warnings into exceptions."""
    logging.getLogger("sluice.inputs").warning("%s", text)


def _is_pattern(path: str) -> bool:
    names = re.sub(r"^[\\/]{2}\?", "", path) if os.name == "nt" else path
    return bool(set(names) & set("*?[")) and not os.path.lexists(path)


def needs_search(path: str) -> bool:
    return os.path.isdir(path) or _is_pattern(path)


def as_pattern(path: str) -> str:
    """In Python a final ** matches at every depth, as in `glob`. For the command it is *, which hides `a/_b/c.csv`."""
    deep = os.path.basename(path) == "**" and not path.startswith("s3://") and _is_pattern(path)
    return path + "/*" if deep else path


def _translate(component: str) -> re.Pattern[str]:
    def member(found: re.Match[str]) -> str:
        name, low, high = found.groups()
        if name:
            return _CLASSES.get(name, "")
        return f"{re.escape(low)}-{re.escape(high or low)}" if low <= (high or low) else ""

    def part(found: re.Match[str]) -> str:
        negated, members, literal = found.groups()
        if members:  # no name has a slash, which keeps the set from being empty
            return f"[{'^' if negated else ''}/{re.sub(_MEMBER, member, members)}]"
        return re.escape(literal) if literal else "." if found[0] == "?" else ".*"

    text = re.sub(r"(?s)\*+|\?|\[([!^]|(?![!^]))((?:\]|(?!\]))(?:\[:[a-z]+:\]|\\.|[^\]\\])*)\]|\\?(.)", part, component)
    visible = "" if component.startswith((".", "\\.")) else r"(?!\.)"
    return re.compile(visible + text, re.DOTALL | re.ASCII | (re.IGNORECASE if os.name == "nt" else 0))


def _is_hidden(name: str) -> bool:
    """As pf_name_is_hidden decides."""
    if not name.startswith("_"):
        return name.startswith(".")
    return bool(_MARKER.match(name.lower())) or not ("=" in name or name.lower().endswith((*_DATA, ".json")))


def _steps(directory: File, rest: str) -> Iterator[tuple[File, str]]:
    """The entries of a directory that fit the rest of a pattern, each with what remains of that."""

    def child(name: str, link: bool = False) -> File:
        path = directory.path + ("/" if name and os.path.basename(directory.path) else "") + name
        return File(path, directory.named, len(path) if rest else directory.matched, directory.linked or link)

    first, _, after = rest.partition("/")
    after = after.lstrip("/")
    if rest and not _SPECIAL.search(first):
        try:
            os.lstat(child(first).path)
        except FileNotFoundError:
            return
        yield child(first), after
        return
    if rest.startswith("**/"):
        yield child(""), after
        after = rest
    fits = _translate(first).fullmatch
    for entry in sorted(os.scandir(directory.path or "."), key=lambda entry: os.fsencode(entry.name)):
        attributes = getattr(entry.stat(follow_symlinks=False), "st_file_attributes", 0) if os.name == "nt" else 0
        is_chosen = fits(entry.name) if first else not _is_hidden(entry.name)
        if is_chosen and attributes & _UNSEEN != _UNSEEN:
            yield child(entry.name, entry.is_symlink()), after


def _contains_link(path: str) -> bool:
    target, parent = (os.path.join(os.path.realpath(each), "") for each in (path, os.path.dirname(path)))
    return parent.startswith(target)


def search(argument: str) -> Iterator[File]:
    """All files and skipped directories, in no useful order and perhaps twice. Raises OSError."""
    path, pattern = argument.replace(os.sep, "/"), _is_pattern(argument)
    special = pattern and _SPECIAL.search(path, 4 if path.startswith("//?/") else 0)
    named = path.rfind("/", 0, special.start()) + 1 if special else len(path)
    direct = collections.deque([(File(path[:named], named, named), path[named:])])
    linked: collections.deque[tuple[File, str]] = collections.deque()
    entered: dict[object, str] = {}
    while direct or linked:
        file, rest = (direct or linked).popleft()
        try:
            file.status = os.stat(file.path or ("." if pattern else ""))
        except OSError as error:
            if rest and error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
                raise
        if not file.status or not stat.S_ISDIR(file.status.st_mode):
            if not rest and (file.listed or not (pattern and path.endswith("/"))):
                yield file
            continue
        key = (file.status.st_dev, file.status.st_ino or file.path, rest)
        if entered.get(key) == file.path:
            continue
        if key in entered or (file.linked and rest[:3] in ("", "**/") and _contains_link(file.path)):
            yield dataclasses.replace(file, skipped="another path leads to this directory")
            continue
        entered[key] = file.path
        for step in _steps(file, rest):
            (linked if step[0].linked else direct).append(step)


def _data_files(argument: str, plan: str | None, warn: Callable[[str], None]) -> list[File]:
    try:
        found = {file.path: file for file in sorted(search(argument), key=lambda file: -file.matched)}
    except OSError as error:
        text = f"{error.filename}: cannot read the directory: {error.strerror}"
        raise refusal("USAGE", "cannot list the input files", text=text) from None
    if not found and _is_pattern(argument):
        raise refusal("USAGE", "cannot list the input files", text=f"{argument}: no file matches")
    plan_status = os.stat(plan) if plan and os.path.isfile(plan) else None
    files = []
    for file in sorted(
        found.values(), key=lambda at: os.fsencode(at.path[: at.matched] + at.path[at.matched :].replace("/", "\0"))
    ):
        is_plan = plan_status and file.status and os.path.samestat(plan_status, file.status)
        if file.skipped or (
            file.listed and (is_plan or (_AUXILIARY.search(file.name) and not file.name.endswith(_DATA)))
        ):
            warn(f"{file.path}: skipped, {file.skipped or 'not a data file'}")
        elif os.path.basename(file.path) != "_SUCCESS" or file.path == argument:
            files.append(file)
    if not files:
        raise refusal("USAGE", "a directory has no data files", text=f"{argument} has no data files")
    return files


def _skip_leftovers(files: list[File], warn: Callable[[str], None]) -> None:
    has_data = not all(_LEFTOVER.search(file.name) for file in files)
    for file in files:
        if _LEFTOVER.search(file.name) and has_data:
            file.skipped = "a backup or temporary file"
        elif _LEFTOVER.search(file.name) and file.listed:
            warn(Overlap(f"{file.path}: read, although it may be a backup or temporary file"))


def _unpack(path: str, suffix: str) -> Generator[bytes]:
    """Pieces that are not empty. A truncated file gives all that it has, and then raises EOFError."""
    with _OPENERS.get(suffix, open)(path, "rb") as file:
        while piece := file.read1(_PIECE):
            yield piece


def _compare(copy: Iterator[bytes], original: Iterator[bytes]) -> str | None:
    """The kind of copy that the first is of the second, or None. It decides as wk_unpack_compare does."""
    ahead, last = b"", b"\n"
    while True:
        try:
            piece = next(copy, b"")
        except EOFError:
            return "an older or truncated"
        while len(ahead) <= len(piece) and (more := next(original, b"")):
            ahead += more
        if not piece and not ahead:
            return "a compressed"
        if not piece:
            return "an older or truncated" if last in _LINE_ENDS or ahead[:1] in _LINE_ENDS else None
        if not ahead.startswith(piece):
            return None
        ahead, last = ahead[len(piece) :], piece[-1:]


def _kind_of_copy(file: File, original: File, original_suffix: str) -> str | None:
    """Stops at the first difference. A damaged file is no copy, so the load reports its fault."""
    if not (file.regular and original.regular):  # a pipe cannot be read twice
        return None
    left, right = _unpack(file.path, file.name[file.name.rindex(".") :]), _unpack(original.path, original_suffix)
    try:
        with contextlib.closing(left), contextlib.closing(right):
            return _compare(left, right)
    except (OSError, EOFError, zlib.error, zstd.ZstdError):
        return None


def _skip_copies(files: list[File], warn: Callable[[str], None]) -> None:
    """The name alone proves nothing: after a rotation, NAME.gz has the older rows."""
    by_path = {file.path: file for file in files}
    for file in sorted(files, key=lambda each: each.path):  # NAME.gz is judged before NAME.zst
        if file.skipped or not file.name.endswith((".gz", ".zst")):
            continue
        compared = None
        for suffix in "", ".gz":
            original = by_path.get(file.path.rpartition(".")[0] + suffix)
            if original is None or original is file:
                continue
            compared = compared or original
            if original.skipped and _LEFTOVER.search(original.name):  # a compressed backup is a backup
                file.skipped = original.skipped
                break
            if not original.skipped and (kind := _kind_of_copy(file, original, suffix)):
                file.skipped = f"{kind} copy of {original.path}"
                break
        if compared and not file.skipped:
            warn(Overlap(f"{file.path}: read, since it is not a copy of {compared.path}"))


def _order_namesakes(files: list[File], by_time: bool) -> None:
    """The last row of a key wins an upsert, so NAME.zst is read first, then NAME.gz, and NAME last.

    Releases up to 0.6.0 ordered them `by_time`, and the digests in their receipts have that order.
    """

    def age(file: File) -> tuple[int, int]:
        return file.status.st_mtime_ns if by_time and file.status else 0, -len(file.path)

    places = collections.defaultdict(list)
    for place, file in enumerate(files):
        if file.regular and not file.skipped:
            places[file.path.rpartition(".")[0] if file.name.endswith((".gz", ".zst")) else file.path].append(place)
    for own in places.values():
        for place, file in zip(own, sorted((files[place] for place in own), key=age)):
            files[place] = file


def _skip_repeats(files: list[File], planned: bool) -> None:
    def columns(file: File) -> bytes:
        directories = f"/{file.path}".rpartition("/../")[2].split("/")[:-1]
        return os.fsencode("".join(f"{name}/" for name in reversed(directories) if "=" in name))

    kept: dict[object, File] = {}
    preferred = sorted(files, key=lambda file: (MARK not in file.marked(planned), file.linked))
    for file in sorted(preferred, key=columns, reverse=True):
        if file.skipped or not file.status or not stat.S_ISREG(file.status.st_mode) or not file.status.st_ino:
            continue
        key = (file.status.st_dev, file.status.st_ino, file.type or os.path.basename(file.path))
        if key in kept and columns(kept[key]).startswith(columns(file)):
            file.skipped = f"already read as {kept[key].path}"
        else:
            kept[key] = file


def _warn_of_other_formats(files: list[File], warn: Callable[[str], None]) -> None:
    """Such files are neighbors, since a search and a shell both sort by name."""

    def split(file: File) -> tuple[str, str]:
        return os.path.splitext(re.sub(r"(?i)\.(gz|zst)\Z", "", file.path))

    found = [file for file in files if not file.skipped and (file.named < len(file.path) or not file.type)]
    for previous, file in zip(found, found[1:]):
        (first, first_format), (second, second_format) = split(previous), split(file)
        are_tables = {first_format.lower(), second_format.lower()} <= {*_DATA, ".json"}
        if are_tables and (previous.type, first) == (file.type, second) and first_format != second_format:
            warn(Overlap(f"{file.path}: read, although it may hold the same rows as {previous.path}"))


def expand(
    sources: Iterable[tuple[str, object]],
    warn: Callable[[str], None],
    planned: bool = False,
    plan: str | None = None,
    upserts: bool = False,
    by_time: bool = False,
) -> dict[int, list[str]]:
    """For the position of each path among pairs of a type and a source, the files to read in its place."""
    files: list[File] = []
    for number, (type, source) in enumerate(sources):
        if isinstance(source, str):
            found = _data_files(as_pattern(source), plan, warn)
            own = [dataclasses.replace(each, argument=number, type=type) for each in found]
            _skip_leftovers(own, warn)
            _skip_copies(own, warn)
            if upserts:  # the order is part of the digest that a retry must repeat
                _order_namesakes(own, by_time)
            files += own
    _skip_repeats(files, planned)
    _warn_of_other_formats(files, warn)
    paths: dict[int, list[str]] = {file.argument: [] for file in files}
    for file in files:
        if file.skipped:
            warn(f"{file.path}: skipped, {file.skipped}")
        else:
            paths[file.argument].append(file.marked(planned))
    return paths
