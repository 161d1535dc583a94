"""usage: python3 scripts/lib/changed_files.py FILE...

Prints those files whose lint result may differ from that in the last linted commit (tests/passed.txt): the files
that have changed since, and the C files that include one of them. It prints all files if a linter's settings have
changed, or if the checkout lacks that commit.
"""

import functools
import re
import subprocess
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SETTINGS = re.compile(
    r"\.clang-|ruff\.toml|biome\.json|scripts/(lint$|lib/lint-exempt)|.*tsconfig\.json"
    r"|(.*/)?CMake|cmake/.*\.cmake"  # they hold the compiler's definitions
    r"|platform/allocation\.h|tests/support/area\.h"  # the build includes them by an option
)


def changed_since(commit: str) -> set[str] | None:
    """The paths that differ from the commit, or None if Git cannot tell."""
    paths: set[str] = set()
    for arguments in (["diff", "--name-only", "--no-renames", commit], ["ls-files", "--others", "--exclude-standard"]):
        try:
            listed = subprocess.run(["git", *arguments, "-z"], cwd=ROOT, capture_output=True, text=True, check=True)
        except (OSError, subprocess.CalledProcessError):
            return None
        paths.update(listed.stdout.split("\0"))
    return paths


@functools.cache
def test_areas() -> list[Path]:
    return [path.relative_to(ROOT) for path in (ROOT / "tests").iterdir() if path.is_dir()]


def includes_of(file: str) -> set[str]:
    """Every path that an #include of the file can mean. A test may use the helpers of another area."""
    names = re.findall(r'^\s*#\s*include\s+["<](.+?)[">]', (ROOT / file).read_text(), re.MULTILINE)
    parents = [Path(), Path("include"), Path(file).parent, *(test_areas() if file.startswith("tests/") else [])]
    return {f"{parent}/{name}".removeprefix("./") for name in names for parent in parents}


def affected(changed: Iterable[str], includes: Mapping[str, set[str]]) -> set[str]:
    """The changed files, and all that include one directly or through others."""
    found = set(changed)
    while more := {file for file, used in includes.items() if file not in found and used & found}:
        found |= more
    return found


def main(files: list[str]) -> None:
    (commit,) = re.findall(r"^lint (\w+)", (ROOT / "tests/passed.txt").read_text(), re.MULTILINE)
    changed = changed_since(commit)
    if changed is not None and not any(map(SETTINGS.match, changed)):
        stale = affected(changed, {file: includes_of(file) for file in files if file.endswith((".c", ".h"))})
        files = [file for file in files if file in stale]
    sys.stdout.writelines(file + "\n" for file in files)


if __name__ == "__main__":
    main(sys.argv[1:])
