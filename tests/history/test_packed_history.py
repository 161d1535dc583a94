"""Packing changes no answer of a random program, which runs on a graph of plain fragments and on one of packed ones."""

import os
from pathlib import Path
from unittest import mock

from history import test_thin_history as twins
from support.program import ProgramTest, main, seed_of_run
from support.thin import LONG, list_fragments


def is_packed(path: Path) -> bool:
    return path.read_bytes().startswith(b"SLUICE")


class PackedTwins(ProgramTest):
    create = twins.Twins.create

    def compare(self, seed: int) -> None:
        """The packed graph borrows columns in every other history."""
        as_plain = mock.patch.dict(os.environ, SLUICE_TEST_PACK="0", SLUICE_TEST_BORROW="0")
        as_packed = mock.patch.dict(os.environ, SLUICE_TEST_PACK="1", SLUICE_TEST_BORROW=str(seed % 2))
        is_open = seed % 4 < 2
        with as_plain:
            plain = self.create(f"plain{seed}", is_open)
        with as_packed:
            packed = self.create(f"packed{seed}", is_open)
        with plain, packed:
            self.assertEqual(set(map(is_packed, list_fragments(plain.path))), {False})
            self.assertEqual(set(map(is_packed, list_fragments(packed.path))), {True})
            program, steps = twins.Program(seed, plain), []
            for _ in range(30):
                kind, branch, action = program.choose()
                with as_plain:
                    expected = twins.observe(plain, branch, action)
                steps.append(f"{kind} on {branch}: {expected.get('error', 'done')}")
                with as_packed:
                    self.assertEqual(twins.observe(packed, branch, action), expected, steps)
            self.assertEqual(packed.verify()["problems"], [])

    def test_rows_diffs_feeds_merges_reverts_and_schema_changes_are_those_of_plain_files(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, twins.SWITCHES))
        count = int(os.environ.get("SLUICE_SIM_HISTORIES", 100 if LONG else 2))
        for seed in range(seed_of_run(), seed_of_run() + count):
            with self.subTest(seed=seed):
                self.compare(seed)


if __name__ == "__main__":
    main()
