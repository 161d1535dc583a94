#!/usr/bin/env python3
"""scripts/quickstart with this build's program, against a local package repository or none."""

import gzip
import os
import shutil
import subprocess
import unittest

from support.program import SANITIZED, TIMEOUT, ProgramTest, main

PACKAGES = "".join(
    f"Package: {name}\nVersion: 1\nArchitecture: all\nDepends: libc6\n\n" for name in ("bash", "dash", "libc6")
)


@unittest.skipIf(SANITIZED, "tests the script, not the program")
class Quickstart(ProgramTest):
    def quickstart(self, **environment):
        """Runs a copy of the scripts as on a machine that has no package lists yet."""
        shutil.copytree(os.path.join(os.environ["SLUICE_SOURCE_DIR"], "scripts"), self.path("scripts"))
        os.remove(self.path("scripts/setup"))  # a test must never install packages
        os.mkdir(self.path("lists"))
        self.write("sources.list", f"deb [trusted=yes] file:{self.folder} ./\n")
        self.write("apt.conf", f'Dir::Etc "{self.folder}"; Dir::State::Lists "{self.folder}/lists";\n')
        environment = {**self.environment, "APT_CONFIG": self.path("apt.conf"), "SLUICE_TEST_DIR": "out", **environment}
        script = self.path("scripts/quickstart")
        return subprocess.run(script, env=environment, capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def test_missing_lists_are_fetched(self):
        self.write("Packages.gz", gzip.compress(PACKAGES.encode()))
        run = self.quickstart()
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertIn("Package: 3 rows", run.stdout)
        self.assertEqual(os.listdir(self.path("out")), [])

    def test_offline_it_loads_the_installed_packages(self):
        run = self.quickstart()
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertRegex(run.stdout, r"(?s)using the installed packages.*Package: [\d,]{2,} rows")

    def test_an_unusable_directory_is_refused_before_the_build(self):
        run = self.quickstart(SLUICE="", SLUICE_TEST_DIR="/dev/shm")
        self.assertEqual((run.returncode, run.stdout), (1, ""))
        self.assertIn("SLUICE_TEST_DIR", run.stderr)


if __name__ == "__main__":
    main()
