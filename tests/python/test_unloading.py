#!/usr/bin/env python3
"""The library stays mapped when cffi closes it, as at exit, because Arrow arrays may still call into it."""

import subprocess
import sys
import unittest

import support.package
from support.program import main

PROGRAM = """
from sluice._library import ffi, lib
ffi.dlclose(lib)
print("libsluice" in open("/proc/self/maps").read())
"""


class Unloading(unittest.TestCase):
    def test_the_library_stays(self):
        self.assertEqual(
            subprocess.check_output([sys.executable, "-c", PROGRAM], cwd=support.package.SOURCE), b"True\n"
        )


if __name__ == "__main__":
    main()
