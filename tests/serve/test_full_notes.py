#!/usr/bin/env python3
"""A disk that is full for the supervisor's notes (cache/maintenance, cache/jobs): it says so once, goes on, and nothing is wrong, then or
after it was killed; readers read, writers are refused with NO_SPACE or done."""

import os
import signal

from serve.serving import ServeTest, insert
from support import disk
from support.program import main


class FullNotes(ServeTest):
    def setUp(self):
        super().setUp()
        if disk.possible():
            self.skipTest(disk.possible())
        try:
            self.disk = disk.SmallDisk(self.path("image"), self.path("disk"), 40)
        except OSError as error:
            self.skipTest("no small disk can be mounted: %s" % error)
        self.addCleanup(self.disk.unmount)
        self.graphs("disk/G")
        self.configure({"path": "disk/G", "maintenance": {"every_seconds": 1, "gc": {"bytes": 1 << 30}}})

    def fill(self):
        self.done("count", "disk/G")  # all that readers make is there
        self.disk.fill()
        self.small = 0  # what is kept back for a filesystem's own sake is there for small files
        while True:
            self.small += 1
            try:
                with open(self.path("disk/small-%d" % self.small), "wb", buffering=0) as file:
                    file.write(b"x")
                    os.fsync(file.fileno())
            except OSError:
                break

    def give_back(self):
        self.disk.give_back()
        for number in range(1, self.small):
            os.remove(self.path("disk/small-%d" % number))

    def looks(self):
        return self.status()["graphs"][0]["maintenance"]["gc"]["nothing"]

    def begin(self):
        self.write("log", "")
        self.serve()

    def serve_full(self):
        self.begin()
        self.assertIn("event=host-not-kept graph=1 code=NO_SPACE", self.read("log"))  # so clients are told where it listens
        refused = self.say(self.mutate(insert(*range(100, 3000)), "disk/G", env={"SLUICE_SOCKET": self.socket_path}))
        self.assertEqual((refused.code, refused.error["code"], refused.error["committed"]), (10, "NO_SPACE", False), refused.err)
        self.assertIn("event=jobs-not-kept graph=1", self.read("log"))
        self.until("it says so", lambda: "event=maintenance-not-kept graph=1 code=NO_SPACE" in self.read("log"))
        before = self.looks()
        self.until("rounds go on", lambda: self.looks() > before + 1, step=1)
        self.assertEqual(self.keys("disk/G"), [1])
        self.assertEqual(self.read("log").count("maintenance-not-kept"), 1)

    def test_serving_goes_on_and_says_so(self):
        self.done("mutate", "disk/G", self.write("one", insert(1)))
        self.fill()
        self.serve_full()
        self.server.send_signal(signal.SIGKILL)
        self.server.communicate()
        self.leave_nobody()
        self.serve_full()  # what a killed one leaves on a full disk is no trouble for the next
        self.assertNotIn("jobs-interrupted", self.read("log"))
        self.give_back()
        self.until("the next round is kept", lambda: os.path.exists(self.path("disk/G/cache/maintenance")), step=1)
        self.assertEqual(self.say(self.mutate(insert(2), "disk/G", env={"SLUICE_SOCKET": self.socket_path})).code, 0)
        self.end()
        self.begin()
        self.assertNotIn("not-kept", self.read("log"))
        self.assertEqual(self.keys("disk/G"), [1, 2])
        self.end()
        self.clean("disk/G")


if __name__ == "__main__":
    main()
