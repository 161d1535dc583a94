#!/usr/bin/env python3
"""Writers stay together in the commit queue where they could fall to competing alone."""

import fcntl
import json
import os
import signal

from support.program import ProgramTest, main

ADMISSION = 3


def schema(**more):
    return {"nodes": {"P": {"key": "id", "properties": {"id": "int64", **more}}}}


class QueueStays(ProgramTest):
    def setUp(self):
        super().setUp()
        if not self.done("version", "--json").document["build"]["failpoints"]:
            self.skipTest("a build without failpoints")
        self.init(schema())
        self.write("p.csv", "id\n0\n")
        self.load("P=p.csv")

    def stopped_writer(self, key, point):
        self.write(f"{key}.jsonl", json.dumps({"op": "insert", "node": "P", "key": key}) + "\n")
        process = self.start("mutate", "G", f"{key}.jsonl", "--json", env={"SLUICE_FAILPOINT": point + "=stop@1"})
        self.stopped_process(process)
        return process

    def stopped_leader(self):
        with open(self.path("G/branches/1/locks"), "rb") as locks:  # a writer that finds company joins the queue
            fcntl.lockf(locks, fcntl.LOCK_SH, 1, ADMISSION)
            return self.stopped_writer(1, "prepare.after_pin")

    def generation_of(self, process):
        os.kill(process.pid, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.err)
        return result.document["commit"]["generation"]

    def test_a_group_that_meets_a_new_schema_still_shares_one_generation(self):
        writers = [self.stopped_leader(), *(self.stopped_writer(key, "publish.after_line") for key in (2, 3))]
        self.write("new.json", json.dumps(schema(name="string?")))
        self.assertEqual(self.finish(self.start("schema", "apply", "G", "new.json")).code, 0)
        self.assertEqual(len({self.generation_of(writer) for writer in writers}), 1)
        self.assertEqual(sorted(row["id"] for row in self.rows("P")), [0, 1, 2, 3])

    def test_a_newcomer_serves_the_members_that_wait_between_two_rounds(self):
        leader, member = self.stopped_leader(), self.stopped_writer(2, "publish.after_line")
        leader.kill()
        self.finish(leader)
        self.write("new.jsonl", '{"op":"insert","node":"P","key":3}\n')
        newcomer = self.start("mutate", "G", "new.jsonl", "--json")
        self.assertEqual(self.generation_of(newcomer), self.generation_of(member))
        self.assertEqual(sorted(row["id"] for row in self.rows("P")), [0, 2, 3])


if __name__ == "__main__":
    main()
