"""Each defect that is planted above the commit protocol (platform/sabotage.h) fails the test case named for it here.

The case runs unchanged, on a command, library or test program that differs from the ordinary one by that defect alone.
test_sabotage.py has the defects of the protocol, and checks that the two tables together list every defect.
"""

import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

from support.program import TIMEOUT

TESTS = Path(os.environ["SLUICE_SOURCE_DIR"], "tests")
PROGRAMS = Path(os.environ["SLUICE_BUILD_DIR"], "tests", "sabotage")
# The file of each defect's test, and the case in it. In a file of statements, the case is a part of the statement.
CATCHERS = {
    # The clearance of small writes.
    **dict.fromkeys(("stamp_unchanged", "intent_unannounced", "cleared_beside_intent", "gate_unannounced"),
                    ("sim/test_clearance.c", "a_cleared_writer_misses_nothing")),
    "failed_append_forgotten": ("lib/test_lib_clearance.c", "a_failed_segment_switch_ends_the_clearance"),
    # The host.
    "role_not_checked": ("serve/test_api_access.py", "test_the_supervisor_checks_the_token_too"),
    "write_limit_ignored": (
        "serve/test_branch_limits.py", "test_a_job_writes_its_own_branch_and_only_a_reviewer_merges"),
    "quota_checked_only_at_start": (
        "serve/test_limits.py", "test_a_job_that_comes_to_need_more_than_the_quota_fails_and_leaves_nothing"),
    "copy_not_awaited": ("bolt/test_copied.py", "test_without_the_store_a_write_is_committed_but_not_acknowledged"),
    "newer_term_ignored": ("serve/test_standby.py", "test_a_takeover_fences_a_host_with_plain_backups"),
    # Garbage collection.
    "schema_of_intent_collected": ("state/test_large_schemas.py", "test_a_writer_stores_its_schema_again_after_gc"),
    "index_file_outlives_fragment": (
        "index/test_upkeep.py", "test_gc_leaves_no_value_of_a_removed_fragment_or_definition"),
    "writer_loses_directories": ("state/test_many_tables.py", "test_gc_spares_the_directories_of_a_concurrent_writer"),
    # Backups.
    "backup_not_verified": ("cli/test_backup.py", "test_damage_in_the_graph_ends_it_and_the_backup_stays"),
    "diverged_backup_overwritten": ("cli/test_backup.py", "test_a_folder_that_is_no_place_for_it_is_refused"),
    "backup_names_not_synced": ("coord/test_backup.c", "a_first_backup_that_dies_at_any_call_is_no_graph_or_whole"),
    # The planner.
    "filter_moved_before_limit": ("cypher/cases/planning.txt", "LIMIT 5 WITH a WHERE a.id = 7"),
    "optional_filter_moved": ("cypher/cases/planning.txt", "OPTIONAL MATCH (a)-[:K]->(b) WHERE a.id = 7"),
    "comparison_not_mirrored": ("cypher/cases/planning.txt", "13 < a.rank <= 14"),
    # Reads.
    "new_edges_not_watched": (
        "statements/test_topology.c", "a_transaction_conflicts_with_a_change_of_the_edges_that_it_listed"),
    "path_timeout_ignored": ("serve/test_first_steps.py", "test_a_search_for_a_path_ends_at_its_timeout"),
    "sought_value_not_recorded": ("cli/test_import_races.py", "test_a_link_follows_a_value_to_another_node"),
    "import_reads_not_declared": ("cli/test_import_races.py", "test_a_link_follows_a_value_to_another_node"),
}


def run_case(file: str, case: str, defect: str) -> subprocess.CompletedProcess[str]:
    path = TESTS / file
    environment = {name: value for name, value in os.environ.items() if name != "SLUICE_LONG"}
    environment.update(SLUICE_SABOTAGE=defect, SLUICE=str(PROGRAMS / "sluice"),
                       SLUICE_TEST_LIBRARY=str(PROGRAMS / "libsluice.so"))
    if path.suffix == ".c":
        environment["SLUICE_TEST"] = case
        command = [str(PROGRAMS / f"sabotage_{path.stem}")]
    elif path.suffix == ".py":
        command = [sys.executable, str(path), "--failfast", "-k", f"*.{case}"]
    else:
        command = [sys.executable, str(TESTS / "cypher/test_case_files.py"), path.stem]
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", timeout=TIMEOUT, check=False)


def failure_pattern(file: str, case: str) -> str:
    """How the test reports that this case has failed."""
    start = {".c": r"\[  FAILED  \] ", ".py": "(FAIL|ERROR): ", ".txt": r".*\.txt:\d+: .*"}[Path(file).suffix]
    return f"(?m)^{start}{re.escape(case)}"


class FeatureDefects(unittest.TestCase):
    def test_every_defect_is_caught(self) -> None:
        for defect, (file, case) in CATCHERS.items():
            with self.subTest(defect):
                output = run_case(file, case, defect).stdout
                self.assertTrue(re.search(failure_pattern(file, case), output), output[-3000:])

    def test_without_a_defect_the_cases_pass(self) -> None:
        """Otherwise a case that cannot run on these programs would seem to catch its defect."""
        runs = {(file, "" if file.endswith(".txt") else case) for file, case in CATCHERS.values()}
        for file, case in sorted(runs):
            with self.subTest(case, file=file):
                result = run_case(file, case, "")
                self.assertEqual(result.returncode, 0, result.stdout[-3000:])


if __name__ == "__main__":
    if not PROGRAMS.is_dir():
        print("skipped: this build has no programs with defects in them")
        sys.exit(77)
    unittest.main(verbosity=2)
