#!/usr/bin/env python3
"""The benchmark's model of many workers, on a trace whose schedule is known."""

import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.environ["SLUICE_SOURCE_DIR"], "tests/bench"))

from harness.parts import cores

TRACE = """\
11 task rows 1 0 1000000
11 task rows 2 1000000 4000000
10 task rows 0 500000 2500000
10 phase rows 3 500000 2500000
11 task probe 0 4000000 5000000
10 phase probe 1 2750000 2750000
10 lead job 2 250000 3000000
9 watch pool 2 250000 750000
"""


class Model(unittest.TestCase):
    def test_tasks_go_in_order_to_the_first_idle_worker(self):
        trace = cores.Trace.read(TRACE.splitlines())
        self.assertEqual(trace, cores.Trace([cores.Phase("rows", [2, 1, 3]), cores.Phase("probe", [1])], 1, 0.5))
        self.assertEqual([trace.phases[0].seconds(workers) for workers in (1, 2, 3)], [6, 4, 3])
        self.assertEqual(trace.seconds(1, total=10.5, supervisor=1), 10.5)
        self.assertEqual(trace.seconds(2, total=10.5, supervisor=1), 1.5 + 4 + 1 + 2 / 2)


if __name__ == "__main__":
    unittest.main()
