"""Merges of rows without a key that one branch replaced by a load, and the other updated or deleted."""

import itertools
import os
from unittest import mock

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

SCHEMA = {
    "nodes": {"P": {"key": "id", "properties": {"id": "int64"}}, "N": {"properties": {"w": "int64"}}},
    "edges": {"K": {"from": "P", "to": "P", "properties": {"w": "int64"}}},
}
UPDATE, DELETE = "MATCH (a)-[r {w: 10}]->(b) SET r.w = 15", "MATCH (a)-[r {w: 10}]->(b) DELETE r"
INSERT = " CREATE (a)-[:K {w: 19}]->(b)"
# The base is [10, 11, 20]. Each case: the load, the edit, the conflict, and the rows if the load or the edit wins.
CASES = (
    ([12, 11, 21], UPDATE, "divergent-replace", [11, 12, 21], [11, 15, 21]),
    ([12, 11, 21], DELETE, "divergent-replace", [11, 12, 21], [11, 21]),
    ([12, 11], UPDATE + INSERT, "divergent-replace", [11, 12, 19], [11, 15, 19]),
    ([12, 11], DELETE + INSERT, "divergent-replace", [11, 12], [11, 19]),
    ([12, 13], UPDATE, "divergent-replace", [12, 13], [11, 15]),
    ([11, 21], UPDATE, "delete-update", [11, 21], [11, 15, 21]),
    ([11, 21], DELETE, None, [11, 21], [11, 21]),
    ([10, 13], UPDATE, None, [13, 15], [13, 15]),
    ([10, 10, 13], DELETE, None, [10, 13], [10, 13]),
)
NAMED = {"nodes": {"N": {"properties": {"k": "string", "v": "int64"}}}}
UNIQUE_NAME = "CREATE CONSTRAINT FOR (n:L) REQUIRE n.k IS UNIQUE"
UNTRACED, DOUBT = "nothing shows whether one of them is its new version", ("--allow", "replacement-doubtful")


