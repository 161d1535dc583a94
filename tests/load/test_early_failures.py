"""A load or import that fails while it reads the graph's schema reports that failure, and an outcome that is true."""

from support.program import ProgramTest, main

SCHEMA = {"open": True, "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}
OPERATION = ("--op-id", "01890a5d-ac96-4b4b-8cce-b302099a8057")
UNREADABLE = {"SLUICE_FAILPOINT": "read.before_pin=error@1"}


class EarlyFailures(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("one.csv", "id\n1\n")
        self.write("two.csv", "id\n2\n")

    def ids(self, *words):
        found = self.done("query", "G", "MATCH (n:P) RETURN n.id AS id ORDER BY id", "--json", *words)
        return [line["id"] for line in found.lines]

    def test_a_label_is_not_taken_for_a_type(self):
        self.done("query", "G", "CREATE (:P:Q {id: 5, x: 1})")
        for name in (":P", "P", "Q"):
            failure = self.refused(1, "load", "G", f"{name}=one.csv", "--json", env=UNREADABLE)
            self.assertEqual(failure.error["code"], "IO")
        self.assertEqual(self.ids(), [5])

    def test_a_retry_does_not_deny_the_first_commit(self):
        self.done("import", "G", "P=one.csv", "--plan-out", "plan.json")
        commands = ("load P=one.csv", "load P=one.csv --evolve", "load --plan plan.json", "import P=one.csv")
        for number, command in enumerate(commands):
            self.init(SCHEMA, f"G{number}")
            name, *arguments = command.split()
            words = (name, f"G{number}", *arguments, *OPERATION, "--json")
            first = self.run_program(*words, env=UNREADABLE).error
            self.assertEqual((first["code"], first["committed"], first["operation_id"]), ("IO", False, OPERATION[1]))
            self.done(*words)
            for failpoint in ("read.before_pin=error@1", "volume.open=error@1", "volume.open=error@*"):
                retry = self.run_program(*words, env={"SLUICE_FAILPOINT": failpoint}).error
                self.assertEqual((retry["code"], retry["committed"]), ("IO", None), (command, failpoint))

    def test_a_load_by_label_finishes_the_branch_of_a_killed_load(self):
        killed = self.run_program("load", "G", "P=one.csv", "--branch", "new", "--create-branch",
                                  env={"SLUICE_FAILPOINT": "new_branch.before_ref=killpool"})
        self.assertLess(killed.code, 0)
        self.refused(8, "count", "G", "--branch", "new")
        self.done("load", "G", ":P=two.csv", "--branch", "new")
        self.assertEqual(self.ids("--branch", "new"), [1, 2])


if __name__ == "__main__":
    main()
