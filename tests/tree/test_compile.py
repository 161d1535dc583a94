"""How many compilers a build runs, and what it prints without a terminal."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPTS = Path(os.environ["SLUICE_SOURCE_DIR"]) / "scripts/lib"


class Compile(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def call(self, script, *arguments, jobs=""):
        environment = {"PATH": f"{self.root}:{os.environ['PATH']}", "JOBS": jobs}
        command = [SCRIPTS / script, self.root, *arguments]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    def test_all_processors_are_used_that_memory_allows(self):
        self.write("nproc", "#!/bin/sh\necho 32\n").chmod(0o755)
        for mebibytes, limit, jobs in (65536, "max", 32), (4096, "max", 8), (65536, 1 << 30, 2), (100, 1 << 30, 1):
            self.write("proc/meminfo", f"MemFree: 1 kB\nMemAvailable:   {mebibytes << 10} kB\n")
            self.write("sys/fs/cgroup/memory.max", f"{limit}\n")
            self.assertEqual(self.call("jobs").stdout, f"{jobs}\n")

    def test_the_user_can_choose(self):
        self.assertEqual(self.call("jobs", jobs="5").stdout, "5\n")
        refused = self.call("compile", jobs="many")
        self.assertEqual((refused.returncode, refused.stderr), (2, "JOBS must be a positive integer, not 'many'\n"))

    def test_progress_and_errors_are_shown(self):
        self.write("build.ninja", "rule run\n command = $does\nbuild good: run\n does = true\n"
                                  "build bad: run\n does = expr 6 + 7 && false\n")
        good, bad = self.call("compile", "good", jobs="3"), self.call("compile", "bad")
        self.assertEqual((good.returncode, good.stdout), (0, f"{self.root}: 1 of 1 steps, 3 at a time\n"))
        self.assertEqual(bad.returncode, 1)
        self.assertIn("\n13\n", bad.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
