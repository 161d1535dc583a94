"""Paths, pipes, the console and other programs, as Windows has them; and what is refused there."""

import _winapi
import ctypes
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time

import pyarrow.ipc
from installed import PROGRAM, TIMEOUT, Case

import sluice

AWKWARD = "a\nb\r\nc\x1ad \u00e4\u4e16\U0001f600"  # text mode would change or end it


def hold(path: str, sharing: int = 0) -> int:
    return _winapi.CreateFile(os.path.abspath(path), _winapi.GENERIC_READ, sharing, 0, _winapi.OPEN_EXISTING, 0, 0)


class Paths(Case):
    def test_long_and_unicode_paths(self) -> None:
        deep = pathlib.Path(self.directory, *["\u4e16\u754c o'\U0001f600 [x] " + "d" * 40] * 7)
        self.assertGreater(len(str(deep)), 300)
        extended = pathlib.Path(f"\\\\?\\{deep}")
        (extended / "in").mkdir(parents=True)
        (extended / "in" / "Person.csv").write_bytes("id,name\n1,\u00c5sa\n".encode())
        self.command("import", deep / "G", deep / "in")
        self.command("export", extended / "G", deep / "out", "--format", "parquet")
        self.command("import", deep / "H", f"Person={deep / 'out' / 'Person.parquet'}")
        self.assertEqual(self.documents("scan", deep / "H", "Person"), [{"id": 1, "name": "\u00c5sa"}])
        self.assertEqual(sorted(os.listdir(extended)), ["G", "H", "in", "out"])

    def test_every_form_of_a_path(self) -> None:
        self.create().mutate([{"op": "insert", "node": "Person", "key": 1}])
        whole = str(self.directory / "G")
        for path in (
            whole,
            whole.replace("\\", "/"),
            whole[2:],
            whole[:2] + "G",
            ".\\g\\",
            "..\\" + self.directory.name + "\\G",
        ):
            with sluice.Graph.open(path) as graph:
                self.assertEqual(graph.count("Person"), 1, path)
        self.assertIn(b"inside the graph", self.command("backup", "G", "G\\copy\\here", status=2).stderr)

    def test_a_bad_path_is_named_with_its_fault(self) -> None:
        pathlib.Path("City.csv").write_text("id\n1\n")
        for path, status, text in (
            *((path, 2, "Windows does not allow this name") for path in ("NUL", ".\\con.txt", "a?b\\", 'q"')),
            ("none\\G", 8, "directory"),
        ):
            for words in (("import", path, "City.csv"), ("init", path, "--open")):
                self.assertRegex(self.command(*words, status=status).stderr.decode(), f"{re.escape(path)}: .*{text}")
        self.assertEqual(os.listdir(), ["City.csv"])
        self.assertNotIn(b"relative", self.command("import", "G", self.directory / "none.csv", status=2).stderr)
        self.create()
        for verb in ("export", "backup"):
            self.assertIn(b"a?b: Windows does not allow", self.command(verb, "G", "a?b", status=2).stderr)

    def test_a_closed_graph_can_be_removed_while_its_errors_are_kept(self) -> None:
        graph = self.create()
        graph.query("CREATE (:Person {id: 1})")
        try:
            graph.query("MATCH (p:Person) RETURN p.id / 0")
        except sluice.SluiceError:
            graph.close()
            shutil.rmtree("G")
        self.assertEqual(os.listdir(), [])

    def test_patterns(self) -> None:
        self.create()
        for key, name in enumerate(("a/1.csv", "a/\u00e4.CSV", "b/22.csv", "b/.3.csv", "b/_4.csv", "c/[5].csv")):
            pathlib.Path("in", name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path("in", name).write_text(f"id\n{key}\n")
        for pattern, keys in {
            "in": [0, 1, 2, 5],
            "in\\*\\?.csv": [0, 1],
            "in\\[!a]\\*2*": [2],
            "in\\[a-b]\\*.csv": [0, 1, 2, 4],
            "in\\?\\1.csv": [0],
            "in\\c\\[5].csv": [5],
            "in\\c\\[[]*": [5],
        }.items():
            self.command("load", "G", "--mode", "overwrite", f"Person={self.directory}\\{pattern}")
            self.assertEqual(sorted(row["id"] for row in self.documents("scan", "G", "Person")), keys, pattern)
        self.assertIn(b"no file matches", self.command("load", "G", "Person=in\\*.csv", status=2).stderr)

    def test_reserved_and_colliding_types_are_exported_and_imported(self) -> None:
        names = ["NUL", "Aux", "Person", "person", "why?", "City"]
        graph = self.create(schema={"nodes": {name: {"key": "id", "properties": {"id": "int64"}} for name in names}})
        graph.load({name: [{"id": key} for key in range(count)] for count, name in enumerate(names, 1)})
        self.command("export", "G", "out")
        self.assertEqual({name for name in os.listdir("out") if "=" not in name}, {".schema.csv.json", "City.csv"})
        self.command("import", "H", "out")
        self.assertEqual(self.documents("count", "H"), [{name: count for count, name in enumerate(names, 1)}])

    def test_a_directory_is_read_without_system_files_and_with_all_others(self) -> None:
        os.mkdir("in")
        pathlib.Path("in/City.csv").write_text("id\n1\n")
        pathlib.Path("in/IndexerVolumeGuid").write_bytes(bytes(8))
        self.assertTrue(ctypes.windll.kernel32.SetFileAttributesW("in\\IndexerVolumeGuid", 2 | 4))  # hidden, system
        self.command("import", "G", "in")
        self.assertEqual(self.documents("count", "G"), [{"City": 1}])
        pathlib.Path(f"\\\\?\\{self.directory}\\in\\Aux.csv").write_text("id\n2\n")
        if not os.path.isfile("in/Aux.csv"):  # Windows 11 reserves fewer names
            self.assertIn(b"Aux.csv: Windows cannot open", self.command("import", "H", "in", status=2).stderr)

    def test_a_reparse_point_is_refused_before_anything_changes(self) -> None:
        link = pathlib.Path(os.environ.get("SLUICE_TEST_JUNCTION") or "link")  # under Wine, a link that Linux made
        if not link.exists():
            os.mkdir("real")
            _winapi.CreateJunction("real", "link")
        for words in (("init", link / "G", "--open"), ("import", link / "G", "Person=-")):
            error = self.documents(*words, input=b"id\n1\n", status=7)[-1]["error"]
            self.assertEqual(error["code"], "UNSUPPORTED_FILESYSTEM")
            self.assertEqual(os.listdir(link), [])


class Streams(Case):
    def test_pipes_are_binary(self) -> None:
        graph = self.create()
        self.command("load", "G", "Person=-", "--format", "csv", input=f'id,name\n1,"{AWKWARD}"\n'.encode())
        self.assertEqual(graph.get("Person", 1)["name"], AWKWARD)
        table = pyarrow.ipc.open_stream(self.command("scan", "G", "Person", "--format", "arrow").stdout).read_all()
        self.assertEqual(table["name"].to_pylist(), [AWKWARD])
        self.assertEqual(
            self.documents("query", "G", f"RETURN '{AWKWARD}' AS x, 2 * 3 AS `*`"), [{"x": AWKWARD, "*": 6}]
        )
        self.assertNotIn(b"\r", self.command("count", "H", status=8).stderr)
        self.assertIn(b"42", self.command("shell", "G", input=b"RETURN 6 *\r\n7;\r\n").stdout)

    def test_encodings(self) -> None:
        graph = self.create()
        for key, (codec, name, text) in enumerate(
            (
                ("utf-16", None, "\u00e4\U0001f600"),
                ("utf-32", None, "\u00e4\U0001f600"),
                ("utf-16-be", "UTF-16BE", "\U0001f600"),
                ("ascii", "ascii", "a~"),
                ("latin-1", "latin1", "\u00e4\x81"),
                ("cp1252", "windows-1252", "\u20ac"),
                ("iso8859-15", "ISO-8859-15", "\u20ac"),
                ("cp437", "cp437", "\u2563"),
                ("cp932", "Shift_JIS", "\u4e16\uff76"),
                ("gbk", "GBK", "\u4e16a"),
            )
        ):
            pathlib.Path("in.csv").write_bytes(f"id,name\r\n{key},{text * 20000}\r\n".encode(codec))
            graph.load({"Person": "in.csv"}, encoding=name)
            self.assertTrue(graph.get("Person", key)["name"] == text * 20000, codec)
        for data, name, code in (
            (b"\x00\xd8a\x00", "utf-16le", "INPUT_SYNTAX"),
            (b"\xff", "utf-8", "INPUT_SYNTAX"),
            (b"id,name\n20,\xe4\n", "US-ASCII", "INPUT_SYNTAX"),
            (b"id,name\n20,\x81\n", "windows-1252", "INPUT_SYNTAX"),
            (b"id,name\n20,\xaa\n", "windows-1253", "INPUT_SYNTAX"),
            (b"a", "cp0", "USAGE"),
        ):
            pathlib.Path("in.csv").write_bytes(data)
            with self.assertRaises(sluice.SluiceError) as raised:
                graph.load({"Person": "in.csv"}, encoding=name)
            self.assertEqual(raised.exception.code, code, name)


class Interrupts(Case):
    def start(self, *words: str) -> subprocess.Popen[bytes]:
        process = self.enterContext(
            subprocess.Popen([PROGRAM, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        )
        self.addCleanup(process.kill)
        return process

    def interrupt(self, process: subprocess.Popen[bytes]) -> None:
        """As a console delivers Ctrl-C, but to this process alone: on a new thread, in a function of the system."""
        handle = ctypes.c_void_p(int(process._handle))
        self.assertTrue(
            ctypes.windll.kernel32.CreateRemoteThread(
                handle, None, None, ctypes.windll.kernelbase.CtrlRoutine, None, 0, None
            )
        )

    def test_a_feed_follows_until_it_is_interrupted(self) -> None:
        graph, process = self.create(), self.start("changes", "G", "--follow")
        graph.mutate([{"op": "insert", "node": "Person", "key": 1}])
        while json.loads(process.stdout.readline()).get("key") != 1:
            pass
        self.interrupt(process)
        self.assertIn(b"cursor", process.communicate(timeout=TIMEOUT)[1])
        self.assertEqual(process.returncode, 0)

    def test_an_interrupted_load_commits_nothing(self) -> None:
        graph, process = self.create(), self.start("load", "G", "Person=-", "--format", "csv")
        process.stdin.write(b"id\n1\n")
        process.stdin.flush()
        while not os.listdir("G/attempts") and process.poll() is None:
            time.sleep(0.01)
        self.interrupt(process)
        self.assertEqual(process.wait(TIMEOUT), 130)
        self.assertIn(b"CANCELLED", process.stderr.read())
        self.assertEqual((graph.count("Person"), os.listdir("G/attempts")), (0, []))


class OtherPrograms(Case):
    def test_a_brief_sharing_violation_is_waited_for(self) -> None:
        self.create().close()
        threading.Timer(0.2, _winapi.CloseHandle, [hold("G/FORMAT")]).start()
        sluice.Graph.open("G").close()

    def test_a_lasting_one_is_reported(self) -> None:
        self.create().close()
        self.addCleanup(_winapi.CloseHandle, hold("G/FORMAT"))
        with self.assertRaisesRegex(sluice.SluiceError, "another program has the file open"):
            sluice.Graph.open("G")


class Refusals(Case):
    def test_what_only_linux_has_is_refused_by_name(self) -> None:
        graph = self.create()
        for words, name in (
            (("serve", "--config", "x"), "serve"),
            (("ui", "G"), "ui"),
            (("optimize", "G", "--workers", "2"), "worker processes"),
            (("count", "s3://bucket/g"), "s3://"),
            (("load", "G", "Person=s3://bucket/a.csv"), "s3://"),
            (("backup", "G", "s3://bucket/g"), "s3://"),
            (("count", "http://127.0.0.1:1/g"), "HTTP client"),
        ):
            self.assertRegex(
                self.command(*words, status=2).stderr.decode(),
                name + ".* available only on Linux",
            )
        with self.assertRaisesRegex(sluice.SluiceError, "worker processes are available only on Linux"):
            graph.optimize(workers=2)
        graph.optimize(workers=1, memory="200M")


class Children(Case):
    def test_mcp_hands_its_arguments_and_streams_to_python(self) -> None:
        os.mkdir("sluice")
        pathlib.Path("sluice/__init__.py").touch()
        pathlib.Path("sluice/mcp.py").write_text(
            "import sys\ndef main():\n    print(ascii([input(), *sys.argv[1:]]))\n    sys.exit(5)\n"
        )
        graph, environment = (
            'a "\u4e16\\" b\\',
            {**os.environ, "PYTHONPATH": str(self.directory), "SLUICE_PYTHON": sys.executable},
        )
        done = self.command("mcp", graph, input=b"hello\n", env=environment, status=5)
        self.assertEqual(done.stdout.decode().strip(), ascii(["hello", "--", graph]))
