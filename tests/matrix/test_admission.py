#!/usr/bin/env python3
"""Every writer in each of the three modes: behind an active writer, and ahead of another one.

A sanitized run takes a sample of the writers.
"""

import fcntl
import os
import struct
import subprocess
import time

from support.program import TIMEOUT, main

from matrix.cells import NEXT, RIVAL
from matrix.rules import Rules
from matrix.writers import WRITERS, Writer

ON_MAIN = [writer for writer in WRITERS if writer.commits and writer.branches[0] == "main"]
ELSEWHERE = [writer for writer in WRITERS if writer not in ON_MAIN and not writer.dead]
ACTIVE = (("mutate", "G", "rival.jsonl", "--message", "rival"), "barrier.after", {})  # it has passed admission
STAGING = ("load.before_fragment", "maintain.", "schema.", "prepare.after_plan", "arm.", "branch.", "new_branch.")
LINE = (1 << 60) + 3 * 1024  # LK_LINE_PLACE(LK_BYTE_ADMISSION, 0)


class Admission(Rules):
    def expect_effects(self, writer: Writer, state: dict, before: tuple = (), after: tuple = ()) -> None:
        """The graph has the writer's effect between these inserts."""
        state["branches"]["main"]["P"].update(before)
        state = writer.after(state)
        state["branches"]["main"]["P"].update(after)
        self.assertEqual(self.see(writer)["said"], state["said"])

    def overtakes(self, writer: Writer) -> None:
        old = self.see(writer)
        with self.stopped(*ACTIVE) as resume:
            self.succeeded(self.finish(self.start(*self.words(writer), env=writer.env)))
            self.succeeded(resume())
        self.expect_effects(writer, old, after=(RIVAL,))


class Optimistic(Admission):
    def test_no_writer_waits_for_one_that_prepares(self) -> None:
        self.for_each(self.overtakes, writers=ON_MAIN + ELSEWHERE)


class Single(Admission):
    mode = "single"

    def files(self) -> list[str]:
        return sorted(os.path.join(root, name) for root, _, names in os.walk(self.path("G")) for name in names)

    def is_refused(self, writer: Writer) -> None:
        with self.stopped(*ACTIVE) as resume:
            before = self.heads(writer), self.files()
            result, windows = self.traced(self.words(writer), writer.env)
            self.failed(result, "WRITER_BUSY")
            self.assertEqual((self.heads(writer), self.files()), before)
            if "parts.after_stage" not in windows:  # a distributed load is admitted at its commit
                self.assertEqual([name for name in windows if name.startswith(STAGING)], [])
            self.succeeded(resume())

    def refuses_others(self, writer: Writer) -> None:
        old = self.see(writer)
        with self.stopped(self.words(writer), "prepare.after_plan", writer.env) as resume:
            self.failed(self.finish(self.start(*ACTIVE[0], "--json")), "WRITER_BUSY")
            self.succeeded(resume())
        self.expect_effects(writer, old)

    def test_a_second_writer_is_busy_before_it_stages(self) -> None:
        self.for_each(self.is_refused, self.refuses_others, writers=ON_MAIN)
        self.for_each(self.overtakes, writers=ELSEWHERE)


class Queued(Admission):
    mode = "queued"

    def await_place(self, process: subprocess.Popen, place: int) -> None:
        deadline, lock = time.monotonic() + TIMEOUT, struct.Struct("hhqqi4x")
        question = lock.pack(fcntl.F_WRLCK, os.SEEK_SET, LINE + place, 1, 0)
        with open(self.path("G/branches/1/locks"), "rb") as file:
            while lock.unpack(fcntl.fcntl(file, fcntl.F_OFD_GETLK, question))[0] == fcntl.F_UNLCK:
                self.assertIsNone(process.poll(), "it did not wait")
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.005)

    def waits_its_turn(self, writer: Writer) -> None:
        old, known = self.see(writer), len(self.commits(writer))
        with self.stopped(*ACTIVE) as resume, self.running(self.words(writer), writer.env) as second:
            self.await_place(second, 1)
            with self.running(("mutate", "G", "next.jsonl", "--message", "next"), {}) as third:
                self.await_place(third, 2)
                for result in (resume(), self.finish(second), self.finish(third)):
                    self.succeeded(result)
        messages = [line["message"] for line in self.commits(writer)[:-known]]
        self.assertEqual(messages[-1], "rival")
        self.assertIn(len(messages) - 2, range(1, writer.steps + 1))
        if writer.steps == 1:  # else each step takes a turn of its own
            self.assertEqual(messages[0], "next")
        self.expect_effects(writer, old, (RIVAL,), (NEXT,))

    def test_writers_commit_in_the_order_of_their_arrival(self) -> None:
        self.for_each(self.waits_its_turn, writers=ON_MAIN)
        self.for_each(self.overtakes, writers=ELSEWHERE)


if __name__ == "__main__":
    main()
