"""The receipt of an overwrite that compares rows, as it does for a label in a shared type."""

import unittest

import support.package  # noqa: F401
from support.program import main

import sluice


class OverwriteReceipts(unittest.TestCase):
    def setUp(self):
        self.graph = self.enterContext(sluice.Graph.temporary({"open": True, "shared_types": True, "nodes": {}}))
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.graph.query("CREATE (:P {id: 1}), (:P {id: 2}), (:Q {id: 3})")

    def check(self, ids, counts):
        for dry_run in (True, False):
            receipt = self.graph.load({":P": [{"id": id} for id in ids]}, mode="overwrite", dry_run=dry_run)
            self.assertEqual((receipt.inserted, receipt.updated, receipt.deleted), counts, f"dry_run={dry_run}")

    def test_the_same_rows_count_nothing(self):
        self.check([1, 2], (0, 0, 0))

    def test_only_the_rows_that_differ_are_counted(self):
        self.check([1, 4, 5], (2, 0, 1))


if __name__ == "__main__":
    main()
