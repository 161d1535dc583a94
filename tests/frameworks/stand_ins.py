"""What the tests of frameworks share: documents, stand-ins for models, and processes that ingest at once.

A document consists of sentences such as "Ada knows Bob.", which the stand-in for the language model turns into edges.
"""

import json
import os
import re
import signal
import subprocess
import sys
import zlib
from typing import Any

from support.program import SANITIZED, TIMEOUT, ProgramTest

SCRIPT = os.path.abspath(sys.argv[0])
DIMENSIONS = 64
DOCUMENTS = ["Ada knows Bob. Bob visits Paris. Ada studies Logic.",
             "Cyd knows Ada. Cyd visits Paris. Paris hosts Louvre.",
             "Bob admires Ada. Dee studies Logic. Dee visits Zürich."]
QUESTIONS = ["Whom does Ada know?", "What is in Paris?", "Who studies Logic?"]
WRITERS = ("North", "East", "South", "West")  # the last one is killed
EACH = 4
SERVERS: set[tuple[str, int]] = set()


def allow(url: str) -> None:
    """Lets the framework reach the test's own server."""
    SERVERS.add(("127.0.0.1", int(url.rpartition(":")[2])))


def require(framework: str) -> None:
    """Puts the framework on the path, and refuses every attempt to reach another host."""
    if not os.environ.get("SLUICE_LONG") or SANITIZED:
        print("skipped: slow")
        sys.exit(77)
    sys.path.insert(0, os.path.join(os.environ["SLUICE_SOURCE_DIR"], "build", framework))  # from scripts/setup --long
    os.environ.update(GRAPHITI_TELEMETRY_ENABLED="false", LANGSMITH_TRACING="false", PIP_NO_INDEX="1", UV_OFFLINE="1")

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("socket.connect", "socket.getaddrinfo"):
            if (arguments[1] if event == "socket.connect" else arguments)[:2] in SERVERS:
                return
            print("the framework tried the network:", event, arguments, file=sys.stderr, flush=True)
            os._exit(1)  # an exception might be swallowed

    sys.addaudithook(audit)


def facts(text: str) -> list[tuple[str, str, str]]:
    return re.findall(r"\b([A-Z]\w+) (knows|visits|studies|hosts|admires) ([A-Z]\w+)\.", text)


def embedding(text: str) -> list[float]:
    """Counts of hashed words, with a little of the whole text so that no two texts tie."""
    vector = [zlib.crc32(b"%d %s" % (i, text.encode())) / 2**38 for i in range(DIMENSIONS)]
    for word in re.findall(r"\w+", text.lower()):
        vector[zlib.crc32(word.encode()) % DIMENSIONS] += 1
    return vector


def example(framework: str) -> Any:
    """The function `example` of the manual."""
    with open(os.path.join(os.environ["SLUICE_SOURCE_DIR"], "docs/clients/frameworks.md"), encoding="utf-8") as file:
        block, = (each for each in re.findall(r"```py\n(.*?)```", file.read(), re.S) if "sluice." + framework in each)
    exec(block, names := {})
    return names["example"]


def document_of(writer: str, number: int) -> str:
    """All of these change the same two entities, and the same edge."""
    return f"{writer}{number} visits Paris. Paris hosts Louvre."


def numbers_of(writer: str) -> range:
    """Waits until all writers are ready."""
    print("ready", file=sys.__stdout__, flush=True)
    sys.stdin.readline()
    return range(10**6 if writer == WRITERS[-1] else EACH)


class FrameworkTest(ProgramTest):
    def child(self, *arguments: str, **environment: str) -> subprocess.Popen[str]:
        """Runs this script again. The frameworks iterate over sets, so their results depend on the seed of hashes."""
        environment["PYTHONHASHSEED"] = "0"
        process = subprocess.Popen([sys.executable, SCRIPT, "--child", *arguments], cwd=self.folder, text=True,
                                   env={**os.environ, **environment}, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def launched(self, framework: str, **environment: str) -> Any:
        words = [sys.executable, os.path.join(os.path.dirname(SCRIPT), "launched.py"), framework]
        printed = subprocess.check_output(words, cwd=self.folder, env={**os.environ, **environment}, input=b"")
        return json.loads(printed.splitlines()[-1])

    def answer(self, process: subprocess.Popen[str]) -> Any:
        assert process.stdout
        printed = process.stdout.read()
        self.assertEqual(process.wait(TIMEOUT), 0)
        return json.loads(printed.splitlines()[-1])

    def ingest_at_once(self, **environment: str) -> list[str]:
        """Four processes create the graph G and ingest, and one is killed. Returns the acknowledged visitors."""
        processes: list[Any] = [self.child("ingest", writer, **environment) for writer in WRITERS]
        self.assertEqual([process.stdout.readline() for process in processes], ["ready\n"] * 4)
        for process in processes:
            print(file=process.stdin, flush=True)
        done = [processes[-1].stdout.readline().strip() for _ in range(EACH // 2)]
        processes[-1].kill()
        done += [name for process in processes for name in process.stdout.read().split()]
        self.assertEqual([process.wait(TIMEOUT) for process in processes], [0, 0, 0, -signal.SIGKILL])
        self.assertGreaterEqual(len(set(done)), 3 * EACH + EACH // 2)
        self.clean()
        return done
