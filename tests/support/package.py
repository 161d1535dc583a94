"""Importing this module makes `import sluice` find the package and the library under test.

A sanitized library needs its runtime from the start of the process, so the script is then executed again with the
runtime preloaded. Import this module before any that is slow to load.
"""

import os
import re
import subprocess
import sys

from support.program import NO_LEAK_CHECK, SANITIZED

SOURCE = os.path.join(os.environ["SLUICE_SOURCE_DIR"], "python")
ORDINARY = os.path.join(os.environ["SLUICE_BUILD_DIR"], "libsluice.so")
LIBRARY = os.environ["SLUICE_LIBRARY"] = os.environ.get("SLUICE_TEST_LIBRARY", ORDINARY)  # see tests/sabotage
sys.path.insert(0, SOURCE)

if SANITIZED and "libasan" not in os.environ.get("LD_PRELOAD", ""):
    needed = subprocess.check_output(["ldd", LIBRARY], text=True)
    os.environ["LD_PRELOAD"] = " ".join(re.findall(r"=> (\S*/lib(?:asan|stdc\+\+)\.so\S*)", needed))
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + NO_LEAK_CHECK
    os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])
