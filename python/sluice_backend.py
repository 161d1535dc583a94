"""The build backend (PEP 517): scikit-build-core, which builds the C library only where that can be done.

Elsewhere the wheel is pure Python, a client of hosts. The choice is made beforehand, so a failed build stays an error.
"""

import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from scikit_build_core import build

# scripts/setup installs a compiler and CMake there if the system's are too old.
os.environ["PATH"] = os.pathsep.join([str(Path(__file__).parents[1] / "build/toolchain/bin"), *os.get_exec_path()])


def native() -> bool:
    """Whether the wheel gets the C library and the command."""
    chosen = os.environ.get("SLUICE_NATIVE")
    if chosen not in (None, "", "0", "1"):
        raise SystemExit("SLUICE_NATIVE is 1 for the C library and the command, or 0 for the client alone")
    if chosen:
        return chosen == "1"
    named = os.environ.get("SLUICE_LIBRARY") or os.environ.get("CC")
    return sys.platform == "linux" and bool(named or any(map(shutil.which, ("cc", "gcc", "clang"))))


def __getattr__(hook: str) -> Callable[..., Any]:
    function: Callable[..., Any] = getattr(build, hook)
    if not native():
        os.environ["SKBUILD_WHEEL_CMAKE"] = "false"
    return function
