#!/usr/bin/env python3
"""Verify, diff and merge of compressed, shuffled text keys that exceed --memory: results and rows read."""

import json
import os
import random

from support.program import SANITIZED, ProgramTest, main

ROWS = 2000000 if os.environ.get("SLUICE_LONG") else 20000 if SANITIZED else 150000
SCHEMA = {
    "nodes": {"N": {"key": "id", "properties": {"id": "string", "u": "string?", "v": "int64?"}, "unique": [["u"]]}},
    "edges": {"E": {"from": "N", "to": "N"}},
}
LITTLE = ("--memory", "8M", "--json")


class LittleMemory(ProgramTest):
    def counted(self, *words):
        """The result, and the rows that progress reports as read."""
        said = self.done(*words, env={"SLUICE_PROGRESS_MS": "0"})
        return said.out, json.loads(said.err.splitlines()[-1])["done"]

    def test_jobs_read_no_more_than_with_ample_memory(self):
        order = list(range(ROWS))
        random.Random(1).shuffle(order)
        ours, theirs = order[: ROWS // 2], order[ROWS // 4 : ROWS * 3 // 4]
        self.init(SCHEMA)
        self.write("n.csv", "id,u,v\n" + "".join("key%d,u%d,0\n" % (i, i) for i in range(ROWS)))
        self.write("e.csv", "from,to\n" + "".join("key%d,key%d\n" % (i, ROWS - 1 - i) for i in ours))
        self.load("N=n.csv", "E=e.csv")
        self.done("optimize", "G", "--compress")
        self.assertTrue(self.done("verify", "G", *LITTLE).document["ok"])
        if not SANITIZED:  # a missing directory is no damage
            said = self.refused(10, "verify", "G", "--memory", "8M", env={"TMPDIR": self.path("missing")})
            self.assertIn("TMPDIR", said.err)

        self.done("branch", "create", "G", "b")
        self.write("n.csv", "id,v\n" + "".join("key%d,1\n" % i for i in theirs))
        self.load("N=n.csv", "--mode", "upsert", "--branch", "b")
        self.write("n.csv", "id,u\n" + "".join("key%d,w%d\n" % (i, i) for i in ours))
        self.load("N=n.csv", "--mode", "upsert")
        little, ample = (self.counted("diff", "G", "main", "b", *memory) for memory in (LITTLE, ["--json"]))
        self.assertEqual(little, ample)
        self.assertEqual(json.loads(little[0]), {"type": "N", "inserted": 0, "updated": ROWS * 3 // 4, "deleted": 0})

        merged, read = self.counted("merge", "G", "b", *LITTLE)
        self.assertEqual(json.loads(merged)["updated"], len(theirs))
        self.assertLess(read, 6 * ROWS)
        ours, theirs = set(ours), set(theirs)
        expected = {"key%d,%s%d,%d" % (i, "w" if i in ours else "u", i, i in theirs) for i in range(ROWS)}
        self.assertTrue(sorted(self.done("scan", "G", "N", "--format", "csv").out.split()[1:]) == sorted(expected))


if __name__ == "__main__":
    main()
