"""head~N and its relatives count the lines of `sluice log`, wherever a place is accepted."""

import os
import subprocess

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64"}}}}


class RelativePlaces(ProgramTest):
    def setUp(self):
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G"), SCHEMA))
        self.add(1, 2, 3)

    def add(self, *keys, branch=None):
        for key in keys:
            self.graph.load({"P": [{"id": key}]}, branch=branch)

    def commit(self, place, branch=None):
        with self.graph.snapshot(branch, place) as snapshot:
            return snapshot.commit

    def code(self, place):
        with self.assertRaises(sluice.SluiceError) as caught:
            self.commit(place)
        return caught.exception.code

    def test_steps_follow_first_parents_past_forks(self):
        graph = self.graph
        graph.create_branch("side", "main~1")
        self.add(10, 11, branch="side")
        graph.merge("side")
        graph.optimize()
        graph.create_branch("deep", "side~")
        self.add(20, branch="deep")
        self.assertEqual([each.kind for each in graph.log(limit=3)], ["optimize", "merge", "load"])
        for branch in ("main", "side", "deep"):
            log = graph.log(branch)
            ids = [each.commit for each in log]
            graph.create_checkpoint("at-" + branch, branch=branch, at="head~0")
            for origin in ("head", branch, ids[0], log[0].generation, "2999-01-01", "at-" + branch):
                self.assertEqual([self.commit(f"{origin}~{n}", branch) for n in range(len(ids))], ids, origin)
            self.assertEqual([self.commit(place) for place in (branch + "~", branch + "~1~~1")], [ids[1], ids[3]])
            self.assertEqual(self.code(f"{branch}~{len(ids)}"), "NOT_FOUND")
        with graph.snapshot(at="side~1") as snapshot:
            self.assertEqual(snapshot.query("MATCH (p) RETURN max(p.id) AS k", memory="256M").all()[0]["k"], 10)
        for place in ("head~-1", "head~x", "~1", "HEAD~1", "head^", "nothing~1", "x" * 300 + "~1", "head~" + "9" * 30):
            self.assertEqual(self.code(place), "USAGE", place)
        for place in ("99~1", "0~1", "head" + f"~{2**64 - 1}" * 2):
            self.assertEqual(self.code(place), "NOT_FOUND", place)

    def test_a_step_is_one_commit_of_a_group(self):
        files = [self.write(f"{key}.jsonl", {"op": "insert", "node": "P", "set": {"id": key}}) for key in (4, 5, 6)]
        group = os.path.join(os.environ["SLUICE_BUILD_DIR"], "tests", "test_group")
        subprocess.run([group, "--mutate", "G", *files], cwd=self.folder, check=True, capture_output=True)
        self.assertEqual([each.generation for each in self.graph.log(limit=4)], [5, 5, 5, 4])
        self.graph.create_branch("b", "head~1")
        places = ("head~1", "5~2", "head~3", "b~0", "b~1", "b~2")
        self.assertEqual([self.graph.count("P", at=place) for place in places], [5, 4, 3, 5, 4, 3])
        self.assertIn("generation 5, after 1 other commit in it\n", self.done("show", "G", "head~1").out)

    def test_every_command(self):
        self.assertEqual(self.done("count", "G", "--at", "head~1", "--json").document, {"P": 2})
        self.assertEqual(self.done("show", "G", "main~2", "--json").document["generation"], 2)
        self.assertEqual(self.done("diff", "G", "head~2", "main", "--json").document["inserted"], 2)
        self.assertEqual(self.done("changes", "G", "--since", "head~1").lines[0]["key"], 3)
        counted = self.done("sql", "G", "SELECT count(*) AS n FROM P", "--at", "head~2", "--json")
        self.assertEqual(counted.document["n"], 1)
        self.done("load", "G", "P=" + self.write("p.csv", "id\n9\n"), "--create-branch", "--branch=b", "--from=head~2")
        self.done("branch", "create", "G", "c", "--at", "b~0")
        self.done("branch", "create", "G", "d", "--from", self.commit("head", "b") + "~1")
        self.assertEqual([[row["id"] for row in self.rows("P", "G", "--branch", b)] for b in "cd"], [[1, 9], [1]])
        self.assertIn("head~1 for the one before", self.refused(2, "show", "G", "HEAD~1").err)

    def test_names_keep_their_meaning(self):
        ids = [each.commit for each in self.graph.log()]
        self.graph.create_checkpoint("head~1", at=3)
        self.graph.create_checkpoint("head~2", at=1)
        self.graph.create_branch("main~1", ids[2])
        self.assertEqual([self.commit(place) for place in ("head~2", "head~1~1", "head~3")], [ids[3], ids[2], ids[3]])
        self.assertEqual(self.done("show", "G", "main~1", "--json").document["commit"], ids[2])
        self.assertEqual(len(self.graph.diff("main~1", "main")), 2)
        self.assertEqual(self.code("main~1"), "USAGE")
        self.graph.create_branch("next", "main~1")
        self.assertEqual(self.commit("head", "next"), ids[2])

    def test_expired_history(self):
        for more in ((), ("--drop-metadata",)):
            self.add(*(len(more) * 10 + key for key in (4, 5)))
            self.done("gc", "G", "--keep", "1", *more)
            self.assertIn("expired", self.refused(8, "count", "G", "--at", "head~3").err)

    def test_a_retried_revert_does_not_count_again(self):
        first = self.graph.revert("head~1", operation="once")
        self.add(4)
        again = self.graph.revert("head~1", operation="once")
        self.assertEqual((again.commit, again.repeated, self.graph.count("P")), (first.commit, True, 3))
        self.graph.optimize()
        self.assertTrue(self.graph.revert("head~1", operation="once").repeated)
        self.assertIsNone(self.graph.revert("head~0").commit)
        self.assertEqual(self.graph.revert("head~0", operation="empty").deleted, 0)
        self.add(5)
        self.assertTrue(self.graph.revert("head~0", operation="empty").repeated)
        self.assertEqual(self.graph.count("P"), 4)
        self.clean()

    def test_a_revert_over_maintenance_alone_names_the_commit_to_use(self):
        meant = self.commit("head~1")
        self.graph.optimize()
        self.graph.create_checkpoint("optimized")
        self.graph.create_branch("side")
        head = self.commit("head")
        for branch in ("main", "side"):
            for origin in ("head", "side", "optimized", head):
                said = self.refused(2, "revert", "G", "--to", f"{origin}~1", "--branch", branch).err
                self.assertIn(f"revert to {meant}", said)
        self.assertEqual(self.commit("head"), head)
        self.assertEqual(self.graph.revert(meant).deleted, 1)
        self.assertEqual(self.graph.revert("head~2", branch="side").deleted, 1)
        self.assertEqual(self.graph.revert("head~1").inserted, 1)


if __name__ == "__main__":
    main()
