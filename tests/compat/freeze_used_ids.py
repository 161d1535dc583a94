#!/usr/bin/env python3
"""Records a graph whose restart of control/ carries a used operation id in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

DELETE = "branch delete used x --op-id deletion"
# Each command with its exit status. The deletion is a late retry, so the recreated branch stays.
COMMANDS = [("verify used", 0), (DELETE, 9), ("gc used", 0), (DELETE, 9), ("count used --branch x", 0)]


class Freezer(Session):  # type: ignore[misc]
    def expect(self, command: str, status: int = 0) -> dict[str, object]:
        result: dict[str, object] = self.observe(command)
        self.assertEqual(result["exit"], status, (command, result))
        return result

    def freeze(self, release: pathlib.Path) -> None:
        self.write("p.csv", "id\n1\n")
        for command in "import used P=p.csv", "branch create used x", DELETE, "branch create used x":
            self.expect(command)
        pathlib.Path(self.path("p.csv")).unlink()
        for _ in range(130):
            self.expect("checkpoint create used brief")
            self.expect("checkpoint delete used brief")
        self.expect("gc used")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command, status in COMMANDS:
                recorded = shape(self.expect(command, status))
                print(json.dumps({"group": "used", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
