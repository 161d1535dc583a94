"""gc keeps the log of a deleted branch for its children, but expires its tail and removes the tail's schema."""

import shutil
from pathlib import Path

import support.package  # noqa: F401

# isort: split
import sluice
from support.program import ProgramTest, main


class DeletedParent(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.create_branch("parent")
        self.graph.query("CREATE (:Old {n: 1})", branch="parent")
        self.first = self.graph.log("parent", limit=1)[0].commit
        self.graph.query("CREATE (:Note {n: 2})", branch="parent")
        self.graph.create_branch("child", "parent")
        self.graph.query("CREATE (:Note {n: 4})")
        before = self.schemas()
        self.graph.query("CREATE (:Idea {n: 8})", branch="parent")
        (self.last_schema,) = self.schemas() - before

    def schemas(self) -> set[Path]:
        return set(Path(self.path("G/schema")).iterdir())

    def expire(self, keep: int = 0) -> None:
        self.graph.delete_branch("parent")
        self.graph.gc(keep=keep)
        self.assertFalse(self.last_schema.exists())

    def total(self, graph: str = "G", branch: str = "main") -> int:
        with sluice.Graph.open(self.path(graph)) as opened:
            opened.verify()
            return next(iter(opened.query("MATCH (n) RETURN sum(n.n)", branch=branch)))[0]

    def test_its_child_merges_both_ways(self) -> None:
        self.expire()
        self.graph.create_branch("other")
        self.graph.merge("child")
        self.graph.merge("other", into="child")
        self.assertEqual((self.total(), self.total(branch="child")), (7, 7))

    def test_gc_runs_again(self) -> None:
        self.expire()
        self.assertEqual(self.done("gc", "G", "--json").document["files"], 0)
        self.graph.delete_branch("child")
        self.done("gc", "G")
        self.assertEqual(len(list(Path(self.path("G/branches")).iterdir())), 1)

    def test_backups_are_taken_updated_and_restored(self) -> None:
        self.graph.backup(self.path("early"))
        self.expire(keep=1)
        for _ in range(2):
            self.graph.query("CREATE (:Note {n: 16})", branch="child")
            self.done("backup", "G", "early")
            self.done("backup", "G", "late")
        for copy in ("early", "late"):
            self.done("backup", copy, "restored")
            self.done("merge", "restored", "child")
            self.assertEqual(self.total("restored"), 39)
            shutil.rmtree(self.path("restored"))

    def test_its_expired_commits_are_shown_but_not_read(self) -> None:
        self.expire(keep=1)
        on_child = "--branch", "child", "--json"
        self.assertEqual(self.done("show", "G", self.first, *on_child).document["types"][0]["type"], "Old")
        self.assertIn(self.first, self.done("log", "G", *on_child).out)
        for words in (
            ("diff", "G", self.first, "head"),
            ("changes", "G", "--since", self.first),
            ("revert", "G", "--to", self.first),
        ):
            self.assertEqual(self.run_program(*words, *on_child).error["code"], "NOT_FOUND", words)

    def test_what_it_has_merged_stays_for_its_checkpoint(self) -> None:
        self.graph.create_branch("side")
        self.graph.query("CREATE (:Note {n: 16})", branch="side")
        self.graph.merge("side", into="parent", delete_source=True)
        self.graph.create_checkpoint("kept", branch="parent")
        self.graph.query("CREATE (:Later {n: 32})", branch="parent")
        self.graph.delete_branch("parent")
        for _ in range(2):
            self.done("gc", "G")
            self.assertEqual(len(list(Path(self.path("G/branches")).iterdir())), 4)

    def test_the_lost_schema_of_a_tail_that_has_not_expired_is_damage(self) -> None:
        self.graph.create_checkpoint("kept", branch="parent")
        self.graph.delete_branch("parent")
        self.graph.gc()
        self.last_schema.unlink()
        for words in (("merge", "G", "child"), ("backup", "G", "copy"), ("verify", "G"), ("gc", "G")):
            result = self.run_program(*words)
            self.assertIn("CORRUPT", result.err, words)
            self.assertIn(self.last_schema.name, result.out + result.err, words)


if __name__ == "__main__":
    main()
