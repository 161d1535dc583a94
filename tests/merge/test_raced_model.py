"""The model of merges, with a target that changes after each of a merge's first plans. Every merge counts as large."""

import collections
import os
import signal
import time
from types import SimpleNamespace
from typing import Any

from merge.test_merge_model import History, newest_common
from support.program import ProgramTest, main, process_state
from support.seeds import seeds_of

STEPWISE = {"SLUICE_TEST_BULK": "1", "SLUICE_NO_RESERVATIONS": "1", "SLUICE_FAILPOINT": "prepare.after_plan=stop@*"}


def has_planned(process: Any) -> bool:
    while process.poll() is None and process_state(process.pid) != "T":
        time.sleep(0.002)
    return process.poll() is None


class RacedHistory(History):
    answer: dict[str, Any] | None = None  # of a merge that the model has yet to judge

    def conflicts(self, source: str, target: str, rule: str = "fail") -> list[Any]:
        answer, self.answer = self.answer, None
        if answer is None:
            return super().conflicts(source, target, rule)
        self.seen["restarts"] += answer.get("restarts") or 0
        return [SimpleNamespace(**each) for each in answer.get("conflicts", ())]

    def change(self, branch: str, most: int) -> None:
        changes = (self.write, self.change_schema, self.revert, self.maintain, lambda _: self.gc())
        for change in self.random.choices(changes, (40, 1, 3, 3, 1), k=self.random.randint(1, most)):
            change(branch)

    def diverge_and_merge(self) -> None:
        (target,) = self.pick(1)
        source = self.fork(target)
        self.change(source, 6)
        self.change(target, 2)
        heads = self.heads[source], self.heads[target]
        if newest_common(*(head.ancestors for head in heads))[0] not in heads:
            process = self.test.start("merge", self.path, source, "--into", target, "--json", env=STEPWISE)
            rivals = self.random.randint(1, 3)
            while has_planned(process):
                if (rivals := rivals - 1) >= 0:
                    self.change(target, 2)
                process.send_signal(signal.SIGCONT)
            result = self.test.finish(process)
            self.answer = result.lines[0]
            self.test.assertTrue(result.code == 0 or self.answer.get("conflicts"), result.out + result.err)
            self.merge(source, target)
            if self.answer is not None:  # the model leaves this case open
                self.answer = None
                self.graph.revert(self.heads[target].name, branch=target)
                self.advance(target, self.heads[target].state)
        self.delete(source)


class RacedHistories(ProgramTest):
    def test_repeated_merges_agree_with_the_model(self) -> None:
        seen: collections.Counter[str] = collections.Counter()
        seeds = seeds_of("merge.test_raced_model", 30 if os.environ.get("SLUICE_LONG") else 1)
        for seed in sorted({0, *seeds}):  # 0 has restarts
            with self.subTest(seed=seed):
                RacedHistory(self, seed, seen).run(20, with_gc=False)
        self.assertGreater(seen["restarts"], 0)


if __name__ == "__main__":
    main()
