#!/usr/bin/env python3
"""A hosted load commits a pipe's content only if its client outlives the pipe."""

import os
import select
import signal
import time

from serve.serving import ServeTest
from support.program import main


class Pipes(ServeTest):
    def setUp(self):
        super().setUp()
        self.graphs("G")
        self.load("P=" + self.write("p.csv", "id,v\n7,kept\n"), "--workers", "1")
        self.configure("G")
        self.serve()

    def load_until_end_of_pipe(self):
        """Returns a stopped client whose job has seen the end of its input: the worst order of the race."""
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        client = self.start("load", "G", "P=-", "--format", "csv", "--mode", "overwrite", stdin=reader)
        os.write(writer, b"id,v\n1,Hal")
        self.until("the job reads", lambda: not select.select([reader], [], [], 0)[0])
        client.send_signal(signal.SIGSTOP)
        os.waitpid(client.pid, os.WUNTRACED)
        os.close(writer)
        time.sleep(0.1)  # time for a wrong commit; a correct host passes either way
        return client

    def assert_nothing_is_committed(self):
        self.until("the job ends", lambda: self.jobs()[-1]["state"] in ("done", "failed", "cancelled"))
        self.assertEqual(self.keys(), [7])

    def test_only_a_surviving_client_commits(self):
        for number in (signal.SIGHUP, signal.SIGKILL, signal.SIGINT):
            client = self.load_until_end_of_pipe()
            client.send_signal(number)
            client.send_signal(signal.SIGCONT)
            self.assertNotEqual(self.say(client).code, 0)
            self.assert_nothing_is_committed()
        client = self.load_until_end_of_pipe()
        client.send_signal(signal.SIGCONT)
        self.assertEqual((self.say(client).code, self.keys()), (0, [1]))
        self.end()

    def test_a_job_that_waits_for_its_client_can_be_cancelled(self):
        client = self.load_until_end_of_pipe()
        self.say(self.start("cancel", self.jobs()[-1]["job"], "--socket", self.socket_path))
        self.assert_nothing_is_committed()
        client.send_signal(signal.SIGCONT)
        self.assertEqual(self.say(client).code, 130)
        self.end()


if __name__ == "__main__":
    main()
