"""A revert of an open graph merges as a deletion, also after a kill. A drop by `schema apply` stays a drop."""

import signal

from support.program import main
from test_twins import TwinsTest, content

import sluice

USE = "CREATE (:T {n: 5})-[:R]->(:Q)"


class Drops(TwinsTest):
    def setUp(self) -> None:
        super().setUp()
        start = self.fork("main", "CREATE (:T {k: 1, old: 1}), (:Old)")
        self.used = self.fork(start, "MATCH (t:T), (o:Old) SET t.n = 1 CREATE (t)-[:R]->(:Q)-[:R]->(o)")
        self.undone = self.fork(self.used)
        self.graph.revert(self.graph.log(branch=start, limit=1)[0].commit, branch=self.undone)

    def drop(self) -> None:
        schema = self.graph.schema(branch=self.undone)
        del schema["nodes"]["Old"], schema["nodes"]["T"]["properties"]["old"]
        self.graph.apply_schema(schema, branch=self.undone, allow_data_loss=True)

    def test_a_drop_conflicts_with_a_write(self) -> None:
        self.drop()
        writers = [self.fork(self.used, write) for write in ("CREATE (:Old)", "CREATE (:T {old: 2})")]
        for _ in range(2):
            for writer in writers:
                for sides in (writer, self.undone), (self.undone, writer):
                    self.assertEqual({each.kind for each in self.conflicts(*sides)}, {"schema"})
            self.graph.gc(keep=1)

    def test_a_drop_and_a_revert_outlive_their_branch(self) -> None:
        self.drop()
        heir = "main"  # gc keeps what only other branches have merged
        self.graph.merge(self.undone, into=heir)
        writer, user = self.fork(self.used, "CREATE (:Old)"), self.fork(self.used, USE)
        self.graph.query("CREATE (:Z)", branch=heir)  # so that the merge expires
        self.graph.delete_branch(self.undone)
        self.graph.close()  # it has that branch's log open
        self.done("gc", "g", "--keep", "1")
        self.graph = self.enterContext(sluice.Graph.open(self.path("g")))
        for sides in (writer, heir), (heir, writer):
            self.assertEqual({each.kind for each in self.conflicts(*sides)}, {"schema"})
        for branch in self.merged(user, heir), self.merged(heir, user):
            self.expect(branch, USE)

    def test_a_revived_type_can_be_dropped(self) -> None:
        revived = self.merged(self.fork(self.used, USE), self.undone)
        writer = self.fork(revived, "CREATE (:Q);CREATE (:Z)")
        self.graph.revert(self.graph.log(branch=writer, limit=2)[1].commit, branch=writer)
        schema = {**self.graph.schema(branch=revived), "edges": {}}
        del schema["nodes"]["Q"]
        self.graph.apply_schema(schema, branch=revived, allow_data_loss=True)
        self.assertEqual({each.kind for each in self.conflicts(writer, revived)}, {"schema"})

    def test_a_drop_is_merged_with_the_revert(self) -> None:
        self.drop()
        user = self.fork(self.used, USE)
        for branch in self.merged(user, self.undone), self.merged(self.undone, user):
            self.expect(branch, "CREATE (:T {k: 1});" + USE)
            self.assertNotIn("'old'", repr(self.graph.schema(branch=branch)).lower())
        self.graph.verify()

    def test_a_killed_merge_across_a_revert_is_atomic(self) -> None:
        user = self.fork(self.used, USE)
        before, after = content(self.graph, self.undone), content(self.graph, self.fork(self.undone, USE))
        for point, expected in ("prepare.after_plan", before), ("arm.after", after):
            target = self.fork(self.undone)
            merge = ("merge", "g", user, "--into", target)
            self.assertEqual(self.run_program(*merge, env={"SLUICE_FAILPOINT": point + "=kill"}).code, -signal.SIGKILL)
            self.done("recover", "g")
            self.assertEqual(content(self.graph, target), expected)
            self.done(*merge)
            self.assertEqual(content(self.graph, target), after)
        self.graph.verify()


class RevertedColumns(TwinsTest):
    """The revert drops the columns of `b` and of further labels, while their types stay."""

    START = "CREATE (:P {k: 1, c: 0})-[:R {c: 0}]->(:P {k: 2})"
    FIRST_USE = (
        "MATCH (n:P {k: 1})-[r]->(m) SET n.b = 1, n:X, r.b = 1 CREATE (:P {k: 3, b: 3}), (m)-[:R {b: 3}]->(m);"
        "MATCH (n:P {k: 3}) SET n:X"
    )

    def setUp(self) -> None:
        super().setUp()
        start = self.fork("main", self.START)
        self.used = self.fork(start, self.FIRST_USE)
        self.undone = self.fork(self.used)
        self.graph.revert(self.graph.log(branch=start, limit=1)[0].commit, branch=self.undone)

    def expect_rule(self, winner: str, loser: str, script: str, suffix: str = "") -> None:
        for branch in self.merged(loser, winner, "ours" + suffix), self.merged(winner, loser, "theirs" + suffix):
            self.expect(branch, self.START + ";" + script)

    def test_a_changed_row_conflicts_with_its_deletion_and_stays_entire(self) -> None:
        node, loop = "MATCH (n:P {k: 3}) ", "MATCH (m)-[r]->(m) "
        for change, kept in (
            (node + "SET n.c = 1", "CREATE (:P:X {k: 3, b: 3, c: 1})"),
            (node + "REMOVE n.b", "CREATE (:P:X {k: 3})"),
            (node + "REMOVE n:X", "CREATE (:P {k: 3, b: 3})"),
            (loop + "SET r.c = 1", "MATCH (m:P {k: 2}) CREATE (m)-[:R {b: 3, c: 1}]->(m)"),
            (loop + "REMOVE r.b", "MATCH (m:P {k: 2}) CREATE (m)-[:R]->(m)"),
        ):
            with self.subTest(change=change):
                keeper = self.fork(self.used, change)
                for source, target in (keeper, self.undone), (self.undone, keeper):
                    kinds = [each.kind for each in self.conflicts(source, self.fork(target))]
                    self.assertEqual(kinds, ["delete-update"])
                self.expect_rule(keeper, self.undone, kept)
                self.expect_rule(keeper, self.undone, kept, "-value")
                self.expect_rule(self.undone, keeper, "")
        self.graph.verify()

    def test_a_rule_takes_the_entire_row_of_two_updates(self) -> None:
        node = "MATCH (n:P {k: 1}) "
        keeper, reverter = self.fork(self.used, node + "SET n.c = 1"), self.fork(self.undone, node + "SET n.c = 2")
        self.expect_rule(keeper, reverter, node + "SET n.c = 1, n.b = 1, n:X")
        self.expect_rule(keeper, reverter, node + "SET n.c = 1", "-value")

    def test_no_rule_discards_a_value_without_a_conflict(self) -> None:
        for write in "CREATE (:P {k: 4, b: 4})", "MATCH (n:P {k: 2}) SET n.b = 2", "MATCH (n:P {k: 2}) SET n:X":
            with self.subTest(write=write):
                self.expect_rule(self.undone, self.fork(self.used, write), write)

    def test_a_column_that_no_row_needs_is_dropped(self) -> None:
        write = "MATCH (n:P {k: 1}) SET n.c = 1 CREATE (:P {k: 4})"
        keeper = self.fork(self.used, write)
        for branch in self.merged(keeper, self.undone), self.merged(self.undone, keeper):
            self.expect(branch, self.START + ";" + write)
            self.assertNotIn("b", self.graph.schema(branch=branch)["nodes"]["P"]["properties"])


if __name__ == "__main__":
    main()
