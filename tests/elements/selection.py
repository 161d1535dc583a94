"""Chooses cases and modes by the words of the command line, or else of SLUICE_CASES, and runs them.

    a case's name, or that of its file       only these cases
    a row of modes.AXES, such as hosted      only modes with this row; five rows name one mode
    rows, pairs or all                       each case runs in modes that have every row, every pair of rows, or in all
    trace                                    prints each run before it starts, which finds one that crashes

A failure is printed under the words that repeat it:

    SLUICE_CASES='keep-only-the-named label extra shared hosted csv' scripts/test elements.test_case_files
"""

import faulthandler
import os
import random
import sys
from collections.abc import Iterable, Iterator

from elements.case_text import Case
from elements.graphs import Graphs
from elements.modes import AXES, ROWS, Mode, cover, modes_of
from elements.runner import Failure, failures
from support.program import seed_of_run

COVERAGE = {"rows": 1, "pairs": 2, "all": len(AXES)}
faulthandler.enable()


class Selection:
    def __init__(self, usual_coverage: str) -> None:
        words = sys.argv[1:] or os.environ.get("SLUICE_CASES", "").split()
        self.is_usual = not words
        self.rows = [word for word in words if word in ROWS]
        self.names = [word for word in words if word not in {*ROWS, *COVERAGE, "trace"}]
        self.traces = "trace" in words
        self.coverage = next((word for word in words if word in COVERAGE), usual_coverage)
        self.used: list[Mode] = []

    def modes(self, case: Case) -> list[Mode]:
        return cover(modes_of(case, self.rows), COVERAGE[self.coverage], random.Random(f"{seed_of_run()} {case.name}"))

    def traced(self, case: Case, modes: list[Mode]) -> Iterator[Mode]:
        for mode in modes:
            if self.traces:
                print("running", case.name, mode, flush=True)
            yield mode

    def run(self, graphs: Graphs, cases: Iterable[Case]) -> list[Failure]:
        """Runs this shard's cases (tests/long.txt). Prints each failure at once, and returns them all."""
        shard, shards = map(int, os.environ.get("SLUICE_SHARD", "1/1").split("/"))
        found = []
        for case in list(cases)[shard - 1 :: shards]:
            modes = self.modes(case)
            self.used += modes
            failed = list(failures(graphs, case, self.traced(case, modes)))
            print(*failed, sep="\n", end="\n" if failed else "", flush=True)
            found += failed
        assert self.used, "no case runs in such a mode"
        print(f"{len(self.used)} runs, of which {len(found)} failed")
        return found
