"""A day in the life agrees with its model, in a directory and on S3, and the model notices wrong results."""

import copy
import os
from unittest import mock

from support.program import ProgramTest, main, seed_of_run
from support.s3 import S3Test

import support.package  # noqa: F401
import sluice
from day import model
from day.life import Day, Plan

LONG = bool(os.environ.get("SLUICE_LONG"))
SEED = seed_of_run()
SLOW_MACHINE = {"LIVE_WRITER_CONTENTION", "TIMEOUT"}  # a deadline has passed; the step is repeated


class Life:
    def live(self, path, plan, excused=()):
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        day = Day(path, self.folder, plan).run()
        print("\n" + day.table(), flush=True)
        self.assertEqual(day.problems[:10], [])
        for name, figures in day.figures().items():
            self.assertGreaterEqual(figures["steps"], plan.rounds, name)
            self.assertEqual(figures["kills"], plan.kills, name)
            self.assertLessEqual(set(figures["failures"]), SLOW_MACHINE | set(dict(excused).get(name, ())), name)
        return day


class InDirectory(Life, ProgramTest):
    def test_a_day_agrees_with_the_model_and_planted_faults_do_not(self):
        plan = Plan(200000, 60, 20, 0.01, 0.5, SEED) if LONG else Plan(seed=SEED)
        day = self.live(self.path("g"), plan)
        graph = self.enterContext(sluice.Graph.open(day.path))

        def finds(text, actor, plant):
            records = copy.deepcopy(day.records)
            plant(records, [record for record in records if record["actor"] == actor][-1])
            self.assertRegex("\n".join(model.check(graph, records, day.changes_of)), text)

        def wrong_checksum(records, last):
            last["answers"][0][1][1] ^= 1

        def stale(records, last):
            last.update(began=float("inf"), place=records[0]["place"], answers=[])

        finds(r"scan, step \d+: the answer to \['Account'\]", "scan", wrong_checksum)
        finds(r"get, step \d+: it read", "get", stale)
        finds(r"is of no step\n.*final rows of Device", "statements", list.remove)
        finds(r"is not in the log\n.*final rows of Device", "statements", list.append)
        finds(r"sync, step \d+: \[inserted, deleted\]", "sync", lambda records, last: last.update(counts=[0, 0]))
        graph.mutate([{"op": "update", "node": "Account", "key": graph.to_arrow("Account")["id"][0].as_py(),
                       "set": {"note": "1"}}])
        finds("final rows of Account", "gc", lambda records, last: None)


class OnS3(Life, S3Test):
    def test_a_day_agrees_with_the_model(self):
        plan = Plan(50000, 20, 5, 0.5, 2, SEED) if LONG else Plan(1000, 2, 1, 0.2, 0.3, SEED)
        unpinned = ["READ_SET_CHANGED"]  # gc may expire what a reader reads
        self.live(self.url("g"), plan, {"scan": unpinned, "get": unpinned})


if __name__ == "__main__":
    main()
