"""Four writers, optimize and gc share a graph and are killed at random by TerminateProcess.

No acknowledged commit is lost, none is partial, and the graph verifies. As a script, this file is such a process.
"""

import itertools
import os
import pathlib
import random
import subprocess
import sys
import time

import pyarrow
from installed import TIMEOUT, Case

import sluice

SCHEMA = {"nodes": {"Row": {"key": "id", "properties": {"id": "int64", "batch": "int64", "size": "int64"}}}}
ROLES = ("mutate", "mutate", "query", "load", "optimize", "gc")
KILLS = int(os.environ.get("SLUICE_TEST_KILLS", "12"))  # in each mode
SEED = int(os.environ.get("SLUICE_SEED", "1"))


def work(graph: sluice.Graph, role: str, batch: int) -> None:
    size = {"mutate": 2, "query": 3, "load": 300}.get(role, 0)
    rows = [{"id": batch * 1000 + i, "batch": batch, "size": size} for i in range(size)]
    if role == "mutate":
        graph.mutate([{"op": "insert", "node": "Row", "key": row.pop("id"), "set": row} for row in rows])
    elif role == "query":
        graph.query("UNWIND $rows AS r CREATE (:Row {id: r.id, batch: r.batch, size: r.size})", {"rows": rows})
    elif role == "load":
        graph.load({"Row": pyarrow.Table.from_pylist(rows)})
    elif role == "optimize":
        graph.optimize()
    else:
        graph.gc(keep=2)


def act(role: str, number: int) -> None:
    """Appends each acknowledged batch to a file. Any error but contention ends the process, and fails the test."""
    with sluice.Graph.open("G") as graph, open(f"{role}-{number}.done", "wb", buffering=0) as done:
        for batch in itertools.count(number * 100000):
            try:
                work(graph, role, batch)
                done.write(b"%d\n" % batch)
            except sluice.SluiceError as error:
                if not error.retryable:
                    raise
            time.sleep(0.005 if role in ("mutate", "query") else 0.1)


def acknowledged(pattern: str) -> set[int]:
    return {
        int(line) for path in pathlib.Path().glob(pattern + ".done") for line in path.read_bytes().split(b"\n")[:-1]
    }


class Kills(Case):
    def start(self, role: str) -> tuple[subprocess.Popen[bytes], str]:
        number = next(self.numbers)
        process = self.enterContext(subprocess.Popen([sys.executable, __file__, role, str(number)]))
        self.addCleanup(process.kill)
        return process, f"{role}-{number}"

    def kill_at_work(self, process: subprocess.Popen[bytes], name: str) -> None:
        deadline = time.monotonic() + TIMEOUT
        while not acknowledged(name) and process.poll() is None:
            self.assertLess(time.monotonic(), deadline, f"{name} makes no progress")
            time.sleep(0.05)
        time.sleep(self.random.uniform(0, 0.1))
        self.assertIsNone(process.poll(), f"{name} has failed")
        process.kill()
        process.wait()

    def storm(self, mode: str) -> None:
        self.numbers, self.random = itertools.count(1), random.Random(f"{SEED} {mode}")
        sluice.Graph.create("G", SCHEMA, mode=mode).close()
        running = [self.start(role) for role in ROLES]
        for _ in range(KILLS - len(ROLES)):
            victim = self.random.randrange(len(ROLES))
            self.kill_at_work(*running[victim])
            running[victim] = self.start(ROLES[victim])
        for each in self.random.sample(running, len(running)):
            self.kill_at_work(*each)

        with sluice.Graph.open("G") as graph:
            work(graph, "mutate", 0)
            found = graph.sql("SELECT batch, size, count(*) AS rows FROM Row GROUP BY ALL").to_pylist()
            promised = acknowledged("mutate-*") | acknowledged("query-*") | acknowledged("load-*") | {0}
            self.assertEqual(promised - {each["batch"] for each in found}, set())
            self.assertEqual([each for each in found if each["rows"] != each["size"]], [])
            graph.recover()
            graph.gc(keep=1)
            self.assertEqual(graph.verify()["problems"], [])
            self.assertEqual(os.listdir("G/attempts"), [])
        print(f"{mode}: {KILLS} kills, {len(promised)} acknowledged commits, {len(found)} found", file=sys.stderr)

    def test_optimistic(self) -> None:
        self.storm("optimistic")

    def test_queued(self) -> None:
        self.storm("queued")

    def test_single(self) -> None:
        self.storm("single")

    def test_a_kill_at_each_step_of_a_load(self) -> None:
        """Random kills rarely meet the short steps of a commit; failpoints terminate the process there."""
        graph = self.create()
        pathlib.Path("trace").touch()
        pathlib.Path("rows.csv").write_text("id\n0\n1\n")
        self.command("load", "G", "Person=rows.csv", env={**os.environ, "SLUICE_FAILPOINT_TRACE": "trace"})
        steps = dict.fromkeys(line.split()[0] for line in pathlib.Path("trace").read_text().splitlines())
        outcomes = set()
        for number, step in enumerate((step for step in steps if not step.startswith(("volume.", "preflight."))), 1):
            before = graph.count("Person")
            pathlib.Path("rows.csv").write_text(f"id\n{2 * number}\n{2 * number + 1}\n")
            self.command(
                "load", "G", "Person=rows.csv", env={**os.environ, "SLUICE_FAILPOINT": step + "=kill"}, status=137
            )
            graph.recover()
            outcomes.add(graph.count("Person") - before)
        self.assertEqual(outcomes, {0, 2})
        self.assertEqual(graph.verify()["problems"], [])


if __name__ == "__main__":
    act(sys.argv[1], int(sys.argv[2]))
