"""The package without its C library: pip installs it with no compiler or CMake, and it uses a host without cffi."""

import glob
import importlib.util
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest
import unittest.mock

from gateway import ApiTest
from support.program import TIMEOUT

SOURCE = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])


class PureClient(ApiTest):
    def call(self, *words, **environment):
        """With nothing in the environment, and so no program on the PATH."""
        environment = {"PATH": self.path("site/bin"), "PYTHONDONTWRITEBYTECODE": "1", **environment}
        return subprocess.run(words, cwd=self.folder, env=environment, capture_output=True, text=True,
                              timeout=4 * TIMEOUT)

    def test_it_installs_and_uses_a_host(self):
        shutil.copytree(SOURCE / "python", self.path("source/python"))
        for name in ("pyproject.toml", "README.md"):
            shutil.copy(SOURCE / name, self.path("source"))
        options = "--quiet --no-deps --no-index --no-build-isolation --no-compile --no-cache-dir --target site"
        done = self.call(sys.executable, "-m", "pip", "install", *options.split(), "./source")
        self.assertEqual(done.returncode, 0, done.stderr)
        (wheel,) = glob.glob(self.path("site/sluice_graph-*.dist-info/WHEEL"))
        self.assertIn("Tag: py3-none-any", pathlib.Path(wheel).read_text())
        self.assertEqual(glob.glob(self.path("site/**/*.so*"), recursive=True), [])

        os.symlink(importlib.util.find_spec("pyarrow").submodule_search_locations[0], self.path("site/pyarrow"))
        self.configure_api(host={"directory": "catalog"})
        self.serve()
        site, program = self.path("site"), shutil.copy(SOURCE / "tests/serve/pure_client.py", self.folder)
        done = self.call(sys.executable, "-S", program, "http://127.0.0.1:%d" % self.port, PYTHONPATH=site)
        self.assertEqual((done.stdout, done.returncode), (site + "/sluice/__init__.py\n", 0), done.stderr)

        self.assertIn("only the Python client is installed", self.call("site/bin/sluice", PYTHONPATH=site).stderr)
        os.chmod(self.path(self.write("sluice", '#!/bin/sh\necho "other $1"')), 0o755)
        path = os.pathsep.join([site + "/bin", self.folder])
        self.assertEqual(self.call("site/bin/sluice", "help", PYTHONPATH=site, PATH=path).stdout, "other help\n")

    def test_only_linux_with_a_compiler_builds_the_library(self):
        specification = importlib.util.spec_from_file_location("backend", SOURCE / "python/sluice_backend.py")
        backend = importlib.util.module_from_spec(specification)
        specification.loader.exec_module(backend)
        os.chmod(self.path(self.write("cc", "")), 0o755)
        compiler, none = {"PATH": self.folder}, {"PATH": self.path("absent")}
        for system, environment, native in (("linux", compiler, True), ("linux", none, False),
                                            ("darwin", compiler, False), ("win32", compiler, False),
                                            ("linux", {**compiler, "SLUICE_NATIVE": "0"}, False),
                                            ("linux", {**none, "SLUICE_LIBRARY": "libsluice.so"}, True),
                                            ("win32", {**none, "SLUICE_NATIVE": "1"}, True)):
            with unittest.mock.patch("sys.platform", system), unittest.mock.patch.dict(os.environ, environment, True):
                self.assertEqual(backend.native(), native, (system, environment))

    def test_it_knows_the_librarys_error_codes(self):
        header = (SOURCE / "include/sluice/error.h").read_text()
        codes = {code: (retryable == "true", action.lower())
                 for code, retryable, action in re.findall(r"X\((\w+), \d+, (\w+), (\w+)\)", header)}
        done = self.call(sys.executable, "-S", "-c", "import sluice; print(sorted(sluice.errors._CODES.items()))",
                         PYTHONPATH=str(SOURCE / "python"))
        self.assertEqual(done.stdout, f"{sorted(codes.items())}\n", done.stderr)


if __name__ == "__main__":
    unittest.main()
