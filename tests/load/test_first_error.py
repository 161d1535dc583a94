#!/usr/bin/env python3
"""A load that fails reports a row that is bad in the whole input, not only in the part that was read."""

from support.program import ProgramTest, main

PERSON = {"key": "id", "properties": {"id": "int64", "mail": "string?"}, "unique": [["mail"]]}


class FirstError(ProgramTest):
    def test_a_unique_value_that_a_later_input_releases_is_free(self):
        self.init({"nodes": {"P": PERSON}})
        self.done("load", "G", "P=" + self.write("old.csv", "id,mail\n1,a\n"))
        self.write("claims.csv", "id,mail\n2,a\nbad,b\n")
        self.write("releases.csv", "id,mail\n1,c\n")
        words = "load G P=claims.csv P=releases.csv --mode upsert --workers 1".split()
        result = self.run_program(*words, env={"SLUICE_TEST_TASK_INPUTS": "1"})
        self.assertIn("claims.csv:3: column id", result.err)


if __name__ == "__main__":
    main()
