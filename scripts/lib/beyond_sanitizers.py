"""usage: python3 scripts/lib/beyond_sanitizers.py ORDINARY-BUILD SANITIZED-BUILD

Prints the tests whose full form the sanitized build's last run has not covered: those that it did not run, skipped in
part or only sampled, and those that check less under a sanitizer, such as no bound on memory.
"""

import sys
from pathlib import Path

from ctest_results import Results
from select_tests import TESTS, tests_of
from test_plan import BOUNDS_MEMORY, SAMPLES, SENSES_SANITIZER, mentions, read_plan


def main(ordinary: str, sanitized: str) -> None:
    results = Results(str(TESTS.parent), sanitized)
    passed = set(results.status) - {test for test, _ in results.skips()}
    in_full = {test for test, row in read_plan().items() if row.sanitized == "full"}
    for test in tests_of(Path(ordinary)):
        was_sampled = test not in in_full and mentions(test, SAMPLES)
        if test not in passed or was_sampled or mentions(test, SENSES_SANITIZER) or mentions(test, BOUNDS_MEMORY):
            print(test)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
