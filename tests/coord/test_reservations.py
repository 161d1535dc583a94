"""Reservations in a directory, and the reads of a merge."""

from coord.reservations import ALL_OF_P, LASTING, ReservationCases, update
from support.program import ProgramTest, main

ONCE = {"SLUICE_FAILPOINT": "prepare.after_plan=stop"}


class InDirectory(ReservationCases, ProgramTest):
    def setUp(self):
        super().setUp()
        self.fill("G")

    def test_a_dead_owner_is_not_waited_for(self):
        self.kill_after_reserving("query", "G", ALL_OF_P)
        self.change(update("P", 1, 7))
        self.assertEqual(self.values("P"), {0: 1, 1: 7, 2: 0})

    def test_a_fenced_graph_says_so_also_behind_a_reservation(self):
        statement = self.reserved("query", "G", ALL_OF_P)
        self.write("G/cache/fenced", "")
        for name in "QP":
            words = "query", "G", f"MATCH (x:{name} {{id: 1}}) SET x.n = 7", "--timeout", "1", "--json"
            error = self.finish(self.start(*words)).error
            self.assertNotIn("holder_operation", error["details"] or {})
            self.assertEqual((error["code"], error["phase"], error["committed"]), ("FENCED", "prepare", False), name)
        self.step(statement)
        self.assertEqual(self.finish(statement).error["code"], "FENCED")

    def test_status_shows_it(self):
        statement = self.reserved("query", "G", ALL_OF_P)
        self.assertIn('"reservation"', self.command("status", "G").out)
        self.result_of(statement)
        self.assertNotIn('"reservation"', self.command("status", "G").out)

    def test_two_owners_that_would_beat_each_other_take_turns(self):
        other = self.planned("query", "G", "MATCH (p:P) WITH sum(p.n) AS s MATCH (q:Q {id: 0}) SET q.n = s + 1",
                             env={**LASTING, **ONCE})
        statement = self.reserved("query", "G", ALL_OF_P)
        self.step(other)
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        self.assertIsNone(other.poll())
        self.assertEqual(self.result_of(statement)["restarts"], 1)
        self.assertIn('"restarts":1', self.finish(other).out.replace(" ", ""))
        self.assertEqual(self.values("Q")[0], 32)

    def test_a_write_whose_reservations_do_not_help_reserves_the_branch(self):
        """Its rival ignores them."""
        statement = self.reserved("query", "G", ALL_OF_P)
        for value in (2, 3):
            self.command(*self.mutation(update("P", 0, value)), env={"SLUICE_NO_RESERVATIONS": "1"})
            self.step(statement)
            self.stopped_process(statement)
        self.must_wait("MATCH (q:Q {id: 1}) SET q.n = 7")
        self.assertEqual(self.result_of(statement)["restarts"], 3)

    def test_an_overwrite_of_another_type_waits_for_a_revert(self):
        self.change(update("P", 2, 3))
        revert = self.reserved("revert", "G", "--to", "2")
        overwrite = self.start("load", "G", "Q=" + self.write("q.csv", "id,n\n8,8\n"), "--mode", "overwrite")
        self.must_wait("MATCH (q:Q {id: 1}) SET q.n = 7")
        self.assertEqual(self.result_of(revert)["restarts"], 1)
        self.assertEqual(self.finish(overwrite).code, 0)
        self.assertEqual((self.values("P"), self.values("Q")), ({0: 0, 1: 0, 2: 0}, {8: 8}))

    def test_a_mutation_that_waits_between_its_plans_commits_on_top(self):
        upsert = {"op": "upsert", "node": "Q", "key": 5, "set": {"n": 1}}
        at_gates = {**LASTING, "SLUICE_FAILPOINT": "gates.after=stop"}
        mutation = self.planned(*self.mutation(update("P", 1, 7), upsert), env=at_gates)
        self.change({"op": "insert", "node": "Q", "set": {"id": 5}})
        statement = self.reserved("query", "G", ALL_OF_P)  # which soon stops waiting for the mutation's gates
        self.step(mutation)
        self.must_wait("MATCH (p:P {id: 2}) SET p.n = 7")
        self.result_of(statement)
        self.assertEqual(self.finish(mutation).code, 0)
        self.assertEqual(self.values("P"), {0: 11, 1: 7, 2: 10})

    def test_a_load_that_lost_to_a_new_schema_stops_only_the_next_one(self):
        load = self.planned("load", "G", "P=" + self.write("p.csv", "id,n\n8,8\n"))
        self.command("load", "G", "Q=" + self.write("q.csv", "id,a\n8,8\n"), "--evolve")
        self.step(load)
        self.stopped_process(load)
        self.change({"op": "insert", "node": "P", "set": {"id": 9}})
        self.must_wait("CREATE INDEX FOR (q:Q) ON (q.n)")
        self.assertEqual(self.result_of(load)["restarts"], 1)

    def test_a_large_delete_fails_only_the_updates_of_its_own_rows(self):
        keys = self.write("keys.csv", "id\n" + "".join(f"{key}\n" for key in range(10, 5000)))
        self.command("load", "G", "P=" + keys)
        kept, deleted = (self.planned(*self.mutation(update("P", key, 7)), env=ONCE) for key in (1, 10))
        self.command("load", "G", "P=" + keys, "--mode", "delete")
        self.assertEqual(self.result_of(kept)["restarts"], 1)
        self.step(deleted)
        self.assertEqual(self.finish(deleted).error["code"], "WRITE_CONFLICT")
        self.assertEqual(self.values("P"), {0: 0, 1: 7, 2: 0})

    def test_a_presumed_conflict_of_an_upsert_does_not_hide_a_real_one(self):
        keys = self.write("keys.csv", "id\n" + "".join(f"{key}\n" for key in range(10, 5000)))
        self.command("load", "G", "Q=" + keys)
        upsert = {"op": "upsert", "node": "Q", "key": 1, "set": {"n": 1}}
        mutation = self.planned(*self.mutation(upsert, update("P", 1, 7)), env=ONCE)
        self.command("load", "G", "Q=" + keys, "--mode", "delete")
        self.change(update("P", 1, 8))
        self.step(mutation)
        self.assertEqual(self.finish(mutation).error["code"], "WRITE_CONFLICT")

    def test_an_optimize_that_has_waited_keeps_its_fold(self):
        for key in (10, 11):
            self.command("load", "G", "P=" + self.write("p.csv", f"id\n{key}\n"))
            self.command("optimize", "G")
        statement = self.planned("query", "G", ALL_OF_P)
        self.command("load", "G", "P=" + self.write("p.csv", "id\n12\n"))
        self.step(statement)
        self.stopped_process(statement)
        optimize = self.waiting("optimize", "G", "P", failpoint="prepare.after_plan")
        self.must_wait("MATCH (p:P {id: 1}) SET p.n = 7")
        statement.kill()
        self.finish(statement)
        self.assertIsNotNone(self.finish(optimize).document["commit"])
        self.assertIsNone(self.command("optimize", "G", "P").document["commit"])

    def merge_beside(self, theirs, *rival):
        self.command("branch", "create", "G", "side")
        self.change(theirs, branch="side")
        merge = self.planned("merge", "G", "side", env=ONCE)
        self.command(*rival)
        self.step(merge)
        return self.finish(merge).lines[-1]

    def test_a_commit_to_another_type_turns_a_fast_forward_into_a_merge(self):
        result = self.merge_beside(update("P", 2, 3), *self.mutation(update("Q", 1, 5)))
        self.assertEqual((result["outcome"], result["restarts"]), ("merged", 0))
        self.assertEqual((self.values("P")[2], self.values("Q")[1]), (3, 5))
        self.assertEqual(self.command("merge", "G", "side").document["outcome"], "up-to-date")

    def test_a_merge_restarts_after_another_merge(self):
        self.command("branch", "create", "G", "other")
        self.change(update("Q", 1, 5), branch="other")
        self.assertEqual(self.merge_beside(update("P", 2, 3), "merge", "G", "other")["restarts"], 1)

    def test_a_merged_edge_keeps_its_endpoint(self):
        result = self.merge_beside({"op": "insert", "edge": "E", "from": 1, "to": 2},
                                   *self.mutation({"op": "delete", "node": "P", "key": 2}))
        self.assertIn("MERGE_CONFLICT", str(result))

    def test_a_merged_deletion_sees_a_new_edge(self):
        result = self.merge_beside({"op": "delete", "node": "P", "key": 2},
                                   *self.mutation({"op": "insert", "edge": "E", "from": 1, "to": 2}))
        self.assertIn("MERGE_CONFLICT", str(result))

    def test_a_merged_deletion_sees_replaced_edges(self):
        result = self.merge_beside({"op": "delete", "node": "P", "key": 2},
                                   "load", "G", "E=" + self.write("e.csv", "from,to\n1,2\n"), "--mode", "overwrite")
        self.assertIn("MERGE_CONFLICT", str(result))


if __name__ == "__main__":
    main()
