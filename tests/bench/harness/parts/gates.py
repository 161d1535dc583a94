"""Waiting: a gate that nobody else wants, its hand-over, and how soon after a holder's death the next has committed."""

import fcntl
import os
import re
import subprocess
import time

LINE = re.compile(r"gate enter \+ leave (\d+) ns +death to next commit ([\d.]+) ms +hand-over ([\d.]+) us +mutex ([\d.]+) ns")


def death_to_flush(path):
    """Milliseconds from killing the holder of a file lock until the next holder has flushed a block."""
    with open(path, "wb") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        holder = subprocess.Popen(["sleep", "60"], stdout=held)
    with holder, open(path, "wb", buffering=0) as file:
        time.sleep(0.1)  # as idle as the holder of the gate
        began = time.monotonic()
        holder.kill()
        fcntl.flock(file, fcntl.LOCK_EX)
        file.write(bytes(4096))
        os.fsync(file)
        return (time.monotonic() - began) * 1000


def run(bench):
    def once(number):
        bench.remove("gates")
        bench.run("mkdir", bench.path("gates"))
        found = LINE.search(bench.run(bench.built("bench_gate"), bench.path("gates"), 1).output.decode())
        bench.results.add("gates", "1 process", "sluice", "enter + leave", "ns", number, float(found.group(1)))
        bench.results.add("gates", "2 processes", "sluice", "death to next commit", "ms", number, float(found.group(2)))
        bench.results.add("gates", "2 processes", "sluice", "hand-over", "us", number, float(found.group(3)))
        bench.results.add("gates", "1 process", "mutex", "enter + leave", "ns", number, float(found.group(4)))
        bench.results.add("gates", "2 processes", "file lock", "death to next commit", "ms", number, death_to_flush(bench.path("gates/lock")))
    bench.in_turns("gates", "processes", {"sluice": once}, runs=10 * bench.runs)  # each is short: five would see one moment of the machine
    bench.remove("gates")
