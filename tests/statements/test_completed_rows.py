"""The cases of usage_cases.py in a directory, and completed rows under constraints, compaction and a kill."""

import functools
import os
import signal
import uuid

from statements.redo_cases import DECLARED, ROWS
from statements.usage_cases import SUM, TOTAL, UsageCases
from support.program import main


class InDirectory(UsageCases):
    def test_only_conflicting_writers_wait(self) -> None:
        self.check_only_conflicting_writers_wait(self.path("G"))

    def test_each_plan_builds_on_the_last_and_survives_a_kill(self) -> None:
        def add(condition: str) -> None:
            self.graph.query(f"MATCH (p:P) WHERE {condition} SET p.m = p.m + 1")
            self.graph.optimize(workers=0)

        self.fill(DECLARED, self.path("G"))
        words = "--op-id", str(uuid.uuid4())
        rivals = [lambda: add("p.id < 3"), lambda: add("p.id < 2000"), lambda: add("p.id < 5"), lambda: None]
        killed = self.race(TOTAL, rivals, *words, SLUICE_TEST_SPOOL="1",
                           SLUICE_FAILPOINT="prepare.after_plan=stop@*,arm.after=killpool")
        self.assertEqual(killed.code, -signal.SIGKILL)
        self.done("query", "G", TOTAL, *words)
        self.graph.gc(keep=1)
        self.expect_total(SUM)
        self.assertEqual(sum(row["m"] - row["id"] for row in self.rows("P")), 3 + 2000 + 5)
        self.assertEqual(self.graph.log(limit=1)[0].updated, ROWS)
        self.clean()

    def test_kept_rows_cannot_take_a_key_or_value_of_a_rival(self) -> None:
        self.fill(DECLARED, self.path("G"))
        statement = "UNWIND range(3000, 5500) AS i CREATE (:P {id: i, n: 0, u: 'u' + i})"
        for properties, code in [("id: 3333", "KEY_CONFLICT"), ("id: -1, u: 'u3333'", "CONSTRAINT_UNIQUE")]:
            rival = functools.partial(self.graph.query, f"CREATE (:P {{{properties}, n: -1}})")
            self.assertEqual(self.race(statement, [rival]).error["code"], code)
            self.graph.query("MATCH (p:P {n: -1}) DELETE p")

    def test_a_large_upsert_does_not_fail_the_update_of_another_property(self) -> None:
        self.fill(DECLARED, self.path("G"))
        update = self.write("m.jsonl", '{"op": "update", "node": "P", "key": 5, "set": {"m": -1}}\n')
        rows = self.write("p.csv", "id,n\n" + "".join(f"{i},9\n" for i in range(ROWS)))
        process = self.start("mutate", "G", update, "--json", env={"SLUICE_FAILPOINT": "prepare.after_plan=stop"})
        self.addCleanup(process.kill)
        stopped = self.stopped_process(process)
        self.assertEqual(self.finish(self.start("load", "G", "P=" + rows, "--mode", "upsert")).code, 0)
        os.kill(stopped, signal.SIGCONT)
        self.assertEqual(self.finish(process).code, 0)
        self.assertEqual([(row["n"], row["m"]) for row in self.rows("P") if row["id"] == 5], [(9, -1)])


if __name__ == "__main__":
    main()
