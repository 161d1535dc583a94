"""undo: what it does with each kind of commit. test_undo_model.py has random histories of plain writes."""

import copy
import os
import signal
import subprocess

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {
        "P": {"key": "id", "properties": {"id": "int64", "name": "string", "n": "int32?"}, "unique": [["name"]]},
        "N": {"properties": {"t": "string"}},
    },
    "edges": {"L": {"from": "P", "to": "P", "properties": {"w": "int32?"}}},
}


def changed(**properties):
    schema = copy.deepcopy(SCHEMA)
    own = {**schema["nodes"]["P"]["properties"], **properties}
    schema["nodes"]["P"]["properties"] = {name: kind for name, kind in own.items() if kind}
    return schema


class UndoTest(ProgramTest):
    schema = SCHEMA

    def setUp(self):
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), self.schema))
        self.addCleanup(self.graph.verify)

    def run_statement(self, statement, branch=None):
        return self.graph.query(statement, branch=branch).receipt.commit

    def values(self, statement):
        return sorted((row[0] if len(row) == 1 else tuple(row) for row in self.graph.query(statement)), key=repr)

    def conflicts(self, commit, **options):
        head = self.graph.log(limit=1)
        with self.assertRaises(sluice.MergeConflict) as caught:
            self.graph.undo(commit, **options)
        self.assertEqual(self.graph.log(limit=1), head)
        return [each.kind for each in caught.exception.conflicts]

    def csv(self, name, rows, *words):
        return self.load(f"{name}=" + self.write("rows.csv", rows.replace(" ", "\n") + "\n"), *words)["commit"]["id"]


