#!/usr/bin/env python3
"""freeze_manual.py NAME COMMIT records the manual of that commit in releases/NAME/manual.tar.xz.

The archive has examples/, and of each page only the blocks that run.
"""

from __future__ import annotations

import io
import pathlib
import re
import subprocess
import sys
import tarfile

HERE = pathlib.Path(__file__).resolve().parent
BLOCK = re.compile(rb"^```(?:console|python)\n.*?^```\n", re.MULTILINE | re.DOTALL)


def freeze(name: str, commit: str) -> None:
    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", *words], cwd=HERE.parents[1])

    time = int(git("show", "--no-patch", "--format=%ct", commit))
    with tarfile.open(HERE / "releases" / name / "manual.tar.xz", "x:xz") as archive:
        for path in git("ls-tree", "-r", "--name-only", commit, "README.md", "docs", "examples").decode().splitlines():
            content = git("show", f"{commit}:{path}")
            if not path.startswith("examples/"):
                content = b"".join(BLOCK.findall(content))
            if content:
                member = tarfile.TarInfo(path)
                member.size, member.mtime = len(content), time
                archive.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    freeze(*sys.argv[1:])
