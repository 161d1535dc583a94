#!/usr/bin/env python3
"""Installs into a fresh virtual environment: the wheel built from the sdist, and a git URL. Each is a full build."""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.request

SOURCE = pathlib.Path(os.environ["SLUICE_SOURCE_DIR"])
MANYLINUX = re.compile(r"lib(c|m|dl|rt|pthread|z|gcc_s|stdc\+\+)\.so")  # what every such system has
USE = """
import pyarrow, pyarrow.parquet, sluice
pyarrow.parquet.write_table(pyarrow.table({"id": [3]}), "p.parquet")
with sluice.Graph.open("g") as graph:
    graph.load({"P": "p.parquet"}, workers=2)
    assert graph.sql("FROM P").num_rows == 3
    print(graph.optimize(workers=2)["tables"]["P"]["after"]["fragments"], graph.verify()["ok"], graph.count("P"))
"""


@unittest.skipUnless(os.environ.get("SLUICE_LONG") and "asan" not in os.environ["SLUICE_BUILD_DIR"], "slow")
class Installed(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("SLUICE_TEST_DIR") or os.path.realpath("."))
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def call(self, *words):
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("SLUICE", "PYTHON"))}
        done = subprocess.run(words, cwd=self.folder, env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr[-3000:])
        return done.stdout

    def install_and_use(self, requirement):
        self.call(sys.executable, "-m", "venv", "venv")
        self.call("venv/bin/pip", "install", "--no-compile", requirement)
        (self.folder / "p.csv").write_text("id\n1\n2\n")
        self.call("venv/bin/sluice", "import", "g", "P=p.csv")
        self.assertEqual(self.call("venv/bin/python", "-c", USE), "1 True 3\n")
        self.call("venv/bin/sluice", "import", "h", "P=p.parquet")
        self.assertEqual(self.call("venv/bin/sluice", "sql", "g", "SELECT sum(id) n FROM P", "--json"), '{"n":6}\n')

    def test_the_wheel_needs_no_build_dependency(self):
        self.call(SOURCE / "scripts/wheel", "dist")
        (wheel,) = self.folder.glob("dist/sluice_graph-*-py3-none-manylinux*.whl")
        self.install_and_use(wheel)
        (site,) = self.folder.glob("venv/lib/python*/site-packages")
        needed = re.findall(r"(\S+) => (\S+)", self.call("ldd", site / "sluice/sluice", *site.glob("sluice/*.so*")))
        outside = {name for name, path in needed if not path.startswith(str(site))}
        self.assertIn("libc.so.6", outside)
        self.assertEqual([name for name in outside if not MANYLINUX.match(name)], [])
        self.assertGreaterEqual(len(list(site.glob("sluice_graph-*.dist-info/licenses/bundled/lib*"))),
                                len(os.listdir(site / "sluice_graph.libs")))
        upper = subprocess.run([site / "sluice/sluice", "query", "g", "RETURN toUpper('é')"], cwd=self.folder,
                               env={"LD_DEBUG": "libs"}, check=True, capture_output=True, text=True)
        self.assertRegex(upper.stderr, r"calling init: \S+/sluice_graph.libs/libutf8proc")
        self.check_notices(site)
        self.explore(site)
        self.start_tls(site)

    def check_notices(self, site):
        (notices,) = site.glob("sluice_graph-*.dist-info/licenses/bundled")
        libraries = {re.sub(r"-[0-9a-f]{8}\.", ".", name) for name in os.listdir(site / "sluice_graph.libs")}
        self.assertEqual(set(re.findall(r"^(\S+):", (notices / "SOURCES").read_text(), re.M)), libraries)
        text = "".join(notice.read_text() for notice in notices.iterdir())
        self.assertLessEqual({"GPL-3", *re.findall(r"common-licenses/([-\w.]*\w)", text)}, set(os.listdir(notices)))
        for name in ("NOTICES.cytoscape", "NOTICES.duckdb"):
            self.assertEqual((site / "sluice" / name).read_bytes(), (SOURCE / "build/notices" / name).read_bytes())

    def explore(self, site):
        """The explorer answers, with no library of the system but those that every one has."""
        with open(self.folder / "loader", "w") as log, subprocess.Popen(
                [site / "sluice/sluice", "ui", "g", "--json"], cwd=self.folder, env={"LD_DEBUG": "libs"},
                stdout=subprocess.PIPE, stderr=log) as ui:
            try:
                link = json.loads(ui.stdout.readline())["url"]
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link) as page:
                    self.assertIn(b"cytoscape", page.read())
            finally:
                ui.terminate()
        loaded = set(re.findall(r"calling init: (\S+)", (self.folder / "loader").read_text()))
        self.assertTrue(any("libmicrohttpd" in path for path in loaded), loaded)
        outside = [os.path.basename(path) for path in loaded if not path.startswith(str(site))]
        self.assertEqual([name for name in outside if not MANYLINUX.match(name) and not name.startswith("ld-")], [])

    def start_tls(self, site):
        """The system's libssl may be newer than the bundled libcrypto, so it must use nothing of that."""
        self.call(*"openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key.pem -out cert.pem".split())
        bolt = {"listen": "127.0.0.1:7687", "tls": {"certificate": "cert.pem", "key": "key.pem"}}
        configuration = {"socket": str(self.folder / "s"), "bolt": bolt, "graphs": [{"path": "g"}]}
        (self.folder / "c.json").write_text(json.dumps(configuration))
        log = subprocess.run([site / "sluice/sluice", "serve", "--config", "c.json", "--check"], cwd=self.folder,
                             env={"LD_DEBUG": "bindings"}, check=True, capture_output=True, text=True).stderr
        used = set(re.findall(r"binding file \S+/libssl\S+ \S+ to (\S+/libcrypto\S+)", log))
        self.assertEqual([path.startswith(str(site)) for path in used], [False], used)

    def test_a_git_url(self):
        self.install_and_use("git+" + SOURCE.as_uri())


if __name__ == "__main__":
    unittest.main(verbosity=2)
