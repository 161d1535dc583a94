"""`backup GRAPH -`: the copy as a tar archive on standard output, and the temporary directory that it is made in."""

import io
import os
import pty
import subprocess
import tarfile

from support.program import TIMEOUT, ProgramTest, main


class BackupArchive(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        os.mkdir(self.path("tmp"))
        self.environment["TMPDIR"] = self.path("tmp")
        self.done("import", "G", "P=" + self.write("p.csv", "id,name\n1,a\n2,b\n"), "--open")
        self.done("branch", "create", "G", "side")

    def archive(self, *words: str) -> bytes:
        process = self.start("backup", "G", "-", *words)
        out, err = process.communicate(timeout=TIMEOUT)
        self.assertEqual((process.returncode, err), (0, b""))
        return bytes(out)

    def test_tar_restores_it(self) -> None:
        subprocess.run(["tar", "-x"], input=self.archive(), cwd=self.folder, check=True)
        self.clean("graph")
        self.assertEqual(self.rows("P", "graph"), self.rows("P"))
        self.done("query", "graph", "CREATE (:Q)", "--branch", "side")
        self.assertEqual(os.listdir(self.path("tmp")), [])
        self.assertFalse(os.path.exists(self.path("-")))

    def test_a_truncated_archive_gives_no_graph(self) -> None:
        whole = self.archive()
        with tarfile.open(fileobj=io.BytesIO(whole)) as archive:
            last = archive.getmembers()[-1]
        subprocess.run(["tar", "-x"], input=whole[:last.offset], cwd=self.folder, check=True)
        self.assertNotEqual(self.run_program("count", "graph").code, 0)

    def test_it_goes_to_no_terminal_and_follows_nothing(self) -> None:
        self.assertIn("./-", self.refused(2, "backup", "G", "-", "--follow").err)
        self.assertIn("./-", self.refused(2, "host", "backup", "-", "--config", "c.json").err)
        terminal = pty.openpty()
        for descriptor in terminal:
            self.addCleanup(os.close, descriptor)
        process = self.start("backup", "G", "-", stdout=terminal[1])
        self.assertIn(b"which is a terminal", process.communicate(timeout=TIMEOUT)[1])

    def test_no_command_creates_a_directory_named_like_the_stream(self) -> None:
        for line in "init - --open", "import - P=p.csv", "export G -", "salvage G P --into -", "serve - --port 0":
            self.assertIn("./-", self.refused(2, *line.split()).err, line)
        self.assertEqual(sorted(os.listdir(self.folder)), ["G", "p.csv", "tmp"])
        self.done("export", "G", "./-")
        self.assertIn("P.csv", os.listdir(self.path("-")))

    def test_the_next_command_removes_what_a_killed_one_left_but_not_what_is_in_use(self) -> None:
        self.done("query", "G", "UNWIND range(1, 8000) AS i CREATE (:Q {text: randomUUID()})")  # more than a pipe holds
        blocked = self.start("backup", "G", "-")
        self.addCleanup(blocked.kill)
        blocked.stdout.read(1)
        in_use = os.listdir(self.path("tmp"))
        self.assertEqual(len(in_use), 1)
        self.assertEqual(self.finish(self.start("sql", "G", "SELECT 1")).code, 0)
        self.assertEqual(os.listdir(self.path("tmp")), in_use)
        blocked.kill()
        blocked.communicate(timeout=TIMEOUT)
        self.done("sql", "G", "SELECT 1")
        self.assertEqual(os.listdir(self.path("tmp")), [])


if __name__ == "__main__":
    main()
