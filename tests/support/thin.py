"""Thin fragments in tests. Importing this module forces borrowing on, here and in the programs that are started."""

import os
from pathlib import Path

LONG = bool(os.environ.get("SLUICE_LONG"))
os.environ["SLUICE_TEST_BORROW"] = "1"


def is_thin(content: bytes) -> bool:
    return content.startswith((b"ARROW1", b"SLUICE")) and b"sluice.thin" in content


def list_fragments(graph: str) -> list[Path]:
    """Oldest first."""
    return sorted(Path(graph).glob("tables/*/fragments/*.arrow"), key=lambda path: path.name)


def list_thin(graph: str) -> list[Path]:
    return [path for path in list_fragments(graph) if is_thin(path.read_bytes())]
