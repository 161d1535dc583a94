"""usage: python3 scripts/lib/beyond_sanitizers.py ORDINARY-BUILD SANITIZED-BUILD

Prints the tests that the sanitized build's last run does not cover: those that it lacks or skipped in part, and those
whose source does something else under the sanitizers, such as fewer crash points or no bound on memory. A script that
only repeats a command less often there counts as covered.
"""

import json
import pathlib
import re
import subprocess
import sys

from ctest_results import Results

ROOT = pathlib.Path(__file__).resolve().parents[2]
DIFFERS = re.compile(r"sanitiz|jemalloc", re.IGNORECASE)


def differs(test: str) -> bool:
    area, name = test.split(".", 1)
    folder = ROOT / "tests" / area
    sources = list(folder.glob(name + ".*"))
    if any(source.suffix == ".c" for source in sources):
        sources += [helper for helper in folder.glob("*.c") if not helper.name.startswith("test_")]
    return any(DIFFERS.search(source.read_text()) for source in sources)


def main(ordinary: str, sanitized: str) -> None:
    results = Results(str(ROOT), sanitized)
    covered = set(results.status) - {test for test, _ in results.skips()}
    listed = json.loads(subprocess.check_output(["ctest", "--test-dir", ordinary, "--show-only=json-v1"]))
    for test in listed["tests"]:
        if test["name"] not in covered or differs(test["name"]):
            print(test["name"])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
