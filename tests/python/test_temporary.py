"""Temporary graphs: where they are, who can reach them, and when they are removed."""

import fcntl
import gc
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

import support.package  # noqa: F401
import sluice
from sluice import Graph, _temporary
from support.program import TIMEOUT, ProgramTest, main

START = "import os, sys, sluice\ngraph = sluice.Graph.temporary()\ngraph.query('CREATE (:N)')\n"
ORPHAN = "sluice-temporary-" + "0" * 31


class Temporary(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.tmp = Path(self.folder).resolve() / "tmp"
        self.tmp.mkdir()
        os.symlink(self.tmp, self.path("link"))
        settings = {"TMPDIR": self.path("link"), "HOME": self.folder, "XDG_CACHE_HOME": ""}
        self.enterContext(mock.patch.dict(os.environ, settings, PYTHONPATH=str(Path(sluice.__file__).parents[1])))
        self.enterContext(mock.patch.object(_temporary, "_SHARED", ()))
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder)

    def test_it_is_ordinary_private_and_removed_at_close(self) -> None:
        with Graph.temporary() as graph, Graph.temporary({"nodes": {}}, mode="single") as closed:
            graph.query("CREATE (:N {a: 7})")
            self.assertEqual(self.done("query", graph.path, "MATCH (n) RETURN n.a AS a").out, "a\n7\n")
            self.assertRaises(sluice.SluiceError, closed.query, "CREATE (:N)")
            self.assertEqual([each.stat().st_mode & 0o777 for each in self.tmp.iterdir()], [0o700] * 2)
        graph.close()
        self.assertRaises(sluice.SluiceError, Graph.temporary, {"nodes": 1})
        self.assertRaises(FileNotFoundError, Graph.temporary, "absent.json")
        self.assertEqual(os.listdir(self.tmp), [])

    def test_an_unclosed_one_lasts_as_long_as_its_readers(self) -> None:
        for start, count in (
            (Graph.snapshot, lambda snapshot: snapshot.count("N")),
            (lambda graph: graph.scan("N"), lambda scan: scan.read_all().num_rows),
            (Graph.transaction, lambda transaction: len(transaction.query("MATCH (n) RETURN n").all())),
        ):
            graph = Graph.temporary({"nodes": {"N": {"properties": {"a": "int64"}}}})
            graph.load({"N": [{"a": 1}]})
            reader = start(graph)
            del graph
            gc.collect()
            self.assertEqual((count(reader), len(os.listdir(self.tmp))), (1, 1))
            del reader
            gc.collect()
            self.assertEqual(os.listdir(self.tmp), [])

    def test_memory_is_temporary_unless_it_is_a_directory(self) -> None:
        self.assertRaisesRegex(sluice.SluiceError, "NOT_FOUND.*Graph.temporary", Graph.open, ":memory:")
        for create in (Graph.create, Graph.open_or_create):
            with create(":memory:") as graph:
                self.assertEqual(Path(graph.path).parents[1], self.tmp)
        self.assertIn("ordinary directory", self.done("init", ":memory:", "--open").err)
        with Graph.open_or_create(":memory:") as graph:
            graph.query("CREATE (:N)")
        with Graph.open(":memory:") as graph:
            self.assertEqual(graph.count("N"), 1)

    def test_memory_can_be_opened_again_until_the_exit(self) -> None:
        script = """
import gc, os, pathlib
from sluice import Graph, import_graph
with Graph.create(":memory:") as graph:
    graph.query("CREATE (:N)")
del graph
gc.collect()
import_graph(":memory:", "M.csv", workers=0)
older = Graph.open(":memory:")
for _ in range(3):
    Graph.create(":memory:").close()
gc.collect()
assert len(os.listdir("tmp")) == 2
older.query("CREATE (:N)")
assert (older.count("N"), older.count("M")) == (2, 1)
os.chdir("tmp")
Graph.create(":memory:").query("CREATE (:N)")
assert not Graph.open(pathlib.Path("../:memory:"), write=False).query("MATCH (n) RETURN n")
"""
        self.write("M.csv", "id\n1\n")
        subprocess.run([sys.executable, "-c", script], check=True, timeout=TIMEOUT)
        self.assertEqual((os.listdir(self.tmp), os.path.exists(":memory:")), ([], False))

    def test_workers_open_or_create_one_memory(self) -> None:
        script = """
from concurrent.futures import ThreadPoolExecutor
from sluice import Graph
def work(_):
    with Graph.open_or_create(":memory:") as graph:
        graph.query("CREATE (:N)")
list(ThreadPoolExecutor(3).map(work, range(5)))
assert Graph.open(":memory:").count("N") == 5
"""
        subprocess.run([sys.executable, "-c", script], check=True, timeout=TIMEOUT)
        self.assertEqual(os.listdir(self.tmp), [])

    def test_the_next_one_removes_it_only_after_its_owner_is_killed(self) -> None:
        script = START + "print(graph.path, flush=True)\ninput()"
        with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as owner:
            path = owner.stdout.readline().decode().strip()
            Graph.temporary().close()
            owner.kill()
        with Graph.open(path) as graph:
            self.assertEqual(graph.count("N"), 1)
        Graph.temporary().close()
        self.assertEqual(os.listdir(self.tmp), [])

    def test_the_owners_exit_removes_it_but_not_a_childs(self) -> None:
        script = """
for step in (graph.close, sluice.Graph.temporary):
    if os.fork() == 0:
        step()
        sys.exit()
    assert os.wait()[1] == 0
sluice.Graph.temporary().close()
assert sluice.Graph.open(graph.path).count("N") == 1
"""
        subprocess.run([sys.executable, "-c", START + script], check=True, timeout=TIMEOUT)
        self.assertEqual(os.listdir(self.tmp), [])

    def test_other_files_stay(self) -> None:
        kept, orphan = self.tmp / "sluice-temporary-notes", self.tmp / (ORPHAN + "0")
        (kept / "graph").mkdir(parents=True)
        orphan.mkdir()
        (orphan / "graph").symlink_to(kept)
        (self.tmp / (ORPHAN + "1")).symlink_to(kept)
        os.mkfifo(self.tmp / (ORPHAN + "2"))
        with mock.patch("os.geteuid", return_value=os.geteuid() + 1):
            _temporary._remove_orphans(str(self.tmp))
        self.assertTrue(orphan.exists())
        Graph.temporary().close()
        self.assertEqual((orphan.exists(), len(os.listdir(self.tmp)), os.listdir(kept)), (False, 3, ["graph"]))

    def test_a_new_directory_may_be_taken_for_an_orphan(self) -> None:
        def late(descriptor: int, operation: int) -> None:
            fcntl.flock = flock
            _temporary._remove_orphans(str(self.tmp))
            flock(descriptor, operation)

        flock = fcntl.flock
        with mock.patch("fcntl.flock", late), Graph.temporary() as graph:
            self.assertEqual(Path(graph.path).parents[1], self.tmp)

    def test_unsuitable_directories_are_skipped_and_reported(self) -> None:
        memory = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        os.mkdir(os.path.join(memory, ORPHAN + "0"))  # on NFS, it might be another machine's
        self.tmp.chmod(0o777)
        os.environ.update(TMPDIR=memory, XDG_CACHE_HOME=str(self.tmp))
        with Graph.temporary() as graph:
            self.assertEqual(Path(graph.path).parents[1], self.tmp.parent / ".cache")
        os.environ["HOME"] = self.path("absent")
        causes = "tmpfs.*sticky.*absent.*UNSUPPORTED_FILESYSTEM.*TMPDIR"
        self.assertRaisesRegex(sluice.SluiceError, causes, Graph.temporary)
        self.assertEqual(os.listdir(memory), [ORPHAN + "0"])


if __name__ == "__main__":
    main()
