#!/usr/bin/env python3
"""The text index files of 0.6.0 have stems but no words. They serve until `index` or a pattern replaces them."""

from pathlib import Path

from compat.recording import RELEASES, Session
from support.program import main

FIND = "CALL db.index.fulltext.queryNodes('words', '{}') YIELD node RETURN count(*), sum(node.year)"


class TextFiles(Session):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.unpack(RELEASES / "0.6.0", "open")
        self.stored = self.files()

    def files(self) -> set[Path]:
        return set(Path(self.path("open/derived")).rglob("*.arrow"))

    def find(self, text: str) -> str:
        return str(self.done("query", "open", FIND.format(text)).out)

    def test_they_are_kept_until_they_are_replaced(self) -> None:
        hits = self.find("t7")
        self.done("gc", "open")
        self.assertEqual(self.files(), self.stored)
        self.assertEqual(self.find("t7~0"), hits)
        self.done("index", "open")
        (built,) = self.files() - self.stored
        self.done("verify", "open")
        self.done("gc", "open")
        self.assertEqual((len(self.stored - self.files()), self.files() - self.stored), (1, {built}))
        self.assertEqual([self.find("t7"), self.find("t7~0")], [hits, hits])

    def test_verify_checks_them(self) -> None:
        hits = self.find("t7")
        for path in self.stored:
            intact = path.read_bytes()
            path.write_bytes(bytes([intact[0] ^ 1]) + intact[1:])
        (report,) = self.run_program("verify", "open", "--json").lines[:1]
        self.assertEqual({Path(self.path("open/" + each["object"])) for each in report["problems"]}, self.stored)
        self.assertEqual(self.find("t7"), hits)


if __name__ == "__main__":
    main()
