"""sluice shell, on a pseudo-terminal and with a script."""

import fcntl
import json
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time
from typing import Any

from support.program import TIMEOUT, ProgramTest, main

ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH a WHERE a + b < 0 RETURN a;"


class Case(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:Person {name: 'Ann', nickname: 'A'})-[:KNOWS]->(:Pet {name: 'Zoë'})")


class Terminal(Case):
    def open(self, *words: str) -> None:
        self.terminal, other = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("4H", 24, 200, 0, 0))
        self.shell = self.start(
            "shell",
            "G",
            *words,
            env={"HOME": self.folder, "TERM": "xterm"},
            stdin=other,
            stdout=other,
            stderr=other,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        self.addCleanup(self.shell.kill)
        os.close(other)
        self.type("")

    def type(self, keys: str, until: str = r"\n\w+> $") -> str:
        """What the shell prints up to the next prompt, or another pattern."""
        deadline, seen = time.monotonic() + TIMEOUT / 10, b""
        while keys and termios.tcgetattr(self.terminal)[3] & termios.ICANON and time.monotonic() < deadline:
            time.sleep(0.002)  # libedit is not reading yet
        os.write(self.terminal, keys.encode())
        while not re.search(until, seen.decode(errors="replace")):
            self.assertTrue(select.select([self.terminal], [], [], max(deadline - time.monotonic(), 0))[0], seen)
            seen += os.read(self.terminal, 65536)
        return seen.decode().replace("\r", "")

    def leave(self) -> None:
        self.type("\x04", "")
        self.assertEqual(self.shell.wait(TIMEOUT), 0)

    def test_statements_editing_and_history(self) -> None:
        self.open()
        self.type("MATCH (p:Pet)\n", r"\.\.\.> $")
        self.assertRegex(self.type("RETURN p.name + ';ü' AS x;\n"), r"\nx\nZoë;ü\ntime: \d+\.\d ms\n")
        self.assertIn("\n42\n", self.type("ETURN 42 AS nnü\x7f;\x01R\n"))  # backspace, start of line
        self.assertIn("\nAnn\n", self.type("select name from Person;\n"))
        self.assertIn("sluice: ", self.type("RETURN nobody; CREATE (:Never);\n"))
        self.leave()
        self.assertEqual(os.stat(self.path(".sluice_history")).st_mode & 0o077, 0)
        self.open()
        self.assertIn("\nZoë;ü\n", self.type("\x10" * 4 + "\n"))
        self.leave()
        self.assertNotIn("Never", self.done("count", "G").out)

    def test_completion_follows_the_schema(self) -> None:
        self.open()
        self.type("mat\t", "MATCH$")
        self.type(" (p:P\t", "e$")
        self.assertRegex(self.type("\t", r"Pet.*\n.*:Pe$"), r"Person +Pet")
        for keys, completed in (("r\t", "son$"), (")-[:K\t", "NOWS$"), ("]->() RETURN p.ni\t", "ckname$")):
            self.type(keys, completed)
        self.assertIn("\nA\n", self.type(";\n"))
        self.type("CREATE (:Planet {mass: 5});\n")
        self.type("MATCH (p:Pl\t", "anet$")
        self.type(") RETURN p.m\t", "ass$")
        self.assertRegex(self.type(";\n"), r"p.mass\n +5\n")
        self.type(":he\t", "lp$")
        self.assertIn(":param NAME=VALUE", self.type("\n"))
        self.leave()

    def value(self, keys: str) -> Any:
        return json.loads(re.findall(r'\{"x":(.*)\}', self.type(keys, r"time: .*\nmain> $"))[-1])

    def test_pasted_text_is_unchanged(self) -> None:
        self.open("--format", "jsonl")
        text = "12\t34 del\tx\n\tindented\u00a0\u00ad\u200d\U0001f600\t"
        self.assertEqual(self.value(f"WITH\t'{text}' AS del\tRETURN\tdel\tAS x;\n"), text)
        # Each tab is the last input so far. The editor shows it as spaces, or by moving the cursor.
        for start, rest, value in (
            ("RETURN 'del", "' AS x;\n", "del\t"),
            ("RETURN 1; SELECT 'a;\ndel", "' AS x;\n", "a;\ndel\t"),
            (":param p=del", "y\nRETURN $p AS x;\n", "del\ty"),
        ):
            self.type(start, r"(^|> )[^\n]*del$")
            self.type("\t", ".")
            self.assertEqual(self.value(rest), value)
        self.leave()

    def test_a_long_line_is_never_truncated_silently(self) -> None:
        line = "RETURN size('%s') AS x;\n" % ("y" * 5000)
        self.open("--format", "jsonl")
        self.type(ENDLESS + "\n", r";\r*\n")
        while not self.signal_masks(self.shell)[1] & 1 << signal.SIGINT - 1:
            time.sleep(0.002)
        self.type(line, "y{3000}")
        self.shell.send_signal(signal.SIGINT)
        self.assertEqual(self.value(""), 5000)
        self.leave()
        self.assertTrue(termios.tcgetattr(self.terminal)[3] & termios.ICANON)
        ours, other = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, other)
        os.write(ours, line.encode())
        self.assertIn("truncates lines", self.run_program("query", "G", stdin=other).err)

    def test_ctrl_c_cancels_only_the_statement(self) -> None:
        self.open()
        self.type("CREATE (:Never)\n", r"\.\.\.> $")
        self.type("\x03")
        for statement in (
            ENDLESS,
            "CREATE (:Never) WITH 1 AS one " + ENDLESS,
            "SELECT count(*) FROM range(1000000000000000);",
        ):
            self.type(statement + "\n", r";\r*\n")
            while not self.signal_masks(self.shell)[1] & 1 << signal.SIGINT - 1:
                time.sleep(0.002)
            os.write(self.terminal, b"\x03")
            self.assertIn("CANCELLED", self.type(""))
        self.assertRegex(self.type("MATCH (n) RETURN count(*) AS n;\n"), r"\nn\n2\n")
        self.leave()


