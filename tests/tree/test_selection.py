"""What scripts/test selects: each test is in one part of the long run, and a test's name gives its targets."""

import os
import sys
import unittest
from pathlib import Path

ROOT, BUILD = Path(os.environ["SLUICE_SOURCE_DIR"]), Path(os.environ["SLUICE_BUILD_DIR"])
sys.path.insert(0, str(ROOT / "scripts/lib"))

from select_tests import UNNAMED, parts_of, read_parts, select, targets_of, tests_of, unsharded  # noqa: E402

TABLE = (ROOT / "tests/long.txt").read_text()
TESTS = sorted(set(map(unsharded, tests_of(BUILD))))


def faults(table):
    parts, areas = read_parts(table), {test.split(".")[0] for test in TESTS}
    entries = [entry for part in parts.values() for entry in part]
    found = [f"{test} is in {count} parts" for test in TESTS if (count := len(parts_of(test, parts))) != 1]
    found += [f"{entry} does not exist" for entry in entries if unsharded(entry) not in {*TESTS, *areas}]
    found += [f"{part} is also an area" for part in parts if part in areas]
    for test in TESTS:
        shards = sorted(int(entry.split("@")[1]) for entry in entries if entry.startswith(test + "@"))
        if shards != list(range(2, len(shards) + 2)):
            found.append(f"{test} has a missing or repeated shard")
    return found


class Selection(unittest.TestCase):
    def test_every_long_form_is_in_exactly_one_part(self):
        self.assertEqual(faults(TABLE), [], "correct tests/long.txt")

    def test_faults_of_the_table_are_found(self):
        for table, fault in (
            (TABLE.replace(" tree\n", "\n"), "tree.test_rules is in 0 parts"),
            (TABLE + "more: x\n  tree\n", "tree.test_rules is in 2 parts"),
            (TABLE + "more: x\n  tree.test_gone\n", "tree.test_gone does not exist"),
            (TABLE + "more: x\n  sim.test_sim@2\n", "sim.test_sim has a missing or repeated shard"),
            (TABLE + "tree: x\n  $ true\n", "tree is also an area"),
        ):
            self.assertIn(fault, faults(table))

    def test_names_select_tests(self):
        tests, parts = ["a.test_x", "a.test_x@2", "a.test_xy", "b.test_x"], {"p": ["a"], "q": ["b", "a.test_x@2"]}
        for name, expected in {"a": tests[:3], "a.test_x": tests[:2], "a.xy": tests[2:3], "q": tests[1::2]}.items():
            self.assertEqual(select([name], tests, parts), expected)
        self.assertRaisesRegex(LookupError, "'b.tset_x'. Did you mean b.test_x", select, ["a", "b.tset_x"], tests, {})

    def test_a_test_needs_only_its_own_targets(self):
        self.assertTrue(select(list(UNNAMED), TESTS, {}))
        for test, targets in {
            "search.test_analyzer": "area_search",
            "pool.test_fork_allocation": "test_fork_allocation",
            "fuzz.replay_log": "replay_log",
            "cypher.test_tck": "sluice sluice_shared",
            "history.test_history": "history_actor sluice sluice_shared",
            "fragment.test_forced_hashes": "area_fragment sluice sluice_shared",
            "install.test_install": "sluice sluice_shared sluice_static sluice_words",
        }.items():
            self.assertEqual(targets_of(BUILD, [test]), targets.split(), test)


if __name__ == "__main__":
    unittest.main(verbosity=2)
