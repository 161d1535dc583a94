"""A write has committed, and its retry meets an I/O error. Wherever that happens, the error never denies the commit."""

import collections
import shutil

from support.program import ProgramTest, main, some

PERSON = {"key": "id", "properties": {"id": "int64"}}
WRITES = [
    "query G CREATE(:P{id:7})",
    "mutate G insert.jsonl",
    "load G P=eight.csv",
    "load G :P=eight.csv",
    "load G P=eight.csv --branch new --create-branch",
    "import G P=eight.csv",
    "merge G side",
    "undo G head",
    "revert G --to head~1",
    "schema apply G wider.json",
    "schema open G",
    "optimize G",
    "branch create G new",
    "branch delete G side",
    "checkpoint create G new",
    "checkpoint delete G start",
]
ID = ("--op-id", "nightly", "--json")


class FailedRetries(ProgramTest):
    def setUp(self):
        super().setUp()
        self.init({"nodes": {"P": PERSON}}, "base")
        self.write("wider.json", {"nodes": {"P": PERSON, "Q": PERSON}})
        self.write("insert.jsonl", '{"op": "insert", "node": "P", "set": {"id": 9}}\n')
        self.write("eight.csv", "id\n8\n")
        self.done("query", "base", "CREATE (:P {id: 1})")
        self.done("query", "base", "CREATE (:P {id: 2})")
        self.done("checkpoint", "create", "base", "start")
        self.done("branch", "create", "base", "side")
        self.done("query", "base", "CREATE (:P {id: 3})", "--branch", "side")

    def fresh_graph(self):
        shutil.rmtree(self.path("G"), ignore_errors=True)
        shutil.copytree(self.path("base"), self.path("G"))

    def failpoints_of(self, words):
        """One failure for each time that the command opens or locks a file."""
        self.write("trace", "")
        self.done(*words, env={"SLUICE_FAILPOINT_TRACE": self.path("trace")})
        passed = collections.Counter(line.split()[0] for line in self.read("trace").splitlines())
        return [f"{name}=error@{n + 1}" for name in ("volume.open", "volume.lock") for n in range(passed[name])]

    def test_a_retry_never_denies_the_commit(self):
        for write in WRITES:
            words = (*write.split(), *ID)
            self.fresh_graph()
            self.done(*words)
            for failpoint in ("volume.open=error@1", "volume.open=error@*"):
                error = self.run_program(*words, env={"SLUICE_FAILPOINT": failpoint}).error
                self.assertEqual((error["code"], error["committed"]), ("IO", None), (write, failpoint))
            for failpoint in some(self.failpoints_of(words), 6):
                retry = self.run_program(*words, env={"SLUICE_FAILPOINT": failpoint})
                if retry.code != 0:
                    self.assertEqual(retry.error["code"], "IO", (write, failpoint, retry.error))
                    self.assertIsNot(retry.error["committed"], False, (write, failpoint))

    def test_a_first_attempt_is_known_to_have_no_commit(self):
        self.fresh_graph()
        for write in WRITES:
            for operation in (ID, ("--json",)):
                words = (*write.split(), *operation)
                error = self.run_program(*words, env={"SLUICE_FAILPOINT": "volume.open=error@1"}).error
                self.assertEqual((error["code"], error["committed"]), ("IO", False), write)

    def test_the_same_id_on_another_name_is_no_earlier_attempt(self):
        self.fresh_graph()
        self.done("checkpoint", "create", "G", "new", *ID)
        for words in ("checkpoint", "create", "G", "other"), ("branch", "create", "G", "new"):
            error = self.run_program(*words, *ID, env={"SLUICE_FAILPOINT": "volume.open=error@1"}).error
            self.assertEqual((error["code"], error["committed"]), ("IO", False), words)


if __name__ == "__main__":
    main()
