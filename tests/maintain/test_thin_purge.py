"""A purge leaves no erased value in a lender, its runs or its index files, whichever update races with it."""

import os
import signal
import subprocess
import uuid
from typing import Any
from unittest import mock

from maintain import test_purge
from support.clock import Clock
from support.program import main
from support.stored_text import read_files
from support.thin import LONG, is_thin

ROWS = 200
PROPERTIES = {"id": "int64", "name": "string?", "bio": "string?", "n": "int64?"}
INDEXES = {"by_name": {"kind": "sorted", "on": "name"}, "by_bio": {"kind": "sorted", "on": "bio"}}
os.environ["SLUICE_TEST_INDEX_PART"] = "1000000"

Stopped = tuple[subprocess.Popen[bytes], int]


def make_schema(**more: str) -> dict[str, Any]:
    properties = {**PROPERTIES, **more}
    return {"nodes": {"P": {"key": "id", "properties": properties, "unique": [["name"]], "indexes": INDEXES}}}


class Lenders:
    """Mixed into the classes of test_purge, whose own cases run with borrowing in the long form."""

    updates = 0

    def begin(self, **options: object) -> None:
        """The last row is secret."""
        self.planted = []
        self.key = self.number()
        rows = [{"id": i, "name": self.public(f"name {i}"), "bio": self.public(f"bio {i}")} for i in range(ROWS)]
        rows.append({"id": self.key, "name": self.text(), "bio": self.text()})
        self.graph.load({"P": rows}, mode="overwrite", **options)

    def list_thin(self) -> set[str]:
        return {name for name, content in self.files().items() if "/fragments/" in name and is_thin(content)}

    def update(self, first: dict[str, object], **options: object) -> None:
        """Gives the first row these values, and the others like ones."""
        before = self.list_thin()
        self.updates += 1
        rest = [{"id": i, **dict.fromkeys(first, self.public(f"{self.updates} {i}"))} for i in range(1, ROWS)]
        self.graph.load({"P": [{"id": 0, **first}, *rest]}, mode="upsert", **options)
        self.assertTrue(self.list_thin() - before)

    def write_scores(self) -> str:
        self.updates += 1
        return self.path(self.write("n.csv", "id,n\n" + "".join(f"{i},{self.updates}\n" for i in range(ROWS))))

    def score(self) -> bool:
        """Returns whether it has borrowed."""
        before = self.list_thin()
        self.assertEqual(self.graph.load({"P": self.write_scores()}, mode="upsert").updated, ROWS)
        return bool(self.list_thin() - before)

    def stop_at(self, failpoint: str, *words: str) -> Stopped:
        process = self.start(*words, "--json", env={"SLUICE_FAILPOINT": failpoint})
        return process, self.stopped_process(process)

    def stop_purge(self, failpoint: str, *words: str) -> Stopped:
        return self.stop_at(failpoint, "optimize", self.location, "--purge", *words)

    def stop_update(self, by_statement: bool = False, later: str = "") -> Stopped:
        before, words = self.list_thin(), ("load", self.location, "P=" + self.write_scores(), "--mode=upsert")
        if by_statement:
            self.environment["SLUICE_TEST_SPOOL"] = "1"
            words = ("query", self.location, f"MATCH (p:P) SET p.n = {self.updates}")
        stopped = self.stop_at("prepare.after_plan=stop@1" + later, *words)
        self.assertTrue(self.list_thin() - before)
        return stopped

    def resume(self, stopped: Stopped) -> dict[str, Any]:
        os.kill(stopped[1], signal.SIGCONT)
        result = self.finish(stopped[0])
        self.assertEqual(result.code, 0, result.err)
        return result.lines[-1]

    def begin_race(self) -> None:
        self.begin()
        self.delete(self.key)
        self.assertEqual(set(self.found()), set(self.planted))

    def check_race(self) -> None:
        self.graph.gc(keep=1)
        self.assertEqual((self.found(), self.entries(".run")), ({}, 2 * ROWS))
        self.assertEqual(self.graph.to_arrow("P")["n"].to_pylist(), [self.updates] * ROWS)
        self.assertEqual(self.graph.verify()["problems"], [])

    def test_replaced_deleted_and_dropped_values_of_all_branches_and_a_backup(self) -> None:
        self.create(make_schema(old="string?"))
        self.begin(compress=True)
        self.update({"name": self.text(), "old": self.text()})
        self.graph.create_branch("b")
        self.update({"bio": self.text(), "name": "public"}, branch="b")
        self.graph.mutate([{"op": "insert", "node": "P", "set": {"id": -1, "name": "main"}}])
        self.graph.merge("b", delete_source=True)
        self.update({"bio": "public"})
        self.delete(self.key)
        self.graph.apply_schema(make_schema(), allow_data_loss=True)
        self.assertTrue(self.score() and self.found("derived/"))
        self.graph.backup(self.path("copy"))
        self.erase()
        self.assertEqual((self.list_thin(), self.entries(".run")), (set(), 2 * (ROWS + 1)))
        self.files = lambda: read_files(self.path("copy"))
        self.assertEqual(set(self.found()), set(self.planted))
        self.graph.backup(self.path("copy"))
        self.assertEqual(self.found(), {})

    def test_an_update_that_commits_during_a_purge(self) -> None:
        self.create(make_schema())
        self.begin_race()
        words = ("--op-id", str(uuid.uuid4()))
        purge = self.stop_purge("maintain.after_list=stop@1,purge.after_rewrite=stop@2", *words)
        self.assertTrue(self.score())
        os.kill(purge[1], signal.SIGCONT)
        purge = purge[0], self.stopped_process(purge[0])
        self.assertFalse(self.score())  # or the purge could never end
        commit = self.resume(purge)["commit"]
        self.graph.optimize()  # drops the rows that were copied
        self.assertTrue(self.score())
        self.check_race()
        self.assertEqual(self.done("optimize", self.location, "--purge", "--json", *words).document["commit"], commit)
        self.assertEqual(self.graph.log()[0].kind, "load")

    def test_a_retry_whose_rewrite_has_expired_still_finds_the_lenders(self) -> None:
        self.create(make_schema())
        self.begin_race()
        words = ("P", "--op-id", str(uuid.uuid4()), "--if-head", self.graph.log()[0].commit)
        process, pid = self.stop_purge("maintain.after_list=stop@1,purge.after_rewrite=kill@1", *words)
        update = self.stop_update()
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, -signal.SIGKILL)
        self.assertEqual(self.resume(update)["restarts"], 0)
        self.graph.gc(keep=1)
        self.done("optimize", self.location, "--purge", *words)
        self.check_race()


