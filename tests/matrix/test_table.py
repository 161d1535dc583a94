#!/usr/bin/env python3
"""The table of writers is complete. What it must hold is read from the product's own tables and headers.

test_every_disk.c and test_truth_tables.py also require a writer for each registered adapter.
"""

import os
import re
import unittest
from pathlib import Path

from support.program import main

from matrix.writers import WRITERS, Writer

ROOT = Path(os.environ["SLUICE_SOURCE_DIR"])

# Operations that write but are no row, because they make no commit of their own in an existing graph; and their tests.
NO_COMMIT = {
    "init": "tests/matrix/test_matrix.py",
    "backup": "tests/matrix/acts.c",
    "clone": "tests/replica/test_kills.py",
    "fetch": "tests/replica/test_push.py",
    "pull": "tests/replica/test_kills.py",
    "push": "tests/replica/test_push_kills.py",
    "remote": "tests/replica/test_kills.py",
    "parts expire": "tests/serve/test_hosted_parts.py",
    "salvage": "tests/cli/test_salvage.py",
    "upgrade": "tests/compat/test_conversion.py",
}
# Operations that commit but are no row, because only a second graph can make their input; and their tests.
NEEDS_A_CLONE = {"accept": "tests/replica/test_push_hosted.py"}
# Functions of a graph's handle that make no commit. Those that change something only pass a request to an operation.
NO_COMMIT_FUNCTIONS = """backup branch_create branch_delete branches checkpoint_create checkpoint_delete checkpoints
    feed_open gc log parts_begin parts_run parts_stage report_waits share_streams snapshot_open
    transaction_begin transaction_defer_unique""".split()


def source(pattern: str) -> str:
    return re.sub(r"/\*.*?\*/", "", "".join(path.read_text() for path in sorted(ROOT.glob(pattern))), flags=re.S)


def operations(trait: str) -> set[str]:
    definitions = re.findall(r"const op_def op_\w+ =\s*\{(.*?)\};", source("ops/**/*.c"), re.S)
    return {" ".join(re.findall(r'"(\w+)"', text)) for text in definitions if trait in text}


def functions() -> set[str]:
    pattern = r"sluice_status sluice_(\w+)\(\s*sluice_(?:graph|parts|transaction) \*\w"
    return set(re.findall(pattern, source("include/sluice/*.h")))


def required() -> set[str]:
    modes = re.findall(r'X\(\w+, "(\w+)"', source("adapters/load/load.h"))
    (modes_of_parts,) = re.findall(r'"mode", 0, OP_CHOICE, "([\w|]+)"', source("ops/write/part_steps.h"))
    return {
        *operations("OP_WRITES") - set(NO_COMMIT) - set(NEEDS_A_CLONE),
        *("sluice_" + name for name in functions() - set(NO_COMMIT_FUNCTIONS)),
        *("load --mode " + mode for mode in modes),
        *("load commit --mode " + mode for mode in modes_of_parts.split("|")),
    }


def entry_points(writer: Writer) -> set[str]:
    words = list(writer.words)
    name = " ".join(words[: words.index("G")])
    if name == "sluice_parts_commit":
        return {name, "load begin", "load stage", "load commit", "load commit --mode " + words[2]}
    if name == "sluice_call_parts":
        return {"parts " + step for step in ("begin", "stage", "renew", "commit", "end")}
    if name == "sluice_query":  # it only calls the other
        return {name, "sluice_query_importing"}
    if name == "sluice_parts_commit_with":
        return {name, "load task"}
    return {name, f"{name} --mode {words[words.index('--mode') + 1] if '--mode' in words else 'insert'}"}


def missing(writers: list[Writer]) -> set[str]:
    return required().difference(*map(entry_points, writers))


class Table(unittest.TestCase):
    def test_every_writer_is_a_row(self) -> None:
        self.assertEqual(missing(WRITERS), set(), "add a row to tests/matrix/writers.py")

    def test_a_removed_row_is_missed(self) -> None:
        rest = [each for each in WRITERS if each.name not in ("sync", "revert", "c-merge", "parts-delete")]
        self.assertEqual(missing(rest), {"load --mode sync", "revert", "sluice_merge", "load commit --mode delete"})

    def test_no_writer_is_excused_from_a_rule(self) -> None:
        committing = operations("OP_COMMITS")
        self.assertLessEqual(set(NO_COMMIT), operations("OP_WRITES") - committing)
        self.assertLessEqual(set(NO_COMMIT_FUNCTIONS), functions())
        for name, path in (NO_COMMIT | NEEDS_A_CLONE).items():
            self.assertIn(f'"{name}"', (ROOT / path).read_text())
        self.assertEqual(len({writer.name for writer in WRITERS}), len(WRITERS))
        for writer in WRITERS:
            if entry_points(writer) & committing or writer.words[0].startswith("sluice_"):
                self.assertTrue(writer.commits and writer.operation, writer.name)
            self.assertEqual(bool(writer.other), writer.operation, writer.name)


if __name__ == "__main__":
    main()
