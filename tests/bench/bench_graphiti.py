"""Four Graphiti processes ingest into one graph at once. Prints the time, and the server's CPU time and peak memory.

    bench_graphiti.py SLUICE|neo4j DIRECTORY [EPISODES]

SLUICE is the command's path, DIRECTORY must be new, and EPISODES is per process. It needs `scripts/setup --long`, and
the Neo4j of scripts/bench. Each process warms the server with a few episodes first. Memory is the sum of the
proportional set sizes of the server's processes. Use a release build: assertions add 50 KiB to each thread.
"""

import asyncio
import contextlib
import json
import logging
import multiprocessing
import os
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
WRITERS, WARMING, DIMENSIONS = 4, 5, 1024


@contextlib.contextmanager
def serve(subject: str, directory: str) -> Iterator[tuple[int, str, str]]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = str(probe.getsockname()[1])
    source = next(ROOT.glob("tests/bench/**/Neo4jServer.java"))
    words = (["java", "-Xmx1g", "-cp", f"{ROOT}/build/peers/neo4j/*", str(source), directory, port]
             if subject == "neo4j" else [subject, "serve", directory, "--port", port])
    token = os.urandom(16).hex()
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          env={**os.environ, "SLUICE_TOKEN": token}) as server:
        try:
            if not any(line.startswith((b"ready", b"Serving")) for line in server.stdout or ()):
                sys.exit("the server did not start")
            yield server.pid, "bolt://127.0.0.1:" + port, token
        finally:
            server.terminate()


def usage(pid: int) -> tuple[float, float]:
    """MiB and CPU seconds of a process and its descendants."""
    try:
        memory = sum(map(int, re.findall(r"^Pss: +(\d+)", Path(f"/proc/{pid}/smaps_rollup").read_text(), re.M)))
        ticks = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]))
        below = [usage(int(child)) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    except OSError:
        if os.path.exists(f"/proc/{pid}/exe"):
            raise
        return 0, 0  # it has exited
    return memory / 1024 + sum(m for m, _ in below), ticks / os.sysconf("SC_CLK_TCK") + sum(c for _, c in below)


def main(subject: str, directory: str, episodes: str = "50") -> None:
    os.environ.update(SLUICE_LONG="1", SLUICE_SOURCE_DIR=str(ROOT), SLUICE=subject)
    sys.path[:0] = [f"{ROOT}/tests", f"{ROOT}/tests/frameworks"]
    import stand_ins

    stand_ins.require("neo4j-programs")
    import neo4j
    from graphiti_stand_ins import add, connect

    async def ingest(writer: int) -> None:
        with starting:  # concurrent schema commands can deadlock in Neo4j
            graphiti, chance = await connect(url, token, DIMENSIONS), random.Random(writer)
        for number in range(-WARMING, int(episodes)):
            if number == 0:
                warm.wait()
            a, b, c = (f"Name{n}" for n in chance.sample(range(300), 3))
            await add(graphiti, f"{a} knows {b}. {b} visits {c}. {a} admires {c}.", "shared")
        await graphiti.close()

    logging.disable(logging.WARNING)
    context: Any = multiprocessing.get_context("fork")
    starting, warm = context.Lock(), context.Barrier(WRITERS + 1, timeout=300)
    os.mkdir(directory)
    with serve(subject, os.path.abspath(directory + "/graph")) as (pid, url, token):
        stand_ins.allow(url)
        writers = [context.Process(target=lambda i=i: asyncio.run(ingest(i)), daemon=True) for i in range(WRITERS)]
        for writer in writers:
            writer.start()
        warm.wait()
        began, samples = time.monotonic(), [usage(pid)]
        for writer in writers:
            while writer.is_alive():
                writer.join(0.5)
                samples.append(usage(pid))
        seconds = time.monotonic() - began
        with neo4j.GraphDatabase.driver(url, auth=("neo4j", token)) as driver:
            counts, = driver.execute_query("RETURN COUNT { (:Episodic) } AS episodes, "
                                           "COUNT { ()-[:RELATES_TO]->() } AS facts").records
    if any(writer.exitcode for writer in writers) or counts["episodes"] != WRITERS * (WARMING + int(episodes)):
        sys.exit("episodes are missing")
    for measure, unit, value in (("wall", "s", seconds), ("server's cpu", "s", samples[-1][1] - samples[0][1]),
                                 ("server's memory", "MiB", max(samples)[0]), ("facts", "", counts["facts"])):
        print(json.dumps({"measure": measure, "unit": unit, "value": value}))


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) in (3, 4) else sys.exit(__doc__)
