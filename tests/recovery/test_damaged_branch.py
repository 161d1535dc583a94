"""The dead intent of a damaged branch does not keep those of other branches from being resolved."""

import signal

from support.program import ProgramTest, main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}


class DamagedBranch(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.done("branch", "create", "G", "damaged")
        self.write("p.csv", "id\n1\n")
        for branch in "damaged", "main":  # in the order of their slots
            words = "load", "G", "P=p.csv", "--branch", branch
            killed = self.run_program(*words, env={"SLUICE_FAILPOINT": "publish.before_append=killpool"})
            self.assertEqual(killed.code, -signal.SIGKILL)
        self.write("G/branches/2/CURRENT", "x" * 8192)
        self.assertEqual(self.state(), (2, 0))

    def state(self):
        """The number of intents, and of rows on main."""
        intents = self.run_program("recover", "G", "--probe", "--json").out.count('"pending"')
        return intents, int(self.done("count", "G", "P").out)

    def test_recover_resolves_the_others_and_reports_the_damage(self):
        self.assertEqual(self.run_program("recover", "G").code, 6)
        self.assertEqual(self.state(), (1, 1))

    def test_a_new_branch_begins_after_the_recovered_commit(self):
        self.done("branch", "create", "G", "new")
        self.assertEqual(self.state(), (1, 1))
        self.assertEqual(int(self.done("count", "G", "P", "--branch", "new").out), 1)


if __name__ == "__main__":
    main()
