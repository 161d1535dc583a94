#!/usr/bin/env python3
"""The crash sweeps again, on simulated disks with NTFS's rules: a seeded sample; all with SLUICE_LONG in build/dev.

Each runs in its ordinary form. For its long form, run it by itself with SLUICE_SIM_NTFS=1 and SLUICE_LONG=1.
"""

import os
import random
import re
import subprocess
import unittest

from matrix.writers import WRITERS
from support.program import SAMPLED, main, seed_of_run

LONG = bool(os.environ.get("SLUICE_LONG")) and os.path.basename(os.environ["SLUICE_BUILD_DIR"]) == "dev"
DICE = random.Random(seed_of_run())
QUICK = ["test_checkpoint", "test_statement_sim"]
SLOW = ["test_power_loss", "test_die_at_every_call", "test_backup", "test_backup_collect", "test_branch_control",
        "test_retention", "test_optimize", "test_init", "test_refs", "test_index_files", "test_merge_deaths",
        "test_mutate_crash", "test_fold_crash", "test_statement_crash", "test_schema_change",
        "test_fail_at_every_call", "test_retry_is_durable"]


class Sweeps(unittest.TestCase):
    def sweep(self, program, **settings):
        """Returns its output."""
        settings = {name: str(value) for name, value in {"SLUICE_SIM_NTFS": 1, **settings}.items()}
        inherited = {name: value for name, value in os.environ.items() if name != "SLUICE_LONG"}
        done = subprocess.run([os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", program)], text=True,
                              env={**inherited, **settings}, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, 0, f"{settings} {program}\n{done.stdout[-4000:]}")
        return done.stdout

    def histories(self, program, count):
        """The long form covers every seed that a sample can take."""
        count, seeds = count // (2 if SAMPLED else 1), count * 16
        self.sweep(program, SLUICE_SIM_FIRST=1 if LONG else DICE.randrange(1, seeds - count),
                   SLUICE_SIM_HISTORIES=seeds if LONG else count)

    def test_concurrent_clients(self):
        self.histories("test_sim", 48)

    def test_the_commit_queue(self):
        self.histories("test_queue", 24)

    def test_every_disk_after_every_call(self):
        with open(os.path.join(os.environ["SLUICE_SOURCE_DIR"], "tests", "matrix", "acts.c"), encoding="utf-8") as file:
            acts = re.findall(r'^    \{\.name = "([\w-]+)"', file.read(), re.M) + [each.name for each in WRITERS]
        for act in acts if LONG else DICE.sample(acts, 1):
            self.assertRegex(self.sweep("test_every_disk", SLUICE_EVERY_DISK=act), rf"(?m)^{act}: [1-9]\d* calls")

    def test_the_other_sweeps(self):
        for program in QUICK + SLOW if LONG else DICE.sample(QUICK, 1):
            self.sweep(program)


if __name__ == "__main__":
    main()
