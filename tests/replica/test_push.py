#!/usr/bin/env python3
"""Writable clones of a directory: fetch, pull, push and remote, and what they refuse."""

import json
import shutil
import signal

from replica.replicas import ReplicaTest
from support.program import main

INCREMENT = "MATCH (p:P {id: 1}) SET p.n = p.n + 1"
EDGE = "MATCH (p:P {id: 1}) CREATE (p)-[:K {w: %d}]->(p)"


class Pushes(ReplicaTest):
    def setUp(self) -> None:
        super().setUp()
        self.make_origin()
        self.done("query", "G", "MATCH (p:P {id: 1}) SET p.n = 0")

    def clone(self, *names: str) -> None:
        for name in names:
            self.done("clone", "G", name)

    def value(self, graph: str, text: str = "MATCH (p:P {id: 1}) RETURN p.n AS v") -> object:
        return self.done("query", graph, text, "--json").document["v"]

    def lead(self, clone: str) -> tuple[int, int]:
        link = self.done("remote", clone, "--json").document
        return link["ahead"], link["behind"]

    def apply(self, graph: str, old: str, new: str) -> None:
        text = json.dumps(self.done("schema", "show", graph).document)
        self.assertIn(old, text)
        self.done("schema", "apply", graph, self.write("next.json", text.replace(old, new, 1)), "--allow-data-loss")

    def test_a_push_is_one_commit_and_needs_a_pull_first(self) -> None:
        self.clone("A", "B")
        self.insert(1000, "a", "-m", "first", graph="A")
        self.done("load", "A", self.people(range(2000, 9000)), "-m", "second")
        self.insert(1001, graph="B")
        self.assertEqual((self.lead("A"), self.push("A", "--dry-run")["commits"]), ((2, 0), 2))
        before = self.log("G")
        pushed = self.push()
        self.assertEqual((pushed["commits"], pushed["inserted"]), (2, 7001))
        (commit, *rest) = self.log("G")
        self.assertEqual((commit[0], commit[4], rest), (pushed["origin_commit"], "first; second", before))
        self.assertEqual((self.state("A"), self.lead("A"), self.lead("B")), (self.state("G"), (0, 0), (1, 1)))
        self.assertEqual(self.done("push", "A").out, "nothing to push\n")
        refusal = self.run_program("push", "B")
        self.assertEqual((refusal.code, "sluice pull" in refusal.err, len(self.log("G"))), (3, True, len(before) + 1))
        self.assertEqual(self.push("B", "--merge")["inserted"], 1)
        self.assertEqual(self.done("fetch", "A", "--json").document["commits"], 1)
        self.assertEqual((self.lead("A"), self.pull("A")["inserted"]), ((0, 1), 1))
        self.assertEqual([self.state(graph) for graph in "AB"], [self.state("G")] * 2)
        self.assertLess(max(json.loads(row)["_row_id"] for row in self.state("G")["P"]), 2**53)
        self.assertEqual(self.branches(), ["main"])
        for graph in "GAB":
            self.clean(graph)

    def test_a_push_sends_only_what_has_changed_and_uses_no_block_of_row_ids(self) -> None:
        self.clone("A")
        self.done("load", "A", self.people(range(1000, 3000)))
        self.push()
        self.done("optimize", "G")
        self.insert(5000, graph="A")
        self.assertLess(self.push()["bytes"], 1000)
        self.done("branch", "create", "G", "second")
        self.insert(6000, "x", "--branch", "second")
        row = self.done(
            "scan", "G", "P", "--branch", "second", "--where", "id = 6000", "--columns", "_row_id", "--json"
        )
        self.assertEqual(row.document["_row_id"], 2 << 40)

    def test_only_a_fetch_writes_the_tracking_branch(self) -> None:
        self.clone("A")
        for words in (
            ("query", "A", "CREATE (:Q)", "--branch", "origin/main"),
            ("branch", "delete", "A", "origin/main"),
            ("merge", "A", "origin/main", "--delete-source"),
            ("push", "A", "--branch", "origin/main"),
        ):
            self.assertEqual(self.failure(*words)["code"], "PERMISSION", words)
        self.done("clone", "G", "R", "--replica")
        self.assertEqual(self.failure("push", "R")["code"], "PERMISSION")
        for words in ("pull", "A", "--follow"), ("pull", "R", "--keep-apart"), ("remote", "A", "--expiry", "origin"):
            self.assertEqual(self.failure(*words)["code"], "USAGE", words)
        self.done("remote", "A", "--detach")
        self.done("branch", "delete", "A", "origin/main")

    def test_a_conflict_changes_nothing_and_ours_is_the_clone(self) -> None:
        self.clone("A")
        for graph in "GA":
            self.done("query", graph, f"MATCH (p:P {{id: 2}}) SET p.name = '{graph}'")
        before = self.log("G"), self.log("A")
        for words in ("pull", "A"), ("push", "A", "--merge"):
            refusal = self.run_program(*words)
            self.assertEqual((refusal.code, "of origin/main" in refusal.out), (3, True), refusal.err)
        self.assertEqual((self.log("G"), self.log("A")), before)
        self.push("A", "--merge", "--on-conflict", "ours")
        self.assertEqual(self.value("G", "MATCH (p:P {id: 2}) RETURN p.name AS v"), "A")

    def test_equal_increments_are_a_conflict_until_the_origin_stores_a_rule(self) -> None:
        self.clone("A", "B")
        for graph in "GA":
            self.done("query", graph, INCREMENT)
        self.assertEqual(self.failure("pull", "A")["code"], "MERGE_CONFLICT")
        self.done("schema", "apply", "G", "--merge-rule", "n=sum")
        for _ in range(2):
            for clone in "AB":
                self.done("query", clone, INCREMENT)
                self.push(clone, "--merge")
        self.assertEqual(self.value("G"), 6)
        self.done("query", "A", "MATCH (p:P {id: 1}) SET p.n = 100")
        self.push("A", "--merge", "--on-conflict", "ours")
        self.done("query", "B", INCREMENT)
        self.assertEqual(self.failure("pull", "B")["code"], "MERGE_CONFLICT")  # an assignment is no increment

    def test_the_origin_merges_a_concurrent_write(self) -> None:
        self.done("schema", "apply", "G", "--merge-rule", "n=sum")
        self.clone("A")
        for statement, code in (INCREMENT, 0), ("MATCH (p:P {id: 1}) DELETE p", 3):
            self.done("query", "A", INCREMENT)
            pushing = self.start("push", "A", env={"SLUICE_FAILPOINT": "push.after_checkpoint=stop@1"})
            self.stopped_process(pushing)
            self.done("query", "G", statement)
            pushing.send_signal(signal.SIGCONT)
            result = self.finish(pushing)
            self.assertEqual((result.code, self.branches()), (code, ["main"]), result.err)
            self.assertEqual(self.value("A"), 3 if code else 2)
        self.assertIn("sluice pull", result.err)
        self.assertEqual(self.done("checkpoint", "list", "A", "--json").lines, [])

    def test_the_merge_after_a_push_counts_only_the_rows_of_others(self) -> None:
        self.clone("A")
        for first, others in (2000, 0), (20000, 1):
            self.done("load", "A", self.people(range(first, first + 7000)))
            pushing = self.start("push", "A", env={"SLUICE_FAILPOINT": "push.after_checkpoint=stop@1"})
            self.stopped_process(pushing)
            if others:
                self.insert(1000)
            pushing.send_signal(signal.SIGCONT)
            self.assertEqual(self.finish(pushing).code, 0)
            merge = self.done("log", "A", "--json").lines[0]
            self.assertEqual((merge["kind"], merge["inserted"], merge["updated"]), ("merge", others, 0))
            self.assertEqual(self.state("A"), self.state("G"))

    def test_two_syncs_that_meet_at_the_origin_double_no_edge(self) -> None:
        self.clone("A", "B")
        for clone in "AB":
            self.done("load", clone, "K=" + self.write("k.csv", "from,to,w\n1,2,3\n2,3,4\n"), "--mode", "sync")
        self.run_program("push", "A", env={"SLUICE_FAILPOINT": "push.after_checkpoint=kill@1"})
        self.push("B")
        self.push("A", "--merge")  # which first repeats the push that lacks B's
        self.assertEqual([self.done("count", graph, "--json").document["K"] for graph in "GA"], [2, 2])

    def test_a_copy_of_a_clone_is_refused_once_the_other_has_pushed(self) -> None:
        self.clone("A")
        self.done("query", "A", EDGE % 1)
        self.insert(999, graph="A")
        shutil.copytree(self.path("A"), self.path("copy"))
        self.insert(1000, graph="A")
        self.insert(1001, graph="copy")
        pushing = self.start("push", "copy", env={"SLUICE_FAILPOINT": "push.after_checkpoint=stop@1"})
        self.stopped_process(pushing)
        self.push()
        before = self.log("G")
        pushing.send_signal(signal.SIGCONT)
        refusals = [self.finish(pushing), self.run_program("push", "copy", "--merge"), self.run_program("pull", "copy")]
        self.assertEqual(self.log("G"), before)
        self.insert(2000)
        self.done("gc", "G", "--keep", "1")
        for refusal in *refusals, self.run_program("pull", "copy"):
            self.assertRegex(refusal.err, r"(?s)another copy .*KEY_CONFLICT.*clone the origin again")

    def test_a_missing_origin_is_no_reason_to_create_the_clone_again(self) -> None:
        self.clone("A")
        shutil.move(self.path("G"), self.path("moved"))
        self.assertIn("set-url", self.refused(8, "pull", "A").err)

    def test_a_colliding_row_id_is_refused(self) -> None:
        same_block = {"SLUICE_TEST_ROW_BLOCK": "7"}
        for number, (type_name, rows) in enumerate((("P", "id,name\n%d,x\n"), ("K", "from,to,w\n1,1,%d\n"))):
            clones = f"A{number}", f"B{number}"
            self.clone(*clones)
            for key, clone in enumerate(clones, 1000):
                self.done("load", clone, f"{type_name}=" + self.write("rows.csv", rows % key), env=same_block)
            self.push(clones[0])
            for words in ("pull", clones[1]), ("push", clones[1], "--merge"):
                self.assertIn("one row id to different rows", self.failure(*words)["message"])
        self.clone("late")
        self.done("load", "late", self.people([1002]), env=same_block)
        before = self.log("G")
        self.assertIn("one row id to different rows", self.failure("push", "late")["message"])
        self.assertEqual(self.log("G"), before)

    def test_the_origins_twin_keeps_its_id(self) -> None:
        self.clone("A")
        for graph in "GA":
            self.done("query", graph, f"MERGE (t:Tag {{name: 'one'}}) SET t.of{graph} = true")
        before = self.value("G", "MATCH (t:Tag) RETURN elementId(t) AS v")
        self.push("A", "--merge")
        found = self.value("G", "MATCH (t:Tag) RETURN collect([elementId(t), t.ofA, t.ofG]) AS v")
        self.assertEqual(found, [[before, True, True]])

    def test_both_sides_may_restore_one_row(self) -> None:
        self.done("query", "G", EDGE % 1)
        self.done("query", "G", "MATCH (p:P {id: 1}) DETACH DELETE p")
        self.clone("A", "B")
        for clone in "AB":
            self.done("undo", clone, "head")
            self.push(clone, "--merge", "--on-conflict", "ours")
        self.assertEqual(self.done("count", "G", "--json").document, {"P": 300, "K": 1})

    def test_changes_of_the_schema_travel_under_ids_of_their_own(self) -> None:
        self.clone("A")
        self.apply("G", '"name":', '"age": "int64?", "name":')
        self.apply("A", '"name":', '"salary": {"type": "int64", "default": 5}, "name":')
        self.apply(
            "A", '"nodes": {', '"nodes": {"Room": {"properties": {"size": "list<decimal(5,2)>", "doc": "json"}}, '
        )
        self.done("load", "A", "Room=" + self.write("r.jsonl", '{"size": [1.5], "doc": {"a": [1]}}\n'))
        self.assertLess(self.push("A", "--merge")["bytes"], 5000)
        self.assertEqual(self.state("G"), self.state("A"))
        self.apply("A", '"n": "int64?"', '"n": "string?"')
        self.push()
        self.assertEqual(self.state("G"), self.state("A"))
        self.done("backup", "G", "copy")
        self.clean("copy")

    def test_a_property_that_comes_back_has_the_values_of_the_clone(self) -> None:
        self.clone("A")
        self.apply("G", '"n": "int64?"', '"other": "int64?"')
        self.done("query", "A", "MATCH (p:P {id: 2}) SET p.n = 7")
        self.done("pull", "A", "--on-conflict", "theirs", "--no-strict")
        self.push()
        self.done("revert", "A", "--to", self.log("A")[-4][0])
        self.push()
        self.assertEqual(self.state("G"), self.state("A"))
        self.assertEqual(self.value("G", "MATCH (p:P) RETURN sum(p.n) AS v"), 7)

    def test_so_has_one_that_a_pull_has_revived(self) -> None:
        self.done("query", "G", "MATCH (p:P {id: 3}) SET p.grown = 5")
        self.clone("A")
        self.done("undo", "G", "head")
        self.done("query", "A", "MATCH (p:P {id: 2}) SET p.grown = 7")
        self.push("A", "--merge", "--no-strict")
        self.assertEqual(self.state("G"), self.state("A"))
        self.assertEqual(self.value("G", "MATCH (p:P) RETURN sum(p.grown) AS v"), 7)

    def test_a_push_is_recognized_after_the_origin_has_expired_it(self) -> None:
        self.done("schema", "apply", "G", "--merge-rule", "n=sum")
        self.clone("A")
        self.done("query", "A", INCREMENT)
        killed = self.run_program("push", "A", env={"SLUICE_FAILPOINT": "push.after_response=kill@1"})
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.done("query", "G", INCREMENT)
        self.done("optimize", "G", "--purge")
        self.done("gc", "G", "--keep", "1", "--drop-metadata")
        self.done("gc", "A", "--keep", "1")
        self.assertTrue(self.pull("A")["skipped_history"])
        self.assertEqual((self.value("A"), self.push()["commits"], self.value("G")), (2, 0, 2))

    def test_another_branch_of_the_clone_can_be_pushed(self) -> None:
        self.clone("A")
        self.done("branch", "create", "A", "work")
        self.insert(1000, "x", "--branch", "work", graph="A")
        self.assertEqual((self.push()["commits"], self.push("A", "--branch", "work")["commits"]), (0, 1))
        self.done("branch", "delete", "A", "work")
        self.done("gc", "A", "--keep", "1")
        self.pull("A")
        self.assertEqual(self.state("A"), self.state("G"))


if __name__ == "__main__":
    main()