class Declared(UndoTest):
    def setUp(self):
        super().setUp()
        self.csv("P", "id,name,n 1,a,1 2,b,2")
        self.before = self.graph.schema()

    def set(self, key, assignment, branch=None):
        return self.run_statement(f"MATCH (p:P {{id: {key}}}) SET p.{assignment}", branch)

    def numbers(self):
        return dict(self.values("MATCH (p:P) RETURN p.id, p.n"))

    def test_the_command(self):
        bad, later = self.run_statement("MATCH (p:P) SET p.n = 0"), self.set(2, "n = 9")
        refused = self.refused(3, "undo", "G", "head~1")
        self.assertIn("property n: a later commit has changed it again\n", refused.out)
        self.assertIn(f"(theirs) 2, after it 0, now (ours) 9\n  last written by commit {later}\n", refused.out)
        (conflict,) = self.refused(3, "undo", "G", bad, "--json", "--dry-run").lines[0]["conflicts"]
        self.assertEqual(conflict["values"], {"base": 0, "ours": 9, "theirs": 2})
        words = ("undo", "G", "head~1", "--on-conflict", "ours-value")
        self.assertIn(" ".join(words[-2:]), refused.err)
        self.assertIn("would insert 0, update 1, delete 0", self.done(*words, "--dry-run").out)
        self.assertIn("READ_SET_CHANGED", self.refused(3, *words, "--if-head", bad).err)
        self.assertEqual(self.numbers(), {1: 0, 2: 9})
        words += ("--if-head", later, "--op-id", "once", "--message", "oops")
        self.assertIn(f"undid commit {bad}: inserted 0, updated 1, deleted 0\n", self.done(*words).out)
        self.assertIn(f"done before: undid commit {bad}", self.done(*words).out)
        self.assertEqual(self.numbers(), {1: 1, 2: 9})
        head = self.graph.log()[0]
        self.assertEqual((head.kind, head.message, head.parents), ("revert", "oops", (later,)))
        update, _ = self.done("changes", "G", "--since", later).lines
        self.assertEqual((update["before"], update["after"]), ({"n": 0}, {"n": 1}))
        self.assertIn("nothing to do", self.done("undo", "G", bad, "--on-conflict", "ours").out)

    def test_commits_that_cannot_be_undone(self):
        self.graph.create_branch("side")
        foreign = self.set(1, "n = 5", "side")
        bad = self.set(2, "n = 5")
        for place, text in ((1, "first commit"), (foreign, "no commit"), ("side~0", "not in the history")):
            self.assertIn(text, self.refused(8, "undo", "G", str(place)).err)
        self.graph.delete_branch("side")
        self.graph.gc(keep=1)
        self.assertIn("needs the state before the commit", self.refused(8, "undo", "G", bad).err)
        self.assertIn("expired", self.refused(8, "undo", "G", "2").err)

    def test_an_optimize_is_passed_over_once_even_for_a_retry(self):
        self.set(1, "n = 5")
        self.graph.optimize()
        optimized = self.graph.log()[0].commit
        self.assertIn("of the kind optimize", self.refused(2, "undo", "G", optimized).err)
        first = self.graph.undo("head", operation="once")
        self.set(2, "n = 6")
        self.assertEqual(self.graph.undo("head", operation="once").commit, first.commit)
        self.assertEqual(self.numbers(), {1: 1, 2: 6})

    def test_a_merge_and_a_commit_that_it_brought(self):
        self.graph.create_branch("side")
        first = self.set(1, "n = 5", "side")
        self.set(2, "n = 6", "side")
        merge = self.graph.merge("side").receipt.commit
        self.graph.undo(first, memory="256M")
        self.assertEqual(self.numbers(), {1: 1, 2: 6})
        undo = self.graph.undo(merge).commit
        self.assertEqual((self.graph.merge("side").outcome, self.numbers()), ("up-to-date", {1: 1, 2: 2}))
        self.assertEqual(self.graph.log()[0].message, "undo " + merge)
        self.graph.undo(undo)
        self.assertEqual(self.numbers(), {1: 1, 2: 6})

    def test_a_sum_loses_the_change_once(self):
        self.set(2, "n = null")
        bad = self.run_statement("MATCH (p:P) SET p.n = coalesce(p.n, 0) + 5")
        self.run_statement("MATCH (p:P) SET p.n = p.n + 1")
        self.assertIn("pass --rule n=ours or", self.refused(3, "undo", "G", bad).out)
        self.assertIn("no such property", self.refused(2, "undo", "G", "head", "--rule", "m=sum").err)
        self.assertIn("rules settled 2 values", self.done("undo", "G", bad, "--rule", "n=sum", "-m", "oops").out)
        undo = self.graph.log()[0].commit
        self.graph.set_merge_rules({"n": "sum"})
        self.assertIn(f"commit {undo} has already undone it", self.done("undo", "G", bad).err)
        self.assertEqual(self.numbers(), {1: 2, 2: 1})
        self.graph.undo(undo, rules={"P.n": "sum"}, allow="sum-doubtful")
        self.assertEqual(self.numbers(), {1: 7, 2: 6})
        self.graph.undo(bad, allow="sum-doubtful")
        self.assertEqual(self.numbers(), {1: 2, 2: 1})
        self.graph.revert("head~1")
        self.graph.undo(bad, allow="sum-doubtful")
        self.assertEqual(self.numbers(), {1: 2, 2: 1})

    def miscount(self):
        """The counter 1 gets 5 too many, and later rightly 1 more."""
        self.graph.set_merge_rules({"n": "sum"})
        bad = self.set(1, "n = p.n + 5")
        self.set(1, "n = p.n + 1")
        return bad

    def test_two_branches_undo_one_commit(self):
        bad, renamed = self.miscount(), self.set(2, "name = 'z'")
        self.graph.create_branch("side")
        for branch in ("main", "side"):
            self.graph.undo(renamed, branch=branch)
            self.set(2, "n = p.n + 10", branch)
        self.graph.merge("side", dry_run=True)  # those undos changed no counter
        ours, theirs = (self.graph.undo(bad, branch=branch, message="oops").commit for branch in ("main", "side"))
        refused = self.refused(3, "merge", "G", "side", "--allow", "sum-doubtful")
        self.assertRegex(refused.out, f"undone {bad}.*\n.*{ours} of main\n.*{theirs} of side")
        self.assertIn("undo one of the two", refused.err)
        self.graph.merge("side", rules={"n": "max"}, dry_run=True)
        self.graph.undo(ours)
        self.graph.merge("side", allow="sum-doubtful")
        self.graph.undo(bad, allow="sum-doubtful")
        self.assertEqual(self.numbers(), {1: 2, 2: 22})

    def test_branches_from_before_and_after_a_miscount(self):
        self.graph.create_branch("before")
        bad = self.miscount()
        self.graph.create_branch("after")
        self.graph.undo(bad)
        for branch in ("before", "after"):
            self.set(1, "n = p.n + 10", branch)
            self.graph.merge(branch)
        self.assertEqual(self.numbers(), {1: 22, 2: 2})

    def test_a_recovered_undo_is_not_repeated(self):
        bad = self.miscount()
        self.finish(self.start("undo", "G", bad, "-m", "oops", env={"SLUICE_FAILPOINT": "arm.after=kill"}))
        self.done("recover", "G")
        self.assertEqual(self.graph.log()[0].message, "oops")
        self.assertIn("has already undone it", self.done("undo", "G", bad).err)
        self.assertEqual(self.numbers(), {1: 2, 2: 2})

    def test_a_commit_made_for_its_receipt_undoes_nothing(self):
        bad = self.miscount()
        self.assertEqual(self.graph.undo("head~1", rules={"n": "ours"}, operation="a").updated, 0)
        self.assertEqual(self.graph.undo(bad).updated, 1)
        self.assertEqual(self.graph.revert("head~0", operation="b").updated, 0)
        self.assertIsNone(self.graph.undo(bad).commit)
        self.assertEqual(self.numbers(), {1: 2, 2: 2})

    def test_a_stored_rule_never_discards_a_later_value(self):
        bad = self.run_statement("MATCH (p:P) SET p.n = 50, p.name = p.name + '!'")
        self.set(1, "n = 60")
        for rule in ("theirs", "min"):
            self.graph.set_merge_rules({"n": rule})
            self.assertEqual(self.conflicts(bad), ["divergent-update"])
        for rule, options, expected in (
            ("max", {}, 60),
            ("ours", {}, 60),
            ("theirs", {"on_conflict": "ours-value"}, 60),
            ("theirs", {"on_conflict": "theirs"}, 1),
            ("max", {"rules": {"P.n": "min"}}, 1),
        ):
            self.graph.set_merge_rules({"n": rule})
            self.graph.undo(bad, **options)
            self.assertEqual(self.values("MATCH (p:P) RETURN p.name, p.n"), [("a", expected), ("b", 2)], rule)
            self.graph.revert("head~1")

    def test_a_commit_inside_a_group(self):
        rows = [{"op": "insert", "node": "P", "set": {"id": key, "name": str(key)}} for key in (3, 4, 5)]
        files = [self.write(f"{i}.jsonl", row) for i, row in enumerate(rows)]
        group = os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", "test_group")
        subprocess.run([group, "--mutate", "G", *files], cwd=self.folder, check=True, capture_output=True)
        self.assertEqual(len({each.generation for each in self.graph.log(limit=3)}), 1)
        self.graph.undo("head~1")
        self.assertEqual(list(self.numbers()), [1, 2, 3, 5])

    def test_constraints(self):
        added, renamed = self.run_statement("CREATE (:P {id: 3, name: 'c'})"), self.set(1, "name = 'z'")
        edge = self.run_statement("MATCH (a:P {id: 2}), (c:P {id: 3}) CREATE (a)-[:L]->(c)")
        self.set(2, "name = 'a'")
        self.assertEqual(self.conflicts(added, on_conflict="theirs"), ["orphan-edge"])
        self.assertEqual(self.conflicts(renamed, on_conflict="theirs", workers=2, memory="256M"), ["unique"])
        self.graph.undo(edge)
        self.assertEqual(self.graph.undo(added).deleted, 1)

    def test_syncs_of_rows_without_a_key(self):
        sync = ("--mode", "sync")
        for name, header, (a, b, c) in (("L", "from,to", ("1,1", "1,2", "2,1")), ("N", "t", "abc")):
            self.csv(name, f"{header} {a} {b}")
            for mode in ("sync", "overwrite"):
                bad = self.csv(name, f"{header} {a}", "--mode", mode)
                self.csv(name, f"{header} {a} {b}", *sync)
                self.assertIsNone(self.graph.undo(bad).commit, (name, mode))
            bad = self.csv(name, f"{header} {a} {c}", *sync)
            self.set(1, "n = p.n + 1")
            self.assertEqual(self.graph.undo(bad)[5:8], (1, 0, 1))
        self.assertEqual(self.values("MATCH (a)-->(b) RETURN a.id, b.id"), [(1, 1), (1, 2)])
        self.assertEqual(self.values("MATCH (n:N) RETURN n.t"), ["a", "b"])

    def test_replaced_edges_that_are_already_restored(self):
        weights = "MATCH ()-[e]->() RETURN e.w"
        good = self.csv("L", "from,to,w 1,2,5 1,2,5 1,2,7 1,2,3 2,1,1")
        for mode in ("sync", "overwrite"):
            for restore in (self.graph.undo, lambda _: self.done("revert", "G", "--to", good)):
                bad = self.csv("L", "from,to,w 1,2,6 1,2,5 1,2,7 2,1,2", "--mode", mode)
                restore(bad)
                self.assertIsNone(self.graph.undo(bad).commit, mode)
                self.assertIsNone(self.graph.undo(bad, on_conflict="theirs").commit, mode)
                self.assertEqual(self.values(weights), [1, 3, 5, 5, 7])
        for change in ("SET e.w = 4", "DELETE e"):
            self.run_statement("MATCH ()-[e {w: 3}]->() " + change)
            self.assertEqual(self.conflicts(bad), ["divergent-replace"])
            self.graph.undo(bad, on_conflict="theirs")
            self.assertEqual(self.values(weights), [1, 3, 5, 5, 7])
        self.csv("L", "from,to,w 1,2,9")
        self.assertIsNone(self.graph.undo(bad).commit)

    def test_the_record_of_an_import(self):
        self.done("import", "G", "Shop=" + self.write("shop.csv", "id,owner\n7,1\n"), "--link", "Shop.owner=P")
        recorded = self.done("imports", "show", "G").out
        self.assertIn("owner", recorded)
        self.set(1, "n = 5")
        self.graph.undo("head~1", message="oops")
        self.assertEqual(self.graph.schema(), self.before)
        self.assertNotIn("owner", self.done("imports", "show", "G").out)
        self.graph.undo("head")
        self.done("imports", "forget", "G", "Shop.owner")
        self.graph.undo("head")
        self.assertEqual(self.done("imports", "show", "G").out, recorded)

    def test_a_link_that_a_later_night_has_changed_again(self):
        def night(owner, *words):
            self.done("import", "G", "Shop=" + self.write("shop.csv", f"id,owner\n7,{owner}\n"), *words)

        again, owners = ("--as-before", "--mode", "sync"), "MATCH (s:Shop)-->(p) RETURN s.owner, p.id"
        self.csv("P", "id,name 3,c")
        night(1, "--link", "Shop.owner=P")
        night(2, *again)
        self.assertEqual(self.done("undo", "G", "head").err, "")
        self.assertEqual(self.values(owners), [(1, 1)])
        night(2, *again)
        night(3, *again)
        self.assertEqual(self.done("undo", "G", "head~1", "--on-conflict", "ours-value").err, "")
        self.assertEqual(self.values(owners), [(3, 3)])

    def evolve(self):
        return self.csv("P", "id,name,n,x 1,a,5000000000,new 3,,3,", "--mode", "upsert", "--evolve")

    def test_growth_goes_with_the_newest_commit(self):
        self.graph.undo(self.evolve())
        self.assertEqual((self.graph.schema(), self.numbers()), (self.before, {1: 1, 2: 2}))
        self.graph.undo("head")
        self.assertEqual(self.values("MATCH (p:P {id: 1}) RETURN p.x, p.n"), [("new", 5000000000)])
        self.graph.undo("head")
        self.csv("P", "id,name,x 4,d,again", "--evolve")
        self.assertEqual(self.values("MATCH (p:P) WHERE p.x IS NOT NULL RETURN p.x"), ["again"])

    def test_growth_that_no_later_commit_uses(self):
        bad = self.evolve()
        self.set(2, "n = 7")
        self.assertRegex(self.done("undo", "G", bad).err, "schema stays, because later commits may need it: P.n")
        self.assertEqual(*(each["nodes"]["P"]["properties"] for each in (self.graph.schema(), changed(n="int64?"))))
        self.assertEqual(self.numbers(), {1: 1, 2: 7})

    def test_growth_that_a_later_commit_uses(self):
        bad = self.evolve()
        grown = self.graph.schema()
        self.graph.create_branch("nulls")
        self.set(2, "x = 'mine'")
        self.set(2, "name = null", "nulls")
        self.assertIn("P.x", self.done("undo", "G", bad, "--on-conflict", "theirs").err)
        self.assertEqual(self.values("MATCH (p:P) RETURN p.n, p.x"), [(1, None), (2, "mine")])
        with self.assertLogs("sluice.merge"):
            self.assertEqual(self.graph.undo(bad, branch="nulls").deleted, 1)
        self.assertEqual([self.graph.schema(branch=branch) for branch in ("main", "nulls")], [grown] * 2)

    def test_changes_of_the_schema(self):
        without_edges = {**SCHEMA, "edges": {}}
        renamed = changed(n=None, m={"type": "int32?", "renamed_from": "n"})
        self.csv("L", "from,to 1,2")
        schemas = (changed(x="date?"), changed(n=None), changed(n="string?"), renamed, without_edges)
        for number, schema in enumerate(schemas):
            for later in (0, 1):
                with self.subTest(number=number, later=later):
                    bad = self.graph.apply_schema(schema, allow_data_loss=True).commit
                    if later:
                        self.run_statement("CREATE (:N {t: 'later'})")
                    self.graph.undo(bad)
                    self.assertEqual((self.graph.schema(), self.numbers()), (self.before, {1: 1, 2: 2}))
                    self.assertEqual((self.graph.count("L"), self.graph.count("N")), (1, number + later))
        bad = self.graph.apply_schema(changed(x="int64?")).commit
        self.set(1, "x = 1")
        self.assertEqual(self.conflicts(bad), ["schema"])

    def test_a_large_commit_in_workers(self):
        rows = " ".join(f"{key},p{key},{key}" for key in range(3, 3000))
        self.csv("P", "id,name,n " + rows)
        self.csv("N", "t a b")
        self.write("n.csv", "t,u\nc,1\n")
        bad = self.csv("P", "id,name,n 1,a,0 2,b,2", "N=n.csv", "--mode", "sync", "--evolve", "--max-deleted=100%")
        self.run_statement("CREATE (:N {t: 'd', u: 2})")
        self.graph.optimize()
        env = {"SLUICE_TEST_BULK": "1"}
        self.done("undo", "G", bad, "--workers", "2", env=env)
        self.graph.gc(keep=1)
        self.assertEqual(self.numbers(), {key: key for key in range(1, 3000)})
        self.assertEqual(self.values("MATCH (n:N) RETURN n.t, n.u"), [("a", None), ("b", None), ("d", 2)])

    def interrupt_undo(self, meanwhile, *words):
        process = self.start("undo", "G", *words, "--json", env={"SLUICE_FAILPOINT": "prepare.after_pin=stop"})
        pid = self.stopped_process(process)
        try:
            meanwhile()
        finally:
            os.kill(pid, signal.SIGCONT)
        return self.finish(process)

    def test_other_writers_and_gc(self):
        def write_and_collect():
            self.set(2, "n = 7")
            self.graph.optimize()
            self.graph.gc(keep=1)

        bad = self.csv("P", "id,name,n 2,b,2", "--mode", "overwrite")
        self.assertEqual(self.interrupt_undo(write_and_collect, "head").document["undone"], bad)
        self.assertEqual(self.numbers(), {1: 1, 2: 7})
        self.set(1, "n = 3")
        self.assertEqual(self.interrupt_undo(lambda: self.set(1, "n = 4"), "head").code, 3)
        retry = self.interrupt_undo(lambda: self.graph.undo("head", operation="x"), "head", "--op-id", "x")
        self.assertEqual((retry.document["repeated"], self.numbers()), (True, {1: 3, 2: 7}))


