"""The installed wheel's command, and a directory for each test."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from typing import Any

import sluice

SOURCE = pathlib.Path(__file__).absolute().parents[2]
PROGRAM = os.path.join(os.path.dirname(sluice.__file__), "sluice.exe")
TIMEOUT = 300
PEOPLE = {"nodes": {"Person": {"key": "id", "properties": {"id": "int64", "name": "string?"}}}}


class Case(unittest.TestCase):
    """Runs in a new directory below SLUICE_TEST_DIR, or else below the temporary directory."""

    maxDiff = None

    def setUp(self) -> None:
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="sluice-", dir=os.environ.get("SLUICE_TEST_DIR")))
        self.addCleanup(shutil.rmtree, f"\\\\?\\{self.directory}", ignore_errors=True)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.directory)

    def command(self, *words: Any, status: int = 0, **options: Any) -> subprocess.CompletedProcess[bytes]:
        done = subprocess.run([PROGRAM, *words], capture_output=True, timeout=TIMEOUT, check=False, **options)
        self.assertEqual(done.returncode, status, f"{words}: {done.stderr.decode()}")
        return done

    def documents(self, *words: Any, **options: Any) -> list[Any]:
        return [json.loads(line) for line in self.command(*words, "--json", **options).stdout.splitlines()]

    def create(self, path: Any = "G", schema: Any = None, **options: Any) -> sluice.Graph:
        return self.enterContext(sluice.Graph.create(path, schema or PEOPLE, **options))