class Script(Case):
    def script(self, text: str | bytes, *words: str) -> Any:
        with open(self.path(self.write("script", text))) as file:
            return self.run_program("shell", "G", "--format", "csv", *words, stdin=file)

    def test_sql_that_is_read_as_cypher_names_its_prefix(self) -> None:
        for text in ("SHOW TABLES;", "WITH x AS (SELECT 1 AS n) SELECT n FROM x;"):
            self.assertIn("put the word SQL before it", self.script(text).err)
            self.assertEqual(self.script("SQL " + text).code, 0)
        self.assertNotIn("SQL", self.script("WITH 1 AS x RETURN y;").err)

    def test_statements_settings_and_parameters(self) -> None:
        self.done("branch", "create", "G", "side")
        result = self.script("""// it's a comment;
            :param who=Bo
            :param who=Cy
            :param unused:date=2020-01-31
            :branch side
            CREATE (:Person {name: $who}); MATCH (p:Person) /* ; */
              RETURN count(*) AS n;;
            SQL WITH x AS (SELECT '\\' AS a -- it's;
            ) SELECT a, $who AS b FROM x;
            :branch
            :format jsonl
            MATCH (p:Person) RETURN count(*) AS n""")
        self.assertEqual((result.code, result.out), (0, 'n\n2\na,b\n\\,Cy\n{"n":1}\n'), result.err)
        self.assertIn('"open": true', self.script(":schema\n:quit\nRETURN nobody;\n").out)

    def test_it_stops_at_the_first_failure_with_its_status(self) -> None:
        for text, code, said in (
            ("RETURN nobody;", 4, "nobody"),
            (":nope", 2, ":help"),
            (":branch none", 8, "branch"),
            (":memory much", 2, "--memory"),
            (":param a = 1", 2, "NAME=VALUE"),
            ("RETURN \0;", 2, "zero byte"),
            ("RETURN '" + "x" * (64 << 20), 10, "at most"),
            ("RETURN 'open", 4, "sluice: "),
        ):
            result = self.script(text + "\nCREATE (:Never);\n")
            self.assertEqual(result.code, code, result.err)
            self.assertIn(said, result.err)
        self.assertNotIn("Never", self.done("count", "G").out)
        self.refused(8, "shell", "missing")

    def test_other_commands_do_not_load_libedit(self) -> None:
        self.assertNotIn(
            "libedit", subprocess.run(["ldd", self.program], capture_output=True, text=True, check=True).stdout
        )


if __name__ == "__main__":
    main()
