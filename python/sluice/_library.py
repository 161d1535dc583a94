"""Finds the C library, checks that it matches this package, and loads it.

A client of a host needs neither the library nor cffi. Without them `ffi` and `lib` are stand-ins, whose functions
raise ImportError when they are called. So no module calls one while it is imported.
"""

import os
from typing import Any, NoReturn

VERSION = "0.7.0"
SONAME = "libsluice.dll" if os.name == "nt" else "libsluice.so.0"

_bundled = os.path.join(os.path.dirname(os.path.abspath(__file__)), SONAME)
_name = os.environ.get("SLUICE_LIBRARY") or (_bundled if os.path.exists(_bundled) else SONAME)
directory = os.path.dirname(os.path.abspath(_name)) if os.sep in _name else None


def string(pointer: Any) -> str:
    """Decodes a C string; NULL is empty."""
    return str(ffi.string(pointer), "utf-8", "replace") if pointer else ""


class _Unusable(ImportError):
    """A library was found, but it does not fit this package."""


class _StandIn:
    def __getattr__(self, name: str) -> Any:
        def fail(*arguments: Any, **options: Any) -> NoReturn:
            raise ImportError(missing)

        if name.startswith("_"):
            raise AttributeError(name)
        return fail


def _load() -> tuple[Any, Any]:
    remedy = "`pip install .` in its sources builds it on Linux with a C compiler, or SLUICE_LIBRARY names it"
    try:
        from .interface import ffi

        # Arrow arrays can outlive this module at exit, and their release callbacks are in the library.
        library = ffi.dlopen(_name, getattr(ffi, "RTLD_NODELETE", 0))
    except (ImportError, OSError) as error:
        raise ImportError(f"without its C library, sluice can only use a host, with sluice.connect: {remedy} "
                          f"({error})") from None
    try:
        found = ffi.string(library.sluice_version()).decode()
    except ffi.error:
        raise _Unusable(f"{_name} is not the C library of sluice: {remedy}") from None
    has, needs = ([int(part) for part in text.split(".")[:2]] for text in (found, VERSION))
    if has[0] != needs[0] or has < needs:
        raise _Unusable(f"sluice {VERSION} needs a matching C library, but {_name} is version {found}: {remedy}")
    for symbol in dir(library):
        try:
            getattr(library, symbol)
        except ffi.error:
            raise _Unusable(f"sluice {VERSION} needs a newer C library: {_name} lacks {symbol}; {remedy}") from None
    return ffi, library


missing = ""  # why there is no library
try:
    ffi, lib = _load()
except ImportError as _error:
    if isinstance(_error, _Unusable) and _name != SONAME:  # an old one on the system does not stop a client
        raise ImportError(str(_error)) from None
    ffi, lib, missing = _StandIn(), _StandIn(), str(_error)


def version() -> str:
    """The version of the C library."""
    return string(lib.sluice_version())
