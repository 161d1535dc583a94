#!/usr/bin/env python3
"""Records a graph with a ledger and unrecorded operation ids in releases/NAME. It is run like freeze.py."""

import json
import os
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape
from support.clock import Clock
from support.trees import extract

WRITE = "query ledger --op-id write-{0} -- CREATE (:P {{id: {0}}})"
AHEAD = "query ledger --op-id 03bb2cc3-d800-751c-8e1d-000000000001 -- CREATE (:P {id: 104})"  # generated in 2100
# "=" records the output's values, "~" its shape. The writes are retries, so the scan has each row once.
COMMANDS = f"""~ verify ledger
~ {WRITE.format(100)}
~ {WRITE.format(101)}
~ {WRITE.format(102)}
~ {WRITE.format(103)}
~ {AHEAD}
= scan ledger P
~ gc ledger --keep 1
~ verify ledger"""


class Freezer(Session):  # type: ignore[misc]
    def succeed(self, command: str) -> dict[str, object]:
        result: dict[str, object] = self.observe(command)
        self.assertEqual(result["exit"], 0, (command, result))
        return result

    def freeze(self, release: pathlib.Path) -> None:
        extract(RELEASES / "0.6.0/dropped/graphs.tar.xz", self.folder, "dropped")  # which has forgotten receipts
        os.rename(self.path("dropped"), self.path("ledger"))
        clock = Clock(self.path("clock"))
        self.environment = {**self.environment, **clock.environment}
        self.succeed(AHEAD)
        for key in range(100, 104):
            clock.skip(100 * 86400)
            self.succeed(WRITE.format(key))
            self.succeed(f"query ledger -- MATCH (p:P) WHERE p.id < 100 DELETE p CREATE (:P {{id: {-key}}})")
            self.succeed("optimize ledger --purge")  # which starts a segment
        os.remove(self.path("clock"))
        self.environment.pop("SLUICE_TEST_CLOCK")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for line in COMMANDS.split("\n"):
                result = self.succeed(line[2:])
                recorded = result if line[0] == "=" else shape(result)
                print(json.dumps({"group": "ledger", "command": line[2:], "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
