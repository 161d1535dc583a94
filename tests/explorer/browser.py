"""Drives one tab of Chromium with a mouse and a keyboard, through the DevTools protocol on a pipe."""

import base64
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time
from typing import Any

CHROMIUM = shutil.which("chromium")
TIMEOUT = 240
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-extensions", "--disable-crash-reporter",
         "--disable-software-rasterizer", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup",
         "--hide-scrollbars", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe",
         *(["--no-sandbox"] if os.geteuid() == 0 else [])]
CONTROL = 2
KEY_CODES = {"Enter": 13, "Escape": 27, "ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40, "Delete": 46,
             "Tab": 9, " ": 32}
# For the scripts of a test. They are evaluated outside the page's policy.
PRELUDE = """const all = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility(
    {visibilityProperty: true})), cy = (id = "graph") => document.getElementById(id)._cyreg.cy;"""
# Cytoscape.js asks for every frame, and without a graphics processor they are most of the cost.
FEW_FRAMES = "window.requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 1500)"
# How the browser answers a command whose document is replaced before it replies.
NAVIGATED = ("Inspected target navigated or closed", "Execution context was destroyed.",
             "Cannot find default execution context", "Cannot find context with specified id")


class NavigatedError(AssertionError):
    pass


class Browser:
    def __init__(self) -> None:
        self.requests: list[str] = []  # the addresses that pages asked for
        self.faults: list[str] = []  # exceptions, warnings and violations of the policy
        self.dialogs: list[str] = []  # their kinds; each is accepted
        self._profile = tempfile.TemporaryDirectory(prefix="sluice-browser-", dir="/tmp", ignore_cleanup_errors=True)
        (theirs, self._commands), (self._replies, ours) = os.pipe(), os.pipe()
        ends = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 10) for end in (theirs, ours)]
        self._process = subprocess.Popen(
            ["bash", "-c", f'exec "$@" 3<&{ends[0]} 4>&{ends[1]}', "-", str(CHROMIUM), *FLAGS,
             "--user-data-dir=" + self._profile.name, "about:blank"],
            pass_fds=ends, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for end in (theirs, ours, *ends):
            os.close(end)
        self._unread, self._number, self._session = b"", 0, {}
        while not (pages := [each for each in self.call("Target.getTargets")["targetInfos"] if each["type"] == "page"]):
            time.sleep(0.05)
        self._session = self.call("Target.attachToTarget", targetId=pages[0]["targetId"], flatten=True)
        for domain in ("Runtime", "Log", "Network", "Page"):
            self.call(domain + ".enable")
        self.resize()
        self.call("Page.addScriptToEvaluateOnNewDocument", source=FEW_FRAMES)
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)

    def resize(self, width: int = 1280, height: int = 720) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def close(self) -> None:
        os.close(self._commands)  # at which it exits
        try:
            self._process.wait(TIMEOUT)
        finally:
            self._process.kill()
            os.close(self._replies)
            self._profile.cleanup()

    def _receive(self) -> dict[str, Any]:
        while b"\0" not in self._unread:
            piece = os.read(self._replies, 1 << 20) if select.select([self._replies], [], [], TIMEOUT)[0] else b""
            assert piece, "the browser does not answer"
            self._unread += piece
        text, _, self._unread = self._unread.partition(b"\0")
        return json.loads(text)

    def call(self, method: str, **params: Any) -> dict[str, Any]:
        self._number += 1
        command = {"id": self._number, "method": method, "params": params, **self._session}
        os.write(self._commands, json.dumps(command).encode() + b"\0")
        while (message := self._receive()).get("id") != self._number:
            event, about = message.get("method"), message.get("params")
            if event == "Network.requestWillBeSent":
                self.requests.append(about["request"]["url"])
            elif event == "Page.javascriptDialogOpening":
                self.dialogs.append(about["type"])
                agree = {"id": 0, "method": "Page.handleJavaScriptDialog", "params": {"accept": True}, **self._session}
                os.write(self._commands, json.dumps(agree).encode() + b"\0")
            elif event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled") or (
                    event == "Log.entryAdded" and about["entry"]["source"] in ("security", "javascript")):
                self.faults.append(json.dumps(about)[:1500])
        if message.get("error", {}).get("message") in NAVIGATED:
            raise NavigatedError(method, message)
        assert "error" not in message, (method, message)
        return message["result"]

    def evaluate(self, script: str) -> Any:
        reply = self.call("Runtime.evaluate", expression=f"{{{PRELUDE} {script}}}", returnByValue=True,
                          awaitPromise=True)
        assert "exceptionDetails" not in reply, (script, reply)
        return reply["result"].get("value")

    def _holds(self, condition: str) -> bool:
        try:
            return self.evaluate(condition)
        except NavigatedError:
            return False

    def until(self, condition: str) -> None:
        """The page may reload meanwhile: the condition, which may be a promise, is then asked of the new document."""
        deadline, pause = time.monotonic() + TIMEOUT, 0.03
        while not self._holds(f"Promise.resolve({condition}).then(Boolean)"):
            assert time.monotonic() < deadline and not self.faults, (condition, self.texts("body"), self.faults)
            time.sleep(pause := min(1.4 * pause, 1))

    def until_requested(self, ending: str, count: int) -> None:
        deadline = time.monotonic() + TIMEOUT
        while sum(url.endswith(ending) for url in self.requests) < count:
            assert time.monotonic() < deadline, (ending, self.requests)
            time.sleep(0.1)
            self.call("Browser.getVersion")  # which reads the events

    def settle(self) -> None:
        self.until("document.body?.getAttribute('aria-busy') === 'false' || all('#login').length")

    def open(self, url: str, settles: bool = True) -> None:
        self.until("document.body && (document.body.replaceWith(document.createElement('body')), window.old = true)")
        self.call("Page.navigate", url=url)
        self.until("!window.old && document.readyState === 'complete'")
        if settles:
            self.settle()

    def texts(self, selector: str) -> list[str]:
        """Of the elements that are visible."""
        return self.evaluate(f"all({json.dumps(selector)}).map((e) => e.innerText)")

    def text(self, selector: str) -> str:
        return "\n".join(self.texts(selector))

    def click_at(self, point: dict[str, float], count: int = 1) -> None:
        """The second click of a double click has the count 2."""
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=count, **point)

    def click(self, selector: str, text: str = "", settles: bool = True, count: int = 1) -> None:
        """The first such element that has this text in it."""
        self.click_at(self.evaluate(f"""
            const e = all({json.dumps(selector)}).find((e) => e.innerText.includes({json.dumps(text)}));
            e.scrollIntoView({{block: "nearest"}});
            const box = e.getBoundingClientRect();
            ({{x: box.x + box.width / 2, y: box.y + box.height / 2}})"""), count)
        if settles:
            self.settle()

    def click_drawn(self, element: str, drawing: str = "graph") -> None:
        self.click_at(self.evaluate(f"""
            const e = cy("{drawing}").getElementById({json.dumps(element)});
            const box = all("#{drawing}")[0].getBoundingClientRect();
            const at = e.isNode() ? e.renderedPosition() : e.renderedMidpoint();
            ({{x: box.x + at.x, y: box.y + at.y}})"""))
        self.settle()

    def press(self, key: str, modifiers: int = 0, settles: bool = True, held: bool = False) -> None:
        text = "" if modifiers else "\r" if key == "Enter" else key if len(key) == 1 else ""
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, modifiers=modifiers, autoRepeat=held,
                      windowsVirtualKeyCode=KEY_CODES.get(key, 0), text=text if kind == "keyDown" else "")
        if settles:
            self.settle()

    def type(self, selector: str, text: str) -> None:
        """Replaces the text of a field, which may be an editor."""
        self.evaluate(f"""const [e] = all({json.dumps(selector)}), editor = e.firstChild?.CodeMirror;
            (editor ?? e).focus();
            editor ? editor.setValue("") : e.select()""")
        self.call("Input.insertText", text=text)

    def choose(self, selector: str, text: str, settles: bool = True) -> None:
        """The first option that has this text in it. A headless browser opens no menu."""
        self.evaluate(f"""const [e] = all({json.dumps(selector)});
            [...e.options].find((option) => option.text.includes({json.dumps(text)})).selected = true;
            e.dispatchEvent(new Event("change"))""")
        if settles:
            self.settle()

    def shoot(self, name: str) -> None:
        """Saves a screenshot, if SLUICE_SCREENSHOTS names a directory."""
        if directory := os.environ.get("SLUICE_SCREENSHOTS"):
            self.evaluate("new Promise((done) => setTimeout(() => requestAnimationFrame(done), 2000))")
            with open(os.path.join(directory, name + ".png"), "wb") as file:
                file.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
