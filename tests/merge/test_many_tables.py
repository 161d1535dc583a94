"""Merges and diffs read the record of a commit to many tables a few times, not once for each table."""

import pathlib

from support.program import ProgramTest, main

LABELS, TYPES = 7, 6


def bytes_read() -> int:
    """By this process and the children that it has waited for."""
    return int(pathlib.Path("/proc/self/io").read_text().split()[1])


class ManyTables(ProgramTest):  # type: ignore[misc]
    def test_siblings(self) -> None:
        self.done("init", "G", "--open")
        inputs = []
        for i in range(LABELS):
            self.done("query", "G", f"CREATE CONSTRAINT FOR (n:L{i}) REQUIRE n.k IS UNIQUE")
            inputs.append(f":L{i}=" + self.write(f"L{i}.csv", f"k\nn{i}\n"))
        pairs = "from,to\n" + "".join(f"n{a},n{b}\n" for a in range(LABELS) for b in range(LABELS))
        inputs += [f":R{i}=" + self.write(f"R{i}.csv", pairs) for i in range(TYPES)]
        for branch in "ab":
            self.done("load", "G", *inputs, "--mode", "upsert", "--branch", branch, "--create-branch")
        for verb, *words in (("merge", "a"), ("merge", "b"), ("merge", "b", "--into", "a"), ("merge", "a"),
                             ("diff", "a", "b")):
            before = bytes_read()
            self.done(verb, "G", *words)
            self.assertLess(bytes_read() - before, 48 << 20, words)
        self.assertEqual(self.done("query", "G", "MATCH ()-[r]->() RETURN count(r) AS n", "--json").lines,
                         [{"n": LABELS * LABELS * TYPES}])
        self.clean()


if __name__ == "__main__":
    main()
