"""How CI chooses the files that it analyzes."""

import os
import sys
import unittest
from pathlib import Path

ROOT = Path(os.environ["SLUICE_SOURCE_DIR"])
sys.path.insert(0, str(ROOT / "scripts/lib"))

from changed_files import SETTINGS, affected, changed_since, includes_of  # noqa: E402


class ChangedFiles(unittest.TestCase):
    def test_the_users_of_a_header_are_affected(self):
        includes = {"a.c": {"b.h"}, "b.h": {"c.h"}, "d.c": {"e.h"}}
        self.assertEqual(affected({"c.h"}, includes), {"a.c", "b.h", "c.h"})

    def test_includes_are_found_from_the_root_and_from_the_file(self):
        self.assertIn("tests/shm/step.h", includes_of("tests/shm/step.c"))
        self.assertIn("include/sluice/call.h", includes_of("tests/lib/test_lib_no_memory.c"))
        self.assertIn("platform/digest.h", includes_of("platform/digest.c"))
        self.assertIn("tests/load/load_fixture.h", includes_of("tests/matrix/acts.h"))

    def test_all_files_count_without_history_or_after_a_change_of_settings(self):
        self.assertIsNone(changed_since("0" * 40))
        for path in ".clang-tidy", "scripts/lint", "tests/CMakeLists.txt", "platform/allocation.h":
            self.assertTrue(SETTINGS.match(path), path)
        self.assertFalse(SETTINGS.match("tests/passed.txt"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
