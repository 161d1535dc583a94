"""Other tests pass when even the smallest fragment is packed (SLUICE_TEST_PACK)."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from support.program import main

SCRIPTS = ("cypher/test_case_files", "cases/test_cases", "query/test_open_readers", "query/test_labeled_traversals",
           "search/test_any_layout", "merge/test_linked_edges", "mutate/test_mutate_labels", "load/test_by_label",
           "history/test_history")
PACKED = {"SLUICE_TEST_PACK": "1", "SLUICE_NO_ATTACH": "1"}  # rows in the log stay plain


class PackedColumns(unittest.TestCase):
    def test_packing_changes_no_answer(self):
        # scripts/test builds the programs that a test names, and test_history needs this one.
        self.assertTrue(Path(os.environ["SLUICE_BUILD_DIR"], "tests", "history_actor").exists())
        for name in SCRIPTS:
            with self.subTest(name):
                script = Path(__file__).parents[1] / f"{name}.py"
                self.assertEqual(subprocess.run([sys.executable, script], env={**os.environ, **PACKED}).returncode, 0)


if __name__ == "__main__":
    main()
