#!/usr/bin/env python3
"""Records a graph of format 3, a marked schema and a statement's intent in releases/NAME. It is run like freeze.py."""

from __future__ import annotations

import json
import signal
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape

# "=" records the output's values, "~" its shape.
COMMANDS = """~ status {0}
= recover {0} --probe
~ recover {0}
= count {0}
= scan {0} P --where id<4
= scan {0} E
~ revert {0} --to 2
= query {0} -- MATCH (a)-[:E]->(b) RETURN a.id, b.id
= upgrade {0}
~ gc {0} --keep 1
~ verify {0}"""


class Freeze(Session):  # type: ignore[misc]
    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        self.unpack(RELEASES / "0.3.0")
        graphs = ("listed", "marked")
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            for graph in graphs:
                self.done("backup", "rekeyed", graph)
                if graph == "listed":
                    self.done("upgrade", graph)
                self.done("revert", graph, "--to", "2")
                self.done("load", graph, "P=city-2.csv", "--evolve", "--mode", "upsert")
                text = "UNWIND range(11, 5010) AS i CREATE (:P {id: i, code: 0})"
                killed = self.run_program("query", graph, text, env={"SLUICE_FAILPOINT": "arm.after=kill"})
                self.assertEqual(killed.code, -signal.SIGKILL)
                archive.add(self.path(graph), graph)
        with open(release / "commands.jsonl", "w") as file:
            for line in "\n".join(map(COMMANDS.format, graphs)).split("\n"):
                result = self.observe(line[2:])
                self.assertEqual(result["exit"], 0, line)
                recorded = result if line[0] == "=" else shape(result)
                print(json.dumps({"group": "features", "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
