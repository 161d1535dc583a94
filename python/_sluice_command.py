"""The `sluice` entry point of the wheel. It lies outside the package so that it starts without importing that."""

import os
import signal
import sys


def main() -> None:
    for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored_by_python, signal.SIG_DFL)
    os.execv(os.path.join(os.path.dirname(__file__), "sluice", "sluice"), ["sluice", *sys.argv[1:]])
