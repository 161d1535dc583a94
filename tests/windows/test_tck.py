"""The openCypher TCK (tests/cypher), on the installed wheel."""

import os
import subprocess
import sys

from installed import SOURCE, TIMEOUT, Case

RUN = """
import sys, types
sys.modules["support"] = sys.modules["support.package"] = types.ModuleType("support")  # it would choose Linux's library
import test_tck
sys.exit(test_tck.main(sys.argv[1:]))
"""


class Tck(Case):
    def test_every_scenario(self) -> None:
        environment = {
            **os.environ,
            "SLUICE_SOURCE_DIR": str(SOURCE),
            "SLUICE_BUILD_DIR": str(self.directory),
            "PYTHONUTF8": "1",
        }
        done = subprocess.run(
            [sys.executable, "-c", RUN], cwd=SOURCE / "tests/cypher", env=environment, timeout=10 * TIMEOUT, check=False
        )
        self.assertEqual(done.returncode, 0)
