#!/usr/bin/env python3
"""Records thin fragments in edits and list pages in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

ROWS = 4100  # enough for index files
TYPE = {
    "key": "id",
    "properties": {"id": "int64", "text": "string", "a": "int64?", "b": "int64?"},
    "indexes": {"words": {"kind": "text", "on": "text"}},
}
READS = (
    "get G Plain 7",
    f"get G Packed {ROWS - 1}",
    "search G Plain --text w7 --limit 2",
    "query G MATCH(n)RETURN/**/count(n.text),sum(n.a),sum(n.b)",
)
VARYING = ("verify G", "load G Plain=rows.csv --mode upsert", "gc G --keep 1", "verify G")


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init({"nodes": {"Plain": TYPE, "Packed": {**TYPE, "indexes": {}}}})
        self.write("rows.csv", "id,text\n" + "".join(f"{i},text w{i % 50}\n" for i in range(ROWS)))
        self.load("Plain=rows.csv")
        self.load("Packed=rows.csv", "--compress")
        for name, rows in (("a", ROWS), ("b", ROWS - 10)):
            self.write("rows.csv", f"id,{name}\n" + "".join(f"{i},{i % 9}\n" for i in range(rows)))
            self.done(
                "load", "G", "Plain=rows.csv", "Packed=rows.csv", "--mode", "upsert", env={"SLUICE_TEST_BORROW": "1"}
            )
        fragments = pathlib.Path(self.folder).glob("G/tables/*/fragments/*")
        self.assertTrue(any(b"fragment/2" in fragment.read_bytes() for fragment in fragments))
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in (*READS, *VARYING, READS[-1]):
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, command)
                recorded = shape(result) if command in VARYING else result
                print(json.dumps({"group": "borrowed", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
