"""Runs programs on a build of Sluice, each in an empty directory."""

import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent
STANDARD_ERROR = "stderr.txt"  # in the program's directory


class Build:
    """A source tree and the directory of its binaries. It runs one program at a time, in a process of steps.py."""

    def __init__(self, name, tree, binaries=None):
        binaries = Path(binaries or Path(tree) / "build/dev").absolute()
        for needed in binaries / "sluice", binaries / "libsluice.so":
            if not needed.exists():
                raise FileNotFoundError(f"{needed} is missing; build the targets sluice and sluice_shared there")
        # Settings such as SLUICE_SOCKET would send the commands elsewhere.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SLUICE_")}
        environment |= {
            "PATH": f"{binaries}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": f"{Path(tree).absolute() / 'python'}{os.pathsep}{TESTS}",
            "PYTHONDONTWRITEBYTECODE": "",
            "PYTHONPYCACHEPREFIX": str(TESTS.parent / "build/bytecode"),
            "OPENBLAS_NUM_THREADS": "1",
            "SLUICE_LIBRARY": str(binaries / "libsluice.so"),
            "SLUICE_WORKERS": "2",
        }
        self.name = name
        self.process = subprocess.Popen([sys.executable, "-m", "releases.steps"], env=environment, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def close(self):
        self.process.communicate()

    def ask(self, request):
        print(json.dumps(request), file=self.process.stdin, flush=True)
        reply = self.process.stdout.readline()
        if not reply:
            raise RuntimeError(f"steps.py has exited on {self.name}")
        return json.loads(reply)

    def run_in(self, directory, program):
        """Yields the outcome of each step. If the program dies, the last one has the error CRASH or HANG."""
        status = self.ask(directory)
        try:
            for step in program if status is None else ():
                reply = self.ask(step)
                if not isinstance(reply, dict):
                    status = reply
                    break
                yield reply
        finally:
            died_in_step = status is not None
            status = status if died_in_step else self.ask(None)
            said = Path(directory, STANDARD_ERROR).read_text(errors="replace") if status else ""
            if status > 0 or (status and not died_in_step):
                raise RuntimeError(f"steps.py failed on {self.name} with status {status}:\n{said}")
        if died_in_step:
            yield {"error": "HANG" if status == -signal.SIGALRM else "CRASH", "said": f"signal {-status} {said[-500:]}"}


def run(*stages):
    """Runs each stage, a build and its steps, in one new directory. A step runs when its outcome is asked for."""
    with tempfile.TemporaryDirectory(prefix="releases-", dir=os.environ.get("SLUICE_TEST_DIR")) as directory:
        for build, program in stages:
            if program:
                yield from build.run_in(directory, program)
