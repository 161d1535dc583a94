"""The command that runs a program's workers ends with that program, unless its write is armed."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
import types

import support.package
from support.program import TIMEOUT, ProgramTest, descendants, end_of_orphans, main, process_state

import sluice

SCHEMA = {"nodes": {"P": {"key": "id", "properties": {"id": "int64", "n": "int32?"}}}}
WRITES = (
    "graph.query('CREATE (:P {id: 9})', workers=2)",
    "graph.load({'P': 'p.csv'}, workers=2)",
    "sluice.import_graph('G', {'P': 'p.csv'}, workers=2)",
    "graph.mutate([{'op': 'delete', 'node': 'P', 'key': 1}], workers=2)",
    "graph.merge('b', workers=2)",
    "graph.undo('head', workers=2)",
    "graph.apply_schema({'nodes': {'P': {'key': 'id', 'properties': {'id': 'int64', 'n': 'string?'}}}}, workers=2)",
    "graph.optimize(workers=2)",
)
# Linux reports the end of a parent once for each of its threads.
PROGRAM = """
import signal, sluice, threading
for _ in range(4):
    threading.Thread(target=threading.Event().wait, daemon=True).start()
graph = sluice.Graph.open('G')
"""
DEAF = """
signal.signal(signal.SIGTERM, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
"""


class ProgramEnds(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.write("p.csv", "id,n\n7,7\n8,8\n")
        with sluice.Graph.create(self.path("start"), SCHEMA) as graph:
            graph.create_branch("b")
            graph.query("CREATE (:P {id: 3})", branch="b")
            for key in (1, 2):
                graph.load({"P": self.path(self.write("row.csv", f"id,n\n{key},0\n"))})
            self.commits = len(graph.log())

    def await_signal(self, command: int) -> None:
        """Until the command has acted on its signals, or cannot."""
        deadline = time.monotonic() + TIMEOUT
        while process_state(command) not in ("T", "Z", "") and time.monotonic() < deadline:
            if not self.signal_masks(types.SimpleNamespace(pid=command))[0] and process_state(command) == "S":
                return
            time.sleep(0.002)

    def late_commits(self, write: str, failpoint: str, ending: signal.Signals) -> int:
        shutil.rmtree(self.path("G"), ignore_errors=True)
        shutil.copytree(self.path("start"), self.path("G"))
        variables = {**self.environment, "PYTHONPATH": support.package.SOURCE, "SLUICE_FAILPOINT": failpoint + "=stop"}
        with subprocess.Popen([sys.executable, "-c", PROGRAM + write], cwd=self.folder, env=variables) as program:
            try:
                stopped, command = self.stopped_process(program), descendants(program.pid)[0]
            finally:
                program.send_signal(ending)
        self.await_signal(command)
        with contextlib.suppress(ProcessLookupError):
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(end_of_orphans(), [])
        with sluice.Graph.open(self.path("G")) as graph:
            self.assertEqual(graph.recover(probe=True), [])
            return len(graph.log()) - self.commits

    def test_a_write_that_is_not_armed_commits_nothing(self) -> None:
        for number, write in enumerate(WRITES):
            with self.subTest(write):
                ending = signal.SIGKILL if number % 2 else signal.SIGTERM
                self.assertEqual(self.late_commits(write, "prepare.after_pin", ending), 0)
        self.assertEqual(self.late_commits(DEAF + WRITES[0], "prepare.after_plan", signal.SIGKILL), 0)

    def test_an_armed_write_completes(self) -> None:
        for write in WRITES[:2]:
            with self.subTest(write):
                self.assertEqual(self.late_commits(write, "publish.before_append", signal.SIGKILL), 1)

    def test_a_program_that_has_ended_already_gets_no_command(self) -> None:
        reader, writer = os.pipe()
        os.close(reader)
        process = self.start("load", "start", "P=p.csv", env={"SLUICE_ENDS_WITH_PARENT": "1"}, stderr=writer)
        os.close(writer)
        self.assertEqual(self.finish(process).code, -signal.SIGTERM)


if __name__ == "__main__":
    main()
