#!/usr/bin/env python3
"""A job that holds compaction locks may wait for the writers' turn: builds with assertions check the lock order."""

import fcntl

from support.program import ProgramTest, main

TURN = 2**61


class Turn(ProgramTest):
    def test_optimize_waits_for_a_turn_that_is_taken_and_then_goes_on(self):
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}})
        for key in (1, 2):
            self.write("p.csv", f"id\n{key}\n")
            self.load("P=p.csv")
        with open(self.path("G/branches/1/locks"), "r+b") as locks:
            fcntl.lockf(locks, fcntl.LOCK_EX, 1, TURN)
            self.assertIsNotNone(self.done("optimize", "G", "--json").document["commit"])
        self.assertEqual(self.rows("P"), [{"id": 1}, {"id": 2}])


if __name__ == "__main__":
    main()
