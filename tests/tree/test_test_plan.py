"""How CI chooses its tests (tests/plan.txt) and the files to analyze, on made-up records and on the real plan."""

import os
import random
import sys
import unittest
from pathlib import Path

ROOT, BUILD = Path(os.environ["SLUICE_SOURCE_DIR"]), Path(os.environ["SLUICE_BUILD_DIR"])
sys.path.insert(0, str(ROOT / "scripts/lib"))

from changed_files import SETTINGS, affected, changed_since, includes_of  # noqa: E402
from line_coverage import Run, union  # noqa: E402
from make_plan import add_cheapest, choose_sanitized, cover  # noqa: E402
from select_tests import tests_of, unsharded  # noqa: E402
from test_plan import BOUNDS_MEMORY, SAMPLES, SENSES_SANITIZER, Row, checksum, choose, mentions, read_plan  # noqa: E402


def names(runs):
    return sorted((run.test, run.form) for run in runs)


class Cover(unittest.TestCase):
    def test_it_reaches_every_line_and_has_no_redundant_run(self):
        dice = random.Random(1)
        for _ in range(50):
            runs = [Run(str(n), "full", dice.random(), dice.getrandbits(40) & dice.getrandbits(40)) for n in range(15)]
            chosen = cover(union(runs), runs)
            self.assertEqual(union(chosen), union(runs))
            for run in chosen:
                self.assertNotEqual(union([other for other in chosen if other is not run]), union(runs))

    def test_cheap_runs_replace_a_costly_one(self):
        runs = [Run("all", "full", 9, 0b1111), Run("low", "full", 1, 0b0011), Run("high", "full", 2, 0b1100)]
        self.assertEqual(names(cover(0b1111, runs)), [("high", "full"), ("low", "full")])
        self.assertEqual(names(add_cheapest([], runs, 2)), [("low", "full")])

    def test_only_what_runs_under_asan_counts_for_it(self):
        runs = [
            Run("load.test_memory", "full", 0, 0b1111),  # skipped there
            Run("tree.test_rules", "full", 0, 0b1111),  # not built there
            Run("cli.test_batch_jobs", "sampled", 0, 0b0110),  # does less there
            Run("log.test_log_crash", "sampled", 1, 0b0001),
            Run("log.test_log_crash", "full", 5, 0b0011),
        ]
        expected = [("cli.test_batch_jobs", "sampled"), ("log.test_log_crash", "full")]
        self.assertEqual(names(choose_sanitized(runs)), expected)


class Plan(unittest.TestCase):
    def test_a_new_or_changed_test_runs_everywhere(self):
        same, changed, new = tests = ["tree.test_rules", "tree.test_symbols", "tree.test_selection"]
        plan = {same: Row(checksum(same), False, "-"), changed: Row(checksum(same), False, "-")}
        for kind in "ordinary", "sanitized":
            self.assertEqual(choose(kind, tests, plan), [changed, new])

    def test_the_inputs_that_fuzzing_kept_always_run_under_asan(self):
        plan = {"fuzz.replay_csv": Row(checksum("fuzz.replay_csv"), False, "-")}
        self.assertEqual(choose("sanitized", list(plan), plan), list(plan))

    def test_forms_are_found_in_tests_and_their_helpers(self):
        for test in "sim.test_sim", "matrix.test_every_disk", "matrix.test_retries", "mutate.test_variants":
            self.assertTrue(mentions(test, SAMPLES), test)
        for test in "recovery.test_kills_under_pressure", "fragment.test_deletion":
            self.assertTrue(mentions(test, SENSES_SANITIZER), test)
        self.assertFalse(mentions("tree.test_rules", SAMPLES) or mentions("search.test_analyzer", SENSES_SANITIZER))

    def test_no_common_helper_makes_all_tests_of_its_area_run_twice(self):
        for test in "serve.test_scrub", "matrix.test_retries":
            self.assertFalse(mentions(test, SENSES_SANITIZER) or mentions(test, BOUNDS_MEMORY), test)
        self.assertTrue(mentions("serve.test_limits", SENSES_SANITIZER))
        self.assertTrue(mentions("serve.test_statement_spilling", BOUNDS_MEMORY))

    def test_no_planned_test_has_gone(self):
        """Its lines may have been those of no other planned test. The coverage run is about to replace the plan."""
        planned = set() if BUILD.name == "coverage" else set(read_plan())
        gone = planned - set(map(unsharded, tests_of(BUILD)))
        self.assertEqual(gone, set(), "run scripts/test --long coverage, which writes tests/plan.txt")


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
        self.assertFalse(SETTINGS.match("scripts/lib/linted-commit"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
