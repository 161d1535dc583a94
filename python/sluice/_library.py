"""Finds the C library, checks that it matches this package, and loads it."""

from __future__ import annotations

import os
from typing import Any

from .interface import ffi as _declarations

VERSION = "0.3.0"
SONAME = "libsluice.so.0"

ffi: Any = _declarations
_bundled = os.path.join(os.path.dirname(os.path.abspath(__file__)), SONAME)
_name = os.environ.get("SLUICE_LIBRARY") or (_bundled if os.path.exists(_bundled) else SONAME)
directory = os.path.dirname(os.path.abspath(_name)) if os.sep in _name else None


def string(pointer: Any) -> str:
    """Decodes a C string; NULL is empty."""
    return str(ffi.string(pointer), "utf-8", "replace") if pointer else ""


def _load() -> Any:
    remedy = "`pip install .` in its sources builds it, or SLUICE_LIBRARY names it"
    try:
        library = ffi.dlopen(_name)
        found = string(library.sluice_version())
    except (OSError, ffi.error) as error:
        raise ImportError(f"sluice needs its C library: {remedy} ({error})") from None
    has, needs = ([int(part) for part in text.split(".")[:2]] for text in (found, VERSION))
    if has[0] != needs[0] or has < needs:
        raise ImportError(f"sluice {VERSION} needs a matching C library, but {_name} is version {found}: {remedy}")
    for symbol in dir(library):
        try:
            getattr(library, symbol)
        except ffi.error:
            raise ImportError(f"sluice {VERSION} needs a newer C library: {_name} lacks {symbol}; {remedy}") from None
    return library


lib = _load()


def version() -> str:
    """The version of the C library."""
    return string(lib.sluice_version())
