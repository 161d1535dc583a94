#!/usr/bin/env python3
"""Real writers, stopped or failed between the stages of a write: gates, replay, and the work after the commit."""

import fcntl
import os
import signal
import struct

from support.program import ProgramTest, main

SCHEMA = {
    "nodes": {name: {"key": "id", "properties": {"id": "int64", "n": "int32?"}} for name in "PQ"},
    "edges": {"E": {"from": "P", "to": "P", "key": []}},
}
FLOCK = struct.Struct("hhqqi4x")
GATE_BYTES = (0, 1, *range(64, 128))  # schema, branch, tables: see locks/oslock.h
GATED = ("gates.after", "revalidate.after", "arm.after", "publish.before_append", "publish.after_log_record_sync")


class Lifecycle(ProgramTest):
    leaks = False

    def setUp(self):
        super().setUp()
        self.init(SCHEMA)
        self.write("p.csv", "id,n\n1,1\n2,2\n3,3\n")
        self.write("e.csv", "from,to\n1,2\n")
        self.write("more.csv", "from,to\n1,3\n")
        self.load("P=p.csv", "E=e.csv", "--index")

    def load_with_stops(self, arguments, points, visit, **environment):
        """Calls `visit` at each failpoint. Returns the load's result and the results of the visits."""
        environment["SLUICE_FAILPOINT"] = ",".join(point + "=stop" for point in points)
        process = self.start("load", "G", *arguments.split(), "--workers", "1", "--json", env=environment)
        seen = []
        for _ in points:
            stopped = self.stopped_process(process)
            try:
                seen.append(visit())
            finally:
                os.kill(stopped, signal.SIGCONT)
        return self.finish(process), seen

    def gates(self):
        """One letter for each gate that the kernel reports as held, in lock order: s shared, X exclusive."""
        letters = {fcntl.F_UNLCK: "", fcntl.F_RDLCK: "s", fcntl.F_WRLCK: "X"}
        with open(self.path("G/branches/1/locks"), "rb") as file:
            queries = (FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, byte, 1, 0) for byte in GATE_BYTES)
            return "".join(letters[FLOCK.unpack(fcntl.fcntl(file, fcntl.F_OFD_GETLK, query))[0]] for query in queries)

    def test_all_gates_are_held_from_revalidation_through_the_publish(self):
        for arguments, held, environment in (
            ("Q=p.csv", "sss", {}),
            ("E=more.csv", "ssss", {}),  # also the table of its endpoints
            ("Q=p.csv --mode overwrite", "ssX", {}),
            ("Q=p.csv --mode overwrite", "", {"SLUICE_NO_GATES": "1"}),  # so the locks seen above are the gates
        ):
            result, seen = self.load_with_stops(arguments, ("prepare.after_plan", *GATED), self.gates, **environment)
            self.assertEqual((result.code, seen), (0, ["", *[held] * len(GATED)]), arguments)

    def test_after_a_conflict_an_upsert_is_replayed_and_an_overwrite_is_not(self):
        def concurrent_update():
            return self.finish(self.start("mutate", "G", "update.jsonl")).code

        self.write("update.jsonl", {"op": "update", "node": "P", "key": 1, "set": {"n": 9}})
        self.write("new.csv", "id,n\n1,5\n2,5\n3,5\n")
        for mode, status, plans, value in (("upsert", 0, 2, 5), ("overwrite", 3, 1, 9)):
            trace = self.write("trace", "")
            result, seen = self.load_with_stops(
                "P=new.csv --mode " + mode, ["prepare.after_plan"], concurrent_update, SLUICE_FAILPOINT_TRACE=trace
            )
            passages = {line.split()[1] for line in self.read(trace).splitlines() if "prepare.after_plan" in line}
            self.assertEqual((seen, result.code, len(passages)), ([0], status, plans), result.err)
            self.assertEqual(self.done("get", "G", "P", "1", "--json").document["n"], value)
        self.assertEqual((result.error["code"], result.error["committed"]), ("WRITE_CONFLICT", False))

    def test_a_failed_retire_is_no_error_and_the_next_write_retires(self):
        failing = {"SLUICE_FAILPOINT": "finalize.before_retire=error"}
        receipt = self.done("load", "G", "Q=p.csv", "--json", env=failing).document
        pending = self.done("recover", "G", "--probe", "--json").lines
        self.assertEqual([intent["id"] for intent in pending], [receipt["operation_id"]])
        self.done("mutate", "G", self.write("insert.jsonl", {"op": "insert", "node": "Q", "set": {"id": 4}}))
        self.assertEqual(self.done("recover", "G", "--probe", "--json").lines, [])
        self.assertEqual(sorted(row["id"] for row in self.rows("Q")), [1, 2, 3, 4])

    def test_answers_do_not_wait_for_derived_work(self):
        def neighbors():
            return sorted(row["key"] for row in self.done("neighbors", "G", "P", "1", "--json").lines)

        killed = self.run_program("load", "G", "E=more.csv", env={"SLUICE_FAILPOINT": "publish.after_mark=killpool"})
        self.assertEqual((killed.code, neighbors()), (-signal.SIGKILL, [2, 3]))
        for command in ("index", "optimize"):
            self.assertIsNotNone(self.done(command, "G", "--json").document["commit"], "nothing was left to derive")
            self.assertEqual(neighbors(), [2, 3])


if __name__ == "__main__":
    main()
