#!/usr/bin/env python3
"""Records a graph with deltas, a restarted control log and a horizon in releases/NAME. It is run like freeze.py."""

import json
import sys
import tarfile
import unittest

from compat.recording import RELEASES, Session, shape
from support.clock import Clock

RETRY = "checkpoint create dropped last --op-id 00000000-0000-4000-8000-000000000001"
# "=" records the output's values, "~" its shape.
COMMANDS = f"""~ verify dropped
= log dropped
= checkpoint list dropped
= branch list dropped
= scan dropped P
= scan dropped P --at early
= {RETRY}
~ merge dropped side
= scan dropped P
~ gc dropped --keep 1 --drop-metadata
~ backup dropped copy-of-dropped
~ verify copy-of-dropped"""


class Freeze(Session):  # type: ignore[misc]
    def act(self, *lines: str) -> None:
        for line in lines:
            self.done(*("dropped" if word == "G" else word for word in line.split()))

    def replace_row(self, key: int) -> None:
        self.done("query", "dropped", f"OPTIONAL MATCH (p:P) DELETE p CREATE (:P {{id: {key}}})")
        self.act("optimize G --purge")  # which starts a segment

    def runTest(self) -> None:
        release = RELEASES / sys.argv[1]
        release.mkdir()
        clock = Clock(self.path("clock"))
        self.environment = {**self.environment, **clock.environment}
        self.init({"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}, "dropped")
        for key in range(6):
            self.replace_row(key)
            if key == 1:
                self.act("checkpoint create G early")
        clock.skip(31 * 86400)
        self.replace_row(6)
        self.act("branch create G side", *["checkpoint create G brief", "checkpoint delete G brief"] * 130)
        self.done("query", "dropped", "CREATE (:P {id: 7})", "--branch", "side")
        self.act("gc G --keep 1 --drop-metadata", "branch create G brief", "branch delete G brief")
        self.act("checkpoint create G brief", "checkpoint delete G brief", RETRY)
        with tarfile.open(release / "graphs.tar.xz", "w:xz") as archive:
            archive.add(self.path("dropped"), "dropped")
        with open(release / "commands.jsonl", "w") as file:
            for line in COMMANDS.split("\n"):
                result = self.observe(line[2:])
                self.assertEqual(result["exit"], 0, line)
                recorded = result if line[0] == "=" else shape(result)
                print(json.dumps({"group": "dropped", "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    sys.exit(not unittest.TextTestRunner().run(unittest.TestSuite([Freeze()])).wasSuccessful())
