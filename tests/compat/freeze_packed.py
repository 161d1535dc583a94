#!/usr/bin/env python3
"""Records a graph with packed columns, key directories and ranks in releases/NAME. It is run like freeze.py."""

import json
import pathlib
import sys
import uuid

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack, shape

NODES = 600
PROPERTIES = {"id": "string", "kind": "string", "page": "string?", "price": "float64", "seen": "timestamp"}
EDGES = {"from": "P", "to": "P", "properties": {"n": "int32"}}
SCHEMA = {"nodes": {"P": {"key": "id", "properties": PROPERTIES}}, "edges": {"NEAR": EDGES, "FAR": EDGES}}
KEYS = [str(uuid.uuid5(uuid.NAMESPACE_URL, str(i))) for i in range(NODES)]
READS = (f"get G P {KEYS[7]}", f"get G P {KEYS[10]}", f"neighbors G P {KEYS[5]} --edge NEAR",
         f"neighbors G P {KEYS[5]} --edge FAR --direction in", "scan G NEAR --where n=77", "count G")
COMMANDS = ("verify G", *READS, "index G", "verify G", *READS)


def node_row(i: int) -> str:
    page = f"https://shop.example/catalogue/item-{i * i}" if i % 10 else ""
    return f"{KEYS[i]},kind {i % 3},{page},{i * 1.25},2026-01-01T00:{i // 60:02}:{i % 60:02}Z\n"


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        self.init(SCHEMA, "G")
        self.write("p.csv", ",".join(PROPERTIES) + "\n" + "".join(node_row(i) for i in range(NODES)))
        self.write("k.csv", "from,to,n\n" + "".join(f"{KEYS[i % NODES]},{KEYS[i // 3]},{i}\n" for i in range(900)))
        small = {"SLUICE_TEST_PACK": "1", "SLUICE_TEST_ADJACENCY_RUNS": "1"}
        self.done("load", "G", "P=p.csv", "NEAR=k.csv", env=small)
        self.done("load", "G", "FAR=k.csv", "--index", env=small)
        root = pathlib.Path(self.folder)
        self.assertEqual(len(list(root.glob("G/tables/*/fragments/*.keys"))), 2)
        self.assertEqual({path.read_bytes()[:6] for path in root.glob("G/tables/*/fragments/*")}, {b"SLUICE"})
        for path in root.glob("*.csv"):
            path.unlink()
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in COMMANDS:
                result = self.observe(command)
                self.assertEqual(result["exit"], 0, (command, result))
                recorded = result if command in READS else shape(result)
                print(json.dumps({"group": "packed", "command": command, "result": recorded}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