class Open(UndoTest):
    schema = {"open": True}

    def test_a_label_and_a_property_that_later_commits_use(self):
        self.run_statement("CREATE (:A {k: 1})")
        bad = self.run_statement("MATCH (a:A) SET a.x = 1 CREATE (a)-[:R]->(:B {k: 2})")
        self.run_statement("CREATE (:A {k: 3, x: 3})-[:R]->(:B {k: 4})")
        self.graph.undo(bad)
        self.assertEqual(self.values("MATCH (n) RETURN n.k, n.x"), [(1, None), (3, 3), (4, None)])
        self.assertEqual(self.values("MATCH (a)-->(b) RETURN a.k, b.k"), [(3, 4)])

    def test_a_further_label_is_growth(self):
        self.run_statement("CREATE (:A {k: 1}), (:A {k: 2})")
        bad = self.run_statement("MATCH (a:A {k: 1}) SET a:X")
        deletion = self.run_statement("MATCH (a:A {k: 1}) DELETE a")
        self.assertEqual(self.conflicts(bad), ["delete-update"])
        self.graph.undo(deletion)
        schema = self.graph.schema()
        self.graph.undo(bad)
        self.assertEqual(self.values("MATCH (n) RETURN n.k, labels(n)"), [(1, ["A"]), (2, ["A"])])
        self.assertEqual(self.graph.schema(), schema)

    def test_a_revert_that_replaces_a_further_label(self):
        self.run_statement("CREATE (:A {k: 1}), (:A {k: 2})")
        start = self.run_statement("MATCH (a:A {k: 2}) SET a:W")
        for labels in ":Y", ":Y:Z":
            with self.subTest(labels):
                self.graph.revert(start)
                other = self.run_statement(f"MATCH (a:A {{k: 1}}) SET a{labels}")
                self.graph.revert(start)
                self.run_statement("MATCH (a:A {k: 1}) SET a:X")
                bad = self.graph.revert(other).commit
                self.run_statement("CREATE (:A {k: 3})")
                self.graph.undo(bad)
                self.assertEqual(self.values("MATCH (n:X) RETURN n.k"), [1])

    def test_a_conflict_names_its_node(self):
        self.run_statement("CREATE (:A {name: 'Ann', x: 1})")
        bad = self.run_statement("MATCH (a:A) SET a.x = 2")
        self.run_statement("MATCH (a:A) SET a.x = 3")
        self.assertRegex(self.refused(3, "undo", "G", bad).out, r"changed it again \(the node .*Ann")

    def test_two_branches_undo_a_first_count(self):
        self.run_statement("CREATE (:A {k: 1})")
        bad = self.run_statement("MATCH (a:A) SET a.n = 5")
        self.run_statement("MATCH (a:A) SET a.n = a.n + 1")
        self.graph.create_branch("side")
        summing = {"rules": {"n": "sum"}, "allow": "sum-doubtful"}
        _, undo = (self.graph.undo(bad, branch=branch, **summing).commit for branch in ("main", "side"))
        self.assertRaises(sluice.MergeConflict, self.graph.merge, "side", **summing)
        self.graph.undo(undo, branch="side", **summing)
        self.graph.merge("side", **summing)
        self.assertEqual(self.values("MATCH (a:A) RETURN a.n"), [1])

    def test_a_constraint(self):
        self.run_statement("CREATE (:A {k: 1})")
        created = self.run_statement("CREATE CONSTRAINT c FOR (a:A) REQUIRE a.k IS UNIQUE")
        self.run_statement("CREATE (:A:B {k: 2})")
        dropped = self.graph.undo(created).commit
        twice = self.run_statement("CREATE (:A {k: 2})")
        self.assertEqual(self.conflicts(dropped), ["unique"])
        self.graph.undo(twice)
        self.graph.undo(dropped)
        self.assertRaises(sluice.SluiceError, self.run_statement, "CREATE (:A {k: 2})")

    def test_a_restored_node_and_its_twin_are_one(self):
        self.run_statement("MERGE (a:A {k: 1}) SET a.x = 1 MERGE (a)-[:R]->(:B)")
        bad = self.run_statement("MATCH (a:A) DETACH DELETE a")
        self.run_statement("MERGE (a:A {k: 1}) SET a.y = 2")
        self.graph.undo(bad)
        self.assertEqual(self.values("MATCH (a:A) RETURN a.x, a.y, COUNT { (a)-->() }"), [(1, 2, 1)])

    def test_a_merge_of_twins(self):
        self.graph.create_branch("side")
        for branch, name in (("main", "x"), ("side", "y")):
            self.run_statement(f"MERGE (a:A {{k: 1}}) SET a.{name} = 1 CREATE (a)-[:R]->(:B {{k: '{name}'}})", branch)
        merge = self.graph.merge("side").receipt.commit
        self.run_statement("MATCH (a:A) SET a.z = 1")
        self.graph.undo(merge)
        everything = "MATCH (a:A) OPTIONAL MATCH (a)-->(b) RETURN a.x, a.y, a.z, a.w, b.k"
        self.assertEqual(self.values(everything), [(1, None, 1, None, "x")])
        self.run_statement("MATCH (a:A) SET a.w = 1", "side")
        self.graph.merge("side")
        self.assertEqual(self.values(everything), [(1, None, 1, 1, "x")])


if __name__ == "__main__":
    main()
