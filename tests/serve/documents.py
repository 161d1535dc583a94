"""Reads the documents of a host that may be running.

A host replaces ID.json by deleting it and then renaming ID.next (host/disk/replace.h), so a plain read can miss it.
"""

import contextlib
from pathlib import Path


def read_document(path):
    """Returns the text of the document ID.json, as the host's own readers find it."""
    live = Path(path)
    for name in (live, live.with_suffix(".next")):
        with contextlib.suppress(FileNotFoundError):
            return name.read_text(encoding="utf-8")
    return live.read_text(encoding="utf-8")


def list_documents(directory, stem="*"):
    """Returns the path ID.json of each document whose ID matches, also of one that is being replaced."""
    found = {path for suffix in (".json", ".next", ".json") for path in Path(directory).glob(stem + suffix)}
    return sorted({path.with_suffix(".json") for path in found})
