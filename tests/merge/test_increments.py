"""A change counts as an increment only if its commit says so. cases/sums.txt has more histories."""

import logging
import os
import random
import uuid

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

ADD = "MATCH (p:P {id: 1}) SET p.n = p.n + 5"
INCREMENTS = [
    "SET p.n = p.n - 2",
    "SET p.n = 1 + p.n + p.id * 2",
    "SET p.n = coalesce(p.n, 0) + $five, p.m = 3",
    "SET p[$name] = p[$name] + 1",
    "CALL apoc.atomic.add(p, 'n', 5) YIELD newValue RETURN newValue",
    "MATCH (q:P) SET q.n = q.n + 1",  # one of them has no value
    "SET p.n = p.n + 1 CREATE (:P {id: $fresh, n: 7})",
    "UNWIND [{n: 2}] AS row MATCH (q:P {id: 2}) SET p.n = p.n + row.n * q.id",
    "WITH p ORDER BY p.n WHERE p.n < 99 WITH p, count(p) AS k SET p.n = p.n + k SET p.n = p.n + k RETURN p.n",
    "WITH p, p.n AS old SET p.n = p.n + $five RETURN old",
]
ASSIGNMENTS = [
    "SET p.n = 15",
    "SET p += {n: 15}",
    "SET p.n = p.n * 2",
    "SET p.n = p.n + p.n",
    "SET p.n = 25 - p.n",
    "SET p.n = p.id + 14",
    "SET p.n = coalesce(p.n, 100) + 1",
    "SET p.n = p.n + 1 SET p.n = 15",
    "SET p.m = coalesce(p.m, 0) + 1, p.n = 15",
    "MATCH (q:P {id: 2}) SET p.n = coalesce(q.n, 0) + 15",
    "SET p.n = p.n + (15 - p.n)",
    "WITH p, p.n AS old SET p.n = p.n - old + 15",
    "WITH p, properties(p) AS old SET p.n = p.n - old[$name] + 15",
    "SET p.m = p.n SET p.n = p.n - p.m + 15",
    "CALL (p) { RETURN 15 - p.n AS rest } CALL (p, rest) { SET p.n = p.n + rest }",
    "SET p.n = p.n + 15 - COLLECT { MATCH (q:P {id: 1}) RETURN q.n }[0]",
    "CALL apoc.cypher.doIt('WITH p, p.n AS old SET p.n = p.n - old + 15', {p: p}) YIELD value RETURN 1",
    "SET p.n = p.n - apoc.any.property(p, 'n')",
]
FIRST_INCREMENTS = [
    "SET p.n = coalesce(p.n, 0) + 5, p.m = 3",
    "ON CREATE SET p.n = 0 SET p.n = p.n + 5",
    "ON CREATE SET p.n = $five ON MATCH SET p.n = p.n + $five",
]
FIRST_ASSIGNMENTS = [
    "SET p.n = 15",
    "ON CREATE SET p.n = 100 SET p.n = p.n + 5",
    "ON CREATE SET p.n = 100 ON MATCH SET p.n = p.n + 5",
]
DERIVED = [
    "SET p.m = p.m * 2 + 30",
    "SET p.m = round(p.m - 30)",
    "SET p.m = coalesce(p.m, 100) - 30",
    "SET p.m = CASE WHEN p.m < 99 THEN p.m + 30 ELSE p.m END",
    "WITH p, p.m - 30 AS rest SET p.m = rest",
    "WITH p, {m: p.m - 30} AS new SET p.m = new.m",
    "SET p += {m: p.m - 30}",
    "SET p = p {.*, m: p['m'] - 30}",
    "SET p.m = p.m - 30 WITH p MATCH (q:P {id: 2}) SET q.m = 0",
    "MERGE (q:P {id: 3}) SET q.m = coalesce(q.m, 100) - 30",
    "SET p.m = apoc.any.property(p, 'm') - 30",
    "SET p.m = apoc.map.get(properties(p), 'm') - 30",
    "CALL apoc.atomic.update(p, 'm', 'n.m - 30') YIELD newValue RETURN 1",
    "CALL apoc.create.setProperty(p, 'm', p.m - 30) YIELD node RETURN 1",
    "CALL apoc.do.when(true, 'SET p.m = rest', '', {p: p, rest: p.m - 30}) YIELD value RETURN 1",
    "CALL apoc.periodic.iterate('MATCH (p:P) RETURN p, p.m - 30 AS v', 'SET p.m = v', {}) YIELD total RETURN 1",
    "SET p.m = p.m - 30, p += {" + ", ".join(f"wide{i}: 1" for i in range(1100)) + "}",
    "SET p.paid = coalesce(p.paid, []) + [30]",
    "SET p.paid = CASE WHEN p.paid IS NULL THEN [30] ELSE p.paid + [30] END",
    "WITH p, coalesce(p.paid, []) || [30] AS paid SET p += {paid: paid}",
    "SET p.due = coalesce(p.due, date('2026-01-01')) + duration('P30D')",
]
STATED = [
    "SET p.m = 30",
    "SET p.m = p.id + 30 RETURN p.m",
    "WITH p WHERE p.m = 0 SET p.m = p.id",
    "SET p += {m: p.id + 30}",
    "UNWIND [{m: 30}] AS row SET p.m = row.m * 2",
    "UNWIND [{m: 30}] AS row SET p += row {.*, o: row.m}",
    "MERGE (q:P {id: 3}) SET q.o = p.id, q.m = p.m",
    "SET p.z = coalesce(p.z, 5)",
    "CALL apoc.create.setProperty(p, 'm', p.id + 30) YIELD node RETURN 1",
    "SET p.name = toUpper(coalesce(p.name, 'ann'))",
]


