#!/usr/bin/env python3
"""import: a file whose columns are all ignored."""

import json

from support.program import ProgramTest, main


class NoColumns(ProgramTest):
    def test_rows_without_columns_are_duplicates_of_each_other(self):
        self.write("t.csv", ":IGNORE\n1\n2\n3\n")
        self.assertIn("dropped duplicate rows: 2", self.done("import", "G", "t.csv", "--drop-duplicates").err)
        self.assertEqual(len(self.rows("t", "G")), 1)

    def test_a_written_plan_is_accepted_while_it_ignores_every_column(self):
        self.write("t.csv", "a:IGNORE,b:IGNORE\n1,2\n3,4\n")
        self.done("import", "G", "t.csv", "--plan-out", "plan.json")
        self.done("import", "G", "--plan", "plan.json")
        self.assertEqual(len(self.rows("t", "G")), 2)
        plan = json.loads(self.read("plan.json"))
        plan["inputs"][0]["ignore"].pop()
        self.assertIn("it maps no column", self.refused(4, "import", "H", "--plan", self.write("plan.json", plan)).err)


if __name__ == "__main__":
    main()
