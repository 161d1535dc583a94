#!/usr/bin/env python3
"""gc frees old control records and, on request, the metadata of commits: in a graph and in its backup."""

import os
import pathlib
import shutil
import signal

from compat.recording import RELEASES, Session
from support.clock import Clock
from support.program import main

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int64?"}}}}
DROP = ("--keep", "1", "--drop-metadata")
MONTH = 31 * 86400


class DiskSpace(Session):  # type: ignore[misc]
    def setUp(self) -> None:
        super().setUp()
        self.clock = Clock(self.path("clock"))
        self.environment: dict[str, str] = {**self.environment, **self.clock.environment}
        self.value = 0

    def update(self, *words: str) -> str:
        self.value += 1
        self.write("p.csv", f"id,n\n1,{self.value}\n")
        return str(self.done("load", "G", "P=p.csv", "--mode", "upsert", "--json", *words).document["commit"]["id"])

    def work(self) -> None:
        self.update("--branch", "job", "--create-branch")
        self.done("merge", "G", "job", "--delete-source")
        self.done("optimize", "G", "--purge")  # which starts a segment

    def age(self) -> str:
        """Returns a commit that nothing needs."""
        self.init(SCHEMA)
        first = self.update()
        large = "UNWIND range(2, 5000) AS i CREATE (:P {id: i})"
        killed = self.run_program("query", "G", large, env={"SLUICE_FAILPOINT": "arm.after=kill"})  # for the audit
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.work()
        self.work()
        self.clock.skip(MONTH)
        return first

    def sizes(self, directory: str) -> list[int]:
        return [path.stat().st_size for path in pathlib.Path(self.path(directory)).rglob("*") if path.is_file()]

    def test_a_graph_and_its_backup_stop_growing(self) -> None:
        self.age()
        self.done("backup", "G", "copy")
        self.assertEqual(len(self.sizes("copy/audit")), 1)
        measured = []
        for rounds in (1, 1, 10):
            for _ in range(rounds):
                self.work()
            self.clock.skip(MONTH)
            self.work()
            self.done("gc", "G", *DROP)
            self.done("backup", "G", "copy")
            measured.append([figure(self.sizes(graph)) for graph in ("G", "copy") for figure in (len, sum)])
        for early, late in zip(*measured[1:]):
            self.assertLessEqual(late, 1.05 * early, measured)
        self.assertEqual(self.sizes("G/audit") + self.sizes("copy/audit"), [])
        self.assertEqual(self.rows("P", "copy"), self.rows("P"))
        self.clean("copy")

    def test_a_dropped_commit_has_expired_and_a_retry_keeps_its_answer(self) -> None:
        first = self.age()
        cursor = self.done("changes", "G", "--json").lines[0]["cursor"]
        self.update("--branch", "once", "--create-branch")
        merge = ("merge", "G", "once", "--delete-source", "--op-id", "once", "--json")
        merged = self.done(*merge).document
        self.work()
        self.clock.skip(86400)
        self.done("gc", "G", "--keep", "1")
        planned = self.done("gc", "G", *DROP, "--dry-run", "--json").document["paths"]
        self.assertIn("branches/1/lineage/1", planned)
        log = self.done("log", "G", "--json").out
        self.assertIn(first, log)
        self.done("gc", "G", *DROP)
        self.assertEqual([path for path in planned if os.path.exists(self.path("G/" + path))], [])
        self.assertNotIn(first, self.done("log", "G", "--json").out)
        again = self.done(*merge).document
        for member in ("commit", "outcome", "updated"):
            self.assertEqual(again[member], merged[member])
        for words in (("show", "G", first), ("show", "G", "2"), ("count", "G", "--at", "2")):
            error = self.run_program(*words, "--json").error
            self.assertEqual(error["code"], "NOT_FOUND")
            self.assertIn("expired", error["message"])
        self.assertTrue(self.run_program("changes", "G", "--since", cursor, "--json").error["details"]["gap"])
        self.done("salvage", "G", "P", "--into", "saved")
        self.assertEqual(self.rows("P", "saved"), self.rows("P"))

    def test_a_killed_gc_is_completed_by_the_next(self) -> None:
        self.age()
        self.work()
        rows = self.rows("P")
        for point in ("drop.after_horizon", "drop.after_file", "drop.after_control"):
            shutil.copytree(self.path("G"), self.path(point))
            killed = self.run_program("gc", point, *DROP, env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.done("verify", point)
            self.done("gc", point, *DROP)
            self.assertEqual(len(self.sizes(point + "/control/log")), 1)
            self.assertNotIn("1", os.listdir(self.path(point + "/branches/1/lineage")))
            self.assertEqual(self.rows("P", point), rows)

    def test_an_older_graph_is_freed_at_once_and_gets_deltas_by_itself(self) -> None:
        self.unpack(RELEASES / "0.3.0", "open")
        self.done("backup", "open", "fork")
        self.done("checkpoint", "create", "fork", "own")
        self.done("backup", "fork", "copy-of-fork")
        for number in range(66):
            self.done("checkpoint", "create", "open", f"c{number}")
        self.done("backup", "open", "copy")
        self.done("gc", "copy")  # it must remain a backup
        self.assertGreater(len(self.sizes("copy/control/log")), 2)
        self.done("gc", "open")
        self.done("backup", "open", "copy")
        for graph in ("open", "copy"):
            self.assertEqual(len(self.sizes(graph + "/control/log")), 1)
        self.assertEqual(self.run_program("backup", "open", "copy-of-fork", "--json").error["code"], "ALREADY_EXISTS")
        self.done("checkpoint", "create", "open", "last")
        (segment,) = pathlib.Path(self.path("open/control/log")).iterdir()
        self.assertIn(b"sluice-control-delta/1", segment.read_bytes())

    def test_a_backup_tells_its_own_old_copy_from_that_of_a_fork(self) -> None:
        self.age()
        self.done("backup", "G", "own")
        shutil.copytree(self.path("G"), self.path("fork"))
        self.done("query", "fork", "CREATE (:P {id: 0})")
        self.done("backup", "fork", "other")
        for _ in range(3):
            self.work()
            self.clock.skip(MONTH)
        self.done("gc", "G", *DROP)
        error = self.run_program("backup", "G", "other", "--json").error
        self.assertEqual(error["code"], "ALREADY_EXISTS")
        self.assertIn("another history", error["message"])
        self.assertEqual(self.rows("P", "other"), self.rows("P", "fork"))
        os.rename(self.path("own"), self.path("moved"))
        for note in pathlib.Path(self.path("G/cache")).glob("copied-*"):
            note.unlink()
        for number in range(64):  # the oldest note makes room
            self.write(f"G/cache/copied-{number}", "")
        old = self.rows("P", "moved")
        for point in ("note.after_eviction", "note.after_write"):
            killed = self.run_program("backup", "G", "moved", env={"SLUICE_FAILPOINT": point + "=kill"})
            self.assertEqual((killed.code, self.rows("P", "moved")), (-signal.SIGKILL, old))
        self.done("backup", "G", "moved")
        self.assertEqual(self.rows("P", "moved"), self.rows("P"))
        self.assertEqual(len(list(pathlib.Path(self.path("G/cache")).glob("copied-*"))), 64)

    def test_an_idle_branch_keeps_only_what_its_merge_needs(self) -> None:
        """Both sides overwrite a table without a key, which the merge learns from their commits."""
        self.init({**SCHEMA, "edges": {"E": {"from": "P", "to": "P", "properties": {"n": "int64"}}}})
        self.update()
        self.write("old.csv", "src,dst,n\n1,1,1\n")
        self.write("new.csv", "src,dst,n\n1,1,2\n")
        self.done("load", "G", "E=old.csv")
        self.done("load", "G", "E=new.csv", "--mode", "overwrite", "--branch", "idle", "--create-branch")
        self.work()
        self.done("load", "G", "E=new.csv", "--mode", "overwrite")
        self.done("branch", "create", "G", "following")
        counts = []
        for _ in range(3):
            for _ in range(3):
                self.work()
                self.done("merge", "G", "main", "--into", "following")
            self.clock.skip(MONTH)
            self.work()
            self.done("gc", "G", *DROP)
            counts.append(len(self.sizes("G/branches/1")))
        self.assertLessEqual(counts[2], counts[1])
        self.assertEqual(self.done("log", "G", "--json").out.count('"kind":"load"'), 3)
        self.done("merge", "G", "idle")
        self.assertEqual(len(self.rows("E")), 1)

    def test_merged_history_is_readable_without_the_control_log(self) -> None:
        self.init(SCHEMA)
        self.work()
        log = self.done("log", "G", "--all", "--json").out
        self.write("G/control/log/1.seg", "damaged")
        self.assertEqual(self.done("log", "G", "--all", "--json").out, log)

    def test_agents_that_merge_into_another_branch_reach_a_steady_state(self) -> None:
        """The first agent and main overwrite a table without a key, which the last merge must still learn."""
        self.init({**SCHEMA, "edges": {"E": {"from": "P", "to": "P", "properties": {"n": "int64"}}}})
        self.update()
        self.write("e.csv", "src,dst,n\n1,1,2\n")
        self.done("branch", "create", "G", "staging")
        self.done("load", "G", "E=e.csv", "--mode", "overwrite", "--branch", "job", "--create-branch")
        self.done("load", "G", "E=e.csv", "--mode", "overwrite")
        merge = ("merge", "G", "job", "--into", "staging", "--delete-source")
        self.done(*merge)
        counts = []
        for agents in (3, 3, 6):
            for _ in range(agents):
                self.clock.skip(MONTH)
                self.done("branch", "create", "G", "job", "--from", "staging")
                self.update("--branch", "job")
                self.done(*merge)
                self.done("optimize", "G", "--purge", "--branch", "staging")
            planned = self.done("gc", "G", *DROP, "--dry-run", "--json").document["paths"]
            self.assertGreaterEqual(sum(path.endswith("/CURRENT") for path in planned), agents - 2)
            killed = self.run_program("gc", "G", *DROP, env={"SLUICE_FAILPOINT": "drop.after_forget=kill"})
            self.assertEqual(killed.code, -signal.SIGKILL)
            self.done("gc", "G", *DROP)
            self.assertEqual([path for path in planned if os.path.exists(self.path("G/" + path))], [])
            self.done("backup", "G", "copy")
            counts.append([len(self.sizes(graph)) for graph in ("G", "copy")])
        self.assertEqual(counts[2], counts[1])
        for graph in ("G", "copy"):
            self.assertEqual(len(os.listdir(self.path(graph + "/branches"))), 4)  # with the last load of each type
            self.done("merge", graph, "staging")
            self.assertEqual((len(self.rows("E", graph)), self.rows("P", graph)), (1, [{"id": 1, "n": self.value}]))
            self.done("verify", graph)

    def test_a_threshold_counts_the_rows_that_only_the_forks_of_deleted_branches_keep(self) -> None:
        """A host runs gc with this threshold."""
        self.init(SCHEMA)
        self.done("branch", "create", "G", "staging")
        for number in range(8):
            self.write("p.csv", "id,n\n" + "".join(f"{key},{number}\n" for key in range(20_000)))
            self.done("branch", "create", "G", "job", "--from", "staging")
            self.done("load", "G", "P=p.csv", "--mode", "overwrite", "--branch", "job")
            self.done("merge", "G", "job", "--into", "staging", "--delete-source")
            if number == 1:
                self.done("checkpoint", "create", "G", "early", "--branch", "staging")
        tables = sum(self.sizes("G/tables"))
        planned = self.done("gc", "G", *DROP, "--dry-run", "--json").document
        done = self.done("gc", "G", *DROP, "--if-frees", str(tables // 4), "--json").document
        self.assertEqual(planned["generations"], done["generations"])
        self.assertEqual([path for path in planned["paths"] if os.path.exists(self.path("G/" + path))], [])
        self.assertEqual(sum("/fragments/" in path for path in planned["paths"]), 3)
        self.assertEqual(len(os.listdir(self.path("G/branches"))), 6)  # gone: the jobs 2 to 5, counted from 0
        expired = self.run_program("count", "G", "--branch", "staging", "--at", "5", "--json").error
        self.assertTrue(expired["details"]["collected"])
        self.assertEqual({row["n"] for row in self.rows("P", "G", "--at", "early")}, {1})
        self.done("merge", "G", "staging")
        self.assertEqual({row["n"] for row in self.rows("P")}, {7})
        self.done("verify", "G")

    def test_a_dry_run_also_forgets_the_parents_of_forgotten_branches(self) -> None:
        self.init(SCHEMA)
        self.done("branch", "create", "G", "staging")
        for number in range(6):
            self.write("p.csv", "id,n\n" + "".join(f"{key},{number}\n" for key in range(20_000)))
            self.done("branch", "create", "G", "job", "--from", "staging")
            self.done("branch", "create", "G", "part", "--from", "job")
            self.done("load", "G", "P=p.csv", "--mode", "overwrite", "--branch", "part")
            self.done("merge", "G", "part", "--into", "job", "--delete-source")
            self.done("merge", "G", "job", "--into", "staging", "--delete-source")
        planned = self.done("gc", "G", *DROP, "--dry-run", "--json").document
        done = self.done("gc", "G", *DROP, "--json").document
        self.assertEqual(planned["generations"], done["generations"])
        self.assertEqual([path for path in planned["paths"] if os.path.exists(self.path("G/" + path))], [])
        self.assertEqual(sum("/fragments/" in path for path in planned["paths"]), 3)


if __name__ == "__main__":
    main()
