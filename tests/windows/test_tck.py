"""The openCypher TCK (tests/cypher), on the installed wheel."""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import zipfile

from installed import SOURCE, TIMEOUT, Case

SCENARIOS = 3897
PROCESSES = 12  # under Wine each mostly waits for the server
RUN = """
import sys, types
sys.modules["support"] = sys.modules["support.package"] = types.ModuleType("support")  # it would choose Linux's library
import test_tck
sys.exit(test_tck.main(sys.argv[1:]))
"""


class Tck(Case):
    def scenarios_passed(self, features: list[str]) -> int:
        settings = {"SLUICE_SOURCE_DIR": str(SOURCE), "SLUICE_BUILD_DIR": str(self.directory), "PYTHONUTF8": "1"}
        done = subprocess.run(
            [sys.executable, "-c", RUN, *features],
            cwd=SOURCE / "tests/cypher",
            env={**os.environ, **settings},
            stdout=subprocess.PIPE,
            encoding="utf-8",
            timeout=10 * TIMEOUT,
            check=False,
        )
        print(done.stdout, end="", file=sys.stderr, flush=True)
        self.assertEqual(done.returncode, 0)
        return int(re.findall(r"^(\d+) scenarios: 0 failed", done.stdout, re.M)[0])

    def test_every_scenario(self) -> None:
        with zipfile.ZipFile(SOURCE / "build/tck/tck.jar") as tck:
            paths = [pathlib.PurePosixPath(name) for name in tck.namelist()]
        features = sorted({path.stem for path in paths if path.suffix == ".feature"})
        with concurrent.futures.ThreadPoolExecutor(PROCESSES) as pool:
            counts = pool.map(self.scenarios_passed, (features[first::PROCESSES] for first in range(PROCESSES)))
            self.assertEqual(sum(counts), SCENARIOS)
