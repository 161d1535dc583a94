"""Merges and undos, as the command reports them.

The cases are in cases/*.txt. Each starts in an empty directory, and has lines of these kinds:

    == TITLE
    file NAME: A B    writes a file with the lines A and B
    json NAME: TEXT   writes a file with that text
    $ COMMAND         runs a command, which must succeed. Its first word is followed by the graph
    ! COMMAND         likewise, but it must fail and leave the head of main as it is
    warns CODE ...    the codes of its warnings. Without this line, `merge`, `undo` and `schema apply` must have none
    says TEXT         its output contains TEXT
    ? STATEMENT       runs a statement on main
    = ROW ...         all its rows, as CSV

Lines before the first case begin each case of their file. Cases take turns at the variants, and a long run has all:
the word {open} is `--open` or nothing, and a merge is small, or large so that it adopts fragments and joins rows.
"""

import itertools
import json
import os
import shlex
import shutil
from pathlib import Path

from support.program import ProgramTest, main

REPORTING = ("merge", "undo", "schema apply")
VARIANTS = (("", False), ("--open", True), ("--open", False), ("", True))


class Cases(ProgramTest):
    def run_command(self, text, succeeds):
        words = shlex.split(text)
        length = 2 if words[0] in ("branch", "checkpoint", "schema") else 1
        reports = " ".join(words[:length]) in REPORTING
        head = None if succeeds else self.done("log", "G", "--json").out
        result = self.run_program(*words[:length], "G", *words[length:], *["--json"] * reports)
        self.said = result.out + result.err
        self.assertEqual(result.code == 0, succeeds, self.said)
        if not succeeds:
            self.assertEqual(self.done("log", "G", "--json").out, head)
        warnings = json.loads(result.out).get("coded_warnings", []) if reports and succeeds else []
        return sorted({warning["code"] for warning in warnings})

    def run_line(self, line, following):
        kind, _, text = line.partition(" ")
        name, _, content = text.partition(": ")
        if kind in ("file", "json"):
            self.write(name, (content.replace(" ", "\n") if kind == "file" else content) + "\n")
        elif kind in ("$", "!"):
            expected = following.split()[1:] if following.startswith("warns ") else []
            self.assertEqual(self.run_command(text, kind == "$"), sorted(expected), self.said)
        elif kind == "says":
            self.assertIn(text, self.said)
        elif kind == "?":
            self.assertEqual(following[0], "=")
            rows = self.done("query", "G", text, "--format", "csv").out.splitlines()[1:]
            self.assertEqual(sorted(rows), sorted(following.split()[1:]))
        else:
            self.assertIn(kind, ("warns", "="))

    def run_case(self, text):
        lines = [line for line in text.splitlines() if line and not line.startswith("#")]
        shutil.rmtree(self.path("G"), ignore_errors=True)
        for line, following in itertools.zip_longest(lines, lines[1:], fillvalue=""):
            try:
                self.run_line(line, following)
            except AssertionError as error:
                raise AssertionError(f"{line}\n{error}") from None
        self.done("verify", "G")

    def run_file(self, name):
        common, *cases = (Path(__file__).parent / "cases" / name).read_text().split("\n== ")
        for number, case in enumerate(cases):
            title, _, body = case.partition("\n")
            for flag, is_large in VARIANTS if os.environ.get("SLUICE_LONG") else [VARIANTS[number % len(VARIANTS)]]:
                self.environment.pop("SLUICE_TEST_BULK", None)
                self.environment.update({"SLUICE_TEST_BULK": "1"} if is_large else {})
                with self.subTest(title, flag=flag, is_large=is_large):
                    self.run_case(f"{common}\n{body}".replace("{open}", flag))

    def test_changed_types(self):
        self.run_file("types.txt")

    def test_declared_types(self):
        self.run_file("declared_types.txt")

    def test_added_columns(self):
        self.run_file("added_columns.txt")

    def test_moved_vectors(self):
        self.run_file("moved_vectors.txt")

    def test_embeddings(self):
        self.run_file("embeddings.txt")

    def test_kept_rows(self):
        self.run_file("kept.txt")

    def test_sums(self):
        self.run_file("sums.txt")

    def test_equal_increments(self):
        self.run_file("increments.txt")

    def test_patterns(self):
        self.run_file("patterns.txt")


if __name__ == "__main__":
    main()
