#!/usr/bin/env python3
"""An operation id that the caller has chosen is never applied twice, however late its retry comes."""

import glob
import os
import pathlib
import signal
import subprocess
import sys
import time
from unittest import mock

from support.clock import ClockTest
from support.program import Result, main

import support.package  # noqa: F401

import sluice
from sluice._operation import new_operation_id

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64"}}}}
PAY = "MATCH (p:P {id: 1}) SET p.n = p.n + 100"
LEDGER = f"tables/{2**42 - 1}/keys"
MONTH = 31 * 86400
UUID7 = "018f0000-0000-7000-8000-000000000001"


class OperationIds(ClockTest):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.init(SCHEMA)
        self.write("p.csv", "id,n\n2,0\n")
        self.done("query", "G", "CREATE (:P {id: 1, n: 0})")

    def expire_receipts(self) -> None:
        self.clock.skip(MONTH)
        self.done("query", "G", "CREATE (:P {id: 9, n: 0})")
        self.done("query", "G", "MATCH (p:P {id: 9}) DELETE p")
        self.done("optimize", "G", "--purge")  # which starts a segment

    def record(self, **options: object) -> Result:
        """The next write carries the fold of the ledger."""
        return self.run_program("query", "G", "CREATE (:P {id: 3, n: 0})", "--op-id", "record", **options)

    def drop_metadata(self) -> None:
        """Neither the last hour nor the receipt table keeps any of it."""
        self.clock.skip(MONTH)
        self.done("gc", "G", "--keep", "1", "--drop-metadata", env={"SLUICE_TEST_RECEIPTS": "0"})

    def expect_receipt(self, *words: str) -> None:
        done = self.done(*words)
        self.assertRegex(done.out + done.err, "done before|already committed", words)

    def expect_refusal(self, committed: bool | None, *words: str) -> None:
        error = self.run_program(*words, "--json").error
        self.assertEqual((error["code"], error["committed"]), ("IDEMPOTENCY_CONFLICT", committed), (words, error))

    def runs(self, graph: str = "G") -> list[str]:
        return glob.glob(self.path(f"{graph}/{LEDGER}/*"))

    def test_a_late_retry_commits_nothing(self) -> None:
        self.done("branch", "create", "G", "side")
        self.done("query", "G", "CREATE (:P {id: 7, n: 0})", "--branch", "side")
        self.write("m.jsonl", '{"op": "insert", "node": "P", "set": {"id": 4, "n": 0}}\n')
        self.write("i.csv", "id,n\n5,0\n")
        writes = [
            ("query", PAY, "--op-id", "payment"),
            ("query", PAY, "--op-id", UUID7),
            ("query", "CREATE (:P {id: 6, n: 0})", "--op-id", "insertion"),
            ("load", "P=p.csv", "--op-id", "load"),
            ("import", "P=i.csv", "--op-id", "import"),
            ("mutate", "m.jsonl", "--op-id", "mutation"),
            ("merge", "side", "--delete-source", "--op-id", "merge"),
        ]
        for command, *words in writes:
            self.done(command, "G", *words)
        self.expire_receipts()
        for is_recorded in False, True:
            self.assertEqual(len(self.runs()), is_recorded)
            head = self.done("log", "G", "--json").lines[0]
            for command, *words in writes:
                self.expect_receipt(command, "G", *words)
            self.expect_refusal(False, "query", "G", PAY + "0", "--op-id", "payment")
            self.assertEqual(self.done("log", "G", "--json").lines[0], head)
            self.record()
            self.done("gc", "G", "--keep", "1")
        self.drop_metadata()
        self.done("backup", "G", "copy")
        for graph in "G", "copy":
            for command, *words in writes:
                self.expect_refusal(True, command, graph, *words)
            self.expect_refusal(False, "query", graph, PAY + "0", "--op-id", "payment")
            self.assertEqual(self.done("get", graph, "P", "1", "--json").document["n"], 200)
            self.clean(graph)

        self.done("branch", "create", "G", "other")  # an id holds for one branch
        self.done("query", "G", PAY, "--op-id", "payment", "--branch", "other")
        self.assertEqual(self.done("get", "G", "P", "1", "--json", "--branch", "other").document["n"], 300)
        self.assertNotIn(b"sluice-ledger", pathlib.Path(self.path("G/branches/3/log/1.seg")).read_bytes())
        self.clean()

    def test_a_transaction_learns_that_it_was_committed(self) -> None:
        program = """import sluice, sys
try:
    with sluice.Graph.open("G") as graph, graph.transaction(operation="payment") as tx:
        tx.query(sys.argv[1]).all()
except sluice.SluiceError as error:
    print(error.committed)"""

        def pay(statement: str = PAY + " RETURN p.n") -> str:
            environment = {**self.environment, "PYTHONPATH": os.path.dirname(sluice.__path__[0])}
            command = [sys.executable, "-c", program, statement]
            return subprocess.check_output(command, cwd=self.folder, env=environment, text=True)

        self.assertEqual(pay(), "")
        self.expire_receipts()
        self.record()
        self.drop_metadata()
        self.assertEqual(pay(), "True\n")
        self.assertEqual(pay("RETURN 1 / 0"), "None\n")  # the first attempt may have read other rows
        self.assertEqual(self.done("get", "G", "P", "1", "--json").document["n"], 100)

    def test_a_load_that_created_its_branch_outlives_its_receipt_in_control(self) -> None:
        words = "load", "G", "P=p.csv", "--branch", "new", "--create-branch", "--op-id", UUID7
        self.done(*words)
        self.evict_control_receipts()
        self.expect_receipt(*words)

    def test_generated_ids_are_not_recorded(self) -> None:
        self.done("load", "G", "P=p.csv")
        self.done("query", "G", PAY, "--op-id", new_operation_id())
        self.expire_receipts()
        self.assertEqual((self.record().code, self.runs()), (0, []))

    def test_an_id_from_a_clock_that_is_ahead_is_never_applied_twice(self) -> None:
        with mock.patch("time.time_ns", return_value=time.time_ns() + 60 * 10**9):
            pay = ("query", "G", PAY, "--op-id", new_operation_id())
        self.done(*pay)
        self.expire_receipts()
        self.expect_receipt(*pay)
        self.assertEqual((self.record().code, len(self.runs())), (0, 1))
        self.expect_receipt(*pay)
        self.drop_metadata()
        self.expect_refusal(True, *pay)
        self.assertEqual(self.done("get", "G", "P", "1", "--json").document["n"], 100)

    def test_a_replica_records_no_id_of_the_commits_that_it_receives(self) -> None:
        self.done("clone", "G", "R", "--replica")
        self.done("query", "G", PAY)
        self.clock.skip(60)
        self.done("pull", "R")
        for _ in range(2):
            self.expire_receipts()
            self.done("pull", "R")
        self.assertEqual(self.runs("R"), [])

    def evict_control_receipts(self) -> None:
        with sluice.Graph.open(self.path("G")) as graph:
            for _ in range(130):
                graph.create_checkpoint("brief")
                graph.delete_checkpoint("brief")

    def test_a_late_retry_changes_no_branch_or_checkpoint(self) -> None:
        with mock.patch("time.time_ns", return_value=time.time_ns() + 3600 * 10**9):
            ahead = new_operation_id()
        load = "load", "G", "P=p.csv", "--branch", "made", "--create-branch", "--op-id", "first commit"
        retries: list[tuple[str, ...]] = []
        self.done(*load)
        self.done("branch", "delete", "G", "made")
        for number, operation in enumerate(["chosen", UUID7, new_operation_id(), ahead]):
            for kind in "branch", "checkpoint":
                deletion = (kind, "delete", "G", f"kept-{number}", "--op-id", operation)
                creation = (kind, "create", "G", f"gone-{number}", "--op-id", operation)
                for words in (kind, "create", "G", f"kept-{number}"), deletion, creation:
                    self.done(*words)
                self.done(kind, "create", "G", f"kept-{number}")
                self.done(kind, "delete", "G", f"gone-{number}")
                retries += deletion, creation
        names = [self.done(kind, "list", "G", "--json").out for kind in ("branch", "checkpoint")]
        for _ in range(3):  # the ids are in the log, then in the opening record of a restart, then in that of the next
            self.evict_control_receipts()
            for words in retries:
                self.expect_refusal(None, *words)
            self.expect_refusal(None, *load)
            self.done("gc", "G")
        self.assertEqual([self.done(kind, "list", "G", "--json").out for kind in ("branch", "checkpoint")], names)
        self.done("backup", "G", "copy")
        self.expect_refusal(None, "branch", "delete", "copy", "kept-0", "--op-id", "chosen")
        self.done("branch", "delete", "G", "kept-1", "--op-id", "chosen")  # an id belongs to one name
        self.done("branch", "delete", "G", "kept-0", "--op-id", "new")
        self.done("verify", "G")
        segments = b"".join(path.read_bytes() for path in pathlib.Path(self.path("G/control/log")).glob("*.seg"))
        self.assertIn(b'"operations":"72"', segments)  # only the nine ids that cannot expire by their time

    def test_damage_to_old_control_records_blocks_only_chosen_ids(self) -> None:
        for _ in range(2):
            self.evict_control_receipts()
        os.remove(min(glob.glob(self.path("G/control/log/*.seg"))))
        self.assertIn("give no id", self.refused(6, "checkpoint", "create", "G", "a", "--op-id", "chosen").err)
        self.done("checkpoint", "create", "G", "a")
        self.done("checkpoint", "create", "G", "b", "--op-id", new_operation_id())

    def test_a_killed_fold_forgets_nothing(self) -> None:
        self.done("query", "G", PAY, "--op-id", "payment")
        self.expire_receipts()
        self.assertEqual(self.record(env={"SLUICE_FAILPOINT": "ledger.after_run=kill"}).code, -signal.SIGKILL)
        self.assertEqual(len(self.runs()), 1)
        self.drop_metadata()
        self.assertEqual(self.runs(), [])
        self.expect_receipt("query", "G", PAY, "--op-id", "payment")
        self.assertEqual(self.record().code, 0)
        self.drop_metadata()
        self.expect_refusal(True, "query", "G", PAY, "--op-id", "payment")

    def test_a_clock_that_is_behind_refuses_no_new_id(self) -> None:
        self.expire_receipts()
        self.drop_metadata()
        for operation in "text", new_operation_id():
            self.done("query", "G", PAY, "--op-id", operation, env={"SLUICE_TEST_CLOCK": ""})
        self.assertEqual(self.done("get", "G", "P", "1", "--json").document["n"], 200)

    def test_a_damaged_ledger_is_reported_and_never_taken_for_empty(self) -> None:
        self.done("query", "G", PAY, "--op-id", "payment")
        self.expire_receipts()
        self.record()
        (run,) = self.runs()
        os.remove(run)
        self.assertIn(os.path.basename(run), self.run_program("verify", "G").out)
        self.refused(6, "query", "G", PAY, "--op-id", "payment")
        self.done("query", "G", PAY)  # a generated id does not need it

    def damage(self, path: str) -> None:
        data = bytearray(pathlib.Path(path).read_bytes())
        data[len(data) // 2] ^= 1
        os.remove(path)
        pathlib.Path(path).write_bytes(data)

    def test_the_remedies_for_a_damaged_ledger_work(self) -> None:
        self.done("query", "G", PAY, "--op-id", "payment")
        self.expire_receipts()
        self.record()
        self.done("backup", "G", "copy")
        (run,) = self.runs()
        self.damage(run)
        for words in ("verify", "G"), ("backup", "G", "second"):
            self.assertIn("cannot be rebuilt: copy it back from a backup", self.run_program(*words).err)
        self.assertIn("on a new branch", self.run_program("query", "G", PAY, "--op-id", "payment").err)
        self.done("branch", "create", "G", "new")
        self.done("query", "G", PAY, "--op-id", "other", "--branch", "new")
        os.replace(self.runs("copy")[0], run)
        self.expect_receipt("query", "G", PAY, "--op-id", "payment")
        self.done("backup", "G", "second")

    def test_damaged_metadata_of_an_unrecorded_id_blocks_only_chosen_ids(self) -> None:
        self.done("query", "G", PAY, "--op-id", "payment")
        self.expire_receipts()
        self.done("gc", "G", "--keep", "1")
        self.damage(self.path("G/branches/1/lineage/1"))
        self.done("query", "G", PAY, "--op-id", new_operation_id())
        self.refused(6, "query", "G", PAY, "--op-id", "payment")
        self.assertEqual(self.done("get", "G", "P", "1", "--json").document["n"], 200)
        self.done("branch", "create", "G", "new")
        self.done("query", "G", PAY, "--op-id", "other", "--branch", "new")


if __name__ == "__main__":
    main()
