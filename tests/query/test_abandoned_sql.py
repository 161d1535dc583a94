"""SQL returns at its timeout, or when it is cancelled, even from a function call that DuckDB cannot interrupt."""

import contextlib
import os
import signal
import subprocess
import sys
import time

import support.package  # noqa: F401
import sluice  # isort: skip
from support.program import TIMEOUT, ProgramTest, main

CALL = "levenshtein(repeat('a', {0} + {1}), repeat('b', {0}))"
ENDLESS = f"SELECT {CALL.format(1000000, 'id')} FROM P"
PROGRAM = """
import os, sys, sluice
def run(text, **options):
    with sluice.Graph.open("G") as graph:
        try:
            return str(graph.sql(text, **options).num_rows)
        except sluice.SluiceError as error:
            return f"{error.code} {'earlier queries' in error.hint}"
for seconds in (1, 3, 10, 30):  # on a slow machine, it can time out before its function begins
    first, second = run(sys.argv[1], timeout=seconds), run("FROM P", timeout=1)
    if second == "TIMEOUT True":
        break
print(first, second, run("FROM P"), sep="\\n", flush=True)
if os.fork() == 0:
    print(run("FROM P", timeout=30), flush=True)
    os._exit(0)
os.wait()
"""


class Abandoned(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        self.done("init", "G", "--open")
        self.done("query", "G", "CREATE (:P {id: 1})")

    def test_the_command(self) -> None:
        constant = "SELECT " + CALL.format(1000000, 0)  # computed by the optimizer
        cases = [[ENDLESS], [constant], [ENDLESS, "--format=parquet"]]
        for process in [self.start("sql", "G", *words, "--timeout=1") for words in cases]:
            result = self.finish(process)
            self.assertGreater(result.code, 0)
            self.assertIn("(TIMEOUT)", result.err)

    def test_a_program_goes_on_and_exits_and_its_abandoned_queries_are_bounded(self) -> None:
        package = os.path.dirname(os.path.dirname(sluice.__file__))
        env = {**os.environ, "SLUICE_TEST_ABANDONED": "1", "PYTHONPATH": package}
        words = [sys.executable, "-c", PROGRAM, ENDLESS]
        out = subprocess.check_output(words, cwd=self.folder, env=env, text=True, timeout=TIMEOUT)
        self.assertEqual(out.splitlines(), ["TIMEOUT False", "TIMEOUT True", "1", "1"])

    def test_a_cancelled_one_is_freed_when_it_ends_after_its_graph_is_closed(self) -> None:
        def threads() -> set[str]:
            return set(os.listdir("/proc/self/task"))

        # The first is in a scan. The second is still being bound, and has yet to look up its table.
        call = CALL.format("$n", "id"), CALL.format("$n", 0)
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        size = 15000
        for text in (f"SELECT {call[0]} FROM P", f"FROM range({call[1]}), P"):
            abandoned: set[str] = set()
            while not abandoned:
                with sluice.Graph.open(self.path("G")) as graph:
                    graph.sql("FROM P")
                    before = threads()
                    with contextlib.suppress(KeyboardInterrupt):
                        signal.setitimer(signal.ITIMER_REAL, 0.05)
                        graph.sql(text, {"n": size})
                        time.sleep(TIMEOUT)
                abandoned = threads() - before
                size += 0 if abandoned else size // 3  # the machine was too fast
                self.assertLess(size, 60000)
            deadline = time.monotonic() + TIMEOUT
            while threads() & abandoned:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.01)


if __name__ == "__main__":
    main()
