#!/usr/bin/env python3
"""The history of a running storm has every write of an actor, from the moment at which the actor starts."""

import subprocess
from unittest import mock

from history.storm import Storm
from support.program import TIMEOUT, ProgramTest, main


class SoFar(ProgramTest):
    def test_an_actor_that_is_ahead_of_its_thread_is_seen(self):
        storm, popen, seen = Storm(self, 1), subprocess.Popen, []
        storm.prepare()

        def run_ahead(*arguments, **options):
            process = popen(*arguments, **options)
            process.wait(TIMEOUT)
            seen.extend(storm.so_far())
            return process

        with mock.patch("subprocess.Popen", run_ahead):
            storm.embedded(5)
        self.assertEqual(len(seen), 5)
        self.assertEqual(seen, storm.history)


if __name__ == "__main__":
    main()
