"""Sizes and costs after ten times the operations, as ratios, in a development build, which has the test clock."""

import functools
import os
import subprocess
from typing import Any

from harness import bars
from harness.bench import ROOT, WHOLE

SCRIPT = os.path.join(ROOT, "tests/serve/test_steady.py")
PYTHON = os.path.join(ROOT, "build/venv/bin/python")
BUILD = os.path.join(ROOT, "build/dev")
COSTS = [f"{operation}: CPU time" for operation in ("read", "write", "open")]
PLACES = ("primary", "standby", "copy", "primary's cache", "standby's cache")
SIZES = [f"{place}: {unit}" for place in PLACES for unit in ("bytes", "files")]
MEASURES = {
    "embedded": ["graph: bytes", "graph: files", "process: memory", *COSTS],
    "hosted": [*SIZES, "primary: memory", "standby: memory", *COSTS],
}
BARS = [
    bars.Bar(f"{case}, {name}", "a tenth of the operations", ("steady", case, "sluice", name), None, 1.2)
    for case, names in MEASURES.items()
    for name in names
]


def run(bench: Any) -> None:
    for words in (["--preset", "dev"], ["--build", BUILD, "--target", "sluice", "sluice_shared"]):
        subprocess.run(["cmake", *words], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    env = {
        "PYTHONPATH": os.path.join(ROOT, "tests"),
        "SLUICE": os.path.join(BUILD, "sluice"),
        "SLUICE_BUILD_DIR": BUILD,
        "SLUICE_SOURCE_DIR": ROOT,
        "SLUICE_TEST_DIR": bench.folder,
        "SLUICE_LONG": "1" if bench.sizes is WHOLE else "",
    }

    def once(case: str, number: int) -> None:
        bench.results.add_printed("steady", case, "sluice", number, bench.run(PYTHON, SCRIPT, case.title(), env=env))

    for case in MEASURES:
        bench.in_turns("steady", case, {"sluice": functools.partial(once, case)})
