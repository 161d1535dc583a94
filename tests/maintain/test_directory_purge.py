"""optimize --purge, then gc: no key directory has the key of a node that is gone, even if no edge was deleted."""

import os
import signal
import subprocess

from maintain.test_key_directories import FORCED, SCHEMA, CodedGraph, make_key
from support.program import main
from support.stored_text import files_holding

SECRET = "5ec7e700-0000-4000-8000-123456789abc"


class SecretGraph(CodedGraph):
    def setUp(self) -> None:
        """The secret node has no edge. K has its key in one directory, and L in one of two."""
        super().setUp()
        self.environment.update(FORCED)
        self.load("P=" + self.write("secret.csv", f"id\n{SECRET}\n"))
        links = self.write("l.csv", f"from,to\nq,{make_key(1)}\n")
        self.write("q.csv", "id\nq\n")
        self.load("P=" + self.write_nodes(300), "Q=q.csv", "K=" + self.write_edges(900), "L=" + links)
        self.optimize()
        self.collect()
        self.assertEqual([file.suffix for file in files_holding(self.path("G"), SECRET)].count(".keys"), 2)

    def delete(self, key: str = SECRET) -> None:
        """Another command may be stopped meanwhile."""
        result = self.finish(self.start("query", "G", f"MATCH (p:P {{id: '{key}'}}) DETACH DELETE p"))
        self.assertEqual(result.code, 0, result.err)

    def change_nodes(self, key: str, properties: dict[str, str], *words: str) -> None:
        nodes = {**SCHEMA["nodes"], "P": {"key": key, "properties": properties}}
        self.done("schema", "apply", "G", self.write("changed.json", {**SCHEMA, "nodes": nodes}), *words)

    def assert_erased(self) -> None:
        self.collect()
        self.assertEqual(files_holding(self.path("G"), SECRET), [])
        self.clean()

    def purge(self, *words: str) -> None:
        before = self.content()
        self.optimize("--purge", *words)
        self.assertEqual(self.content(), before)
        self.assert_erased()

    def remove_edges(self) -> None:
        """Afterwards a purge has nothing to rewrite in K."""
        self.done("query", "G", "MATCH ()-[k:K]->() DELETE k")
        self.optimize("--purge")

    def stop_purge(self, failpoint: str) -> tuple[subprocess.Popen[bytes], int]:
        process = self.start("optimize", "G", "--purge", env={"SLUICE_FAILPOINT": failpoint})
        return process, self.stopped_process(process)

    def resume(self, process: subprocess.Popen[bytes], pid: int) -> None:
        os.kill(pid, signal.SIGCONT)
        result = self.finish(process)
        self.assertEqual(result.code, 0, result.err)


class DirectoryPurge(SecretGraph):
    def test_a_deleted_node(self) -> None:
        self.delete()
        self.purge()
        self.assertEqual(len(self.list_files("*.keys")), 3)
        self.assert_optimized("--purge")

    def test_only_the_node_type_is_named(self) -> None:
        self.delete()
        self.purge("P")

    def test_a_purge_of_other_nodes_leaves_clean_edges_alone(self) -> None:
        self.done("query", "G", "MATCH ()-[k:K]->() WHERE k.n = 1 DELETE k")
        files = self.list_files("*")
        self.optimize("--purge", "P")
        self.collect()
        self.assertEqual(self.list_files("*"), files)

    def test_an_overwrite_with_as_many_nodes(self) -> None:
        self.nodes = 0
        self.load("P=" + self.write_nodes(301), "--mode=overwrite")
        self.purge("P")

    def test_a_changed_key(self) -> None:
        self.change_nodes("id", {"id": "string", "code": "string?"})
        self.done("query", "G", "MATCH (p:P) SET p.code = reverse(p.id)")
        self.change_nodes("code", {"code": "string"}, "--allow-data-loss")
        self.purge("P")

    def test_edges_become_text_if_no_directory_pays(self) -> None:
        self.delete()
        self.load("P=" + self.write_nodes(3000))
        del self.environment["SLUICE_TEST_PACK"]
        self.purge()
        self.assertEqual(self.list_files("*.keys"), [])

    def test_a_killed_purge_is_repeated(self) -> None:
        self.delete()
        self.run_program("optimize", "G", "--purge", env={"SLUICE_FAILPOINT": "keys.after_directory=killpool"})
        self.purge()

    def test_a_node_that_is_deleted_meanwhile_starts_no_round(self) -> None:
        self.delete()
        stopped = self.stop_purge("purge.after_rewrite=stop@1,purge.after_segment=error@2")
        self.delete(make_key(7))
        self.resume(*stopped)
        self.assert_erased()

    def test_a_directory_that_is_added_meanwhile_starts_a_round(self) -> None:
        """A merge adopts the fragments of a branch, with their directory, if the table is unchanged on main."""
        self.remove_edges()
        self.done("branch", "create", "G", "side")
        self.load("K=" + self.write_edges(900), "--branch=side")
        self.delete()
        stopped = self.stop_purge("purge.after_rewrite=stop@1")
        result = self.finish(self.start("merge", "G", "side", env={"SLUICE_TEST_BULK": "1"}))
        self.assertEqual(result.code, 0, result.err)
        self.resume(*stopped)
        self.assertEqual(len(self.rows("K")), 900)
        kinds = [commit["kind"] for commit in self.done("log", "G", "--json").lines]
        self.assertIn("optimize", kinds[: kinds.index("merge")])
        self.done("branch", "delete", "G", "side")
        self.assert_erased()


if __name__ == "__main__":
    main()
