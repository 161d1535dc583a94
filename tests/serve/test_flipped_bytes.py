#!/usr/bin/env python3
"""One changed byte in any file of a host's backup: a restore is either exact, or fails and `host verify` reports it.

FLIPS in the environment sets the number of changes for each kind of file, and SEED their places.
"""

import json
import os
import random
import re
import shutil
from datetime import datetime, UTC
from pathlib import Path
from typing import Any

from machines import MachinesTest
from serving import insert
from support.program import main

FLIPS = int(os.environ.get("FLIPS", "1"))
SEED = int(os.environ.get("SEED", "1"))


def kind_of(name: str) -> str:
    return re.sub(r"[0-9a-f-]{8,}|\d+", "#", name)


def change_byte(content: bytes, dice: random.Random) -> tuple[int, bytes]:
    """Most bytes of a log are padding, so it avoids zeros. A changed lowest bit keeps most digits and letters valid."""
    at = dice.choice([at for at, byte in enumerate(content) if byte] or [0])
    return at, content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :]


class FlippedBytes(MachinesTest):
    def make_backup(self, **backup: Any) -> None:
        self.destination = backup.setdefault("destination", self.url("backup"))
        host = self.machine(**backup)
        host.boot()
        token = host.tenant("t", *range(3000))
        host.operator.backup()
        self.time = datetime.now(UTC).isoformat()
        self.key = host.operator.show("t")["entry"]
        host.ok("POST", "branch_create", name="side", graph="t", token=token)
        host.ok("POST", "mutate", insert(-1), graph="t", token=token)
        host.end()
        host.run_host("backup")
        self.spare = self.machine(**backup)
        self.source = self.describe(host, Path(host.path("tenants"), self.key))

    def describe(self, host: Any, graph: Path) -> list[Any]:
        """All that a graph has, except for the time in graph.json, which nothing reads."""
        info = json.loads((graph / "graph.json").read_text())
        reads = (("scan", "P"), ("scan", "P", "--branch", "side"), ("log",))
        outputs = [host.say(host.start(verb, str(graph), *words, "--json")).out for verb, *words in reads]
        refs = sorted(file.read_text() for file in graph.glob("refs/*"))
        return [json.loads(graph.with_suffix(".json").read_text()), info["id"], info["mode"], refs, outputs]

    def attempt(self, *words: str) -> int:
        for name in "tenants", "cache":
            shutil.rmtree(self.spare.path(name), ignore_errors=True)
        result = self.spare.say(self.spare.start("host", *words, "--config", "c.json"))
        self.assertIn(result.code, (0, 6, 7, 8), result.err)
        self.assertEqual(result.err.count("hint:"), int(result.code != 0), result.err)
        self.assertNotIn("hint: `sluice verify GRAPH`", result.err)
        return int(result.code)

    def restore(self, *words: str) -> list[Any] | None:
        if self.attempt("restore", *words) != 0:
            return None
        [marker] = Path(self.spare.path("tenants")).glob("*/FORMAT")
        return self.describe(self.spare, marker.parent)

    def read_files(self) -> dict[str, bytes]:
        if self.destination.startswith("s3:"):
            return {key: self.server.get(self.bucket, key) for key in self.server.sizes(self.bucket)}
        return {str(file): file.read_bytes() for file in Path(self.destination).rglob("*") if file.is_file()}

    def store(self, name: str, content: bytes) -> None:
        if self.destination.startswith("s3:"):
            self.server.put(self.bucket, name, content)
        else:
            os.chmod(name, 0o600)
            Path(name).write_bytes(content)

    def sweep(self, **backup: Any) -> None:
        self.make_backup(**backup)
        earlier = ("--graph", "t", "--at", self.time)
        expected = {(): self.source, earlier: self.restore(*earlier)}
        self.assertEqual(self.restore(), self.source)
        self.assertNotIn(expected[earlier], (None, self.source))
        files, dice = self.read_files(), random.Random(SEED)
        kinds: dict[str, list[str]] = {}
        for name in sorted(name for name, content in files.items() if content):
            kinds.setdefault(kind_of(name), []).append(name)
        for _, names in sorted(kinds.items()) * FLIPS:
            name = dice.choice(names)
            at, damaged = change_byte(files[name], dice)
            self.store(name, damaged)
            with self.subTest(file=name, at=at):
                restored = {words: self.restore(*words) for words in expected}
                for words, state in restored.items():
                    self.assertTrue(state in (None, expected[words]), words)
                if None in restored.values():
                    self.assertNotEqual(self.attempt("verify"), 0, [words for words in restored if not restored[words]])
            self.store(name, files[name])

    def test_a_backup_in_a_directory(self) -> None:
        self.sweep(destination=self.path("backup"))

    def test_a_backup_on_s3(self) -> None:
        self.sweep()

    def test_a_continuous_copy_in_a_directory(self) -> None:
        self.sweep(destination=self.path("backup"), lag_seconds=0.1)

    def test_a_continuous_copy_on_s3(self) -> None:
        self.sweep(lag_seconds=0.1)


if __name__ == "__main__":
    main()
