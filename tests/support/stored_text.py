"""Finds the files that hold a text, also where packing or zstd hides it from a search of their bytes.

Every fragment and key directory is decoded, whether or not a commit names it. One that cannot be decoded raises
`Undecodable`, and so never counts as clean.
"""

import contextlib
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from compression import zstd
from pathlib import Path

PACKED_MAGIC = b"SLUICE\0\0"
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
FRAGMENT = re.compile(r"(.*)\btables/(\d+)/fragments/([^/]+\.(?:arrow|keys))")
DECODER = os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", "decode_fragment")


class Undecodable(AssertionError):
    pass


def read_files(directory: str | Path) -> dict[str, bytes]:
    """The content of each file below the directory, by its path. A file that is removed meanwhile is skipped."""
    files = {}
    for parent, _, names in os.walk(directory):
        for path in (Path(parent, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file():
                    files[str(path)] = path.read_bytes()
    return files


def decode_fragments(files: Mapping[str, bytes]) -> Iterator[tuple[str, bytes]]:
    """Decodes copies, since the files may come from a bucket. A coded fragment finds its key directories among them."""
    places = {name: match.groups() for name in files if files[name] and (match := FRAGMENT.fullmatch(name))}
    decoded = {}
    with tempfile.TemporaryDirectory() as scratch:
        graphs = {root: Path(scratch, str(number)) for number, (root, _, _) in enumerate(places.values())}
        for name, (root, table, file) in places.items():
            copy = graphs[root] / "tables" / table / "fragments" / file
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(files[name])
        for name, (root, table, file) in places.items():
            result = subprocess.run([DECODER, graphs[root], table, file], capture_output=True, check=False)
            if result.returncode != 0:
                raise Undecodable(f"{name} cannot be decoded: {result.stderr.decode(errors='replace')}")
            decoded[files[name]] = result.stdout
    for name, content in files.items():  # a cached object has another name, and is known by its content
        if content in decoded:
            yield name, decoded[content]
        elif content.startswith(PACKED_MAGIC):
            raise Undecodable(f"{name} is packed, and no table has such a file")


def list_contents(files: Mapping[str, bytes]) -> Iterator[tuple[str, bytes]]:
    """Each file's name with its bytes, with those of each zstd frame in it, and with its decoded values."""
    for name, content in files.items():
        yield name, content
        for frame in re.finditer(re.escape(ZSTD_MAGIC), content):
            try:
                yield name, zstd.ZstdDecompressor().decompress(memoryview(content)[frame.start() :])
            except zstd.ZstdError as error:
                if Path(name).parent.name == "schema":  # a patch, which needs its base and holds no rows
                    continue
                raise Undecodable(f"{name} has a malformed zstd frame at byte {frame.start()}") from error
    yield from decode_fragments(files)


def names_holding(files: Mapping[str, bytes], text: str | bytes) -> list[str]:
    """`files_holding` for contents by their paths, such as the objects of a bucket."""
    wanted = text.encode() if isinstance(text, str) else text
    return sorted({name for name, content in list_contents(files) if wanted in content})


def files_holding(graph_directory: str | Path, text: str | bytes) -> list[Path]:
    """The files below the directory that hold the text, as raw bytes or once they are decoded."""
    return [Path(name) for name in names_holding(read_files(graph_directory), text)]


def may_hold(files: Mapping[str, bytes], text: str | bytes) -> bool:
    """For a test that waits for an erasure while files are written and removed."""
    try:
        return bool(names_holding(files, text))
    except Undecodable:
        return True
