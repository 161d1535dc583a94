#!/usr/bin/env python3
"""starve.py COMMAND...: runs the command, and keeps random threads of its descendants from running for short periods.

SLUICE_SEED seeds the choices, though the threads to choose from depend on the machine.
The exit status is the command's.

A thread is suspended with ptrace, not with SIGSTOP. So neither its parent nor a test takes it for stopped, and a
process that a test or a failpoint has stopped stays stopped. If this program dies, the kernel releases its threads.
A thread has only one tracer, so the command must not use strace or a sanitizer's leak check.
"""

import contextlib
import ctypes
import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000
AT_ONCE = 2
SHORTEST, LONGEST, PAUSE = 0.01, 0.4, 0.05  # seconds

ptrace = ctypes.CDLL(None).ptrace
ptrace.argtypes = [ctypes.c_long] * 4


def list_threads(pid: int) -> list[tuple[int, int, str]]:
    """The process id, thread id and state of each thread of a process and of its descendants."""
    found = []
    with contextlib.suppress(OSError):  # it has exited
        for task in Path(f"/proc/{pid}/task").iterdir():
            found.append((pid, int(task.name), (task / "stat").read_text(errors="replace").rpartition(") ")[2][:1]))
            for child in (task / "children").read_text().split():
                found += list_threads(int(child))
    return found


def suspend(thread: int, seconds: float) -> bool:
    """False if the thread has exited, or cannot be traced."""
    if ptrace(PTRACE_SEIZE, thread, 0, 0) != 0:
        return False
    ptrace(PTRACE_INTERRUPT, thread, 0, 0)
    with contextlib.suppress(ChildProcessError):  # an exec has replaced the thread
        # A thread that is killed meanwhile cannot be detached. Its parent sees the exit only after this wait has.
        while os.WIFSTOPPED(status := os.waitpid(thread, WAIT_ALL)[1]):
            time.sleep(seconds)
            intercepted_signal = 0 if status >> 16 else os.WSTOPSIG(status)
            if ptrace(PTRACE_DETACH, thread, 0, intercepted_signal) == 0:
                break
    return True


def starve(command: subprocess.Popen[bytes], choices: random.Random) -> list[bool]:
    """Returns whether each attempt has succeeded."""
    attempts = []
    while command.returncode is None:
        threads = [each for each in list_threads(command.pid) if each[0] != command.pid and each[2] in ("R", "S")]
        # Most threads are idle members of pools, which nothing waits for.
        weights = [1 + 10 * (thread == pid) + 100 * (state == "R") for pid, thread, state in threads]
        if threads:
            [(_, thread, _)] = choices.choices(threads, weights)
            attempts.append(suspend(thread, SHORTEST * (LONGEST / SHORTEST) ** choices.random()))
        time.sleep(PAUSE)
    return attempts


def main() -> int:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    seed = os.environ.get("SLUICE_SEED") or "1"
    with ThreadPoolExecutor(AT_ONCE) as pool, subprocess.Popen(sys.argv[1:]) as command:
        starvers = [pool.submit(starve, command, random.Random(f"{seed}/{number}")) for number in range(AT_ONCE)]
    attempts = [attempt for starver in starvers for attempt in starver.result()]
    print(f"starve.py: {sum(attempts)} suspensions with SLUICE_SEED={seed}", file=sys.stderr)
    if len(attempts) > 10 and not any(attempts):
        sys.exit("starve.py: ptrace is not permitted, so nothing was starved")
    return command.returncode if command.returncode >= 0 else 128 - command.returncode


if __name__ == "__main__":
    sys.exit(main())
