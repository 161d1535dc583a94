#!/usr/bin/env python3
"""Records a graph whose text index has words beside their stems in releases/NAME. It is run like freeze.py."""

import json
import sys
import unittest

from compat.recording import RELEASES, Session, pack, shape

WRITES = (
    # Enough rows for an index file. One word has its own postings, one lists the other rows, and one has none.
    "UNWIND range(0, 4199) AS i CREATE (:D {i: i, t: ['wing', 'wings', 'wings', 'tail'][i % 4]})",
    "CREATE FULLTEXT INDEX words FOR (d:D) ON EACH [d.t]",
)
FIND = "query words -- CALL db.index.fulltext.queryNodes('words', '{}') YIELD node RETURN count(*), sum(node.i)"
SEARCHES = [FIND.format(text) for text in ("wing", "wing~0", "wings*", "t*")]


class Freeze(Session):  # type: ignore[misc]
    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.done("init", "words", "--open")
        for text in WRITES:
            self.done("query", "words", text)
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in ("verify words", *SEARCHES):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, command)
                recorded = result if command in SEARCHES else shape(result)
                print(json.dumps({"group": "words", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