class Local(Lenders, test_purge.Local):
    def test_a_lender_that_has_only_replaced_values(self) -> None:
        self.create(make_schema())
        self.graph.load({"P": [{"id": i, "name": f"{i:0300}", "bio": "" if i else self.text()} for i in range(ROWS)]})
        self.update({"bio": "public"})
        self.graph.optimize()
        self.graph.gc(keep=1)
        self.assertTrue(self.found("derived/"))
        self.erase()

    def test_an_update_that_is_planned_before_a_purge_and_commits_after_it(self) -> None:
        self.create(make_schema())
        for by_statement in (False, True):
            self.begin_race()
            update = self.stop_update(by_statement)
            self.graph.optimize(purge=True)
            self.assertEqual(self.resume(update)["restarts"], 1)
            self.check_race()

    def test_an_update_that_is_planned_during_the_rewrite(self) -> None:
        """It commits before the last plan of the purge, between that and its commit, or afterwards."""
        self.create(make_schema())
        for point in ("purge.after_segment=stop@1", "prepare.after_plan=stop@3", "purge.after_commit=stop@1"):
            with self.subTest(point):
                self.begin_race()
                purge = self.stop_purge("maintain.after_list=stop@1," + point, "--if-head", self.graph.log()[0].commit)
                update = self.stop_update()
                os.kill(purge[1], signal.SIGCONT)
                purge = purge[0], self.stopped_process(purge[0])
                self.assertEqual(self.resume(update)["restarts"], int("after_commit" in point))
                self.resume(purge)
                self.check_race()

    def test_a_statement_that_is_redone_before_or_during_a_purge(self) -> None:
        self.create(make_schema())
        for is_during in (False, True):
            self.begin_race()
            purge = self.stop_purge("maintain.after_list=stop@1") if is_during else None
            process, pid = self.stop_update(True, ",prepare.after_plan=stop@2")
            self.graph.mutate([{"op": "update", "node": "P", "key": 3, "set": {"bio": "new"}}])
            os.kill(pid, signal.SIGCONT)
            update = process, self.stopped_process(process)
            if purge:
                self.resume(purge)
            else:
                self.graph.optimize(purge=True)
            self.assertEqual(self.resume(update)["restarts"], 2)
            self.graph.gc(keep=1)
            self.assertEqual((self.found(), self.graph.verify()["problems"]), ({}, []))
            expected = {"id": 3, "name": self.public("name 3"), "bio": "new", "n": self.updates}
            self.assertEqual(self.graph.get("P", 3), expected)

    def test_a_second_purge_erases_the_lenders_that_a_merge_has_brought_back(self) -> None:
        self.create(make_schema())
        self.begin()
        self.graph.create_branch("b")
        self.delete(self.key)
        self.assertTrue(self.graph.optimize(purge=True)["holders"])
        self.update({"bio": "public"}, branch="b")
        self.done("merge", self.location, "b", "--delete-source", env={"SLUICE_TEST_BULK": "1"})
        self.graph.gc(keep=1)
        self.assertEqual((self.graph.get("P", self.key), self.graph.get("P", 0)["bio"]), (None, "public"))
        self.erase()

    def test_a_statement_that_has_staged_nothing_when_a_purge_begins(self) -> None:
        """It copies the deleted row from its older base, and its redo keeps that fragment."""
        self.create(make_schema())
        self.environment["SLUICE_TEST_SPOOL"] = "1"
        for point in ("purge.after_segment=stop@1", "prepare.after_plan=stop@3"):
            self.begin()
            self.graph.optimize(purge=True)
            self.graph.gc(keep=1)
            text = "UNWIND range(1, 1100) AS i MATCH (p:P {id: 0}) WITH count(*) AS c "  # so that it is large
            text += "CALL algo.pageRank({snapshot: true}) YIELD node SET node.n = c"
            with mock.patch.dict(self.environment, SLUICE_TEST_BORROW="0"):
                update = self.stop_at("prepare.after_pin=stop@1", "query", self.location, text)
            self.delete(self.key)
            purge = self.stop_purge(point)
            self.assertEqual(self.resume(update)["restarts"], 1)
            self.assertFalse(self.list_thin())
            self.resume(purge)
            self.graph.gc(keep=1)
            self.assertEqual((self.found(), self.graph.verify()["problems"]), ({}, []))

    def test_updates_of_another_type_delay_the_last_commit_only_once(self) -> None:
        self.create({"nodes": {**make_schema()["nodes"], "Q": {"key": "id", "properties": {"id": "int64"}}}})
        self.begin()
        process, pid = self.stop_purge("prepare.after_plan=stop@3,prepare.after_plan=stop@4", "Q")
        self.assertTrue(self.score())
        os.kill(pid, signal.SIGCONT)
        purge = process, self.stopped_process(process)
        self.assertFalse(self.score())
        self.assertEqual(self.resume(purge)["restarts"], 1)
        self.assertTrue(self.score())

    def test_a_failed_purge_ends_its_pause(self) -> None:
        self.create(make_schema())
        self.begin_race()
        process, pid = self.stop_purge("maintain.after_list=stop@1,purge.after_rewrite=error@2")
        self.assertTrue(self.score())
        os.kill(pid, signal.SIGCONT)
        self.assertGreater(self.finish(process).code, 0)
        self.assertTrue(self.score())

    def test_the_pause_of_a_killed_purge_expires_and_its_retry_is_complete(self) -> None:
        self.create(make_schema())
        self.begin_race()
        process, pid = self.stop_purge("maintain.after_list=stop@1,purge.after_rewrite=kill@2")
        self.assertTrue(self.score())
        os.kill(pid, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, -signal.SIGKILL)
        clock, before = Clock(self.path("clock")), self.list_thin()
        clock.skip(3600)
        self.done("load", self.location, "P=" + self.write_scores(), "--mode=upsert", env=clock.environment)
        self.assertTrue(self.list_thin() - before)
        self.erase()


class Packed(test_purge.Packing, Local):
    pass


class OnS3(Lenders, test_purge.OnS3):
    def test_a_lease_keeps_the_lenders_of_a_plan(self) -> None:
        self.create(make_schema())
        self.begin_race()
        update = self.stop_update()
        self.graph.optimize(compress=True)
        self.graph.gc(keep=1)
        self.assertEqual(self.resume(update)["restarts"], 0)
        self.graph.gc(keep=1)
        self.erase()
        self.check_race()


if not LONG:
    del OnS3
    for case in dir(test_purge.Local):
        if case.startswith("test_"):
            setattr(Lenders, case, None)

if __name__ == "__main__":
    main()
