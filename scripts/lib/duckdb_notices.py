"""Prints the licence files and distinct copyright comments of libduckdb's sources, given DuckDB's sdist."""

import re
import sys
import tarfile

BUILT = re.compile(r"LICENSE|src/|third_party/(?!catch|imdb)|extension/(autocomplete|core_functions|icu|json|parquet)/")
COMMENT = re.compile(rb"/\*.*?\*/|(?://[^\n]*\n\s*)+", re.S)

notices: dict[bytes, list[str]] = {}
with tarfile.open(sys.argv[1]) as archive:
    for member in archive:
        path = member.name.partition("/external/duckdb/")[2]
        if BUILT.match(path) and (file := archive.extractfile(member)):
            text = file.read()
            if path.endswith(("LICENSE", "NOTICES")):
                notices.setdefault(text, []).append(path)
            elif b"copyright" in text.lower():
                for comment in COMMENT.findall(text):
                    if b"copyright" in comment.lower():
                        notices.setdefault(comment.rstrip(), [path])
for text, paths in sorted(notices.items(), key=lambda notice: notice[1]):
    sys.stdout.buffer.write(b"\n==== %s ====\n\n%s\n" % (", ".join(paths).encode(), text.rstrip()))
