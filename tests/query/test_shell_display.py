"""The shell's row limit, its commands without a colon, wide characters, and completion inside patterns."""

import fcntl
import os
import pty
import struct
import termios

import test_shell
from support.program import TIMEOUT, main

MANY = "UNWIND range(1, 1002) AS x RETURN x;\n"


class Display(test_shell.Case):
    open, type, leave = test_shell.Terminal.open, test_shell.Terminal.type, test_shell.Terminal.leave

    def test_a_terminal_shows_the_first_rows_of_a_table(self) -> None:
        self.open()
        self.assertRegex(self.type(MANY), r"\n1000\n.*showing 1000 of 1002 rows")
        self.type(":rows 2\n")
        self.assertRegex(self.type("FROM range(5);\n"), r" 1\n.*showing 2 of 5 rows")
        self.assertNotIn("showing", self.type("MATCH (n) RETURN 'a\\nb';\n"))
        self.assertIn("positive integer", self.type(":rows -1\n"))
        for commands in ([":format csv\n"], [":format\n", ":rows all\n"]):
            for command in commands:
                self.type(command)
            self.assertIn("\n1002\n", self.type(MANY))
        self.assertIn(":rows", self.type("help\n"))
        self.type("exit\n", "")
        self.assertEqual(self.shell.wait(TIMEOUT), 0)

    def test_a_script_shows_all_rows_and_ends_at_quit(self) -> None:
        self.write("script", MANY + "RETURN 7 AS\nexit\n;\nQUIT;\nRETURN 8;\n")
        with open(self.path("script")) as script:
            said = self.run_program("shell", "G", stdin=script)
        self.assertEqual((said.code, said.out.split()[-3:]), (0, ["1002", "exit", "7"]))

    def test_columns_align_by_display_width(self) -> None:
        shown = self.done("query", "G", "UNWIND ['東京都', 'e\u0301😀'] AS x RETURN x, 'y' AS y").out
        self.assertEqual(shown, "x       y\n東京都  y\ne\u0301😀     y\n")
        self.done("query", "G", f"CREATE (:Wide {{x: '{'東' * 30}', y: 'yy'}})")
        self.terminal, other = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        self.addCleanup(os.close, other)
        fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("4H", 24, 40, 0, 0))
        self.start("scan", "G", "Wide", "--columns", "x,y", stdout=other).communicate(timeout=TIMEOUT)
        self.assertIn("\n" + "東" * 17 + "…   yy\n", self.type("", r"yy\r\n"))

    def test_completion_distinguishes_nodes_from_relationships(self) -> None:
        self.done("query", "G", "CREATE (:King)-[:PAYS]->()")
        self.open()
        for keys, completed in (("MATCH (a:K\t", "ing$"), (")-[:K\t", "NOWS$"), ("|P\t", "AYS$")):
            self.type(keys, completed)
        self.type("]->() RETURN a;\n")
        self.leave()


if __name__ == "__main__":
    main()
