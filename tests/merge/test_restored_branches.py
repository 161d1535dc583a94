"""The work of a deleted branch can be restored until gc."""

import signal
import time
import uuid
from pathlib import Path

from support.program import ProgramTest, main

import support.package  # noqa: F401
import sluice


class RestoredBranches(ProgramTest):
    def setUp(self) -> None:
        """Deletes a branch and its parent, which have rows in the log and in files."""
        super().setUp()
        self.graph = self.enterContext(sluice.Graph.create(self.path("G")))
        self.graph.create_branch("parent")
        self.graph.query("UNWIND range(1, 100) AS k CREATE (:Work {k: k})", branch="parent")
        self.graph.optimize(branch="parent", workers=0)
        self.graph.create_branch("work", "parent")
        self.graph.query("CREATE (:Work {k: 0})", branch="work")
        self.head = self.graph.log("work")[0].commit
        for branch in "work", "parent":
            self.done("branch", "delete", "G", branch)

    def delete(self, branch: str) -> str:
        """Deletes the branch, and returns its head."""
        with sluice.Graph.open(self.path("G")) as graph:
            head = graph.log(branch)[0].commit
        self.done("branch", "delete", "G", branch)
        return head

    def test_a_restored_branch_outlasts_gc_and_merges(self) -> None:
        self.done("branch", "create", "G", "work", "--from", self.head)
        self.done("gc", "G", "--keep", "1")
        self.done("merge", "G", "work", "--delete-source")
        self.done("gc", "G", "--keep", "1")
        self.assertEqual(self.done("count", "G", ":Work").out, "101\n")
        self.done("verify", "G")

    def test_the_age_of_gc_covers_it(self) -> None:
        self.graph.query("CREATE (:Later)")
        self.graph.close()
        self.done("gc", "G", "--keep", "1", "--older-than", "1d")
        self.done("branch", "create", "G", "work", "--from", self.head)
        self.assertEqual(self.done("count", "G", ":Work", "--branch", "work").out, "101\n")
        self.done("verify", "G")

    def test_the_age_covers_a_branch_with_expired_history(self) -> None:
        self.graph.close()
        self.done("branch", "create", "G", "work", "--from", self.head)
        for k in 101, 102, 103:
            self.done("query", "G", f"MATCH (w:Work) SET w.last = {k}", "--branch", "work")
            self.done("optimize", "G", "--purge", "--branch", "work")
        self.done("gc", "G", "--keep", "1")
        head = self.delete("work")
        self.done("gc", "G", "--older-than", "1d")
        self.done("branch", "create", "G", "work", "--from", head)
        self.assertEqual(self.done("count", "G", ":Work", "--branch", "work").out, "101\n")
        self.done("verify", "G")

    def test_the_age_covers_its_merge_base(self) -> None:
        self.graph.create_branch("work", self.head)
        self.graph.query("CREATE (:Other {n: 0})")
        self.graph.merge("main", into="work")
        for n in 1, 2:
            self.graph.query("MATCH (o:Other) SET o.n = $n", {"n": n})
        self.graph.close()
        time.sleep(4)  # main's history is then older than the age, and the deletion is not
        head = self.delete("work")
        self.done("gc", "G", "--older-than", "4s")
        self.done("branch", "create", "G", "work", "--from", head)
        self.done("merge", "G", "work")
        self.assertEqual(self.done("count", "G", ":Work").out, "101\n")

    def test_the_age_covers_a_deletion_during_gc(self) -> None:
        self.graph.close()
        self.done("branch", "create", "G", "work", "--from", self.head)
        self.done("query", "G", "CREATE (:Work {k: 101})", "--branch", "work")
        self.done("optimize", "G", "--branch", "work")
        root = Path(self.path("G"))
        fragment = next(root.glob("tables/*/fragments/*"))
        fragment.with_name(f"{uuid.uuid4()}-1.arrow").touch()  # gc stops when it has moved this orphan
        for _ in range(300):  # so many interrupted writes need a second pass
            (root / "attempts" / str(uuid.uuid4())).mkdir()
        collector = self.start("gc", "G", "--older-than", "1d", env={"SLUICE_FAILPOINT": "gc.after_move=stop"})
        self.stopped_process(collector)
        with sluice.Graph.open(self.path("G")) as graph:
            head = graph.log("work")[0].commit
            graph.delete_branch("work")
        while collector.poll() is None:
            collector.send_signal(signal.SIGCONT)
            time.sleep(0.01)
        self.assertEqual(self.finish(collector).code, 0)
        self.done("branch", "create", "G", "work", "--from", head)
        self.assertEqual(self.done("count", "G", ":Work", "--branch", "work").out, "102\n")

    def test_gc_ends_it(self) -> None:
        self.graph.close()
        self.done("gc", "G")
        self.assertIn("NOT_FOUND", self.run_program("branch", "create", "G", "work", "--from", self.head).err)

    def test_a_commit_without_its_files_is_refused(self) -> None:
        for fragment in Path(self.path("G")).glob("tables/*/fragments/*"):
            fragment.unlink()
        self.assertIn("gc has removed", self.run_program("branch", "create", "G", "work", "--from", self.head).err)


if __name__ == "__main__":
    main()
