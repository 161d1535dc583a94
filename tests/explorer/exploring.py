"""Starts `sluice ui` and hosts, and a browser, for tests."""

import json
import pathlib
import subprocess
import sys
import time
import unittest
import urllib.parse
from typing import Any

from browser import CHROMIUM, CONTROL, Browser
from support.program import SANITIZED, TIMEOUT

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


@unittest.skipIf(SANITIZED, "runs in the ordinary build")
@unittest.skipUnless(CHROMIUM, "chromium is not installed")
class PageTest(ExplorerTest):
    """All tests share the browser, so none may wait for the end of all child processes."""

    real_time = True  # its clients run freely

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        super().setUp()
        self.origins = []  # that pages may ask, besides the API's own port

    def leave_nobody(self):
        if self.server:
            self.server.terminate()
            self.assertEqual(self.finish(self.server).code, 0, self.read("log"))

    def tearDown(self):
        self.addCleanup(self.browser.faults.clear)
        self.addCleanup(self.browser.requests.clear)
        self.browser.open("about:blank?left", settles=False)  # so that no late request counts for the next test
        self.assertEqual(self.browser.faults, [])
        own = (f"http://127.0.0.1:{self.port}/v1/", *self.origins)
        elsewhere = [url for url in self.browser.requests if not url.startswith(own)]
        self.assertEqual(elsewhere, [])

    def run_statement(self, text, settles=True):
        self.browser.type("#statement", text)
        self.browser.press("Enter", CONTROL, settles)

    def download(self, name: str) -> bytes:
        path, deadline = pathlib.Path(self.path(name)), time.monotonic() + TIMEOUT
        self.browser.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=self.path(""))
        self.browser.click("#" + path.suffix[1:])
        self.assertEqual(self.browser.text("#error"), "")
        while not (path.exists() and (content := path.read_bytes())):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        path.unlink()
        return content

    def search(self, text):
        self.browser.type("#search", text)
        self.browser.press("Enter")
        return self.browser.texts("#hits .name")

    def drawn(self, drawing="graph"):
        """The labels of the nodes, and of the edges."""
        self.assertEqual(self.browser.text("#error"), "")
        return self.browser.evaluate(f"""[cy("{drawing}").nodes(), cy("{drawing}").edges()].map(
            (each) => each.map((element) => element.data("label")).sort())""")

    def rows(self, selector="#table"):
        return [line.split("\t") for line in self.browser.texts(selector + " tbody tr")]
