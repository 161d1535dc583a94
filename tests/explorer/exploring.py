"""Starts `sluice ui` and hosts for tests."""

import json
import pathlib
import subprocess
import sys
import urllib.parse
from typing import Any

from support.program import TIMEOUT

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "serve"))
from gateway import ApiTest, entry  # noqa: E402, F401


class ExplorerTest(ApiTest):
    def ui(self, *words: str, **options: Any) -> tuple[subprocess.Popen, str]:
        """The process and its link. Requests go to it from here on."""
        process = self.start("ui", *words, "--json", **options)
        self.addCleanup(lambda: process.poll() is None and (process.kill(), process.communicate(timeout=TIMEOUT)))
        document = json.loads(process.stdout.readline())
        self.assertIn("url", document)
        self.port = urllib.parse.urlsplit(document["url"]).port
        return process, document["url"]

    def stop(self, process: subprocess.Popen) -> None:
        """It has printed nothing but its link."""
        process.terminate()
        result = self.finish(process)
        self.assertEqual((result.code, result.out, result.err), (0, "", ""))

    def command(self, *words: str, **options: Any) -> list[Any]:
        """Runs a command beside a server."""
        result = self.say(self.start(*words, "--json", **options))
        self.assertEqual(result.code, 0, result.err)
        return result.lines
