"""No commit adds a key directory that was made before a purge."""

import os
import signal
import subprocess

from maintain.test_directory_purge import SECRET, SecretGraph
from support.program import main
from support.stored_text import files_holding


class LateDirectory(SecretGraph):
    def stop(self, failpoint: str, *words: str) -> tuple[subprocess.Popen[bytes], int]:
        process = self.start(*words, env={"SLUICE_FAILPOINT": failpoint})
        return process, self.stopped_process(process)

    def stop_load(self, failpoint: str, *words: str) -> tuple[subprocess.Popen[bytes], int]:
        return self.stop(failpoint + "=stop@1", "load", "G", "K=" + self.write_edges(900), *words)

    def erase(self) -> None:
        self.delete()
        result = self.finish(self.start("optimize", "G", "--purge", "P"))
        self.assertEqual(result.code, 0, result.err)

    def kill_leader(self, process: subprocess.Popen[bytes], pid: int) -> None:
        os.kill(pid, signal.SIGKILL)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.err)

    def assert_loaded(self, edges: int) -> None:
        self.assertEqual(len(self.rows("K")), edges)
        self.assert_erased()

    def test_a_load_that_reuses_a_directory(self) -> None:
        stopped = self.stop_load("prepare.after_plan")
        self.erase()
        self.resume(*stopped)
        self.assert_loaded(1800)

    def test_a_load_that_makes_a_directory(self) -> None:
        stopped = self.stop_load("keys.after_directory", "P=" + self.write_nodes(5))
        self.erase()
        self.resume(*stopped)
        self.assert_loaded(1800)

    def test_the_next_leader_of_a_load(self) -> None:
        stopped = self.stop_load("prepare.after_plan")
        self.erase()
        self.kill_leader(*stopped)
        self.assert_loaded(1800)

    def test_the_purge_rewrites_no_edge(self) -> None:
        self.remove_edges()
        stopped = self.stop_load("prepare.after_plan")
        self.erase()
        self.resume(*stopped)
        self.assert_loaded(900)

    def test_an_overwrite(self) -> None:
        self.remove_edges()
        stopped = self.stop_load("prepare.after_plan", "--mode=overwrite")
        self.erase()
        self.resume(*stopped)
        self.assert_loaded(900)

    def test_a_first_sync(self) -> None:
        self.remove_edges()
        stopped = self.stop_load("prepare.after_plan", "--mode=sync")
        self.erase()
        self.resume(*stopped)
        self.assert_loaded(900)

    def test_an_optimize_beside_a_purge_of_other_tables(self) -> None:
        """A purge of P would wait for the optimize."""
        self.remove_edges()
        self.load("K=" + self.write_edges(900), "--no-compress")
        stopped = self.stop("prepare.after_plan=stop@1", "optimize", "G", "K", "--compress")
        self.delete()
        result = self.finish(self.start("optimize", "G", "--purge", "Q"))
        self.assertEqual(result.code, 0, result.err)
        self.resume(*stopped)
        self.collect()
        self.assertEqual(len(self.list_files("*.keys")), 3)
        self.assertNotIn(".keys", [file.suffix for file in files_holding(self.path("G"), SECRET)])

    def test_a_purge_of_nodes_lists_their_edges(self) -> None:
        self.delete()
        self.assertEqual(list(self.done("optimize", "G", "--purge", "Q", "--json").document["tables"]), ["Q", "L"])
        tables = self.done("optimize", "G", "--purge", "P", "K", "--json").document["tables"]
        self.assertEqual(list(tables), ["P", "K", "L"])


if __name__ == "__main__":
    main()
