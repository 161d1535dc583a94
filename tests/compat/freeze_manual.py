#!/usr/bin/env python3
"""freeze_manual.py NAME COMMIT records the manual of that commit in releases/NAME/manual.tar.xz.

The archive has examples/, and of each page only the blocks that run and its mentions of the example host.
Those make tests/docs/test_transcripts.py start that host, on free ports.
"""

import io
import pathlib
import re
import subprocess
import sys
import tarfile

HERE = pathlib.Path(__file__).resolve().parent
BLOCK = re.compile(rb"^```(?:console|python)\n.*?^```\n", re.MULTILINE | re.DOTALL)
EXAMPLE_HOST = re.compile(rb"\[example host\]\([^)]*\)|example host")


def freeze(name: str, commit: str) -> None:
    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", *words], cwd=HERE.parents[1])

    time = int(git("show", "--no-patch", "--format=%ct", commit))
    with tarfile.open(HERE / "releases" / name / "manual.tar.xz", "x:xz") as archive:
        for path in git("ls-tree", "-r", "--name-only", commit, "README.md", "docs", "examples").decode().splitlines():
            content = git("show", f"{commit}:{path}")
            if not path.startswith("examples/"):
                mentions = EXAMPLE_HOST.findall(BLOCK.sub(b"", content))
                content = b"".join((*(mention + b"\n" for mention in mentions), *BLOCK.findall(content)))
            if content:
                member = tarfile.TarInfo(path)
                member.size, member.mtime = len(content), time
                archive.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    freeze(*sys.argv[1:])
