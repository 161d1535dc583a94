#!/usr/bin/env python3
"""On a terminal: headings, errors and hints have colours, tables fit the line; anywhere else nothing is coloured and nothing is cut."""

import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import termios
import unicodedata

from support.program import TIMEOUT, ProgramTest, main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "title": "string", "text": "string?"}}}, "edges": {}}
TITLE, TEXT = "Grüße aus dem Süden " * 3, "x" * 500


class Terminal(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("p.csv", "id,title,text\n1,%s,%s\n20,short,\n" % (TITLE, TEXT))
        self.load("P=p.csv")

    def on_terminal(self, columns, *words, **env):
        """What a terminal with so many columns shows, and the exit status."""
        ours, theirs = pty.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
        environment = {name: value for name, value in self.environment.items() if name != "NO_COLOR"}
        process = subprocess.Popen([self.program, *words], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs,
                                   env={**environment, "TERM": "xterm", **env})
        os.close(theirs)
        shown = b""
        while True:
            try:
                read = os.read(ours, 65536)
            except OSError:  # the other end is closed
                break
            if not read:
                break
            shown += read
        os.close(ours)
        return shown.decode().replace("\r\n", "\n"), process.wait(timeout=TIMEOUT)

    def plain(self, text):
        return re.sub("\x1b\\[[0-9;]*m", "", text)

    def test_no_format_sends_a_stored_control_code(self):
        text = "\x1b]0;renamed\x07\r\x7f\x9b\u202e\u00e9\U0001f600"
        self.write("p.csv", f'id,title,text\n3,"{text}",\n')
        self.load("P=p.csv")
        reads = [("scan", "G", "P"), ("query", "G", "MATCH (p:P) RETURN p.title")]
        for words in [(*read, "--format", form) for read in reads for form in ("table", "csv", "jsonl")]:
            shown, status = self.on_terminal(1000, *words)
            self.assertEqual(status, 0)
            self.assertNotRegex(self.plain(shown), "[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", words)
            self.assertIn("\u00e9\U0001f600", shown)
        shown, _ = self.on_terminal(1000, "scan", "G", "P", "--where", "id = 3", "--format", "jsonl")
        self.assertEqual(json.loads(shown)["title"], text)
        self.assertIn(text[-4:], self.done("scan", "G", "P", "--format", "csv").out)

    def test_tables_fit_the_line_and_nothing_but_texts_is_cut(self):
        for columns in (40, 60, 100, 1000):
            shown, status = self.on_terminal(columns, "scan", "G", "P")
            self.assertEqual(status, 0)
            lines = self.plain(shown).splitlines()
            self.assertEqual(len(lines), 3)
            for line in lines:
                self.assertEqual(unicodedata.normalize("NFC", line), line)
                self.assertLessEqual(len(line), columns)
            self.assertEqual([line.split()[0] for line in lines], ["id", "1", "20"])
            self.assertEqual("\u2026" in lines[1], columns < 1000, lines[1])
            self.assertNotIn("\u2026", lines[2])
            self.assertTrue(lines[1].startswith(" 1  Grüße aus"), lines[1])
        shown, _ = self.on_terminal(1000, "scan", "G", "P")
        self.assertIn(TEXT, shown)

    def test_ids_are_never_cut(self):
        shown, _ = self.on_terminal(20, "log", "G")
        newest = self.done("log", "G", "-n", "1", "--json").lines[0]["commit"]
        self.assertIn(newest, shown)

    def test_headings_errors_and_hints_have_colours(self):
        shown, _ = self.on_terminal(80, "count", "G", "P")
        self.assertEqual(shown, "2\n")
        shown, _ = self.on_terminal(80, "scan", "G", "P", "--columns", "id")
        self.assertEqual(shown, "\x1b[1mid\x1b[0m\n 1\n20\n")
        shown, status = self.on_terminal(80, "scan", "G", "Q")
        self.assertEqual(status, 2)
        self.assertTrue(shown.startswith("\x1b[1;31msluice: \x1b[0m"), shown)
        self.assertIn("\n\x1b[36mhint: \x1b[0m", shown)

    def test_no_color_and_dumb_terminals_have_none(self):
        for env in ({"NO_COLOR": "1"}, {"TERM": "dumb"}, {"TERM": ""}):
            for words in (("scan", "G", "P"), ("scan", "G", "Q"), ("log", "G", "--graph"), ("describe", "G", "P"), ("status", "G")):
                self.assertNotIn("\x1b", self.on_terminal(80, *words, **env)[0])
        self.assertIn("\x1b", self.on_terminal(80, "scan", "G", "P", NO_COLOR="")[0])  # set, and not empty: no-color.org

    def test_away_from_a_terminal_nothing_is_cut_or_coloured(self):
        environment = {"NO_COLOR": "", "TERM": "xterm", "COLUMNS": "20"}
        said = self.done("scan", "G", "P", env=environment).out
        self.assertIn(TEXT, said)
        self.assertIn(TITLE.strip(), said)
        self.assertNotIn("\x1b", said)
        self.assertNotIn("\x1b", self.refused(2, "scan", "G", "Q", env=environment).err)

    def test_log_and_describe_leave_out_columns_to_fit(self):
        self.done("load", "G", "P=p.csv", "--mode", "overwrite", "-m", TITLE)
        for words in (("log", "G"), ("log", "G", "--graph"), ("describe", "G", "P"), ("describe", "G")):
            for columns in (70, 80, 120):
                lines = self.plain(self.on_terminal(columns, *words)[0]).splitlines()
                self.assertLessEqual(max(map(len, lines)), columns, lines)
        self.assertEqual(self.plain(self.on_terminal(80, "log", "G")[0]).split()[:4], ["commit", "generation", "kind", "message"])
        self.assertIn("merged", self.on_terminal(200, "log", "G")[0])


if __name__ == "__main__":
    main()