def edges(weights: list[int]) -> dict:
    """The tens of a weight choose the endpoints."""
    return {"K": [{"from": 0, "to": w // 10, "w": w} for w in weights]}


class Successors(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("g"), SCHEMA))
        self.graph.load({"P": [{"id": i} for i in range(4)], "N": [{"w": 1}, {"w": 2}], **edges([10, 11, 20])})
        self.numbers = itertools.count()

    def fork(self, start: str = "main") -> str:
        name = f"b{next(self.numbers)}"
        self.graph.create_branch(name, start)
        return name

    def merged(self, source: str, target: str, rule: str = "fail", type: str = "K") -> list:
        """The weights after a merge into a copy of the target, or the kinds of its conflicts."""
        into = self.fork(target)
        try:
            done = self.graph.merge(source, into=into, on_conflict=rule).receipt
        except sluice.MergeConflict as error:
            return [each.kind for each in error.conflicts]
        counts = self.graph.diff_summary(target, into).get(type, (0, 0, 0))
        self.assertEqual((done.inserted, done.updated, done.deleted), counts[:3])
        return sorted(w for (w,) in self.graph.query(
            "MATCH ()-[x]->() RETURN x.w" if type == "K" else "MATCH (x:N) RETURN x.w", branch=into))

    def check(self, loader: str, editor: str, conflict: str | None, loaded: list[int], edited: list[int]) -> None:
        for source, target, theirs, ours in (loader, editor, loaded, edited), (editor, loader, edited, loaded):
            found = [self.merged(source, target, rule) for rule in ("fail", "theirs", "ours")]
            self.assertEqual(found, [[conflict] if conflict else ours, theirs, ours])

    def test_edges(self) -> None:
        for number, (mode, (rows, edit, *outcome)) in enumerate(itertools.product(("sync", "overwrite"), CASES)):
            loader, editor = self.fork(), self.fork()
            self.graph.load(edges(rows), mode=mode, branch=loader)
            self.graph.query(edit, branch=editor)
            bulk = {"SLUICE_TEST_BULK": "1"} if number % 2 else {}
            with self.subTest(mode=mode, rows=rows, edit=edit), mock.patch.dict(os.environ, bulk):
                self.check(loader, editor, *outcome)
        self.assertEqual(self.graph.verify()["problems"], [])

    def test_the_next_sync_conflicts_again(self) -> None:
        loader = self.fork()
        self.graph.load(edges([11, 12]), mode="sync", branch=loader)
        self.graph.query(UPDATE)
        self.graph.merge(loader, on_conflict="ours")
        self.graph.load(edges([11, 13]), mode="sync", branch=loader)
        self.check(loader, "main", "divergent-replace", [11, 13], [11, 15])

    def test_several_bases(self) -> None:
        loader, editor = self.fork(), self.fork()
        self.graph.load(edges([30]), branch=loader)
        self.graph.load(edges([31]), branch=editor)
        earlier = self.fork(loader)
        self.graph.merge(editor, into=loader)
        self.graph.merge(earlier, into=editor)
        self.graph.load(edges([12, 30, 31]), mode="sync", branch=loader)
        self.graph.query(DELETE, branch=editor)
        self.check(loader, editor, "divergent-replace", [12, 30, 31], [11, 30, 31])

    def test_a_widened_float_equals_itself(self) -> None:
        graph = self.graph
        graph.add_property("N", "f", "float32")
        graph.load({"N": [{"w": 7, "f": 7.1}]})
        schema = graph.schema()
        schema["nodes"]["N"]["properties"]["f"] = "float64?"
        graph.apply_schema(schema)
        loader = self.fork()
        graph.load({"N": graph.to_arrow("N", columns=["w", "f"])}, mode="overwrite", branch=loader)
        graph.query("MATCH (n:N {w: 7}) DELETE n")
        self.assertEqual(self.merged(loader, "main", type="N"), [1, 2])

    def test_a_statement_replaces_nothing(self) -> None:
        one, other = self.fork(), self.fork()
        self.graph.query(DELETE + INSERT, branch=one)
        self.graph.query(DELETE, branch=other)
        self.check(one, other, None, [11, 19, 20], [11, 19, 20])

    def test_equal_new_rows_are_look_alikes_whatever_else_has_changed(self) -> None:
        add = "MATCH (a:P {id: 0}), (b:P {id: 3}) CREATE (a)-[:K {w: 30}]->(b)"
        for mode, rows, edit in itertools.product(("sync", "overwrite"), ([10, 11, 30], [10, 21, 30]), (None, DELETE)):
            loader, editor = self.fork(), self.fork()
            self.graph.load(edges(rows), mode=mode, branch=loader)
            for statement in filter(None, (add, edit)):
                self.graph.query(statement, branch=editor)
            expected = [w for w in rows if w != 10 or not edit]
            for source, target in (loader, editor), (editor, loader):
                self.assertEqual(self.merged(source, target), ["look-alike"], (mode, rows, edit))
                for options, more in ({"keep_apart": True}, [30]), ({"pair": "K.w"}, []):
                    into = self.fork(target)
                    self.graph.merge(source, into=into, **options)
                    found = sorted(w for (w,) in self.graph.query("MATCH ()-[x]->() RETURN x.w", branch=into))
                    self.assertEqual(found, expected + more, (mode, rows, edit, options))

    def test_so_are_equal_new_nodes(self) -> None:
        loader, editor = self.fork(), self.fork()
        self.graph.load({"N": [{"w": w} for w in (1, 3)]}, mode="overwrite", branch=loader)
        self.graph.query("MATCH (a:N {w: 1}) DELETE a CREATE (:N {w: 1}), (:N {w: 3})", branch=editor)
        for source, target in (loader, editor), (editor, loader):
            self.assertEqual(self.merged(source, target, type="N"), ["look-alike"])
        self.graph.merge(loader, into=editor, pair="N.w")
        self.assertEqual(sorted(w for (w,) in self.graph.query("MATCH (x:N) RETURN x.w", branch=editor)), [1, 3])

    def overwrite_and_forget(self, type: str, text: str) -> None:
        """Main's history then omits how the rows were written. The test's handle would keep the branch from gc."""
        self.done("branch", "create", "g", "loader")
        self.done("load", "g", f"{type}={self.write('rows.csv', text)}", "--mode", "overwrite", "--branch", "loader")
        self.done("merge", "g", "loader", "--delete-source")
        self.done("gc", "g", "--keep", "1")

    def test_a_load_that_gc_has_forgotten_undoes_no_edit(self) -> None:
        deleter, updater = self.fork(), self.fork()
        self.graph.query(DELETE, branch=deleter)
        self.graph.query(UPDATE, branch=updater)
        self.overwrite_and_forget("K", "from,to,w\n0,1,10\n0,1,11\n0,2,20\n")
        self.check("main", deleter, "divergent-replace", [10, 11, 20], [11, 20])
        self.check("main", updater, "divergent-replace", [10, 11, 20], [11, 15, 20])
        self.graph.merge(deleter, allow="replacement-doubtful")
        self.assertEqual(self.graph.count("K"), 3)

    def test_equal_edges_stay_apart_unless_both_sides_certainly_replaced_them(self) -> None:
        syncer = self.fork()
        self.graph.load(edges([10, 11, 20, 30]), mode="sync", branch=syncer)
        self.overwrite_and_forget("K", "from,to,w\n0,1,10\n0,1,11\n0,2,20\n0,3,30\n")
        self.check("main", syncer, "divergent-replace", [10, 11, 20, 30], [10, 11, 20, 30])

    def test_a_forgotten_branch_casts_no_doubt_on_a_type_that_it_has_not_filled(self) -> None:
        editor = self.fork()
        self.graph.query(DELETE, branch=editor)
        self.graph.query(DELETE + INSERT)
        self.overwrite_and_forget("N", "w\n1\n")
        self.assertEqual(self.merged(editor, "main"), [11, 19, 20])

    def test_keeping_look_alikes_apart_settles_no_doubt(self) -> None:
        editor = self.fork()
        self.graph.query(DELETE + " WITH a MATCH (c:P {id: 3}) CREATE (a)-[:K {w: 30}]->(c)", branch=editor)
        self.overwrite_and_forget("K", "from,to,w\n0,1,10\n0,3,30\n")
        self.assertRaises(sluice.MergeConflict, self.graph.merge, editor, keep_apart=True)
        self.graph.merge(editor, keep_apart=True, on_conflict="theirs")
        self.assertEqual(sorted(w for (w,) in self.graph.query("MATCH ()-[x]->() RETURN x.w")), [11, 30, 30])

    def test_a_copy_is_no_look_alike_but_a_new_row_beside_it_is(self) -> None:
        loader, parallel, updater = self.fork(), self.fork(), self.fork()
        self.graph.load(edges([10, 11, 19, 20]), mode="overwrite", branch=loader)
        self.graph.load(edges([10]), branch=parallel)
        self.graph.query(UPDATE + INSERT, branch=updater)
        self.check(loader, parallel, None, [10, 10, 11, 19, 20], [10, 10, 11, 19, 20])
        self.assertEqual(self.merged(loader, updater), ["look-alike"])
        self.graph.merge(loader, into=updater, pair="K.w")
        found = self.graph.query("MATCH ()-[x]->() RETURN x.w ORDER BY x.w", branch=updater)
        self.assertEqual([w for (w,) in found], [11, 15, 19, 20])

    def test_a_forgotten_load_undoes_no_edit_of_nodes(self) -> None:
        editor = self.fork()
        self.graph.query("MATCH (a:N {w: 1}) DELETE a", branch=editor)
        self.overwrite_and_forget("N", "w\n1\n2\n3\n")
        found = [self.merged("main", editor, rule, "N") for rule in ("fail", "theirs", "ours")]
        self.assertEqual(found, [["divergent-replace"], [1, 2, 3], [2, 3]])

    def test_an_overwrite_does_not_undo_edits_of_nodes(self) -> None:
        loader, editor = self.fork(), self.fork()
        self.graph.load({"N": [{"w": w} for w in (1, 2, 3)]}, mode="overwrite", branch=loader)
        self.graph.query("MATCH (a:N {w: 1}), (b:N {w: 2}) SET b.w = 5 DELETE a", branch=editor)
        self.assertEqual(self.merged(loader, editor, type="N"), [3, 5])
        self.assertEqual(self.merged(editor, loader, type="N"), [3, 5])
        self.assertEqual(self.merged(loader, editor, "theirs", "N"), [1, 2, 3])


class GeneratedKeys(ProgramTest):
    """An overwrite by label gives its nodes new keys."""

    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.overwrite("main", 1, 5)
        for name in "loader", "editor":
            self.done("branch", "create", "G", name)
        self.numbers = itertools.count()

    def overwrite(self, branch: str, *values: int) -> None:
        rows = self.write("L.csv", "".join(f"{value}\n" for value in ("v", *values)))
        self.load(f":L={rows}", "--mode", "overwrite", "--branch", branch)

    def values(self, branch: str) -> list[int]:
        found = self.done("query", "G", "MATCH (n:L) RETURN n.v AS v ORDER BY v", "--branch", branch, "--json")
        return [row["v"] for row in found.lines]

    def check(self, expected: list[int], *options: str) -> None:
        for source, target in ("loader", "editor"), ("editor", "loader"):
            into = f"b{next(self.numbers)}"
            self.done("branch", "create", "G", into, "--from", target)
            self.done("merge", "G", source, "--into", into, *options)
            self.assertEqual(self.values(into), expected, source)
        self.clean()

    def check_conflict(self, edit: str, edited: list[int], apart: list[int] | None) -> None:
        self.overwrite("loader", 1, 5, 7)
        self.done("query", "G", edit, "--branch", "editor")
        for source, target, rule in ("loader", "editor", "ours"), ("editor", "loader", "theirs"):
            refusal = self.run_program("merge", "G", source, "--into", target)
            self.assertEqual((refusal.code, refusal.out.count("conflict divergent-replace")), (3, 1))
            self.done("branch", "create", "G", rule, "--from", target)
            self.done("merge", "G", source, "--into", rule, "--on-conflict", rule)
            self.assertEqual(self.values(rule), edited)
        if apart:
            self.check(apart, "--allow", "replacement-doubtful")

    def test_a_deletion_is_not_undone(self) -> None:
        self.check_conflict("MATCH (n:L {v: 5}) DELETE n", [1, 7], [1, 5, 7])

    def test_an_update_is_not_doubled(self) -> None:
        self.check_conflict("MATCH (n:L {v: 5}) SET n.v = 6", [1, 6, 7], None)

    def test_neither_a_later_sync_nor_gc_hides_the_overwrite(self) -> None:
        self.overwrite("loader", 1, 5, 7)
        self.done("query", "G", "MATCH (n:L {v: 5}) DELETE n", "--branch", "editor")
        rows = self.done("scan", "G", "type:L", "--columns", "_id,v", "--branch", "loader", "--format", "csv")
        self.load(":L=" + self.write("L.csv", rows.out + "99,8\n"), "--mode", "sync", "--branch", "loader")
        for words in ("merge", "G", "loader", "--delete-source"), ("gc", "G", "--keep", "1"):
            self.done(*words)
            self.assertIn("conflict divergent-replace", self.run_program("merge", "G", "editor").out)
        self.done("merge", "G", "editor", "--on-conflict", "theirs")
        self.assertEqual(self.values("main"), [1, 7, 8])

    def test_a_sync_makes_no_copies(self) -> None:
        for branch, rows in ("main", "1,1\n3,3\n"), ("a", "1,1\n4,3\n"), ("b", "1,1\n"):
            if branch != "main":
                self.done("branch", "create", "G", branch)
            self.load(":L=" + self.write("L.csv", "_id,v\n" + rows), "--mode", "sync", "--branch", branch)
        self.done("merge", "G", "a", "--into", "b")
        self.assertEqual(self.values("b"), [1, 3])

    def test_a_unique_value_identifies_the_nodes_of_two_overwrites(self) -> None:
        for branch, value in ("loader", 2), ("editor", 3):
            self.done("query", "G", "CREATE CONSTRAINT FOR (n:L) REQUIRE n.v IS UNIQUE", "--branch", branch)
            self.overwrite(branch, value, 5)
        self.check([2, 3, 5])

    def test_the_copies_of_both_sides_are_look_alikes(self) -> None:
        self.overwrite("loader", 1, 5)
        self.overwrite("editor", 1, 5, 7)
        self.refused(3, "merge", "G", "loader", "--into", "editor")
        self.check([1, 5, 7], "--pair", "L.v")
        self.check([1, 1, 5, 5, 7], "--keep-apart")


class Untraced(ProgramTest):
    """A load has removed a row that the other branch edited, and has added rows that may be its new version."""

    def setUp(self) -> None:
        super().setUp()
        self.numbers = itertools.count()

    def begin(self, schema: dict | None, *statements: str, options: tuple = ()) -> None:
        if schema:
            self.init(schema)
        else:
            self.done("init", "G", "--open", *options)
        for statement in statements:
            self.done("query", "G", statement)
        for name in "loader", "editor":
            self.done("branch", "create", "G", name)

    def replace(self, branch: str, mode: str = "overwrite", **texts: str) -> None:
        self.load(*(f"{name}={self.write(name + '.csv', text)}" for name, text in texts.items()),
                  "--mode", mode, "--branch", branch)

    def edit(self, statement: str) -> None:
        self.done("query", "G", statement, "--branch", "editor")

    def check(self, expected: list | str, *options: str, wins: str | None = None, pattern: str = "(x)") -> None:
        """In both directions, the merge gives these values of `v`, or one conflict with this text."""
        for source, target in ("loader", "editor"), ("editor", "loader"):
            into = f"b{next(self.numbers)}"
            rule = ("--on-conflict", "theirs" if wins == source else "ours") if wins else ()
            self.done("branch", "create", "G", into, "--from", target)
            merge = self.run_program("merge", "G", source, "--into", into, *options, *rule)
            if isinstance(expected, str):
                self.assertEqual((merge.code, merge.out.count("conflict divergent-replace")), (3, 1), merge.out)
                self.assertIn(expected, merge.out)
                continue
            self.assertEqual(merge.code, 0, merge.out)
            found = self.done("query", "G", f"MATCH {pattern} RETURN x.v AS v ORDER BY v", "--branch", into, "--json")
            self.assertEqual([row["v"] for row in found.lines], expected, source)
        self.clean()

    def check_untraced(self, loaded: list, pattern: str = "(x)") -> None:
        self.check(UNTRACED)
        self.check(UNTRACED, wins="editor")
        self.check(loaded, wins="loader", pattern=pattern)
        self.check(loaded, *DOUBT, pattern=pattern)

    def test_two_overwrites_of_a_label(self) -> None:
        self.begin(None, "CREATE (:L {k: 'a', v: 1})")
        self.replace("loader", L="k,v\na,2\n")
        self.replace("editor", L="k,v\na,3\n")
        for wins in None, "loader", "editor":
            self.check(UNTRACED, wins=wins)
        self.check(UNTRACED, "--pair", "L.k,v")
        self.check([2, 3], *DOUBT)
        self.check([3], "--pair", "L.k", wins="editor")

    def test_two_overwrites_of_a_new_label(self) -> None:
        self.begin(None)
        self.replace("loader", L="k,v\na,1\n")
        self.replace("editor", L="k,v\na,3\n")
        self.check("nothing shows which belong together")
        self.check([1, 3], *DOUBT)
        self.check([3], "--pair", "L.k", wins="editor")

    def test_parallel_relationships_are_twins_only_if_they_are_equal(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (a:L {k: 'a'})-[:K {v: 1}]->(b:L {k: 'b'}), (a)-[:K {v: 2}]->(b), "
                                      "(b)-[:K {v: 3}]->(a), (:L {k: 'c'})")
        stored = "from,to,v\na,b,1\na,b,2\nb,a,3\n"
        self.replace("loader", "sync", K=stored + "a,b,4\nb,a,6\na,c,8\na,c,9\n")
        self.replace("editor", "sync", K=stored + "a,b,5\na,b,4\nb,a,7\na,c,10\na,c,8\n")
        self.check(list(range(1, 11)), pattern="()-[x]->()")

    def test_parallel_relationships_may_arrive_in_different_syncs(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (:L {k: 'a'}), (:L {k: 'b'})")
        for branch, first in ("loader", 1), ("editor", 2):
            self.replace(branch, "sync", K=f"from,to,v\na,b,{first}\n")
            self.replace(branch, "sync", K="from,to,v\na,b,1\na,b,2\n")
        self.check([1, 2], pattern="()-[x]->()")
        for branch in "loader", "editor":
            self.done("query", "G", "MATCH (a {k: 'a'}), (b {k: 'b'}) CREATE (a)-[:K {v: 9}]->(b)", "--branch", branch)
        self.assertIn("conflict look-alike", self.run_program("merge", "G", "loader", "--into", "editor").out)

    def test_the_first_of_parallel_relationships_is_no_twin_of_another(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (:L {k: 'a'}), (:L {k: 'b'})")
        for branch, first in ("loader", 1), ("editor", 3):
            self.replace(branch, "sync", K=f"from,to,v\na,b,{first}\n")
            self.replace(branch, "sync", K=f"from,to,v\na,b,{first}\na,b,{first + 1}\n")
        self.check([1, 2, 3, 4], pattern="()-[x]->()")

    def test_one_sync_updates_a_relationship_and_another_makes_it_parallel(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (a:L {k: 'a'})-[:K {v: 1}]->(b:L {k: 'b'}), (b)-[:K {v: 5}]->(a)")
        self.replace("loader", "sync", K="from,to,v\na,b,1\na,b,2\nb,a,5\n")
        self.edit("MATCH ()-[r {v: 1}]->() SET r.v = 3")
        self.check([2, 3, 5], pattern="()-[x]->()")
        self.replace("editor", "sync", K="from,to,v\na,b,2\nb,a,6\n")
        self.check("the other has added a parallel one")
        self.check([1, 2, 6], wins="loader", pattern="()-[x]->()")
        self.check([2, 6], wins="editor", pattern="()-[x]->()")
        self.check([2, 2, 6], *DOUBT, pattern="()-[x]->()")

    def test_a_relationship_that_was_updated_before_it_became_parallel(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (:L {k: 'a'})-[:K {v: 1}]->(:L {k: 'b'})")
        self.replace("loader", "sync", K="from,to,v\na,b,1\na,b,2\n")
        self.replace("editor", "sync", K="from,to,v\na,b,2\n")
        self.replace("editor", "sync", K="from,to,v\na,b,2\na,b,3\n")
        self.check("the other has added a parallel one")
        self.check([1, 2], wins="loader", pattern="()-[x]->()")
        self.check([2, 3], wins="editor", pattern="()-[x]->()")

    def test_an_undone_overwrite_replaces_rows_too(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1}), (:N {k: 'b', v: 2})")
        self.replace("loader", N="k,v\na,1\nb,2\nc,3\n")
        self.done("merge", "G", "loader", "--into", "editor")
        self.done("undo", "G", "head", "--branch", "loader")
        self.edit("MATCH (n {k: 'a'}) DELETE n")
        self.edit("MATCH (n {k: 'b'}) SET n.v = 7")
        self.check([7], wins="editor")
        self.check([1, 2], wins="loader")
        refusal = self.run_program("merge", "G", "loader", "--into", "editor")
        self.assertEqual((refusal.code, refusal.out.count("conflict divergent-replace")), (3, 2), refusal.out)

    def test_undone_statements_replace_nothing(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1})")
        for branch, value in ("loader", 2), ("editor", 3):
            self.done("query", "G", "MATCH (n) DELETE n CREATE (:N {k: 'y', v: 9})", "--branch", branch)
            self.done("undo", "G", "head", "--branch", branch)
            self.done("query", "G", f"CREATE (:N {{k: 'z', v: {value}}})", "--branch", branch)
        self.check([1, 2, 3])
        self.edit("MATCH (n {v: 3}) SET n.v = 2")
        self.assertIn("conflict look-alike", self.run_program("merge", "G", "loader", "--into", "editor").out)

    def test_undoing_an_undo_brings_back_no_node_that_was_deleted_later(self) -> None:
        self.begin(None, "CREATE (:L {k: 'a', v: 1})")
        self.replace("main", L="k,v\na,2\n")
        self.done("undo", "G", "head")
        self.done("query", "G", "MATCH (n) DELETE n")
        refusal = self.run_program("undo", "G", "head~1")
        self.assertEqual((refusal.code, refusal.out.count("conflict divergent-replace")), (3, 1), refusal.out)

    def test_a_clone_that_never_saw_the_undone_overwrite(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1})")
        self.replace("main", N="k,v\na,1\nb,2\n")
        self.done("query", "G", "CREATE (:N {k: 'z', v: 0})")
        self.done("clone", "G", "C", "--depth", "1")
        self.done("undo", "G", "head~1")
        self.done("query", "C", "MATCH (n {k: 'a'}) DELETE n")
        for words in ("pull", "C"), ("push", "C", "--merge"):
            refusal = self.run_program(*words)
            self.assertEqual((refusal.code, "conflict divergent-replace" in refusal.out), (3, True), refusal.out)

    def test_a_revert_of_an_overwrite_whose_rows_are_gone(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1}), (:N {k: 'b', v: 2})")
        self.replace("loader", N="k,v\na,1\nb,2\nc,3\n")
        self.done("merge", "G", "loader", "--into", "editor")
        self.done("query", "G", "MATCH (n) DELETE n", "--branch", "loader")
        self.done("revert", "G", "--to", "head~2", "--branch", "loader")
        self.edit("MATCH (n {k: 'b'}) DELETE n")
        self.check("by a revert or by a load")
        self.check([1], wins="editor")

    def test_both_sides_undo_an_overwrite(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1}), (:N {k: 'b', v: 2})")
        self.replace("loader", N="k,v\na,1\nc,3\n")
        self.done("merge", "G", "loader", "--into", "editor")
        for branch in "loader", "editor":
            self.done("undo", "G", "head", "--branch", branch)
        self.check([1, 2], *DOUBT)
        self.edit("MATCH (n {k: 'a'}) SET n.v = 7")
        self.check([2, 7], wins="editor")
        self.check([1, 2], wins="loader")

    def test_a_relationship_that_gains_a_unique_value(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE CONSTRAINT FOR ()-[r:K]-() REQUIRE r.v IS UNIQUE",
                   "CREATE (:L {k: 'a'})-[:K {w: 1}]->(:L {k: 'b'})")
        self.replace("loader", "sync", K="from,to,w,v\na,b,1,7\n")
        self.edit("MATCH ()-[r]->() DELETE r")
        self.check_untraced([7], "()-[x]->()")
        self.replace("loader", "sync", K="from,to,w,v\na,b,1,7\na,b,9,\n")
        self.check(UNTRACED, wins="editor")

    def test_a_unique_value_identifies_a_relationship(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE CONSTRAINT FOR ()-[r:K]-() REQUIRE r.v IS UNIQUE",
                   "CREATE (:L {k: 'a'})-[:K {v: 1}]->(:L {k: 'b'})")
        self.edit("MATCH ()-[r]->() DELETE r")
        self.replace("loader", "sync", K="from,to,v\na,b,2\n")
        self.check([2], pattern="()-[x]->()")
        self.replace("loader", "sync", K="from,to,v\na,b,2\nb,a,1\n")
        self.check("replaced by a load")
        self.check([2], wins="editor", pattern="()-[x]->()")

    def test_an_overwrite_that_only_copies_a_node_does_not_double_it(self) -> None:
        self.begin(None, "CREATE (:L {k: 'a', v: 1})")
        self.replace("loader", L="k,v\na,2\n")
        self.replace("editor", L="k,v\na,1\n")
        self.check(UNTRACED, wins="editor")
        self.check([2], wins="loader")

    def test_a_node_may_keep_only_one_of_its_unique_values(self) -> None:
        self.begin({"nodes": {"N": NAMED["nodes"]["N"] | {"unique": [["v"], ["k"]]}}}, "CREATE (:N {k: 'b', v: 5})")
        self.edit("MATCH (n) DELETE n")
        for row in "b,6", "c,5":
            self.replace("loader", N=f"k,v\n{row}\n")
            refusal = self.run_program("merge", "G", "loader", "--into", "editor")
            self.assertIn("conflict divergent-replace", refusal.out)
        self.check([], "--pair", "N.v", wins="editor")

    def test_choosing_the_load_discards_the_other_version(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'b', v: 5})")
        self.replace("loader", "sync", N="k,v\nb,6\n")
        self.edit("MATCH (n) DELETE n CREATE (:N {k: 'b', v: 9})")
        self.check([6], "--pair", "N.k", wins="loader")
        self.check([9], "--pair", "N.k", wins="editor")

    def test_nodes_that_keep_their_keys_leave_no_doubt_about_edges(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (:L {k: 'a'})-[:K {v: 1}]->(:L {k: 'b'}), (:L {k: 'c'})")
        self.replace("loader", L="k\na\nb\nd\n", K="from,to,v\nb,d,2\n")
        self.edit("MATCH ()-[r]->() DELETE r")
        self.check([2], pattern="()-[x]->()")

    def test_another_relationship_type_is_no_successor(self) -> None:
        self.begin(None, UNIQUE_NAME, "CREATE (:L {k: 'a'})-[:K {v: 1}]->(:L {k: 'b'})", options=("--shared-types",))
        self.replace("loader", "sync", M="from,to,v\na,b,2\n")
        for branch in "loader", "editor":
            self.done("query", "G", "MATCH ()-[r:K]->() DELETE r", "--branch", branch)
        self.check([2], pattern="()-[x]->()")

    def test_an_overwrite_that_widens_integers(self) -> None:
        self.begin(None, "CREATE (:L {v: 1}), (:L {v: 5})")
        self.replace("loader", L="v\n1\n5\n0.5\n")
        self.edit("MATCH (n {v: 5}) DELETE n")
        self.check_untraced([0.5, 1, 5])

    def test_a_sync_of_nodes_without_a_key(self) -> None:
        self.begin(NAMED, "CREATE (:N {k: 'a', v: 1}), (:N {k: 'b', v: 5})")
        self.replace("loader", "sync", N="k,v\na,1\nb,6\nc,7\n")
        self.edit("MATCH (n {v: 5}) DELETE n")
        self.check_untraced([1, 6, 7])
        self.check("replaced by a load", "--pair", "N.k")
        self.check([1, 7], "--pair", "N.k", wins="editor")

    def test_a_load_that_only_removes_rows_leaves_no_doubt(self) -> None:
        self.begin(None, "CREATE (:L {v: 1}), (:L {v: 5})")
        self.replace("loader", L="v\n1\n")
        self.edit("MATCH (n {v: 5}) DELETE n")
        self.check([1])

    def test_unique_values_tell_new_nodes_from_successors(self) -> None:
        self.begin({"nodes": {"N": NAMED["nodes"]["N"] | {"unique": [["k"]]}}},
                   "CREATE (:N {k: 'a', v: 1}), (:N {k: 'b', v: 5})")
        self.edit("MATCH (n {v: 5}) DELETE n")
        self.replace("loader", N="k,v\na,2\nc,7\n")
        self.check([2, 7])
        self.replace("loader", N="k,v\na,2\nb,6\nc,7\n")
        self.check("replaced by a load")
        self.check([2, 7], wins="editor")
        self.check([2, 6, 7], wins="loader")

    def test_an_overwrite_that_moves_a_node_to_another_table(self) -> None:
        self.begin(None, "CREATE (:L {v: 1}), (:L:X {v: 5})")
        self.replace("loader", **{":L": "v\n1\n5\n"})
        self.edit("MATCH (n:X) DELETE n")
        self.check_untraced([1, 5])

    def test_an_edge_whose_endpoints_have_new_keys(self) -> None:
        self.begin(None, "CREATE (a:L {k: 'a'})-[:K {v: 1}]->(:L {k: 'b'})")
        self.replace("loader", L="_id,k\n1,a\n2,b\n", K="from,to,v\n1,2,1\n")
        self.edit("MATCH ()-[r]->() DELETE r")
        self.check_untraced([1], "()-[x]->()")

    def test_parallel_relationships_with_generated_keys(self) -> None:
        self.begin(None, UNIQUE_NAME,
                   "CREATE (a:L {k: 'a'})-[:K {v: 1}]->(b:L {k: 'b'}), (a)-[:K {v: 5}]->(b)")
        self.replace("loader", "sync", K="from,to,v\na,b,1\na,b,6\n")
        self.edit("MATCH ()-[r {v: 5}]->() DELETE r")
        self.check("replaced by a load")
        self.check([1], wins="editor", pattern="()-[x]->()")
        self.replace("editor", "sync", K="from,to,v\na,b,1\na,b,7\n")
        self.refused(3, "merge", "G", "loader", "--into", "editor")
        self.check([1, 7], wins="editor", pattern="()-[x]->()")
        self.check([1, 6], wins="loader", pattern="()-[x]->()")

    def test_an_undo_brings_back_no_node_that_was_deleted_later(self) -> None:
        self.begin(None, "CREATE (:L {k: 'a', v: 1})")
        self.replace("editor", L="k,v\na,2\n")
        self.edit("MATCH (n) DELETE n")
        undo = ("undo", "G", "head~1", "--branch", "editor")
        self.assertIn("conflict divergent-replace", self.run_program(*undo).out)
        self.done(*undo, *DOUBT)
        found = self.done("query", "G", "MATCH (n) RETURN n.v AS v", "--branch", "editor", "--json")
        self.assertEqual(found.lines, [{"v": 1}])


class SharedHashes(ProgramTest):
    """Edges between different nodes are in different groups, even if their endpoints have the same hash."""

    def setUp(self) -> None:
        super().setUp()
        self.environment["SLUICE_TEST_EQUAL_HASHES"] = "1"
        self.init(SCHEMA)
        self.write("p.csv", "id\n0\n1\n2\n3\n")
        self.load("P=p.csv")
        self.overwrite("main", [10, 20])
        self.done("branch", "create", "G", "b")

    def overwrite(self, branch: str, weights: list[int]) -> None:
        self.write("k.csv", "from,to,w\n" + "".join(f"0,{w // 10},{w}\n" for w in weights))
        self.load("K=k.csv", "--mode", "overwrite", "--branch", branch)

    def merged(self) -> list[int]:
        self.done("merge", "G", "b", "--into", "main")
        return sorted(row["w"] for row in self.rows("K"))

    def test_a_new_edge_is_no_successor_of_one_between_other_nodes(self) -> None:
        self.overwrite("main", [20, 30])
        self.done("query", "G", DELETE, "--branch", "b")
        self.assertEqual(self.merged(), [20, 30])

    def test_both_branches_replace_the_edges_between_different_nodes(self) -> None:
        self.overwrite("main", [11, 20])
        self.overwrite("b", [10, 21])
        self.assertEqual(self.merged(), [11, 21])


if __name__ == "__main__":
    main()
