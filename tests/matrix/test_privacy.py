#!/usr/bin/env python3
"""No writer puts a user's name, value or path into an error document, a report of recovery or an audit record.

The table runs with a canary in front of its types, properties, strings, branches, checkpoints and file names.
A sanitized run takes a sample of the writers.
"""

import gzip
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from support.program import Result, main

from matrix.rules import Rules
from matrix.writers import Writer

CANARY = "canary"
PRIVATE = re.compile(
    r"(?<![\w.-])[\w-]+\.(?:csv|jsonl?)\b|(?<![\w-])(?:[GPKQbcv]|v_source|name|\w*note|age|early|made|n\d|new|over|more|other"
    r"|big|nobody|two|three|twenty|thirty|forty|fifty)(?![\w-])"
)


def disguised(text: str) -> str:
    return PRIVATE.sub(lambda found: CANARY + found[0], text)


class Privacy(Rules):
    def path(self, name: str) -> str:
        return super().path(disguised(name))

    def write(self, name: str, content: Any) -> str:
        if isinstance(content, bytes):
            return super().write(name, gzip.compress(disguised(gzip.decompress(content).decode()).encode()))
        return super().write(name, disguised(content))

    def start(self, *words: str, env: Any = None, **options: Any) -> subprocess.Popen:
        env = {**(env or {}), "SLUICE_TOKEN": CANARY, "AWS_SECRET_ACCESS_KEY": CANARY}
        return super().start(*map(disguised, words), env=env, **options)

    def scan(self, text: str) -> None:
        for word in (CANARY, self.folder.lower(), '"pid"'):
            self.assertNotIn(word, text.lower())

    def scan_error(self, result: Result, *, required: bool = True) -> None:
        if required or result.code != 0:
            self.assertGreater(result.code, 0, result.out)
            self.scan(json.dumps(result.error))

    def signed(self, writer: Writer, replacements: Any = None) -> list[str]:
        return [*self.words(writer, replacements), *(("--message", CANARY) if writer.commits else ())]

    def reveals_nothing(self, writer: Writer) -> None:
        words = self.signed(writer)
        if writer.bad:
            refusal = self.run_program(*self.signed(writer, writer.bad), env=writer.env)
            self.assertIn(CANARY, refusal.err)  # the text for the terminal shows that there is something to reveal
            self.scan_error(refusal)
            self.prepare(writer)
        result, windows = self.traced(words, writer.env)
        self.succeeded(result)
        self.expect_route(writer, windows)
        self.assertIn(CANARY + "name", self.done("schema", "show", "G").out)
        if writer.other:
            self.scan_error(self.run_program(*self.signed(writer, writer.other), env=writer.env))
        self.scan_error(self.run_program(*writer.words, "--json", env=writer.env), required=False)  # under a new id

        self.copy("foreign")
        self.scan_error(self.run_program(*words, env=writer.env), required=False)
        for point in self.some_of(sorted(windows)):
            self.prepare(writer)
            env = {**writer.env, "SLUICE_FAILPOINT": point + "=error"}
            self.scan_error(self.run_program(*words, env=env), required=False)

        if "arm.after" in windows:
            self.prepare(writer)
            self.kill(words, "arm.after", writer.env)
            self.scan(self.done("recover", "G", "--json").out)
            self.assertTrue(os.listdir(self.path("G/audit")))
        for record in Path(self.path("G/audit")).iterdir():
            self.scan(record.name + record.read_text())

    def test_errors_and_audit_records_name_nothing_of_the_user(self) -> None:
        self.write("foreign.json", json.dumps({"nodes": {"P": {"key": "note", "properties": {"note": "date"}}}}))
        self.done("init", "foreign", "--schema", "foreign.json")
        self.for_each(self.reveals_nothing)


if __name__ == "__main__":
    main()
