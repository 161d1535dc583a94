"""usage: python3 scripts/lib/slowest_tests.py BUILD [COUNT]

Prints the COUNT (default 20) slowest tests of the build's last run, and the totals of all. They are ranked by wall
time, which includes waiting for other tests. BUILD/times.tsv gets the wall and processor seconds of every test.
"""

import math
import pathlib
import re
import sys
from xml.etree import ElementTree

from ctest_results import Results

ROOT = pathlib.Path(__file__).resolve().parents[2]


def processor_seconds(output: str) -> float:
    """What scripts/lib/timed printed; NaN for a test that was killed at its time limit."""
    found = re.findall(r"^processor seconds: (\S+) \+ (\S+)$", output, re.MULTILINE)
    return sum(float(number.replace(",", ".")) for number in found[-1]) if found else math.nan


def main(build: str, count: str = "20") -> None:
    results = Results(str(ROOT), build)
    tests = [test.attrib for test in ElementTree.parse(results.build / "results.xml").iter("testcase")]
    rows = [(float(test["time"]), processor_seconds(results.outputs[test["name"]]), test["name"]) for test in tests]
    rows.sort(reverse=True)
    (results.build / "times.tsv").write_text("".join("{:.2f}\t{:.2f}\t{}\n".format(*row) for row in rows))
    wall, processor = sum(row[0] for row in rows), sum(row[1] for row in rows if not math.isnan(row[1]))
    print("\n  wall s  processor s  slowest tests")
    for row in [*rows[: int(count)], (wall, processor, f"total of {len(rows)} ({build}/times.tsv)")]:
        print("{:8.1f} {:12.1f}  {}".format(*row))


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
