"""Other tests pass when readers find garbage in the rows that they did not ask for (SLUICE_TEST_SPARSE)."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from support.program import main

SCRIPTS = ("cypher/test_case_files", "query/test_open_readers", "query/test_labeled_traversals",
           "search/test_any_layout", "merge/test_linked_edges", "mutate/test_mutate_labels", "load/test_by_label")


class SparseColumns(unittest.TestCase):
    def test_readers_use_only_their_rows(self):
        for name in SCRIPTS:
            with self.subTest(name):
                script = Path(__file__).parents[1] / f"{name}.py"
                ran = subprocess.run([sys.executable, script], env={**os.environ, "SLUICE_TEST_SPARSE": "1"})
                self.assertEqual(ran.returncode, 0)


if __name__ == "__main__":
    main()
