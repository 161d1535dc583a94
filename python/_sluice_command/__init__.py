"""The `sluice` entry point of the wheel. It lies outside the package so that it starts without importing that."""

import os
import signal
import sys


def main() -> None:
    command = os.path.join(os.path.dirname(os.path.dirname(__file__)), "sluice", "sluice")
    os.environ.setdefault("SLUICE_PYTHON", sys.executable)  # with which the command runs `sluice mcp`
    if os.path.exists(command + ".exe"):
        import subprocess

        for interrupt in ("SIGINT", "SIGBREAK"):  # the command gets them too; Windows has no exec
            signal.signal(getattr(signal, interrupt), lambda *_: None)
        sys.exit(subprocess.call([command + ".exe", *sys.argv[1:]]))
    if not os.path.exists(command):
        if sys.argv[1:2] == ["mcp"]:
            return _serve_mcp()
        command = _hidden_command()
    for ignored_by_python in ("SIGPIPE", "SIGXFSZ"):
        if hasattr(signal, ignored_by_python):
            signal.signal(getattr(signal, ignored_by_python), signal.SIG_DFL)
    os.execv(command, ["sluice", *sys.argv[1:]])


def _serve_mcp() -> None:
    """The client has no command, but can serve a hosted graph."""
    try:
        from sluice import mcp
    except ImportError as error:
        sys.exit(f"sluice: the MCP server needs the package's extra: pip install '.[mcp]' ({error})")
    mcp.main(sys.argv[2:])


def _hidden_command() -> str:
    """The client has no command, and must not hide one that is later on the PATH."""
    import shutil

    directories, own = os.get_exec_path(), os.path.realpath(os.path.dirname(sys.argv[0]))
    last = max((number for number, each in enumerate(directories) if os.path.realpath(each) == own), default=-1)
    found = shutil.which("sluice", path=os.pathsep.join(directories[last + 1:])) if os.name == "posix" else None
    if not found:
        sys.exit("sluice: only the Python client is installed (sluice.connect); "
                 "pip builds the command on Linux with a C compiler")
    return found
