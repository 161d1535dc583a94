"""Cases of reservations that hold both in a directory and on an object store.

A large write is stopped after each plan. Its rival commits at the first stop, and the second is in its reserved pass.
"""

import json
import os
import signal
import time
import uuid

from support.program import TIMEOUT

NODE = {"key": "id", "properties": {"id": "int64", "n": "int64?"}}
SCHEMA = {"nodes": {"P": NODE, "Q": NODE}, "edges": {"E": {"from": "P", "to": "P", "properties": {"w": "int64?"}}}}
LASTING = {"SLUICE_TEST_LONG_PASS": "0", "SLUICE_TEST_EXPIRY": "600000", "SLUICE_TEST_TERM": "600000"}
STEPWISE = {**LASTING, "SLUICE_FAILPOINT": "prepare.after_plan=stop@*"}
ALL_OF_P = "MATCH (p:P) SET p.n = p.n + 10"


def update(type_name, key, value):
    return {"op": "update", "node": type_name, "key": key, "set": {"n": value}}


class ReservationCases:
    """Mixed into a ProgramTest that calls `fill`."""

    def fill(self, graph):
        self.graph = graph
        self.init(SCHEMA, graph)
        self.change(*({"op": "insert", "node": name, "set": {"id": i, "n": 0}} for name in "PQ" for i in range(3)))

    def command(self, *words, **options):
        """Like `done`, but beside a stopped command."""
        result = self.finish(self.start(*words, "--json", **options))
        self.assertEqual(result.code, 0, result.out + result.err)
        return result

    def mutation(self, *records):
        name = f"m-{len(os.listdir(self.folder))}.jsonl"
        return "mutate", self.graph, self.write(name, "".join(json.dumps(record) + "\n" for record in records))

    def change(self, *records, branch="main"):
        return self.command(*self.mutation(*records), "--branch", branch).document

    def values(self, type_name):
        return {row["id"]: row["n"] for row in self.command("scan", self.graph, type_name).lines}

    def step(self, process):
        os.kill(self.stopped_process(process), signal.SIGCONT)

    def planned(self, *words, env=STEPWISE):
        process = self.start(*words, "--json", env=env)
        self.addCleanup(process.kill)
        self.stopped_process(process)
        return process

    def reserved(self, *words, rival=None, env=STEPWISE):
        process = self.planned(*words, env=env)
        self.change(rival or update("P", 0, 1))
        self.step(process)
        self.stopped_process(process)
        return process

    def result_of(self, process):
        self.step(process)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.out + result.err)
        return result.lines[-1].get("summary", result.lines[-1])

    def must_wait(self, statement):
        result = self.finish(self.start("query", self.graph, statement, "--timeout", "1", "--json"))
        self.assertIn(result.error["code"], ("LIVE_WRITER_CONTENTION", "TIMEOUT"))
        self.assertIs(result.error["committed"], False)
        return result.error

    def waiting(self, *words, failpoint="barrier.after"):
        """Starts a command, and returns when it has passed the failpoint."""
        trace = self.write("trace", "")
        process = self.start(*words, "--json", env={"SLUICE_FAILPOINT_TRACE": self.path(trace)})
        self.addCleanup(process.kill)
        deadline = time.monotonic() + TIMEOUT
        while failpoint not in self.read(trace):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.005)
        return process

    def test_a_statement_commits_in_two_passes_while_other_types_go_on(self):
        statement = self.reserved("query", self.graph, ALL_OF_P)
        self.change(update("Q", 1, 5))
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.must_wait("MATCH (a:P {id: 1}), (b:P {id: 2}) CREATE (a)-[:E]->(b)")
        self.assertEqual(self.result_of(statement)["restarts"], 1)
        self.assertEqual((self.values("P"), self.values("Q")), ({0: 11, 1: 10, 2: 10}, {0: 0, 1: 5, 2: 0}))

    def test_a_timeout_names_the_owner_of_its_type(self):
        owners = {name: str(uuid.uuid4()) for name in "PQ"}
        statements = [self.reserved("query", self.graph, f"MATCH (x:{name}) SET x.n = x.n + 1", "--op-id", operation,
                                    rival=update(name, 0, 1)) for name, operation in owners.items()]
        for name, operation in owners.items():
            error = self.must_wait(f"MATCH (x:{name} {{id: 1}}) SET x.n = 7")
            self.assertEqual(error["details"]["holder_operation"], operation)
            self.assertIn(operation, error["message"])
        self.assertEqual([self.result_of(statement)["restarts"] for statement in statements], [1, 1])

    def test_a_load_by_label_catches_up_like_any_upsert(self):
        rows = self.write("p.csv", "id,n\n0,8\n5,8\n")
        upsert = self.reserved("load", self.graph, ":P=" + rows, "--mode", "upsert",
                               rival={"op": "insert", "node": "P", "set": {"id": 7, "n": 7}})
        self.change({"op": "insert", "node": "P", "set": {"id": 5, "n": 5}})  # does not wait for the second plan
        self.step(upsert)
        self.assertEqual(self.result_of(upsert)["restarts"], 2)
        self.assertEqual(self.values("P"), {0: 8, 1: 0, 2: 0, 5: 8, 7: 7})

    def test_an_upsert_catches_up_before_it_reserves(self):
        rows = self.write("p.csv", "id,n\n0,8\n1,8\n2,8\n")
        upsert = self.reserved("load", self.graph, "P=" + rows, "--mode", "upsert")
        self.change(update("P", 1, 7))  # does not wait for the second plan
        self.step(upsert)
        self.assertEqual(self.result_of(upsert)["restarts"], 2)
        self.assertEqual(self.values("P"), {0: 8, 1: 8, 2: 8})

    def test_but_it_reserves_for_the_commit_of_that_plan(self):
        stops = {**LASTING, "SLUICE_FAILPOINT": "prepare.after_plan=stop,reservation.after_take=stop",
                 "SLUICE_FAILPOINT_TRACE": self.path(self.write("trace", ""))}
        upsert = self.reserved("load", self.graph, "P=" + self.write("p.csv", "id,n\n0,8\n1,8\n"), "--mode", "upsert",
                               env=stops)
        self.assertIn("prepare.after_plan 2", self.read("trace"))
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.assertEqual(self.result_of(upsert)["restarts"], 1)

    def load_under_a_rule(self, mode):
        """The load has more values than a read set lists, so any new value in Q makes it lose."""
        self.graph += "-labeled"
        self.init({"nodes": {name: {**NODE, "labels": ["A", name]} for name in "PQ"}}, self.graph)
        self.command("query", self.graph, "CREATE CONSTRAINT FOR (a:A) REQUIRE a.n IS UNIQUE")
        self.change({"op": "insert", "node": "Q", "set": {"id": 0}})
        rows = self.write("p.csv", "id,n\n" + "".join(f"{i},{i}\n" for i in range(17000)))
        return "load", self.graph, "P=" + rows, "--mode", mode

    def test_a_load_reserves_a_rule_that_spans_types(self):
        stops = {**LASTING, "SLUICE_FAILPOINT": "prepare.after_plan=stop,reservation.after_take=stop"}
        load = self.reserved(*self.load_under_a_rule("sync"), rival=update("Q", 0, -1), env=stops)
        self.change({"op": "insert", "node": "Q", "set": {"id": 1}})
        self.must_wait("MATCH (q:Q {id: 0}) SET q.n = -2")
        self.assertEqual(self.result_of(load)["restarts"], 1)

    def test_an_overwrite_waits_before_it_reads(self):
        statement = self.reserved("query", self.graph, ALL_OF_P)
        overwrite = self.start("load", self.graph, "P=" + self.write("p.csv", "id,n\n8,8\n"), "--mode", "overwrite")
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.assertIsNone(overwrite.poll())
        self.assertEqual(self.result_of(statement)["restarts"], 1)
        self.assertEqual(self.finish(overwrite).code, 0)
        self.assertEqual(self.values("P"), {8: 8})

    def test_an_overwrite_fails_only_for_a_writer_of_its_own_type(self):
        words, stop = self.load_under_a_rule("overwrite"), {**LASTING, "SLUICE_FAILPOINT": "prepare.after_plan=stop"}
        load = self.planned(*words, env=stop)
        self.change(update("Q", 0, -1))
        self.assertEqual(self.result_of(load)["restarts"], 1)
        load = self.planned(*words, env=stop)
        self.change(update("Q", 0, -2))
        self.change(update("P", 0, -3))
        self.step(load)
        self.assertEqual(self.finish(load).error["code"], "WRITE_CONFLICT")

    def test_a_mutation_that_has_waited_commits_on_top(self):
        statement = self.reserved("query", self.graph, ALL_OF_P)
        waiter = self.waiting(*self.mutation(update("P", 1, 7)), failpoint="prepare.after_plan")
        self.result_of(statement)
        self.assertEqual(self.finish(waiter).document["restarts"], 1)
        self.assertEqual(self.values("P"), {0: 11, 1: 7, 2: 10})

    def test_so_does_one_whose_plan_outlasts_the_reservation(self):
        statement = self.reserved("query", self.graph, ALL_OF_P)
        late = self.planned(*self.mutation(update("P", 1, 7)), env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        self.result_of(statement)
        self.assertEqual(self.result_of(late)["restarts"], 1)
        self.assertEqual(self.values("P"), {0: 11, 1: 7, 2: 10})

    def test_only_the_changes_that_its_reads_can_meet_wait(self):
        self.change({"op": "insert", "node": "P", "set": {"id": 3}})
        edge = {"op": "insert", "edge": "E", "from": 1, "to": 2}
        mutation = self.reserved(*self.mutation(edge, {"op": "upsert", "node": "Q", "key": 5, "set": {"n": 1}}),
                                 rival={"op": "insert", "node": "Q", "set": {"id": 5}})
        self.change(update("P", 1, 4), edge)
        self.must_wait("MATCH (p:P {id: 3}) DELETE p")
        self.assertEqual(self.result_of(mutation)["restarts"], 1)

    def test_a_stopped_owner_loses_its_reservation_and_only_a_pass(self):
        statement = self.reserved("query", self.graph, ALL_OF_P, env={**STEPWISE, "SLUICE_TEST_EXPIRY": "0"})
        self.change(update("P", 1, 7))
        self.step(statement)
        self.assertEqual(self.result_of(statement)["restarts"], 2)
        self.assertEqual(self.values("P"), {0: 11, 1: 17, 2: 10})

    def test_a_cancelled_owner_is_not_waited_for(self):
        statement = self.reserved("query", self.graph, ALL_OF_P)
        os.kill(statement.pid, signal.SIGINT)
        self.step(statement)
        self.assertEqual(self.finish(statement).error["code"], "CANCELLED")
        self.change(update("P", 1, 7))
        self.assertEqual(self.values("P"), {0: 1, 1: 7, 2: 0})

    def kill_after_reserving(self, *words, **variables):
        failpoints = "prepare.after_plan=stop,reservation.after_take=killpool"
        process = self.planned(*words, env={**LASTING, "SLUICE_FAILPOINT": failpoints, **variables})
        self.change(update("P", 0, 1))
        self.step(process)
        self.assertEqual(self.finish(process).code, -signal.SIGKILL)

    def test_a_merge_reserves_the_tables_that_the_source_changed(self):
        self.command("branch", "create", self.graph, "side")
        self.change(update("P", 2, 3), branch="side")
        merge = self.reserved("merge", self.graph, "side")
        self.change(update("Q", 1, 5))
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.assertEqual(self.result_of(merge)["restarts"], 1)
        self.assertEqual((self.values("P"), self.values("Q")), ({0: 1, 1: 0, 2: 3}, {0: 0, 1: 5, 2: 0}))
