"""What the tests that take each row of the table of writers through rules of the contract have in common."""

import contextlib
import os
import random
import signal
import subprocess
from collections.abc import Callable, Iterable, Iterator, Sequence

from support.program import SAMPLED, Result, seed_of_run

from matrix.cells import Cells
from matrix.writers import WRITERS, Writer

LONG = bool(os.environ.get("SLUICE_LONG"))
SEED = seed_of_run()


class Rules(Cells):
    def for_each(self, *rules: Callable[[Writer], None], writers: Iterable[Writer] = WRITERS) -> None:
        """Runs each rule on each writer's own graph. A sanitized run takes every eighth writer.

        SLUICE_WRITERS=NAME,... selects writers, and with the same seed repeats their random choices.
        """
        names = os.environ.get("SLUICE_WRITERS")
        for number, writer in enumerate(writers):
            if writer.name in names.split(",") if names else not SAMPLED or (number + SEED) % 8 == 0:
                for rule in rules:
                    with self.subTest(writer=writer.name, rule=rule.__name__):
                        self.dice = random.Random(f"{SEED} {writer.name} {rule.__name__}")
                        self.prepare(writer)
                        rule(writer)

    def some_of(self, cases: Sequence) -> Sequence:
        return cases if LONG else [self.dice.choice(cases)]

    @contextlib.contextmanager
    def running(self, words: Sequence[str], env: dict[str, str]) -> Iterator[subprocess.Popen]:
        """A process that does not outlive a failed assertion."""
        with self.start(*words, env=env) as process:
            try:
                yield process
            finally:
                process.kill()

    @contextlib.contextmanager
    def stopped(self, words: Sequence[str], window: str, env: dict[str, str]) -> Iterator[Callable[[], Result]]:
        """Stops a writer at NAME or NAME@PASSAGE. Yields a function that lets it finish."""
        point, _, passage = window.partition("@")
        with self.running(words, {**env, "SLUICE_FAILPOINT": f"{point}=stop@{passage or 1}"}) as process:
            pid = self.stopped_process(process)

            def resume() -> Result:
                os.kill(pid, signal.SIGCONT)
                return self.finish(process)

            yield resume

    def kill(self, words: Sequence[str], window: str, env: dict[str, str]) -> None:
        point, _, passage = window.partition("@")
        result = self.run_program(*words, env={**env, "SLUICE_FAILPOINT": f"{point}=killpool@{passage or 1}"})
        self.assertEqual(result.code, -signal.SIGKILL, window + result.out + result.err)

    def succeeded(self, result: Result) -> Result:
        self.assertEqual(result.code, 0, result.out + result.err)
        return result

    def failed(self, result: Result, code: str) -> None:
        self.assertNotEqual(result.code, 0, result.out)
        self.assertEqual((result.error["code"], result.error["committed"]), (code, False), result.err)

    def heads(self, writer: Writer) -> str:
        """Changes whenever the writer takes effect."""
        return self.beside("checkpoint" if "checkpoint" in writer.words else "branch", "list", "G", "--json").out
