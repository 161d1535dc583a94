"""A replica blames no commit for changes that it has skipped."""

from replica.replicas import ReplicaTest
from support.program import main


class SkippedCommits(ReplicaTest):
    def change_two_rows(self):
        self.done("query", "G", "MATCH (p:P {id: 1}) SET p.n = 1", "-m", "first")
        self.done("query", "G", "MATCH (p:P {id: 2}) SET p.n = 2", "-m", "second")

    def check_blame(self, replica):
        self.done("query", "G", "MATCH (p:P {id: 1}) SET p.name = 'new'", "-m", "third")
        self.pull("R")
        self.pull(replica)
        found = self.done("history", replica, "P", "1", "--blame", "--json").lines
        self.assertEqual({each["property"]: each.get("message") for each in found}.get("name"), "third")
        self.assertEqual({each["commit"] for each in found if each["property"] != "name"}, {None})
        changes = self.done("sql", replica, "SELECT change FROM changes('P')", "--format", "jsonl").lines
        self.assertEqual(changes, [{"change": "update"}, {"change": "expired"}])

    def test_a_shallow_clone(self):
        self.make_origin()
        self.change_two_rows()
        self.done("clone", "G", "R", "--replica", "--depth", "1")
        self.refused(8, "count", "R", "--at", "head~1")
        self.check_blame("R")

    def test_a_replica_that_keeps_its_history_and_one_that_follows_it(self):
        self.make_origin()
        self.done("clone", "G", "R", "--replica", "--expiry", "local")
        self.done("clone", "R", "S", "--replica")
        self.change_two_rows()
        self.done("gc", "G", "--keep", "1")
        self.pull("R")
        self.check_blame("S")

    def test_a_later_gap_leaves_the_first_commits(self):
        self.make_origin()
        self.done("clone", "G", "R", "--replica", "--expiry", "local")
        self.change_two_rows()
        self.done("gc", "G", "--keep", "1")
        self.pull("R")
        self.done("clone", "R", "S", "--replica", "--expiry", "local")
        self.assertEqual(self.done("diff", "S", "1", "2").out, self.done("diff", "R", "1", "2").out)

    def test_a_gap_before_an_empty_state_is_no_first_commit(self):
        self.make_origin()
        self.done("query", "G", "MATCH (n) DETACH DELETE n", "-m", "wipe")
        self.done("clone", "G", "R", "--replica", "--depth", "1")
        self.done("clone", "R", "S", "--replica")
        commits = self.done("sql", "S", "SELECT kind, message FROM commits() LIMIT 1", "--format", "jsonl").lines
        self.assertEqual(commits, [{"kind": "query", "message": "wipe"}])

    def test_one_key_does_not_name_relationships(self):
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {k: 'a'})-[:R]->(:P {k: 'b'})")
        self.assertIn("two keys", self.refused(2, "sql", "G", "FROM changes('R', key := 'a')").err)

    def test_an_origin_is_another_graph(self):
        self.make_origin()
        self.done("branch", "create", "G", "side")
        self.done("clone", "G", "R", "--replica")
        self.done("clone", "G", "S", "--replica", "--branch", "side")
        self.assertIn("its own origin", self.refused(2, "remote", "R", "--set-url", "R").err)
        self.done("branch", "delete", "G", "side")
        self.assertIn("lacks that branch", self.refused(8, "pull", "S").err)


if __name__ == "__main__":
    main()
