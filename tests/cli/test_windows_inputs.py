#!/usr/bin/env python3
"""Files as programs on Windows make them, which reach every system."""

import os

from support.program import ProgramTest, main


class WindowsInputs(ProgramTest):
    def test_explorers_files_in_a_directory_are_no_data(self):
        os.mkdir(self.path("in"))
        self.write("in/City.csv", "id\n1\n")
        self.write("in/desktop.ini", "[.ShellClassInfo]\r\n")
        self.write("in/Thumbs.db", bytes(8))
        self.assertIn("Thumbs.db: skipped", self.done("import", "G", "in").err)
        self.assertEqual(self.content(), {"City": ['{"id": 1}']})

    def test_an_early_year_needs_its_four_digits(self):
        self.write("T.csv", "id,early,short\n1,01.01.0001,01.01.26\n2,31.12.0999,02.01.26\n")
        self.done("import", "G", "T.csv", "--date-format", "%d.%m.%Y")
        self.assertEqual(
            [(row["early"], row["short"]) for row in self.rows("T")],
            [("0001-01-01", "01.01.26"), ("0999-12-31", "02.01.26")],
        )
        self.done("import", "G", self.write("U.csv", "id,at\n1,0015 01.01.15\n"), "--date-format", "%H%M %d.%m.%Y")
        self.assertEqual(self.rows("U"), [{"id": 1, "at": "0015 01.01.15"}])

    def test_a_missing_path_is_named(self):
        self.write("City.csv", "id\n1\n")
        self.assertIn("none/G: its parent directory does not", self.run_program("import", "none/G", "City.csv").err)
        for path, relative in (("none.csv", True), (self.path("none.csv"), False)):
            self.assertEqual("is relative" in self.run_program("import", "G", path).err, relative)


if __name__ == "__main__":
    main()
