#!/usr/bin/env python3
"""import: a file whose columns are all ignored."""

from support.program import ProgramTest, main


class NoColumns(ProgramTest):
    def test_rows_without_columns_are_duplicates_of_each_other(self):
        self.write("t.csv", ":IGNORE\n1\n2\n3\n")
        self.assertIn("dropped duplicate rows: 2", self.done("import", "G", "t.csv", "--drop-duplicates").err)
        self.assertEqual(len(self.rows("t", "G")), 1)


if __name__ == "__main__":
    main()