class Increments(ProgramTest):
    def setUp(self):
        super().setUp()
        logging.getLogger("sluice").setLevel(logging.ERROR)
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.query("CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE")
        self.graph.query("CREATE (:P {id: 1, n: 10, m: 0}), (:P {id: 2})")
        self.graph.set_merge_rules({"n": "sum"})
        self.fresh = 100

    def conflicts(self, source, target="main"):
        try:
            self.graph.merge(source, into=target)
        except sluice.MergeConflict as error:
            self.assertTrue(any("adds only increments" in each.text for each in error.conflicts))
            return True
        return False

    def conflicts_after(self, write):
        sides = [f"{side}{self.fresh}" for side in "ab"]
        for side in sides:
            self.graph.create_branch(side)
            self.fresh += 1
            write(side)
        return self.conflicts(*sides)

    def check_statements(self, start, quiet, doubtful):
        for clause in quiet + doubtful:

            def write(branch, text=f"{start} {clause}"):
                self.graph.query(text, {"five": 5, "name": "n", "fresh": self.fresh}, branch=branch)

            with self.subTest(clause):
                self.assertEqual(self.conflicts_after(write), clause in doubtful)

    def test_stored_rows(self):
        self.check_statements("MATCH (p:P {id: 1})", INCREMENTS, ASSIGNMENTS)

    def test_rows_that_both_sides_create(self):
        self.check_statements("MERGE (p:P {id: 3})", FIRST_INCREMENTS, FIRST_ASSIGNMENTS)

    def needs_a_rule(self, source, target):
        try:
            self.graph.merge(source, into=target, dry_run=True)
        except sluice.MergeConflict:
            return True
        return False

    def test_equal_results_of_a_former_value_are_two_changes(self):
        for number, clause in enumerate(DERIVED + STATED):
            sides = [f"{side}{number}" for side in "ab"]
            for side in sides:
                self.graph.create_branch(side)
                self.graph.query(f"MATCH (p:P {{id: 1}}) {clause}", branch=side)
            with self.subTest(clause[:100]):
                self.assertEqual(self.needs_a_rule(*sides), clause in DERIVED)

    def test_a_transaction_may_write_what_it_has_read(self):
        for read, is_derived in ("p.m", True), ("p", True), ("p.n", False):
            sides = [f"{side}-{read}" for side in "ab"]
            for side in sides:
                self.graph.create_branch(side)
                with self.graph.transaction(branch=side) as transaction:
                    transaction.query(f"MATCH (p:P {{id: 1}}) RETURN {read}")
                    transaction.query("MATCH (p:P {id: 1}) SET p.m = $rest", {"rest": -30})
            with self.subTest(read):
                self.assertEqual(self.needs_a_rule(*sides), is_derived)

    def test_undos_of_different_payments_are_two_changes(self):
        for _ in range(2):
            self.graph.query("MATCH (p:P {id: 1}) SET p.m = p.m - 30")
        for branch, place in ("first", "head~1"), ("last", "head"), ("same", "head"):
            self.graph.create_branch(branch)
            self.done("undo", "G", place, "--rule", "m=sum", "--branch", branch)
        self.assertTrue(self.needs_a_rule("first", "last"))
        self.assertFalse(self.needs_a_rule("same", "last"))
        with self.assertRaises(sluice.MergeConflict):
            self.graph.undo("head~1", branch="first")
        self.graph.undo("head~1", branch="first", rules={"m": "sum"}, allow="sum-doubtful")
        self.assertEqual(list(self.graph.query("MATCH (p:P {id: 1}) RETURN p.m", branch="first")), [(0,)])

    def test_equal_changes_of_which_gc_has_left_nothing(self):
        """On each side, a commit that remains may have stated the value."""
        for side in "ab":
            self.graph.create_branch(side)
            self.graph.create_branch("work", side)
            self.graph.query("MATCH (p:P {id: 1}) SET p.m = p.m - 30", branch="work")
            self.graph.query(f"MATCH (p:P {{id: 2}}) SET p.m = 0, p.{side} = true", branch=side)
            self.graph.merge("work", into=side, delete_source=True)
        self.graph.gc()
        self.assertTrue(self.needs_a_rule("a", "b"))

    def test_a_lineage_remembers_the_use_of_a_former_value(self):
        """Each branch only states its value, so the commits that gc has expired on main decide."""
        self.graph.query("MATCH (p:P) SET p.doubled = 1, p.added = 1, p.stated = 1")
        for name in "doubled", "added", "stated":
            self.graph.create_branch(name)
            self.graph.query(f"MATCH (p:P {{id: 1}}) SET p.{name} = 2", branch=name)
        segment = self.fill_segment()
        self.graph.query("MATCH (p:P {id: 1}) SET p.doubled = p.doubled * 2, p.stated = 2")
        self.graph.query("MATCH (p:P {id: 1}) SET p.added = p.added + 1, p.m = 7")
        self.graph.query("MATCH (p:P {id: 2}) SET p.added = 9")
        self.fill_segment()
        self.graph.optimize(workers=0)
        self.graph.gc(keep=1)
        self.assertFalse(os.path.exists(segment))
        conflicts = [name for name in ("doubled", "added", "stated") if self.needs_a_rule(name, "main")]
        self.assertEqual(conflicts, ["doubled", "added"])

    def test_transactions_under_an_operation_id(self):
        for second, is_doubtful in ("p.m = 1", False), ("p.n = 20", True):

            def write(branch, second=second):
                operation = str(uuid.uuid4())
                for _ in range(2):  # the retry needs the replay data beside the mark
                    with self.graph.transaction(branch=branch, operation=operation) as transaction:
                        transaction.query(ADD)
                        transaction.query(f"MATCH (p:P {{id: 1}}) SET {second}, p.at = datetime()")
                        transaction.query("MATCH (p:P {id: 1}) REMOVE p.at")

            self.assertEqual(self.conflicts_after(write), is_doubtful)

    def fill_segment(self):
        """Returns the path of the next one."""
        log = self.path("G/branches/1/log")
        before = set(os.listdir(log))
        noise = random.Random(len(before))
        while not (added := set(os.listdir(log)) - before):
            self.graph.query("MERGE (f:Filler) SET f.text = $text", {"text": noise.randbytes(16000).hex()})
        return os.path.join(log, added.pop())

    def test_a_lineage_remembers_what_was_assigned(self):
        """gc keeps the segment with the merge bases, and replaces the next by its lineage."""
        for branch in "open", "merged":
            self.graph.create_branch(branch)
            self.graph.query(ADD, branch=branch)
        self.graph.query("MATCH (p:P {id: 1}) SET p.m = p.m + 1", branch="open")
        self.graph.query("MERGE (p:P {id: 3}) SET p.n = coalesce(p.n, 0) + 1", branch="open")
        segment = self.fill_segment()
        self.graph.query(f"{ADD}, p.m = 5")
        self.graph.query("MERGE (p:P {id: 3}) SET p.n = coalesce(p.n, 0) + 1")
        self.graph.merge("merged", delete_source=True)
        self.fill_segment()
        self.graph.optimize(workers=0)
        self.graph.gc(keep=1)
        self.assertFalse(os.path.exists(segment))
        self.done("merge", "G", "open", "--rule", "m=max", "--strict", "--dry-run")
        refused = self.run_program("merge", "G", "open", "--rule", "m=sum", "--dry-run")
        self.assertIn("gc has expired", refused.out + refused.err)

    def test_a_miscounted_counter_casts_no_doubt_on_another(self):
        """Each side discards the shared increment of other rows, so every base is known."""
        self.graph.query("UNWIND range(1000, 2999) AS i CREATE (:P {id: i, n: 0})")
        for branch, rows, amount in ("shared", "true", 1), ("a", "p.id < 2000", 2), ("b", "p.id >= 2000", 2):
            self.graph.create_branch(branch)
            self.graph.query(f"MATCH (p:P) WHERE p.id >= 1000 AND {rows} SET p.n = p.n + {amount}", branch=branch)
        for branch in "ab":
            self.graph.merge("shared", into=branch, rules={"n": "ours"})
        self.graph.merge("b", into="a")
        counts = self.graph.query("MATCH (p:P) WHERE p.id >= 1000 RETURN p.n, count(*)", branch="a")
        self.assertEqual(list(counts), [(2, 2000)])


if __name__ == "__main__":
    main()
